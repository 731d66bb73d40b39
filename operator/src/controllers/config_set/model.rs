//! Types that the `ConfigSet` controller's steps share, and accessors for a `PublishRequest`'s status.
//!
//! An edit is one change of a set's spec. Admission stamps it in `spec.edit`, with the keys that it prunes, and it
//! becomes one `PublishRequest`. To renew an edit is to have it stamped again in its author's name, with other keys to
//! prune. Siblings are the other sets of the same `ConfigNamespace`. A supplier is a set that must publish a key before
//! this one may prune it (see `order`). A set answers for the keys that it manages and may prune (see `ownership`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_api::ids::{ConfigKey, NamespacePath, RequestId};
use confman_api::internal::{ManagedKeys, RequestState};
use confman_api::projection::CompareResponse;
use confman_crds::{ConfigSet, ConfigSetStatus, Projection, PublishRequest, PublishingOptions};
use confman_translate::FieldError;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::order::Supplier;
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::request_state;
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::conditions::is_true;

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
    /// The requests of earlier edits, newest first. Archived ones are included only when they matter.
    pub(super) earlier_requests: Vec<Arc<RequestSummary>>,
    /// The keys whose live values differ from the spec, or why the comparison failed. It includes the live keys that the
    /// set may have to prune.
    pub(super) comparison: Result<CompareResponse, Cause>,
    /// The other sets of the same `ConfigNamespace`, by name.
    pub(super) siblings: Vec<Arc<ConfigSetSummary>>,
    /// What the nodes have recorded for all sets of the namespace. `None` for a temporary set.
    pub(super) records: Option<Vec<ManagedKeys>>,
    /// The sets that have yet to publish a key that the latest edit prunes.
    pub(super) suppliers: Vec<Supplier>,
    /// The path that the `ConfigNamespace` has now, if its cluster can be reached.
    pub(super) path: Option<NamespacePath>,
    /// The cluster of the `ConfigNamespace`, if that exists.
    pub(super) cluster: Option<ClusterNames>,
    pub(super) projections: Vec<Projection>,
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

    /// Whether the nodes could not be reached.
    pub(super) fn is_unreachable(&self) -> bool {
        matches!(&self.comparison, Err(cause) if cause.reason == Reason::ClusterUnavailable)
    }

    /// Whether nothing has happened to the set since it was last reported as `Ready`.
    pub(super) fn is_at_rest(&self) -> bool {
        let is_ready = self.set.status.as_ref().is_some_and(|status| {
            status.observed_generation == self.set.metadata.generation && is_true(&status.conditions, "Ready")
        });
        let is_recovering = self.recovery.command.is_some() || self.earlier_cluster_id().is_some();
        is_ready && !is_recovering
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
    pub(super) fn changed_path(&self) -> Option<(&str, &str)> {
        let (earlier, now) = (self.published_status()?.published_path.as_deref()?, self.path.as_ref()?);
        (earlier != now.as_str()).then_some((earlier, now.as_str()))
    }

    /// The keys that the latest edit prunes.
    pub(super) fn deletes(&self) -> &[String] {
        self.set.spec.edit.as_ref().map_or(&[], |edit| &edit.deletes)
    }

    /// Those of [`Self::deletes`] that still have a value.
    pub(super) fn live_deletes(&self) -> Vec<String> {
        let differing = self.comparison.iter().flat_map(|comparison| &comparison.differing);
        let deletes: BTreeSet<_> = self.deletes().iter().map(String::as_str).collect();
        let live = differing.filter(|key| deletes.contains(key.as_str()));
        live.map(ToString::to_string).collect()
    }

    pub(super) fn edited_at(&self) -> Option<jiff::Timestamp> {
        self.set.spec.edit.as_ref()?.requested_by.time.parse().ok()
    }

    /// Whether the latest edit's request was deleted, after the status had named it.
    pub(super) fn is_request_gone(&self) -> bool {
        let reported = self.set.status.as_ref().and_then(|status| status.request.as_ref());
        let desired = self.desired_request.as_ref().and_then(|it| it.metadata.name.as_ref());
        self.current_request.is_none() && reported.is_some() && reported == desired
    }

    /// Whether the latest edit has been published, or its values were live.
    pub(super) fn was_live(&self) -> bool {
        self.published_status().is_some() || self.current_request.as_ref().is_some_and(is_published)
    }

    /// Returns the last known state of the latest edit's request. `None` until a node has accepted that request, which
    /// checks the editor's role.
    pub(super) fn request_state(&self) -> Option<&str> {
        let name = &self.desired_request.as_ref()?.metadata.name;
        let status = self.set.status.as_ref().filter(|status| status.request == *name);
        let current = self.current_request.as_ref().and_then(stored_state);
        current.or_else(|| status?.request_state.as_deref())
    }

    /// The differing keys that were written from elsewhere after the latest edit, so that its author has not seen them.
    pub(super) fn overtaken_keys(&self) -> Vec<String> {
        let (Ok(comparison), Some(edited_at)) = (&self.comparison, self.edited_at()) else {
            return Vec::new();
        };
        let is_own = |id: &RequestId| {
            let mut own = self.earlier_requests.iter().map(|request| &request.metadata);
            own.any(|metadata| metadata.uid.as_deref() == Some(id.as_str()))
        };
        // A time in the future comes from a wrong clock, and a resubmit could not get past it.
        let since_edit = edited_at.as_millisecond() + 1..=self.now.as_millisecond();
        let writes = comparison.last_writes.iter();
        let later = writes.filter(|(_, write)| since_edit.contains(&write.at.as_millis()));
        let foreign = later.filter(|(_, write)| !write.request_id.as_ref().is_some_and(is_own));
        foreign.map(|(key, _)| key.to_string()).collect()
    }

    /// Whether another set keeps `key` live for good.
    pub(super) fn is_listed_elsewhere(&self, key: &str) -> bool {
        self.siblings
            .iter()
            .any(|other| other.is_permanent() && other.lists(key))
    }

    /// Whether another set that still exists answers for `key`.
    pub(super) fn is_recorded_elsewhere(&self, key: &str) -> bool {
        let mut others = self
            .records
            .iter()
            .flatten()
            .filter(|record| self.has_sibling(&record.set));
        ConfigKey::parse(key).is_ok_and(|key| others.any(|record| record.keys.contains(&key)))
    }

    pub(super) fn is_of_deleted_set(&self, record: &ManagedKeys) -> bool {
        self.set.metadata.name.as_ref() != Some(&record.set) && !self.has_sibling(&record.set)
    }

    fn has_sibling(&self, name: &str) -> bool {
        self.siblings
            .iter()
            .any(|other| other.metadata.name.as_deref() == Some(name))
    }

    pub(super) fn has_key(&self, key: &str) -> bool {
        let (keys, key) = (self.keys.as_ref().ok(), ConfigKey::parse(key).ok());
        keys.zip(key).is_some_and(|(keys, key)| keys.contains(&key))
    }

    /// Whether both the spec and its last edit ask for values that expire or wait on standby.
    pub(super) fn is_temporary(&self) -> bool {
        let ends = |options: PublishingOptions| options.expires_after.is_some() || options.standby.is_some();
        let spec = &self.set.spec;
        ends(spec.options()) && spec.edit.as_ref().is_some_and(|edit| ends(edit.options()))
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
    /// The edit must be stamped again, to prune these keys.
    NeedsRenewal(Vec<String>),
    /// The edit would prune these keys, which another `ConfigSet` lists, and cannot be renewed.
    PruneConflict(Vec<String>),
    /// The edit prunes, and waits this much longer for the other objects of its commit.
    AwaitsCommit(Duration),
    /// The edit prunes keys that [`Observed::suppliers`] have yet to publish.
    AwaitsSuppliers,
    /// These keys were written from elsewhere while the edit waited.
    Overtaken(Vec<String>),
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
    pub(super) ownership: Ownership,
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

/// The keys of a set before this reconcile acts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Ownership {
    /// The keys that it lists, and those that it is handing over to another set.
    pub(super) kept: BTreeSet<String>,
    /// The live keys that no set lists any more.
    pub(super) dropped: BTreeSet<String>,
    /// The deleted sets that it continues, or of which nothing is left.
    pub(super) replaced_sets: Vec<String>,
    /// The live keys of the deleted sets that no set continues, by set. Only the first set of a namespace reports them.
    pub(super) abandoned: BTreeMap<String, Vec<String>>,
}
