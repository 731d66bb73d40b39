//! Infrastructure that the controllers and tasks share: context, caches, clients, backoff and leader election.

pub mod admission_client;
pub mod args;
pub(crate) mod backlog;
pub mod backoff;
pub mod caches;
pub mod conditions;
pub mod connect;
pub mod context;
pub mod debug;
pub(crate) mod deletion;
pub mod guards;
pub(crate) mod kube_config;
pub mod lease;
pub(crate) mod outages;
pub(crate) mod pages;
pub mod patch;
pub(crate) mod prometheus;
pub mod rate_limit;
pub mod request_queue;
pub mod service_accounts;
pub mod signal;
pub(crate) mod signing;
pub(crate) mod tenure;
pub(crate) mod throttle;
pub mod watches;
pub use crate::compat::in_runtime::*;
