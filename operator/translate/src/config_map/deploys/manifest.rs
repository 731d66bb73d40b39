//! Tells a deployer's manifest from an edit of the stored object. Admission sees only the result of either.
//!
//! A *deployer*, such as Helm or `kubectl apply`, sends a whole manifest, so its edit is the difference from its
//! previous manifest. A *hand edit*, as with `kubectl edit`, starts from the stored object, so its edit is the
//! difference from the present content. The two differ once the content has a hotfix that the manifest lacks. The field
//! manager, `managedFields` and Confman's own label and annotations tell them apart.

use std::collections::BTreeSet;

use confman_crds::{PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;
use serde_json::Value;

use super::Deploys;
use super::files::{Edit, Files, content_of, edit_between, set_file};
use crate::config_map::{LAST_APPLIED_ANNOTATION, annotation, entries};

pub(super) const CLIENT_SIDE_APPLY: &str = "kubectl-client-side-apply";
pub(super) const HELM: &str = "helm";
/// The field managers of `kubectl apply`, Helm, Flux and Argo CD.
const DEPLOYERS: [&str; 8] = [
    "kubectl",
    CLIENT_SIDE_APPLY,
    HELM,
    "helm-controller",
    "kustomize-controller",
    "argocd",
    "argocd-controller",
    "argocd-application-controller",
];

/// Whether the field manager `manager` sends its whole manifest even if the stored content equals it. Only such a writer can
/// take back an edit that the content lacks.
pub fn is_deployer(manager: &str) -> bool {
    // Helm names itself after its program file, such as `helm3`.
    let is_version = |character: char| character.is_ascii_digit() || "-_.v".contains(character);
    DEPLOYERS.contains(&manager.trim_end_matches(".exe").trim_end_matches(is_version))
}

/// An update that says what the content should be.
#[derive(Clone, Debug)]
pub struct Update {
    pub(super) config_map: String,
    pub(super) manifest: Files,
    /// What it does to the content, if its writer has started from that.
    pub(super) hand_edit: Option<Edit>,
    /// Whether its manifest is that of the newest deploy.
    pub is_repeat: bool,
    /// Whether it is the manifest of a deployer, so that its edit may get a canary.
    pub is_by_deployer: bool,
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
        let is_replaced =
            lacks_label(attempted) && annotation(&attempted.metadata, PROJECTION_DIGEST_ANNOTATION).is_none();
        let has_manifest = is_replaced || self.is_applied(stored, &attempted.metadata, manager);
        (has_manifest || self.learn(attempted) != self.content).then(|| self.read_update(attempted, manager))
    }

    /// Interprets an update that is known to be about the content.
    pub fn read_update(&mut self, attempted: &ConfigMap, manager: &str) -> Update {
        let files = self.learn(attempted);
        let is_by_deployer = is_deployer(manager) && !is_read_from_cluster(&attempted.metadata, manager);
        // Whoever keeps Confman's marks has started from the stored object.
        let is_by_hand = !is_by_deployer && !lacks_label(attempted);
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
            // The update has only left this key alone, so the manifest keeps what it had for it.
            if !is_listed && self.content.get(key) == Some(file) {
                set_file(&mut manifest, key, newest.get(key));
            }
        }
        Update {
            config_map: attempted.metadata.name.clone().unwrap_or_default(),
            hand_edit: is_by_hand.then(|| edit_between(&self.content, &files)),
            is_repeat: !is_by_hand && manifest == newest,
            is_by_deployer,
            lists_keys: listed.is_some(),
            manifest,
        }
    }

    /// Whether an update that leaves the content alone has applied a manifest with that content.
    fn is_applied(&self, stored: &ObjectMeta, attempted: &ObjectMeta, manager: &str) -> bool {
        let [before, after] = [stored, attempted].map(|metadata| annotation(metadata, LAST_APPLIED_ANNOTATION));
        // Flux and Helm take over the fields of other managers with a patch, under the name that they also apply with.
        let is_takeover = !managers(stored).is_subset(&managers(attempted)) || before != after;
        (after.is_some() && before != after)
            || (self.helm.is_back(attempted) && !self.helm.is_back(stored))
            || (applied_keys(attempted, manager).is_some() && !is_takeover)
    }
}

fn lacks_label(map: &ConfigMap) -> bool {
    !map.labels().contains_key(PROJECTION_LABEL)
}

/// Whether the applied manifest has Confman's own annotations, as after `kubectl get | sed | kubectl apply`.
fn is_read_from_cluster(metadata: &ObjectMeta, manager: &str) -> bool {
    if manager == CLIENT_SIDE_APPLY {
        return last_applied(metadata)
            .is_some_and(|applied| applied.annotations().contains_key(PROJECTION_DIGEST_ANNOTATION));
    }
    let field = format!("f:{PROJECTION_DIGEST_ANNOTATION}");
    applied_fields(metadata, manager).is_some_and(|fields| fields["f:metadata"]["f:annotations"][field].is_object())
}

fn last_applied(metadata: &ObjectMeta) -> Option<ConfigMap> {
    serde_json::from_str(annotation(metadata, LAST_APPLIED_ANNOTATION)?).ok()
}

fn managers(metadata: &ObjectMeta) -> BTreeSet<(Option<&str>, Option<&str>)> {
    let entries = metadata.managed_fields.iter().flatten();
    entries
        .map(|entry| (entry.manager.as_deref(), entry.operation.as_deref()))
        .collect()
}

/// Returns the fields of a server-side apply by `manager`.
fn applied_fields<'a>(metadata: &'a ObjectMeta, manager: &str) -> Option<&'a Value> {
    let mut entries = metadata.managed_fields.iter().flatten();
    let entry = entries
        .find(|entry| entry.manager.as_deref() == Some(manager) && entry.operation.as_deref() == Some("Apply"))?;
    Some(&entry.fields_v1.as_ref()?.0)
}

/// Returns the keys of a server-side apply by `manager`, if it has any.
fn applied_keys(metadata: &ObjectMeta, manager: &str) -> Option<BTreeSet<String>> {
    let fields = applied_fields(metadata, manager)?;
    let members = ["f:data", "f:binaryData"]
        .into_iter()
        .filter_map(|name| fields[name].as_object());
    let keys = members.flatten().filter_map(|(name, _)| name.strip_prefix("f:"));
    Some(keys.map(str::to_owned).collect::<BTreeSet<_>>()).filter(|keys| !keys.is_empty())
}

/// Returns the keys of a client-side apply, unless another deployer has written since.
fn last_applied_keys(attempted: &ConfigMap) -> Option<BTreeSet<String>> {
    let applied = last_applied(&attempted.metadata)?;
    let present = entries(attempted);
    let is_current = entries(&applied)
        .iter()
        .all(|(key, bytes)| present.get(key) == Some(bytes));
    is_current.then(|| content_of(&applied).into_keys().collect())
}
