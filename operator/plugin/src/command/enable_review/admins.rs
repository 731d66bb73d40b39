//! Checks the names of the new root admins, and plans the patch that adds them.

use confman_api::ownership::are_two_people;
use confman_api::principal::{KUBERNETES_REALM, Principal, PrincipalKind};
use confman_crds::{ConfmanCluster, ENABLE_REVIEW_ANNOTATION, GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE};
use confman_translate::cluster_governance;
use kube::ResourceExt as _;

use crate::failure::{Failure, FailureKind};
use crate::governance::Governed as _;
use crate::objects::json_patch::{JsonPatch, add, set_annotation};

/// Not the plugin's default: in a stored `ConfmanCluster`, that manager of `spec.rootAdmins` turns review on at once.
const FIELD_MANAGER: &str = "kubectl-confman-enable-review";
const NAME_PEOPLE: &str = "Name personal logins, as `kubectl auth whoami` prints them for each person: --admins ada,bob. \
     If everyone shares one kubeconfig, first give two people their own";

/// Parses a Kubernetes user name, `user:NAME` or `group:NAME`.
pub(super) fn parse(text: &str) -> Result<Principal, String> {
    let text = text.trim();
    let subject = if text.starts_with("user:") || text.starts_with("group:") {
        text.to_owned()
    } else {
        Principal::from_kubernetes_username(text).to_string()
    };
    let admin = Principal::parse(&subject).map_err(|error| error.to_string())?;
    if admin.realm != KUBERNETES_REALM {
        return Err(
            "it must be a Kubernetes user or group; give the name that `kubectl auth whoami` prints".to_owned(),
        );
    }
    if admin.kind == PrincipalKind::Group && admin.name.starts_with("system:") {
        return Err("Kubernetes' own groups include machines and shared logins; name the people".to_owned());
    }
    Ok(admin)
}

/// Fails unless `added` are people, and make the root admins two.
pub(super) fn check_enough(cluster: &ConfmanCluster, added: &[Principal]) -> Result<(), Failure> {
    let governance = cluster_governance(&cluster.spec)
        .map_err(|error| FailureKind::Rejected.with_message(format!("{error}.\nCorrect the ConfmanCluster first")))?;
    let identity = governance.identity.with_defaults();
    let is_machine = |admin: &&Principal| admin.kind != PrincipalKind::Group && !identity.may_be_human(admin);
    let problem = if let Some(machine) = added.iter().find(is_machine) {
        let reason = identity.explain_non_person([machine]);
        reason.unwrap_or_else(|| format!("{machine} is not a person"))
    } else if are_two_people(governance.root_admins.iter().chain(added), &identity) {
        return Ok(());
    } else {
        let reason = identity.explain_non_person(&governance.root_admins);
        reason.unwrap_or_else(|| "the root admins would be only one".to_owned())
    };
    Err(FailureKind::Rejected.with_message(format!("review needs two people, and {problem}\n{NAME_PEOPLE}")))
}

/// Once review is on, a new admin needs an approval like any other loosening.
pub(super) fn check_none_is_new(cluster: &ConfmanCluster, added: &[Principal]) -> Result<(), Failure> {
    if listed_with(cluster, added) == cluster.spec.root_admins {
        return Ok(());
    }
    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    Err(FailureKind::Rejected.with_message(format!(
        "review is on already, so nobody was added.\nAdd them to spec.rootAdmins of ConfmanCluster {name}. Another \
         root admin then runs: kubectl confman -n {namespace} approve cluster/{name}"
    )))
}

/// Roles follow the spec, so they must not change while its root admins may be unapproved.
pub(super) fn check_in_effect(cluster: &ConfmanCluster) -> Result<(), Failure> {
    let is_edited = cluster.annotations().contains_key(GOVERNANCE_STAMP_ANNOTATION);
    if cluster.governance_state().pending.is_none() && (!is_edited || cluster.is_applied()) {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "review is on, but the last edit of ConfmanCluster {} is not in effect, so no role was changed.\nHave it \
         approved or revert it, then run this again",
        cluster.name_any()
    )))
}

/// Returns `spec.rootAdmins` with those of `added` that the spec lacks.
pub(super) fn listed_with(cluster: &ConfmanCluster, added: &[Principal]) -> Vec<String> {
    let present = cluster.spec.all_root_admins();
    let mut listed = cluster.spec.root_admins.clone();
    for subject in added.iter().map(ToString::to_string) {
        if !present.contains(&subject) && !listed.contains(&subject) {
            listed.push(subject);
        }
    }
    listed
}

/// Sets `spec.rootAdmins` to `listed`. Returns `None` if there is nothing to change.
pub(super) fn patch(cluster: &ConfmanCluster, listed: &[String], is_immediate: bool) -> Option<JsonPatch> {
    let mut operations = Vec::new();
    if listed != cluster.spec.root_admins {
        operations.push(add("/spec/rootAdmins", listed));
    }
    if is_immediate {
        operations.push(set_annotation(cluster, ENABLE_REVIEW_ANNOTATION, &listed.join(",")));
        // A request for the same names may be waiting, and only a new stamp replaces it.
        if cluster.annotations().contains_key(GOVERNANCE_STAMP_ANNOTATION) {
            operations.push(set_annotation(cluster, GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE));
        }
    }
    let mut patch = JsonPatch::new(cluster, operations)?;
    patch.field_manager = Some(FIELD_MANAGER);
    Some(patch)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_two_people_are_enough() {
        for (owner, names, is_enough) in [
            ("user:ada", "bob", true),
            ("user:ada", "ada", false),
            ("user:ada", "bob,system:serviceaccount:ci:bot", false),
            ("user:kubernetes-admin", "ada,user:ada", false),
            ("user:kubernetes-admin", "ada,kubernetes-admin", false),
            ("user:kubernetes-admin", "ada, bob", true),
            ("user:kubernetes-admin", "group:ops", true),
        ] {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo"},
                "spec": {"image": "node", "owner": owner}});
            let added: Vec<_> = names.split(',').map(|name| parse(name).expect("a name")).collect();
            let checked = check_enough(&serde_json::from_value(cluster).expect("a cluster"), &added);
            assert_eq!(checked.is_ok(), is_enough, "{owner} and {names}: {checked:?}");
        }
    }

    #[test]
    fn name_that_could_never_approve_is_refused() {
        for name in ["", "user:", "user:corp/ada", "group:system:masters"] {
            assert!(parse(name).is_err(), "{name}");
        }
    }
}
