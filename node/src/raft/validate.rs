//! What the leader adds to a command before it enters the log: the verdict of the schemas, with the revisions it looked
//! at, and the protection of secrets. Apply compares the revisions, so that a verdict on what has moved counts nothing.

mod active_schemas;
mod namespaces;
mod plain_secrets;
mod schemas;
mod spec;
mod spring_overrides;
mod verdict;
mod view_object;
mod view_schemas;
mod violations;
mod warnings;

use std::borrow::Cow;
use std::sync::Arc;

use confman_core::access::Action;
use confman_core::apply::dry_run;
use confman_core::effect::Edit;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath};
use confman_core::namespace::{ConfigNamespace, is_authorized, iter_lineage};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::{Command, DeclareNamespace, DescribeEntry, Proposal, PutNamespace};
use confman_core::schema::Violation;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_schema::{NamespaceObject, SchemaCache, SchemaSet, SchemaValue};
use confman_store::{ReadError, SnapshotView, StateReader};
use parking_lot::RwLock;

use self::active_schemas::ActiveSchemaCache;
pub use self::namespaces::SchemaImpact;
pub use self::schemas::{compile_with_references, own_schema_text};
use self::spec::{http_reviewer, reject_plain_secrets};
use self::verdict::validates_effective_views;
use self::violations::Purpose;
pub use self::warnings::{MayRead, layout};
use crate::auth::access::lineage;
pub use crate::compat::raft_validate::*;
use crate::secrets::{KeyPath, SecretError, Secrets};
use crate::time::now;

/// Compiled schemas that are kept.
const CACHED_SCHEMAS: usize = 1_024;
/// Most keys of a namespace that a schema about the whole of it may look at.
const MAX_KEYS: usize = 10_000;
/// As many of them are read while others wait.
const MAX_INLINE_KEYS: usize = 100;
/// Most open requests that are looked at before a schema is bound.
const MAX_REQUESTS_CHECKED: usize = 1_000;

/// Why a command cannot be judged.
#[derive(Debug, thiserror::Error)]
pub enum ValidationError {
    /// The rules say no, before anything is written.
    #[error(transparent)]
    Refused(#[from] Rejection),
    /// The state cannot be read.
    #[error(transparent)]
    State(#[from] ReadError),
    /// A secret cannot be sealed.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// A schema is new, or much of it or of the values is to be looked at; only of [`Validator::inline`].
    #[error("the command is slow to validate")]
    TakesLong,
}

/// Judges commands. Cheap to clone.
#[derive(Clone)]
pub struct Validator {
    state: StateReader,
    schemas: Arc<SchemaCache>,
    secrets: Secrets,
    /// Others wait: what may take long is left to be judged elsewhere.
    is_inline: bool,
    active_schemas: Arc<RwLock<ActiveSchemaCache>>,
}

impl Validator {
    /// Over the state of this node, with its sealing keys.
    pub fn new(state: StateReader, secrets: Secrets) -> Self {
        Self {
            state,
            schemas: Arc::new(SchemaCache::new(CACHED_SCHEMAS)),
            secrets,
            is_inline: false,
            active_schemas: Arc::default(),
        }
    }

    /// The same for where others wait: rather than take more than a few milliseconds, [`Self::prepare`] ends with
    /// [`ValidationError::TakesLong`].
    #[must_use]
    pub fn inline(&self) -> Self {
        Self {
            is_inline: true,
            ..self.clone()
        }
    }

    /// Position of the state that is judged by; zeros before the first entry.
    pub fn applied(&self) -> LogPosition {
        self.state.applied().unwrap_or(LogPosition { term: 0, index: 0 })
    }

    /// What `command` would come to as the next log entry. Nothing is kept.
    pub(crate) fn dry_run(
        &self,
        view: &SnapshotView<'_>,
        command: Command,
    ) -> Result<Result<Outcome, Rejection>, ReadError> {
        let applied = self.applied();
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

    /// The sealing keys.
    pub fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Refuses what came with a later version than the cluster has: some member may not understand it.
    pub fn check_cluster_version(&self, command: &Command) -> Result<(), Rejection> {
        let needed = command.needed_version();
        let version = self.state.cluster_version();
        // Bootstrap has asked every member which version it supports.
        if needed <= version || (matches!(command, Command::InitialiseCluster(_)) && self.state.cluster().is_none()) {
            return Ok(());
        }
        Err(Rejection::NewerClusterVersion { needed, version })
    }

    /// Adds to `command` what only the leader may, by the state applied here.
    pub fn prepare(&self, command: &mut Command) -> Result<(), ValidationError> {
        self.check_cluster_version(command)?;
        self.state.read(|view| self.prepare_in(view, command))?;
        #[cfg(feature = "next-version")]
        if let Command::PutEntry(put) = command
            && self.state.cluster_version() > 3
        {
            *command = Command::NextPutEntry(put.clone());
        }
        Ok(())
    }

    fn prepare_in(&self, view: &SnapshotView<'_>, command: &mut Command) -> Result<(), ValidationError> {
        match command {
            Command::PutEntry(put) => {
                let edit = Edit::value(&put.key, Some(&put.value));
                put.verdict = self.validate_write(view, &put.namespace, &edit, Some(&put.actor))?;
                self.protect_secret(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::PutDraft(put) => {
                let edit = Edit::value(&put.key, Some(&put.value));
                put.verdict = self.build_verdict(view, &put.namespace, &edit, Purpose::Write, &|_| false)?;
                self.protect_secret(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::DeleteEntry(delete) => {
                let edit = Edit::value(&delete.key, None);
                delete.verdict = self.validate_write(view, &delete.namespace, &edit, Some(&delete.actor))?;
            }
            Command::RollBackEntry(rollback) => {
                let version = view.version(&rollback.namespace, &rollback.key, rollback.to_version)?;
                let value = version.and_then(|version| version.value);
                let edit = Edit::value(&rollback.key, value.as_ref());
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
            Command::PublishHeld(held) => match self.validate_request(view, &held.request_id, None) {
                // Nobody waits for the answer, so the log has to record it.
                Err(ValidationError::Refused(rejection)) => held.refusal = Some(rejection.to_string()),
                verdict => held.verdict = verdict?,
            },
            Command::UndoRequest(undo) => {
                undo.verdict = self.validate_undo(view, &undo.request_id, http_reviewer(&undo.review))?;
            }
            Command::UndoRollout(undo) => undo.verdict = self.validate_undo(view, &undo.request_id, None)?,
            Command::DeclareNamespace(_) | Command::PutNamespace(_) | Command::PutSchema(_) => {
                self.check_schema(view, command)?;
                if let Command::DeclareNamespace(DeclareNamespace { path, settings, .. })
                | Command::PutNamespace(PutNamespace { path, settings, .. }) = &*command
                {
                    self.check_new_readers(view, command, path, &settings.governance)?;
                }
            }
            Command::InitialiseCluster(_)
            | Command::RegisterStampKey(_)
            | Command::RetireStampKey(_)
            | Command::ReleaseNamespace(_)
            | Command::RejectRequest(_)
            | Command::WithdrawRequest(_)
            | Command::DeleteDraft(_)
            | Command::DeleteNamespace(_)
            | Command::SetIdentity(_)
            | Command::GovernCluster(_)
            | Command::RaiseClusterVersion(_)
            | Command::AddStampKey(_)
            | Command::IssueApiKey(_)
            | Command::RevokeApiKey(_)
            | Command::RecordDelivery(_)
            | Command::RecoverCluster(_)
            | Command::CompareReplicas(_)
            | Command::NoteRotation(_) => {}
            #[cfg(feature = "next-version")]
            Command::NextPutEntry(_) => {}
        }
        Ok(())
    }

    /// What would be violated if `value` were published as `key` now, and is not yet.
    pub fn would_violate(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
    ) -> Result<Vec<Violation>, ValidationError> {
        let edit = Edit::value(key, Some(value));
        // Whoever reads a draft is an editor, and descendants inherit roles together with values.
        let verdict = self
            .state
            .read(|view| self.build_verdict(view, namespace, &edit, Purpose::Write, &|_| true))?;
        Ok(verdict.map(|verdict| verdict.violations).unwrap_or_default())
    }

    /// The verdict on publishing `edit`, with its warnings where they count. `actor` gets the refusal, if over HTTP.
    fn validate_write(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError> {
        let may_read = |path: &NamespacePath| may_read(view, actor, path);
        let mut verdict = self.build_verdict(view, namespace, edit, Purpose::Write, &may_read)?;
        self.add_warnings(view, namespace, edit, &may_read, &mut verdict)?;
        Ok(verdict)
    }

    /// The verdict on a change of `final`; none if the description keeps it.
    fn validate_metadata(
        &self,
        view: &SnapshotView<'_>,
        command: &DescribeEntry,
    ) -> Result<Option<Verdict>, ValidationError> {
        let entry = view.entry(&command.namespace, &command.key)?;
        let is_flipped = entry.is_some_and(|entry| entry.meta.is_final != command.meta.is_final);
        if !is_flipped || !validates_effective_views(view)? {
            return Ok(None);
        }
        let edit = Edit::Final(&command.key, command.meta.is_final);
        self.validate_write(view, &command.namespace, &edit, Some(&command.actor))
    }

    fn check_inline_key_limit(&self, keys: usize) -> Result<(), ValidationError> {
        if self.is_inline && keys > MAX_INLINE_KEYS {
            return Err(ValidationError::TakesLong);
        }
        Ok(())
    }

    /// In a hurry, leaves what takes long to be judged elsewhere.
    fn check_inline_cost(&self, schema_set: &SchemaSet, object: &NamespaceObject) -> Result<(), ValidationError> {
        if self.is_inline && !schema_set.is_quick(object) {
            return Err(ValidationError::TakesLong);
        }
        Ok(())
    }

    /// Every schema that holds, together.
    fn compile_schema_set(
        &self,
        view: &SnapshotView<'_>,
        namespaces: &[&ConfigNamespace],
    ) -> Result<SchemaSet, ValidationError> {
        let mut compiled = Vec::with_capacity(namespaces.len());
        for namespace in namespaces {
            let text = own_schema_text(view, namespace)?;
            compiled.extend(text.map(|text| self.compile_supported(view, &text)).transpose()?);
        }
        Ok(SchemaSet::new(compiled))
    }

    /// A value of `key` in `namespace` as the schemas see it: decrypted, where it can be.
    fn schema_value(&self, namespace: &NamespacePath, key: &ConfigKey, value: &ConfigValue) -> SchemaValue {
        SchemaValue::from_value(&self.decrypted(namespace, key, value))
    }

    fn decrypted<'v>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue> {
        let plaintext = value
            .is_sealed()
            .then(|| self.secrets.decrypt(KeyPath { namespace, key }, value));
        plaintext.and_then(Result::ok).map_or(Cow::Borrowed(value), Cow::Owned)
    }

    /// Seals or keys a value where the rules ask for it.
    fn protect_secret(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        verdict: Option<&Verdict>,
    ) -> Result<(), ValidationError> {
        let Some(rules) = verdict
            .map(|verdict| verdict.rules_for(key))
            .filter(|rules| rules.is_hidden())
        else {
            return Ok(());
        };
        let location = KeyPath { namespace, key };
        let protected = if rules.encrypted {
            self.secrets.encrypt(location, value.clone())
        } else {
            self.secrets.key_digest(value.clone())
        };
        *value = protected.map_err(|error| match error {
            SecretError::NoKey => ValidationError::Refused(Rejection::NotSealed {
                key: key.clone(),
                is_stored: false,
            }),
            SecretError::UnknownKey | SecretError::Damaged | SecretError::NoRandomness => {
                ValidationError::Secret(error)
            }
        })?;
        Ok(())
    }
}

/// Without an `actor`, a refusal goes into an object's status or the log, so it may name no descendant.
fn may_read(view: &SnapshotView<'_>, actor: Option<&Actor>, path: &NamespacePath) -> bool {
    actor.is_some_and(|actor| {
        is_authorized(
            iter_lineage(&lineage(view.namespaces(), path)),
            actor,
            Action::ReadPublished,
        )
    })
}
