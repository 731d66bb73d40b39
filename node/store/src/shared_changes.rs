//! Stores a change once, however many rollouts below its namespace queue it.
//!
//! A publish at `/` adds the same entry to the ledger of each rollout that it reaches. The store then leaves their
//! namespace rows as they are. It writes the entry as one [`SharedChange`], and adds its log index to each ledger's
//! [`LedgerQueue`]. A stored ledger is thus the one in its namespace's row, followed by the changes of its queue.
//!
//! Any other write of a namespace puts the whole ledger into its row, and deletes the queue. A shared change is deleted
//! with the last queue that lists it. Namespaces in memory are always complete, so no rule sees any of this.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use confman_core::namespace::ConfigNamespace;
use confman_core::rollout::{ChangeState, WithheldChange};

use crate::codec::{LedgerQueue, SharedChange};
use crate::generation::{Generation, ReadError, StateRecord};
use crate::keys::{self, Family};

/// One consistent state of the column family `state`.
pub(crate) trait StateRows {
    fn find_record<R: StateRecord>(&self, key: &[u8]) -> Result<Option<R>, ReadError>;
}

impl StateRows for Generation {
    fn find_record<R: StateRecord>(&self, key: &[u8]) -> Result<Option<R>, ReadError> {
        self.get_record(Family::State, key)
    }
}

/// The shared changes that one read or one log entry has used, by log index. Each is decoded and written only once.
#[derive(Default)]
pub(crate) struct SharedChanges(BTreeMap<u64, SharedChange>);

impl SharedChanges {
    /// Adds the changes of its queue to a `namespace` that was decoded from its row in `rows`.
    pub(crate) fn complete(
        &mut self,
        rows: &impl StateRows,
        mut namespace: ConfigNamespace,
    ) -> Result<ConfigNamespace, ReadError> {
        let queue = read_queue(rows, &namespace)?;
        if let Some(rollout) = namespace.rollout.as_mut().map(Arc::make_mut) {
            for index in queue.0 {
                rollout.changes.push(self.load_listed(rows, index)?.change.clone());
            }
        }
        Ok(namespace)
    }

    /// Counts one more queue that lists `change`. Returns false if another entry is stored under its log index.
    pub(crate) fn share(&mut self, rows: &impl StateRows, change: WithheldChange) -> Result<bool, ReadError> {
        let Some(shared) = self.load(rows, change.index)? else {
            self.0.insert(change.index, SharedChange { change, queues: 1 });
            return Ok(true);
        };
        let is_same = shared.change == change;
        shared.queues += u64::from(is_same);
        Ok(is_same)
    }

    /// Counts the deletion of `queue`.
    pub(crate) fn release(&mut self, rows: &impl StateRows, queue: &LedgerQueue) -> Result<(), ReadError> {
        for &index in &queue.0 {
            let shared = self.load_listed(rows, index)?;
            shared.queues = shared.queues.saturating_sub(1);
        }
        Ok(())
    }

    /// Returns each change's log index with its new row, or with `None` if no queue lists it any more.
    pub(crate) fn into_rows(self) -> impl Iterator<Item = (u64, Option<SharedChange>)> {
        let used = self.0.into_iter();
        used.map(|(index, shared)| (index, (shared.queues > 0).then_some(shared)))
    }

    fn load(&mut self, rows: &impl StateRows, index: u64) -> Result<Option<&mut SharedChange>, ReadError> {
        Ok(match self.0.entry(index) {
            Entry::Occupied(known) => Some(known.into_mut()),
            Entry::Vacant(unknown) => {
                let stored: Option<SharedChange> = rows.find_record(&keys::shared_change_key(index))?;
                stored.map(|stored| unknown.insert(stored))
            }
        })
    }

    /// A ledger without one of its entries would serve withheld values, so a missing row is an error.
    fn load_listed(&mut self, rows: &impl StateRows, index: u64) -> Result<&mut SharedChange, ReadError> {
        self.load(rows, index)?.ok_or(ReadError::Missing {
            prefix: keys::SHARED_CHANGES_PREFIX,
        })
    }
}

/// Returns an empty queue if `namespace` has none.
pub(crate) fn read_queue(rows: &impl StateRows, namespace: &ConfigNamespace) -> Result<LedgerQueue, ReadError> {
    if namespace.rollout.is_none() {
        return Ok(LedgerQueue::default());
    }
    let queue: Option<LedgerQueue> = rows.find_record(&keys::ledger_queue_key(&namespace.path))?;
    Ok(queue.unwrap_or_default())
}

/// Returns the ancestor's change that `new` has queued, if it differs from `old` in nothing else. `new` is left as it
/// was.
pub(crate) fn find_queued_change(old: &ConfigNamespace, new: &mut ConfigNamespace) -> Option<WithheldChange> {
    let last = new.rollout.as_ref()?.changes.last()?;
    // A failure has a text that may be erased, and an override that hides the change concerns only this ledger.
    let is_common = last.state == ChangeState::Queued && last.hidden_by.is_empty();
    if !is_common || !new.path.is_below(&last.namespace) {
        return None;
    }
    let change = Arc::make_mut(new.rollout.as_mut()?).changes.pop()?;
    let is_only_difference = *new == *old;
    Arc::make_mut(new.rollout.as_mut()?).changes.push(change.clone());
    is_only_difference.then_some(change)
}
