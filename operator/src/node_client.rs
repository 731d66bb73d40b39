//! Calls to the nodes of a cluster.

pub mod answers;
pub mod courier;
pub mod verdict;
