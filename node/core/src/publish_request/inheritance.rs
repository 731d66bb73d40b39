//! What a request records about inheritance, so that it publishes the result that its reviewers saw.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::PublishRequest;
use crate::cluster::ClusterRecord;
use crate::digest::Digest;
use crate::effect::{Edit, Effect, Origin};
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::reviewers::is_by_person;
use crate::state::StateView;

/// Recorded from cluster version 3 on, for each request that can alter an effective view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Inheritance {
    /// The inherited value that each deletion reveals and each new override replaces: at submission, then at publication.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub inherited: BTreeMap<ConfigKey, Origin>,
    /// For a change of `final` or `inherit`: digest of the values that it would reveal at submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revealed: Option<Digest>,
    /// The descendants whose own values a final key would start to override.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub overridden: BTreeSet<NamespacePath>,
}

impl PublishRequest {
    /// What publishing it now would do; none if it cannot alter a view. `lineage` is that of its namespace.
    pub fn effect<V: StateView>(&self, view: &V, lineage: &[Arc<ConfigNamespace>]) -> Result<Option<Effect>, V::Error> {
        let Some(edit) = lineage.first().and_then(|own| Edit::of_request(self, own)) else {
            return Ok(None);
        };
        let mut effect = Effect::of(view, lineage, &edit)?;
        if let Some((effect, recorded)) = effect.as_mut().zip(self.inheritance.as_ref()) {
            effect.add_overridden(&recorded.overridden);
        }
        Ok(effect)
    }

    /// Records `effect` at submission.
    pub(crate) fn record_effect(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        self.inheritance = Some(Box::new(Inheritance {
            inherited: effect.inherited().clone(),
            revealed: self.spec().is_none().then(|| effect.revealed_digest()),
            overridden: BTreeSet::new(),
        }));
        self.raise_requirements(effect, cluster);
    }

    /// Adds what the namespaces changed by `effect` require. Requirements never drop while a request is open.
    pub fn raise_requirements(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        self.required_approvals = self.required_approvals.max(self.approvals_for(effect, cluster));
        if !effect.overridden().is_empty() {
            let recorded = &mut self.inheritance.get_or_insert_default().overridden;
            recorded.extend(effect.overridden().iter().cloned());
        }
    }

    /// Approvals that the protected namespaces changed by `effect` require; one more if a machine submitted it.
    pub(crate) fn approvals_for(&self, effect: &Effect, cluster: &ClusterRecord) -> u8 {
        let required = effect.required_approvals(cluster);
        let is_by_machine = || !self.steps.first().is_some_and(|it| is_by_person(&cluster.identity, it));
        required + u8::from(required > 0 && is_by_machine())
    }

    /// True if one of its values would take effect as `final` over a descendant's, which makes it a governance change.
    pub fn needs_admin(&self) -> bool {
        self.spec().is_some() && self.inheritance.as_ref().is_some_and(|it| !it.overridden.is_empty())
    }

    /// The keys that it deletes and that would now inherit another value than at submission.
    pub fn outdated_reveals<'a>(&'a self, effect: &'a Effect) -> impl Iterator<Item = &'a ConfigKey> {
        let deleted = self.effective_changes().filter(|change| change.value.is_none());
        let keys = deleted.map(|change| change.key);
        keys.filter(|key| self.inherits_other_value(key, effect))
    }

    /// True if `key`, which `effect` deletes, would inherit another value than the recorded one.
    pub(crate) fn inherits_other_value(&self, key: &ConfigKey, effect: &Effect) -> bool {
        let digest = |origins: &BTreeMap<ConfigKey, Origin>| origins.get(key).map(|origin| origin.digest);
        let recorded = self.inheritance.as_ref();
        recorded.is_some_and(|recorded| digest(&recorded.inherited) != digest(effect.inherited()))
    }
}
