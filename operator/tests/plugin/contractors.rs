//! Someone with a Confman role in one subtree, and no `RoleBinding` but the operator's.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::cluster::Cluster;
use crate::failures::{check, publish};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const PATH: &str = "/teams/payments/cards";

/// Makes Mallory an editor of [`PATH`], which has `limit` and inherits `region`. Returns the command that she runs.
async fn grant_role(cluster: &Cluster, terminal: &Terminal) -> String {
    let spec = json!({"clusterRef": {"name": "demo"}, "path": PATH, "roles": {"editor": ["user:mallory"]}});
    let created = cluster
        .world
        .create("platform", "confignamespaces", "cards", spec)
        .await;
    created.expect("platform governs");
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition("cards", "Ready", "True").await;
    publish(terminal, "submit payments/region north");
    publish(terminal, "submit cards/limit 1000");

    let host = &cluster.world.namespace;
    let plugin = format!("kubectl confman --context mallory -n default --confman {host}/demo");
    eventually("the operator lets mallory log in", async || {
        let (screen, _) = terminal.capture(&format!("{plugin} whoami"));
        ensure(screen.contains(PATH), screen)
    })
    .await;
    plugin
}

#[tokio::test(flavor = "multi_thread")]
async fn confman_role_suffices_to_read_its_subtree_and_nothing_else() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let plugin = Box::pin(grant_role(&cluster, terminal)).await;

    for (arguments, code, shown) in [
        (format!("get {PATH}"), 0, "north"),
        (format!("get {PATH}/limit"), 0, "1000"),
        (format!("history {PATH}/limit"), 0, "user:ada"),
        (format!("export {PATH} --format yaml"), 0, "limit: 1000"),
        (format!("tree {PATH}"), 0, "limit"),
        (format!("readers {PATH}"), 0, "pods that mount"),
        ("search 1000".to_owned(), 0, "cards/limit"),
        ("review --all".to_owned(), 0, "No request is open"),
        (format!("history {PATH}/region"), 4, "need a role in /teams/payments"),
        ("get /teams/payments/region".to_owned(), 4, "may not read"),
        ("get cards/limit".to_owned(), 3, "absolute paths"),
    ] {
        assert_shows(&terminal.capture(&format!("{plugin} {arguments}")), code, &[shown]);
    }
    let unnamed = terminal.capture(&format!("kubectl confman get {PATH} --context mallory"));
    assert_shows(&unnamed, 3, &["--confman NAMESPACE/NAME"]);
    let inherited = terminal.capture("kubectl confman history cards/region");
    assert_shows(&inherited, 4, &["history /teams/payments/region"]);
    for kind in ["configsets", "publishrequests", "confignamespaces"] {
        let listed = terminal.capture(&format!("kubectl --context mallory get {kind}"));
        assert_shows(&listed, 1, &["forbidden"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn editor_submits_with_a_login_once_the_workflow_lists_http() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let plugin = Box::pin(grant_role(&cluster, terminal)).await;
    let submit = format!("{plugin} submit {PATH}/limit 2000");
    assert_shows(&terminal.capture(&submit), 3, &["list http in its workflow.channels"]);

    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let patch = json!({"spec": {"workflow": {"channels": ["kubernetes", "http"]}}});
    namespaces.merge("cards", &patch).await.expect("platform governs");
    let submitted = eventually("the channel is open", async || {
        terminal.capture_confirmed("kubectl confman approve namespace/cards --context bob");
        let (screen, code) = terminal.capture(&submit);
        if code == Some(0) { Ok(screen) } else { Err(screen) }
    })
    .await;
    let mut words = submitted.split([' ', ':', '\n']);
    let id = words.find(|word| word.starts_with("pr-")).expect("an ID");
    check(terminal, "get cards/limit", &["1000"]);
    let approved = terminal.capture_confirmed(&format!("kubectl confman approve {id} --context cleo"));
    assert_shows(&approved, 0, &["published"]);
    check(terminal, "get cards/limit", &["2000"]);

    let edit = format!("TMPDIR=. KUBE_EDITOR='sed -i s/2000/3000/' {plugin} edit {PATH}");
    assert_shows(&terminal.capture(&edit), 0, &["0 of 1 approvals"]);
    assert_shows(&terminal.capture(&format!("{plugin} review --all")), 0, &[PATH]);
}
