//! Finds the pauses, unpauses and hand edits by which the `ConfigMap`s differ from how they were last seen.

use std::collections::BTreeSet;

use confman_api::projection::Projection;
use confman_crds::{
    ConfigNamespace, ManualAction, ManualChange, ManualChanges, ManualState, PAUSED_ANNOTATION,
    PROJECTION_DIGEST_ANNOTATION,
};
use confman_translate::adoption;
use confman_translate::config_map::standing::{Claim, FIELD_MANAGER, Standing};
use confman_translate::config_map::{content_digest, is_edited};
use confman_translate::rollout::config_maps_of;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::ResourceExt as _;
use serde_json::Value;

use crate::config_map::content::to_projection;

/// Bounds the status. Beyond this many, the queue has one change for each `ConfigMap` and action, which counts the others.
const MAX_UNAUDITED: usize = 100;
/// Further keys are only counted.
const MAX_KEYS: usize = 20;
const CONTENT_FIELDS: [&str; 2] = ["/f:data", "/f:binaryData"];

pub(super) struct Seen {
    pub map: ConfigMap,
    /// Its published files, if it is edited and the nodes could be asked.
    pub published: Option<Projection>,
}

/// Returns `None` unless `map`, which `owner` has written before, is paused, edited or replaced.
pub(super) fn state_of(owner: &ConfigNamespace, map: &ConfigMap) -> Option<ManualState> {
    let standing = Standing::as_accepted(owner, map);
    // `kubectl replace` removes all marks. The operator then leaves the `ConfigMap` alone, so the edit stays.
    let mut projected = owner.spec.projections.iter().flat_map(config_maps_of);
    if standing.claim == Claim::Foreign && !standing.was_projected && projected.any(|name| name == map.name_any()) {
        return Some(ManualState {
            name: map.name_any(),
            paused: false,
            edited_digest: Some(content_digest(map)),
        });
    }

    // Where deploys are accepted, an edit is published and audited as one.
    let is_hand_edit = map.annotations().contains_key(PROJECTION_DIGEST_ANNOTATION)
        && is_edited(map)
        && !(standing.accepts_deploys && standing.is_adopted());
    (standing.claim == Claim::Own && (standing.is_paused || is_hand_edit)).then(|| ManualState {
        name: map.name_any(),
        paused: standing.is_paused,
        edited_digest: is_hand_edit.then(|| content_digest(map)),
    })
}

/// Returns `recorded` with the states of `seen`, and with the changes that led to them queued.
pub(super) fn plan(owner: &ConfigNamespace, recorded: ManualChanges, seen: &[Seen], now: &str) -> ManualChanges {
    let ManualChanges {
        config_maps: earlier,
        mut unaudited,
    } = recorded;
    let change = |name: &str, action: ManualAction| ManualChange {
        config_map: name.to_owned(),
        action,
        seen_at: now.to_owned(),
        field_manager: None,
        keys: Vec::new(),
        repeats: None,
    };

    let mut config_maps = Vec::new();
    for found in seen {
        let Some(state) = state_of(owner, &found.map) else {
            continue;
        };
        let before = earlier.iter().find(|it| it.name == state.name);
        if state.paused && !before.is_some_and(|it| it.paused) {
            enqueue(
                &mut unaudited,
                ManualChange {
                    field_manager: pausing_manager(&found.map),
                    ..change(&state.name, ManualAction::Paused)
                },
            );
        }
        if state.edited_digest.is_some() && before.is_none_or(|it| it.edited_digest != state.edited_digest) {
            enqueue(
                &mut unaudited,
                ManualChange {
                    field_manager: editor(&found.map).and_then(|entry| entry.manager.clone()),
                    keys: abridge(edited_keys(found)),
                    ..change(&state.name, ManualAction::Edited)
                },
            );
        }
        config_maps.push(state);
    }

    // Deleting a paused `ConfigMap` ends its pause too.
    let is_paused = |name: &str| config_maps.iter().any(|it| it.name == name && it.paused);
    for unpaused in earlier.iter().filter(|it| it.paused && !is_paused(&it.name)) {
        enqueue(&mut unaudited, change(&unpaused.name, ManualAction::Unpaused));
    }
    ManualChanges { config_maps, unaudited }
}

fn enqueue(queue: &mut Vec<ManualChange>, mut change: ManualChange) {
    let is_alike = |it: &ManualChange| it.config_map == change.config_map && it.action == change.action;
    if let Some(position) = queue
        .iter()
        .rposition(is_alike)
        .filter(|position| *position >= MAX_UNAUDITED)
    {
        change.repeats = Some(queue.remove(position).repeats.unwrap_or_default().saturating_add(1));
    }
    queue.push(change);
}

fn fields_at<'a>(entry: &'a ManagedFieldsEntry, pointer: &str) -> Option<&'a Value> {
    entry.fields_v1.as_ref()?.0.pointer(pointer)
}

fn pausing_manager(map: &ConfigMap) -> Option<String> {
    let pointer = format!("/f:metadata/f:annotations/f:{}", PAUSED_ANNOTATION.replace('/', "~1"));
    let mut entries = map.managed_fields().iter();
    entries.find(|it| fields_at(it, &pointer).is_some())?.manager.clone()
}

/// Finds who last wrote content. In an adopted `ConfigMap` the content stays its deployer's, whoever edits it.
fn editor(map: &ConfigMap) -> Option<&ManagedFieldsEntry> {
    if adoption::is_adopted(&map.metadata) {
        return None;
    }
    let is_editor = |entry: &&ManagedFieldsEntry| {
        entry.manager.as_deref() != Some(FIELD_MANAGER)
            && CONTENT_FIELDS.into_iter().any(|it| fields_at(entry, it).is_some())
    };
    let editors = map.managed_fields().iter().filter(is_editor);
    editors.max_by_key(|entry| entry.time.as_ref().map(|time| time.0))
}

/// Names the keys that differ from the published ones. Without those, it names what admission or the `managedFields` tell.
fn edited_keys(seen: &Seen) -> BTreeSet<String> {
    let Some(published) = &seen.published else {
        let editor = editor(&seen.map);
        let fields = CONTENT_FIELDS.map(|pointer| fields_at(editor?, pointer)?.as_object());
        let names = fields.into_iter().flatten().flat_map(serde_json::Map::keys);
        let written = names.filter_map(|name| name.strip_prefix("f:").map(str::to_owned));
        let noted = adoption::ignored_changes(&seen.map.metadata);
        return written.chain(noted.into_keys()).collect();
    };

    let present = to_projection(&seen.map);
    let mut keys = BTreeSet::new();
    for (old, new) in [
        (&published.data, &present.data),
        (&published.binary_data, &present.binary_data),
    ] {
        let names = old.keys().chain(new.keys());
        keys.extend(names.filter(|name| old.get(*name) != new.get(*name)).cloned());
    }
    keys
}

fn abridge(keys: BTreeSet<String>) -> Vec<String> {
    let more = (keys.len() > MAX_KEYS).then(|| format!("and {} more", keys.len() - MAX_KEYS));
    keys.into_iter().take(MAX_KEYS).chain(more).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::config_map::plan::plan_write;

    fn owner(projections: &Value) -> ConfigNamespace {
        let owner = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "namespace": "apps"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/payments", "projections": projections}});
        serde_json::from_value(owner).expect("a namespace")
    }

    fn projected(owner: &ConfigNamespace) -> ConfigMap {
        let write = plan_write(owner, "web", &Projection::default(), None).expect("it is new");
        write.into_map().expect("a write")
    }

    #[test]
    fn full_queue_counts_further_edits() {
        let (owner, mut recorded) = (owner(&json!([])), ManualChanges::default());
        for number in 0..MAX_UNAUDITED + 5 {
            let mut map = projected(&owner);
            map.data = Some([("rate".to_owned(), number.to_string())].into());
            recorded = plan(&owner, recorded, &[Seen { map, published: None }], "now");
        }
        let repeats: Vec<_> = recorded.unaudited.iter().map(|it| it.repeats).collect();
        assert_eq!(repeats[MAX_UNAUDITED - 1..], [None, Some(4)]);
    }

    #[test]
    fn replacement_without_marks_is_an_edit_while_it_is_projected() {
        let projecting = owner(&json!([{"configMapName": "web", "format": "keys"}]));
        assert_eq!(state_of(&projecting, &projected(&projecting)), None);

        let replaced = json!({"metadata": {"name": "web"}, "data": {"rate": "1"}});
        let replaced: ConfigMap = serde_json::from_value(replaced).expect("a ConfigMap");
        assert!(state_of(&projecting, &replaced).is_some_and(|it| it.edited_digest.is_some()));
        assert_eq!(state_of(&owner(&json!([])), &replaced), None);
    }
}
