//! What the commands do with failed, unfinished and partly replaced changes.

use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const FAILED: &str = "failed or was aborted in the rollout of /teams/payments";

pub(crate) fn check(terminal: &Terminal, arguments: &str, parts: &[&str]) -> String {
    let output = terminal.capture(&format!("TMPDIR=. KUBE_EDITOR=cat kubectl confman {arguments}"));
    assert_shows(&output, 0, parts);
    output.0
}

/// Runs a command that submits a request, and returns the name of its object.
fn submit(terminal: &Terminal, arguments: &str) -> String {
    let screen = check(terminal, &format!("{arguments} -o json 2>/dev/null"), &[]);
    let object: Value = serde_json::from_str(&screen).expect("JSON");
    object["metadata"]["name"].as_str().expect("a name").to_owned()
}

pub(crate) fn publish(terminal: &Terminal, arguments: &str) -> String {
    let name = submit(terminal, arguments);
    let approved = terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
    assert_shows(&approved, 0, &[]);
    name
}

pub(crate) async fn add_namespace(cluster: &Cluster, terminal: &Terminal, name: &str, path: &str) {
    let mut spec = World::payments_spec();
    spec["path"] = json!(path);
    let created = cluster.world.create("platform", "confignamespaces", name, spec);
    created.await.expect("platform governs");
    let ready = format!("kubectl --context admin wait confignamespace/{name} --for condition=Ready --timeout 60s");
    assert_shows(&terminal.capture(&ready), 0, &[]);
}

pub(crate) async fn wait_for_rollout(terminal: &Terminal, part: &str) {
    eventually(part, async || {
        let (screen, _) = terminal.capture("kubectl confman rollout status payments");
        ensure(screen.contains(part), screen)
    })
    .await;
}

pub(crate) async fn add_rollout(terminal: &Terminal) {
    let stages = json!([{"name": "canary", "readers": ["key:canary"], "soak": "1h"}]);
    let patch = json!({"spec": {"rollout": {"stages": stages}}});
    let patch = format!("kubectl --context platform patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    wait_for_rollout(terminal, "idle").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn id_of_a_request_in_a_value_or_reason_is_shown_as_written() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let first = publish(terminal, "submit payments/pool 4");
    let (id, _) = terminal.capture(&format!(
        "kubectl get publishrequest {first} -o jsonpath={{.metadata.uid}}"
    ));
    let reason = format!("request {id}");
    let temporary = publish(
        terminal,
        &format!("submit payments/owner {id} --expires-after 1h --reason '{reason}'"),
    );
    check(terminal, "audit payments/owner", &[&reason]);

    let later = submit(terminal, "submit payments/owner nobody");
    let undo = format!("undo {temporary} -n {}`", cluster.world.namespace);
    let screen = check(terminal, &format!("review {later}"), &[&id, &undo]);
    assert!(!screen.contains(&first), "{screen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_value_is_named_and_promoted_only_by_name() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "prod", "/prod").await;
    publish(terminal, "submit payments/pool 4");
    add_rollout(terminal).await;
    let harm = publish(terminal, "submit payments/workers 500");
    wait_for_rollout(terminal, "stage canary").await;
    let open = submit(terminal, "submit payments/pool 5");

    let frozen = check(
        terminal,
        "freeze payments --context platform",
        &["(workers) is published, and will still roll out"],
    );
    let abort = frozen.lines().find_map(|line| line.split_once("rollout abort"));
    let (_, arguments) = abort.expect("a command");
    check(
        terminal,
        &format!("rollout abort {arguments} -m OOM --context bob"),
        &["Aborted"],
    );

    check(terminal, "compare payments prod", &[FAILED]);
    check(terminal, "export payments", &[FAILED]);
    check(terminal, &format!("export --request {open} --key workers"), &[FAILED]);
    check(terminal, "edit payments", &["# warning", FAILED]);
    check(
        terminal,
        "history payments/workers --context bob",
        &["1 (live, failed)"],
    );
    check(terminal, &format!("review {harm}"), &["Failed: ", "OOM"]);

    let promoted = publish(terminal, "promote payments prod");
    check(
        terminal,
        &format!("review {promoted}"),
        &["leaves out values that failed"],
    );
    assert_eq!(check(terminal, "get prod/pool", &[]), "4");
    assert_shows(&terminal.capture("kubectl confman get prod/workers"), 4, &[]);
    let named = submit(terminal, "promote payments prod workers --reason tested");
    check(
        terminal,
        &format!("review {named}"),
        &["copies values that failed", "+500"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_names_the_aborted_value_that_it_delivers() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_rollout(terminal).await;
    publish(terminal, "submit payments/workers 500");
    wait_for_rollout(terminal, "stage canary").await;
    check(terminal, "rollout abort payments -m OOM --context bob", &["Aborted"]);

    publish(
        terminal,
        "submit payments/workers 500 --standby surge --expires-after 1h",
    );
    check(
        terminal,
        "activate surge --context bob",
        &["repeats all or part of a failed change"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn import_leaves_temporary_value_alone_during_its_rollout() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish(terminal, "submit payments/pay true");
    add_rollout(terminal).await;
    publish(terminal, "submit payments/pay false --expires-after 1h");
    assert_shows(&terminal.capture(r"printf 'pay: true\npool: 2\n' >app.yaml"), 0, &[]);
    publish(terminal, "import payments --from-file app.yaml");
    check(terminal, "get payments/pay", &["false", "expires at"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_names_the_copy_and_revert_merges_it_out() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "channels": ["kubernetes", "http"]});
    let cluster = Cluster::with_defaults(json!({"workflow": workflow})).await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "eu", "/teams/payments/eu").await;
    publish(terminal, r#"submit payments/app '{"level":1,"pool":55555}'"#);
    let harm = publish(
        terminal,
        r#"submit payments/app '{"level":1,"pool":0}' --undo-window 1h"#,
    );
    publish(terminal, r#"submit eu/app '{"level":22222,"pool":0}'"#);

    let advice = ["keeps all or part of it", "--in /teams/payments/eu"];
    check(terminal, &format!("review {harm}"), &advice);
    assert_shows(
        &terminal.capture_confirmed(&format!("kubectl confman undo {harm}")),
        0,
        &advice,
    );

    let (id, _) = terminal.capture(&format!(
        "kubectl get publishrequest {harm} -o jsonpath={{.metadata.uid}}"
    ));
    let direct = format!("revert {id} --in /teams/payments/eu --no-kubernetes --api-key {OPS_API_KEY} -o json");
    check(terminal, &direct, &["55555", "22222"]);
    publish(terminal, &format!("revert {harm} --in /teams/payments/eu"));
    check(terminal, "get eu/app", &["55555", "22222"]);
}
