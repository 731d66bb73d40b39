//! Types shared by the reconcile steps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::ids::ConfigKey;
use confman_api::projection::CompareResponse;
use confman_crds::{ConfigSet, PublishRequest};
use confman_translate::FieldError;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::runtime::caches::request_summary::RequestSummary;

/// Everything that a plan is made from.
#[derive(Clone, Debug)]
pub(super) struct Observed {
    pub(super) set: ConfigSet,
    /// The keys of its spec, or what is wrong with it.
    pub(super) keys: Result<BTreeSet<ConfigKey>, FieldError>,
    /// The request for its last edit, as it should be.
    pub(super) desired_request: Option<PublishRequest>,
    /// That request, if it exists.
    pub(super) current: Option<PublishRequest>,
    /// The request of an earlier edit that the status still names.
    pub(super) previous: Option<PublishRequest>,
    /// All requests of earlier edits, newest first.
    pub(super) earlier: Vec<Arc<RequestSummary>>,
    /// Which of its listed or published keys are not as the spec says, or why the cluster cannot be asked.
    pub(super) live: Result<CompareResponse, (&'static str, String)>,
    /// The keys that other `ConfigSet`s list in the same namespace, each with the name of one of them.
    pub(super) claimed: BTreeMap<String, String>,
    /// When it was observed.
    pub(super) now: jiff::Timestamp,
}

impl Observed {
    /// Whether the spec has a value for `key`.
    pub(super) fn has_key(&self, key: &str) -> bool {
        let (keys, key) = (self.keys.as_ref().ok(), ConfigKey::parse(key).ok());
        keys.zip(key).is_some_and(|(keys, key)| keys.contains(&key))
    }
}

/// Where the last edit stands.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum EditState {
    /// Another object must change first: reason and message.
    Wait(&'static str, String),
    /// Somebody must change this object: reason and message.
    Stall(&'static str, String),
    /// The live values equal the spec.
    Live,
    /// It was live, and these keys have changed since.
    Drifted(Vec<String>),
    /// It would prune these keys, which another `ConfigSet` lists.
    PruneConflict(Vec<String>),
    /// Its request is to be created.
    NeedsRequest,
    /// Its request exists.
    Requested,
    /// Its request has ended unpublished, and is gone.
    RequestDeleted,
}

/// A `PublishRequest` object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestRef {
    pub(super) name: String,
    pub(super) uid: String,
}

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Plan {
    pub(super) edit_state: EditState,
    /// Open requests that are no longer needed.
    pub(super) withdraw: BTreeSet<RequestRef>,
    /// Finished requests beyond those that are kept.
    pub(super) delete: Vec<RequestRef>,
}

/// The state of a request; empty until the cluster has it.
pub(super) fn request_state(request: &PublishRequest) -> &str {
    let status = request.status.as_ref();
    status.and_then(|status| status.state.as_deref()).unwrap_or_default()
}

/// Whether nothing more can happen to a request.
pub(super) fn is_final(request: &PublishRequest) -> bool {
    !matches!(request_state(request), "" | "PendingReview" | "Approved")
}

/// The keys that a published request has changed.
pub(super) fn changed_keys(request: &PublishRequest) -> Vec<String> {
    match request.status.as_ref().and_then(|status| status.base_versions.as_ref()) {
        Some(changed) => changed.keys().cloned().collect(),
        None if find_condition(request, "Ready").is_some_and(|ready| ready.reason == "AlreadyPublished") => Vec::new(),
        None => request.spec.keys().map(str::to_owned).collect(),
    }
}

/// One condition of a request.
pub(super) fn find_condition<'a>(request: &'a PublishRequest, type_: &str) -> Option<&'a Condition> {
    let mut conditions = request.status.iter().flat_map(|status| &status.conditions);
    conditions.find(|condition| condition.type_ == type_)
}
