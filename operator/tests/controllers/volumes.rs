//! The volumes of a running cluster can grow but never shrink. Like its CA, they outlive the cluster.

use confman_crds::ConfmanCluster;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Secret};
use k8s_openapi::api::storage::v1::StorageClass;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::day_two::{patch_cluster_spec, start_cluster, start_cluster_with};
use crate::world::{CLUSTER, World};

const CLAIM: &str = "data-demo-0";

/// Creates an expandable storage class, and a volume for the only node. The test acts as the provisioner.
async fn make_volume(world: &World, class: &str) {
    let grows = json!({"metadata": {"name": class}, "provisioner": "confman.test/none", "allowVolumeExpansion": true});
    Api::<StorageClass>::all(world.client.clone()).must_create(grows).await;
    let volume = json!({"metadata": {"name": class}, "spec": {
        "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": class,
        "csi": {"driver": "confman.test", "volumeHandle": class},
        "claimRef": {"namespace": world.namespace, "name": CLAIM}}});
    Api::<PersistentVolume>::all(world.client.clone())
        .must_create(volume)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn volumes_grow_without_restart_and_never_shrink() {
    let class = format!("grows-{}", uuid::Uuid::new_v4());
    let storage = |size: &str| json!({"storage": {"size": size, "storageClassName": class}});
    let (small, large) = (storage("10Gi"), storage("20Gi"));
    let (world, kubelet) = start_cluster_with(1, small.clone(), async |world| make_volume(world, &class).await).await;
    let (sets, claims) = (world.api::<StatefulSet>(), world.api::<PersistentVolumeClaim>());
    let set = sets.must_get(CLUSTER).await.uid();
    kubelet.take_started();

    patch_cluster_spec(&world, large).await;
    let message = world.wait_cluster_reason("VolumesGrow").await;
    assert!(message.contains("20Gi"), "{message}");
    eventually("the claim asks for more", async || {
        let claim = claims.must_get(CLAIM).await.spec.unwrap_or_default();
        let requested = claim
            .resources
            .and_then(|resources| resources.requests)
            .unwrap_or_default();
        let is_requested = requested.get("storage").is_some_and(|size| size.0 == "20Gi");
        if is_requested { Ok(()) } else { Err(requested) }
    })
    .await;
    // New pods must get the same size, and claim templates are immutable, so the StatefulSet is replaced.
    let next = sets.must_get(CLUSTER).await;
    assert_ne!(next.uid(), set);
    let templates = json!(next.spec.and_then(|spec| spec.volume_claim_templates));
    assert_eq!(templates[0]["spec"]["resources"]["requests"]["storage"], "20Gi");

    let grown = json!({"status": {"capacity": {"storage": "20Gi"}}});
    let grown = claims.merge_status(CLAIM, &grown).await;
    grown.expect("it has grown");
    world.wait_cluster("Ready", "True").await;
    assert_eq!(kubelet.take_started(), [] as [u8; 0], "no pod was replaced");

    let api = world.api::<ConfmanCluster>();
    let smaller = json!({ "spec": small });
    let refused = api.merge(CLUSTER, &smaller).await;
    let refused = refused.expect_err("volumes cannot shrink").to_string();
    assert!(
        refused.contains("spec.storage.size: volumes cannot shrink"),
        "{refused}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn retained_objects_are_not_pruned_by_argo_cd() {
    const INSTANCE: &str = "app.kubernetes.io/instance";
    let (world, _kubelet) = start_cluster(1, 1).await;
    let (secrets, claims) = (world.api::<Secret>(), world.api::<PersistentVolumeClaim>());
    let of_earlier = json!({"metadata": {"labels": {INSTANCE: CLUSTER}}});
    let labelled = secrets.merge("demo-ca", &of_earlier).await;
    labelled.expect("it is there");
    eventually("Argo CD prunes neither the CA nor the volume", async || {
        let labels = secrets.must_get("demo-ca").await.metadata.labels;
        let annotations = claims.must_get(CLAIM).await.metadata.annotations;
        let is_kept = annotations
            .iter()
            .flatten()
            .any(|(_, value)| value.contains("Prune=false"));
        let is_tracked = labels.iter().flatten().any(|(name, _)| name == INSTANCE);
        ensure(is_kept && !is_tracked, (labels, annotations))
    })
    .await;
}
