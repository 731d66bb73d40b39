//! *Deploys*: edits of an adopted `ConfigMap` that the operator publishes without review, as one direct write of
//! several keys. [`DeployScopes`] is the setting that allows them, and `record` what the nodes remember of each.
//!
//! A deploy is *staged* if it goes through a canary first, and *applied* if its pods had it before it was published. A
//! *trial* is a staged deploy that was merged into a temporary value: it goes through the stages and is then withdrawn,
//! because delivering it would make that value permanent.

mod record;
mod warnings;

use std::sync::Arc;

pub use self::record::{DeployProgress, DeployRecord, written_together};
pub(crate) use self::warnings::BlockingChild;
pub use self::warnings::{Audience, blocked_deploys, unapproved_deploys};
use crate::cluster_version::Feature;
pub use crate::deploy_scope::{DEPLOYS_LABEL, DeployScope, DeployScopes};
use crate::digest::Digest;
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::outcome::Rejection;
use crate::proposal::DeployedValue;
use crate::state::StateView;
use crate::unsettled::{History, Stack, Unsettled, Withheld};
use crate::value::{ConfigValue, ValueType};

/// Returns the digest of the bytes that `value` has as a file of a `ConfigMap`.
pub fn file_digest(value: &ConfigValue) -> Digest {
    if value.value_type() == ValueType::Binary {
        return Digest::of(value.canonical_bytes());
    }
    let text = value.json_string().unwrap_or_else(|| value.to_json_text().into());
    Digest::of(text.as_bytes())
}

pub fn refuse_secret(key: &ConfigKey) -> Rejection {
    Rejection::InvalidField {
        field: key.to_string(),
        detail: "it is a secret, which a deploy cannot change; remove it from the manifest".to_owned(),
    }
}

/// The changes that rollouts keep out of the `ConfigMap`s of the first namespace of `lineage`. Its own rollout keeps none
/// out if that is only for HTTP readers, and never an applied deploy.
pub fn withheld_from_config_maps(lineage: &[Arc<ConfigNamespace>]) -> Withheld {
    let own = lineage.first().and_then(|own| own.rollout_plan());
    let is_for_readers = own.is_some_and(|plan| !plan.restarts_pods());
    let is_own = |namespace: &NamespacePath| lineage.first().is_some_and(|own| own.path == *namespace);
    let owners = lineage.iter().skip(usize::from(is_for_readers)).rev();
    Withheld::by_except(owners, |change| {
        change.deployed_to.is_some() && is_own(&change.namespace)
    })
}

/// The state of a key that a deploy builds on.
pub struct DeployBase {
    /// The last good permanent value.
    pub value: Option<ConfigValue>,
    /// True if that value, or an unsettled one above it, was stored as a secret.
    pub is_secret: bool,
    /// The newest change that is temporary, or that a rollout is still delivering.
    pub unfinished: Option<Arc<Unsettled>>,
}

impl DeployBase {
    pub fn load<V: StateView>(
        view: &V,
        withheld: &Withheld,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Self, V::Error> {
        let mut history = History::new(view);
        let (mut value, mut is_secret) = (None, false);
        // The settled layer comes last, so its value is the one that remains.
        for layer in history.layers(namespace, key, withheld)? {
            let version = view.version(namespace, key, layer.number)?;
            is_secret |= layer.digest.is_some() && version.as_ref().is_some_and(Version::is_secret);
            value = version.and_then(|version| version.value);
        }
        let stack = history.stack(namespace, key, withheld)?;
        // An activation stays with its readers even if it fails.
        let unfinished = stack
            .iter()
            .flat_map(Stack::changes)
            .find(|unsettled| !unsettled.change.has_failed() || unsettled.change.is_activation())
            .cloned();
        Ok(Self {
            value,
            is_secret,
            unfinished,
        })
    }

    /// Whether a staged deploy of `change` is a trial: it was merged into the temporary value of `key`, and is to be withdrawn
    /// after the stages, so that the temporary value still ends by itself.
    ///
    /// That needs a rollout that restarts pods, and a deploy that does not delete the key. The deploy must have been
    /// merged into the temporary value and must change it, and that value must differ from the settled one.
    pub fn is_trial<V: StateView>(
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
        key: &ConfigKey,
        change: &DeployedValue,
    ) -> Result<bool, V::Error> {
        let has_stages = |own: &&Arc<ConfigNamespace>| own.rollout_plan().is_some_and(|plan| plan.restarts_pods());
        let Some(own) = lineage.first().filter(has_stages) else {
            return Ok(false);
        };
        let stack = History::new(view).stack(&own.path, key, &withheld_from_config_maps(lineage))?;
        let Some(stack) = stack.filter(|_| change.value.is_some()) else {
            return Ok(false);
        };
        let mut layers = stack.unsettled.iter();
        // Readers do not get a failed change, except for an activation.
        let served = layers.find(|(_, it)| !it.change.has_failed() || it.change.is_activation());
        let Some((layer, _)) = served.filter(|(layer, _)| layer.temporary.is_some()) else {
            return Ok(false);
        };
        let digest = History::new(view).value(&own.path, key, layer.number)?;
        let digest = digest.as_ref().map(file_digest);
        let is_own_edit = change.before == digest && change.value.as_ref().map(file_digest) != digest;
        Ok(is_own_edit && layer.digest != stack.settled.digest && view.has(Feature::DeployTrials)?)
    }

    /// Tells why a deploy that was merged into the file with the digest `before` must wait.
    pub fn find_obstacle(&self, key: &ConfigKey, before: Option<Digest>) -> Option<Rejection> {
        if let Some(change) = &self.unfinished {
            return Some(change.refuse(format!("{key} has an earlier change")));
        }
        (self.value.as_ref().map(file_digest) != before).then(|| Rejection::RolloutRefused {
            detail: format!("{key} has changed meanwhile; the operator merges the deploy again"),
        })
    }
}
