//! A team or a person leaves: `delete` and `whoami --as`.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

fn check(terminal: &Terminal, arguments: &str, code: i32, parts: &[&str]) {
    assert_shows(&terminal.capture(&format!("kubectl confman {arguments}")), code, parts);
}

/// Runs a command that submits a request, has Bob approve it, and returns its ID.
fn approve(terminal: &Terminal, arguments: &str) -> String {
    let (screen, _) = terminal.capture(&format!("kubectl confman {arguments} -o json 2>/dev/null"));
    let object: Value = serde_json::from_str(&screen).expect(arguments);
    let name = object["metadata"]["name"].as_str().expect("a name");
    let approved = terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
    assert_shows(&approved, 0, &[]);
    object["metadata"]["uid"].as_str().expect("a UID").to_owned()
}

async fn wait_for(terminal: &Terminal, command: &str, text: &str) {
    eventually("the command prints it", async || {
        let (screen, _) = terminal.capture(command);
        ensure(screen.contains(text), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_is_deleted_by_following_its_refusal() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    terminal.capture(r"printf 'a=1\nb=2\nc=3\nd=4\n' > app.env; echo '{}' > empty.json");
    approve(terminal, "import payments --from-file app.env");
    check(
        terminal,
        "import payments --from-file empty.json --prune",
        2,
        &["delete payments --all"],
    );
    check(terminal, "delete payments/a payments/typo", 4, &["typo has no value"]);
    check(terminal, "delete payments a", 2, &["is a namespace"]);
    check(terminal, "delete payments --publish-at 1h", 2, &["only to keys"]);
    approve(terminal, "rm payments/a /teams/payments/b");
    check(terminal, "submit payments/e 5 --draft", 0, &[]);

    for arguments in ["delete payments", "delete payments --all", "delete payments --drafts"] {
        check(terminal, arguments, 2, &["add --yes"]);
        let line = format!("kubectl confman {arguments}");
        let declined = tokio::task::block_in_place(|| terminal.run_with_input(&line, "n"));
        let screen = String::from_utf8_lossy(&declined.stdout);
        assert!(screen.contains("nothing was deleted"), "{screen}");
    }
    check(terminal, "delete /teams/payments/ --all --yes", 2, &["no name follows"]);

    let obstacles = [
        "an open request",
        "keys (c, d)",
        "--drafts",
        "delete confignamespace payments",
    ];
    check(terminal, "delete payments --yes --context bob", 3, &obstacles);
    assert_shows(&terminal.capture_confirmed("kubectl confman withdraw"), 0, &[]);
    check(terminal, "delete payments --drafts --yes", 0, &[]);
    approve(terminal, "delete payments --all --yes");
    check(terminal, "get payments/c", 4, &[]);

    let deleted = terminal.capture("kubectl delete confignamespace payments --context bob");
    assert_shows(&deleted, 0, &[]);
    wait_for(
        terminal,
        "kubectl confman delete /teams/payments --yes --context bob",
        "is deleted",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_of_all_keys_gives_the_way_past_a_schema() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    approve(terminal, "submit payments/region eu");
    approve(terminal, "submit payments/limit 1");
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let schema = json!({"required": ["region"], "properties": {"region": {"x-confman-immutable": true}}});
    let patch = json!({"spec": {"schema": {"inline": schema.to_string()}}});
    let patched = namespaces.merge("payments", &patch).await.expect("platform governs");
    let generation = patched.metadata.generation;
    let is_bound = |it: &ConfigNamespace| it.status.iter().any(|it| it.observed_generation == generation);
    namespaces.wait_until("payments", "the schema is bound", is_bound).await;

    let way_out = ["region", "remove the schema", "delete /teams/payments/KEY"];
    check(terminal, "delete payments --all --yes", 3, &way_out);
    let direct = format!("delete /teams/payments --all --yes --no-kubernetes --api-key {OPS_API_KEY}");
    check(terminal, &direct, 3, &way_out);
    approve(terminal, "delete /teams/payments/limit");
}

#[tokio::test(flavor = "multi_thread")]
async fn as_flag_never_shows_the_caller_instead() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    approve(terminal, "submit payments/limit 1 --standby throttle");
    let scope = format!(" -n {} ", cluster.world.namespace);
    let direct = format!("--no-kubernetes --api-key {OPS_API_KEY}");
    check(
        terminal,
        &format!("whoami --as bob {direct}"),
        0,
        &["user:bob", "admin", "dismiss limit-", &scope],
    );
    check(
        terminal,
        "whoami --as user:corp/bob --context bob",
        0,
        &["No roles", "did you mean user:bob"],
    );
    check(terminal, "whoami --as user:bob", 3, &["only an admin"]);
    check(
        terminal,
        &format!("tree / --as dan {direct}"),
        2,
        &["--as needs Kubernetes"],
    );
    // Only the key's owner is an admin, and so gets the list of obstacles.
    let as_ada = format!("delete payments --yes --context admin --as ada --api-key {OPS_API_KEY}");
    check(terminal, &as_ada, 3, &["--as applies only to Kubernetes", "still has"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn ready_condition_lists_deletion_obstacles_without_naming_keys() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    approve(terminal, "submit payments/merger-date 1");
    let patch = r#"{"spec": {"deletionPolicy": "Delete"}}"#;
    let patch = format!("kubectl --context platform patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    let ready =
        r#"kubectl get confignamespace/payments -o 'jsonpath={.status.conditions[?(@.type=="Ready")].message}'"#;
    wait_for(
        terminal,
        ready,
        "- keys: run `kubectl confman delete /teams/payments --all`",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dismiss_warns_before_it_disarms_a_switch() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let id = approve(terminal, "submit payments/limit 1 --standby throttle");
    let arguments = format!("dismiss {id} user:bob --context bob");
    let line = format!("kubectl confman {arguments}");
    let declined = tokio::task::block_in_place(|| terminal.run_with_input(&line, "n"));
    let screen = String::from_utf8_lossy(&declined.stdout);
    assert!(screen.contains("nothing was dismissed"), "{screen}");
    check(
        terminal,
        &arguments,
        0,
        &["DisarmsStandby", "throttle", "PendingReview"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn lookup_lists_the_open_and_scheduled_requests_of_a_leaver() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    approve(terminal, "submit payments/later 1 --publish-at 2h");
    check(terminal, "submit payments/open 2", 0, &[]);

    let lookup = "whoami --as user:ada --context bob";
    let (screen, _) = terminal.capture(&format!("kubectl confman {lookup}"));
    let commands: Vec<_> = screen
        .lines()
        .filter_map(|it| it.split_once("confman reject "))
        .collect();
    assert_eq!(commands.len(), 2, "{screen}");
    for (_, request) in commands {
        let rejected = terminal.capture_confirmed(&format!("kubectl confman reject {request} --context bob"));
        assert_shows(&rejected, 0, &["rejected"]);
    }
    check(terminal, lookup, 0, &["No other open requests"]);
}
