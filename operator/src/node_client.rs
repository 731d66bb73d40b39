//! Access to the nodes of a cluster: cached clients, classification of responses, and a cache of command results.

pub mod clients;
pub mod command_result;
pub(crate) mod result_cache;
