//! Remembers the changes that a rollout gave to no workload, since its ledger forgets every change that has ended.
//!
//! Each is marked by a nonce, like a recorded outcome. The prefix keeps it apart from the nonces of stamps.

use super::direct_write_id;
use crate::digest::Digest;
use crate::ids::NamespacePath;
use crate::state::{Change, StateView};

fn nonce(owner: &NamespacePath, index: u64) -> String {
    format!("skipped-{}", Digest::of(format!("{owner} {index}").as_bytes()).hex())
}

pub(crate) fn skipped_row(owner: &NamespacePath, index: u64) -> Option<Change> {
    Some(Change::PutNonce {
        nonce: nonce(owner, index),
        request_id: direct_write_id(index)?,
    })
}

/// Returns whether the rollout of `owner` has skipped the change at log `index`, at cluster version 6 or later.
pub fn was_skipped<V: StateView>(view: &V, owner: &NamespacePath, index: u64) -> Result<bool, V::Error> {
    Ok(view.nonce(&nonce(owner, index))?.is_some())
}
