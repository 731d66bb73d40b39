//! Follows "Expired stamp keys" in `docs/operations/failover.md`, after an outage that outlasted every stamp key.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::client::{Client, ClientOptions, Credential, GovernedResult};
use confman_api::ids::{ClusterId, Timestamp};
use confman_api::internal::{RegisterStampKey, RetireStampKey, StampKey};
use confman_api::stamp::{KeyRetirementStatement, StampKeyStatement};
use confman_crds::ConfmanCluster;
use confman_operator::admission::Signer;
use confman_operator::stamp_keys;
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use ed25519_dalek::{Signer as _, SigningKey};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, Secret};
use serde_json::{Value, json};

use crate::day_two::{patch_cluster_spec, start_cluster, start_cluster_with};
use crate::stamper::Stamper;
use crate::world::{CLUSTER, World, request_for};

/// Nodes never contact this issuer, because its keys are in the spec.
const ISSUER: &str = "https://issuer.example.com";

fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Replaces the cluster's stamp key with one that lasts two seconds, and returns that key pair once it has expired.
async fn expire_stamp_keys(world: &World) -> Value {
    let client = world.operator_client().await;
    let cluster_id = ClusterId::parse(&world.cluster_id().await).expect("an id");
    let (pair, expiry_ms) = eventually("a short-lived key replaces the first", async || {
        let expiry_ms = now_ms() + 2_000;
        let key = StampKey {
            key_id: format!("until-{expiry_ms}"),
            not_after: Timestamp::from_millis(expiry_ms),
            ..world.stamper.public_key()
        };
        let mut pair = world.stamper.key_pair_json();
        pair["public"] = json!(key);
        let voucher = world.stamper.sign(StampKeyStatement {
            cluster_id: cluster_id.clone(),
            key,
        });
        let order = Stamper::from_key_pair_json(&pair).sign(KeyRetirementStatement {
            cluster_id: cluster_id.clone(),
            key_id: world.stamper.public_key().key_id,
        });
        client.register_stamp_key(&RegisterStampKey { key: voucher }).await?;
        let retired = client.retire_stamp_key(&RetireStampKey { order }).await;
        retired.map(|_| (pair, expiry_ms))
    })
    .await;
    eventually("the key has expired", async || ensure(now_ms() > expiry_ms, "not yet")).await;
    pair
}

/// Lets admission rotate the `expired` key pair as it does on startup, and returns a stamper with its new key.
async fn rotate_as_admission(world: &World, expired: &Value) -> Stamper {
    let secrets = world.api::<Secret>();
    let secret = json!({"metadata": {"name": stamp_keys::NAME},
        "stringData": {"signing-keys.json": json!([expired]).to_string()}});
    secrets.must_create(secret).await;
    let signer = Signer::load_or_create(&world.client, &world.namespace).await;
    signer.expect("admission creates a key");
    let entries = secrets.must_get(stamp_keys::NAME).await.data.expect("entries");
    let ring: Value = serde_json::from_slice(&entries["signing-keys.json"].0).expect("JSON");
    Stamper::from_key_pair_json(&ring[0])
}

/// Stops the operator until every key has expired, and checks what users see when it is back.
async fn return_from_outage(world: &mut World) {
    world.stop_operator().await;
    let expired = Box::pin(expire_stamp_keys(world)).await;
    world.stamper = Box::pin(rotate_as_admission(world, &expired)).await;
    world.restart_operator().await;

    let advice = world.wait_cluster_reason("Expired").await;
    assert_contains(&advice, "docs/operations/failover.md#expired-stamp-keys");
    world.submit("early", "ada", request_for("other")).await;
    world.wait_reason("early", "UnknownStampKey").await;
    assert_eq!(world.read("api-version").await.expect("it is served")["value"], "v1");
    let operator = world.operator();
    operator.wait_metric("confman_operator_expiring_stamp_keys 1").await;
}

async fn assert_approval_reaches_reader(world: &World) {
    assert_eq!(world.read("api-version").await.expect("it is kept")["value"], "v1");
    world.publish("after", "v2").await;
    assert_eq!(world.read("api-version").await.expect("it is served")["value"], "v2");
    let operator = world.operator();
    operator.wait_metric("confman_operator_expiring_stamp_keys 0").await;
}

fn spec_with_oidc_admins(issuer_key: &SigningKey) -> Value {
    let public = URL_SAFE_NO_PAD.encode(issuer_key.verifying_key().to_bytes());
    let jwks = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k", "alg": "EdDSA", "x": public}]});
    json!({"rootAdmins": ["user:platform", "user:corp/rita", "user:corp/sam"], "identity": {"issuers": [
        {"realm": "corp", "url": ISSUER, "audiences": ["confman"], "algorithms": ["EdDSA"], "jwks": jwks.to_string()}]}})
}

fn oidc_client(world: &World, issuer_key: &SigningKey, user: &str) -> Client {
    let header = json!({"alg": "EdDSA", "kid": "k"});
    let claims = json!({"iss": ISSUER, "aud": "confman", "sub": user, "exp": now_ms() / 1000 + 600});
    let payload = [header, claims]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let signature = URL_SAFE_NO_PAD.encode(issuer_key.sign(payload.as_bytes()).to_bytes());
    let options = ClientOptions {
        endpoints: vec![world.nodes.http_url(0)],
        credential: Credential::Token(format!("{payload}.{signature}")),
        ca_pem: None,
        timeout: Duration::from_secs(30),
    };
    Client::new(&options).expect("a client can be built")
}

#[tokio::test(flavor = "multi_thread")]
async fn two_root_admins_register_new_stamp_key_after_all_expired() {
    let issuer_key = SigningKey::from_bytes(&[7; 32]);
    let spec = spec_with_oidc_admins(&issuer_key);
    let (mut world, _kubelet) = start_cluster_with(1, spec, async |_| {}).await;
    Box::pin(return_from_outage(&mut world)).await;

    let [rita, sam] = ["rita", "sam"].map(|user| oidc_client(&world, &issuer_key, user));
    let key = stamp_keys::current_key(&world.client, &world.namespace).await;
    let key = key.expect("admission has published it");
    let GovernedResult::Pending(pending) = rita.add_stamp_key(&key).await.expect("it is submitted") else {
        unreachable!("another root admin decides")
    };
    let request = sam.get_publish_request(&pending.request_id).await.expect("an answer");
    let digest = request.expect("it exists").digest;
    let approved = sam.approve(&pending.request_id, digest, None).await;
    approved.expect("it is approved");

    Box::pin(assert_approval_reaches_reader(&world)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_replaces_expired_stamp_keys_without_any_login() {
    let backups = tempfile::tempdir().expect("a temporary folder");
    let (mut world, _kubelet) = start_cluster(1, 1).await;
    Box::pin(return_from_outage(&mut world)).await;

    let place = json!({"url": format!("file://{}", backups.path().display()), "claimName": "backups"});
    patch_cluster_spec(&world, json!({"backup": {"destination": place}})).await;
    world.wait_cluster("BackupSucceeded", "True").await;

    world.api::<ConfmanCluster>().must_delete(CLUSTER).await;
    world.api::<Pod>().wait_gone("demo-0").await;
    let claims = world.api::<PersistentVolumeClaim>();
    claims.must_delete("data-demo-0").await;
    claims.wait_gone("data-demo-0").await;
    for name in ["demo-ca", "demo-courier"] {
        world.api::<Secret>().must_delete(name).await;
    }
    world.create_cluster(json!({"restoreFrom": {"source": place}})).await;
    world.wait_cluster("Ready", "True").await;

    Box::pin(assert_approval_reaches_reader(&world)).await;
}
