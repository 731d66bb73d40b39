//! Day-two operations: scaling, settings changes, lost volumes and quorum recovery. A fake kubelet runs a node process
//! for each pod of the `StatefulSet`.

use std::time::Duration;

use confman_crds::{ConfigNamespace, ConfmanCluster, ConfmanClusterStatus};
use confman_operator_testing::api::{ApiExt as _, has_condition};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolume, PersistentVolumeClaim, Pod};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::kubelet::Kubelet;
use crate::reader::payments_key;
use crate::world::{CLUSTER, World};

/// Reads one value in a loop from node 0, which survives every scaling step, and collects the failures.
struct BackgroundReader {
    stop: CancellationToken,
    task: JoinHandle<(u32, Vec<String>)>,
}

impl BackgroundReader {
    fn start(world: &World) -> Self {
        let (client, stop) = (world.reader(1), CancellationToken::new());
        let stopped = stop.clone();
        let read_loop = async move {
            let (path, key) = payments_key("api-version");
            let (mut successes, mut failures) = (0, Vec::new());
            while !stopped.is_cancelled() {
                match client.get_value(&path, &key).await {
                    Ok(Some(_)) => successes += 1,
                    Ok(None) => failures.push("nothing".to_owned()),
                    Err(error) => failures.push(error.to_string()),
                }
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            (successes, failures)
        };
        Self {
            stop,
            task: tokio::spawn(read_loop),
        }
    }

    async fn assert_no_failures(self) {
        self.stop.cancel();
        let (successes, failures) = self.task.await.expect("the reader does not panic");
        assert!(successes > 50, "only {successes} reads");
        assert_eq!(failures, [] as [String; 0], "of {successes} reads");
    }
}

/// Starts a cluster of `replicas` nodes under a fake kubelet and publishes one value. It can scale to `max_nodes`.
pub(crate) async fn start_cluster(max_nodes: u8, replicas: u8) -> (World, Kubelet) {
    start_cluster_with(max_nodes, json!({ "replicas": replicas }), async |_| {}).await
}

/// Like `start_cluster`, with a custom `spec` and a `setup` step that runs first.
pub(crate) async fn start_cluster_with(
    max_nodes: u8,
    spec: Value,
    setup: impl AsyncFnOnce(&World),
) -> (World, Kubelet) {
    let mut world = World::empty(max_nodes).await;
    setup(&world).await;
    world.write_keys().await;
    world.restart_operator_as("one").await;
    world.create_cluster(spec).await;
    let kubelet = world.start_kubelet();
    world.wait_cluster("Ready", "True").await;
    world.declare_payments(json!({})).await;
    world.publish("first", "v1").await;
    (world, kubelet)
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_storage_class_is_correctable_before_bootstrap() {
    let world = World::with_operator(1).await;
    let storage = |size: &str, class: &str| json!({"storage": {"size": size, "storageClassName": class}});
    world.create_cluster(storage("10Ti", "fats")).await;
    let wait_for_class = async |class: &str| {
        eventually(&format!("the volume is of the class {class}"), async || {
            let claims = world.api::<PersistentVolumeClaim>();
            let claim = claims.find("data-demo-0").await;
            let found = claim.and_then(|claim| claim.spec?.storage_class_name);
            ensure(found.as_deref() == Some(class), found)
        })
        .await;
    };
    wait_for_class("fats").await;
    patch_cluster_spec(&world, storage("10Gi", "fast")).await;
    wait_for_class("fast").await;
    let _kubelet = world.start_kubelet();
    world.wait_cluster("Ready", "True").await;
}

pub(crate) async fn scale(world: &World, replicas: i32) -> kube::Result<()> {
    let patch = Patch::Merge(json!({"spec": {"replicas": replicas}}));
    let api = world.api::<ConfmanCluster>();
    let scaled = api.patch_scale(CLUSTER, &PatchParams::default(), &patch).await;
    scaled.map(drop)
}

pub(crate) async fn patch_cluster_spec(world: &World, spec: Value) {
    let patch = json!({ "spec": spec });
    let api = world.api::<ConfmanCluster>();
    let changed = api.merge(CLUSTER, &patch).await;
    changed.expect("the spec can be changed");
}

/// Returns the cluster if its latest spec is fully applied, otherwise its status.
pub(crate) async fn check_settled(world: &World, members: usize) -> Result<ConfmanCluster, Box<ConfmanClusterStatus>> {
    let cluster = world.cluster().await;
    let status = cluster.status.clone().unwrap_or_default();
    let is_current = status.observed_generation == cluster.metadata.generation;
    if is_current && has_condition(&status.conditions, "Ready", "True") && status.members.len() == members {
        Ok(cluster)
    } else {
        Err(Box::new(status))
    }
}

async fn wait_settled(world: &World, members: usize) -> ConfmanCluster {
    let what = format!("the cluster has {members} members");
    eventually(&what, async || check_settled(world, members).await).await
}

async fn stateful_set_replicas(world: &World) -> Option<i32> {
    let set = world.api::<StatefulSet>().must_get(CLUSTER).await;
    set.spec.and_then(|spec| spec.replicas)
}

#[tokio::test(flavor = "multi_thread")]
async fn scaling_up_and_down_causes_no_failed_reads() {
    let (world, _kubelet) = start_cluster(3, 1).await;
    let reader = BackgroundReader::start(&world);
    scale(&world, 3).await.expect("three are fine");
    let grown = wait_settled(&world, 3).await.status.unwrap_or_default();
    let roles = ["Leader", "Follower", "Follower"];
    let mut found: Vec<_> = grown.members.iter().map(|member| member.role.as_str()).collect();
    found.sort_unstable_by_key(|role| *role != "Leader");
    assert_eq!(found, roles);

    let even = scale(&world, 2).await.expect_err("an even number");
    assert!(even.to_string().contains("must be 1, 3, 5 or 7"), "{even}");

    scale(&world, 1).await.expect("one is fine");
    let alone = wait_settled(&world, 1).await.status.unwrap_or_default();
    assert_eq!(alone.leader.as_deref(), Some("demo-0"));
    assert_eq!(stateful_set_replicas(&world).await, Some(1));
    let claims = world.api::<PersistentVolumeClaim>();
    let kept = claims.get("data-demo-1").await.expect("the volume is kept").uid();

    // The volumes of removed members must be replaced for the new ones.
    scale(&world, 3).await.expect("three are fine");
    wait_settled(&world, 3).await;
    let renewed = claims.get("data-demo-1").await.expect("there is a volume").uid();
    assert_ne!(renewed, kept);
    reader.assert_no_failures().await;
    assert!(
        world.read("api-version").await.is_some(),
        "linearizable, from whoever answers"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_change_rolls_pods_with_leader_last() {
    let (mut world, kubelet) = start_cluster(3, 3).await;
    let leader = wait_settled(&world, 3).await.status.and_then(|status| status.leader);
    let leader = leader.and_then(|pod| pod.strip_prefix("demo-")?.parse::<u8>().ok());
    let leader = leader.expect("there is a leader");
    kubelet.take_started();
    patch_cluster_spec(&world, json!({"image": "localhost/confman-node:next"})).await;
    wait_settled(&world, 3).await;
    let followers = (0..3).rev().filter(|ordinal| *ordinal != leader);
    assert_eq!(kubelet.take_started(), followers.chain([leader]).collect::<Vec<_>>());

    // Neither an operator restart nor a setting that the nodes do not use restarts a pod.
    world.restart_operator().await;
    patch_cluster_spec(&world, json!({"volumes": {"deletionPolicy": "Delete"}})).await;
    wait_settled(&world, 3).await;
    assert_eq!(kubelet.take_started(), [] as [u8; 0]);

    patch_cluster_spec(&world, json!({"paused": true, "image": "localhost/confman-node:last"})).await;
    world.wait_cluster("Paused", "True").await;
    // Simulate a key rotation: the nodes' keys no longer match the API server's.
    let config_maps = world.api::<ConfigMap>();
    let stale = json!({"data": {"jwks": "stale"}});
    let patched = config_maps.merge("demo-service-accounts", &stale).await;
    patched.expect("the keys can be changed");
    world.restart_operator().await;
    eventually("the signing keys are refreshed", async || {
        let keys = config_maps.must_get("demo-service-accounts").await;
        keys.data.filter(|data| data["jwks"] != "stale").ok_or("they are stale")
    })
    .await;
    wait_settled(&world, 3).await;
    assert_eq!(kubelet.take_started(), [] as [u8; 0]);
}

/// Creates a local volume on machine `host`, reserved for `claim`.
async fn make_local_volume(world: &World, claim: &str, host: &str) {
    let volume = json!({"metadata": {"name": format!("{}-{claim}", world.namespace)}, "spec": {
        "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/volume"},
        "claimRef": {"namespace": world.namespace, "name": claim},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
            {"key": "kubernetes.io/hostname", "operator": "In", "values": [host]}]}]}}}});
    Api::<PersistentVolume>::all(world.client.clone())
        .must_create(volume)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_lost_machine_rejoins_as_new_member() {
    let spec = json!({"volumes": {"lostAfterSeconds": 15}});
    let (world, kubelet) = start_cluster_with(3, spec, async |world| {
        make_local_volume(world, "data-demo-2", "gone").await;
    })
    .await;
    let id_of = |cluster: &ConfmanCluster| {
        let members = cluster.status.iter().flat_map(|status| &status.members);
        let mut third = members.filter(|member| member.name == "demo-2");
        third.next().map(|member| member.id.clone())
    };
    let before = wait_settled(&world, 3).await;
    kubelet.take_started();
    // Nothing restarts the node: its pod still exists, but its machine does not.
    world.nodes.stop(2);
    world.wait_cluster_reason("KubernetesNodeMissing").await;
    assert_eq!(kubelet.take_started(), [] as [u8; 0], "the machine may come back");
    let after = eventually("another member takes its place", async || {
        let cluster = wait_settled(&world, 3).await;
        if id_of(&cluster) == id_of(&before) {
            return Err(cluster.status);
        }
        Ok(cluster)
    })
    .await;
    assert!(id_of(&after).is_some());
    assert_eq!(kubelet.take_started(), [2]);
}

async fn approve_recovery(world: &World, cluster_id: &str) {
    let patch = json!({"metadata": {"annotations": {"confman.io/recover-quorum": cluster_id}}});
    let api = world.api::<ConfmanCluster>();
    let given = api.merge(CLUSTER, &patch).await;
    given.expect("it can be annotated");
}

#[tokio::test(flavor = "multi_thread")]
async fn quorum_loss_is_reported_and_recovered_after_approval() {
    let (world, _kubelet) = start_cluster(3, 3).await;
    wait_settled(&world, 3).await;
    world.submit_pending("open", "v2").await;
    let lost = world.cluster_id().await;
    approve_recovery(&world, &lost).await;
    let too_early = world.wait_cluster_reason("NothingLost").await;
    assert!(too_early.contains("confman.io/recover-quorum-"), "{too_early}");

    for ordinal in [1, 2] {
        world.nodes.stop(ordinal);
    }
    for ordinal in [1, 2] {
        let (claims, pods) = (world.api::<PersistentVolumeClaim>(), world.api::<Pod>());
        claims.must_delete(&format!("data-demo-{ordinal}")).await;
        pods.must_delete(&format!("demo-{ordinal}")).await;
    }
    let revoked = json!({"roles": {"viewer": ["key:reader"], "editor": ["user:ada"], "publisher": ["user:bob"]}});
    world.change_namespace("payments", "platform", revoked).await;
    let advice = world.wait_cluster_reason("QuorumLost").await;
    for expected in ["demo-1", "demo-2", &format!("confman.io/recover-quorum={lost}")] {
        assert!(advice.contains(expected), "{expected}: {advice}");
    }
    assert_eq!(world.cluster_id().await, lost, "the early approval does not count");
    approve_recovery(&world, "another").await;
    world.wait_cluster_reason("OtherCluster").await;
    approve_recovery(&world, &lost).await;

    let recovered = eventually("a new cluster", async || {
        let cluster = wait_settled(&world, 3).await;
        let id = cluster.status.as_ref().and_then(|status| status.cluster_id.clone());
        if id.as_ref() == Some(&lost) { Err(id) } else { Ok(id) }
    })
    .await;
    assert_eq!(recovered, Some(format!("{lost}-2")));
    assert!(world.read("api-version").await.is_some(), "what was published is kept");
    let namespaces = json!(world.node_namespaces().await).to_string();
    assert!(
        namespaces.contains("user:bob") && !namespaces.contains("user:cleo"),
        "{namespaces}"
    );
    world.restamp("payments", "platform").await;
    world.wait_state("open", "Withdrawn").await;
    world.submit_pending("next", "v3").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_cluster_keeps_values_after_adopting_id() {
    let (world, _kubelet) = start_cluster(3, 3).await;
    let (id, another) = (world.cluster_id().await, uuid::Uuid::new_v4().to_string());
    world.create_namespace("absent", "/absent", "platform").await;
    world.wait_namespace("absent", "Ready").await;
    let api = world.api::<ConfmanCluster>();
    api.must_delete(CLUSTER).await;
    eventually("its pods are gone", async || {
        let pods = world.api::<Pod>().list(&ListParams::default()).await;
        let left = pods.expect("pods can be listed").items.len();
        if left == 0 { Ok(()) } else { Err(left) }
    })
    .await;

    world.api::<ConfigNamespace>().must_delete("absent").await;
    let spec = json!({"replicas": 3, "adoptClusterId": another});
    world.create_cluster(spec).await;
    let advice = world.wait_cluster_reason("SecretsOfAnotherCluster").await;
    assert!(advice.contains(&format!(r#""adoptClusterId":"{id}""#)), "{advice}");
    patch_cluster_spec(&world, json!({ "adoptClusterId": id })).await;
    let adopted = world.wait_cluster("Ready", "True").await;
    assert_eq!(adopted.status.and_then(|status| status.cluster_id), Some(id));
    assert!(world.read("api-version").await.is_some(), "what was published is there");
    world.submit_pending("next", "v2").await;

    let is_checked = |it: &ConfmanCluster| it.status.iter().any(|status| status.claims_checked_for == it.uid());
    api.wait_until(CLUSTER, "its claims are checked", is_checked).await;
    let status = world.operator_client().await.get_governance_status().await;
    let orphans = status.expect("the cluster answers").orphaned_paths;
    assert_eq!(json!(orphans), json!(["/absent"]), "its roles stay");

    let other = json!({"spec": {"adoptClusterId": another}});
    let refused = api.merge(CLUSTER, &other).await;
    let refused = refused.expect_err("it is this cluster now").to_string();
    assert!(refused.contains("spec.adoptClusterId"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn orphan_deleted_stateful_set_is_recreated_without_restarts() {
    let (world, kubelet) = start_cluster(3, 3).await;
    kubelet.take_started();
    let sets = world.api::<StatefulSet>();
    let before = sets.must_get(CLUSTER).await.uid();
    let deleted = sets.delete(CLUSTER, &DeleteParams::orphan()).await;
    deleted.expect("it can be deleted");
    eventually("another one has adopted the pods", async || {
        let set = sets.find(CLUSTER).await;
        let status = set.filter(|set| set.uid() != before).and_then(|set| set.status);
        let up_to_date = status.as_ref().and_then(|status| status.updated_replicas);
        if up_to_date == Some(3) { Ok(()) } else { Err(status) }
    })
    .await;
    wait_settled(&world, 3).await;
    assert_eq!(kubelet.take_started(), [0; 0]);
}
