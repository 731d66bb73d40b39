//! Which keys of a namespace have come from `ConfigSet`s.
//!
//! The nodes keep this record, so that it outlives the objects. The operator writes it, and only uses it to choose the
//! deletions that it requests. Those are reviewed like any other change.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::{ConfigKey, NamespacePath, Timestamp};

/// The keys that one `ConfigSet` answers for: those that it lists, and those that it has dropped and left live.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ManagedKeys {
    pub namespace: NamespacePath,
    /// Name of the `ConfigSet`, which may have been deleted since.
    pub set: String,
    pub keys: BTreeSet<ConfigKey>,
    /// When the record was written. Apply sets it.
    #[serde(default)]
    pub recorded_at: Timestamp,
}

impl ManagedKeys {
    /// Chooses the set that takes over these keys once their own set is deleted. `sets` has the names of the remaining
    /// sets in order, each with a test of whether it lists a key.
    ///
    /// A set that lists one of the keys continues the deleted one, as after a rename or a merge. Without such a set,
    /// the values stay: the deleted set may be about to be created again.
    pub fn find_heir<'a, F: Fn(&str) -> bool>(&self, sets: impl IntoIterator<Item = (&'a str, F)>) -> Option<&'a str> {
        let continues = |lists: &F| self.keys.iter().any(|key| lists(key.as_str()));
        let heir = sets.into_iter().find(|(_, lists)| continues(lists));
        heir.map(|(name, _)| name)
    }
}
