//! Checks undos. An undo must be the exact inverse of a request that was approved with an undo window: complete, at
//! most once, within the window, and with no newer version of its keys. The operator has up to seven days, unless the
//! request's rollout has succeeded.
//!
//! An expiring request needs no window: the nodes undo it at or after its end, and a person may do so earlier. That undo
//! leaves out the keys that have a newer version.
//!
//! With `restsOn`, versions whose change has ended do not count, and a temporary value that has not ended returns. Without
//! it, no undo restores a temporary value. With `undoes`, a later temporary value stays, and the undo repeats it.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::event::{Event, NODES, OPERATOR, Workflow};
use super::terms::Terms;
use super::versions::Versions;

const LONGEST_WINDOW: SignedDuration = SignedDuration::from_hours(7 * 24);

/// A published request with an undo window or an expiry.
struct UndoableRequest {
    terms: Terms,
    digest: String,
    namespace: String,
    published_at: Option<Timestamp>,
    /// Whether it has passed the rollout of its own namespace, and has not failed since.
    has_succeeded: bool,
    /// The keys that are not restored yet.
    keys: BTreeMap<String, PublishedKey>,
}

struct PublishedKey {
    version: u64,
    is_deletion: bool,
}

impl PublishedKey {
    fn is_latest(&self, undo: &Event, key: &str, versions: &Versions) -> bool {
        if let Some(undone) = undo.change.undoes {
            return undone == self.version && versions.undoes_permanent_layer(undo, key) != Some(false);
        }
        let last = undo.change.new_version.unwrap_or(0).saturating_sub(1);
        if undo.change.rests_on.is_none() {
            return last == self.version;
        }
        let top = versions.layer(&undo.namespace, key, last);
        top.is_none_or(|top| top == self.version)
    }

    fn is_restored_by(&self, undo: &Event, key: &str, versions: &Versions) -> bool {
        if undo.change.undoes.is_some() {
            return versions.repeats_temporary_layer(undo, key) != Some(false);
        }
        if undo.change.rests_on.is_some() {
            return versions.restores_next_layer(undo, key, self.version) != Some(false);
        }
        let before = versions.permanent(&undo.namespace, key, self.version.saturating_sub(1));
        before.is_none_or(|before| before.digest == undo.change.new_digest)
    }
}

impl UndoableRequest {
    /// The end of its temporary values, or else of its undo window.
    fn end(&self) -> Option<Timestamp> {
        let period = self.terms.expires_after.or(self.terms.undo_window)?;
        self.published_at?.checked_add(period).ok()
    }

    fn allows_late_undo(&self, undo: &Event) -> bool {
        let times = undo.time().zip(self.published_at);
        let is_in_time = times.is_some_and(|(time, published)| time.duration_since(published) < LONGEST_WINDOW);
        undo.principal == OPERATOR && !self.has_succeeded && is_in_time
    }

    fn note_outcome(&mut self, event: &Event) {
        let comment = event.comment.as_deref().filter(|_| event.principal == NODES);
        match comment.and_then(|comment| comment.split_once(':')) {
            Some(("rollout succeeded", _)) if event.namespace == self.namespace => self.has_succeeded = true,
            Some(("rollout failed" | "rollout aborted" | "rollout untested", _)) => self.has_succeeded = false,
            Some(_) | None => {}
        }
    }

    fn forget_replaced_keys(&mut self, versions: &Versions) {
        let namespace = &self.namespace;
        self.keys.retain(|key, written| {
            let last = versions.last(namespace, key);
            versions.layer(namespace, key, last) == Some(written.version)
        });
    }
}

#[derive(Default)]
pub(super) struct UndoTracker {
    published: BTreeMap<String, UndoableRequest>,
    /// The request ID and log index of the undo that the last event belonged to.
    in_progress: Option<(String, u64)>,
}

impl UndoTracker {
    pub(super) fn is_undo(event: &Event) -> bool {
        event.action == "config.rolled-back" && event.workflow.is_some()
    }

    pub(super) fn on_published(&mut self, event: &Event, workflow: &Workflow) {
        let terms = workflow
            .terms
            .as_ref()
            .filter(|terms| terms.undo_window.or(terms.expires_after).is_some());
        let (Some(terms), Some(key)) = (terms, &event.key) else {
            return;
        };
        let published = self
            .published
            .entry(workflow.request_id.clone())
            .or_insert_with(|| UndoableRequest {
                terms: terms.clone(),
                digest: workflow.digest.clone(),
                namespace: event.namespace.clone(),
                published_at: event.time(),
                has_succeeded: false,
                keys: BTreeMap::new(),
            });
        let written = PublishedKey {
            version: event.change.new_version.unwrap_or(0),
            is_deletion: event.change.new_digest.is_none(),
        };
        published.keys.insert(key.clone(), written);
    }

    /// Notes the outcome of a rollout, and checks the comment with which the nodes close a temporary change that has
    /// nothing left to restore.
    pub(super) fn on_commented(
        &mut self,
        event: &Event,
        workflow: &Workflow,
        versions: &Versions,
        violations: &mut Vec<String>,
    ) {
        let id = &workflow.request_id;
        let Some(published) = self.published.get_mut(id) else {
            return;
        };
        published.note_outcome(event);
        if !event.closes_temporary_change() {
            return;
        }
        published.forget_replaced_keys(versions);
        // A temporary deletion also ends with the deletion of its namespace.
        if published.keys.values().any(|it| !it.is_deletion) {
            violations.push(format!("closes request {id} while its temporary values are live"));
        }
        if event.closes_expired_request() && event.time() < published.end() {
            violations.push(format!("closes request {id} before it expires"));
        }
        published.keys.clear();
    }

    /// What was published at a later time counts as published at the reset.
    pub(super) fn on_time_reset(&mut self, event: &Event) {
        for request in self.published.values_mut() {
            request.published_at = request.published_at.min(event.time());
        }
    }

    /// Forgets the undo in progress, because it may continue in hidden events.
    pub(super) fn on_hidden_event(&mut self) {
        self.in_progress = None;
    }

    pub(super) fn unfinished_request(&self) -> Option<&str> {
        let (id, _) = self.in_progress.as_ref()?;
        let published = self.published.get(id)?;
        (!published.keys.is_empty()).then_some(id.as_str())
    }

    /// Must run before the other rules see the event.
    pub(super) fn check_complete(&mut self, event: &Event, violations: &mut Vec<String>) {
        let in_same_entry = matches!(self.in_progress, Some((_, index)) if index == event.position.index);
        if !(Self::is_undo(event) && in_same_entry) {
            if let Some(id) = self.unfinished_request() {
                violations.push(format!("follows only a part of the undo of request {id}"));
            }
            self.in_progress = None;
        }
    }

    /// Returns `false` if no matching publication has been seen.
    pub(super) fn on_restored(
        &mut self,
        event: &Event,
        workflow: &Workflow,
        versions: &Versions,
        violations: &mut Vec<String>,
    ) -> bool {
        let id = &workflow.request_id;
        let Some(published) = self.published.get_mut(id) else {
            return false;
        };
        let Some((key, written)) = event.key.as_ref().and_then(|key| published.keys.remove_entry(key)) else {
            return false;
        };
        self.in_progress = Some((id.clone(), event.position.index));
        let expires = published.terms.expires_after.is_some();
        if expires {
            published.forget_replaced_keys(versions);
        }
        let is_before_end = event.time().zip(published.end()).is_some_and(|(time, end)| time < end);
        let rules = [
            (
                published.digest == workflow.digest && published.namespace == event.namespace,
                "under another digest or namespace",
            ),
            (
                expires || is_before_end || published.allows_late_undo(event),
                "after its undo window",
            ),
            (
                event.principal != NODES || (expires && !is_before_end),
                "by the nodes, before it expires",
            ),
            (
                written.is_latest(event, &key, versions),
                "after a later version of the key",
            ),
            (
                written.is_restored_by(event, &key, versions),
                "with another value than the one it replaced",
            ),
            (
                event.principal != OPERATOR || published.terms.auto_undo,
                "by the operator, without autoUndo",
            ),
        ];
        let broken = rules.into_iter().filter(|(is_met, _)| !is_met);
        violations.extend(broken.map(|(_, how)| format!("undoes request {id} {how}")));
        true
    }
}
