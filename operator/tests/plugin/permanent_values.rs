//! Exporting, editing and reviewing while a value is temporary.

use crate::cluster::Cluster;
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn edits_leave_temporary_value_alone_unless_reviewer_is_told() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let approve = || terminal.capture_confirmed("kubectl confman approve --context bob");
    for change in ["auth true", "pool 1", "auth false --expires-after 1h"] {
        assert_shows(&run(&format!("submit payments/{change}")), 0, &[]);
        assert_shows(&approve(), 0, &["published"]);
    }

    let note = "without the temporary changes of auth";
    let exported = run("export payments --to-file app.yaml && sed -i s/1/2/ app.yaml && cat app.yaml");
    assert_shows(&exported, 0, &[note, "auth: true"]);
    assert_shows(
        &run("import payments --from-file app.yaml"),
        0,
        &["1 changed", "1 unchanged"],
    );
    assert_shows(&approve(), 0, &["published"]);
    assert_shows(&run("get payments/auth"), 0, &["false", "expires at"]);

    let edited = terminal.capture("TMPDIR=. EDITOR='sed -i s/true/false/' kubectl confman edit payments");
    assert_shows(&edited, 0, &[note]);
    let shown = [
        "-true",
        "+false",
        "readers temporarily get",
        "makes a temporary value permanent",
    ];
    assert_shows(&approve(), 0, &shown);
    assert_eq!(run("get payments/auth").0, "false");
}
