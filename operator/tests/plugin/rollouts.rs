//! `kubectl confman rollout`.

use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

async fn wait_status(terminal: &Terminal, part: &str) {
    eventually(part, async || {
        let (screen, _) = terminal.capture("kubectl confman rollout status payments");
        ensure(screen.contains(part), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn publishers_abort_retry_and_promote_rollout() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let missing = run("rollout status payments");
    assert_shows(&missing, 4, &["set spec.rollout"]);
    assert!(!missing.0.contains("you hold no role"), "{}", missing.0);
    let stages = json!([{"name": "canary", "readers": ["key:canary"], "soak": "1h"}]);
    let patch = json!({"spec": {"rollout": {"stages": stages}}});
    let patch = format!("kubectl --context platform patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    wait_status(&terminal, "idle").await;

    assert_shows(&run("submit payments/colour red"), 0, &[]);
    let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
    assert_shows(&approved, 0, &["published"]);
    wait_status(&terminal, "stage canary").await;
    let direct = format!("rollout status /teams/payments --no-kubernetes --api-key {OPS_API_KEY}");
    assert_shows(&run(&direct), 0, &["RollingOut", "key:canary", "colour"]);
    let by_object = format!("review namespace/payments --no-kubernetes --api-key {OPS_API_KEY}");
    assert_shows(&run(&by_object), 2, &["lists the open requests"]);

    let import =
        r"printf 'colour: red\npool: 2\n' | kubectl confman import payments --from-file - --format yaml --dry-run";
    assert_shows(
        &terminal.capture(import),
        0,
        &["1 added, 0 changed, 0 deleted, 1 unchanged"],
    );
    let aborted = run("rollout abort payments -m 'errors rise' --context bob");
    assert_shows(
        &aborted,
        0,
        &["Failed", "aborted by user:bob: errors rise", "rollout retry payments"],
    );
    assert_shows(
        &terminal.capture(import),
        0,
        &[
            "@ pool",
            "@ colour",
            "published again",
            "1 added, 1 changed, 0 deleted, 0 unchanged",
        ],
    );
    let name = aborted
        .0
        .split_whitespace()
        .skip_while(|word| *word != "Aborted")
        .nth(1);
    let name = name.expect("it names the change");
    let retried = run(&format!("rollout retry /teams/payments --request {name} --context bob"));
    assert_shows(&retried, 0, &["Retried", name, "stage canary"]);
    assert_shows(
        &run("rollout abort payments --request other --context bob"),
        3,
        &["other is not in the rollout"],
    );
    assert_shows(
        &run(&format!("rollout abort payments --request {name} --context bob")),
        0,
        &["Failed"],
    );
    assert_shows(
        &run("rollout promote payments --retry --context bob"),
        0,
        &["stage canary"],
    );
    assert_shows(&run("rollout promote payments --context bob"), 0, &["takes two people"]);
    assert_shows(&run("rollout promote payments --context cleo"), 0, &["Baking"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn printed_names_and_commands_work_even_without_the_object() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let patch = json!({"spec": {"rollout": {"stages": [{"name": "canary", "readers": ["key:canary"], "soak": "1h"}]}}});
    let patch = format!("kubectl --context platform patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    wait_status(&terminal, "idle").await;
    let publish = |key: &str| {
        let (screen, _) = run(&format!("submit payments/{key} 1 -o json 2>/dev/null"));
        let object: serde_json::Value = serde_json::from_str(&screen).expect("JSON");
        let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
        assert_shows(&approved, 0, &["published"]);
        ["name", "uid"].map(|member| object["metadata"][member].as_str().expect(member).to_owned())
    };
    let [running, id] = publish("colour");
    wait_status(&terminal, "stage canary").await;
    let [queued, _] = publish("size");
    let pruned = terminal.capture(&format!("kubectl --context platform delete publishrequest {running}"));
    assert_shows(&pruned, 0, &[]);

    for line in [
        "rollout status payments --context bob".to_owned(),
        "activity payments".to_owned(),
        "history payments/colour -o wide".to_owned(),
        format!("review {running}"),
        format!("review {id}"),
        format!("explain {running}"),
        format!("review {running} --no-kubernetes --api-key {OPS_API_KEY}"),
    ] {
        let output = run(&line);
        assert_shows(&output, 0, &[&running]);
        assert!(!output.0.contains(&id), "{line}: {}", output.0);
    }
    for (caption, outcome) in [
        (format!("To move {running} on"), "takes two people".to_owned()),
        (format!("To take {queued} from"), format!("Aborted {queued} in")),
        (format!("To take {running} from"), format!("Aborted {running} in")),
        (format!("To roll {running} out"), format!("Retried {running} in")),
    ] {
        let (screen, _) = run("rollout status payments --context bob");
        let command = screen.lines().skip_while(|line| !line.starts_with(&caption)).nth(1);
        assert_shows(&terminal.capture(command.expect(&screen).trim()), 0, &[&outcome]);
    }

    let abort = format!("rollout abort payments --request {running} --comment 'request {id}' --context bob");
    assert_shows(&run(&abort), 0, &["Aborted"]);
    let delivery = format!(r#""message": "aborted by user:bob: request {id}""#);
    let step = format!("withheld request {running}: aborted by user:bob: request {id}");
    assert_shows(&run("activity payments -o json"), 0, &[&delivery, &step]);
    assert_shows(&run("audit payments"), 0, &["holding back request colour-"]);
    let refusal = format!("request {id} has failed already");
    assert_shows(&run(&abort), 3, &[&refusal, &format!("({id} is called {running})")]);
}
