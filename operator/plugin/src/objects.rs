//! Finds, reads and patches Kubernetes objects, through `client`. Publish requests and governance, which build on
//! this, have their own modules.

pub(crate) mod canary_limits;
pub(crate) mod conditions;
pub(crate) mod delegation;
pub(crate) mod deploys;
pub(crate) mod held;
pub(crate) mod installation;
pub(crate) mod json_patch;
pub(crate) mod ownership;
pub(crate) mod workloads;
