//! What reviewers see before they approve, and what happens to a request that the cluster rejects.

use std::process::Output;

use confman_operator_testing::wait::{ensure, eventually};

use crate::cluster::Cluster;

/// Returns standard output followed by standard error, and the exit code.
pub(crate) fn screen_and_code(output: &Output) -> (String, Option<i32>) {
    let text = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    (text.concat(), output.status.code())
}

#[track_caller]
pub(crate) fn assert_shows((screen, code): &(String, Option<i32>), expected: i32, parts: &[&str]) {
    let is_shown = parts.iter().all(|part| screen.contains(part));
    assert!(is_shown && *code == Some(expected), "{code:?} {screen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewers_approve_exactly_what_they_were_shown() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let approve = |line: &str| terminal.capture_confirmed(line);

    // A new value is read from the request, however long it is.
    run("seq 1 5000 | kubectl confman submit payments/numbers --text --file -");
    let output = approve("kubectl confman approve --context bob");
    assert_shows(&output, 0, &["+5000"]);

    // The value that it replaces must be read from the nodes.
    run("seq 5001 10000 | kubectl confman submit payments/numbers --text --file -");
    let output = approve("CONFMAN_API_KEY=revoked kubectl confman approve --context bob");
    assert_shows(&output, 3, &["the diff above is truncated"]);
    let output = approve("kubectl confman approve --context bob");
    assert_shows(&output, 0, &["-5000", "+10000"]);

    // Repeating an earlier change creates a new request, even if the earlier object is gone.
    let name_of = |screen: &str| screen.split(':').next().unwrap_or_default().to_owned();
    for size in ["small", "large"] {
        let (screen, _) = run(&format!("kubectl confman submit payments/size {size}"));
        approve(&format!("kubectl confman approve {} --context bob", name_of(&screen)));
        run("kubectl delete publishrequests --all");
    }
    let output = run("kubectl confman submit payments/size small");
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    approve(&format!("kubectl confman approve {} --context bob", name_of(&output.0)));

    // Two requests compete for one key; publishing the first outdates the second.
    let [first, late] = ["red", "blue"].map(|colour| {
        let (screen, _) = run(&format!("kubectl confman submit payments/colour {colour}"));
        name_of(&screen)
    });
    let (screen, code) = approve(&format!("kubectl confman approve {first} --context bob"));
    assert_eq!(code, Some(0), "{screen}");
    eventually("the other one is outdated", async || {
        let (screen, _) = run(&format!("kubectl confman review {late} --context bob"));
        ensure(screen.contains("Outdated"), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_submission_leaves_no_object_behind() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);

    let output = run("kubectl confman submit payments/colour red --expected-version 7");
    assert_shows(&output, 3, &["version"]);
    let (names, _) = run("kubectl get publishrequests -o name");
    assert!(!names.contains("colour"), "{names}");

    // A rejected request that was applied by hand is deleted by `withdraw`.
    run("kubectl confman render payments/colour red --expected-version 7 | kubectl apply -f -");
    let output = run("kubectl confman withdraw");
    assert_shows(&output, 0, &["deleted"]);

    // A draft's value goes to the nodes, and the object holds only its digest.
    let output = run("kubectl confman submit payments/long many-words --draft");
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    run("printf '\\377\\376' | kubectl confman submit payments/store --file -");
    let (specs, _) = run("kubectl get publishrequests -o jsonpath={.items[*].spec}");
    assert!(specs.contains("\"draft\"") && !specs.contains("many-words"), "{specs}");
    assert!(specs.contains(r#""binary":"//4=""#), "{specs}");

    let (screen, code) = run("kubectl confman audit payments/typo");
    assert_eq!(code, Some(4), "{screen}");
    let (screen, code) = run("kubectl confman tree payments");
    assert!(
        screen.starts_with("/teams/payments") && code == Some(0),
        "{code:?} {screen}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn watch_shows_rejection_and_manual_publication() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| {
        let (screen, code) = terminal.capture_confirmed(line);
        assert_eq!(code, Some(0), "{line}: {screen}");
    };
    let watched = async |text: &str| {
        eventually(&format!("the watch shows {text}"), async || {
            let (screen, _) = screen_and_code(&terminal.run("cat watched"));
            if screen.contains(text) { Ok(screen) } else { Err(screen) }
        })
        .await
    };
    let _watch = terminal.start("exec kubectl confman watch payments >watched 2>&1");
    watched("Watching /teams/payments").await;
    run(
        r#"kubectl patch cns payments --context platform --type=merge -p '{"spec": {"workflow": {"publish": "manual"}}}'"#,
    );
    watched("namespace.updated").await;

    run("kubectl confman submit payments/colour red");
    run("kubectl confman reject --comment 'too loud' --context bob");
    watched("request.rejected /teams/payments/colour").await;

    run("kubectl confman submit payments/colour blue");
    run("kubectl confman approve --context bob");
    let screen = watched("request.approved").await;
    assert!(!screen.contains("config.published"), "{screen}");
    run("kubectl confman publish --context bob");
    watched(r#"config.published /teams/payments/colour version 1: "blue""#).await;
}
