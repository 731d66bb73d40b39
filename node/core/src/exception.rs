//! Decides which audit events are exceptions: changes of what applications get that no second person approved.
//!
//! It reads only an event and the settings stored beside it, so it also judges the events of earlier releases. Where
//! those do not tell, the event is an exception.

use serde_json::Value;

use crate::audit::{AuditEvent, AuditKind};
use crate::publish_request::Operation;
use crate::rollout_settings::SAFEGUARDS_LABEL;
use crate::state::{SettingsRecord, StateView};
use crate::stored_text::marks::{DEPLOY_AUTHOR, PROMOTED_BY, escape_name, is_system, own_words};

/// Why an event is an exception. The names are public and permanent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "kebab-case")]
pub enum Exception {
    DirectWrite,
    UnreviewedRequest,
    UnreviewedDeploy,
    InstantRollback,
    Undo,
    /// The operator took a change back, because its rollout failed.
    AutomaticRollback,
    /// Reviewers approved the values, but one person chose when and for how long they apply.
    StandbyActivation,
    /// A temporary change ended, whose start was an exception too.
    UnreviewedExpiry,
    RolloutDecision,
    UnreviewedSettings,
    Restore,
    #[strum(serialize = "configmap-paused")]
    ConfigMapPaused,
    #[strum(serialize = "configmap-unpaused")]
    ConfigMapUnpaused,
    HandEdit,
}

impl AuditEvent {
    /// Says why this event is an exception, if it is one.
    pub fn exception<V: StateView>(&self, view: &V) -> Result<Option<Exception>, V::Error> {
        use AuditKind as Kind;

        // No wildcard, so that a new kind does not compile until it is decided.
        let found = match self.detail().kind {
            Kind::ConfigUnreviewed => Some(self.unreviewed_write()),
            Kind::ConfigRolledBack => Some(Exception::InstantRollback),
            Kind::RequestUndone if self.change.is_some() && is_system(&self.actor.principal) => {
                Some(Exception::AutomaticRollback)
            }
            Kind::RequestUndone => Some(Exception::Undo),
            Kind::ConfigWriteUndone | Kind::RolloutHeldBack => Some(Exception::AutomaticRollback),
            Kind::StandbyActivated | Kind::StandbyExtended => Some(Exception::StandbyActivation),
            Kind::RequestExpired => self.ends_exception().then_some(Exception::UnreviewedExpiry),
            Kind::RolloutStopped => Some(Exception::RolloutDecision),
            Kind::RolloutPromoted => (!self.has_two_promoters()).then_some(Exception::RolloutDecision),
            Kind::ClusterRecovered => Some(Exception::Restore),
            Kind::ConfigMapPaused => Some(Exception::ConfigMapPaused),
            Kind::ConfigMapUnpaused => Some(Exception::ConfigMapUnpaused),
            Kind::ConfigMapEdited => Some(Exception::HandEdit),
            // Its readers lose what it inherited.
            Kind::NamespaceDeleted => self.workflow.is_none().then_some(Exception::UnreviewedSettings),
            Kind::NamespaceUpdated | Kind::EntryDescribed => {
                let is_exception = self.workflow.is_none() && self.changes_served_settings(view)?;
                is_exception.then_some(Exception::UnreviewedSettings)
            }

            // A person other than the authors has approved it. A machine's approval only adds to that.
            Kind::ConfigPublished
            // These deliver a change that was judged when it was published, or report on it.
            | Kind::RolloutMoved | Kind::RolloutSkipRequested | Kind::RolloutSucceeded | Kind::RolloutUntested
            | Kind::RolloutFailed | Kind::RolloutAborted | Kind::RolloutReplaced | Kind::RolloutSkipped
            // These publish nothing themselves.
            | Kind::RequestSubmitted | Kind::RequestApproved | Kind::RequestRejected | Kind::RequestWithdrawn
            | Kind::RequestSuperseded | Kind::RequestCommented | Kind::RequestReopened | Kind::RequestReplaced
            | Kind::RequestExpiryFailed | Kind::PullRequestVerified | Kind::PullRequestWritersFound
            | Kind::ApprovalDismissed | Kind::MachineApproved | Kind::MachineBypassed | Kind::StandbyBlocked
            | Kind::StandbyUnblocked | Kind::DraftUpdated | Kind::DraftDeleted | Kind::RotationDue
            | Kind::ClusterInitialised | Kind::NamespaceCreated | Kind::NamespaceReleased | Kind::SchemaStored
            | Kind::SchemaDeleted
            // These decide who may read and write.
            | Kind::StampKeyRegistered | Kind::StampKeyRetired | Kind::IdentityUpdated | Kind::ClusterGoverned
            | Kind::ApiKeyIssued | Kind::ApiKeyRevoked | Kind::AdminRecoveryRequested
            // These leave the values that are in use as they are.
            | Kind::ErasureRequested | Kind::ErasureStarted | Kind::ErasureAttested | Kind::ErasureFinished
            | Kind::DraftErased | Kind::ReencryptionStarted | Kind::ReencryptionFinished
            | Kind::Unknown => None,
        };

        // Whatever it changes, each request that a verifier counts as unreviewed is listed.
        Ok(found.or(self
            .publishes_unreviewed_request()
            .then_some(Exception::UnreviewedRequest)))
    }

    fn unreviewed_write(&self) -> Exception {
        match &self.workflow {
            Some(workflow) if workflow.operation == Some(Operation::Rollback) => Exception::InstantRollback,
            Some(_) => Exception::UnreviewedRequest,
            None if self.actor.principal.name.starts_with(DEPLOY_AUTHOR) => Exception::UnreviewedDeploy,
            None => Exception::DirectWrite,
        }
    }

    /// The reviewers of any other temporary change have approved its end.
    fn ends_exception(&self) -> bool {
        let is_activation = self.workflow.as_ref().is_some_and(|it| it.options.standby.is_some());
        is_activation || self.is_of_unreviewed_request()
    }

    /// Reads `rollout: MOVE; promoted by FIRST and ACTOR`.
    fn has_two_promoters(&self) -> bool {
        let actor = escape_name(&self.actor.principal.to_string());
        let description = self.comment.as_deref().and_then(|it| it.strip_prefix("rollout: "));
        let before_actor = description.and_then(|it| own_words(it).strip_suffix(actor.as_str()));
        before_actor.is_some_and(|it| it.contains(PROMOTED_BY) && it.ends_with(" and "))
    }

    fn changes_served_settings<V: StateView>(&self, view: &V) -> Result<bool, V::Error> {
        let Some(change) = &self.change else { return Ok(false) };
        let record = view.event_settings(self.position.index, self.seq)?;
        Ok(record.map_or(change.previous_digest != change.new_digest, |it| {
            it.changes_served_settings()
        }))
    }
}

impl SettingsRecord {
    /// Whether it changes a setting that decides which values applications get. A schema does, since it marks the secrets
    /// that `ConfigMap`s leave out.
    pub(crate) fn changes_served_settings(&self) -> bool {
        // A record has only the settings that differ.
        let has_served_setting = |side: &str| {
            let settings: Value = serde_json::from_str(side).unwrap_or_default();
            let pointers = ["/final", "/governance/inherit", "/governance/schema"];
            let rollout = settings.get("labels").and_then(|labels| labels.get(SAFEGUARDS_LABEL));
            rollout.is_some() || pointers.into_iter().any(|it| settings.pointer(it).is_some())
        };
        has_served_setting(&self.before) || has_served_setting(&self.after)
    }
}
