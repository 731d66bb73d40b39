//! Decides what to write to a `ConfigMap`: the published values, the state of its deploys, or a deploy's copy.
//!
//! `owner` is the `ConfigNamespace`, and `files` are its published values as the nodes render them. `Standing` sums up
//! what the `ConfigMap`'s labels and annotations and the owner's status say: whose it is, how far its adoption has
//! come, and whether it is paused. While a deploy is pending, only a copy of that (`shared`) `ConfigMap` has it.
//!
//! The operator annotates a projection with the digest of the content that it has written, with the log index
//! (revision) of those values, and with the cluster and path that they are from. `hold.rs` calls a `ConfigMap` foreign
//! if those are not of the present cluster's history, as after a restore.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::projection::Projection;
use confman_crds::{
    ConfigNamespace, DeletionPolicy, PAUSED_ANNOTATION, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL,
    PROJECTION_OWNER_ANNOTATION, PROJECTION_REVISION_ANNOTATION,
};
use confman_translate::adoption;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::Deploys;
use confman_translate::config_map::standing::{Adoption, Claim, Standing};
use confman_translate::config_map::{copy_content, is_edited};
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ObjectMeta;
use kube::{Resource as _, ResourceExt as _};

pub(crate) use super::content::{content_digest, to_projection};
use super::{adopted, hold};
use crate::names::is_reserved_config_map_name;
use crate::reason::{Cause, Reason};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ConfigMapWrite {
    UpToDate,
    /// Replace `map` if it has a resource version, and otherwise create it.
    Store {
        map: Box<ConfigMap>,
        /// Whether this overwrites a manual edit.
        reverts_edit: bool,
    },
    /// Delete and recreate the `ConfigMap`, because someone has made it immutable.
    Recreate(Box<ConfigMap>),
}

impl ConfigMapWrite {
    /// A write that reverts no edit.
    pub(crate) fn store(map: ConfigMap) -> Self {
        Self::Store {
            map: Box::new(map),
            reverts_edit: false,
        }
    }

    pub(crate) fn into_map(self) -> Option<ConfigMap> {
        match self {
            Self::UpToDate => None,
            Self::Store { map, .. } | Self::Recreate(map) => Some(*map),
        }
    }
}

/// Plans to give `map`, which `owner` has adopted, the state and content of `deploys`. Since `wrong_since`, starting pods may
/// have got other content.
pub(crate) fn plan_deploys(
    owner: &ConfigNamespace,
    map: &ConfigMap,
    deploys: &mut Deploys,
    wrong_since: Option<Timestamp>,
) -> ConfigMapWrite {
    let mut next = map.clone();
    adoption::adopt(&mut next, &owner.name_any());
    if let Some(since) = wrong_since {
        adopted::begin_repair(&mut next, since);
    }
    deploys.store(&mut next);
    if next == *map {
        return ConfigMapWrite::UpToDate;
    }
    ConfigMapWrite::store(next)
}

/// Plans the copy `name` of `shared`, which no rollout writes. It has the pending deploy for which it is named, and otherwise
/// follows `shared`.
pub(crate) fn plan_copy(shared: &ConfigMap, name: &str, existing: Option<ConfigMap>) -> ConfigMapWrite {
    let mut copy = ConfigMap::default();
    copy_content(shared, &mut copy);
    match Deploys::read(shared) {
        Ok(mut deploys) => {
            if let Some(pending) = deploys.pending().cloned()
                && name == pending.copy_name(&shared.name_any())
            {
                deploys.fill_with(&pending, &mut copy);
            }
        }
        // The deploys are unreadable, so the copy may have a pending one that cannot be rebuilt, and stays as it is.
        // Once `shared` is edited, that edit replaces the deploy, and the copy follows.
        Err(_) if !is_edited(shared) => return ConfigMapWrite::UpToDate,
        Err(_) => {}
    }
    if let Some(mut existing) = existing {
        // Remove the copy's digest annotation. With it, a recreated `ConfigNamespace` would report this write as an
        // edit by hand.
        let digest = existing.annotations_mut().remove(PROJECTION_DIGEST_ANNOTATION);
        if digest.is_none() && adoption::entries(&existing) == adoption::entries(&copy) {
            return ConfigMapWrite::UpToDate;
        }
        copy.metadata = existing.metadata;
    } else {
        let owner = adoption::consents_to(&shared.metadata).unwrap_or_default();
        copy.metadata.name = Some(name.to_owned());
        copy.annotations_mut()
            .insert(PROJECTION_OWNER_ANNOTATION.to_owned(), owner.to_owned());
    }
    ConfigMapWrite::store(copy)
}

/// Plans to give the `ConfigMap` `name` of `owner` the published `files`.
///
/// # Errors
/// If the name is reserved, the `ConfigMap` belongs to someone else, is held or paused, or its deploys or a binary file
/// cannot be decoded.
pub(crate) fn plan_write(
    owner: &ConfigNamespace,
    name: &str,
    files: &Projection,
    existing: Option<&ConfigMap>,
) -> Result<ConfigMapWrite, Cause> {
    if is_reserved_config_map_name(name) {
        let message = format!(
            "ConfigMap {name} has the name of one that a ConfmanCluster makes for itself: choose another configMapName"
        );
        return Err(Reason::NameTaken.with(message));
    }

    let revision = (PROJECTION_REVISION_ANNOTATION.to_owned(), files.index.to_string());
    let mut desired = existing.cloned().unwrap_or_default();
    desired.metadata.name = Some(name.to_owned());
    let standing = Standing::of(owner, &desired);
    fill_with_files(&mut desired, owner, &standing, files)?;

    let Some(existing) = existing else {
        desired.annotations_mut().extend([revision]);
        return Ok(ConfigMapWrite::store(desired));
    };

    check_claim(name, &standing.claim)?;
    match check_not_held_or_paused(owner, existing, &standing, files) {
        // It is paused and foreign, but no longer held, since the nodes render the content that it has or last got.
        // Record the present history, which ends the hold, and leave the paused content alone.
        Err(cause) if cause.reason == Reason::Paused && hold::is_foreign_to(owner, &existing.metadata, files) => {
            let mut resumed = existing.clone();
            hold::record_origin(&mut resumed, owner, files);
            resumed.annotations_mut().extend([revision]);
            return Ok(ConfigMapWrite::store(resumed));
        }
        result => result?,
    }

    // An adoption must not change the content, so it waits until exactly that content is published.
    if standing.adoption == Adoption::Awaited {
        adopted::check_adoptable(existing, &desired)?;
    }
    // Admission has missed a deploy. Writing now would revert it, so the deploy controller must merge it first.
    if standing.has_unmerged_deploy() {
        return Ok(ConfigMapWrite::UpToDate);
    }
    // Keep its owner references and field managers, and bring the annotation of its deploys up to date.
    if standing.adoption != Adoption::None {
        adopted::complete(&mut desired, existing, files)?;
    }

    // Compare before adding the revision annotation. Otherwise every unrelated publish would rewrite the `ConfigMap`
    // and trigger its watchers.
    let has_same_files = (&desired.data, &desired.binary_data) == (&existing.data, &existing.binary_data);
    let is_same = desired.metadata.annotations == existing.metadata.annotations
        && desired.metadata.labels == existing.metadata.labels
        && desired.metadata.owner_references == existing.metadata.owner_references
        && (desired.metadata.managed_fields.is_none() || desired.managed_fields() == existing.managed_fields())
        && has_same_files
        && !hold::is_foreign_to(owner, &existing.metadata, files)
        && existing.immutable != Some(true);
    if is_same {
        return Ok(ConfigMapWrite::UpToDate);
    }

    let has_digest = existing.annotations().contains_key(PROJECTION_DIGEST_ANNOTATION);
    let reverts_edit = !has_same_files && has_digest && is_edited(existing);
    desired.annotations_mut().extend([revision]);

    // An immutable `ConfigMap` cannot get other content, so it is replaced.
    if existing.immutable == Some(true) {
        desired.metadata = ObjectMeta {
            name: desired.metadata.name,
            namespace: desired.metadata.namespace,
            labels: desired.metadata.labels,
            annotations: desired.metadata.annotations,
            owner_references: desired.metadata.owner_references,
            ..ObjectMeta::default()
        };
        return Ok(ConfigMapWrite::Recreate(Box::new(desired)));
    }
    Ok(ConfigMapWrite::Store {
        map: Box::new(desired),
        reverts_edit,
    })
}

fn check_not_held_or_paused(
    owner: &ConfigNamespace,
    existing: &ConfigMap,
    standing: &Standing,
    files: &Projection,
) -> Result<(), Cause> {
    let name = existing.name_any();
    // A canary's copy follows its shared `ConfigMap`, which is what gets held.
    let mut projections = owner.spec.projections.iter();
    if projections.any(|projection| CopyKind::Canary.is_copy(&projection.config_map_name, &name)) {
        return Ok(());
    }
    if hold::is_held(owner, existing, files) {
        return Err(hold::describe(owner, &name));
    }
    let namespace = owner.namespace().unwrap_or_default();
    if standing.is_paused {
        return Err(Reason::Paused.with(format!(
            "ConfigMap {name} is paused, and gets no published values. Submit its edits with `{}`. Once they are \
             delivered, or to discard them: kubectl -n {namespace} annotate configmap {name} {PAUSED_ANNOTATION}-",
            adoption::import_command(&namespace, &owner.name_any(), &name)
        )));
    }
    Ok(())
}

/// Gives `map` exactly the published files. Labels and annotations that other tools have put on it are kept.
fn fill_with_files(
    map: &mut ConfigMap,
    owner: &ConfigNamespace,
    standing: &Standing,
    files: &Projection,
) -> Result<(), Cause> {
    let decoded = files.binary_data.iter().map(|(name, text)| {
        let bytes = STANDARD.decode(text);
        bytes.map(|bytes| (name.clone(), ByteString(bytes)))
    });
    let unreadable = |error| Reason::NodeRefused.with(format!("a file of the projection cannot be read: {error}"));
    let binary_data: BTreeMap<_, _> = decoded.collect::<Result<_, _>>().map_err(unreadable)?;
    // Without `managedFields` in a write, the API server keeps the stored ones.
    map.metadata.managed_fields = None;
    map.metadata.namespace = owner.namespace();
    let is_adopted = standing.adoption != Adoption::None;
    if is_adopted {
        adoption::adopt(map, &owner.name_any());
    }
    map.labels_mut().insert(PROJECTION_LABEL.to_owned(), "true".to_owned());
    map.annotations_mut().extend([
        (PROJECTION_OWNER_ANNOTATION.to_owned(), owner.name_any()),
        (PROJECTION_DIGEST_ANNOTATION.to_owned(), content_digest(files)),
    ]);
    hold::record_origin(map, owner, files);
    // The owner reference makes Kubernetes delete it with the `ConfigNamespace`. An adopted one is the team's, and
    // stays.
    let is_owned = owner.spec.deletion_policy == Some(DeletionPolicy::Delete) && !is_adopted;
    map.metadata.owner_references = owner.owner_ref(&()).filter(|_| is_owned).map(|owner| vec![owner]);
    map.data = Some(files.data.clone()).filter(|data| !data.is_empty());
    map.binary_data = Some(binary_data).filter(|data| !data.is_empty());
    map.immutable = None;
    Ok(())
}

/// Fails unless `claim` says that the `ConfigMap` is this owner's to write.
fn check_claim(name: &str, claim: &Claim) -> Result<(), Cause> {
    let name_taken = |message: String| Err(Reason::NameTaken.with(message));
    match claim {
        Claim::Own => Ok(()),
        Claim::Controller(controller) => name_taken(format!(
            "ConfigMap {name} belongs to {controller}: choose another configMapName"
        )),
        Claim::Promised(other) => Err(Reason::AdoptionPending.with(format!(
            "ConfigMap {name} is adopted once ConfigNamespace {other} no longer projects it: continue with kubectl \
             confman onboard --adopt"
        ))),
        Claim::Other(other) => name_taken(format!(
            "ConfigMap {name} is a projection of ConfigNamespace {other}: choose another configMapName"
        )),
        Claim::Foreign => name_taken(format!(
            "somebody else has made ConfigMap {name}: delete it, or choose another configMapName, or take it over with \
             kubectl confman onboard --adopt"
        )),
    }
}

#[cfg(test)]
mod tests {
    use confman_crds::ADOPT_ANNOTATION;
    use serde_json::json;

    use super::*;
    use crate::names::FIELD_MANAGER;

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

    fn projected(index: u64, value: &str) -> ConfigMap {
        match plan_write(&owner("payments"), "shop", &files(index, value), None) {
            Ok(ConfigMapWrite::Store {
                map,
                reverts_edit: false,
            }) => *map,
            other => unreachable!("it is new: {other:?}"),
        }
    }

    fn replan(files: &Projection, existing: &ConfigMap) -> Result<ConfigMapWrite, Cause> {
        plan_write(&owner("payments"), "shop", files, Some(existing))
    }

    #[test]
    fn new_config_map_has_files_and_source_annotations() {
        let map = projected(7, "blue");
        assert_eq!(map.name_any(), "shop");
        assert_eq!(map.namespace().as_deref(), Some("apps"));
        assert_eq!(map.annotations()[PROJECTION_OWNER_ANNOTATION], "payments");
        assert_eq!(map.annotations()[PROJECTION_REVISION_ANNOTATION], "7");
        assert!(map.annotations()[PROJECTION_DIGEST_ANNOTATION].starts_with("sha256:"));
        assert_eq!(map.data.expect("text")["colour"], "blue");
        assert_eq!(map.binary_data.expect("bytes")["logo"], ByteString(vec![0, 255]));
    }

    #[test]
    fn same_values_at_later_revision_write_nothing() {
        assert_eq!(
            replan(&files(9, "blue"), &projected(7, "blue")),
            Ok(ConfigMapWrite::UpToDate)
        );
    }

    #[test]
    fn new_value_replaces_data_and_keeps_foreign_labels() {
        let mut present = projected(7, "blue");
        present.labels_mut().insert("team".to_owned(), "payments".to_owned());
        present.metadata.resource_version = Some("12".to_owned());
        let Ok(ConfigMapWrite::Store {
            map,
            reverts_edit: false,
        }) = replan(&files(9, "red"), &present)
        else {
            unreachable!("it holds something else")
        };
        assert_eq!(map.annotations()[PROJECTION_REVISION_ANNOTATION], "9");
        assert_eq!(map.labels()["team"], "payments");
        assert_eq!(map.resource_version().as_deref(), Some("12"), "a racing edit conflicts");
        assert_eq!(map.data.expect("text")["colour"], "red");
    }

    #[test]
    fn manual_edit_or_immutability_is_reverted() {
        let mut more = projected(7, "blue");
        more.data
            .get_or_insert_default()
            .insert("mine".to_owned(), "1".to_owned());
        assert!(
            matches!(replan(&files(7, "blue"), &more), Ok(ConfigMapWrite::Store { map, reverts_edit: true }) if map.data == projected(7, "blue").data)
        );
        let with_publish = replan(&files(9, "red"), &more);
        assert!(matches!(
            with_publish,
            Ok(ConfigMapWrite::Store { reverts_edit: true, .. })
        ));
        let mut frozen = projected(7, "blue");
        frozen.immutable = Some(true);
        frozen.metadata.uid = Some("u".to_owned());
        assert!(matches!(replan(&files(7, "blue"), &frozen), Ok(ConfigMapWrite::Recreate(map)) if map.uid().is_none()));
    }

    #[test]
    fn deletion_policy_change_is_not_manual_edit() {
        let mut owner = owner("payments");
        owner.metadata.uid = Some("u".to_owned());
        owner.spec.deletion_policy = Some(DeletionPolicy::Delete);
        let written = plan_write(&owner, "shop", &files(7, "blue"), Some(&projected(7, "blue")));
        assert!(
            matches!(&written, Ok(ConfigMapWrite::Store { map, reverts_edit: false }) if map.owner_references().len() == 1),
            "{written:?}"
        );
    }

    #[test]
    fn recreated_immutable_config_map_keeps_its_owner() {
        let mut owner = owner("payments");
        owner.metadata.uid = Some("u".to_owned());
        owner.spec.deletion_policy = Some(DeletionPolicy::Delete);
        let mut frozen = projected(7, "blue");
        frozen.immutable = Some(true);
        let Ok(ConfigMapWrite::Recreate(map)) = plan_write(&owner, "shop", &files(7, "blue"), Some(&frozen)) else {
            unreachable!("it is immutable")
        };
        assert_eq!(map.owner_references().len(), 1);
        assert_eq!(map.annotations()[PROJECTION_OWNER_ANNOTATION], "payments");
    }

    #[test]
    fn foreign_config_map_is_not_overwritten() {
        let bare: ConfigMap = serde_json::from_value(json!({"metadata": {"name": "shop"}})).expect("a ConfigMap");
        let Cause { reason, message } = replan(&files(7, "blue"), &bare).expect_err("it is not ours");
        assert_eq!(reason, Reason::NameTaken);
        assert!(message.contains("somebody else"), "{message}");
        let others = plan_write(&owner("orders"), "shop", &files(7, "blue"), Some(&projected(7, "blue")));
        let Cause { message, .. } = others.expect_err("it is of another namespace");
        assert!(message.contains("projection of ConfigNamespace payments"), "{message}");
        // Removing the annotation does not transfer ownership.
        let mut stripped = managed_by_operator(projected(7, "blue"));
        stripped.annotations_mut().clear();
        assert!(matches!(
            replan(&files(7, "blue"), &stripped),
            Ok(ConfigMapWrite::Store { .. })
        ));
    }

    fn deployed(annotations: &serde_json::Value) -> ConfigMap {
        let map = json!({"metadata": {"name": "shop", "annotations": annotations},
            "data": {"colour": "blue"}, "binaryData": {"logo": "AP8="}});
        serde_json::from_value(map).expect("a ConfigMap")
    }

    #[test]
    fn adoption_needs_consent_and_the_same_bytes() {
        let refusal = |value, map: &ConfigMap| replan(&files(7, value), map).err().map(|cause| cause.reason);
        for foreign in [json!({}), json!({ADOPT_ANNOTATION: "orders"})] {
            assert_eq!(refusal("blue", &deployed(&foreign)), Some(Reason::NameTaken));
        }
        let mut map = deployed(&json!({ADOPT_ANNOTATION: "payments"}));
        assert_eq!(refusal("red", &map), Some(Reason::AdoptionPending));
        let Ok(ConfigMapWrite::Store {
            map: mut adopted,
            reverts_edit: false,
        }) = replan(&files(7, "blue"), &map)
        else {
            unreachable!("it has consented")
        };
        assert_eq!(replan(&files(7, "blue"), &adopted), Ok(ConfigMapWrite::UpToDate));
        assert_eq!(refusal("red", &adopted), None);
        adopted
            .annotations_mut()
            .insert(confman_crds::PAUSED_ANNOTATION.to_owned(), "true".to_owned());
        assert_eq!(refusal("red", &adopted), Some(Reason::Paused));
        map.immutable = Some(true);
        assert_eq!(refusal("blue", &map), Some(Reason::NameTaken));
    }

    #[test]
    fn adopted_config_map_is_repaired_after_losing_its_marks() {
        let mut owner = owner("payments");
        owner.metadata.uid = Some("u".to_owned());
        owner.spec.deletion_policy = Some(DeletionPolicy::Delete);
        owner.status.get_or_insert_default().adopted_config_maps = vec!["shop".to_owned()];
        let planned = plan_write(&owner, "shop", &files(7, "red"), Some(&deployed(&json!({}))));
        let Ok(ConfigMapWrite::Store { mut map, .. }) = planned else {
            unreachable!("it stays adopted")
        };
        adopted::date_repair(&mut map, jiff::Timestamp::MAX);
        assert!(adoption::is_adopted(&map.metadata) && adopted::last_repair(&map).is_some());
        assert!(map.owner_references().is_empty(), "it outlives its ConfigNamespace");
        assert_eq!(map.data.expect("text")["colour"], "red");
    }

    fn files_of(cluster_id: &str, index: u64, value: &str) -> Projection {
        let store = json!({"clusterId": cluster_id, "since": confman_api::ids::Timestamp::from_millis(0), "firstIndex": 0, "lastIndex": index});
        Projection {
            store: serde_json::from_value(store).expect("a history"),
            ..files(index, value)
        }
    }

    fn rewritten(owner: &ConfigNamespace, files: &Projection, map: &ConfigMap) -> Result<ConfigMap, Reason> {
        let write = plan_write(owner, "shop", files, Some(map)).map_err(|cause| cause.reason)?;
        let ConfigMapWrite::Store { map, .. } = write else {
            unreachable!("it needs an update: {write:?}")
        };
        Ok(*map)
    }

    fn written_by_old_cluster() -> ConfigMap {
        rewritten(&owner("payments"), &files_of("old", 7, "blue"), &projected(7, "blue")).expect("its own")
    }

    #[test]
    fn content_of_another_path_is_held() {
        let mut moved = owner("payments");
        moved.spec.path = "/teams/typo".to_owned();
        assert_eq!(
            rewritten(&moved, &files_of("old", 9, "red"), &written_by_old_cluster()),
            Err(Reason::Held)
        );
    }

    #[test]
    fn store_from_older_volumes_holds_content_even_after_passing_its_revision() {
        let (mut owner, map) = (owner("payments"), written_by_old_cluster());
        assert_eq!(rewritten(&owner, &files_of("old", 5, "red"), &map), Err(Reason::Held));
        owner.status.get_or_insert_default().held_config_maps = vec![hold::to_status(&map.metadata)];
        assert_eq!(rewritten(&owner, &files_of("old", 9, "red"), &map), Err(Reason::Held));
        let resumed = rewritten(&owner, &files_of("old", 10, "blue"), &map).expect("it is equal");
        assert!(rewritten(&owner, &files_of("old", 11, "red"), &resumed).is_ok());
    }

    #[test]
    fn hold_of_paused_config_map_ends_and_its_edit_stays() {
        let (owner, mut map) = (owner("payments"), written_by_old_cluster());
        map.annotations_mut()
            .insert(PAUSED_ANNOTATION.to_owned(), "true".to_owned());
        map.data = Some(files(0, "by hand").data);
        assert_eq!(rewritten(&owner, &files_of("new", 9, "red"), &map), Err(Reason::Held));
        let resumed = rewritten(&owner, &files_of("new", 9, "blue"), &map).expect("it had this content");
        assert_eq!(resumed.data, map.data);
        assert_eq!(
            rewritten(&owner, &files_of("new", 10, "red"), &resumed),
            Err(Reason::Paused)
        );
    }

    /// Sets `managedFields` as the API server does after a write by the operator.
    fn managed_by_operator(mut map: ConfigMap) -> ConfigMap {
        let entry = json!([{"manager": FIELD_MANAGER, "operation": "Apply"}]);
        map.metadata.managed_fields = serde_json::from_value(entry).expect("managers");
        map
    }

    #[test]
    fn projection_never_overwrites_cluster_or_operator_config_maps() {
        let refused = |name: &str, present: Option<&ConfigMap>| {
            let Cause { reason, message } =
                plan_write(&owner("payments"), name, &files(7, "blue"), present).expect_err(name);
            assert_eq!(reason, Reason::NameTaken);
            message
        };
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "name": "demo", "uid": "c",
            "controller": true});
        let of_cluster = json!({"metadata": {"name": "demo-more", "ownerReferences": [cluster]}});
        let of_cluster = managed_by_operator(serde_json::from_value(of_cluster).expect("a ConfigMap"));
        let message = refused("demo-more", Some(&of_cluster));
        assert!(message.contains("belongs to ConfmanCluster demo"), "{message}");
        let of_operator = json!({"metadata": {"name": "confman-stamp-keys"}});
        let of_operator = managed_by_operator(serde_json::from_value(of_operator).expect("a ConfigMap"));
        refused("confman-stamp-keys", Some(&of_operator));
        // Reserved even before the cluster creates them, or nodes would trust what a tenant wrote there.
        for name in ["demo-service-accounts", "demo-server-ca"] {
            refused(name, None);
        }
    }
}
