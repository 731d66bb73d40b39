//! Reports which `ConfigMap`s a namespace has adopted, and which edits of them were ignored.

use confman_crds::ConfigNamespace;
use confman_translate::adoption::{IGNORED_ANNOTATION, ignored_changes, import_command};
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::inventory::Inventory;
use crate::controllers::config_map::adopted::is_adopted_by;
use crate::reason::{Cause, Reason};
use crate::runtime::conditions::ConditionSpec;

/// Condition type: `True` while a deployer's manifest has content that is not published, and absent otherwise.
pub(super) const DRIFTED: &str = "Drifted";
const MAX_KEYS_IN_MESSAGE: usize = 5;

#[derive(Clone, Debug, Default)]
pub(super) struct Adoptions {
    pub config_maps: Vec<String>,
    pub drifted: Option<ConditionSpec>,
}

/// Reads the marks of the projections in effect: those of the spec, or else those of the status.
pub(super) fn describe(object: &ConfigNamespace, is_spec_in_effect: bool, inventory: &Inventory) -> Adoptions {
    let projections = match &object.status {
        Some(status) if !is_spec_in_effect => &status.projections,
        Some(_) | None => &object.spec.projections,
    };
    let mut config_maps = Vec::new();
    let mut edits = Vec::new();
    for name in projections.iter().map(|projection| &projection.config_map_name) {
        let mut metadata = inventory.metadata.get(name).cloned().unwrap_or_default();
        metadata.name = Some(name.clone());
        if is_adopted_by(object, &metadata) {
            config_maps.push(name.clone());
            edits.extend(describe_ignored_edit(object, name, &metadata));
        }
    }
    let drifted = Cause::combine(&edits).map(|cause| cause.condition(DRIFTED, "True"));
    Adoptions { config_maps, drifted }
}

fn describe_ignored_edit(object: &ConfigNamespace, name: &str, metadata: &ObjectMeta) -> Option<Cause> {
    let changes = ignored_changes(metadata);
    if changes.is_empty() {
        return None;
    }
    let shown = changes.keys().take(MAX_KEYS_IN_MESSAGE);
    let mut keys: Vec<_> = shown
        .map(|key| format!("{:.253}", key.escape_default().to_string()))
        .collect();
    keys.extend((changes.len() > MAX_KEYS_IN_MESSAGE).then(|| "more".to_owned()));
    let namespace = object.namespace().unwrap_or_default();
    let command = import_command(&namespace, &object.name_any(), name);
    Some(Reason::EditIgnored.with(format!(
        "a deploy or edit of ConfigMap {name} has changed {}, which was ignored. Dismiss it with `kubectl -n {namespace} \
         annotate configmap {name} {IGNORED_ANNOTATION}-`, or submit it for review: {command}",
        keys.join(", ")
    )))
}
