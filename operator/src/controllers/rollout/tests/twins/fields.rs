//! The API server's `managedFields` of a `ConfigMap`. Admission tells writers apart by them.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry, Time};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::controllers::rollout::tests::workloads::at;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Section {
    Data,
    Labels,
    Annotations,
}

impl Section {
    const ALL: [Self; 3] = [Self::Data, Self::Labels, Self::Annotations];

    fn of(self, map: &mut ConfigMap) -> &mut BTreeMap<String, String> {
        match self {
            Self::Data => map.data.get_or_insert_default(),
            Self::Labels => map.labels_mut(),
            Self::Annotations => map.annotations_mut(),
        }
    }

    fn in_entry(self, fields: &mut Value) -> &mut Value {
        match self {
            Self::Data => &mut fields["f:data"],
            Self::Labels => &mut fields["f:metadata"]["f:labels"],
            Self::Annotations => &mut fields["f:metadata"]["f:annotations"],
        }
    }
}

type Field = (Section, String);

fn values(map: &ConfigMap) -> BTreeMap<Field, String> {
    let (mut map, mut values) = (map.clone(), BTreeMap::new());
    for section in Section::ALL {
        let entries = std::mem::take(section.of(&mut map));
        values.extend(entries.into_iter().map(|(key, value)| ((section, key), value)));
    }
    values
}

fn owned(entry: &ManagedFieldsEntry) -> BTreeSet<Field> {
    let (mut json, mut fields) = (entry.fields_v1.clone().unwrap_or_default().0, BTreeSet::new());
    for section in Section::ALL {
        let names = section.in_entry(&mut json).as_object().cloned().unwrap_or_default();
        fields.extend(names.keys().map(|name| (section, name["f:".len()..].to_owned())));
    }
    fields
}

fn set_owned(entry: &mut ManagedFieldsEntry, fields: &BTreeSet<Field>) {
    let mut json = json!({});
    for (section, name) in fields {
        section.in_entry(&mut json)[format!("f:{name}")] = json!({});
    }
    entry.fields_v1 = Some(FieldsV1(json));
}

fn is_of(entry: &ManagedFieldsEntry, manager: &str, operation: &str) -> bool {
    entry.manager.as_deref() == Some(manager) && entry.operation.as_deref() == Some(operation)
}

/// Gives `updated` the managers after `manager` has replaced `stored` with it, or with `applied`, has applied that.
pub(super) fn record(
    stored: &ConfigMap,
    updated: &mut ConfigMap,
    manager: &str,
    applied: Option<&ConfigMap>,
    now: i64,
) {
    let (before, after) = (values(stored), values(updated));
    let mut changed: BTreeSet<_> = before.keys().chain(after.keys()).cloned().collect();
    changed.retain(|field| before.get(field) != after.get(field));
    let operation = if applied.is_some() { "Apply" } else { "Update" };
    let source = if updated.managed_fields().is_empty() {
        stored
    } else {
        &*updated
    };
    let mut entries = source.managed_fields().to_vec();
    if !entries.iter().any(|entry| is_of(entry, manager, operation)) {
        entries.push(ManagedFieldsEntry {
            manager: Some(manager.to_owned()),
            operation: Some(operation.to_owned()),
            ..ManagedFieldsEntry::default()
        });
    }
    for entry in &mut entries {
        let mut fields = &owned(entry) - &changed;
        if is_of(entry, manager, operation) {
            fields = match applied {
                Some(manifest) => values(manifest).into_keys().collect(),
                None => &fields | &changed,
            };
            fields.retain(|field| after.contains_key(field));
            if !changed.is_empty() {
                entry.time = Some(Time(at(now)));
            }
        }
        set_owned(entry, &fields);
    }
    entries.retain(|entry| !owned(entry).is_empty());
    updated.metadata.managed_fields = Some(entries);
}

/// Returns `stored` with the fields of `manifest`, and without the `earlier` ones that this lacks.
fn merge(stored: &ConfigMap, earlier: BTreeSet<Field>, manifest: &ConfigMap) -> ConfigMap {
    let mut merged = stored.clone();
    for (section, name) in earlier {
        section.of(&mut merged).remove(&name);
    }
    for ((section, name), value) in values(manifest) {
        section.of(&mut merged).insert(name, value);
    }
    merged
}

/// Merges as client-side apply and Helm 3 do, which know the `earlier` manifest.
pub(super) fn three_way_merge(stored: &ConfigMap, earlier: &ConfigMap, manifest: &ConfigMap) -> ConfigMap {
    merge(stored, values(earlier).into_keys().collect(), manifest)
}

/// Merges as a forced server-side apply does, which removes the fields that only `manager` has.
pub(super) fn server_side_merge(stored: &ConfigMap, manager: &str, manifest: &ConfigMap) -> ConfigMap {
    let entries = stored.managed_fields().iter();
    let (own, others): (Vec<_>, Vec<_>) = entries.partition(|entry| is_of(entry, manager, "Apply"));
    let [own, others] = [own, others].map(|entries| entries.into_iter().flat_map(owned).collect::<BTreeSet<_>>());
    merge(stored, &own - &others, manifest)
}
