//! Computes a node's answers about changes, from a snapshot of its state and plain inputs. Nothing here stores anything,
//! reads a clock or speaks HTTP. The handlers in `node/src/http/routes` extract, call and respond.
//!
//! | Question | Module |
//! |---|---|
//! | Which changes take a request back? | [`revert`]; what they leave of it: [`reverted`] |
//! | Which later changes keep a request's lines? | [`carriers`] |
//! | Which changes return a namespace to an earlier time (`restoreTo`)? | [`restore`] |
//! | Which changes repeat a request in another environment? | [`promotion`] |
//! | How do two edits of a value combine? | [`merge`] |
//! | How far has a change reached applications? | [`delivery`]; whether a value has failed: [`failures`] |
//! | What would a command do? | [`dry_run`] |
//! | What does a reviewer see of a request? | [`review`] |
//! | What can the caller do next? | [`actions`]; the command for a decision: [`decision`] |
//! | What may surprise an admin about a namespace's settings? | [`namespace_warnings`] |
//!
//! They share [`permissions`], [`request_names`], [`page_history`] and `edits`.
//!
//! A function that can refuse returns `Result<Result<T, Problem>, ReadError>`: the outer error is a fault of the store.

#![allow(
    clippy::result_large_err,
    reason = "a `Problem` is returned at most once per request, so boxing it is not worth it"
)]

pub mod actions;
pub mod carriers;
pub mod decision;
pub mod delivery;
pub mod dry_run;
mod edits;
pub mod failures;
#[cfg(test)]
mod fixture;
pub mod merge;
pub mod namespace_warnings;
pub mod page_history;
pub mod permissions;
pub mod promotion;
pub mod request_names;
pub mod restore;
pub mod revert;
pub mod reverted;
pub mod review;

/// A snapshot of a node's state, which also tells which values are secret.
pub type Gate<'a, 'v> = confman_validate::Gate<'a, confman_store::SnapshotView<'v>>;
