//! Validates a deploy as a direct write of several keys, and its withdrawal as both an undo and an abort.
//!
//! See [`confman_core::deploy`], and "Life of a deploy" in `docs/development/architecture.md`.
//!
//! A rollout may *withhold* published changes from the `ConfigMap`, so a deploy is not simply added to the published
//! values. `missing` lists the changes without which it must be valid too. `bases` has the files that it was merged
//! into, where an unfinished change is published on top of them. Approver rules compare the deploy with those files.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::deploy::{DeployBase, DeployRecord, file_digest, refuse_secret, withheld_from_config_maps};
use confman_core::effect::Edit;
use confman_core::ids::ConfigKey;
use confman_core::proposal::{PublishDeploy, WithdrawDeploy};
use confman_core::snapshot::{RolloutSnapshot, Snapshot, lineage};
use confman_core::unsettled::{Unsettled, Withheld};
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;

use super::relations::Intent;
use super::{ValidationError, Validator};

impl Validator {
    pub(super) fn validate_deploy<V: Snapshot>(
        &self,
        view: &V,
        deploy: &PublishDeploy,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        if deploy.changes.is_empty() {
            return Ok(None);
        }
        let withheld = withheld_from_config_maps(&lineage(view.namespaces(), &deploy.namespace));
        let bases = load_covered_bases(view, deploy, &withheld)?;
        let missing = list_missing_changes(view, deploy, &withheld)?;
        let intent = Intent {
            bases: &bases,
            missing: &missing,
            ..Intent::default()
        };
        let edit = Edit::Values(deploy.values().collect());
        let verdict = self.validate_edit(view, &deploy.namespace, &edit, intent, None)?;
        // Apply would refuse it too, but the plain text would be in the log by then.
        if let Some(verdict) = &verdict
            && let Some(secret) = deploy.changes.keys().find(|key| verdict.rules_for(key).is_masked())
        {
            return Err(ValidationError::Refused(refuse_secret(secret)));
        }
        Ok(verdict)
    }

    /// Attaches the `verdict` on restoring the values from before the deploy, and the `batch` of changes that may keep
    /// running without it.
    ///
    /// It attaches nothing if the deploy was never published, or no rollout lists it as unfinished or failed. `owner`
    /// is the namespace of that rollout, which may be an ancestor.
    pub(super) fn prepare_deploy_withdrawal<V: RolloutSnapshot>(
        &self,
        view: &V,
        withdrawal: &mut WithdrawDeploy,
    ) -> Result<(), ValidationError<V::Error>> {
        if let Some(deploy) = DeployRecord::find(view, &withdrawal.namespace, &withdrawal.id)?
            && let Some((owner, entry)) = deploy.find_in_ledger(view)?
        {
            self.defer_if(true)?;
            withdrawal.verdict = self.validate_end_of_write(view, &deploy.to_change(view)?)?;
            withdrawal.batch = self.validate_withdrawal(view, &owner, &BTreeSet::from([entry.index]))?;
        }
        Ok(())
    }
}

/// Lists the changes among `withheld` that the `ConfigMap` may lack when it gets `deploy`, which must be valid without
/// them.
///
/// An earlier staged deploy of the same namespace is not listed, unless it has failed or `deploy` is applied already:
/// the operator delivers the two together.
fn list_missing_changes<V: Snapshot>(
    view: &V,
    deploy: &PublishDeploy,
    withheld: &Withheld,
) -> Result<Vec<Arc<Unsettled>>, V::Error> {
    let mut missing = Vec::new();
    for unsettled in withheld.changes() {
        let (namespace, index) = (&unsettled.change.namespace, unsettled.change.index);
        let earlier = DeployRecord { namespace, index };
        let may_go_along = !deploy.is_applied && !unsettled.change.has_failed() && *namespace == deploy.namespace;
        if !(may_go_along && earlier.is_staged(view)?) {
            missing.push(Arc::clone(unsettled));
        }
    }
    Ok(missing)
}

/// Loads the files that `deploy` was merged into, where an unfinished change covers them. Apply publishes the deploy only
/// once that change has ended, and only over these files.
fn load_covered_bases<'a, V: Snapshot>(
    view: &V,
    deploy: &'a PublishDeploy,
    withheld: &Withheld,
) -> Result<Vec<(&'a ConfigKey, ConfigValue)>, V::Error> {
    let mut bases = Vec::new();
    for (key, change) in &deploy.changes {
        let base = DeployBase::load(view, withheld, &deploy.namespace, key)?;
        if base.unfinished.is_some()
            && let Some(value) = base.value
            && change.before == Some(file_digest(&value))
        {
            bases.push((key, value));
        }
    }
    Ok(bases)
}
