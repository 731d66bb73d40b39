//! Sample data for `dev --samples`, written through the HTTP API as Ada and Bob.

use std::time::Duration;

use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::publish_request::PublishRequestView;
use confman_core::ids::NamespacePath;
use confman_core::namespace::SettingsDocument;
use serde_json::{Value, json};

use super::DevUsers;

/// The API keys of the two applications that read `STAGED`.
pub(super) const READER_NAMES: [&str; 2] = ["canary", "main"];

const PLUGIN: &str = "kubectl-confman";
const NAMESPACE: &str = "/payments";
const CHILD: &str = "/payments/eu";
/// The namespace with a rollout.
const STAGED: &str = "/search";
/// The parent of the environments `staging` and `prod`.
const ORDERS: &str = "/orders";
const NGINX_CONF: &str = include_str!("nginx.conf");
const SCHEMA: &str = r#"{"properties": {
  "rate-limit": {"type": "integer", "minimum": 1, "description": "Payments per minute"},
  "currency": {"enum": ["USD", "EUR", "GBP"]},
  "connect-timeout": {"type": "integer", "minimum": 1, "maximum": 120, "description": "Seconds to wait for the card provider"},
  "card-provider": {"type": "string"},
  "retry": {"type": "object", "properties": {"attempts": {"type": "integer", "maximum": 5}}}
}}"#;

/// Adds the samples unless their namespace exists.
pub(super) async fn add_if_missing(url: &str, users: &DevUsers) -> anyhow::Result<()> {
    let ada = Client::new(&ClientOptions {
        endpoints: vec![url.to_owned()],
        credential: Credential::Token(users.issue_token("ada")),
        ca_pem: None,
        timeout: Duration::from_secs(30),
    })?;
    let bob = ada.with_token(&users.issue_token("bob"));
    let namespace = NamespacePath::parse(NAMESPACE)?;
    if ada.get_namespace(&namespace).await?.is_none() {
        add_payments(&ada, &bob).await?;
        add_staged_namespace(&ada, &bob).await?;
    }
    if ada.get_namespace(&NamespacePath::parse(ORDERS)?).await?.is_none() {
        Box::pin(add_environments(&ada, &bob)).await?;
    }
    Ok(())
}

/// Returns shell commands that export the readers' keys, and define `ada` and `bob` to run the plugin as that user.
/// The plugin's variables are not exported, so that the same shell can use a Kubernetes cluster afterwards.
pub(super) fn shell_setup(url: &str, reader_keys: &[(String, String)]) -> String {
    let variables: Vec<String> = reader_keys
        .iter()
        .map(|(name, key)| format!("{}_KEY={key}", name.to_uppercase()))
        .collect();
    let (variables, plugin) = (variables.join(" "), plugin_command());
    format!(
        r#"export {variables}
plugin() {{ CONFMAN_URL={url} CONFMAN_NO_KUBERNETES=true {plugin} "$@"; }}
ada() {{ CONFMAN_TOKEN="${{ADA##* }}" plugin "$@"; }}
bob() {{ CONFMAN_TOKEN="${{BOB##* }}" plugin "$@"; }}
# Next, run: bob review. The quick start continues from there: docs/quickstart.md"#
    )
}

/// Returns a command that prefers the plugin beside this program to one in `PATH`. The shell looks for it on each call,
/// because `make run` builds it after the node has started.
fn plugin_command() -> String {
    let program = std::env::current_exe().unwrap_or_default();
    let Some(directory) = program.parent() else {
        return PLUGIN.to_owned();
    };
    let quoted = directory.to_string_lossy().replace('\'', r"'\''");
    format!(r#"PATH='{quoted}':"$PATH" {PLUGIN}"#)
}

async fn add_payments(ada: &Client, bob: &Client) -> anyhow::Result<()> {
    let reviewed = json!({"workflow": {"minApprovers": 1, "defaultUndoWindow": "1h"}, "schema": {"inline": SCHEMA}});
    for (path, governance) in [(NAMESPACE, reviewed), (CHILD, json!({}))] {
        let body = json!({"path": path, "settings": {"governance": governance}});
        ada.create_namespace(&serde_json::from_value(body)?).await?;
    }
    let shared = json!({"rate-limit": 100, "currency": "USD", "connect-timeout": 30});
    let european = json!({"currency": "EUR", "card-provider": "cards-v1.example.com"});
    for (namespace, values) in [(NAMESPACE, shared), (CHILD, european)] {
        let request = submit(ada, namespace, &values, "Initial values").await?;
        bob.approve(&request.id, request.digest, None).await?;
    }
    // Each user has a request to review: Bob in the quick start, and Ada, who comes first, in the console.
    submit(ada, NAMESPACE, &json!({"rate-limit": 1000}), "Black Friday").await?;
    let retry = json!({"attempts": 3, "backoff": "200ms"});
    let values = json!({"card-provider": "cards-v2.example.com", "connect-timeout": 3, "retry": retry});
    submit(bob, CHILD, &values, "Prepare EU checkout for the new card provider").await?;
    Ok(())
}

async fn add_staged_namespace(ada: &Client, bob: &Client) -> anyhow::Result<()> {
    let viewers = READER_NAMES.map(|name| format!("key:{name}"));
    let governance = json!({"workflow": {"minApprovers": 1, "defaultUndoWindow": "1h"}, "roles": {"viewer": viewers}});
    let body = json!({"path": STAGED, "settings": {"governance": governance}});
    ada.create_namespace(&serde_json::from_value(body)?).await?;
    let request = submit(ada, STAGED, &json!({"workers": 4}), "Initial values").await?;
    bob.approve(&request.id, request.digest, None).await?;
    // The rollout comes last, or it would withhold the initial values.
    let rollout = json!({"stages": [{"name": "canary", "readers": ["key:canary"], "soak": "10s"}], "bake": "10s"});
    let settings: SettingsDocument = serde_json::from_value(json!({"rollout": rollout, "governance": governance}))?;
    let path = NamespacePath::parse(STAGED)?;
    ada.set_namespace(&path, &settings.into_requested()?, None).await?;
    Ok(())
}

/// Each environment has its own hosts. Staging also has a larger pool, which is there to be promoted.
async fn add_environments(ada: &Client, bob: &Client) -> anyhow::Result<()> {
    let governance = json!({"workflow": {"minApprovers": 1, "defaultUndoWindow": "1h"}});
    let body = json!({"path": ORDERS, "settings": {"governance": governance}});
    ada.create_namespace(&serde_json::from_value(body)?).await?;
    for (environment, pool_size) in [("prod", 10), ("staging", 20)] {
        let path = format!("{ORDERS}/{environment}");
        let body = json!({"path": path, "settings": {"governance": {}}});
        ada.create_namespace(&serde_json::from_value(body)?).await?;
        let values = json!({
            "nginx.conf": NGINX_CONF.replace("ENVIRONMENT", environment),
            "spring.datasource.url": format!("jdbc:postgresql://{environment}.db.example.com/orders"),
            "spring.datasource.hikari.maximum-pool-size": pool_size,
            "resilience4j.circuitbreaker.instances.inventory.failure-rate-threshold": 50,
            "resilience4j.circuitbreaker.instances.inventory.wait-duration-in-open-state": "10s",
            "resilience4j.circuitbreaker.instances.shipping.failure-rate-threshold": 25,
            "resilience4j.circuitbreaker.instances.shipping.wait-duration-in-open-state": "30s",
        });
        let request = submit(ada, &path, &values, "Initial values").await?;
        bob.approve(&request.id, request.digest, None).await?;
    }
    Ok(())
}

async fn submit(user: &Client, namespace: &str, values: &Value, reason: &str) -> anyhow::Result<PublishRequestView> {
    let values = values.as_object().into_iter().flatten();
    let changes: Vec<Value> = values.map(|(key, value)| json!({"key": key, "value": value})).collect();
    let body = json!({"namespace": namespace, "changes": changes, "reason": reason});
    Ok(user.open_change_set(&serde_json::from_str(&body.to_string())?).await?)
}
