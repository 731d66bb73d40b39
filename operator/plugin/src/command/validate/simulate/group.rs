//! Sorts the manifests by cluster and path, so that the order of files does not matter.

use std::collections::BTreeMap;

use crate::command::validate::input::Input;
use crate::command::validate::manifest::{Content, Manifest, Namespace, ObjectId, Revision};

/// A `ConfigNamespace`, with the objects that publish values to it.
pub(super) struct Declared<'a> {
    pub(super) manifest: &'a Manifest,
    pub(super) namespace: &'a Namespace,
    pub(super) writers: Vec<&'a Manifest>,
}

/// The namespaces of one cluster, ancestors first.
#[derive(Default)]
pub(super) struct Group<'a> {
    pub(super) base: Vec<Declared<'a>>,
    pub(super) head: Vec<Declared<'a>>,
}

pub(super) fn group_by_cluster(input: &Input) -> BTreeMap<&ObjectId, Group<'_>> {
    let mut groups = BTreeMap::<&ObjectId, Group<'_>>::new();
    for manifest in input.head.manifests.values() {
        if matches!(manifest.content, Content::Cluster(_)) {
            groups.insert(&manifest.id, Group::default());
        }
    }
    for declared in list_namespaces(&input.head) {
        if input.changed_immutable_field(declared.manifest).is_none() {
            groups
                .entry(&declared.namespace.cluster)
                .or_default()
                .head
                .push(declared);
        }
    }
    for declared in list_namespaces(&input.base) {
        if let Some(group) = groups.get_mut(&declared.namespace.cluster) {
            group.base.push(declared);
        }
    }
    groups
}

fn list_namespaces(revision: &Revision) -> Vec<Declared<'_>> {
    let mut writers = BTreeMap::<ObjectId, Vec<&Manifest>>::new();
    for manifest in revision.manifests.values() {
        if let Some(target) = manifest.namespace_ref() {
            writers.entry(target).or_default().push(manifest);
        }
    }
    let mut namespaces = Vec::new();
    for manifest in revision.manifests.values() {
        if let Content::Namespace(namespace) = &manifest.content {
            namespaces.push(Declared {
                manifest,
                namespace,
                writers: writers.remove(&manifest.id).unwrap_or_default(),
            });
        }
    }
    namespaces.sort_by_key(|declared| declared.namespace.path.as_str());
    namespaces
}
