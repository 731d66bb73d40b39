//! A hook that observes the state machine as it applies entries, for metrics and traces. It cannot change the state.

use std::sync::OnceLock;
use std::time::Instant;

use confman_core::apply::Transition;
use confman_core::ids::LogPosition;
use confman_core::proposal::Command;

#[derive(Clone, Copy, Debug)]
pub enum ApplyEvent<'a> {
    /// The rules have evaluated one command. Its changes are not written yet.
    Decided {
        position: LogPosition,
        command: &'a Command,
        applied: &'a Transition,
        started: Instant,
    },
    /// All commands evaluated since the previous batch are written and visible. No proposer has been notified yet.
    Written {
        /// When the batch's first entry started to be applied.
        started: Instant,
    },
}

/// A callback that runs on the applying thread, so it must be quick and must not block.
pub type ApplyObserver = Box<dyn Fn(ApplyEvent<'_>) + Send + Sync>;

#[derive(Default)]
pub(crate) struct ObserverSlot(OnceLock<ApplyObserver>);

impl ObserverSlot {
    pub(crate) fn set(&self, observer: ApplyObserver) {
        // If an observer is already set, it stays.
        drop(self.0.set(observer));
    }

    pub(crate) fn notify(&self, event: ApplyEvent<'_>) {
        if let Some(observer) = self.0.get() {
            observer(event);
        }
    }
}
