//! The node's Raft layer, built on openraft.
//!
//! `propose` is the write path: it validates a command and appends it on the leader, or sends it there (`forward`,
//! `forward_handler`). `read` is the read path. `network` and `server` carry Raft's RPCs between peers. The other
//! modules manage the cluster: bootstrap, membership, leadership transfer, snapshots, upgrades and safety checks.

pub mod bootstrap;
pub(crate) mod call_error;
pub mod channel;
mod clock_jump;
pub(crate) mod clock_skew;
pub(crate) mod comparison;
pub(crate) mod disk_space;
pub(crate) mod forward;
mod forward_handler;
pub(crate) mod freshness;
pub(crate) mod leader_transfer;
pub(crate) mod leadership;
pub(crate) mod log_integrity;
pub mod membership;
pub mod network;
pub(crate) mod peer_auth;
pub(crate) mod peer_ips;
pub mod peers;
pub mod propose;
pub(crate) mod purge;
pub mod read;
pub mod report;
pub(crate) mod server;
pub(crate) mod snapshots;
pub mod status;
pub mod upgrade;
pub mod wire;

pub(crate) use confman_replication::settings::{RaftTiming, SettingsError, raft_config};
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
