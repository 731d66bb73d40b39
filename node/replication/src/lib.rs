//! Raft settings and the decisions that a node makes on top of openraft.
//!
//! Nothing here does I/O. `confman-node` carries the decisions out over gRPC and `RocksDB`; `confman-sim` carries the
//! same ones out in virtual time.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod leader;
pub mod membership;
pub mod progress;
pub mod read;
pub mod settings;
pub mod snapshot;
pub mod write;

/// The ID of a member.
pub type NodeId = u64;
