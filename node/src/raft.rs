//! The node's Raft layer, built on openraft.
//!
//! `propose` is the write path: it validates a command and appends it on the leader, or sends it there (`forward`,
//! `forward_handler`). `read` is the read path. `network` and `server` carry Raft's RPCs between peers. The other
//! modules manage the cluster: bootstrap, membership, leadership transfer, snapshots, upgrades and safety checks.

pub mod bootstrap;
pub mod call_error;
pub mod channel;
mod clock_jump;
pub mod clock_skew;
pub mod comparison;
pub mod disk_space;
pub mod forward;
mod forward_handler;
pub mod freshness;
pub mod leader_transfer;
pub mod leadership;
pub mod log_integrity;
pub mod membership;
pub mod network;
pub mod peer_auth;
pub(crate) mod peer_ips;
pub mod peers;
pub mod propose;
pub(crate) mod purge;
pub mod read;
pub mod report;
pub mod server;
pub mod snapshots;
pub mod status;
pub mod upgrade;
pub mod wire;

pub use crate::compat::raft::*;
pub use confman_replication::settings::{RaftTiming, SettingsError, raft_config};
use confman_store::{StateMachine, TypeConfig};

/// Generated gRPC clients and servers of the peer services.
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

pub type Raft = openraft::Raft<TypeConfig, StateMachine>;
