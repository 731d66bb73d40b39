//! The governance rules of Confman as one pure crate: no clock, randomness, I/O, Raft, HTTP or Kubernetes.
//!
//! A committed [`proposal::Proposal`] and a [`state::StateView`] go into [`apply::apply`]; an [`apply::Transition`]
//! (outcome or rejection, and the [`state::Change`]s to write) comes out. Every replica runs the same function over the
//! same log and so reaches the same state.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
pub mod access;
pub mod api_key;
pub mod apply;
pub mod audit;
pub mod base64_bytes;
pub mod canonical_json;
pub mod causes;
pub mod cluster;
pub mod cluster_version;
pub mod delegation;
pub mod diff;
pub mod digest;
pub mod effect;
pub mod effective;
pub mod entry;
pub mod hold;
pub mod idempotency;
pub mod identity;
pub mod ids;
pub mod json;
pub mod login;
pub mod loosening;
pub mod memory;
pub mod namespace;
pub mod outcome;
pub mod planted;
pub mod principal;
pub mod proposal;
pub mod publish_request;
pub mod reviewers;
pub mod safeguards;
pub mod schema;
pub mod schema_text;
pub mod stamp;
pub mod state;
pub mod text;
pub mod value;
pub mod verdict;
pub mod warning;
pub mod webhook;
