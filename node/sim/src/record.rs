//! What happened in a run: the events that the invariants look at, a hash of all of them, and how often each thing happened.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use openraft::EntryPayload;
use parking_lot::Mutex;

use crate::invariants::{FinalState, Invariant, Violation, all_invariants};
#[doc(hidden)]
pub use crate::model::{AppliedEntry, Event};
use crate::model::{Entry, NodeId};
use crate::runtime;

/// The record of a run; clones are the same one.
#[derive(Clone)]
pub struct Record {
    inner: Arc<Mutex<Inner>>,
}

#[derive(Default)]
struct Inner {
    invariants: Vec<Box<dyn Invariant>>,
    violations: Vec<Violation>,
    counts: BTreeMap<&'static str, u64>,
    faults: Vec<String>,
    trace: DefaultHasher,
    print_events: bool,
    log: BTreeMap<u64, Entry>,
}

impl Record {
    /// An empty one; `prints` every event to the standard error if that is wanted.
    pub fn new(print_events: bool) -> Self {
        let inner = Inner {
            invariants: all_invariants(),
            print_events,
            ..Inner::default()
        };
        Self {
            inner: Arc::new(Mutex::new(inner)),
        }
    }

    /// Adds `event` and lets every invariant look at it.
    pub fn add(&self, event: Event) {
        let at = runtime::now().since_start();
        self.inner.lock().add(at, event);
    }

    /// Counts one more `what`.
    pub fn count(&self, name: &'static str) {
        self.count_many(name, 1);
    }

    /// Counts `more` of `what`.
    pub fn count_many(&self, name: &'static str, amount: u64) {
        *self.inner.lock().counts.entry(name).or_default() += amount;
    }

    /// The entries that were applied anywhere, in order.
    pub fn log(&self) -> Vec<Entry> {
        self.inner.lock().log.values().cloned().collect()
    }

    /// Whether a committed membership ever had `id`.
    pub fn was_member(&self, id: NodeId) -> bool {
        let has_it = |entry: &Entry| matches!(&entry.payload, EntryPayload::Membership(membership) if membership.get_node(&id).is_some());
        self.inner.lock().log.values().any(has_it)
    }

    /// The last index that was applied anywhere.
    pub fn last_index(&self) -> u64 {
        self.inner.lock().log.last_key_value().map_or(0, |(index, _)| *index)
    }

    /// Lets every invariant look at the end.
    pub fn check_final_state(&self, final_state: &FinalState) {
        let at = runtime::now().since_start();
        let mut inner = self.inner.lock();
        let mut invariants = std::mem::take(&mut inner.invariants);
        for invariant in &mut invariants {
            if let Err(detail) = invariant.at_end(final_state) {
                inner.add_violation(invariant.name(), at, detail);
            }
        }
        inner.invariants = invariants;
    }

    /// What was violated, the first of each invariant.
    pub fn violations(&self) -> Vec<Violation> {
        self.inner.lock().violations.clone()
    }

    /// How often each thing happened.
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.inner.lock().counts.clone()
    }

    /// The faults in order.
    pub fn faults(&self) -> Vec<String> {
        self.inner.lock().faults.clone()
    }

    /// The hash of every event and its time.
    pub fn trace(&self) -> u64 {
        self.inner.lock().trace.finish()
    }
}

impl Inner {
    fn add(&mut self, at: Duration, event: Event) {
        let mut line = String::new();
        // Writing to a text never fails.
        let _ = write!(line, "{:>9.4} {}", at.as_secs_f64(), event.trace_line());
        self.trace.write(line.as_bytes());
        if self.print_events {
            eprintln!("{line}");
        }
        let mut invariants = std::mem::take(&mut self.invariants);
        for invariant in &mut invariants {
            if let Err(detail) = invariant.see(&event) {
                self.add_violation(invariant.name(), at, detail);
            }
        }
        self.invariants = invariants;
        match event {
            Event::Fault(_) => self.faults.push(line),
            Event::Applied { member: _, applied } => {
                self.log.entry(applied.entry.log_id.index).or_insert(applied.entry);
            }
            Event::Leads { .. }
            | Event::Promised { .. }
            | Event::Installed { .. }
            | Event::Acknowledged { .. }
            | Event::ReadBegan { .. }
            | Event::ReadEnded { .. }
            | Event::Stopped { .. }
            | Event::Stuck(_) => {}
        }
    }

    fn add_violation(&mut self, invariant: &'static str, at: Duration, detail: String) {
        if self.violations.iter().all(|violation| violation.invariant != invariant) {
            self.violations.push(Violation { invariant, at, detail });
        }
    }
}
