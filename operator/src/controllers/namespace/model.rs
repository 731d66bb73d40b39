//! Types shared by the reconcile steps: the observed state, the plan and its outcome.

use confman_api::internal::{ConfigNamespace as Declared, DeclareNamespace, ReleaseNamespace};
use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::ConfigNamespace;
use confman_translate::mac::signed_digest;

/// Everything that a plan is made from.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    /// The object.
    pub object: ConfigNamespace,
    /// What the cluster knows, or why it cannot be asked.
    pub view: ClusterView,
    /// The schema, where the spec says that a `ConfigMap` has it.
    pub schema: SchemaText,
    /// Whether the cluster's version lets the nodes record rollout settings.
    pub nodes_record_safeguards: bool,
}

/// What the cluster knows.
#[derive(Clone, Debug)]
pub(crate) enum ClusterView {
    /// The namespaces that the object is about, of the cluster with this identity.
    Namespaces(Vec<Declared>, String),
    /// It cannot be asked, or has to learn of another namespace first: reason and message.
    Unavailable(&'static str, String),
}

impl ClusterView {
    /// Whether `stamp` is in force already, so that what changes is not governance.
    pub(crate) fn has_active_stamp(&self, stamp: &Signed<GovernanceStatement>) -> bool {
        let digest = Some(signed_digest(stamp));
        match self {
            Self::Namespaces(namespaces, _) => namespaces.iter().any(|declared| declared.governance_stamp == digest),
            Self::Unavailable(..) => false,
        }
    }
}

/// What was found where the spec says that the schema is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SchemaText {
    /// There is no such entry, or the spec names none.
    Missing,
    /// The operator may not look; what to do about it.
    Forbidden(String),
    /// It.
    Found(String),
}

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Plan {
    /// The object is going away; the sweep finds it gone.
    Deleting,
    /// Another object must change first: reason and message.
    Wait(&'static str, String),
    /// This object must change: reason and message.
    Stall(&'static str, String),
    /// The cluster has it as it should be.
    UpToDate(Box<Declared>),
    /// Free the paths that an earlier object of this name held, then declare.
    Declare(Vec<ReleaseNamespace>, Box<DeclareNamespace>),
}

/// What came of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DeclareResult {
    /// Nothing was sent.
    NotSent,
    /// It is declared, with this revision.
    Declared(u64),
    /// It loosens governance, and the publish request with this id waits for others to agree.
    Pending(String),
    /// The rules say no: reason and message.
    Rejected(String, String),
}

/// Ready, about the present spec.
pub(crate) fn is_ready_and_current(object: &ConfigNamespace) -> bool {
    let Some(status) = &object.status else {
        return false;
    };
    let ready = crate::runtime::conditions::is_true(&status.conditions, "Ready");
    ready && status.observed_generation == object.metadata.generation
}
