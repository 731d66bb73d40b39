//! The HTTP API of a Confman node, shared by the server and its callers.
//!
//! [`routes`] is the route table, from which [`openapi`] generates the API document. [`problem`] defines the error
//! responses and [`limits`] the limits. Most other modules hold the request and response bodies of one resource. The
//! `client` feature adds typed clients, `listen` the listening sockets, and `supervisor` the supervision of tasks.
//!
//! # Example
//!
//! Build a change set that can be undone for an hour. `Client::open_change_set` submits it; the `client` module shows
//! how to read and watch values.
//!
//! ```
//! use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
//! use confman_api::ids::{ConfigKey, NamespacePath, Period};
//!
//! let mut body = ChangeSetBody::new(NamespacePath::parse("/teams/payments")?);
//! body.changes = Some(vec![KeyChangeBody::put_or_delete(ConfigKey::parse("old-flag")?, None)]);
//! body.undo_window = Some(Period::parse("1h")?);
//! assert_eq!(serde_json::to_value(&body)?["changes"][0]["operation"], "Delete");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![warn(missing_docs)]

#[cfg(all(feature = "client", feature = "listen"))]
pub mod access_log;
pub mod activity;
pub mod api_keys;
pub mod approval_status;
pub mod attention;
pub mod audit;
pub mod change_set;
#[cfg(feature = "client")]
pub mod client;
pub mod cluster;
pub mod comment;
pub mod config;
pub mod cursor;
pub mod delivery;
pub mod deploy;
pub mod diff;
pub mod draft;
pub mod dry_run;
pub mod effective;
pub mod effective_change;
pub mod encryption;
pub mod erasure;
pub mod history;
pub mod internal;
pub mod key_form;
pub mod limits;
#[cfg(feature = "listen")]
pub mod listen;
pub mod listing;
pub mod merge;
pub mod names;
pub mod namespaces;
pub mod openapi;
pub mod parse;
pub mod problem;
pub mod projection;
pub mod promotion;
pub mod publish_request;
mod publishing;
pub mod readers;
pub mod reading;
mod request_object;
pub mod revision;
pub mod rollout;
pub mod routes;
pub mod schema;
pub mod search;
pub mod spring;
pub mod subtree;
#[cfg(feature = "supervisor")]
pub mod supervisor;
pub mod target;
pub mod temporary;
pub mod tolerant;
pub mod validation;
mod version_failure;
pub mod watch;
pub mod webhook;
pub mod whoami;
pub mod yaml;

// Re-exported so that the operator and admission canonicalize and sign exactly as the state machine does.
pub use confman_core::{
    access, base64_bytes, canonical_json, cluster_version, config_set, digest, first_values, ids, json, login,
    loosening, namespace, ownership, principal, review_rules, rollout_settings, schema_text, setting_name, stamp, text,
    value, warning,
};
// Re-exported so that every binary formats error chains in the same way.
pub use confman_core::causes;
