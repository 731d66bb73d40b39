//! Types that the `ConfigSet` controller's steps share, and accessors for a `PublishRequest`'s status.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::ids::ConfigKey;
use confman_api::internal::RequestState;
use confman_api::projection::CompareResponse;
use confman_crds::{ConfigSet, ConfigSetStatus, Projection, PublishRequest, Terms};
use confman_translate::FieldError;
use confman_translate::projection::is_deployed;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::reason::{Cause, Reason};
use crate::request_state;
use crate::runtime::caches::request_summary::RequestSummary;

/// The input of the planner: a `ConfigSet`, its requests, and the comparison with the live values.
#[derive(Clone, Debug)]
pub(super) struct Observed {
    pub(super) set: ConfigSet,
    /// The keys in the spec, or why the spec is invalid.
    pub(super) keys: Result<BTreeSet<ConfigKey>, FieldError>,
    /// The desired request for the latest edit; `None` if the spec has no stamped edit.
    pub(super) desired_request: Option<PublishRequest>,
    /// The `PublishRequest` for the latest edit, if it exists.
    pub(super) current_request: Option<PublishRequest>,
    /// The request of an earlier edit that `status.request` still names.
    pub(super) previous_request: Option<PublishRequest>,
    /// The cached requests of all earlier edits, newest first.
    pub(super) earlier_requests: Vec<Arc<RequestSummary>>,
    /// The keys, listed now or published earlier by this set, whose live values differ from the spec; or why the
    /// comparison failed.
    pub(super) comparison: Result<CompareResponse, Cause>,
    /// Maps each key that another `ConfigSet` lists for the same namespace to the name of one such set.
    pub(super) keys_of_other_sets: BTreeMap<String, String>,
    /// The path that the `ConfigNamespace` has now, if its cluster can be reached.
    pub(super) path: Option<String>,
    pub(super) projections: Vec<Projection>,
    /// The keys that were published from elsewhere while `current_request` has been open.
    pub(super) outdated_keys: Vec<ConfigKey>,
    pub(super) recovery: Recovery,
    pub(super) now: jiff::Timestamp,
}

/// What tells values that a restored or recreated cluster has lost from a change that someone has made.
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    /// ID of the present cluster, if known.
    pub(super) cluster_id: Option<String>,
    /// Whether that cluster has the request of an earlier cluster's edit as published.
    pub(super) has_published_request: bool,
    /// The command to run, if the namespace has held `ConfigMap`s.
    pub(super) command: Option<String>,
}

impl Observed {
    /// Returns the set's status if that reports the last edit as published.
    pub(super) fn published_status(&self) -> Option<&ConfigSetStatus> {
        let nonce = &self.set.spec.edit.as_ref()?.requested_by.nonce;
        let status = self.set.status.as_ref();
        status.filter(|status| status.published_edit.as_ref() == Some(nonce))
    }

    /// Returns the ID of the cluster that last had the last edit, unless that is the present one.
    pub(super) fn earlier_cluster_id(&self) -> Option<&String> {
        let stamped = &self.set.spec.edit.as_ref()?.requested_by.cluster_id;
        let recorded = self
            .published_status()
            .and_then(|status| status.published_cluster_id.as_ref());
        let last = recorded.unwrap_or(stamped);
        (last != self.recovery.cluster_id.as_ref()?).then_some(last)
    }

    /// Returns the path that the last edit was published to, and the present one, if they differ.
    pub(super) fn changed_path(&self) -> Option<(&String, &String)> {
        let earlier = self.published_status()?.published_path.as_ref();
        earlier.zip(self.path.as_ref()).filter(|(earlier, now)| earlier != now)
    }

    /// Whether the set has dropped `key`, which is still live and has not moved to another set or to deploys.
    pub(super) fn is_left_live(&self, key: &str) -> bool {
        let mut differing = self.comparison.iter().flat_map(|comparison| &comparison.differing);
        !self.has_key(key)
            && !self.keys_of_other_sets.contains_key(key)
            && !is_deployed(&self.projections, key)
            && differing.any(|live| live.as_str() == key)
    }

    pub(super) fn has_key(&self, key: &str) -> bool {
        let (keys, key) = (self.keys.as_ref().ok(), ConfigKey::parse(key).ok());
        keys.zip(key).is_some_and(|(keys, key)| keys.contains(&key))
    }

    /// Whether both the spec and its last edit ask for values that expire or wait on standby.
    pub(super) fn is_temporary(&self) -> bool {
        let ends = |terms: Terms| terms.expires_after.is_some() || terms.standby.is_some();
        let spec = &self.set.spec;
        ends(spec.terms()) && spec.edit.as_ref().is_some_and(|edit| ends(edit.terms()))
    }
}

/// How far the latest edit of a `ConfigSet` has progressed.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum EditState {
    /// The set is waiting for its `ConfigNamespace` or cluster.
    Wait(Cause),
    /// The set is invalid or has no stamp, so a user must change it.
    Stall(Cause),
    /// The live values equal the spec.
    Live,
    /// The edit was published for a limited time, which is over.
    Expired,
    /// The edit was published, and these keys have changed since.
    Drifted(Vec<String>),
    /// The edit was published in an earlier cluster, and this one lacks it for these keys.
    Lost(Vec<String>),
    /// The edit was published to the first path, and the `ConfigNamespace` now has the second.
    PathChanged(String, String),
    /// The edit would prune these keys, which another `ConfigSet` lists.
    PruneConflict(Vec<String>),
    /// The edit's request must be created.
    NeedsRequest,
    /// The edit's request exists and has not been published.
    Requested,
    /// The edit's request was deleted without having been published.
    RequestDeleted,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RequestRef {
    pub(super) name: String,
    pub(super) uid: String,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Plan {
    pub(super) edit_state: EditState,
    /// Open requests that are no longer needed.
    pub(super) withdraw: BTreeSet<RequestRef>,
    /// Finished requests beyond the history limit.
    pub(super) delete: Vec<RequestRef>,
}

/// Returns `status.state` of `request` as stored, or `None` until the cluster has accepted it.
pub(super) fn stored_state(request: &PublishRequest) -> Option<&str> {
    let state = request.status.as_ref()?.state.as_deref();
    state.filter(|state| !state.is_empty())
}

pub(super) fn is_published(request: &PublishRequest) -> bool {
    request_state::is_published(stored_state(request))
}

/// Whether `request` is in a terminal state. A state that this release does not know counts as terminal, so that the
/// request is not withdrawn.
pub(super) fn is_final(request: &PublishRequest) -> bool {
    let stored = stored_state(request);
    stored.is_some() && request_state::parse(stored).is_none_or(RequestState::is_final)
}

/// Returns the keys that the published `request` changed; empty if its values were already live.
pub(super) fn changed_keys(request: &PublishRequest) -> Vec<String> {
    match request.status.as_ref().and_then(|status| status.base_versions.as_ref()) {
        Some(changed) => changed.keys().cloned().collect(),
        None if find_condition(request, "Ready").is_some_and(|ready| ready.reason == Reason::AlreadyPublished) => {
            Vec::new()
        }
        None => request.spec.keys().map(str::to_owned).collect(),
    }
}

pub(super) fn find_condition<'a>(request: &'a PublishRequest, type_: &str) -> Option<&'a Condition> {
    let mut conditions = request.status.iter().flat_map(|status| &status.conditions);
    conditions.find(|condition| condition.type_ == type_)
}
