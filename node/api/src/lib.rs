//! The HTTP contract of a Confman node: routes, bodies, problems, limits, and (feature `client`) a typed client.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod api_keys;
pub mod audit;
pub mod change_set;
#[cfg(feature = "client")]
pub mod client;
pub mod cluster;
pub mod config;
pub mod cursor;
pub mod diff;
pub mod draft;
pub mod effective;
pub mod effective_change;
pub mod history;
pub mod internal;
pub mod key_form;
pub mod limits;
#[cfg(feature = "listen")]
pub mod listen;
pub mod listing;
pub mod namespaces;
pub mod openapi;
pub mod parse;
pub mod problem;
pub mod projection;
pub mod publish_request;
pub mod reading;
pub mod routes;
pub mod schema;
pub mod spring;
pub mod target;
pub mod validation;
mod warning_schema;
pub mod watch;
pub mod webhook;
pub mod whoami;
pub mod yaml;

// What operator and admission share with the state machine: one canonical form, one message that is signed.
pub use confman_core::{
    access, base64_bytes, canonical_json, digest, ids, login, loosening, namespace, principal, safeguards, schema_text,
    stamp, text, value, warning,
};
// Every program tells errors in the same way.
pub use confman_core::causes;
