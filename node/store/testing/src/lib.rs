//! A real store for unit tests, which follows the log of an in-memory cluster.

#![expect(clippy::missing_panics_doc, reason = "test support: a panic is how a test fails")]

use confman_store::types::{CommittedLeaderId, Entry, LogId};
use confman_store::{EncodedProposal, Options, Store};
use confman_testing::world::World;
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;
use tempfile::TempDir;

pub fn temp_store() -> (TempDir, Store) {
    let dir = tempfile::tempdir().expect("a directory");
    let store = confman_store::open(dir.path(), &Options::default()).expect("a store");
    (dir, store)
}

/// Applies the entries of `world` that `store` lacks.
pub async fn catch_up(store: &mut Store, world: &World) {
    let last = store.reader.applied_position();
    for logged in world.log.iter().filter(|logged| Some(logged.at) > last) {
        let (term, index) = (logged.at.term, logged.at.index);
        let leader_id = CommittedLeaderId { term, node_id: 1 };
        let entry = Entry {
            log_id: LogId { leader_id, index },
            payload: EntryPayload::Normal(EncodedProposal::encode(&logged.proposal)),
        };
        let applied = store.state_machine.apply(futures::stream::iter([Ok((entry, None))]));
        applied.await.expect("the state can be written");
    }
}

/// Returns a store with the state of `world`, for a test without an async runtime.
pub fn store_of(world: &World) -> (TempDir, Store) {
    let (dir, mut store) = temp_store();
    futures::executor::block_on(catch_up(&mut store, world));
    (dir, store)
}
