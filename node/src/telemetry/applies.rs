//! When entries were applied here: the store says it while it applies, and whoever proposed an entry asks for it, to know
//! how long the commit took and to draw its spans.

use std::sync::Arc;
use std::time::Instant;

use confman_core::apply::Transition;
use confman_core::audit::AuditEvent;
use confman_core::state::Change;
use confman_store::ApplyStep;
use parking_lot::Mutex;

use super::metrics::{Metrics, command_name};
use super::spans::Span;
pub use crate::compat::telemetry_applies::*;

/// How many entries are remembered: as many as can wait for their commit at once.
const CAPACITY: usize = 4096;

/// When one entry was applied.
#[derive(Clone, Copy, Debug)]
struct EntryTiming {
    index: u64,
    started: Instant,
    /// When it was written and visible; until then when the rules had decided.
    ended: Instant,
    /// Audit events that it made.
    events: u32,
}

/// The newest entries that were applied here. Cheap to clone.
#[derive(Clone, Default)]
pub struct ApplyTimings {
    state: Arc<Mutex<State>>,
    metrics: Metrics,
}

#[derive(Default)]
struct State {
    /// A ring by index.
    timings: Vec<Option<EntryTiming>>,
    /// Entries that are decided and not written.
    unwritten: Vec<u64>,
}

fn slot(index: u64) -> usize {
    usize::try_from(index % CAPACITY as u64).unwrap_or(0)
}

impl ApplyTimings {
    /// Nothing is remembered yet; what is seen is counted in `metrics`.
    pub fn new(metrics: Metrics) -> Self {
        Self {
            state: Arc::default(),
            metrics,
        }
    }

    /// For the store's observer.
    pub fn observe(&self, step: ApplyStep<'_>) {
        let now = Instant::now();
        match step {
            ApplyStep::Decided {
                position,
                command,
                applied,
                started,
            } => {
                self.metrics
                    .record_apply(command_name(command), now.duration_since(started));
                let events = self.count_events(applied);
                self.state.lock().insert(EntryTiming {
                    index: position.index,
                    started,
                    ended: now,
                    events,
                });
            }
            ApplyStep::Written { started } => {
                self.metrics.record_apply_batch(now.duration_since(started));
                self.state.lock().mark_written(now);
            }
        }
    }

    fn count_events(&self, transition: &Transition) -> u32 {
        let mut count = 0;
        for change in &transition.changes {
            if let Change::AppendAudit(event) = change {
                self.metrics.record_audit_event(event.action);
                count += 1;
            }
        }
        count
    }

    /// The entry `index` was offered at `offered` and has been answered: draws its spans below `parent`.
    pub(crate) fn record_completion(&self, index: u64, proposed_at: Instant, parent: &Span) {
        let Some(timing) = self.state.lock().find(index) else {
            return;
        };
        self.metrics
            .record_commit(timing.started.saturating_duration_since(proposed_at));
        if parent.is_recording() {
            let position = ("confman.raft.index", index.to_string());
            parent.record_child(
                "log append and commit",
                proposed_at,
                timing.started,
                vec![position.clone()],
            );
            let ids: Vec<_> = (0..timing.events).map(|seq| AuditEvent::id_of(index, seq)).collect();
            let mut attributes = vec![position];
            if !ids.is_empty() {
                attributes.push(("confman.audit.event_id", ids.join(",")));
            }
            parent.record_child("apply", timing.started, timing.ended, attributes);
        }
    }
}

impl State {
    fn insert(&mut self, timing: EntryTiming) {
        self.timings.resize(CAPACITY, None);
        self.timings[slot(timing.index)] = Some(timing);
        self.unwritten.push(timing.index);
    }

    fn mark_written(&mut self, now: Instant) {
        for index in std::mem::take(&mut self.unwritten) {
            if let Some(timing) = &mut self.timings[slot(index)] {
                timing.ended = now;
            }
        }
    }

    fn find(&self, index: u64) -> Option<EntryTiming> {
        let timing = self.timings.get(slot(index)).copied().flatten();
        timing.filter(|timing| timing.index == index)
    }
}
