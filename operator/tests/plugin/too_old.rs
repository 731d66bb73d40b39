//! The commands against a cluster whose version is below the minimum. No operator runs, so its status stays as written.

use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_crds::ConfmanCluster;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::World;
use serde_json::json;

use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const STEP: &str = "Take a backup, then set its spec.image";

#[tokio::test(flavor = "multi_thread")]
async fn commands_name_the_upgrade_and_write_nothing() {
    let world = World::empty().await;
    world.create_cluster().await;
    let created = world.create("platform", "confignamespaces", "payments", World::payments_spec());
    created.await.expect("platform governs");
    let ready = json!({"type": "Ready", "status": "True", "reason": "Serving", "message": "",
        "lastTransitionTime": "2026-01-02T03:04:05Z"});
    let status = json!({"status": {"clusterVersion": MIN_SERVING_VERSION - 1, "conditions": [ready]}});
    let clusters = world.operator_api::<ConfmanCluster>().await;
    let written = clusters.merge_status("demo", &status).await;
    written.expect("the operator may write the status");
    let terminal = Terminal::new(&world.namespace, String::new());
    let run = |arguments: &str| {
        terminal.capture(&format!(
            "env -u CONFMAN_URL kubectl confman --context admin {arguments}"
        ))
    };

    for (arguments, shown) in [
        ("get payments/colour", "is too old"),
        ("submit payments/colour red", "is too old"),
        ("rollback payments/colour --to-version 1", "is too old"),
        ("freeze payments --reason sale", "is too old"),
        ("approve cluster/demo", "is too old"),
        ("onboard /shop", "is too old"),
        ("status", "ClusterVersionTooOld"),
        ("doctor", "FAILED"),
    ] {
        let output = run(arguments);
        assert_shows(&output, 1, &[shown]);
        assert_eq!(output.0.matches(STEP).count(), 1, "{arguments}: {}", output.0);
    }
    let (objects, _) = terminal.capture("kubectl --context admin get publishrequests,confignamespaces -o yaml");
    assert!(
        objects.contains("/teams/payments") && !objects.contains("colour") && !objects.contains("reason: sale"),
        "{objects}"
    );
    assert_shows(&run("render payments/colour red"), 0, &["kind: PublishRequest"]);
}
