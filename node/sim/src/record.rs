//! Records a run: feeds its events to the invariants, hashes them into a trace, and counts notable occurrences.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;
use std::time::Duration;

use openraft::EntryPayload;
use parking_lot::Mutex;

use crate::invariants::{FinalState, Invariant, Violation, all_invariants};
pub use crate::model::Event;
use crate::model::{Entry, NodeId};
use crate::runtime;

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
    /// With `print_events`, every event goes to stderr.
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

    /// Records `event` and checks it against every invariant.
    pub fn add(&self, event: Event) {
        let at = runtime::now().since_start();
        self.inner.lock().add(at, event);
    }

    pub fn count(&self, name: &'static str) {
        self.count_many(name, 1);
    }

    pub fn count_many(&self, name: &'static str, amount: u64) {
        *self.inner.lock().counts.entry(name).or_default() += amount;
    }

    /// Returns every entry that any member applied, in log order.
    pub fn log(&self) -> Vec<Entry> {
        self.inner.lock().log.values().cloned().collect()
    }

    /// Returns whether `id` was ever in a committed membership.
    pub fn was_member(&self, id: NodeId) -> bool {
        let lists_member = |entry: &Entry| matches!(&entry.payload, EntryPayload::Membership(membership) if membership.get_node(&id).is_some());
        self.inner.lock().log.values().any(lists_member)
    }

    pub fn last_index(&self) -> u64 {
        self.inner.lock().log.last_key_value().map_or(0, |(index, _)| *index)
    }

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

    /// Returns the first violation of each violated invariant.
    pub fn violations(&self) -> Vec<Violation> {
        self.inner.lock().violations.clone()
    }

    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.inner.lock().counts.clone()
    }

    pub fn faults(&self) -> Vec<String> {
        self.inner.lock().faults.clone()
    }

    /// Returns a hash of all events and their times, which identifies the run.
    pub fn trace(&self) -> u64 {
        self.inner.lock().trace.finish()
    }
}

impl Inner {
    fn add(&mut self, at: Duration, event: Event) {
        let line = format!("{:>9.4} {}", at.as_secs_f64(), event.trace_line());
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
