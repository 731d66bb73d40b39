//! Clusters in a Kubernetes namespace other than the user's.

use confman_operator_testing::world::World;
use serde_json::json;

use crate::terminal::Terminal;

fn run_failing(terminal: &Terminal, arguments: &str) -> String {
    // Without a URL the plugin looks for pods, and there are none.
    let line = format!("env -u CONFMAN_URL kubectl confman {arguments}");
    let output = terminal.run(&line);
    assert!(!output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_is_found_through_config_namespace_reference() {
    let (host, team) = (World::empty().await, World::empty().await);
    host.create_cluster().await;
    let mut spec = World::payments_spec();
    spec["clusterRef"] = json!({"name": "demo", "namespace": host.namespace});
    let created = team.create("platform", "confignamespaces", "payments", spec).await;
    created.expect("platform governs");
    let terminal = Terminal::new(&team.namespace, String::new());

    let stderr = run_failing(&terminal, "get payments/colour --context admin");
    assert!(stderr.contains("no node of demo is ready"), "{stderr}");

    let stderr = run_failing(&terminal, "get payments/colour --context admin --confman other");
    let advice = format!("--confman {}/demo", host.namespace);
    assert!(
        stderr.contains("no ConfmanCluster other in namespace") && stderr.contains(&advice),
        "{stderr}"
    );
}
