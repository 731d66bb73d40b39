//! One controller for each kind, and one for rollouts.

pub mod cluster;
mod config_map;
pub mod config_set;
mod delivery;
pub mod governance;
pub mod namespace;
pub mod request;
pub(crate) mod rollout;
