//! Stores the keys that a `ConfigSet` manages, and forgets the sets that it has replaced.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, check_kubernetes_name};
use crate::apply::journal::Journal;
use crate::managed_keys::ManagedKeys;
use crate::outcome::Outcome;
use crate::proposal::RecordManagedKeys;
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &RecordManagedKeys,
) -> ApplyResult<StateUpdate, V> {
    let RecordManagedKeys { record, replaces } = command;
    context.lineage(&record.namespace)?;
    for set in replaces.iter().chain([&record.set]) {
        check_kubernetes_name("set", set)?;
    }

    let forget = |set: &String| Change::DeleteManagedKeys {
        namespace: record.namespace.clone(),
        set: set.clone(),
    };
    let mut journal = Journal::new(context);
    journal.put_all(replaces.iter().map(forget));
    journal.put(if record.keys.is_empty() {
        forget(&record.set)
    } else {
        Change::PutManagedKeys(Box::new(ManagedKeys {
            recorded_at: context.time,
            ..record.clone()
        }))
    });
    Ok(journal.finish(Outcome::ManagedKeysRecorded))
}
