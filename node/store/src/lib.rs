//! A Confman node's storage: the Raft log and the replicated state in RocksDB, and the binary format for disk and
//! peers.
//!
//! [`open()`] opens a data directory. It returns the two halves that openraft drives, [`LogStore`] and
//! [`StateMachine`], and a [`StateReader`] for all other reads. A write passes through them in this order:
//!
//! 1. [`LogStore`] appends the entry, and acknowledges it after an fsync shared with concurrent appends.
//! 2. Once the entry is committed, [`StateMachine`] evaluates its command and writes the changes in one batch.
//! 3. The new state becomes visible to [`StateReader`], and the proposer receives an [`EntryResult`].
//!
//! [`keys`] documents the on-disk layout, and [`codec`] the record format. The modules are layered, and each imports
//! only from later ones in this list: `open`, `state_machine`, then `snapshot` and `view`, `state`, `snapshot_dir`,
//! `generation`, `codec`, `model`.

mod apply_observer;
pub mod backup;
pub mod codec;
mod counters;
mod crash_point;
mod durable;
mod fault;
mod generation;
mod identity;
mod indexes;
pub mod keys;
mod log_store;
mod model;
mod namespaces;
mod open;
mod options;
mod purge;
mod rebuild;
mod record_headers;
mod recover;
mod replica_hash;
mod rewrite;
mod shared_changes;
pub mod snapshot;
mod snapshot_dir;
mod state;
mod state_machine;
mod stats;
#[cfg(test)]
mod test_store;
pub mod types;
mod view;

pub use apply_observer::{ApplyEvent, ApplyObserver};
pub use codec::CodecError;
pub use fault::{FaultHandle, StorageFault};
pub use generation::{GenerationError, ReadError};
pub use identity::{IdentityError, IdentityFile};
pub use log_store::{LogError, LogStore, OpenLogError};
pub use model::{EncodedProposal, EntryResult, Member, NodeIdentity, ProposalResult, TypeConfig};
pub use open::{OpenError, Store, open};
pub use options::Options;
pub use rebuild::{NewClusterSpec, RebuildError, RebuildSummary, read_access, rebuild};
pub use recover::{Restore, read_last_log_position, recover, remove_set_aside_data, set_aside_cluster_data};
pub use replica_hash::ReplicaHash;
pub use snapshot::{
    SnapshotChunk, SnapshotChunks, SnapshotDir, SnapshotError, SnapshotFile, SnapshotInbox, SnapshotManifest,
    SnapshotReceiver,
};
pub use state::NamespaceMap;
pub use state_machine::{ReplayError, StateMachine};
pub use stats::StoreStats;
pub use view::rows::View;
pub use view::{
    AuditPosition, AuditRange, FilterAction, LiveRange, Page, PageBudget, RequestRange, RequestSources, ScanOrder,
    SnapshotRows, SnapshotView, StateReader,
};
