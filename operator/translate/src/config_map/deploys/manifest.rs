//! Finds the deployer's manifest in an update. Admission sees only the result of applying it to the stored object.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::Deploys;
use super::encoding::HELM_NAMESPACE_ANNOTATION;
use super::files::{Edit, Files, content_of, edit_between, set_file};
use crate::config_map::{LAST_APPLIED_ANNOTATION, annotation, entries};

/// The field managers of the commands that edit the stored object, and have no manifest.
const EDITORS: [&str; 2] = ["kubectl-edit", "kubectl-patch"];

/// An update that says what the content should be.
#[derive(Clone, Debug)]
pub struct Update {
    pub(super) config_map: String,
    pub(super) manifest: Files,
    /// What it does to the content, if it has no manifest.
    pub(super) hand_edit: Option<Edit>,
    /// Whether its manifest is that of the newest deploy.
    pub is_repeat: bool,
    /// Whether the deployer says which keys its manifest has. Otherwise a key that it has left alone looks like one that it sets.
    pub lists_keys: bool,
}

impl Update {
    pub const fn is_by_hand(&self) -> bool {
        self.hand_edit.is_some()
    }
}

impl Deploys {
    /// Interprets the update by the field manager `manager`. Returns `None` if it is only about metadata.
    pub fn interpret(&mut self, stored: &ObjectMeta, attempted: &ConfigMap, manager: &str) -> Option<Update> {
        let is_deploy = !EDITORS.contains(&manager) && self.is_by_deployer(stored, &attempted.metadata, manager);
        (is_deploy || self.learn(attempted) != self.content).then(|| self.read_update(attempted, manager))
    }

    /// Interprets an update that is known to be about the content.
    pub fn read_update(&mut self, attempted: &ConfigMap, manager: &str) -> Update {
        let files = self.learn(attempted);
        let is_by_hand = EDITORS.contains(&manager);
        let newest = self
            .pending
            .as_ref()
            .map_or_else(|| self.base(), |pending| pending.manifest.clone());
        let listed = applied_keys(&attempted.metadata, manager).or_else(|| last_applied_keys(attempted));
        let mut manifest = files.clone();
        for (key, file) in &files {
            let is_listed = listed
                .as_ref()
                .map_or_else(|| newest.contains_key(key), |listed| listed.contains(key));
            if !is_listed && self.content.get(key) == Some(file) {
                set_file(&mut manifest, key, newest.get(key));
            }
        }
        Update {
            config_map: attempted.metadata.name.clone().unwrap_or_default(),
            hand_edit: is_by_hand.then(|| edit_between(&self.content, &files)),
            is_repeat: !is_by_hand && manifest == newest,
            lists_keys: is_by_hand || listed.is_some(),
            manifest,
        }
    }

    /// Whether an update that leaves the content alone has applied a manifest with that content.
    fn is_by_deployer(&self, stored: &ObjectMeta, attempted: &ObjectMeta, manager: &str) -> bool {
        let is_set_anew = |name| annotation(attempted, name).is_some_and(|new| Some(new) != annotation(stored, name));
        // Flux and Helm take over the fields of other managers with a patch, under the name that they also apply with.
        let is_takeover = !managers(stored).is_subset(&managers(attempted))
            || annotation(attempted, LAST_APPLIED_ANNOTATION) != annotation(stored, LAST_APPLIED_ANNOTATION);
        is_set_anew(LAST_APPLIED_ANNOTATION)
            || (self.helm_namespace.is_some() && is_set_anew(HELM_NAMESPACE_ANNOTATION))
            || (applied_keys(attempted, manager).is_some() && !is_takeover)
    }
}

fn managers(metadata: &ObjectMeta) -> BTreeSet<(Option<&str>, Option<&str>)> {
    let entries = metadata.managed_fields.iter().flatten();
    entries
        .map(|entry| (entry.manager.as_deref(), entry.operation.as_deref()))
        .collect()
}

/// Returns the keys of a server-side apply by `manager`, if it has any.
fn applied_keys(metadata: &ObjectMeta, manager: &str) -> Option<BTreeSet<String>> {
    let mut entries = metadata.managed_fields.iter().flatten();
    let entry = entries
        .find(|entry| entry.manager.as_deref() == Some(manager) && entry.operation.as_deref() == Some("Apply"))?;
    let fields = &entry.fields_v1.as_ref()?.0;
    let members = ["f:data", "f:binaryData"]
        .into_iter()
        .filter_map(|name| fields[name].as_object());
    let keys = members.flatten().filter_map(|(name, _)| name.strip_prefix("f:"));
    Some(keys.map(str::to_owned).collect::<BTreeSet<_>>()).filter(|keys| !keys.is_empty())
}

/// Returns the keys of a client-side apply, unless another deployer has written since.
fn last_applied_keys(attempted: &ConfigMap) -> Option<BTreeSet<String>> {
    let applied: ConfigMap = serde_json::from_str(annotation(&attempted.metadata, LAST_APPLIED_ANNOTATION)?).ok()?;
    let present = entries(attempted);
    let is_current = entries(&applied)
        .iter()
        .all(|(key, bytes)| present.get(key) == Some(bytes));
    is_current.then(|| content_of(&applied).into_keys().collect())
}
