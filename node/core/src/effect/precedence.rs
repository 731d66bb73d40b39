//! Finds the descendants whose plain view changes although each key keeps its value.
//!
//! `db: {host: a}` and `db/host: b` have the same place there, and the final or nearer key wins it. So an override with
//! an equal value, or a change of `final`, can change the winner.

use std::sync::Arc;

use super::{Effect, KeyEffect, ViewEffect};
use crate::ids::ConfigKey;
use crate::setting_name::FOLDER_SEPARATOR;
use crate::state::StateView;

impl Effect {
    /// Counts each key that overlaps another, and whose precedence changes, as a changed one.
    pub(super) fn add_precedence_changes<V: StateView>(&mut self, view: &V) -> Result<(), V::Error> {
        let concerns_all = self.own.keys().any(changes_only_precedence);
        for descendant in &mut self.descendants {
            if !concerns_all && descendant.has_no_overrides() {
                continue;
            }
            let mut changed = Vec::new();
            for (index, key) in descendant.keys().enumerate() {
                if changes_only_precedence(key) && overlaps_another_key(view, descendant, &key.key)? {
                    changed.push((index, key.clone()));
                }
            }
            for (index, mut key) in changed {
                key.differs_beneath = true;
                Arc::make_mut(&mut descendant.overrides).insert(index, key);
            }
        }
        Ok(())
    }
}

fn changes_only_precedence(key: &KeyEffect) -> bool {
    let moves = key.before().map(|it| &it.namespace) != key.after().map(|it| &it.namespace);
    !key.changes_value() && (moves || key.was_final() != key.is_final())
}

fn overlaps_another_key<V: StateView>(view: &V, effect: &ViewEffect, key: &ConfigKey) -> Result<bool, V::Error> {
    for layer in effect.layers() {
        if view.has_key_with_prefix(&layer.path, &format!("{key}{FOLDER_SEPARATOR}"))? {
            return Ok(true);
        }
        for folder in key.folders().filter_map(|folder| ConfigKey::parse(folder).ok()) {
            if view.live_head(&layer.path, &folder)?.is_some() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
