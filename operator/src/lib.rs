//! The Kubernetes operator of Confman. It runs clusters, relays Kubernetes objects to their nodes, and reports the
//! results in status.
//!
//! The nodes decide what is published, by checking roles, approvals and schemas. The operator has rules of its own:
//! admission attests who wrote each object and checks RBAC, and the controllers decide how a `ConfigSet` becomes
//! requests, how published values reach pods, and when a failed rollout triggers an undo.
//!
//! - `admission`: the webhook, and the endpoint that signs stamps.
//! - `controllers`: the reconcilers, each of which observes, plans without I/O, executes and writes the status.
//! - `config_map`: plans and writes the teams' `ConfigMap`s, for both.
//! - `tasks`: background work, such as watching the clusters' change streams.
//! - `runtime` and `node_client`: the shared context, caches and clients.

pub mod admission;
pub mod certificates;
pub mod cli;
mod config_map;
mod controllers;
pub mod error;
mod floor;
mod grace;
pub mod names;
pub mod node_client;
mod reason;
mod request_state;
mod rollout_phase;
pub mod runtime;
mod secret;
pub mod signing_api;
pub mod stamp_keys;
mod tasks;
pub mod telemetry;
mod uid_map;
