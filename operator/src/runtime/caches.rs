//! In-memory state about watched objects; lost on restart.

pub(crate) mod applied;
pub(crate) mod ca_copies;
pub(crate) mod config_set_summary;
pub(crate) mod projections;
pub(crate) mod reconciles;
pub(crate) mod request_summary;
pub(crate) mod revisions;
pub(crate) mod settled;
pub(crate) mod stores;
pub(crate) mod unreachable;
pub(crate) mod view;
