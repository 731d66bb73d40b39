//! Tracks what unknown events may have changed. The rules would raise false alarms there, so they skip it.
//!
//! An event affects its request and its key or, if it has neither, its namespace and all below. A skipped event is as
//! unknown to the rules as the one that caused it, so it affects its own request and key in turn.

use std::collections::BTreeSet;

use super::event::Event;

#[derive(Default)]
pub(super) struct Uncertainty {
    requests: BTreeSet<String>,
    /// Only its digest ties an activation to its standby change.
    digests: BTreeSet<String>,
    keys: BTreeSet<(String, String)>,
    /// Each path ends with a slash.
    subtrees: BTreeSet<String>,
}

impl Uncertainty {
    pub(super) fn affects(&self, event: &Event) -> bool {
        if let Some(workflow) = &event.workflow
            && (self.requests.contains(&workflow.request_id) || self.digests.contains(&workflow.digest))
        {
            return true;
        }
        if let Some(key) = &event.key
            && self.keys.contains(&(event.namespace.clone(), key.clone()))
        {
            return true;
        }
        let path = subtree_of(event);
        !event.is_known || self.subtrees.iter().any(|subtree| path.starts_with(subtree.as_str()))
    }

    /// Whether the rules have skipped an earlier event of the request that `event` belongs to.
    pub(super) fn covers_request_of(&self, event: &Event) -> bool {
        let workflow = event.workflow.as_ref();
        workflow.is_some_and(|workflow| self.requests.contains(&workflow.request_id))
    }

    /// Records that the rules skip `event`, which may have `interrupted` the events of a change set or an undo.
    pub(super) fn add(&mut self, event: &Event, interrupted: Option<&str>) {
        self.requests.extend(interrupted.map(str::to_owned));
        if let Some(workflow) = &event.workflow {
            self.requests.insert(workflow.request_id.clone());
            self.digests.insert(workflow.digest.clone());
        }
        if let Some(key) = &event.key {
            self.keys.insert((event.namespace.clone(), key.clone()));
        } else if event.workflow.is_none() {
            self.subtrees.insert(subtree_of(event));
        }
    }
}

fn subtree_of(event: &Event) -> String {
    format!("{}/", event.namespace.trim_end_matches('/'))
}
