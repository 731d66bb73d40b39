//! Certificates and stamp keys are renewed while the nodes keep running.

use confman_operator::admission::Signer;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::core::v1::Secret;
use serde_json::json;

use crate::world::World;

const RENEW_AT: &str = "confman.io/renew-at";

/// Marks the certificates in Secret `name` as due, and returns the Secret once they are renewed.
pub(crate) async fn force_renewal(world: &World, name: &str) -> Secret {
    let api = world.api::<Secret>();
    let before = api.must_get(name).await.data;
    let due = json!({"metadata": {"annotations": {RENEW_AT: "2020-01-01T00:00:00Z"}}});
    let patched = api.merge(name, &due).await;
    patched.expect("it can be annotated");
    eventually(&format!("{name} is renewed"), async || {
        let now = api.must_get(name).await;
        if now.data == before { Err("as before") } else { Ok(now) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn node_and_operator_certificates_renew_without_restart() {
    let world = World::serving(3).await;
    force_renewal(&world, "demo-courier").await;
    let next = force_renewal(&world, "demo-nodes").await;
    world.nodes.mount(&next, "tls");
    for ordinal in 0..3 {
        eventually("the node loads its new certificate", async || {
            let log = world.nodes.log(ordinal);
            let is_loaded = log.contains("a new certificate is in use");
            is_loaded.then_some(()).ok_or("not yet")
        })
        .await;
    }
    world.submit_pending("after", "v2").await;
    world.wait_cluster("Ready", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_learns_next_stamp_key_from_previous_one() {
    let world = World::serving(1).await;
    let client = world.operator_client().await;
    let known = async || {
        let keys = client.list_stamp_keys().await.expect("the cluster answers");
        keys.into_iter().map(|key| key.key_id).collect::<Vec<_>>()
    };
    assert_eq!(known().await, ["test"]);
    // The initial key expires in a month, so admission generates the next one.
    let secret = json!({"metadata": {"name": "confman-stamp-keys"},
        "stringData": {"signing-keys.json": json!([world.stamper.key_pair_json()]).to_string()}});
    world.api::<Secret>().must_create(secret).await;
    let signer = Signer::load_or_create(&world.client, &world.namespace).await;
    let signer = signer.expect("the keys can be renewed");
    assert_eq!(
        signer.current_key_id(),
        "test",
        "the next one signs once it is known everywhere"
    );
    eventually("the cluster knows both", async || {
        let known = known().await;
        (known.len() == 2).then_some(()).ok_or(known)
    })
    .await;
    world.submit_pending("after", "v2").await;
}
