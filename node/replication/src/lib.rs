//! Raft settings and the replication decisions that a node makes on top of openraft: where to send a request, when to
//! retry a write, when a read is linearizable, and how to change the membership.
//!
//! This crate does no I/O. `confman-node` executes the decisions over gRPC and `RocksDB`, and `confman-sim` executes
//! the same ones in virtual time, so the simulation tests the production logic.

pub mod leader;
pub mod membership;
pub mod progress;
pub mod read;
pub mod settings;
pub mod write;

pub type NodeId = u64;
