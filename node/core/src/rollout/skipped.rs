//! Remembers the changes that a rollout skipped or left untested, since its ledger forgets every change that has ended.
//!
//! Each is marked by a nonce, like a recorded outcome. The prefix keeps it apart from the nonces of stamps.

use super::direct_write_id;
use crate::digest::Digest;
use crate::ids::NamespacePath;
use crate::state::{Change, StateView};

const SKIPPED: &str = "skipped";
const UNTESTED: &str = "untested";

fn nonce(mark: &str, owner: &NamespacePath, index: u64) -> String {
    format!("{mark}-{}", Digest::of(format!("{owner} {index}").as_bytes()).hex())
}

fn row(mark: &str, owner: &NamespacePath, index: u64) -> Option<Change> {
    Some(Change::PutNonce {
        nonce: nonce(mark, owner, index),
        request_id: direct_write_id(index)?,
    })
}

pub(crate) fn skipped_row(owner: &NamespacePath, index: u64) -> Option<Change> {
    row(SKIPPED, owner, index)
}

pub(crate) fn untested_row(owner: &NamespacePath, index: u64) -> Option<Change> {
    row(UNTESTED, owner, index)
}

/// Returns whether the rollout of `owner` has skipped the change at log `index`, at cluster version 6 or later.
pub fn was_skipped<V: StateView>(view: &V, owner: &NamespacePath, index: u64) -> Result<bool, V::Error> {
    Ok(view.nonce(&nonce(SKIPPED, owner, index))?.is_some())
}

/// Returns whether the change at log `index` passed the rollout of `owner` untested, at cluster version 7 or later.
pub fn was_untested<V: StateView>(view: &V, owner: &NamespacePath, index: u64) -> Result<bool, V::Error> {
    Ok(view.nonce(&nonce(UNTESTED, owner, index))?.is_some())
}
