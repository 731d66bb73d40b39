//! Keeps validators in memory while one change is validated, so that schemas that do not fit into the cache together
//! are not compiled again for every view.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::digest::Digest;

use super::compile::SizedValidator;
use super::compiled::CompiledSchema;
use super::schema_set::SchemaSet;
use super::stopwatch::Stopwatch;

/// Validators that stay usable even if the cache evicts them.
pub struct PinnedValidators {
    pinned: Vec<(Arc<CompiledSchema>, Arc<SizedValidator>)>,
    pin_counts: BTreeMap<Digest, usize>,
    max_bytes: u64,
}

impl PinnedValidators {
    /// No further validator is pinned once the pinned ones take `max_bytes`.
    pub fn new(max_bytes: usize) -> Self {
        Self {
            pinned: Vec::new(),
            pin_counts: BTreeMap::new(),
            max_bytes: max_bytes as u64,
        }
    }

    /// Pins the validators of `set`, and returns whether all are pinned. An evicted one is compiled again if
    /// `may_block`, with the [`Stopwatch`] paused.
    ///
    /// Releases the validators of earlier sets, except those that were needed again after a release.
    pub fn pin(&mut self, set: &SchemaSet, may_block: bool) -> bool {
        self.pinned.retain(|(schema, _)| {
            set.schemas().iter().any(|other| Arc::ptr_eq(schema, other))
                || self.pin_counts.get(&schema.digest()).is_some_and(|count| *count > 1)
        });
        set.schemas().iter().all(|schema| self.pin_one(schema, may_block))
    }

    fn pin_one(&mut self, schema: &Arc<CompiledSchema>, may_block: bool) -> bool {
        if self.pinned.iter().any(|(other, _)| Arc::ptr_eq(schema, other)) {
            return true;
        }
        let sizes = self.pinned.iter().map(|(_, validator)| validator.memory_bytes);
        if sizes.fold(0, u64::saturating_add) >= self.max_bytes {
            return false;
        }
        let rebuild = || may_block.then(|| Stopwatch::pause(|| schema.validator().ok()))?;
        let Some(validator) = schema.cached_validator().or_else(rebuild) else {
            return false;
        };
        *self.pin_counts.entry(schema.digest()).or_default() += 1;
        self.pinned.push((Arc::clone(schema), schema.pin(validator)));
        true
    }
}
