//! Opts the Kubernetes namespace in to pod admission, which gives a canary pod copies of its `ConfigMap`s.

use confman_crds::CANARY_LABEL;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::input::Input;
use crate::client::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::objects::json_patch::FIELD_MANAGER;
use crate::output::{self, print_notice};

const WEBHOOK_CONFIGURATION: &str = "confman-workloads";
const WEBHOOK: &str = "pod.confman.io";

/// What the user may not read is assumed to have its default.
#[derive(Default)]
pub(super) struct PodAdmission {
    pub(super) is_disabled: bool,
    pub(super) is_labelled: bool,
}

impl PodAdmission {
    pub(super) async fn read(connection: &Connection) -> Self {
        let configurations = Api::<MutatingWebhookConfiguration>::all(connection.client.clone());
        let is_disabled = configurations.get_opt(WEBHOOK_CONFIGURATION).await.is_ok_and(|found| {
            let webhooks = found.and_then(|it| it.webhooks).unwrap_or_default();
            webhooks.iter().all(|webhook| webhook.name != WEBHOOK)
        });
        let namespaces = Api::<Namespace>::all(connection.client.clone());
        let namespace = namespaces.get(&connection.namespace).await;
        let is_labelled = namespace.is_ok_and(|it| it.labels().get(CANARY_LABEL).is_some_and(|value| value == "true"));
        Self {
            is_disabled,
            is_labelled,
        }
    }

    /// Returns what is left to do after the onboarding; `None` if pod admission is in use by then.
    pub(super) fn fix(&self, input: &Input) -> Option<String> {
        if input.namespace == input.operator_namespace {
            return Some("move it out of the operator's Kubernetes namespace".to_owned());
        }
        let mut steps = Vec::new();
        if self.is_disabled {
            steps.push("upgrade Confman's chart with admission.pods=true".to_owned());
        }
        if !self.is_labelled && !input.args.adopt {
            steps.push(format!("run: {}", label_command(&input.namespace)));
        }
        (!steps.is_empty()).then(|| steps.join(", and "))
    }
}

pub(crate) fn label_command(namespace: &str) -> String {
    format!("kubectl label namespace {namespace} {CANARY_LABEL}=true --overwrite --field-manager {FIELD_MANAGER}")
}

/// Returns false, after a note, if the user may not patch the Namespace.
pub(super) async fn label_namespace(connection: &Connection) -> Result<bool, Failure> {
    let name = &connection.namespace;
    let api = Api::<Namespace>::all(connection.client.clone());
    let patch = Patch::Merge(json!({"metadata": {"labels": {CANARY_LABEL: "true"}}}));
    match api.patch(name, &PatchParams::apply(FIELD_MANAGER), &patch).await {
        Ok(_) => output::write(&format!("namespace/{name} patched\n")).map(|()| true),
        Err(kube::Error::Api(status)) if status.code == 403 => {
            print_notice(&format!(
                "note: you may not label Kubernetes namespace {name}. Without the label, a mounted directory has no \
                 canary. Ask a cluster admin to run:\n  {}",
                label_command(name)
            ));
            Ok(false)
        }
        Err(error) => Err(kube_failure(&format!("patch namespace/{name}"), &error)),
    }
}
