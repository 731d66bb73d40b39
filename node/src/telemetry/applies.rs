//! Records when each log entry was applied on this node. The store reports the timings, and the write path looks them
//! up to measure commit latency and emit trace spans.

use std::sync::Arc;
use std::time::Instant;

use confman_core::apply::Transition;
use confman_core::audit::AuditEvent;
use confman_core::state::Change;
use confman_store::ApplyEvent;
use parking_lot::Mutex;

use super::metrics::{Metrics, command_name};
use super::spans::Span;

/// Number of entry timings kept; equal to the maximum number of writes waiting to commit.
const CAPACITY: usize = 4096;

#[derive(Clone, Copy, Debug)]
struct EntryTiming {
    index: u64,
    started: Instant,
    /// When the entry was written and became visible. Before that write, holds the time at which its state transition
    /// was computed.
    ended: Instant,
    /// Number of audit events that the entry produced.
    events: u32,
}

/// Apply timings of the most recent log entries. Cheap to clone.
#[derive(Clone, Default)]
pub struct ApplyTimings {
    state: Arc<Mutex<State>>,
    metrics: Metrics,
}

#[derive(Default)]
struct State {
    /// Ring buffer keyed by log index modulo `CAPACITY`.
    timings: Vec<Option<EntryTiming>>,
    /// Indexes of the entries that have been evaluated but not yet written.
    unwritten: Vec<u64>,
}

fn ring_index(index: u64) -> usize {
    usize::try_from(index % CAPACITY as u64).unwrap_or(0)
}

impl ApplyTimings {
    pub fn new(metrics: Metrics) -> Self {
        Self {
            state: Arc::default(),
            metrics,
        }
    }

    pub fn observe(&self, step: ApplyEvent<'_>) {
        let now = Instant::now();
        match step {
            ApplyEvent::Decided {
                position,
                command,
                applied,
                started,
            } => {
                self.metrics
                    .record_apply(command_name(command), now.duration_since(started));
                self.metrics.record_changes(&applied.changes);
                let events = self.record_audit_events(applied);
                self.state.lock().insert(EntryTiming {
                    index: position.index,
                    started,
                    ended: now,
                    events,
                });
            }
            ApplyEvent::Written { started } => {
                self.metrics.record_apply_batch(now.duration_since(started));
                self.state.lock().mark_written(now);
            }
        }
    }

    /// Updates the audit event metric, and returns the number of events in `transition`.
    fn record_audit_events(&self, transition: &Transition) -> u32 {
        let mut count = 0;
        for change in &transition.changes {
            if let Change::AppendAudit(event) = change {
                self.metrics.record_audit_event(event.action);
                count += 1;
            }
        }
        count
    }

    /// Records the commit latency of entry `index`, proposed at `proposed_at`, and emits its spans under `parent`.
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
            let ids: Vec<_> = (0..timing.events)
                .map(|seq| AuditEvent::format_id(index, seq))
                .collect();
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
        self.timings[ring_index(timing.index)] = Some(timing);
        self.unwritten.push(timing.index);
    }

    fn mark_written(&mut self, now: Instant) {
        for index in std::mem::take(&mut self.unwritten) {
            if let Some(timing) = &mut self.timings[ring_index(index)] {
                timing.ended = now;
            }
        }
    }

    fn find(&self, index: u64) -> Option<EntryTiming> {
        let timing = self.timings.get(ring_index(index)).copied().flatten();
        timing.filter(|timing| timing.index == index)
    }
}
