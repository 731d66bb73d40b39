//! *Sweeps* change stored history: they erase, expire or re-encrypt every copy of a value.
//!
//! The leader reads the [`Row`]s page by page, and proposes those that a sweep would change. Apply evaluates the same
//! rules again, so each step is bounded, atomic and safe to repeat. No sweep changes a digest or a served value.

mod descriptions;
mod erasure;
mod marker;
mod parts;
mod retention;
mod row;
mod search;
mod usage;

pub use self::erasure::Erased;
pub use self::retention::expire;
pub(crate) use self::retention::{base_of_undo, prune_versions};
pub use self::row::{Row, Table};
pub use self::search::TextSearch;
pub use self::usage::Usage;
pub use crate::erasure::{Erasure, ErasureTarget, Part, SettingsText};
use crate::ids::NamespacePath;
use crate::state::StateView;
pub use crate::sweep_record::{RowId, Sweep, Sweeps};

/// Whether a sweep that the admins of `scope` have started reaches `namespace`. Like their roles, it ends at
/// `inherit: false` and `inheritRoles: false`, unless `scope` is the root.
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
        let existing = view.namespace(&path)?;
        if existing.is_some_and(|it| !it.settings.governance.gets_roles_from_above()) {
            break;
        }
    }
    Ok(false)
}
