//! One controller for each kind.

pub mod cluster;
pub mod config_set;
mod delivery;
pub mod governance;
pub mod namespace;
pub mod request;
