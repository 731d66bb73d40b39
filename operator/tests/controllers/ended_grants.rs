//! What becomes of the roles of a `ConfigNamespace` that is gone.

use confman_api::ids::Period;
use confman_api::internal::ReleaseNamespace;
use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::world::World;

/// Releases the claim on `path` as an operator with this `grace` period would, so that the test need not wait a minute.
async fn release(world: &World, path: &str, grace: Option<Period>) {
    let mut namespaces = world.node_namespaces().await;
    namespaces.retain(|it| it.path.as_str() == path);
    let namespace = namespaces.pop().expect("the path is declared");
    let command = ReleaseNamespace {
        path: namespace.path,
        claim: namespace.claim.expect("the path is claimed"),
        grace,
    };
    let client = world.operator_client().await;
    client.release_namespace(&command).await.expect("it is released");
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_of_objects_deleted_during_an_outage_end_when_due() {
    let mut world = World::bootstrapped(1, json!({})).await;
    let names = ["due", "orphan", "recent"];
    for name in names {
        world.create_namespace(name, &format!("/{name}"), "platform").await;
        world.wait_namespace(name, "Ready").await;
    }
    world.stop_operator().await;
    for name in names {
        world.api::<ConfigNamespace>().must_delete(name).await;
    }
    release(&world, "/due", Some(Period::ZERO)).await;
    release(&world, "/orphan", None).await;
    world.restart_operator().await;

    let client = world.operator_client().await;
    eventually("one path has lost its roles, and one is about to", async || {
        let status = client.get_governance_status().await.expect("the cluster answers");
        let ending: Vec<_> = status.ending_grants.iter().map(|it| it.path.to_string()).collect();
        ensure(ending == ["/recent"], format!("{ending:?}"))
    })
    .await;
    let mut granting = world.node_namespaces().await;
    granting.retain(|it| !it.settings.governance.roles.is_empty());
    let granting: Vec<_> = granting.iter().map(|it| it.path.as_str()).collect();
    assert_eq!(granting, ["/", "/orphan", "/recent"]);

    let status = client.get_governance_status().await.expect("the cluster answers");
    assert_eq!(json!(status.orphaned_paths), json!(["/orphan"]));
    world.wait_cluster("OrphanedPaths", "True").await;
}
