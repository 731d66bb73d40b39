//! The controllers: one each for `ConfmanCluster`, `ConfigNamespace`, `PublishRequest` and `ConfigSet`, and one for
//! rollouts. Each reconcile observes, plans without I/O, executes the plan and writes the status.
//! `delivery` and `governance` hold logic that several controllers share.

pub(crate) mod cluster;
pub(crate) mod config_set;
mod delivery;
mod deploy;
pub(crate) mod governance;
pub(crate) mod namespace;
pub(crate) mod request;
pub(crate) mod rollout;

pub(crate) use crate::config_map::sync::refresh_projections;
