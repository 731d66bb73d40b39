//! Confman's domain types and governance rules, as a pure crate: no clock, randomness, I/O, Raft, HTTP or Kubernetes.
//!
//! [`apply::apply`] takes a committed [`proposal::Proposal`] and a [`state::StateView`]. It returns an
//! [`apply::Transition`]: an outcome or a rejection, and the [`state::Change`]s to write. Every replica runs it over
//! the same log, and so reaches the same state.
//!
//! The main records are in `namespace`, `entry`, `publish_request` and `audit`. `stamp` defines the signed attestations
//! that carry a Kubernetes user's identity, and `effect` computes how a change reaches inheriting namespaces.

pub mod access;
pub mod access_loss;
pub mod api_key;
pub mod apply;
pub mod audit;
pub mod backlog;
pub mod base64_bytes;
pub mod canonical_json;
pub mod causes;
pub mod cluster;
pub mod cluster_version;
pub mod comment;
pub mod config_set;
pub mod delegation;
pub mod deploy;
mod deploy_scope;
pub mod diff;
pub mod digest;
pub mod effect;
pub mod effective;
pub mod entry;
mod erasure;
pub mod exception;
pub mod first_values;
pub mod folder_owner;
pub mod hold;
pub mod idempotency;
pub mod identity;
pub mod ids;
pub mod inherited;
pub mod json;
pub mod log_time;
pub mod login;
pub mod loosening;
pub mod managed_keys;
mod manual_change;
pub mod memory;
pub mod namespace;
pub mod obstacles;
#[cfg(feature = "openapi")]
pub mod openapi;
pub mod outcome;
pub mod ownership;
pub mod places;
pub mod principal;
pub mod proposal;
pub mod publish_request;
pub mod pull_request;
pub mod request_names;
pub mod review_rules;
pub mod reviewers;
pub mod rollout;
pub mod rollout_settings;
pub mod schema;
pub mod schema_access;
pub mod schema_changes;
pub mod schema_text;
pub mod secret_access;
pub mod setting_name;
pub mod settings_diff;
pub mod snapshot;
pub mod stamp;
pub mod state;
mod stored_text;
pub mod sweep;
mod sweep_record;
pub mod text;
mod unknown;
pub mod unsettled;
pub mod validation_error;
pub mod value;
pub mod verdict;
pub mod warning;
pub mod webhook;
