//! Access to the nodes of a cluster: cached clients, classification of responses, and a cache of command results.

pub mod clients;
pub mod command_result;
pub mod result_cache;
pub use crate::compat::in_node_client::*;
