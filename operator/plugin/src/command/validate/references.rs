//! Explains a reference to an object that the input lacks, but may have under another name.

use super::manifest::{Content, Kind, ObjectId, Revision};

/// Says how to make a reference to `missing` resolve.
pub(super) fn advice(revision: &Revision, missing: &ObjectId) -> String {
    match find_renamed(revision, missing) {
        Some(found) if found.name == missing.name => {
            format!(
                "it has one in namespace {}, so correct metadata.namespace, or set -n",
                found.namespace
            )
        }
        Some(found) => format!(
            "if it was renamed to {}, correct the reference, or give Kustomize Confman's nameReference configuration",
            found.name
        ),
        None => "add it with -f".to_owned(),
    }
}

/// Returns whether the input seems to have the cluster `missing` under a name that no namespace refers to.
pub(super) fn is_cluster_renamed(revision: &Revision, missing: &ObjectId) -> bool {
    let Some(found) = find_renamed(revision, missing) else {
        return false;
    };
    let mut manifests = revision.manifests.values();
    !manifests.any(|manifest| matches!(&manifest.content, Content::Namespace(namespace) if namespace.cluster == *found))
}

/// Finds the closest object with a prefix or suffix around the name of `missing`, or in another Kubernetes namespace.
fn find_renamed<'r>(revision: &'r Revision, missing: &ObjectId) -> Option<&'r ObjectId> {
    let first = ObjectId {
        kind: missing.kind,
        namespace: String::new(),
        name: String::new(),
    };
    let same_kind: Vec<&ObjectId> = if missing.kind == Kind::ConfigMap {
        revision.config_maps.keys().collect()
    } else {
        let ids = revision.manifests.range(first..).map(|(id, _)| id);
        ids.take_while(|id| id.kind == missing.kind).collect()
    };
    same_kind
        .into_iter()
        .filter(|id| id.name.contains(missing.name.as_str()))
        .min_by_key(|id| (id.namespace != missing.namespace, id.name.len()))
}
