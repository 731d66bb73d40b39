//! Types that the namespace controller's steps share: the observed state, the plan and its result.

use std::collections::BTreeSet;

use super::connection::Offer;
use crate::reason::Cause;
use confman_api::first_values::AwaitedKey;
use confman_api::internal::{ConfigNamespace as Declared, DeclareNamespace, ReleaseNamespace};
use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::ConfigNamespace;
use confman_translate::mac::signed_digest;

/// The input of the planner: a `ConfigNamespace` and what the cluster has for it.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    pub object: ConfigNamespace,
    /// The relevant namespaces in the cluster, or why they are unavailable.
    pub view: ClusterView,
    /// The schema from `spec.schema.configMapRef`.
    pub schema: SchemaText,
    /// How readers reach the cluster; `None` if its status does not say, or while it is unreachable.
    pub(super) offer: Option<Offer>,
    /// The first values without which applications must not read the namespace.
    pub(super) awaited: BTreeSet<AwaitedKey>,
}

/// The cluster's view of the namespaces that concern a `ConfigNamespace`.
#[derive(Clone, Debug)]
pub(crate) enum ClusterView {
    /// The namespaces related to the object's path or claimed under its name, and the cluster ID.
    Namespaces(Vec<Declared>, String),
    /// The cluster is unreachable, or an ancestor must be declared first.
    Unavailable(Cause),
}

impl ClusterView {
    /// Whether `stamp` is already the active governance stamp. If so, the declaration changes no governance field.
    pub(crate) fn has_active_stamp(&self, stamp: &Signed<GovernanceStatement>) -> bool {
        let digest = Some(signed_digest(stamp));
        match self {
            Self::Namespaces(namespaces, _) => namespaces.iter().any(|declared| declared.governance_stamp == digest),
            Self::Unavailable(..) => false,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SchemaText {
    /// The `ConfigMap` or its entry does not exist, or the spec references none.
    Missing,
    /// The operator may not read the `ConfigMap`; holds a message with the fix.
    Forbidden(String),
    Found(String),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Plan {
    /// The object is terminating; the sweep task releases its path afterwards.
    Deleting,
    /// The object is waiting for its cluster, an ancestor namespace or its schema `ConfigMap`.
    Wait(Cause),
    /// The object is invalid or has no valid stamp, so a user must change it.
    Stall(Cause),
    /// The cluster's namespace already matches the spec.
    UpToDate(Box<Declared>),
    /// Release the paths that an earlier object of this name claimed, then declare the namespace.
    Declare(Vec<ReleaseNamespace>, Box<DeclareNamespace>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DeclareResult {
    /// The plan had nothing to declare, or the cluster is unreachable.
    NotSent,
    /// The namespace is declared, at this revision.
    Declared(u64),
    /// The change loosens governance, and the publish request with this ID awaits approval.
    Pending(String),
    Rejected(Cause),
}

/// Whether `object` is `Ready` at its current generation.
pub(crate) fn is_ready_and_current(object: &ConfigNamespace) -> bool {
    let Some(status) = &object.status else {
        return false;
    };
    let ready = crate::runtime::conditions::is_true(&status.conditions, "Ready");
    ready && status.observed_generation == object.metadata.generation
}
