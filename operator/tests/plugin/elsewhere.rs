//! Clusters in other Kubernetes namespaces than the one that somebody works in.

use confman_operator_testing::world::World;
use serde_json::json;

use crate::people::Terminal;

/// What `kubectl confman` says when it does not do what it is told.
fn refusal(terminal: &Terminal, arguments: &str) -> String {
    // Nodes are looked for in pods, and there are none.
    let line = format!("env -u CONFMAN_URL kubectl confman {arguments}");
    let output = terminal.run(&line);
    assert!(!output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cluster_is_found_where_the_config_namespace_says_that_it_is() {
    let (host, team) = (World::empty().await, World::empty().await);
    host.create_cluster().await;
    let mut spec = World::payments();
    spec["clusterRef"] = json!({"name": "demo", "namespace": host.namespace});
    let made = team.create("platform", "confignamespaces", "payments", spec).await;
    made.expect("platform governs");
    let terminal = Terminal::new(&team.namespace, String::new());

    let said = refusal(&terminal, "get payments/colour --context admin");
    assert!(said.contains("no node of demo is ready"), "{said}");

    let said = refusal(&terminal, "get payments/colour --context admin --confman other");
    let advice = format!("--confman {}/demo", host.namespace);
    assert!(
        said.contains("no ConfmanCluster other in namespace") && said.contains(&advice),
        "{said}"
    );
}
