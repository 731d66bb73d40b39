//! Checks undos. An undo must be the exact inverse of a request that was approved with an undo window: complete, at
//! most once, within the window, and with no newer version of its keys.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::event::{Event, Workflow};
use super::terms::Terms;

const OPERATOR: &str = "user:system:confman-courier";

/// A published request with an undo window.
struct UndoableRequest {
    terms: Terms,
    digest: String,
    namespace: String,
    published_at: Option<Timestamp>,
    /// For each key that is not restored yet: the published version, and the digest of the previous value.
    keys: BTreeMap<String, (Option<u64>, Option<String>)>,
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
        let terms = workflow.terms.as_ref().filter(|terms| terms.undo_window.is_some());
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
                keys: BTreeMap::new(),
            });
        let change = &event.change;
        published
            .keys
            .insert(key.clone(), (change.new_version, change.previous_digest.clone()));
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
    pub(super) fn on_restored(&mut self, event: &Event, workflow: &Workflow, violations: &mut Vec<String>) -> bool {
        let id = &workflow.request_id;
        let Some(published) = self.published.get_mut(id) else {
            return false;
        };
        let Some((version, before)) = event.key.as_ref().and_then(|key| published.keys.remove(key)) else {
            return false;
        };
        self.in_progress = Some((id.clone(), event.position.index));
        let end = published.published_at.zip(published.terms.undo_window);
        let end = end.and_then(|(at, window)| at.checked_add(window).ok());
        let rules = [
            (
                published.digest == workflow.digest && published.namespace == event.namespace,
                "under another digest or namespace",
            ),
            (
                event.time().zip(end).is_some_and(|(time, end)| time < end),
                "after its undo window",
            ),
            (
                event.change.new_version == version.map(|version| version + 1),
                "after a later version of the key",
            ),
            (
                event.change.new_digest == before,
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
