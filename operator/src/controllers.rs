//! One controller for each kind.

pub mod cluster;
pub mod governance;
pub mod namespace;
pub mod request;
