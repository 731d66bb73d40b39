//! Copies webhook credentials from tenants' Secrets into the cluster's webhooks Secret, which the nodes mount as files.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use confman_api::projection::FailingWebhook;
use confman_crds::{ConfigNamespace, Webhook};
use confman_translate as translate;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use kube::api::{ObjectMeta, Patch, PatchParams};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;

use crate::error::{Error, is_forbidden};
use crate::names::{ClusterNames, FIELD_MANAGER};
use crate::reason::{Cause, Reason};
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::{Context, SECRET_READER_ROLE, role_binding_command};

pub(super) const WEBHOOKS_READY: &str = "WebhooksReady";
/// The label that a Secret must have to be used for webhooks, so that naming an unrelated Secret cannot leak it.
const OPT_IN_LABEL: (&str, &str) = ("confman.io/use", "webhook");

/// Syncs the webhook Secrets of `object`, and returns the `WebhooksReady` condition, which also reports the `failing`
/// deliveries. Returns `None` if there are no webhooks.
pub(super) async fn sync_webhook_secrets(
    object: &ConfigNamespace,
    failing: &[FailingWebhook],
    context: &Context,
) -> Result<Option<ConditionSpec>, Error> {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    let had_webhooks = conditions.any(|condition| condition.type_ == WEBHOOKS_READY);
    let webhooks = &object.spec.webhooks;
    if webhooks.is_empty() && !had_webhooks {
        return Ok(None);
    }

    let path = translate::namespace_path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?;
    let namespace = object.namespace().unwrap_or_default();
    let api = context.namespaced_api::<Secret>(&namespace);
    let (mut files, mut failures) = (BTreeMap::new(), Vec::new());
    for webhook in webhooks {
        let secret = match api.get_opt(&webhook.secret_ref.name).await {
            Err(error) if is_forbidden(&error) => {
                let command = role_binding_command(&namespace, &context.namespace, SECRET_READER_ROLE);
                failures.push(not_readable_failure(webhook, &command));
                continue;
            }
            secret => secret.map_err(Error::kubernetes("read the Secret of a webhook"))?,
        };
        match render_secret_file(&path, webhook, secret.as_ref()) {
            Ok((name, text)) => drop(files.insert(name, ByteString(text.into_bytes()))),
            Err(failure) => failures.push(failure),
        }
    }
    apply_secret_files(object, files, context).await?;

    failures.extend(failing.iter().map(|FailingWebhook { name, last_result }| {
        let message = format!("webhook {name}: the last message was not delivered: {last_result}");
        Reason::DeliveryFails.with(message)
    }));
    let message = "the nodes have every secret, and no receiver refuses what is sent";
    Ok(match Cause::combine(&failures) {
        _ if webhooks.is_empty() => None,
        None => Some(Reason::SecretsReady.with(message).condition(WEBHOOKS_READY, "True")),
        Some(cause) => Some(cause.condition(WEBHOOKS_READY, "False")),
    })
}

fn not_readable_failure(webhook: &Webhook, command: &str) -> Cause {
    let message = format!(
        "webhook {}: the operator may not read Secret {}. Let it: {command}",
        webhook.name, webhook.secret_ref.name
    );
    Reason::SecretNotReadable.with(message)
}

/// Validates a webhook's Secret, and renders the name and contents of the file that the nodes read.
fn render_secret_file(
    path: &NamespacePath,
    webhook: &Webhook,
    secret: Option<&Secret>,
) -> Result<(String, String), Cause> {
    let name = &webhook.secret_ref.name;
    let Some(secret) = secret else {
        return Err(Reason::SecretMissing.with(format!("webhook {}: there is no Secret {name}", webhook.name)));
    };
    if secret.labels().get(OPT_IN_LABEL.0).map(String::as_str) != Some(OPT_IN_LABEL.1) {
        let message = format!(
            "webhook {}: Secret {name} is not for webhooks. If it is: kubectl -n {} label secret {name} {}={}",
            webhook.name,
            secret.namespace().unwrap_or_default(),
            OPT_IN_LABEL.0,
            OPT_IN_LABEL.1
        );
        return Err(Reason::SecretNotLabelled.with(message));
    }

    let invalid = |what: &str| Reason::SecretInvalid.with(format!("webhook {}: Secret {name} {what}", webhook.name));
    let entry = |entry: &str| crate::secret::entry_text(secret, entry);
    // The Secret must also name this config namespace: teams may share a Kubernetes namespace, and a delivery sends the
    // token to whatever URL the webhook has.
    let owner = entry("namespace").and_then(|owner| NamespacePath::parse(owner.trim()).ok());
    if owner.as_ref() != Some(path) {
        let message = format!(
            "webhook {}: Secret {name} does not say that it is for {path}. If it is: kubectl -n {} patch secret {name} -p \
             '{{\"stringData\": {{\"namespace\": \"{path}\"}}}}'",
            webhook.name,
            secret.namespace().unwrap_or_default()
        );
        return Err(Reason::SecretOfAnother.with(message));
    }

    let mut text = format!("only: {path}\n");
    let keys = entry("key").unwrap_or_default().lines();
    for line in keys.map(str::trim).filter(|line| !line.is_empty()) {
        if !line.starts_with("whsec_") {
            return Err(invalid(
                "has an entry `key` with a line that does not begin with whsec_",
            ));
        }
        text.extend([line, "\n"]);
    }

    if let Some(pem) = entry("ca.crt") {
        let certificates = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
        let certificates = certificates.ok().filter(|certificates| !certificates.is_empty());
        for certificate in certificates.ok_or_else(|| invalid("has an entry `ca.crt` that is no certificate in PEM"))? {
            text.extend(["ca: ", &STANDARD.encode(&certificate), "\n"]);
        }
    }

    if let Some(token) = entry("token").map(str::trim) {
        if token.contains(['\n', '\r']) {
            return Err(invalid("has an entry `token` of more than one line"));
        }
        text.extend(["token: ", token, "\n"]);
    }

    match translate::secret_file_name(path.as_str(), &webhook.name) {
        Ok(file) => Ok((file.as_str().to_owned(), text)),
        Err(error) => Err(invalid(&format!("cannot be given to the nodes: {error}"))),
    }
}

/// Server-side applies `files` to the cluster's webhooks Secret. The field manager is unique to `object`, so that files
/// which `object` no longer lists are removed and those of other namespaces stay.
async fn apply_secret_files(
    object: &ConfigNamespace,
    files: BTreeMap<String, ByteString>,
    context: &Context,
) -> Result<(), Error> {
    let names = ClusterNames::referred_to_by(object);
    let api = context.namespaced_api::<Secret>(&names.namespace);
    let name = names.webhooks_secret();
    let owner = format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any());
    let owner = Digest::of(owner.as_bytes()).to_string();
    let manager = format!("{FIELD_MANAGER}-webhooks-{}", &owner[7..23]);
    let secret = Secret {
        metadata: ObjectMeta {
            name: Some(name.clone()),
            ..ObjectMeta::default()
        },
        data: Some(files),
        ..Secret::default()
    };
    let params = PatchParams::apply(&manager).force();
    let written = api.patch(&name, &params, &Patch::Apply(&secret)).await.map(drop);
    written.map_err(Error::kubernetes("write the secrets of webhooks"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn webhook() -> Webhook {
        let json = json!({"name": "deploy", "url": "https://hooks.example.org/", "secretRef": {"name": "hook"}});
        serde_json::from_value(json).expect("a webhook")
    }

    fn secret(labels: &serde_json::Value, data: &[(&str, &str)]) -> Secret {
        let json = json!({"metadata": {"name": "hook", "namespace": "apps", "labels": labels}});
        let data = data
            .iter()
            .map(|(name, text)| ((*name).to_owned(), ByteString(text.as_bytes().to_vec())));
        Secret {
            data: Some(data.collect()),
            ..serde_json::from_value(json).expect("a Secret")
        }
    }

    fn teams() -> NamespacePath {
        NamespacePath::parse("/teams").expect("a path")
    }

    #[test]
    fn secret_file_has_namespace_keys_ca_and_token() {
        let given = secret(
            &json!({"confman.io/use": "webhook"}),
            &[
                ("namespace", "/teams"),
                ("key", "whsec_AAAA\nwhsec_BBBB\n"),
                (
                    "ca.crt",
                    "Our CA\n-----BEGIN CERTIFICATE-----\nMIIB\nkDCC\n-----END CERTIFICATE-----\n",
                ),
                ("token", "t1"),
            ],
        );
        let (name, text) = render_secret_file(&teams(), &webhook(), Some(&given)).expect("it can be used");
        assert_eq!(name.len(), 32);
        assert_eq!(text, "only: /teams\nwhsec_AAAA\nwhsec_BBBB\nca: MIIBkDCC\ntoken: t1\n");
    }

    #[test]
    fn secret_for_other_namespace_is_rejected() {
        let labels = json!({"confman.io/use": "webhook"});
        for (owner, expected) in [
            (Some("/teams"), Ok(())),
            (Some("/"), Err(Reason::SecretOfAnother)),
            (Some("/teams/a"), Err(Reason::SecretOfAnother)),
            (Some("/team"), Err(Reason::SecretOfAnother)),
            (Some("teams"), Err(Reason::SecretOfAnother)),
            (None, Err(Reason::SecretOfAnother)),
        ] {
            let owned = owner.map(|owner| ("namespace", owner));
            let entries: Vec<_> = owned.into_iter().chain([("key", "whsec_AAAA")]).collect();
            let used = render_secret_file(&teams(), &webhook(), Some(&secret(&labels, &entries)));
            assert_eq!(used.map(drop).map_err(|cause| cause.reason), expected, "{owner:?}");
        }
    }

    #[test]
    fn missing_unlabelled_or_malformed_secret_is_rejected() {
        let reason =
            |secret: Option<&Secret>| render_secret_file(&teams(), &webhook(), secret).map_err(|cause| cause.reason);
        assert_eq!(reason(None), Err(Reason::SecretMissing));
        assert_eq!(
            reason(Some(&secret(&json!({}), &[("key", "whsec_AAAA")]))),
            Err(Reason::SecretNotLabelled)
        );
        let labels = json!({"confman.io/use": "webhook"});
        for entry in [
            ("key", "whsec_AAAA\nnamespace: /other"),
            ("token", "a\nnamespace: /other"),
            ("ca.crt", "namespace: /other"),
        ] {
            let malformed = secret(&labels, &[("namespace", "/teams"), entry]);
            assert_eq!(reason(Some(&malformed)), Err(Reason::SecretInvalid), "{entry:?}");
        }
    }
}
