//! Raft between nodes: the write and read paths, network, server, bootstrap, membership, snapshots, handover.

pub mod bootstrap;
pub mod call_error;
pub mod channel;
pub mod clock_skew;
pub mod comparison;
pub mod disk_space;
pub mod forward;
pub mod freshness;
pub mod leader_transfer;
pub mod leadership;
pub mod log_integrity;
pub mod membership;
pub mod network;
pub mod peer_auth;
pub mod peers;
pub mod propose;
pub mod read;
pub mod report;
pub mod server;
pub mod snapshots;
pub mod status;
pub mod upgrade;
pub mod validate;
pub mod wire;

pub use crate::compat::raft::*;
#[doc(hidden)]
pub use confman_replication::settings;
pub use confman_replication::settings::{RaftTiming, SettingsError, config};
use confman_store::{StateMachine, TypeConfig};

/// Generated clients and servers of the peers' service.
#[allow(
    clippy::all,
    clippy::pedantic,
    clippy::allow_attributes_without_reason,
    reason = "generated code, different with each generator"
)]
pub mod service {
    include!(concat!(env!("OUT_DIR"), "/confman.v1.Peer.rs"));
    include!(concat!(env!("OUT_DIR"), "/confman.v1.Bootstrap.rs"));
}

/// Our Raft: openraft over the store's state machine.
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;
