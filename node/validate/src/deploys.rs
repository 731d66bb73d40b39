//! Validates a deploy as a direct write of several keys, and its withdrawal as both an undo and an abort.

use std::collections::BTreeSet;

use confman_core::deploy::{DeployRecord, refuse_secret};
use confman_core::effect::Edit;
use confman_core::proposal::{PublishDeploy, WithdrawDeploy};
use confman_core::snapshot::{RolloutSnapshot, Snapshot};
use confman_core::verdict::Verdict;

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
        let verdict = self.validate_write(view, &deploy.namespace, &Edit::Values(deploy.values().collect()), None)?;
        // Apply would refuse it too, but the plain text would be in the log by then.
        if let Some(verdict) = &verdict
            && let Some(secret) = deploy.changes.keys().find(|key| verdict.rules_for(key).is_masked())
        {
            return Err(ValidationError::Refused(refuse_secret(secret)));
        }
        Ok(verdict)
    }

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
