//! Injects admission's CA into the `MutatingWebhookConfiguration`, so that the API server trusts the webhook.

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;

use crate::runtime::guards::WORKLOAD_WEBHOOK_CONFIGURATION;

pub(super) async fn inject_ca_bundle(client: &Client, name: &str, ca_pem: String) -> anyhow::Result<()> {
    // Requests and reviews do not depend on these webhooks, so an admin may delete them.
    if let Err(error) = inject_into(client, WORKLOAD_WEBHOOK_CONFIGURATION, &ca_pem).await {
        tracing::warn!(error = format!("{error:#}"), "the webhooks for workloads may not work");
    }
    inject_into(client, name, &ca_pem).await
}

async fn inject_into(client: &Client, name: &str, ca_pem: &str) -> anyhow::Result<()> {
    let api = Api::<MutatingWebhookConfiguration>::all(client.clone());
    let configuration = api
        .get_opt(name)
        .await?
        .with_context(|| format!("there is no MutatingWebhookConfiguration {name}; is everything installed?"))?;
    let ca_bytes = ca_pem.as_bytes();
    let webhooks = configuration.webhooks.unwrap_or_default();
    let patch: Vec<_> = webhooks
        .iter()
        .enumerate()
        .filter(|(_, webhook)| {
            let current_bundle = webhook.client_config.ca_bundle.as_ref();
            current_bundle.map(|bundle| bundle.0.as_slice()) != Some(ca_bytes)
        })
        .map(|(index, _)| {
            json!({"op": "add", "path": format!("/webhooks/{index}/clientConfig/caBundle"),
                "value": STANDARD.encode(ca_bytes)})
        })
        .collect();
    if patch.is_empty() {
        return Ok(());
    }
    let patch: Patch<()> = Patch::Json(serde_json::from_value(json!(patch))?);
    api.patch(name, &PatchParams::default(), &patch).await?;
    tracing::info!(name, "wrote the CA of admission into the webhook configuration");
    Ok(())
}
