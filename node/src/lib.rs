//! The Confman server. Nodes replicate configuration through Raft, and serve it over HTTP to clients and the operator.
//!
//! [`raft::propose`] is the only write path and [`raft::read`] the only read path. The governance rules are in
//! `confman-core`, storage is in `confman-store`, and the HTTP contract is in `confman-api`. `confman-views` computes
//! reverts, promotions, dry runs and the other answers about changes.
//!
//! Each module imports only those after it: [`cli`], [`node`], [`http`], [`tasks`], [`raft`], [`validate`], then
//! [`auth`], [`secrets`] and [`net`], then [`telemetry`], [`egress`], [`budget`], [`shares`] and [`time`].

#![allow(
    clippy::result_large_err,
    reason = "a `Problem` is returned at most once per request, so boxing it in every handler is not worth it"
)]

pub mod auth;
pub mod budget;
pub mod cli;
pub mod egress;
pub mod http;
pub mod net;
pub mod node;
mod observations;
pub mod raft;
mod readers;
pub mod secrets;
mod shares;
pub mod tasks;
pub mod telemetry;
pub mod time;
pub mod validate;
