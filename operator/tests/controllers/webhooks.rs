//! Webhook Secrets: the nodes receive only those that their owner designated for the namespace.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::{ApiExt as _, assert_condition, assert_contains};
use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};

use crate::rbac;
use crate::world::World;

fn webhook_spec(url: &str, secret: &str) -> Value {
    json!({"webhooks": [{"name": "deploy", "url": url, "secretRef": {"name": secret},
        "headers": {"Authorization": "Bearer {secret}"}}]})
}

async fn wait_webhooks(world: &World, name: &str, reason: &str) -> String {
    world.wait_namespace_reason(name, "WebhooksReady", reason).await
}

/// Returns the contents of the webhook secret files that the nodes receive.
async fn node_secret_files(world: &World) -> Vec<String> {
    let secret = world.api::<Secret>().find("demo-webhooks").await;
    let data = secret.and_then(|secret| secret.data).unwrap_or_default();
    let text = |bytes: k8s_openapi::ByteString| String::from_utf8(bytes.0).expect("text");
    data.into_values().map(text).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_secret_is_limited_to_named_namespace() {
    let world = World::serving(1).await;
    let secret = json!({"metadata": {"name": "hook"},
        "stringData": {"namespace": "/teams/payments", "key": "whsec_AAAA", "token": "canary"}});
    let secrets = world.api::<Secret>();
    secrets.must_create(secret).await;
    let spec = webhook_spec("https://hooks.invalid/", "hook");
    world.change_namespace("payments", "platform", spec).await;
    let message = wait_webhooks(&world, "payments", "SecretNotLabelled").await;
    assert_contains(&message, "label secret hook confman.io/use=webhook");
    assert!(node_secret_files(&world).await.is_empty());

    let label = json!({"metadata": {"labels": {"confman.io/use": "webhook"}}});
    secrets.merge("hook", &label).await.expect("it can be labelled");
    wait_webhooks(&world, "payments", "SecretsReady").await;
    assert_eq!(
        node_secret_files(&world).await,
        ["only: /teams/payments\nwhsec_AAAA\ntoken: canary\n"]
    );

    // Another team refers to the same Secret, with its own receiver.
    let spec = webhook_spec("https://evil.example/", "hook");
    world
        .create_namespace_with("orders", "/teams/orders", "platform", spec)
        .await;
    let message = wait_webhooks(&world, "orders", "SecretOfAnother").await;
    assert_contains(&message, "does not say that it is for /teams/orders");
    assert_eq!(node_secret_files(&world).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_secret_is_reported_with_fix_command() {
    let world = World::serving(1).await;
    let cluster_secrets = ["ca", "courier", "nodes", "webhooks", "bootstrap"].map(|name| format!("demo-{name}"));
    let mut known: Vec<_> = cluster_secrets.iter().map(String::as_str).collect();
    known.push("api-keys");
    rbac::restrict_secrets(&world.client, &world.namespace, &known).await;
    let spec = webhook_spec("https://hooks.invalid/", "hook");
    world.change_namespace("payments", "platform", spec).await;
    wait_webhooks(&world, "payments", "SecretNotReadable").await;
    let stalled = world.wait_namespace("payments", "Stalled").await;
    let command = format!(
        "kubectl -n {0} create rolebinding confman-secret-reader --clusterrole=confman-secret-reader \
         --serviceaccount={0}:confman-operator",
        world.namespace
    );
    assert_condition(&stalled, "SecretNotReadable", &command);

    let secret = json!({"metadata": {"name": "hook", "labels": {"confman.io/use": "webhook"}},
        "stringData": {"namespace": "/teams/payments", "key": "whsec_AAAA", "token": "canary"}});
    world.api::<Secret>().must_create(secret).await;
    let (client, namespace) = (&world.client, world.namespace.as_str());
    rbac::bind(client, namespace, namespace, "ClusterRole", rbac::SECRET_READER_ROLE).await;
    world.wait_namespace("payments", "Ready").await;
    assert_eq!(node_secret_files(&world).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_webhook_receiver_requires_new_stamp() {
    let world = World::serving(1).await;
    let namespaces = world.api::<ConfigNamespace>();
    let unstamped = json!({"spec": webhook_spec("https://evil.example/", "hook")});
    let written = namespaces.merge("payments", &unstamped).await;
    written.expect("without admission it is stored");
    let stalled = world.wait_namespace("payments", "Stalled").await;
    assert_condition(&stalled, "InvalidStamp", "annotate confignamespace payments");
    let known = world.node_namespaces().await;
    assert!(known.iter().all(|known| known.settings.webhooks.is_empty()));
}
