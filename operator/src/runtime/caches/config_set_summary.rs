//! The form of a `ConfigSet` that the operator lists, watches and caches: its namespace and keys, without values.

#![expect(clippy::zero_sized_map_values, reason = "JSON objects whose values are skipped")]

use std::collections::BTreeMap;

use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_shown;
use confman_crds::{ConfigSet, PendingKey};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::request_summary::{ReferenceSummary, StatusSummary, seen_metadata};

/// A `ConfigSet` without its values.
#[derive(Clone, Debug, Default, Serialize, Deserialize, Resource)]
#[resource(inherit = ConfigSet)]
pub(crate) struct ConfigSetSummary {
    /// Identity, versions and timestamps, without `managedFields`.
    #[serde(deserialize_with = "seen_metadata")]
    pub metadata: ObjectMeta,
    #[serde(default, skip_serializing)]
    spec: SpecKeys,
    #[serde(default, skip_serializing)]
    pub status: StatusSummary,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SpecKeys {
    namespace_ref: ReferenceSummary,
    values: BTreeMap<String, IgnoredAny>,
    json_values: BTreeMap<String, IgnoredAny>,
    secret_refs: BTreeMap<String, IgnoredAny>,
    binary_values: BTreeMap<String, IgnoredAny>,
    standby: Option<IgnoredAny>,
    expires_after: Option<IgnoredAny>,
    edit: EditSummary,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct EditSummary {
    requested_by: StampSummary,
    deletes: Vec<String>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct StampSummary {
    nonce: String,
}

impl ConfigSetSummary {
    /// Whether the set targets the `ConfigNamespace` with this Kubernetes namespace and name.
    pub(crate) fn targets_namespace(&self, namespace: Option<&String>, name: &str) -> bool {
        self.metadata.namespace.as_ref() == namespace && self.spec.namespace_ref.name == name
    }

    /// Whether `other` is another `ConfigSet` for the same `ConfigNamespace`.
    pub(crate) fn is_sibling_of(&self, other: &Self) -> bool {
        let is_for_same = self.targets_namespace(other.metadata.namespace.as_ref(), &other.spec.namespace_ref.name);
        is_for_same && self.metadata.name != other.metadata.name
    }

    /// Whether its values are meant to stay, unlike those of a standby or temporary change.
    pub(crate) const fn is_permanent(&self) -> bool {
        self.spec.standby.is_none() && self.spec.expires_after.is_none()
    }

    /// Name of the `ConfigNamespace`.
    pub(crate) fn target_name(&self) -> &str {
        &self.spec.namespace_ref.name
    }

    /// Whether the status describes the present spec.
    pub(crate) fn is_observed(&self) -> bool {
        self.status.observed_generation == self.metadata.generation
    }

    /// Whether anything that other sets depend on has changed since `old`.
    pub(crate) fn has_news_since(&self, old: &Self) -> bool {
        let (now, before) = (&self.status, &old.status);
        self.metadata.generation != old.metadata.generation
            || now.observed_generation != before.observed_generation
            || now.request_state != before.request_state
            || now.published_edit != before.published_edit
            || now.pending_keys != before.pending_keys
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &String> {
        self.maps().into_iter().flat_map(BTreeMap::keys)
    }

    /// Whether the spec has the stored `key`, in either spelling.
    pub(crate) fn lists(&self, key: &str) -> bool {
        let shown = to_shown(key);
        let has_key = |map: &BTreeMap<String, IgnoredAny>| map.contains_key(key) || map.contains_key(&*shown);
        self.maps().into_iter().any(has_key)
    }

    /// Returns a key that will appear with the set's first values in the cluster `cluster_id`, unless that has them.
    pub(crate) fn first_unpublished_key(&self, cluster_id: &str) -> Option<ConfigKey> {
        let status = &self.status;
        let is_of_other_cluster = status
            .published_cluster_id
            .as_deref()
            .is_some_and(|id| id != cluster_id);
        if status.published_edit.is_some() && !is_of_other_cluster {
            return None;
        }
        let keys = || self.keys().filter_map(|key| ConfigKey::parse_typed(key).ok());
        let absent = keys().filter(|key| status.pending_keys.get(key.as_str()) == Some(&PendingKey::Add));
        // While the status says nothing about this cluster's values, any key will do.
        let is_unknown = is_of_other_cluster || !self.is_observed();
        absent.min().or_else(|| keys().min().filter(|_| is_unknown))
    }

    /// The keys that the last edit prunes, unless it is published.
    pub(crate) fn pending_deletes(&self) -> &[String] {
        let edit = &self.spec.edit;
        if self.status.published_edit.as_ref() == Some(&edit.requested_by.nonce) {
            return &[];
        }
        &edit.deletes
    }

    const fn maps(&self) -> [&BTreeMap<String, IgnoredAny>; 4] {
        let spec = &self.spec;
        [&spec.values, &spec.json_values, &spec.secret_refs, &spec.binary_values]
    }
}
