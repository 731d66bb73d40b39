//! What creating and updating a config namespace share, for both HTTP and `ConfigNamespace` objects.

use crate::apply::caller::Caller;
use crate::apply::context::{Lineage, invalid_field};
use crate::apply::journal::Journal;
use crate::audit::{AuditAction, AuditChange};
use crate::digest::Digest;
use crate::ids::{NamespacePath, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{Claim, ConfigNamespace, NamespaceSettings, admin_end};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{SettingsChange, SettingsScope};
use crate::stamp::{GovernanceStatement, Signed, stamp_digest};
use crate::state::Change;
use crate::webhook::WebhookTarget;

/// The action and digests for the audit event of an applied governance change.
pub(crate) struct GovernanceAudit {
    pub(crate) action: AuditAction,
    pub(crate) change: AuditChange,
}

/// The desired state of a namespace, and who requests it.
pub(crate) struct DesiredNamespace<'a> {
    pub(crate) path: &'a NamespacePath,
    pub(crate) settings: &'a NamespaceSettings,
    /// The requesting `ConfigNamespace` object and its stamp; `None` over HTTP.
    pub(crate) claim: Option<(&'a Claim, &'a Signed<GovernanceStatement>)>,
    pub(crate) caller: &'a Caller,
    /// Whether only the fields that differ from the current settings are requested. An object requests all of its spec.
    pub(crate) is_partial: bool,
}

impl DesiredNamespace<'_> {
    pub(super) fn claim(&self) -> Option<Claim> {
        self.claim.map(|(claim, _)| claim.clone())
    }

    pub(super) fn stamp_digest(&self) -> Option<Digest> {
        self.claim.map(|(_, stamp)| stamp_digest(stamp))
    }

    /// Rejects a webhook that is not among those `in_force` from a temporary admin, to whom it would go on sending values.
    /// No stamp covers the webhooks of an object, so RBAC decides who sets those.
    pub(super) fn check_new_webhooks(&self, in_force: &[WebhookTarget], lineage: &Lineage) -> Result<(), Rejection> {
        let has_new = self.settings.webhooks.iter().any(|it| !in_force.contains(it));
        if has_new && self.claim.is_none() && admin_end(lineage, &self.caller.actor).is_some() {
            let detail = "a webhook would outlast your temporary role; ask a permanent admin to add or change it";
            return Err(invalid_field("webhooks", detail));
        }
        Ok(())
    }

    /// Builds the change to submit for approval, on top of the settings `in_force`. `earlier_loosenings` are those of an
    /// earlier request that was not approved.
    pub(super) fn to_settings_change(
        &self,
        in_force: &NamespaceSettings,
        loosened: Vec<Loosening>,
        earlier_loosenings: &[Loosening],
    ) -> SettingsChange {
        SettingsChange {
            settings: self.settings.clone(),
            claim: self.claim(),
            governance_stamp: self.stamp_digest(),
            stamped_at: self.claim.map(|(_, stamp)| stamp.statement.time),
            loosens: Loosening::summarize(&loosened).into(),
            loosened: Loosening::assign_authors(loosened, earlier_loosenings, &self.caller.principal_and_login()),
            scope: if self.is_partial {
                SettingsScope::Fields(in_force.differing_fields(self.settings))
            } else {
                SettingsScope::All
            },
        }
    }
}

/// Returns whether a stamp made at `time` is newer than the namespace's settings. Always true for `/` while it is
/// unchanged since bootstrap.
pub(crate) fn is_newer_than_settings(time: Timestamp, namespace: &ConfigNamespace) -> bool {
    let is_bootstrap_state = namespace.governance_stamp.is_none() && namespace.updated_by == Principal::operator();
    is_bootstrap_state || time > namespace.updated_at
}

pub(crate) fn declared_outcome(namespace: &ConfigNamespace) -> Outcome {
    Outcome::NamespaceDeclared {
        path: namespace.path.clone(),
        revision: namespace.revision,
    }
}

/// Writes the namespace and, if an object claims it, the claim. The grants of an earlier object then no longer end.
pub(crate) fn write_namespace(journal: &mut Journal, mut namespace: ConfigNamespace) {
    if let Some(claim) = &namespace.claim {
        namespace.released = None;
        journal.put(Change::PutClaim {
            kubernetes_namespace: claim.kubernetes_namespace.clone(),
            name: claim.name.clone(),
            path: namespace.path.clone(),
        });
    }
    journal.put(Change::PutNamespace(Box::new(namespace)));
}
