//! `promote` shows what it would do, asks at a terminal, and can carry a single request.

use serde_json::json;

use crate::cluster::Cluster;
use crate::failures::{add_namespace, check, publish};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

fn publish_file(terminal: &Terminal, namespace: &str, url: &str, pool: u32) -> String {
    publish(
        terminal,
        &format!("submit {namespace}/app.yaml --text $'url: {url}\\npool: {pool}\\n'"),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_is_previewed_and_carries_one_request() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "prod", "/prod").await;
    publish_file(terminal, "prod", "prod-db", 5);
    publish_file(terminal, "payments", "staging-db", 5);
    let pool = publish_file(terminal, "payments", "staging-db", 8);
    let url = publish_file(terminal, "payments", "other-db", 8);

    check(
        terminal,
        "compare prod payments",
        &["- is /prod, + is /teams/payments", "-url: prod-db"],
    );
    check(
        terminal,
        "promote payments prod --dry-run",
        &[
            "--- /prod, now",
            "in /teams/payments: published, not monitored",
            "-url: prod-db",
        ],
    );
    let declined =
        tokio::task::block_in_place(|| terminal.run_with_input("kubectl confman promote payments prod", "n"));
    assert_eq!(declined.status.code(), Some(3));
    let conflict = terminal.capture(&format!("kubectl confman promote payments prod --request {url}"));
    assert_shows(&conflict, 3, &["conflict in app.yaml", "url: other-db", "url: prod-db"]);

    let promote = format!("promote payments prod --request {pool} --reason Sale");
    let confirmed = terminal.capture_confirmed(&format!("kubectl confman {promote}"));
    assert_shows(&confirmed, 0, &["+pool: 8", "Submit this change to /prod?"]);
    // This needs no name only if nothing else was submitted.
    let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
    assert_shows(
        &approved,
        0,
        &[&format!("Sale; promoted {pool} from /teams/payments"), "published"],
    );
    check(terminal, "get prod/app.yaml", &["url: prod-db", "pool: 8"]);
    check(terminal, &promote, &["nothing to promote"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_of_a_config_set_is_promoted_as_a_patch() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "prod", "/prod").await;
    publish(terminal, "submit payments/pool 8");
    let spec = json!({"namespaceRef": {"name": "prod"}, "values": {"pool": 5, "port": 80}});
    let created = cluster.world.create("ada", "configsets", "app", spec).await;
    created.expect("ada edits");

    let refused = terminal.capture("kubectl confman promote payments prod >patch.yaml");
    assert_shows(&refused, 3, &["a ConfigSet lists pool", "nothing was submitted"]);
    let patch = "kubectl patch configset app --type merge --patch-file patch.yaml -o 'jsonpath={.spec.values}'";
    assert_shows(&terminal.capture(patch), 0, &[r#"{"pool":8,"port":80}"#]);
}
