//! Compares values with the failures that a key remembers, whether or not a ledger still lists them.

use super::{Carried, History, Layer, ValueChange};
use crate::entry::{Version, VersionFailure};
use crate::ids::{ConfigKey, NamespacePath};
use crate::rollout::HeldChange;
use crate::state::StateView;
use crate::value::ConfigValue;

impl<V: StateView> History<'_, V> {
    /// Returns what the failed version changed, or `None` if that is secret or no longer stored.
    pub fn failed_change(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
    ) -> Result<Option<ValueChange>, V::Error> {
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
        Ok(Some(ValueChange::between(before.as_ref(), failed.value.as_ref())))
    }

    /// Returns whether `value` is the failed one, or has all the lines and members that the failed one changed.
    pub fn repeats_failure(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
        value: Option<&ConfigValue>,
    ) -> Result<bool, V::Error> {
        if value.map(ConfigValue::digest) == failure.digest {
            return Ok(true);
        }
        let change = self.failed_change(namespace, key, failure)?;
        Ok(change.is_some_and(|change| change.carried_by(value) == Carried::All))
    }

    /// Finds the failure of `layer` itself, or else an earlier one that it repeats.
    pub fn failure_in(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        layer: &Layer,
    ) -> Result<Option<VersionFailure>, V::Error> {
        let outcomes = self.outcomes(namespace, key)?;
        if outcomes.failures().is_empty() || layer.is_lost {
            return Ok(outcomes.failure_of(layer.original).cloned());
        }
        let value = self.value(namespace, key, layer.number)?;
        for failure in outcomes.failures().iter().rev() {
            if failure.version <= layer.original && self.repeats_failure(namespace, key, failure, value.as_ref())? {
                return Ok(Some(failure.clone()));
            }
        }
        Ok(None)
    }

    /// Returns the newest permanent layer among the versions up to `number` that has no [failure](Self::failure_in).
    pub fn last_good_at(&mut self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Layer, V::Error> {
        let mut layer = self.permanent_up_to(namespace, key, number)?;
        while let Some(failure) = self.failure_in(namespace, key, &layer)? {
            let beneath = if failure.version == layer.original {
                failure.base
            } else {
                layer.original.saturating_sub(1)
            };
            layer = self.permanent_up_to(namespace, key, beneath)?;
        }
        Ok(layer)
    }

    /// Returns the last version of `key` that the ledger's entry `change` wrote.
    pub(crate) fn written_version(&self, change: &HeldChange, key: &ConfigKey) -> Result<Option<Version>, V::Error> {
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
