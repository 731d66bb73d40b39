//! A simulation of clusters of members in one thread: the real openraft with the node's settings and the real rules, over
//! volumes that forget what was not synced and a network that delays, loses, repeats and cuts. Everything comes from a seed.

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

// Paths of 0.1.0.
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
