//! The history of a run: each client operation with its outcome and its start and end times.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// An operation on a key. Every written value is unique, so a value identifies its write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Writes the value; if a version is given, only while that version is live.
    Put(String, Option<u64>),
    /// Deletes the key; if a version is given, only while that version is live.
    Delete(Option<u64>),
    Read,
    ReadStale,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LiveVersion {
    pub version: u64,
    pub value: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The write created `version` at log index `index`.
    Written { version: u64, index: u64 },
    /// The read returned `live` (`None` if the key does not exist) as of `index`, its `Confman-Index` header.
    Seen { live: Option<LiveVersion>, index: u64 },
    /// The write's expected version is not the live one.
    Mismatch,
    /// The key to delete does not exist.
    Absent,
    /// Definitely not applied: the response says so, or the request was never sent.
    Refused(String),
    /// The operation may have been applied, may still be applied, or may never be.
    Unknown(String),
}

#[derive(Clone, Debug)]
pub(crate) struct Operation {
    pub client: usize,
    /// Index of the target node, and its start counter, which identifies the node's incarnation.
    pub node: (usize, u32),
    pub key: String,
    pub action: Action,
    /// When the request was sent, relative to the start of the history.
    pub invoked: Duration,
    /// When the client received the response or gave up.
    pub completed: Duration,
    /// Number of retries after an unknown outcome.
    pub repeats: usize,
    pub outcome: Outcome,
}

impl Action {
    pub(crate) fn is_write(&self) -> bool {
        matches!(self, Self::Put(..) | Self::Delete(_))
    }
}

impl Operation {
    pub(crate) fn value(&self) -> Option<&str> {
        match &self.action {
            Action::Put(value, _) => Some(value),
            Action::Delete(_) | Action::Read | Action::ReadStale => None,
        }
    }

    /// Whether this operation completed before `other` was invoked.
    pub(crate) fn is_before(&self, other: &Self) -> bool {
        self.completed < other.invoked
    }

    pub(crate) fn latency(&self) -> Duration {
        self.completed.saturating_sub(self.invoked)
    }

    pub(crate) fn is_unknown(&self) -> bool {
        matches!(self.outcome, Outcome::Unknown(_))
    }

    pub(crate) fn overlaps(&self, (from, to): (Duration, Duration)) -> bool {
        self.invoked <= to && self.completed >= from
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, started) = self.node;
        write!(
            formatter,
            "client {} at node {node} (start {started}), {:.3} s to {:.3} s, sent again {} times: {:?} {} -> {:?}",
            self.client,
            self.invoked.as_secs_f64(),
            self.completed.as_secs_f64(),
            self.repeats,
            self.action,
            self.key,
            self.outcome
        )
    }
}

/// Records operations; clones share one history.
#[derive(Clone, Debug)]
pub(crate) struct Recorder {
    started: Instant,
    operations: Arc<Mutex<Vec<Operation>>>,
}

impl Recorder {
    pub(crate) fn start() -> Self {
        Self {
            started: Instant::now(),
            operations: Arc::default(),
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    pub(crate) fn add(&self, operation: Operation) {
        self.lock().push(operation);
    }

    pub(crate) fn operations(&self) -> Vec<Operation> {
        self.lock().clone()
    }

    pub(crate) fn count(&self, predicate: impl Fn(&Operation) -> bool) -> usize {
        self.lock().iter().filter(|operation| predicate(operation)).count()
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<Operation>> {
        self.operations.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Groups operations by key, each group sorted by invocation time.
pub(crate) fn group_by_key(operations: &[Operation]) -> BTreeMap<&str, Vec<&Operation>> {
    let mut keys: BTreeMap<&str, Vec<&Operation>> = BTreeMap::new();
    for operation in operations {
        keys.entry(&operation.key).or_default().push(operation);
    }
    for key_operations in keys.values_mut() {
        key_operations.sort_by_key(|operation| operation.invoked);
    }
    keys
}
