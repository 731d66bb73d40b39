//! Infrastructure that the controllers and tasks share: context, caches, clients, backoff and leader election.

pub mod admission_client;
pub mod args;
pub(crate) mod backlog;
pub(crate) mod backoff;
pub(crate) mod caches;
pub mod conditions;
pub mod connect;
pub(crate) mod context;
pub(crate) mod debug;
pub(crate) mod deletion;
pub mod guards;
pub(crate) mod kube_config;
pub(crate) mod lease;
pub(crate) mod outages;
pub(crate) mod pages;
pub mod patch;
pub(crate) mod prometheus;
pub(crate) mod rate_limit;
pub(crate) mod request_queue;
pub(crate) mod service_accounts;
pub mod signal;
pub(crate) mod signing;
pub(crate) mod tenure;
pub(crate) mod throttle;
pub(crate) mod watches;
