//! Sweeps change stored history: they erase, expire or re-encrypt every copy of a value.
//!
//! The leader reads the [`Row`]s page by page, and proposes those that a sweep would change. Apply evaluates the same
//! rules again, so each step is bounded, atomic and safe to repeat. No sweep changes a digest or a served value.

mod erasure;
mod retention;
mod row;
mod usage;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::erasure::{Erased, Erasure, ErasureTarget};
pub(crate) use self::erasure::{ErasedText, text_digest};
pub use self::retention::expire;
pub(crate) use self::retention::prune_versions;
pub use self::row::{Row, RowId, Table};
pub use self::usage::Usage;
use crate::ids::{NamespacePath, RequestId, Timestamp};
use crate::state::StateView;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Sweep {
    /// Carries out the approved erasure with this ID.
    Erasure(RequestId),
    /// Encrypts the secrets of this subtree with the current key.
    Reencryption(NamespacePath),
    /// Applies `historyRetention` where it has `allCopies`. It needs no start.
    Retention,
}

/// The replicated progress of sweeps, from which a new leader resumes them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Sweeps {
    pub pending: BTreeSet<Sweep>,
    /// Whether a sweep has changed a row since the last purge.
    pub needs_purge: bool,
    /// Log index at which the last sweep that needed a purge finished. Each member removes the replaced bytes from its files up to here.
    pub purge_index: u64,
    pub purged_at: Option<Timestamp>,
}

/// Whether a sweep that the admins of `scope` have started reaches `namespace`. Like their roles, it ends at
/// `inherit: false` unless `scope` is the root.
pub(crate) fn covers<V: StateView>(
    view: &V,
    scope: &NamespacePath,
    namespace: &NamespacePath,
) -> Result<bool, V::Error> {
    if scope.is_root() {
        return Ok(true);
    }
    for path in namespace.self_and_ancestors() {
        if path == *scope {
            return Ok(true);
        }
        if view.namespace(&path)?.is_some_and(|it| !it.settings.governance.inherit) {
            break;
        }
    }
    Ok(false)
}

impl Sweeps {
    pub fn is_unused(&self) -> bool {
        *self == Self::default()
    }
}
