//! The steps that the router runs around every handler: authentication, the access log and instrumentation.

pub(super) mod access_log;
pub(crate) mod login;
pub(super) mod observe;
