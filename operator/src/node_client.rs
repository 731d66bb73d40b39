//! Calls to the nodes of a cluster.

pub mod clients;
pub mod command_result;
pub mod result_cache;
pub use crate::compat::in_node_client::*;
