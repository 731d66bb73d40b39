//! A hook that observes the state machine as it applies entries, for metrics and traces. It cannot change the state.

use std::sync::OnceLock;
use std::time::Instant;

use confman_core::apply::Transition;
use confman_core::ids::LogPosition;
use confman_core::proposal::Command;

/// An event that the state machine reports to its observer.
#[derive(Clone, Copy, Debug)]
pub enum ApplyEvent<'a> {
    /// `confman_core::apply` has evaluated one command. The command's changes are not written yet.
    Decided {
        position: LogPosition,
        command: &'a Command,
        /// The command's result and state changes.
        applied: &'a Transition,
        started: Instant,
    },
    /// All commands evaluated since the previous batch are written and visible. No proposer has been notified yet.
    Written {
        /// When the state machine started to apply the batch's first entry.
        started: Instant,
    },
}

/// A callback that runs on the applying thread, so it must be quick and must not block.
pub type ApplyObserver = Box<dyn Fn(ApplyEvent<'_>) + Send + Sync>;

/// Holds the state machine's observer, which can be set only once.
#[derive(Default)]
pub(crate) struct ObserverSlot(OnceLock<ApplyObserver>);

impl ObserverSlot {
    pub(crate) fn set(&self, observer: ApplyObserver) {
        // Ignore the error: an observer is already set, and the first one is kept.
        drop(self.0.set(observer));
    }

    pub(crate) fn notify(&self, event: ApplyEvent<'_>) {
        if let Some(observer) = self.0.get() {
            observer(event);
        }
    }
}
