//! Makes Helm send the rollback of an edit that the content lacks.
//!
//! While an edit is pending or ignored, the `ConfigMap` still has the content of the previous release. Without
//! server-side apply, `helm rollback` then finds that the object matches its manifest and sends nothing, so admission
//! would never learn that the edit was taken back. For that time, the object therefore goes without a *signal*: a label
//! such as `helm.sh/chart`, or else an annotation, that every manifest of the release has. Helm must send a patch to
//! restore it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ManagedFieldsEntry, ObjectMeta};
use serde::{Deserialize, Serialize};

use crate::config_map::annotation;

/// Why an edit gets no canary if [`lacks_signal`].
pub const NO_SIGNAL: &str = "Helm would not send the rollback of a held edit. Give the ConfigMap the label helm.sh/chart in \
    the chart, or use Helm 4 with --server-side=true";
/// These only inform, so nothing selects by them.
const LABELS: [&str; 3] = ["helm.sh/chart", "chart", "helm.toolkit.fluxcd.io/name"];
/// Helm 4 does not uninstall an object without it, so it serves only for an ignored edit.
pub(super) const NAMESPACE_ANNOTATION: &str = "meta.helm.sh/release-namespace";

/// What the `ConfigMap` goes without.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Signal {
    #[serde(rename = "helmNamespace")]
    annotation: Option<String>,
    #[serde(rename = "helmLabel")]
    label: Option<(String, String)>,
}

impl Signal {
    /// Takes it out of `metadata`, if Helm patches that.
    pub(super) fn hide(metadata: &mut ObjectMeta) -> Self {
        let mut signal = Self::default();
        // Flux looks for drift with a server-side dry run, which adds an owner.
        if !owners(metadata).any(is_patch) {
            return signal;
        }
        let labels = metadata.labels.get_or_insert_default();
        signal.label = LABELS.into_iter().find_map(|name| labels.remove_entry(name));
        if signal.label.is_none() {
            signal.annotation = metadata
                .annotations
                .get_or_insert_default()
                .remove(NAMESPACE_ANNOTATION);
        }
        signal
    }

    pub(super) fn restore(self, metadata: &mut ObjectMeta) {
        if let Some((name, value)) = self.label {
            metadata.labels.get_or_insert_default().entry(name).or_insert(value);
        }
        if let Some(value) = self.annotation {
            let annotations = metadata.annotations.get_or_insert_default();
            annotations.entry(NAMESPACE_ANNOTATION.to_owned()).or_insert(value);
        }
    }

    /// Whether Helm has written it again.
    pub(super) fn is_back(&self, metadata: &ObjectMeta) -> bool {
        self.label.iter().any(|(name, _)| has_label(metadata, name))
            || (self.annotation.is_some() && annotation(metadata, NAMESPACE_ANNOTATION).is_some())
    }
}

/// Whether Helm patches the object, which has no label that it could go without.
pub fn lacks_signal(metadata: &ObjectMeta) -> bool {
    let is_patched = owners(metadata).next().is_some() && owners(metadata).all(is_patch);
    // The label may be hidden already.
    is_patched && !LABELS.iter().any(|name| has_label(metadata, name)) && !super::Deploys::hides_label(metadata)
}

impl super::Deploys {
    fn hides_label(metadata: &ObjectMeta) -> bool {
        matches!(Self::decode(metadata), Ok(Some(deploys)) if deploys.helm.label.is_some())
    }
}

fn has_label(metadata: &ObjectMeta, name: &str) -> bool {
    metadata.labels.iter().any(|labels| labels.contains_key(name))
}

/// Lists the field managers that have written the object as part of a release.
fn owners(metadata: &ObjectMeta) -> impl Iterator<Item = &ManagedFieldsEntry> {
    metadata.managed_fields.iter().flatten().filter(|entry| {
        let mut fields = entry.fields_v1.iter();
        fields.any(|fields| fields.0["f:metadata"]["f:annotations"]["f:meta.helm.sh/release-name"].is_object())
    })
}

fn is_patch(entry: &ManagedFieldsEntry) -> bool {
    entry.operation.as_deref() == Some("Update")
}
