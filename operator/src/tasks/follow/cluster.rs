//! The changes of one cluster, as its nodes tell them: wakes what they are about, and tells who asked over HTTP.

use std::sync::Arc;
use std::time::Duration;

use confman_api::client::{ClientError, Watch, WatchEvent};
use confman_api::ids::RequestId;
use confman_api::watch::{AuditAction, ChangeView};
use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;
use tokio::time::{Instant, timeout_at};

use super::changes::Changes;
use super::triggers::Bells;
use crate::error::with_causes;
use crate::names::Names;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::{Happened, Shared};
use crate::runtime::reach::{self, Reach};
use crate::uid_map::Forget as _;

/// Changes that follow each other this closely wake once.
const GATHER: Duration = Duration::from_millis(200);
/// Pause after each waking, so that a storm of changes is no storm of reconciles.
const REST: Duration = Duration::from_millis(800);
/// Events between two wakings; the numbers in status tell of the others.
const MOST_TOLD: usize = 20;
/// A stream is opened anew after this, with the credential that is valid then.
const LONGEST: Duration = Duration::from_mins(10);
/// Pause before a cluster is tried again that is not ready.
const AGAIN: Duration = Duration::from_secs(5);

/// A cluster, as namespaces refer to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FollowedCluster {
    /// Where its object is.
    pub(super) names: Names,
    /// Its identity: another one under this name is another cluster.
    pub(super) id: String,
}

/// Follows it for ever.
pub(super) async fn follow(cluster: &FollowedCluster, bells: &Bells, context: &Shared) {
    let mut last_id = None;
    loop {
        let reached = reach::cluster(context, &cluster.names).await;
        if let Ok(Reach::Ready(courier, id)) = reached
            && id == cluster.id
        {
            let mut stream = Stream {
                cluster,
                watch: courier.watch(last_id.take()),
                bells,
                context,
            };
            if let Err(error) = stream.listen().await {
                let (cluster, error) = (&cluster.names.cluster, with_causes(&error));
                tracing::warn!(
                    cluster,
                    error,
                    "cannot watch the cluster; its changes are seen with a delay"
                );
                tokio::time::sleep(AGAIN).await;
            }
            last_id = stream.watch.last_id().map(str::to_owned);
        } else {
            tokio::time::sleep(AGAIN).await;
        }
    }
}

struct Stream<'a> {
    cluster: &'a FollowedCluster,
    watch: Watch,
    bells: &'a Bells,
    context: &'a Shared,
}

impl Stream<'_> {
    /// Listens until it is time for a new credential.
    async fn listen(&mut self) -> Result<(), ClientError> {
        let end = Instant::now() + LONGEST;
        let (mut changes, mut due, mut told) = (Changes::default(), end, 0);
        loop {
            // Looked at first: a stream that never pauses must not keep anybody asleep.
            if !changes.is_empty() && due <= Instant::now() {
                self.ring(&std::mem::take(&mut changes));
                (due, told) = (end, 0);
                tokio::time::sleep(REST).await;
            }
            match timeout_at(due, self.watch.next()).await {
                Ok(Ok(WatchEvent::Change(_, change))) => {
                    if changes.is_empty() {
                        due = Instant::now() + GATHER;
                    }
                    changes.add(&change);
                    if told < MOST_TOLD {
                        told += usize::from(self.tell(&change).await);
                    }
                }
                Ok(Ok(WatchEvent::Ready(_) | WatchEvent::Reset(_))) => self.trigger_all(),
                Ok(Err(error)) => return Err(error),
                Err(_) if changes.is_empty() => return Ok(()),
                Err(_) => {}
            }
        }
    }

    /// Reconciles every object that a change from before the stream opened may have affected.
    fn trigger_all(&self) {
        let known = &self.context.known;
        let namespaces = known.namespaces.state_filter(|object| self.is_in_cluster(object));
        self.bells.for_namespaces(&namespaces);
        self.ring_sets(&namespaces);
        let now = jiff::Timestamp::now();
        let can_change = |request: &RequestSummary| {
            (!request.is_final() || request.is_undoable(now)) && self.is_for(request, |_| true)
        };
        for request in known.requests.state_filter(can_change) {
            let reference = ObjectRef::from_obj(request.as_ref());
            let _ = self.bells.requests.unbounded_send(reference);
        }
    }

    /// Has the `ConfigSet`s of `namespaces` compared with the live values.
    fn ring_sets(&self, namespaces: &[Arc<ConfigNamespace>]) {
        for set in self.context.known.sets.state() {
            let mut namespaces = namespaces.iter();
            if namespaces.any(|object| set.is_for(object.metadata.namespace.as_ref(), &object.name_any())) {
                let _ = self.bells.sets.unbounded_send(ObjectRef::from_obj(set.as_ref()));
            }
        }
    }

    fn ring(&self, changes: &Changes) {
        let has_new_values = |object: &ConfigNamespace| {
            self.is_in_cluster(object) && changes.changed("").any(|path| path.as_str() == object.spec.path)
        };
        self.ring_sets(&self.context.known.namespaces.state_filter(has_new_values));
        let concerned = |object: &ConfigNamespace| self.is_in_cluster(object) && changes.concern(object);
        self.bells
            .for_namespaces(&self.context.known.namespaces.state_filter(concerned));
        // Those for a key that has another value now are outdated: whoever is asked to review them must read so.
        let concerned = |seen: &RequestSummary| {
            let has_moved = changes.moved(seen.metadata.uid.as_deref());
            if seen.is_final() {
                // A new workflow.maxUndoWindow moves the end of its undo window.
                return seen.undo_until().is_some()
                    && (has_moved || self.is_for(seen, |path| changes.alter_rules(path)));
            }
            has_moved
                || self.is_for(seen, |path| {
                    changes.alter_rules(path) || changes.alter_value(&seen.spec.key, path)
                })
        };
        for seen in self.context.known.requests.state_filter(concerned) {
            if self.is_for(&seen, |path| changes.alter_rules(path)) {
                // A review that was refused under the old rules may count now.
                self.context.answers.known.forget(&seen.uid().unwrap_or_default());
            }
            let _ = self.bells.requests.unbounded_send(ObjectRef::from_obj(seen.as_ref()));
        }
    }

    /// Whether a request is for a namespace of this cluster whose path `matches`.
    fn is_for(&self, seen: &RequestSummary, matches: impl FnOnce(&str) -> bool) -> bool {
        let name = ObjectRef::new(&seen.spec.namespace_ref.name).within(&seen.namespace().unwrap_or_default());
        let object = self.context.known.namespaces.get(&name);
        object.is_some_and(|object| self.is_in_cluster(&object) && matches(&object.spec.path))
    }

    fn is_in_cluster(&self, object: &ConfigNamespace) -> bool {
        Names::referred_to_by(object) == self.cluster.names
    }

    /// Tells on the namespace what people do over HTTP: there is no object that would show it. True if it did.
    async fn tell(&self, change: &ChangeView) -> bool {
        let Some(happened) = happened(change) else {
            return false;
        };
        let is_shown =
            |object: &ConfigNamespace| self.is_in_cluster(object) && object.spec.path == change.namespace.as_str();
        let namespace = self.context.known.namespaces.find(is_shown);
        if let Some(namespace) = &namespace {
            self.context.tell(namespace.as_ref(), happened).await;
        }
        namespace.is_some()
    }
}

/// What an Event says of `change`; none for what an object shows, or nobody asked for.
fn happened(change: &ChangeView) -> Option<Happened> {
    let actor = change.actor.as_ref()?;
    let (reason, verb) = match change.action {
        AuditAction::RequestSubmitted => ("RequestSubmitted", "asked for"),
        AuditAction::RequestApproved => ("RequestApproved", "approved"),
        AuditAction::RequestRejected => ("RequestRejected", "rejected"),
        AuditAction::RequestWithdrawn => ("RequestWithdrawn", "withdrew"),
        AuditAction::RequestSuperseded => ("RequestSuperseded", "came too late with"),
        AuditAction::ConfigPublished => ("RequestPublished", "published"),
        AuditAction::ConfigUnreviewed => ("WrittenWithoutReview", "wrote without review"),
        AuditAction::ConfigRolledBack => ("RolledBack", "rolled back"),
        AuditAction::ClusterInitialised
        | AuditAction::ClusterRecovered
        | AuditAction::StampKeyRegistered
        | AuditAction::NamespaceCreated
        | AuditAction::NamespaceUpdated
        | AuditAction::NamespaceReleased
        | AuditAction::NamespaceDeleted
        | AuditAction::EntryDescribed
        | AuditAction::SchemaStored
        | AuditAction::IdentityUpdated
        | AuditAction::ClusterGoverned
        | AuditAction::ApiKeyIssued
        | AuditAction::ApiKeyRevoked
        | AuditAction::DraftUpdated
        | AuditAction::DraftDeleted
        | AuditAction::RotationDue => return None,
    };
    let by = match &change.request {
        Some(request) if is_made_by_nodes(&request.id) => format!(" (publish request {})", request.id),
        Some(_) => return None,
        None => String::new(),
    };
    let what = match &change.key {
        Some(key) => format!("a change of {key}"),
        None => "a change of governance".to_owned(),
    };
    Some(Happened {
        is_warning: change.action == AuditAction::ConfigUnreviewed,
        reason: reason.to_owned(),
        action: format!("{verb} {what}{by} as {actor}"),
        note: format!("{actor} {verb} {what}{by}"),
    })
}

/// Requests without an object are named by the nodes; the others by the UID of their object.
fn is_made_by_nodes(id: &RequestId) -> bool {
    id.as_str().starts_with("pr-")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_what_no_object_shows_is_told_with_its_actor() {
        let note = |action: &str, request: Option<&str>| {
            let request = request.map(|id| json!({"id": id, "state": "PendingReview"}));
            let change = json!({"action": action, "namespace": "/apps", "key": "colour", "request": request,
                "time": "2026-01-01T00:00:00.000Z", "actor": "user:ada"});
            happened(&serde_json::from_value(change).expect("a change")).map(|happened| happened.note)
        };
        let asked = "user:ada asked for a change of colour (publish request pr-7)";
        assert_eq!(note("request.submitted", Some("pr-7")).as_deref(), Some(asked));
        assert_eq!(
            note("request.submitted", Some("0b1f6c1e-5a55-4f0c-9a3e-2d8f1c7d9b10")),
            None
        );
        let wrote = "user:ada wrote without review a change of colour";
        assert_eq!(note("config.unreviewed", None).as_deref(), Some(wrote));
        assert_eq!(note("draft.updated", None), None);
    }
}
