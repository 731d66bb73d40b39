//! The controllers: one each for `ConfmanCluster`, `ConfigNamespace`, `PublishRequest` and `ConfigSet`, and one for
//! rollouts. Each reconcile observes, plans without I/O, executes the plan and writes the status.
//! `delivery` and `governance` hold logic that several controllers share.

pub mod cluster;
pub mod config_set;
mod delivery;
mod deploy;
pub mod governance;
pub mod namespace;
pub mod request;
pub(crate) mod rollout;

pub(crate) use crate::config_map::sync::refresh_projections;
