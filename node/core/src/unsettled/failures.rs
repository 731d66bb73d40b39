//! Compares values with the failures that a key remembers, whether or not a ledger still lists them.
//!
//! A key remembers each version that has failed in a rollout. A later value repeats the failure if it keeps all the
//! edits of that version, and carries it if it keeps any. A carrier is a version that carries a failure without having
//! failed itself.
//!
//! For example, version 2 of a file adds a typo and fails, and version 3 changes another line. Version 3 is a carrier,
//! so the last good value is that of version 1.
//!
//! A layer is a version whose change has not been undone and has not expired. Its `original` is the version that the
//! change wrote, and its `number` is that version or a restored copy. The `base` of a failure is the permanent version
//! that the failed one replaced. A version is delivered once a rollout has accepted it for all readers.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use super::{Carried, History, Layer};
use crate::cluster_version::Feature;
use crate::entry::{Version, VersionFailure};
use crate::ids::{ConfigKey, NamespacePath};
use crate::places::{Edits, Outline, Rules};
use crate::rollout::WithheldChange;
use crate::state::StateView;
use crate::value::ConfigValue;

/// How many carriers the search for the last good layer passes one by one. From then on it jumps to the base of each
/// failure, because it runs while the log is applied. Changing this needs a new cluster version.
const MAX_CARRIERS: usize = 16;

/// The [edits](History::failed_edits) of one key's failures, by version.
type KnownEdits = BTreeMap<u64, Option<Edits>>;

/// A value that is compared with failures, and read at most once for all of them.
struct Candidate<'a> {
    key: &'a ConfigKey,
    value: Option<&'a ConfigValue>,
    outline: OnceCell<Outline>,
}

impl<'a> Candidate<'a> {
    const fn new(key: &'a ConfigKey, value: Option<&'a ConfigValue>) -> Self {
        Self {
            key,
            value,
            outline: OnceCell::new(),
        }
    }

    fn carries(&self, edits: &Edits) -> Carried {
        let read = || Outline::under(edits.rules(), self.key, self.value);
        Carried::of(edits, self.outline.get_or_init(read))
    }
}

impl<V: StateView> History<'_, V> {
    /// Returns what the failed version changed, or `None` if that is secret or no longer stored.
    pub fn failed_edits(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
    ) -> Result<Option<Edits>, V::Error> {
        let Some(sides) = self.failed_sides(namespace, key, failure)? else {
            return Ok(None);
        };
        let rules = Rules::of(self.view)?;
        let [before, after] = sides.map(|side| Arc::new(Outline::under(rules, key, side.as_ref())));
        let edits = Edits::between_outlines(key, before, after);
        // If the version was built on other failed versions, find the first of that chain. An edit that merely returns
        // to the value before the chain is not part of this failure.
        let outcomes = Self::new(self.view).outcomes(namespace, key)?;
        let Some(first) =
            std::iter::successors(outcomes.failure_of(failure.base), |it| outcomes.failure_of(it.base)).last()
        else {
            return Ok(Some(edits));
        };
        Ok(Some(match self.failed_sides(namespace, key, first)? {
            Some([good, _]) => edits.beyond(&Outline::under(rules, key, good.as_ref())),
            None => edits,
        }))
    }

    fn failed_edits_once<'k>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
        known: &'k mut KnownEdits,
    ) -> Result<Option<&'k Edits>, V::Error> {
        let edits = match known.entry(failure.version) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(self.failed_edits(namespace, key, failure)?),
        };
        Ok(edits.as_ref())
    }

    /// Loads the value that the failed version replaced, and its own.
    pub(super) fn failed_sides(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
    ) -> Result<Option<[Option<ConfigValue>; 2]>, V::Error> {
        let is_comparable = |version: &Version| !version.is_secret() && !version.is_erased();
        let Some(failed) = self
            .view
            .version(namespace, key, failure.version)?
            .filter(is_comparable)
        else {
            return Ok(None);
        };
        let base = self.view.version(namespace, key, failure.base)?.filter(is_comparable);
        if base.is_none() && failure.base > 0 {
            return Ok(None);
        }
        let before = match base.and_then(|base| base.value) {
            Some(own) => Some(own),
            None => self.inherited_value(namespace, key)?,
        };
        Ok(Some([before, failed.value]))
    }

    /// Returns whether `value` is the failed one, or keeps all its edits while no other value has delivered them.
    pub fn repeats_failure(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
        value: Option<&ConfigValue>,
    ) -> Result<bool, V::Error> {
        self.keeps_all_of(namespace, failure, &Candidate::new(key, value), &mut KnownEdits::new())
    }

    fn keeps_all_of(
        &self,
        namespace: &NamespacePath,
        failure: &VersionFailure,
        candidate: &Candidate<'_>,
        known: &mut KnownEdits,
    ) -> Result<bool, V::Error> {
        let (key, value) = (candidate.key, candidate.value);
        if value.map(ConfigValue::digest) == failure.digest {
            return Ok(true);
        }
        // Logs from before cluster version 7 replay with the older comparison of lines.
        if !self.view.has(Feature::Places)? {
            let change = self.failed_change(namespace, key, failure)?;
            return Ok(change.is_some_and(|change| change.carried_by(value) == Carried::All));
        }
        if failure.are_edits_delivered {
            return Ok(false);
        }
        let edits = self.failed_edits_once(namespace, key, failure, known)?;
        Ok(edits.is_some_and(|edits| candidate.carries(edits) == Carried::All))
    }

    /// Finds the failure of `layer` itself, or else an earlier one that it repeats or carries.
    pub fn failure_in(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        layer: &Layer,
    ) -> Result<Option<VersionFailure>, V::Error> {
        self.failure_as_of(namespace, key, layer, None, &mut KnownEdits::new())
    }

    /// Like `failure_in`. With `as_of`, only the failures up to that log index count.
    ///
    /// A layer that was built on a failure has it if it keeps any of its edits. Once the rollout has delivered a
    /// version in between, the layer must repeat all of them, and the failed value must not have been delivered since.
    fn failure_as_of(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        layer: &Layer,
        as_of: Option<u64>,
        known: &mut KnownEdits,
    ) -> Result<Option<VersionFailure>, V::Error> {
        let outcomes = self.outcomes(namespace, key)?;
        // Only this or an earlier version's failure can be in the layer. A failure from before cluster version 7 has no
        // `index`, and always counts.
        let counts = |failure: &&VersionFailure| {
            failure.version <= layer.original && as_of.is_none_or(|index| failure.index <= Some(index))
        };
        let own = outcomes.failure_of(layer.original).filter(counts);
        // Load the value only if that can change the answer. A lost value was erased or dropped by retention.
        if own.is_some() || layer.is_lost || !outcomes.all_failures().any(|failure| counts(&failure)) {
            return Ok(own.cloned());
        }
        let value = self.value(namespace, key, layer.number)?;
        let candidate = Candidate::new(key, value.as_ref());
        // `all_failures` also has those whose values have been delivered since, which `failures` leaves out.
        for failure in outcomes.all_failures().rev().filter(counts) {
            let has_it = if self.is_built_on(namespace, key, layer, failure)? {
                self.keeps_part_of(namespace, failure, &candidate, known)?
            } else {
                outcomes.failures().contains(failure) && self.keeps_all_of(namespace, failure, &candidate, known)?
            };
            if has_it {
                return Ok(Some(failure.clone()));
            }
        }
        Ok(None)
    }

    /// Returns whether the rollout delivered no version from the failed one up to `layer`.
    fn is_built_on(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        layer: &Layer,
        failure: &VersionFailure,
    ) -> Result<bool, V::Error> {
        if failure.index.is_some() {
            return Ok(failure.replaced_by.is_none_or(|delivered| layer.original < delivered));
        }
        // For a failure from before cluster version 7, only the ledger can tell.
        let withheld = self.withheld_around(namespace)?;
        let stack = self.stack(namespace, key, &withheld)?;
        Ok(stack.is_some_and(|stack| stack.unsettled.iter().any(|(it, _)| it.original == failure.version)))
    }

    /// What cannot be compared is kept, unless `candidate` is the value that the failed version replaced.
    fn keeps_part_of(
        &mut self,
        namespace: &NamespacePath,
        failure: &VersionFailure,
        candidate: &Candidate<'_>,
        known: &mut KnownEdits,
    ) -> Result<bool, V::Error> {
        let (key, value) = (candidate.key, candidate.value);
        let digest = value.map(ConfigValue::digest);
        if digest == failure.digest {
            return Ok(true);
        }
        Ok(match self.failed_edits_once(namespace, key, failure, known)? {
            Some(edits) => candidate.carries(edits) != Carried::Nothing,
            None => value.is_some() && digest != self.at(namespace, key, failure.base)?.digest,
        })
    }

    /// Like [`Self::last_good_as_of`], with the failures as they stand now.
    pub fn last_good_at(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Layer, V::Error> {
        self.last_good_as_of(namespace, key, number, None)
    }

    /// Returns what a change on top of version `base` is compared with: the newest permanent layer up to `base` that has
    /// not been undone, and has no [failure](Self::failure_in). Changes that are still in their rollout count as good.
    ///
    /// For a published change, `as_of` is its log index, and later failures and undos do not count.
    pub fn last_good_as_of(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        base: u64,
        as_of: Option<u64>,
    ) -> Result<Layer, V::Error> {
        // `permanent_as_of` takes a version number rather than a log index. It ignores the undos after that version.
        let last_undo = if as_of.is_some() { base } else { u64::MAX };
        let mut layer = self.permanent_as_of(namespace, key, base, last_undo)?;
        let (mut known, mut carriers) = (KnownEdits::new(), 0);
        while let Some(failure) = self.failure_as_of(namespace, key, &layer, as_of, &mut known)? {
            // Below a failed version, go on at its base. Below a carrier, go on at the previous version, which may be a
            // good one that came after the failure.
            let beneath = if failure.version == layer.original || carriers == MAX_CARRIERS {
                failure.base
            } else {
                carriers += 1;
                layer.original.saturating_sub(1)
            };
            layer = self.permanent_as_of(namespace, key, beneath, last_undo)?;
        }
        Ok(layer)
    }

    /// Returns the last version of `key` that the ledger's entry `change` wrote.
    pub(crate) fn written_version(
        &self,
        change: &WithheldChange,
        key: &ConfigKey,
    ) -> Result<Option<Version>, V::Error> {
        let namespace = &change.namespace;
        let Some(base) = change.bases.get(key) else {
            return Ok(None);
        };
        let mut low = base + 1;
        let mut high = if change.is_merged() {
            self.last_version(namespace, key)?
        } else {
            low
        };
        // A merged entry can stand for any number of versions, which are in the order of the log.
        while low < high {
            let middle = (low + high).div_ceil(2);
            let version = self.view.version(namespace, key, middle)?;
            if version.is_some_and(|version| version.position.index > change.index) {
                high = middle - 1;
            } else {
                low = middle;
            }
        }
        self.view.version(namespace, key, low)
    }
}
