//! One node of a Confman cluster: Raft between nodes, HTTP towards clients and the operator.
//!
//! Imports point down: [`cli`], [`node`], [`http`], [`tasks`], [`raft`], then [`auth`], [`secrets`] and [`net`], then
//! [`telemetry`], [`egress`], [`budget`], [`shares`] and [`time`].
//! [`raft::propose`] is the one write path and [`raft::read`] the one read path.
//! Rules are in `confman-core`, storage in `confman-store`, the HTTP contract in `confman-api`.

#![allow(
    clippy::result_large_err,
    reason = "a problem ends its request; boxing it would cost every handler more than the copy costs"
)]

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod auth;
pub mod budget;
mod changes;
pub mod cli;
pub mod egress;
pub mod http;
pub mod net;
pub mod node;
pub mod raft;
pub mod secrets;
pub mod shares;
pub mod tasks;
pub mod telemetry;
pub mod time;

// Paths of 0.1.0.
#[doc(hidden)]
pub use {
    cli::{args, audit, dev, healthcheck, keys, recover, run},
    confman_schema as schema,
    net::{serve, tls},
    raft::{clock_skew as clock, disk_space as room, propose, read, validate as judge},
    tasks::{backup, rotation, watch, webhooks},
    telemetry::{applies, logs, metrics, spans},
};
