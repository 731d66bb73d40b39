//! Amending and merging, from the command line through admission and the operator to a node.

use crate::cluster::Cluster;
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn amended_request_keeps_conversation_and_change_published_meanwhile() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |arguments: &str| terminal.capture(&format!("kubectl confman {arguments}"));
    let name_of = |output: (String, _)| {
        assert_shows(&output, 0, &["0 of 1 approvals"]);
        let line = output.0.lines().find(|line| line.contains("0 of 1 approvals"));
        line.and_then(|line| line.split(':').next()).expect("a name").to_owned()
    };
    let approve = |name: &str| {
        let output = terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
        assert_shows(&output, 0, &[]);
    };
    let submit = |value: &str| name_of(run(&format!("submit payments/pool '{value}'")));
    approve(&submit(r#"{"min":1,"max":10}"#));
    let first = submit(r#"{"min":1,"max":99}"#);
    assert_shows(&run(&format!("comment {first} 'Why 99?' --context bob")), 0, &[]);
    approve(&submit(r#"{"min":2,"max":10}"#));

    let password = run(&format!("amend {first} --set password=hunter2"));
    assert_shows(&password, 2, &["password: this looks like a credential"]);
    let conflict = run(&format!(r#"amend {first} --set 'pool={{"min":3,"max":99}}'"#));
    assert_shows(&conflict, 3, &["pool was changed by", "/min", "--overwrite"]);
    let edited = terminal.capture(&format!(
        "TMPDIR=. EDITOR=\"sed -i s/99/20/\" kubectl confman amend {first}"
    ));
    assert_shows(&edited, 0, &["pool: merged with the change by"]);
    let second = name_of(edited);
    assert_shows(&run(&format!("amend {first} --no-edit")), 3, &["later revision"]);
    let review = run(&format!("review {second} --context bob"));
    assert_shows(&review, 0, &["> Why 99?", "amended as", "-99", "+20"]);
    approve(&second);
    let live: serde_json::Value = serde_json::from_str(&run("get payments/pool").0).expect("JSON");
    assert_eq!(live, serde_json::json!({"min": 2, "max": 20}));
}
