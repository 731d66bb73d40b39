//! The steps that the router runs around every handler: authentication and instrumentation.

pub mod login;
pub(super) mod observe;
