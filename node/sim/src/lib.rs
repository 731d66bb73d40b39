//! Deterministic, single-threaded simulation of a Confman cluster.
//!
//! It runs the real openraft, replication decisions and state machine rules over simulated volumes, which lose unsynced
//! writes, and a simulated network, which delays, drops, duplicates and partitions. A seed determines every choice, so
//! any failure can be replayed. `run` is the entry point, and `invariants` lists what is checked.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod clients;
pub mod cluster;
pub mod faults;
pub mod invariants;
pub mod model;
pub mod mutation;
pub mod reader;
pub mod record;
pub mod run;
pub mod runtime;
pub mod state;
pub mod volume;
pub mod writer;

// Import paths of release 0.1.0, kept for compatibility.
pub use self::compat::root::*;
#[doc(hidden)]
pub use cluster::{membership, network};
#[doc(hidden)]
pub use confman_replication::settings;
#[doc(hidden)]
pub mod types {
    pub use self::{
        Consistency as Freshness, EntryResult as Answer, KeyPath as Place, ProposalPayload as Proposed,
        ReadResult as Read, log_position as position_of,
    };
    pub use crate::model::*;
    pub use crate::state::Raft;
}
