//! Finds a `ConfigNamespace` whose governance stamp keeps its spec from taking effect, for `onboard`, `recover` and `doctor`.

use confman_crds::ConfigNamespace;
use confman_translate::kubectl::restamp_command;
use confman_translate::mac::parse_governance_stamp;
use kube::ResourceExt as _;

use crate::client::user::KubernetesUser;
use crate::governance::Governed;
use crate::objects::conditions;

/// The reasons of `Stalled` that a new stamp by an admin resolves.
const STAMP_REASONS: [&str; 6] = [
    "Forbidden",
    "NotStamped",
    "InvalidStamp",
    "StaleGovernanceStamp",
    "UnknownStampKey",
    "StampKeyExpired",
];

/// Returns the user in whose name the spec was submitted, unless the nodes have applied it or it awaits approval.
pub(crate) fn unaccepted_author(object: &ConfigNamespace) -> Option<KubernetesUser> {
    if object.is_applied() || object.governance_state().pending.is_some() {
        return None;
    }
    let user = parse_governance_stamp(object.annotations())?.statement.user;
    Some(KubernetesUser {
        name: user.username,
        groups: user.groups,
    })
}

/// Returns whether the spec was refused because its stamp follows one that is not in force. While review is off, the
/// stamp's user may then have written only part of the spec.
pub(crate) fn builds_on_unaccepted_edit(object: &ConfigNamespace) -> bool {
    let (Some(signed), Some(status)) = (parse_governance_stamp(object.annotations()), &object.status) else {
        return false;
    };
    let active = status.signed_governance_stamp.as_ref();
    let active = active.or(status.governance_stamp.as_ref());
    let previous = signed.statement.previous.map(|digest| digest.to_string());
    let is_of_this_cluster = status.cluster_id.as_deref() == Some(signed.statement.cluster_id.as_str());
    is_refused(object) && is_of_this_cluster && previous.is_some() && previous.as_ref() != active
}

pub(crate) fn is_refused(object: &impl Governed) -> bool {
    let stalled = conditions::find_true(object.governance_state().conditions, "Stalled");
    // An applied spec stalls with `Forbidden` when it is the operator that lacks a role.
    !object.is_applied() && stalled.is_some_and(|stalled| STAMP_REASONS.contains(&stalled.reason.as_str()))
}

/// Says how an admin submits the spec in their own name.
pub(crate) fn renewal_advice(object: &ConfigNamespace) -> String {
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    format!(
        "a root admin reads the spec, then submits it in their own name:\n  \
         kubectl -n {namespace} get confignamespace {name} -o yaml\n  {}",
        restamp_command(&namespace, "ConfigNamespace", &name, object.annotations())
    )
}
