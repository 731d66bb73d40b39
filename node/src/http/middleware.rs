//! What the router does around every handler: authentication and instrumentation.

pub mod login;
pub(super) mod observe;
