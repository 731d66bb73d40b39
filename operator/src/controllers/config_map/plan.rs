//! From the published values and the `ConfigMap` that is there to what is to be written.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::digest::Digest;
use confman_api::projection::Projection;
use confman_crds::{
    ConfigNamespace, DeletionPolicy, PROJECTION, PROJECTION_DIGEST, PROJECTION_OWNER, PROJECTION_REVISION,
};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

use crate::names::{FIELD_MANAGER, is_config_map_of_a_cluster};

/// Why a projection is not as it should be: reason and message of its condition.
pub(in crate::controllers) type Trouble = (&'static str, String);

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::controllers) enum Write {
    /// It holds what is published.
    Nothing,
    /// There is none.
    Create(Box<ConfigMap>),
    /// It holds something else; true if that was somebody's hand, and not a newer value.
    Replace(Box<ConfigMap>, bool),
    /// Somebody has made it immutable: only another one can hold something else.
    Renew(Box<ConfigMap>),
}

/// Decides about the `ConfigMap` `name` of `owner`.
///
/// # Errors
/// The `ConfigMap` is somebody else's.
pub(in crate::controllers) fn plan(
    owner: &ConfigNamespace,
    name: &str,
    files: &Projection,
    present: Option<&ConfigMap>,
) -> Result<Write, Trouble> {
    if is_config_map_of_a_cluster(name) {
        let message = format!(
            "ConfigMap {name} has the name of one that a ConfmanCluster makes for itself: choose another configMapName"
        );
        return Err(("NameTaken", message));
    }
    let revision = files.index.to_string();
    let mut wanted = wanted(owner, name, files, present)?;
    let Some(present) = present else {
        wanted
            .annotations_mut()
            .insert(PROJECTION_REVISION.to_owned(), revision);
        return Ok(Write::Create(Box::new(wanted)));
    };
    check_own(owner, present)?;
    // The revision moves with the files only, or every change elsewhere would wake whoever watches this one.
    let has_files = (&wanted.data, &wanted.binary_data) == (&present.data, &present.binary_data);
    let is_same = wanted.metadata.annotations == present.metadata.annotations
        && wanted.metadata.labels == present.metadata.labels
        && wanted.metadata.owner_references == present.metadata.owner_references
        && has_files
        && present.immutable != Some(true);
    if is_same {
        return Ok(Write::Nothing);
    }
    let digest = |map: &ConfigMap| map.annotations().get(PROJECTION_DIGEST).cloned();
    let by_hand = !has_files && digest(&wanted) == digest(present);
    wanted
        .annotations_mut()
        .insert(PROJECTION_REVISION.to_owned(), revision);
    if present.immutable == Some(true) {
        wanted.metadata = ObjectMeta {
            name: wanted.metadata.name,
            namespace: wanted.metadata.namespace,
            labels: wanted.metadata.labels,
            annotations: wanted.metadata.annotations,
            ..ObjectMeta::default()
        };
        return Ok(Write::Renew(Box::new(wanted)));
    }
    Ok(Write::Replace(Box::new(wanted), by_hand))
}

/// Digest of `files`.
pub(in crate::controllers) fn digest(files: &Projection) -> String {
    Digest::of_canonical(&(&files.data, &files.binary_data)).to_string()
}

/// The files that `map` holds.
pub(in crate::controllers) fn files_of(map: &ConfigMap) -> Projection {
    let binary = map.binary_data.iter().flatten();
    Projection {
        data: map.data.clone().unwrap_or_default(),
        binary_data: binary
            .map(|(name, bytes)| (name.clone(), STANDARD.encode(&bytes.0)))
            .collect(),
        ..Projection::default()
    }
}

/// `present` with exactly the published files; labels and annotations of others stay.
fn wanted(
    owner: &ConfigNamespace,
    name: &str,
    files: &Projection,
    present: Option<&ConfigMap>,
) -> Result<ConfigMap, Trouble> {
    let decoded = files.binary_data.iter().map(|(name, text)| {
        let bytes = STANDARD.decode(text);
        bytes.map(|bytes| (name.clone(), ByteString(bytes)))
    });
    let unreadable = |error| {
        (
            "NodeRefused",
            format!("a file of the projection cannot be read: {error}"),
        )
    };
    let binary_data: BTreeMap<_, _> = decoded.collect::<Result<_, _>>().map_err(unreadable)?;
    let mut map = present.cloned().unwrap_or_default();
    map.metadata.managed_fields = None;
    map.metadata.name = Some(name.to_owned());
    map.metadata.namespace = owner.namespace();
    map.labels_mut().insert(PROJECTION.to_owned(), "true".to_owned());
    map.annotations_mut().extend([
        (PROJECTION_OWNER.to_owned(), owner.name_any()),
        (PROJECTION_DIGEST.to_owned(), digest(files)),
    ]);
    let goes_with_owner = owner.spec.deletion_policy == Some(DeletionPolicy::Delete);
    map.metadata.owner_references = owner
        .owner_ref(&())
        .filter(|_| goes_with_owner)
        .map(|owner| vec![owner]);
    map.data = Some(files.data.clone()).filter(|data| !data.is_empty());
    map.binary_data = Some(binary_data).filter(|data| !data.is_empty());
    map.immutable = None;
    Ok(map)
}

/// A `ConfigMap` is of its controller, or else of whom its annotation names. Without one it is a projection only if we wrote it as
/// such: the operator makes others too, which are not for the values of a namespace.
fn check_own(owner: &ConfigNamespace, present: &ConfigMap) -> Result<(), Trouble> {
    let name = present.name_any();
    let taken = |message| Err(("NameTaken", message));
    let mut owners = present.owner_references().iter();
    if let Some(controller) = owners.find(|owner| owner.controller == Some(true)) {
        let (kind, of) = (&controller.kind, &controller.name);
        return taken(format!(
            "ConfigMap {name} belongs to {kind} {of}: choose another configMapName"
        ));
    }
    let mut managers = present.managed_fields().iter().map(|entry| entry.manager.as_deref());
    let is_written_by_us = managers.any(|manager| manager == Some(FIELD_MANAGER));
    match present.annotations().get(PROJECTION_OWNER) {
        Some(of) if *of == owner.name_any() => Ok(()),
        Some(other) => taken(format!(
            "ConfigMap {name} is a projection of ConfigNamespace {other}: choose another configMapName"
        )),
        None if is_written_by_us && present.labels().contains_key(PROJECTION) => Ok(()),
        None => taken(format!(
            "somebody else has made ConfigMap {name}: delete it, or choose another configMapName"
        )),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn owner(name: &str) -> ConfigNamespace {
        let json = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": name, "namespace": "apps"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/teams/payments"}});
        serde_json::from_value(json).expect("a namespace")
    }

    fn files(index: u64, value: &str) -> Projection {
        Projection {
            index,
            data: [("colour".to_owned(), value.to_owned())].into(),
            binary_data: [("logo".to_owned(), "AP8=".to_owned())].into(),
            ..Projection::default()
        }
    }

    fn written(index: u64, value: &str) -> ConfigMap {
        match plan(&owner("payments"), "shop", &files(index, value), None) {
            Ok(Write::Create(map)) => *map,
            other => unreachable!("it is new: {other:?}"),
        }
    }

    fn again(files: &Projection, present: &ConfigMap) -> Result<Write, Trouble> {
        plan(&owner("payments"), "shop", files, Some(present))
    }

    #[test]
    fn a_new_one_holds_the_files_and_says_where_they_are_from() {
        let map = written(7, "blue");
        assert_eq!(
            (map.name_any(), map.namespace()),
            ("shop".to_owned(), Some("apps".to_owned()))
        );
        assert_eq!(map.annotations()[PROJECTION_OWNER], "payments");
        assert_eq!(map.annotations()[PROJECTION_REVISION], "7");
        assert!(map.annotations()[PROJECTION_DIGEST].starts_with("sha256:"));
        assert_eq!(map.data.expect("text")["colour"], "blue");
        assert_eq!(map.binary_data.expect("bytes")["logo"], ByteString(vec![0, 255]));
    }

    #[test]
    fn the_same_values_at_a_later_revision_write_nothing() {
        assert_eq!(again(&files(9, "blue"), &written(7, "blue")), Ok(Write::Nothing));
    }

    #[test]
    fn a_new_value_replaces_it_and_leaves_labels_of_others() {
        let mut present = written(7, "blue");
        present.labels_mut().insert("team".to_owned(), "payments".to_owned());
        present.metadata.resource_version = Some("12".to_owned());
        let Ok(Write::Replace(map, false)) = again(&files(9, "red"), &present) else {
            unreachable!("it holds something else")
        };
        assert_eq!(map.annotations()[PROJECTION_REVISION], "9");
        assert_eq!(map.labels()["team"], "payments");
        assert_eq!(
            map.resource_version().as_deref(),
            Some("12"),
            "what was changed meanwhile is a conflict"
        );
        assert_eq!(map.data.expect("text")["colour"], "red");
    }

    #[test]
    fn what_a_hand_has_added_changed_or_made_immutable_is_undone() {
        let mut more = written(7, "blue");
        more.data
            .get_or_insert_default()
            .insert("mine".to_owned(), "1".to_owned());
        assert!(
            matches!(again(&files(7, "blue"), &more), Ok(Write::Replace(map, true)) if map.data == written(7, "blue").data)
        );
        let mut frozen = written(7, "blue");
        frozen.immutable = Some(true);
        frozen.metadata.uid = Some("u".to_owned());
        assert!(matches!(again(&files(7, "blue"), &frozen), Ok(Write::Renew(map)) if map.uid().is_none()));
    }

    #[test]
    fn another_deletion_policy_is_no_edit_by_hand() {
        let mut owner = owner("payments");
        owner.metadata.uid = Some("u".to_owned());
        owner.spec.deletion_policy = Some(DeletionPolicy::Delete);
        let written = plan(&owner, "shop", &files(7, "blue"), Some(&written(7, "blue")));
        assert!(
            matches!(&written, Ok(Write::Replace(map, false)) if map.owner_references().len() == 1),
            "{written:?}"
        );
    }

    #[test]
    fn one_of_somebody_else_is_left_alone() {
        let bare = ConfigMap {
            metadata: ObjectMeta {
                name: Some("shop".to_owned()),
                ..ObjectMeta::default()
            },
            ..ConfigMap::default()
        };
        let (reason, message) = again(&files(7, "blue"), &bare).expect_err("it is not ours");
        assert_eq!(
            (reason, message.contains("somebody else")),
            ("NameTaken", true),
            "{message}"
        );
        let others = plan(&owner("orders"), "shop", &files(7, "blue"), Some(&written(7, "blue")));
        let (_, message) = others.expect_err("it is of another namespace");
        assert!(message.contains("projection of ConfigNamespace payments"), "{message}");
        // Whoever takes our annotation away does not make it theirs.
        let mut stripped = by_operator(written(7, "blue"));
        stripped.annotations_mut().clear();
        assert!(matches!(again(&files(7, "blue"), &stripped), Ok(Write::Replace(..))));
    }

    /// As the API server has it once the operator has written it.
    fn by_operator(mut map: ConfigMap) -> ConfigMap {
        let entry = json!([{"manager": FIELD_MANAGER, "operation": "Apply"}]);
        map.metadata.managed_fields = serde_json::from_value(entry).expect("managers");
        map
    }

    #[test]
    fn a_projection_never_takes_what_belongs_to_a_cluster_or_the_operator() {
        let refused = |name: &str, present: Option<&ConfigMap>| {
            let (reason, message) = plan(&owner("payments"), name, &files(7, "blue"), present).expect_err(name);
            assert_eq!(reason, "NameTaken");
            message
        };
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "name": "demo", "uid": "c",
            "controller": true});
        let of_cluster = json!({"metadata": {"name": "demo-more", "ownerReferences": [cluster]}});
        let of_cluster = by_operator(serde_json::from_value(of_cluster).expect("a ConfigMap"));
        let message = refused("demo-more", Some(&of_cluster));
        assert!(message.contains("belongs to ConfmanCluster demo"), "{message}");
        let of_operator = json!({"metadata": {"name": "confman-stamp-keys"}});
        let of_operator = by_operator(serde_json::from_value(of_operator).expect("a ConfigMap"));
        refused("confman-stamp-keys", Some(&of_operator));
        // Before the cluster makes its own, there is nothing that says whose it is: nodes would believe what a tenant writes.
        for name in ["demo-service-accounts", "demo-server-ca"] {
            refused(name, None);
        }
    }
}
