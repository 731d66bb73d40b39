//! A reconcile writes the status of an object that it read earlier, and that may have changed or been replaced since.

use confman_crds::ConfmanCluster;
use confman_operator::runtime::patch::{patch_status, patch_status_with_version};
use confman_operator_testing::api::ApiExt as _;
use kube::ResourceExt as _;
use serde_json::json;

use crate::day_two::patch_cluster_spec;
use crate::world::{CLUSTER, World};

async fn stored_cluster_id(world: &World) -> Option<String> {
    world.cluster().await.status?.cluster_id
}

#[tokio::test(flavor = "multi_thread")]
async fn status_of_deleted_object_never_reaches_its_replacement() {
    let world = World::empty(1).await;
    let clusters = world.api::<ConfmanCluster>();
    let deleted = world.create_cluster(json!({})).await;
    clusters.must_delete(CLUSTER).await;
    clusters.wait_gone(CLUSTER).await;
    world.create_cluster(json!({})).await;
    let status = json!({"clusterId": deleted.uid()});

    let written = patch_status(&clusters, &deleted, None, &status).await;
    written.expect("a deleted object needs no status");
    assert_eq!(stored_cluster_id(&world).await, None);

    for read_version in [deleted.resource_version(), None] {
        let written = patch_status_with_version(&clusters, &deleted, read_version, None, &status).await;
        assert_eq!(written.expect("a deleted object needs no status"), None);
        assert_eq!(stored_cluster_id(&world).await, None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn status_is_written_to_object_that_was_edited_meanwhile() {
    let world = World::empty(1).await;
    let read = world.create_cluster(json!({})).await;
    patch_cluster_spec(&world, json!({"paused": true})).await;
    let status = json!({"clusterId": read.uid()});

    let written = patch_status_with_version(&world.api(), &read, read.resource_version(), None, &status).await;

    assert_eq!(
        written.expect("it is written"),
        None,
        "the edit has not been reconciled"
    );
    assert_eq!(stored_cluster_id(&world).await, read.uid());
}
