//! The settings of a namespace as the public API shows and accepts them, with the rollout settings as fields.
//!
//! Rollout settings are stored in a label, which the document leaves out, and which a request must not have.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Governance, NamespaceSettings};
use crate::canonical_json::canonical_json;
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
}

impl From<&NamespaceSettings> for SettingsDocument {
    fn from(settings: &NamespaceSettings) -> Self {
        let mut fields = json!(settings.rollout_settings());
        let mut labels = settings.labels.clone();
        labels.remove(SAFEGUARDS_LABEL);
        Self {
            display_name: settings.display_name.clone(),
            description: settings.description.clone(),
            labels,
            webhooks: settings.webhooks.clone(),
            governance: settings.governance.clone(),
            rollout: fields["rollout"].take(),
            rollouts: fields["rollouts"].take(),
            watch: fields["watch"].take(),
        }
    }
}

impl SettingsDocument {
    /// The document that asks for `settings`. It keeps the rules that this release does not understand, so that the
    /// node applies or refuses them.
    pub fn for_request(settings: &NamespaceSettings) -> Self {
        let mut document = Self::from(settings);
        let Some(label) = settings.labels.get(SAFEGUARDS_LABEL) else {
            return document;
        };
        if let Ok(fields) = serde_json::from_str::<UncheckedRolloutSettings>(label) {
            (document.rollout, document.rollouts, document.watch) = (fields.rollout, fields.rollouts, fields.watch);
        } else {
            document.labels.insert(SAFEGUARDS_LABEL.to_owned(), label.clone());
        }
        document
    }

    /// The settings that a request asks for.
    pub fn into_requested(mut self) -> Result<NamespaceSettings, InvalidRolloutSettings> {
        let unchecked = UncheckedRolloutSettings {
            rollout: self.rollout.take(),
            rollouts: self.rollouts.take(),
            watch: self.watch.take(),
        };
        let fields = unchecked.parse()?;
        if self.labels.contains_key(SAFEGUARDS_LABEL) {
            let detail = format!("set the fields rollout, rollouts and watch, and not the label {SAFEGUARDS_LABEL}");
            return Err(InvalidRolloutSettings::new("labels", detail));
        }
        let mut settings = self.into_shown();
        settings.set_rollout_settings(&fields);
        Ok(settings)
    }

    /// The settings that a response shows, including the rules that only a newer release understands.
    pub fn into_shown(mut self) -> NamespaceSettings {
        let mut fields = BTreeMap::from([
            ("rollout", self.rollout),
            ("rollouts", self.rollouts),
            ("watch", self.watch),
        ]);
        fields.retain(|_, value| !value.is_null());
        if !fields.is_empty() {
            self.labels.insert(SAFEGUARDS_LABEL.to_owned(), canonical_json(&fields));
        }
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
