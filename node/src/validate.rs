//! Validates a command on the leader, before it enters the log.
//!
//! The `prepare` method checks the change against the schemas of every affected view, encrypts secret values, and
//! attaches a `Verdict` that records the result and the revisions it was based on. The state machine compares those
//! revisions when it applies the command, and does not accept an outdated verdict.
//!
//! Handlers also use the validator for dry runs, warnings and schema lookups, and its `Gate` to tell which values are
//! secret.

mod active_schemas;
pub(crate) mod baseline;
mod deadline;
mod gate;
mod namespaces;
mod plain_secrets;
mod reencryption;
mod relations;
mod rollout;
mod rule_patterns;
mod schemas;
mod secret_schemas;
mod served;
mod spec;
mod spring_overrides;
#[cfg(test)]
mod tests;
mod verdict;
mod view_object;
mod view_schemas;
mod violations;
mod warnings;

use std::sync::Arc;

use confman_core::access::Action;
use confman_core::apply::dry_run;
use confman_core::effect::Edit;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath};
use confman_core::namespace::{ConfigNamespace, is_authorized, iter_lineage, schema_lineage};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::{
    Command, DeclareNamespace, MoveRollout, Proposal, PutNamespace, RolloutStep, UpdateEntryMetadata,
};
use confman_core::rollout::Choice;
use confman_core::schema::Violation;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_schema::{NamespaceDocument, ParsedValue, PinnedValidators, SchemaCache, SchemaSet};
use confman_store::{ReadError, SnapshotView, StateReader};
use parking_lot::RwLock;

use self::active_schemas::ActiveSchemaCache;
pub(crate) use self::gate::{Gate, MaskedRequest, is_withheld_from_projection};
pub use self::namespaces::SchemaImpact;
use self::relations::Intent;
pub use self::schemas::{compile_with_references, own_schema_text};
use self::secret_schemas::SecretSchemaCache;
use self::spec::{http_reviewer, reject_plain_secrets};
use self::verdict::validates_effective_views;
use self::violations::ValidationPurpose;
pub use self::warnings::projection_layout;
use crate::auth::access::lineage;
use crate::budget::MemoryBudget;
use crate::budget::large_work::{InputMeter, json_bytes};
pub use crate::compat::validate::*;
use crate::secrets::{KeyPath, SecretError, Secrets};
use crate::time::now;

/// Maximum keys per namespace that a cross-key schema can validate.
const MAX_KEYS: usize = 10_000;
/// Maximum keys that inline validation reads.
const MAX_INLINE_KEYS: usize = 100;
/// Maximum open requests checked in a schema dry run.
const MAX_REQUESTS_CHECKED: usize = 1_000;

/// Decides whether the recipient of a message may read a namespace, and so whether the message may name it.
pub type MayRead<'a> = &'a dyn Fn(&NamespacePath) -> bool;

#[derive(Debug, thiserror::Error)]
pub enum ValidationError {
    /// The command is rejected before it enters the log.
    #[error(transparent)]
    Refused(#[from] Rejection),
    #[error(transparent)]
    State(#[from] ReadError),
    /// A secret value could not be encrypted.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// Only in inline mode: a schema is not compiled yet, or validation is too expensive. Retry on a blocking thread.
    #[error("the command is slow to validate")]
    TakesLong,
}

/// Validates commands against the schemas, and encrypts their secret values. Cheap to clone.
#[derive(Clone)]
pub struct Validator {
    pub(crate) state: StateReader,
    pub(crate) schemas: Arc<SchemaCache>,
    secrets: Secrets,
    /// Whether expensive validation fails with `TakesLong`.
    is_inline: bool,
    /// False on an async worker thread: compiling a schema or waiting for memory then fails with `TakesLong` too.
    may_block: bool,
    memory: MemoryBudget,
    active_schemas: Arc<RwLock<ActiveSchemaCache>>,
    secret_schemas: Arc<SecretSchemaCache>,
}

impl Validator {
    pub fn new(state: StateReader, secrets: Secrets) -> Self {
        Self::with_budget(state, secrets, MemoryBudget::default())
    }

    pub(crate) fn with_budget(state: StateReader, secrets: Secrets, memory: MemoryBudget) -> Self {
        Self {
            state,
            schemas: Arc::new(SchemaCache::with_memory_limit(memory.schema_cache_bytes())),
            secrets,
            is_inline: false,
            may_block: true,
            memory,
            active_schemas: Arc::new(RwLock::new(ActiveSchemaCache::new(memory.schema_cache_bytes() / 4))),
            secret_schemas: Arc::default(),
        }
    }

    /// Returns a copy for use on async workers. Its [`Self::prepare`] fails with [`ValidationError::TakesLong`] rather
    /// than take more than a few milliseconds.
    #[must_use]
    pub fn inline(&self) -> Self {
        Self {
            may_block: false,
            ..self.quick()
        }
    }

    /// Like [`Self::inline`], for a blocking thread: the copy compiles schemas and waits for memory.
    pub(crate) fn quick(&self) -> Self {
        Self {
            is_inline: true,
            ..self.clone()
        }
    }

    /// The log position of the state used for validation; zero before the first entry.
    pub fn applied_position(&self) -> LogPosition {
        self.state
            .applied_position()
            .unwrap_or(LogPosition { term: 0, index: 0 })
    }

    /// Returns the outcome that `command` would have as the next log entry, without storing anything.
    pub(crate) fn dry_run(
        &self,
        view: &SnapshotView<'_>,
        command: Command,
    ) -> Result<Result<Outcome, Rejection>, ReadError> {
        let applied = self.applied_position();
        let at = LogPosition {
            index: applied.index + 1,
            ..applied
        };
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: None,
            idempotency: None,
            command,
        };
        dry_run(view, at, &proposal)
    }

    /// Like [`Self::dry_run`], for a command that has no verdict yet. Returns `None` if it does not pass validation.
    pub(crate) fn rehearse(
        &self,
        view: &SnapshotView<'_>,
        mut command: Command,
    ) -> Result<Option<Result<Outcome, Rejection>>, ReadError> {
        match self.prepare_in(view, &mut command) {
            Ok(()) => self.dry_run(view, command).map(Some),
            Err(ValidationError::State(error)) => Err(error),
            Err(ValidationError::Refused(_) | ValidationError::Secret(_) | ValidationError::TakesLong) => Ok(None),
        }
    }

    pub fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Rejects a command that needs a newer cluster version, because some member may not be able to decode it.
    pub fn check_cluster_version(&self, command: &Command) -> Result<(), Rejection> {
        let needed = command.min_cluster_version();
        let version = self.state.cluster_version();
        // Bootstrap has already checked the version that every member supports.
        if needed <= version || (matches!(command, Command::InitialiseCluster(_)) && self.state.cluster().is_none()) {
            return Ok(());
        }
        Err(Rejection::NewerClusterVersion { needed, version })
    }

    /// Validates `command` against this node's applied state, attaches the verdict, and encrypts its secret values.
    pub fn prepare(&self, command: &mut Command) -> Result<(), ValidationError> {
        self.check_cluster_version(command)?;
        self.state.read(|view| self.prepare_in(view, command))?;
        #[cfg(feature = "next-version")]
        if let Command::PutEntry(put) = command
            && self.state.cluster_version() >= Command::NextPutEntry(put.clone()).min_cluster_version()
        {
            *command = Command::NextPutEntry(put.clone());
        }
        Ok(())
    }

    #[expect(clippy::too_many_lines, reason = "one line for each command")]
    fn prepare_in(&self, view: &SnapshotView<'_>, command: &mut Command) -> Result<(), ValidationError> {
        match command {
            Command::PutEntry(put) => {
                let edit = Edit::single_value(&put.key, Some(&put.value));
                put.verdict = self.validate_write(view, &put.namespace, &edit, Some(&put.actor))?;
                self.protect_secret(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::PutDraft(put) if put.is_deletion => {}
            Command::PutDraft(put) => {
                let edit = Edit::single_value(&put.key, Some(&put.value));
                put.verdict = self.build_verdict(
                    view,
                    &put.namespace,
                    &edit,
                    ValidationPurpose::Write,
                    Intent::default(),
                    &|_| false,
                )?;
                self.protect_secret(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::DeleteEntry(delete) => {
                let edit = Edit::single_value(&delete.key, None);
                delete.verdict = self.validate_write(view, &delete.namespace, &edit, Some(&delete.actor))?;
            }
            Command::RollBackEntry(rollback) => {
                let version = view.version(&rollback.namespace, &rollback.key, rollback.to_version)?;
                let value = version.and_then(|version| version.value);
                let edit = Edit::single_value(&rollback.key, value.as_ref());
                rollback.verdict = self.validate_write(view, &rollback.namespace, &edit, Some(&rollback.actor))?;
            }
            Command::DescribeEntry(describe) => describe.verdict = self.validate_metadata(view, describe)?,
            Command::OpenRequest(open) => {
                open.verdict = self.validate_submission(view, &open.namespace, &open.spec, Some(&open.actor))?;
                for (key, value) in open.spec.values_mut() {
                    self.protect_secret(&open.namespace, key, value, open.verdict.as_ref())?;
                }
            }
            Command::SubmitRequest(submit) => {
                let object = &submit.requester.statement;
                let path = view.claimed_path(&object.kubernetes_namespace, &submit.spec.namespace_ref)?;
                if let Some(path) = path {
                    submit.verdict = self.validate_submission(view, &path, &submit.spec, None)?;
                    reject_plain_secrets(&submit.spec, submit.verdict.as_ref())?;
                }
            }
            Command::ApproveRequest(review) | Command::PublishApproved(review) => {
                review.verdict = self.validate_request(view, &review.request_id, http_reviewer(&review.review))?;
            }
            Command::ActivateStandby(activate) => activate.verdict = self.validate_activation(view, activate)?,
            Command::PublishHeld(held) => match self.validate_timed_step(view, &held.request_id) {
                // No client is waiting for the result, so record the rejection in the log.
                Err(ValidationError::Refused(rejection)) => held.refusal = Some(rejection.to_string()),
                verdict => held.verdict = verdict?,
            },
            Command::VerifyPullRequests(verify) => {
                verify.verdict = self.validate_request(view, &verify.request_id, None)?;
            }
            Command::UndoRequest(undo) => {
                undo.verdict = self.validate_undo(view, &undo.request_id, http_reviewer(&undo.review))?;
            }
            Command::UndoRollout(undo) => undo.verdict = self.validate_undo(view, &undo.request_id, None)?,
            Command::UndoWrite(undo) => undo.verdict = self.validate_undo_of_write(view, undo)?,
            Command::MoveRollout(step) if step.step == RolloutStep::Start => {
                step.batch = self.choose_batch(view, &step.namespace, Choice::default())?;
            }
            Command::MoveRollout(MoveRollout {
                namespace,
                step: RolloutStep::Blame { changes, .. },
                batch,
                ..
            }) => *batch = self.validate_withdrawal(view, namespace, changes)?,
            Command::DecideRollout(decide) => decide.batch = self.validate_decision(view, decide)?,
            Command::DeclareNamespace(_) | Command::PutNamespace(_) | Command::PutSchema(_) => {
                self.check_schema(view, command)?;
                if let Command::DeclareNamespace(DeclareNamespace { path, settings, .. })
                | Command::PutNamespace(PutNamespace { path, settings, .. }) = &*command
                {
                    self.check_secret_exposure(view, command, path, &settings.governance)?;
                }
            }
            Command::InitialiseCluster(_)
            | Command::RegisterStampKey(_)
            | Command::RetireStampKey(_)
            | Command::ReleaseNamespace(_)
            | Command::RejectRequest(_)
            | Command::WithdrawRequest(_)
            | Command::AddComment(_)
            | Command::DismissApproval(_)
            | Command::RecoverAdmins(_)
            | Command::RequestErasure(_)
            | Command::DecideErasure(_)
            | Command::StartReencryption(_)
            | Command::SweepRows(_)
            | Command::FinishSweep(_)
            | Command::MoveRollout(_)
            | Command::DeleteDraft(_)
            | Command::DeleteNamespace(_)
            | Command::DeleteSchema(_)
            | Command::SetIdentity(_)
            | Command::GovernCluster(_)
            | Command::RaiseClusterVersion(_)
            | Command::AddStampKey(_)
            | Command::IssueApiKey(_)
            | Command::RevokeApiKey(_)
            | Command::RecordDelivery(_)
            | Command::RecoverCluster(_)
            | Command::CompareReplicas(_)
            | Command::ReportPullRequestCheck(_)
            | Command::NoteRotation(_) => {}
            #[cfg(feature = "next-version")]
            Command::NextPutEntry(_) => {}
        }
        Ok(())
    }

    /// Returns the new violations that publishing `value` as `key` would cause now.
    pub fn preview_violations(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
    ) -> Result<Vec<Violation>, ValidationError> {
        let edit = Edit::single_value(key, Some(value));
        // Violations need no filtering: only editors read drafts, and an editor may read every descendant that
        // inherits the value.
        let verdict = self.state.read(|view| {
            self.build_verdict(
                view,
                namespace,
                &edit,
                ValidationPurpose::Write,
                Intent::default(),
                &|_| true,
            )
        })?;
        Ok(verdict.map(|verdict| verdict.violations).unwrap_or_default())
    }

    /// Returns the verdict on publishing `edit`, including warnings if `workflow.warnings` is `deny`. `actor` is the
    /// HTTP caller, if any; violations name only the descendants that this caller may read.
    fn validate_write(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError> {
        self.validate_edit(view, namespace, edit, Intent::default(), actor)
    }

    fn validate_edit(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        intent: Intent<'_>,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError> {
        let may_read = |path: &NamespacePath| can_read_namespace(view, actor, path);
        let mut verdict = self.build_verdict(view, namespace, edit, ValidationPurpose::Write, intent, &may_read)?;
        self.add_warnings(view, namespace, edit, &may_read, &mut verdict)?;
        Ok(verdict)
    }

    /// Returns the verdict on a metadata change that flips `final`, or `None` if `final` is unchanged.
    fn validate_metadata(
        &self,
        view: &SnapshotView<'_>,
        command: &UpdateEntryMetadata,
    ) -> Result<Option<Verdict>, ValidationError> {
        let entry = view.entry(&command.namespace, &command.key)?;
        let is_flipped = entry.is_some_and(|entry| entry.meta.is_final != command.meta.is_final);
        if !is_flipped || !validates_effective_views(view)? {
            return Ok(None);
        }
        let edit = Edit::Final(&command.key, command.meta.is_final);
        self.validate_write(view, &command.namespace, &edit, Some(&command.actor))
    }

    /// In inline mode, fails with `TakesLong` if the next step `is_expensive`.
    fn defer_if(&self, is_expensive: bool) -> Result<(), ValidationError> {
        if self.is_inline && is_expensive {
            return Err(ValidationError::TakesLong);
        }
        Ok(())
    }

    /// In inline mode, fails with `TakesLong` if validating `object` against `schema_set` would be slow.
    fn defer_if_slow(&self, schema_set: &SchemaSet, object: &NamespaceDocument) -> Result<(), ValidationError> {
        self.defer_if(self.is_inline && !schema_set.fits_quick_budget(object))
    }

    /// Keeps the validators of `schema_set` from being evicted. In inline mode, fails with `TakesLong` if it cannot.
    fn pin_validators(&self, pinned: &mut PinnedValidators, schema_set: &SchemaSet) -> Result<(), ValidationError> {
        self.defer_if(!pinned.pin(schema_set, self.may_block))
    }

    /// Compiles the schemas that apply to the first namespace of `lineage` into one set.
    fn compile_schema_set(
        &self,
        view: &SnapshotView<'_>,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<SchemaSet, ValidationError> {
        let mut compiled = Vec::new();
        for namespace in schema_lineage(iter_lineage(lineage)) {
            let text = own_schema_text(view, namespace)?;
            compiled.extend(text.map(|text| self.compile_supported(view, &text)).transpose()?);
        }
        Ok(SchemaSet::new(compiled))
    }

    /// Converts a value to the form that schemas validate, decrypting it if possible.
    /// `meter` must outlive the result.
    fn schema_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
        meter: &mut InputMeter,
    ) -> Result<ParsedValue, ValidationError> {
        let value: &ConfigValue = &self.secrets.decrypt_or_original(namespace, key, value);
        let bytes = json_bytes([value]);
        self.defer_if(!self.may_block && meter.is_large_with(bytes))?;
        meter.add(bytes);
        Ok(ParsedValue::from_value(value))
    }

    /// Encrypts `value`, or gives it a keyed digest, if the verdict marks its key as a secret.
    fn protect_secret(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        verdict: Option<&Verdict>,
    ) -> Result<(), ValidationError> {
        let Some(verdict) = verdict else { return Ok(()) };
        let protected = self
            .secrets
            .protect(KeyPath { namespace, key }, value, verdict.rules_for(key));
        protected.map_err(|error| match error {
            SecretError::NoKey => ValidationError::Refused(Rejection::NotSealed {
                key: key.clone(),
                is_stored: false,
            }),
            SecretError::UnknownKey | SecretError::Damaged | SecretError::NoRandomness => error.into(),
        })
    }
}

/// Returns whether `actor` may read the namespace at `path`. Without an actor the result is `false`: the rejection then
/// goes into an object's status or the log, and must not name descendants.
fn can_read_namespace(view: &SnapshotView<'_>, actor: Option<&Actor>, path: &NamespacePath) -> bool {
    let lineage = || lineage(view.namespaces(), path);
    actor.is_some_and(|actor| is_authorized(iter_lineage(&lineage()), actor, Action::ReadPublished))
}
