//! The Kubernetes operator of Confman: it carries intent into the nodes and the nodes' verdict into status.
//!
//! It holds no business rule. A controller is observe → plan (pure) → execute → status.

pub mod admission;
pub mod allowance;
pub mod answers;
pub mod args;
pub mod backoff;
pub mod check;
pub mod conditions;
pub mod config_namespace;
pub mod confman_cluster;
pub mod context;
pub mod courier;
pub mod debug;
pub mod error;
pub mod expiry;
pub mod follow;
pub mod governance;
mod guard_checks;
pub mod guards;
pub mod hex;
pub mod known;
pub mod lease;
pub mod logs;
pub mod metrics;
pub mod observe_port;
pub mod pending;
pub mod printable;
pub mod publish_request;
pub mod reach;
pub mod reconciles;
pub mod remembered;
pub mod report;
pub mod run;
pub mod run_args;
pub mod seen;
pub mod service_accounts;
pub mod signal;
pub mod stamp_keys;
pub mod sweep;
pub mod translate;
pub mod verdict;
pub mod watches;
