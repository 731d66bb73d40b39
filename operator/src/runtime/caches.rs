//! In-memory state about watched objects; lost on restart.

pub mod applied;
pub(crate) mod ca_copies;
pub mod config_set_summary;
pub(crate) mod projections;
pub mod reconciles;
pub mod request_summary;
pub mod revisions;
pub mod settled;
pub mod stores;
pub mod unreachable;
