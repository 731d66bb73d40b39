//! Validates a command on the leader, before it enters the log, or [`offline`]. The state comes from any
//! [`Snapshot`], and the clock and the encryption keys from a [`Host`].
//!
//! `prepare_in` checks the change against the schemas of every affected view, encrypts secret values, and
//! attaches a `Verdict` that records the result and the revisions it was based on. The state machine compares those
//! revisions when it applies the command, and does not accept an outdated verdict.
//!
//! Handlers also use the validator for dry runs, warnings and schema lookups, and its `Gate` to tell which values are
//! secret.
//!
//! A namespace's inheritance layers are the providers in its lineage: those that it gets values from.
//!
//! Most commands are cheap, so a caller can first try a copy made by `inline` or `quick`. Such a copy fails with
//! `TakesLong` before any expensive step (`defer_if`), and the caller then repeats the call with the full validator on
//! a blocking thread.

mod active_schemas;
pub mod baseline;
mod binding_keys;
mod binding_summaries;
pub mod changes;
mod deadline;
mod deploys;
mod endings;
mod gate;
#[cfg(test)]
mod growth_tests;
mod host;
pub mod large_work;
mod marked_keys;
mod namespaces;
pub mod offline;
mod origins;
mod plain_secrets;
mod relations;
mod remains;
mod rollout;
mod rule_patterns;
mod schema_keywords;
mod schemas;
mod served;
mod spec;
mod spring_overrides;
mod temporary;
mod verdict;
mod view_object;
mod view_schemas;
mod violations;
mod warnings;

use std::sync::Arc;

use confman_core::access::Action;
use confman_core::apply::{Transition, apply, assumed, dry_run, dry_run_with_rows};
use confman_core::effect::Edit;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath};
use confman_core::namespace::{Channel, ConfigNamespace, is_authorized, iter_lineage, schema_lineage};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::{
    Command, DeclareNamespace, MoveRollout, Proposal, PutNamespace, RolloutStep, UpdateEntryMetadata,
};
use confman_core::rollout::Choice;
use confman_core::schema::Violation;
use confman_core::snapshot::{RolloutSnapshot, Snapshot, lineage};
pub use confman_core::validation_error::ValidationError;
use confman_core::validation_error::{SecretError, TakesLong};
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_schema::{NamespaceDocument, ParsedValue, PinnedValidators, SchemaCache, SchemaSet};
use parking_lot::RwLock;

use self::active_schemas::ActiveSchemaCache;
pub use self::active_schemas::ActiveSchemas;
use self::binding_summaries::BindingSummaries;
pub use self::gate::{Gate, MaskedRequest, is_withheld_from_projection};
pub use self::host::{CacheLimits, Host};
pub use self::marked_keys::MarkedKeys;
use self::marked_keys::MarksCache;
pub use self::namespaces::SchemaImpact;
pub use self::plain_secrets::is_plain_text;
use self::relations::Intent;
pub use self::schemas::{compile_with_references, own_schema_text};
use self::spec::{http_reviewer, reject_plain_secrets};
use self::violations::ValidationPurpose;
pub use self::warnings::{
    Switch, may_warn_about_write, projection_layout, shared_folder_warnings, standby_warnings_for_deploy,
    standby_warnings_for_final, standby_warnings_for_settings,
};
use crate::large_work::{InputMeter, json_bytes};

/// Maximum keys per namespace that a cross-key schema can validate.
const MAX_KEYS: usize = 10_000;
/// Maximum keys that inline validation reads.
const MAX_INLINE_KEYS: usize = 100;
/// Maximum open requests checked in a schema dry run.
const MAX_REQUESTS_CHECKED: usize = 1_000;

/// Decides whether the recipient of a message may read a namespace, and so whether the message may name it.
pub type MayRead<'a> = &'a dyn Fn(&NamespacePath) -> bool;

/// Validates commands against the schemas, and encrypts their secret values. Cheap to clone.
#[derive(Clone)]
pub struct Validator {
    host: Arc<dyn Host>,
    schemas: Arc<SchemaCache>,
    /// Whether expensive validation fails with `TakesLong`.
    is_inline: bool,
    /// False on an async worker thread: compiling a schema or waiting for memory then fails with `TakesLong` too.
    may_block: bool,
    /// False offline, for values that may be published already.
    refuses_breaks: bool,
    limits: CacheLimits,
    active_schemas: Arc<RwLock<ActiveSchemaCache>>,
    summaries: Arc<BindingSummaries>,
    marks: Arc<MarksCache>,
}

impl Validator {
    pub fn new(host: Arc<dyn Host>, limits: CacheLimits) -> Self {
        Self {
            host,
            schemas: Arc::new(SchemaCache::with_memory_limit(limits.schema_bytes)),
            is_inline: false,
            may_block: true,
            refuses_breaks: true,
            limits,
            active_schemas: Arc::new(RwLock::new(ActiveSchemaCache::new(limits.schema_bytes / 4))),
            summaries: Arc::default(),
            marks: Arc::default(),
        }
    }

    pub const fn schema_cache(&self) -> &Arc<SchemaCache> {
        &self.schemas
    }

    /// Returns a copy for use on async workers. It fails with [`ValidationError::TakesLong`] rather
    /// than take more than a few milliseconds.
    #[must_use]
    pub fn inline(&self) -> Self {
        Self {
            may_block: false,
            ..self.quick()
        }
    }

    /// Like [`Self::inline`], for a blocking thread: the copy compiles schemas and waits for memory.
    #[must_use]
    pub fn quick(&self) -> Self {
        Self {
            is_inline: true,
            ..self.clone()
        }
    }

    /// Returns the outcome that `command` would have as the next log entry, without storing anything.
    pub fn dry_run<V: Snapshot>(&self, view: &V, command: Command) -> Result<Result<Outcome, Rejection>, V::Error> {
        let (position, proposal) = (self.next_position(), self.proposal(command));
        if self.host.is_offline() {
            return Ok(assumed::apply(view, position, &proposal)?.result);
        }
        dry_run(view, position, &proposal)
    }

    /// Like [`Self::dry_run`], with the rows that decide what applications get. Where HTTP is closed, a caller who
    /// `has_kubernetes_login` would act through a Kubernetes object, to the same effect.
    pub fn dry_run_with_rows<V: Snapshot>(
        &self,
        view: &V,
        command: Command,
        has_kubernetes_login: bool,
    ) -> Result<Transition, V::Error> {
        let (position, proposal) = (self.next_position(), self.proposal(command));
        let over_http = dry_run_with_rows(view, position, &proposal, Channel::Http)?;
        if has_kubernetes_login && matches!(over_http.result, Err(Rejection::ChannelClosed { .. })) {
            return dry_run_with_rows(view, position, &proposal, Channel::Kubernetes);
        }
        Ok(over_http)
    }

    /// Like [`Self::dry_run`], with every row that `command` would write.
    pub fn transition<V: Snapshot>(&self, view: &V, command: Command) -> Result<Transition, V::Error> {
        apply(view, self.next_position(), &self.proposal(command))
    }

    fn next_position(&self) -> LogPosition {
        let applied = self.host.applied_position();
        LogPosition {
            index: applied.index + 1,
            ..applied
        }
    }

    fn proposal(&self, command: Command) -> Proposal {
        Proposal {
            proposed_at: self.host.now(),
            trace_id: None,
            idempotency: None,
            command,
        }
    }

    /// Like [`Self::dry_run`], for a command that has no verdict yet. Returns `None` if it does not pass validation.
    pub fn rehearse<V: RolloutSnapshot>(
        &self,
        view: &V,
        mut command: Command,
    ) -> Result<Option<Result<Outcome, Rejection>>, V::Error> {
        match self.prepare_in(view, &mut command) {
            Ok(()) => self.dry_run(view, command).map(Some),
            Err(ValidationError::State(error)) => Err(error),
            Err(ValidationError::Refused(_) | ValidationError::Secret(_) | ValidationError::TakesLong) => Ok(None),
        }
    }

    /// Validates `command` against `view`, attaches the verdict, and encrypts its secret values.
    ///
    /// A command that moves a rollout gets a `Batch` instead: the changes that may start, or may keep running when
    /// others are withdrawn (`rollout.rs`). The withdrawal of a deploy gets both.
    #[expect(clippy::wildcard_enum_match_arm, reason = "`prepare_change` lists every command")]
    pub fn prepare_in<V: RolloutSnapshot>(
        &self,
        view: &V,
        command: &mut Command,
    ) -> Result<(), ValidationError<V::Error>> {
        match command {
            Command::MoveRollout(step) if step.step == RolloutStep::Start => {
                step.batch = self.choose_batch(view, &step.namespace, Choice::default())?;
            }
            Command::MoveRollout(MoveRollout {
                namespace,
                step: RolloutStep::Blame { changes, .. },
                batch,
                ..
            }) => *batch = self.validate_withdrawal(view, namespace, changes)?,
            Command::MoveRollout(MoveRollout {
                namespace,
                step: RolloutStep::Advance | RolloutStep::Finish { .. },
                batch,
                ..
            }) => *batch = self.validate_end_of_bake(view, namespace)?,
            Command::DecideRollout(decide) => decide.batch = self.validate_decision(view, decide)?,
            Command::WithdrawDeploy(withdrawal) => self.prepare_deploy_withdrawal(view, withdrawal)?,
            _ => self.prepare_change(view, command)?,
        }
        Ok(())
    }

    /// Like [`Self::prepare_in`], for every command that does not move a rollout.
    #[expect(clippy::too_many_lines, reason = "one line for each command")]
    fn prepare_change<V: Snapshot>(&self, view: &V, command: &mut Command) -> Result<(), ValidationError<V::Error>> {
        match command {
            Command::PutEntry(put) => {
                let edit = Edit::single_value(&put.key, Some(&put.value));
                put.verdict = self.validate_write(view, &put.namespace, &edit, Some(&put.actor))?;
                self.protect_secret::<V>(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::PutDraft(put) if put.is_deletion => {}
            // Unlike `validate_write`, this adds no warnings, and its violations name no descendant.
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
                self.protect_secret::<V>(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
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
                    self.protect_secret::<V>(&open.namespace, key, value, open.verdict.as_ref())?;
                }
            }
            Command::SubmitRequest(submit) => {
                let object = &submit.requester.statement;
                let path = view.claimed_path(&object.kubernetes_namespace, &submit.spec.namespace_ref)?;
                // `path` is the one that the referenced `ConfigNamespace` has claimed. The actor is `None` because the
                // result goes into an object's status, which must not name descendants.
                if let Some(path) = path {
                    submit.verdict = self.validate_submission(view, &path, &submit.spec, None)?;
                    reject_plain_secrets(&submit.spec, submit.verdict.as_ref())?;
                }
            }
            Command::ApproveRequest(review) | Command::PublishApproved(review) => {
                review.verdict = self.validate_request(view, &review.request_id, http_reviewer(&review.review))?;
            }
            Command::ActivateStandby(activate) => activate.verdict = self.validate_activation(view, activate)?,
            Command::PublishWaiting(waiting) => match self.validate_timed_step(view, &waiting.request_id) {
                // No client is waiting for the result, so record the rejection in the log.
                Err(ValidationError::Refused(rejection)) => waiting.refusal = Some(rejection.to_string()),
                verdict => waiting.verdict = verdict?,
            },
            Command::VerifyPullRequests(verify) => {
                verify.verdict = self.validate_request(view, &verify.request_id, None)?;
            }

            Command::UndoRequest(undo) => {
                undo.verdict = self.validate_undo(view, &undo.request_id, http_reviewer(&undo.review))?;
            }
            Command::UndoRollout(undo) => undo.verdict = self.validate_undo(view, &undo.request_id, None)?,
            Command::PublishDeploy(deploy) => deploy.verdict = self.validate_deploy(view, deploy)?,
            Command::UndoWrite(undo) => undo.verdict = self.validate_undo_of_write(view, undo)?,

            Command::DeclareNamespace(_) | Command::PutNamespace(_) | Command::PutSchema(_) => {
                self.check_schema(view, command)?;
                if let Command::DeclareNamespace(DeclareNamespace { path, settings, .. })
                | Command::PutNamespace(PutNamespace { path, settings, .. }) = &*command
                {
                    self.check_new_binding(view, command, path, settings.governance.schema.as_ref())?;
                    self.check_secret_exposure(view, command, path, &settings.governance)?;
                }
            }

            // These commands are proposed as they are.
            Command::InitialiseCluster(_)
            | Command::RegisterStampKey(_)
            | Command::RetireStampKey(_)
            | Command::ReleaseNamespace(_)
            | Command::RejectRequest(_)
            | Command::WithdrawRequest(_)
            | Command::AddComment(_)
            | Command::DismissApproval(_)
            | Command::RecoverAdmins(_)
            | Command::ResetTime(_)
            | Command::RequestErasure(_)
            | Command::DecideErasure(_)
            | Command::StartReencryption(_)
            | Command::SweepRows(_)
            | Command::FinishSweep(_)
            | Command::MoveRollout(_)
            | Command::DecideRollout(_)
            | Command::WithdrawDeploy(_)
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
            | Command::RecordManagedKeys(_)
            | Command::RecordManualChange(_)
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
    pub fn preview_violations_in<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let edit = Edit::single_value(key, Some(value));
        // Violations need no filtering: only editors read drafts, and an editor may read every descendant that
        // inherits the value.
        let verdict = self.build_verdict(
            view,
            namespace,
            &edit,
            ValidationPurpose::Write,
            Intent::default(),
            &|_| true,
        )?;
        Ok(verdict.map_or_default(|verdict| verdict.violations))
    }

    /// Returns the verdict on publishing `edit`, including the warnings that refuse it. `actor` is the
    /// HTTP caller, if any; violations name only the descendants that this caller may read.
    fn validate_write<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        self.validate_edit(view, namespace, edit, Intent::default(), actor)
    }

    /// Like `validate_write`, with an `intent` that says how the edit reaches applications, such as urgently.
    fn validate_edit<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        intent: Intent<'_>,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let may_read = |path: &NamespacePath| self.host.is_offline() || can_read_namespace(view, actor, path);
        let mut verdict = self.build_verdict(view, namespace, edit, ValidationPurpose::Write, intent, &may_read)?;
        self.add_warnings(view, namespace, edit, intent, &may_read, &mut verdict)?;
        Ok(verdict)
    }

    /// Returns the verdict on a metadata change that flips `final`, or `None` if `final` is unchanged.
    fn validate_metadata<V: Snapshot>(
        &self,
        view: &V,
        command: &UpdateEntryMetadata,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let entry = view.entry(&command.namespace, &command.key)?;
        let is_flipped = entry.is_some_and(|entry| entry.meta.is_final != command.meta.is_final);
        if !is_flipped {
            return Ok(None);
        }
        let edit = Edit::Final(&command.key, command.meta.is_final);
        self.validate_write(view, &command.namespace, &edit, Some(&command.actor))
    }

    /// In inline mode, fails with `TakesLong` if the next step `is_expensive`.
    ///
    /// `defer_if(true)` thus marks a step that only the full validator may take.
    fn defer_if(&self, is_expensive: bool) -> Result<(), TakesLong> {
        if self.is_inline && is_expensive {
            return Err(TakesLong);
        }
        Ok(())
    }

    /// In inline mode, fails with `TakesLong` if validating `object` against `schema_set` would be slow.
    fn defer_if_slow(&self, schema_set: &SchemaSet, object: &NamespaceDocument) -> Result<(), TakesLong> {
        self.defer_if(self.is_inline && !schema_set.fits_quick_budget(object))
    }

    /// Keeps the validators of `schema_set` from being evicted. In inline mode, fails with `TakesLong` if it cannot.
    fn pin_validators(&self, pinned: &mut PinnedValidators, schema_set: &SchemaSet) -> Result<(), TakesLong> {
        self.defer_if(!pinned.pin(schema_set, self.may_block))
    }

    /// Compiles the schemas that apply to the first namespace of `lineage` into one set.
    fn compile_schema_set<V: Snapshot>(
        &self,
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<SchemaSet, ValidationError<V::Error>> {
        let mut compiled = Vec::new();
        for namespace in schema_lineage(iter_lineage(lineage)) {
            if let Some(text) = own_schema_text(view, namespace)? {
                compiled.push((self.compile_schema(view, &text)?, namespace.schema_bound_at));
            }
        }
        // Each segment of the path counts as a Spring application name. In `/shop/orders`, the schemas thus read the
        // settings in `orders.yml` like those in `application.yml`.
        let own = lineage.first().filter(|_| !compiled.is_empty());
        let applications = own.into_iter().flat_map(|own| own.path.segments());
        Ok(SchemaSet::from_bindings(compiled).for_applications(applications))
    }

    /// Converts a value to the form that schemas validate, decrypting it if possible.
    /// `meter` must outlive the result.
    fn schema_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
        meter: &mut InputMeter,
    ) -> Result<ParsedValue, TakesLong> {
        let value: &ConfigValue = &self.host.decrypt_or_original(namespace, key, value);
        let bytes = json_bytes([value]);
        self.defer_if(!self.may_block && meter.is_large_with(bytes))?;
        meter.add(bytes);
        Ok(ParsedValue::from_value(value))
    }

    /// Encrypts `value`, or gives it a keyed digest, if the verdict marks its key as a secret.
    fn protect_secret<V: Snapshot>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        verdict: Option<&Verdict>,
    ) -> Result<(), ValidationError<V::Error>> {
        let Some(verdict) = verdict else { return Ok(()) };
        let protected = self.host.protect(namespace, key, value, verdict.rules_for(key));
        protected.map_err(|error| match error {
            SecretError::NoKey => ValidationError::Refused(Rejection::NotSealed {
                key: key.clone(),
                is_stored: false,
            }),
            SecretError::UnknownKey | SecretError::Damaged | SecretError::NoRandomness => {
                ValidationError::Secret(error)
            }
        })
    }
}

/// Returns whether `actor` may read the namespace at `path`. Without an actor the result is `false`: the rejection then
/// goes into an object's status or the log, and must not name descendants.
fn can_read_namespace<V: Snapshot>(view: &V, actor: Option<&Actor>, path: &NamespacePath) -> bool {
    let lineage = || lineage(view.namespaces(), path);
    actor.is_some_and(|actor| is_authorized(iter_lineage(&lineage()), actor, Action::ReadPublished))
}
