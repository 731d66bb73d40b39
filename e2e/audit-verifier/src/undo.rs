//! An undo is the exact inverse of a request that was approved with an undo window: whole, once, in time, and with no
//! version of its keys in between.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::event::{Event, Workflow};
use super::terms::Terms;

const OPERATOR: &str = "user:system:confman-courier";

/// A published request with an undo window.
struct Published {
    terms: Terms,
    digest: String,
    namespace: String,
    at: Option<Timestamp>,
    /// By key, until it is restored: the version that it published, and the digest of the value before.
    keys: BTreeMap<String, (Option<u64>, Option<String>)>,
}

/// The requests that may be undone.
#[derive(Default)]
pub(super) struct Undos {
    published: BTreeMap<String, Published>,
    /// The request that the last event restored a key of, and its log index.
    running: Option<(String, u64)>,
}

impl Undos {
    /// True if `event` is part of an undo.
    pub(super) fn is_undo(event: &Event) -> bool {
        event.action == "config.rolled-back" && event.workflow.is_some()
    }

    /// Takes an event that publishes a key.
    pub(super) fn published(&mut self, event: &Event, workflow: &Workflow) {
        let terms = workflow.terms.as_ref().filter(|terms| terms.undo_window.is_some());
        let (Some(terms), Some(key)) = (terms, &event.key) else {
            return;
        };
        let published = self
            .published
            .entry(workflow.request_id.clone())
            .or_insert_with(|| Published {
                terms: terms.clone(),
                digest: workflow.digest.clone(),
                namespace: event.namespace.clone(),
                at: event.time(),
                keys: BTreeMap::new(),
            });
        let change = &event.change;
        published
            .keys
            .insert(key.clone(), (change.new_version, change.previous_digest.clone()));
    }

    /// Some events are hidden, so an undo may go on unseen.
    pub(super) fn hidden(&mut self) {
        self.running = None;
    }

    /// The request whose undo the events so far end in the middle of.
    pub(super) fn unfinished(&self) -> Option<&str> {
        let (id, _) = self.running.as_ref()?;
        self.published
            .get(id)
            .filter(|left| !left.keys.is_empty())
            .map(|_| id.as_str())
    }

    /// Takes any event before the other rules do: an undo that it does not continue must be complete.
    pub(super) fn check_whole(&mut self, event: &Event, wrong: &mut Vec<String>) {
        let goes_on = Self::is_undo(event)
            && self
                .running
                .as_ref()
                .is_some_and(|(_, index)| *index == event.place.index);
        if !goes_on {
            wrong.extend(
                self.unfinished()
                    .map(|id| format!("follows only a part of the undo of request {id}")),
            );
            self.running = None;
        }
    }

    /// Takes an event that restores a key. False if its publication is not among the events so far.
    pub(super) fn restored(&mut self, event: &Event, workflow: &Workflow, wrong: &mut Vec<String>) -> bool {
        let id = &workflow.request_id;
        let Some(published) = self.published.get_mut(id) else {
            return false;
        };
        let Some((version, before)) = event.key.as_ref().and_then(|key| published.keys.remove(key)) else {
            return false;
        };
        self.running = Some((id.clone(), event.place.index));
        let end = published.at.zip(published.terms.undo_window);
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
        let broken = rules.into_iter().filter(|(holds, _)| !holds);
        wrong.extend(broken.map(|(_, how)| format!("undoes request {id} {how}")));
        true
    }
}
