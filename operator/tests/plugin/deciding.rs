//! Whoever may decide a request can do so with a Kubernetes login, however it was opened. Each test runs the commands that
//! the messages print, as the person who sees them.

use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster};
use confman_launcher::processes::workspace_binary;
use confman_operator_testing::api::{ApiExt as _, conditions};
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use serde_json::json;

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;
use crate::ui::Console;

type CommandOutput = (String, Option<i32>);

const DELETE_PROD: &str = "delete /teams/payments/prod --yes";
const DELETE_SERVICE: &str = "delete /teams/payments --recursive --yes";

fn run(terminal: &Terminal, user: &str, arguments: &str) -> CommandOutput {
    terminal.capture(&format!("kubectl confman --context {user} {arguments}"))
}

/// Repeats a command of the user `platform` until it exits with `code`, while the operator follows a change of an object.
async fn run_until(terminal: &Terminal, arguments: &str, code: i32) -> CommandOutput {
    eventually(&format!("{arguments} exits with {code}"), async || {
        let output = run(terminal, "platform", arguments);
        if output.1 == Some(code) {
            Ok(output)
        } else {
            Err(output)
        }
    })
    .await
}

/// Returns the arguments of the first command on the screen that has `word`, without the reader's own context.
#[track_caller]
fn suggestion((screen, _): &CommandOutput, user: &str, word: &str) -> String {
    let mut commands = screen.lines().filter_map(|line| line.split_once("kubectl confman"));
    let found = commands.find(|(_, arguments)| arguments.split_whitespace().any(|it| it == word));
    let (_, arguments) = found.expect(screen);
    arguments.replace(&format!(" --context {user}"), "")
}

/// Runs a suggested command, which shows the request and cannot prompt. Returns the command that it suggests instead.
#[track_caller]
fn read_request(terminal: &Terminal, user: &str, arguments: &str) -> String {
    let shown = run(terminal, user, arguments);
    assert_shows(&shown, 2, &["cannot prompt"]);
    suggestion(&shown, user, "--yes")
}

/// Has `user` decide the only request that awaits them, which `review` lists as `listed`, and checks the `outcome`.
/// `status` and `explain` must lead to the same command.
#[track_caller]
fn decide_as_told(terminal: &Terminal, user: &str, verb: &str, listed: &str, outcome: &str) {
    assert_shows(&run(terminal, user, "review"), 0, &[listed]);

    let from_status = suggestion(&run(terminal, user, "status"), user, verb);
    let mut words = from_status.split_whitespace().skip_while(|word| *word != verb);
    let name = words.nth(1).expect("a name");
    for command in ["review", "diff"] {
        assert_shows(&run(terminal, user, &format!("{command} {name}")), 0, &[]);
    }
    let from_explain = suggestion(&run(terminal, user, &format!("explain {name}")), user, verb);

    let confirmed = read_request(terminal, user, &from_status);
    assert_eq!(read_request(terminal, user, &from_explain), confirmed);
    assert_shows(&run(terminal, user, &confirmed), 0, &[outcome]);
}

/// The ID with which the report of a new request starts.
#[track_caller]
fn request_id((screen, _): &CommandOutput) -> String {
    let mut words = screen.split([':', '\n']);
    words.find(|word| word.starts_with("pr-")).expect(screen).to_owned()
}

fn publish_colour(terminal: &Terminal, colour: &str) {
    assert_shows(
        &run(terminal, "ada", &format!("submit payments/colour {colour}")),
        0,
        &[],
    );
    decide_as_told(terminal, "bob", "approve", "payments/colour", "published");
}

/// Leaves `/teams/payments/prod` behind without its object. It inherits a value, so its deletion needs approval. Returns
/// the ID of that request.
async fn request_deletion_of_prod(cluster: &Cluster, terminal: &Terminal) -> String {
    publish_colour(terminal, "red");
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/prod"});
    namespaces
        .must_create(json!({"metadata": {"name": "prod"}, "spec": spec}))
        .await;
    namespaces.wait_condition("prod", "Ready", "True").await;
    namespaces.must_delete("prod").await;
    namespaces.wait_gone("prod").await;
    request_id(&run_until(terminal, DELETE_PROD, 0).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_of_objects_are_decided_as_told() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish_colour(terminal, "red");

    let sets = cluster.world.api::<ConfigSet>("ada").await;
    let spec = json!({"namespaceRef": {"name": "payments"}, "values": {"limit": 4}});
    sets.must_create(json!({"metadata": {"name": "app"}, "spec": spec}))
        .await;
    sets.wait_reason("app", "WaitingForReviews").await;
    decide_as_told(terminal, "bob", "approve", "payments/limit", "published");

    // `status` names a governance change by its ID, and the review still goes into the object.
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let editors = json!({"spec": {"roles": {"editor": ["user:ada", "user:dan"]}}});
    namespaces.merge("payments", &editors).await.expect("platform governs");
    namespaces.wait_condition("payments", "GovernancePending", "True").await;
    decide_as_told(terminal, "bob", "approve", "namespace/payments", "its spec is applied");

    let clusters = cluster.world.api::<ConfmanCluster>("platform").await;
    let admins = json!({"spec": {"rootAdmins": ["user:platform", "user:bob", "user:cleo", "key:ops"]}});
    clusters.merge("demo", &admins).await.expect("platform governs");
    clusters.wait_condition("demo", "GovernancePending", "True").await;
    decide_as_told(terminal, "bob", "approve", "cluster/demo", "its spec is applied");
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_opened_over_http_are_decided_as_told() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let console = Console::start(terminal, "platform").await;
    console
        .put("/api/v1/namespaces/sandbox", &json!({"governance": {}}))
        .await;

    let settings = json!({"governance": {"roles": {"editor": ["user:dan"]}}});
    console.put("/api/v1/namespaces/sandbox", &settings).await;
    decide_as_told(terminal, "bob", "approve", "/sandbox", "published");

    // A machine's request needs two approvals.
    let submit = format!("submit /sandbox/limit 1 --undo-window 1h --no-kubernetes --api-key {OPS_API_KEY}");
    let id = request_id(&terminal.capture(&format!("kubectl confman {submit}")));
    assert_shows(&run(terminal, "bob", "approve"), 4, &["give its name", &id]);
    decide_as_told(terminal, "bob", "approve", &id, "1 of 2 approvals");
    decide_as_told(terminal, "platform", "approve", &id, "published");

    let undo = suggestion(&run(terminal, "bob", &format!("explain {id}")), "bob", "undo");
    let confirmed = read_request(terminal, "bob", &undo);
    assert_shows(&run(terminal, "bob", &confirmed), 0, &["undone by user:bob"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_of_a_namespace_is_decided_as_told() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let first = request_deletion_of_prod(&cluster, terminal).await;
    assert_shows(&run(terminal, "platform", "review --all"), 0, &[&first]);
    let own = read_request(terminal, "platform", &format!("approve {first}"));
    assert_shows(&run(terminal, "platform", &own), 3, &[]);
    assert_shows(
        &run(terminal, "platform", &format!("withdraw {first}")),
        0,
        &["withdrawn"],
    );

    let second = request_id(&run(terminal, "platform", DELETE_PROD));
    decide_as_told(terminal, "bob", "approve", &second, "published");
    assert_shows(&run(terminal, "platform", DELETE_PROD), 4, &[]);
}

#[tokio::test(flavor = "multi_thread")]
async fn login_decides_a_deletion_where_only_kubernetes_is_open() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "channels": ["kubernetes"]});
    let cluster = Cluster::with_defaults(json!({"workflow": workflow})).await;
    let terminal = &cluster.terminal();
    let id = request_deletion_of_prod(&cluster, terminal).await;

    decide_as_told(terminal, "bob", "approve", &id, "published");
}

/// Gives `/teams/payments` a value, and a child with a `ConfigSet` and the `ConfigMap` `app`.
async fn create_service(cluster: &Cluster, terminal: &Terminal) -> Api<ConfigMap> {
    publish_colour(terminal, "red");
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/prod",
        "projections": [{"configMapName": "app", "format": "keys"}]});
    let metadata = json!({"name": "prod", "labels": {"kustomize.toolkit.fluxcd.io/name": "apps"}});
    namespaces
        .must_create(json!({"metadata": metadata, "spec": spec}))
        .await;
    namespaces.wait_condition("prod", "Ready", "True").await;

    let sets = cluster.world.api::<ConfigSet>("ada").await;
    let spec = json!({"namespaceRef": {"name": "prod"}, "values": {"limit": 4}});
    sets.must_create(json!({"metadata": {"name": "limits"}, "spec": spec}))
        .await;
    sets.wait_reason("limits", "WaitingForReviews").await;
    decide_as_told(terminal, "bob", "approve", "limit", "published");
    sets.wait_condition("limits", "Ready", "True").await;
    namespaces.wait_condition("prod", "Projected", "True").await;
    cluster.world.operator_api::<ConfigMap>().await
}

#[tokio::test(flavor = "multi_thread")]
async fn recursive_deletion_stalls_the_objects_that_remain() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let maps = Box::pin(create_service(&cluster, terminal)).await;

    let listed = [
        "/teams/payments/prod",
        "colour",
        "limit",
        "user:ada",
        "/app: deleted",
        "Flux brings it back",
        "/limits",
    ];
    let asked = run(terminal, "platform", DELETE_SERVICE);
    assert_shows(&asked, 0, &listed);
    let id = request_id(&asked);
    assert_shows(&run(terminal, "bob", &format!("review {id}")), 0, &listed);
    let (among_many, _) = run(terminal, "bob", &format!("review {id} pr-999999"));
    assert!(among_many.contains("is read and approved alone"), "{among_many}");
    decide_as_told(terminal, "bob", "approve", &id, "published");

    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    for name in ["payments", "prod"] {
        assert!(namespaces.wait_reason(name, "NamespaceDeleted").await.contains(&id));
        let conditions = conditions(&namespaces.must_get(name).await);
        let holding = conditions.iter().filter(|it| it.status == "True");
        assert_eq!(holding.map(|it| it.type_.as_str()).collect::<Vec<_>>(), ["Stalled"]);
    }
    maps.wait_gone("app").await;
    let sets = cluster.world.api::<ConfigSet>("ada").await;
    sets.wait_reason("limits", "NamespaceDeleted").await;
    assert_shows(&run(terminal, "platform", DELETE_SERVICE), 4, &[]);

    let again = json!({"metadata": {"annotations": {"confman.io/governance-stamp": "again"}}});
    namespaces.merge("payments", &again).await.expect("platform governs");
    namespaces.wait_condition("payments", "GovernancePending", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recursive_deletion_outlasts_pruning_and_removes_the_config_maps() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let maps = Box::pin(create_service(&cluster, terminal)).await;
    let id = request_id(&run(terminal, "platform", DELETE_SERVICE));

    cluster.world.api::<ConfigSet>("ada").await.must_delete("limits").await;
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    for name in ["prod", "payments"] {
        namespaces.must_delete(name).await;
    }
    eventually("a path is released", async || {
        let refused = run(terminal, "platform", "delete /teams/payments --recursive");
        if refused.0.contains("has left") {
            Ok(())
        } else {
            Err(refused)
        }
    })
    .await;
    maps.must_get("app").await;

    let approve = read_request(terminal, "bob", &format!("approve {id}"));
    assert_shows(&run(terminal, "bob", &approve), 0, &["published"]);
    maps.wait_gone("app").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn erasure_and_admin_recovery_are_decided_as_told() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish_colour(terminal, "red");
    publish_colour(terminal, "blue");
    assert_shows(
        &run(terminal, "platform", "erase payments/colour --version 1 --yes"),
        0,
        &[],
    );
    decide_as_told(terminal, "bob", "approve", "erase every copy", "has finished");

    let (node, data_dir) = (workspace_binary("confman-node"), cluster.nodes.data_dir(0));
    let recovery = terminal.capture(&format!(
        "'{}' recover-admins --admin user:dan --reason 'Bob has left' --data-dir '{}'",
        node.expect("the node is built").display(),
        data_dir.display()
    ));
    assert_shows(&recovery, 0, &["unless a root admin rejects it"]);
    decide_as_told(terminal, "bob", "reject", "pr-", "rejected");
}

#[tokio::test(flavor = "multi_thread")]
async fn values_that_outlive_their_object_are_deleted_once_it_is_back() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish_colour(terminal, "red");
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    namespaces.must_delete("payments").await;
    namespaces.wait_gone("payments").await;

    let delete_all = "delete /teams/payments --all --yes";
    assert_shows(
        &run_until(terminal, delete_all, 3).await,
        3,
        &["ConfigNamespace", "apply one first", "--recursive"],
    );

    cluster.world.create_payments().await;
    run_until(terminal, delete_all, 0).await;
    decide_as_told(terminal, "bob", "approve", "payments/colour", "published");
}
