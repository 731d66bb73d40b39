//! The record of which descendants an ancestor's audit events reach.
//!
//! It is written once, at the source. Suppose that `/` publishes the keys `a` and `b` as events 0 and 1, `/shop`
//! overrides `a`, and `/lab` has `inherit: false`. The record then says: 0 and 1 below `/`, only 1 from `/shop` down,
//! and none from `/lab` down. The nearest statement decides for a namespace, if it existed at the time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::ids::NamespacePath;

/// Sequence numbers of the audit events of one log entry, as ascending runs of consecutive ones.
pub type EventRuns = Vec<RangeInclusive<u32>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InheritedEvents {
    /// Log index of the events.
    pub index: u64,
    /// Tells the records of one log entry apart.
    pub number: u32,
    /// The namespace of the events.
    pub source: NamespacePath,
    /// The events that reach each subtree. Lists `source`, and each descendant that differs from its parent.
    pub subtrees: BTreeMap<NamespacePath, EventRuns>,
}

impl InheritedEvents {
    /// The events that reach a namespace that existed at `path`.
    pub fn reaching(&self, path: &NamespacePath) -> &[RangeInclusive<u32>] {
        let nearest = path.self_and_ancestor_strs().find_map(|above| self.subtrees.get(above));
        nearest.map_or_default(Vec::as_slice)
    }
}

/// Sorts `events` into runs.
pub(crate) fn to_runs(events: impl Iterator<Item = u32>) -> EventRuns {
    let mut events: Vec<u32> = events.collect();
    events.sort_unstable();
    let runs = events.chunk_by(|seq, next| seq + 1 == *next);
    runs.filter_map(|run| Some(*run.first()?..=*run.last()?)).collect()
}
