//! Invariant: a key's versions are numbered without gaps, and no number is reused for different content.

use std::collections::BTreeMap;

use confman_core::entry::Version;
use confman_core::state::Change;

use super::{FinalState, Invariant};
use crate::model::{Event, KeyPath};

/// Every version written so far, by key and number.
#[derive(Default)]
pub(super) struct VersionsHaveNoGaps {
    versions: BTreeMap<(KeyPath, u64), Version>,
}

impl Invariant for VersionsHaveNoGaps {
    fn name(&self) -> &'static str {
        "versions-have-no-gaps"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        let Event::Applied { member, applied } = event else {
            return Ok(());
        };
        for change in &applied.changes {
            let Change::PutVersion(version) = change else { continue };
            let key_path = (version.namespace.clone(), version.key.clone());
            let (key, number) = (&version.key, version.number);
            if number > 1 && !self.versions.contains_key(&(key_path.clone(), number - 1)) {
                return Err(format!(
                    "{member:x} writes version {number} of {key}, and there is none before"
                ));
            }
            let slot = self.versions.entry((key_path, number));
            let known = slot.or_insert_with(|| Version::clone(version));
            if known != version.as_ref() {
                return Err(format!(
                    "{member:x} writes version {number} of {key} again, and otherwise"
                ));
            }
        }
        Ok(())
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        for (member, state) in &final_state.members {
            let mut last: BTreeMap<KeyPath, u64> = BTreeMap::new();
            for version in state.memory.versions() {
                let key_path = (version.namespace.clone(), version.key.clone());
                let before = last.insert(key_path, version.number).unwrap_or(0);
                if version.number != before + 1 {
                    let (key, number) = (&version.key, version.number);
                    return Err(format!("{member:x} has version {number} of {key} after {before}"));
                }
            }
        }
        Ok(())
    }
}
