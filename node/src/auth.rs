//! Authentication of callers, and authorization of reads.
//!
//! `authenticator` is the entry point: it turns a `Credential` (API key, bearer token or client certificate) into an
//! `AuthenticatedCaller`. `access` then checks that caller's roles. The state machine authorizes writes when it applies
//! them.

pub mod access;
pub mod api_keys;
pub(crate) mod authenticator;
pub mod budget;
pub mod caller;
pub mod certificates;
pub mod claims;
pub mod command;
pub mod credential;
pub(crate) mod fetch;
pub mod issuers;
pub(crate) mod jws;
mod kubernetes;
pub(crate) mod last_used;
pub(crate) mod notes;
pub(crate) mod service_accounts;
pub mod source;
pub(crate) mod subtree;
pub(crate) mod throttle;
mod verified;
