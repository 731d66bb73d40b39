//! The settings of a namespace as the public API shows and accepts them, with the rollout settings as fields.
//!
//! Rollout settings are stored in their label, which programs also read and write, so a response has them in both forms. It
//! also has their digest. When the document comes back, the form that no longer matches the digest is the edited one.
//! The stored rules could not tell that: removing one form looks the same as sending the other a second time.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Governance, NamespaceSettings};
use crate::digest::Digest;
use crate::rollout_settings::{
    InvalidRolloutSettings, RolloutSettingsCache, SAFEGUARDS_LABEL, UncheckedRolloutSettings,
};
use crate::webhook::WebhookTarget;

/// The settings of a namespace, which its admins control.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = NamespaceSettings))]
pub struct SettingsDocument {
    /// Human-readable name: at most 128 bytes.
    #[serde(default)]
    display_name: Option<String>,
    /// Free-form description: at most 2 KiB.
    #[serde(default)]
    description: Option<String>,
    /// Labels: at most 64, with names of up to 63 bytes and values of up to 256 bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    labels: BTreeMap<String, String>,
    /// Webhooks that receive the namespace's events: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    webhooks: Vec<WebhookTarget>,
    /// The namespace's roles, workflow, schema, inheritance, retention and freeze.
    governance: Governance,
    /// Staged delivery to HTTP readers. Weakening it needs approval.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<crate::rollout_settings::ReaderRules>, inline))]
    rollout: Value,
    /// The rollouts of projections, by `configMapName`. The operator sets them.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, crate::rollout_settings::RolloutRules>, inline))]
    rollouts: Value,
    /// The health watch after a publish. The operator sets it.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<crate::rollout_settings::WatchRules>, inline))]
    watch: Value,
    /// Digest of `rollout`, `rollouts` and `watch` as they were read. The label `confman.io/safeguards` repeats those
    /// fields as JSON text; send the digest back unchanged, and the form that you edited or removed takes effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    safeguards_digest: Option<Digest>,
}

impl From<&NamespaceSettings> for SettingsDocument {
    fn from(settings: &NamespaceSettings) -> Self {
        let rollout_settings = settings.rollout_settings();
        let has_label = settings.labels.contains_key(SAFEGUARDS_LABEL);
        let mut fields = json!(rollout_settings);
        Self {
            display_name: settings.display_name.clone(),
            description: settings.description.clone(),
            labels: settings.labels.clone(),
            webhooks: settings.webhooks.clone(),
            governance: settings.governance.clone(),
            rollout: fields["rollout"].take(),
            rollouts: fields["rollouts"].take(),
            watch: fields["watch"].take(),
            safeguards_digest: has_label.then(|| Digest::of_canonical(&rollout_settings)),
        }
    }
}

impl SettingsDocument {
    /// The settings that a request asks for. The label keeps its text unless the fields change the rules.
    pub fn into_requested(mut self) -> Result<NamespaceSettings, InvalidRolloutSettings> {
        let unchecked = UncheckedRolloutSettings {
            rollout: self.rollout.take(),
            rollouts: self.rollouts.take(),
            watch: self.watch.take(),
        };
        let fields = unchecked.parse()?;
        let as_read = self.safeguards_digest;
        let mut settings = self.into_shown();
        let in_fields = Digest::of_canonical(&fields);
        let in_label = Digest::of_canonical(&settings.rollout_settings());

        let are_fields_edited = as_read.map_or(!fields.is_empty(), |digest| digest != in_fields);
        if !are_fields_edited || in_fields == in_label {
            return Ok(settings);
        }
        let is_label_edited = settings.labels.contains_key(SAFEGUARDS_LABEL) && as_read != Some(in_label);
        if is_label_edited {
            let detail = format!("{SAFEGUARDS_LABEL} contradicts rollout, rollouts or watch; edit only one form");
            return Err(InvalidRolloutSettings::new("labels", detail));
        }
        settings.set_rollout_settings(&fields);
        Ok(settings)
    }

    /// The settings that a response shows. There, the fields only repeat the label.
    pub fn into_shown(self) -> NamespaceSettings {
        NamespaceSettings {
            display_name: self.display_name,
            description: self.description,
            labels: self.labels,
            webhooks: self.webhooks,
            governance: self.governance,
            rollout_settings_cache: RolloutSettingsCache::default(),
        }
    }
}
