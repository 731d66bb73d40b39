//! What the leader adds to a command before it enters the log: the verdict of the schemas, with the revisions it looked
//! at, and the protection of secrets. Apply compares the revisions, so that a verdict on what has moved counts nothing.

mod in_force;
mod namespaces;
mod schemas;
mod spec;
mod warnings;

use std::sync::Arc;

use confman_core::apply::dry_run;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Actor;
use confman_core::proposal::{Command, Proposal};
use confman_core::schema::Violation;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_schema::{Held, Holding, NamespaceObject, SchemaCache};
use confman_store::{LiveRange, ReadError, Room, SnapshotView, StateReader};
use parking_lot::RwLock;

use self::in_force::Known;
pub use self::namespaces::Broken;
pub use self::schemas::{compile_with_references, own_text};
use self::spec::refuse_plain;
pub use self::warnings::{MayRead, layout};
use crate::secrets::{Place, SecretError, Secrets};
use crate::time::now;

/// Compiled schemas that are kept.
const CACHED_SCHEMAS: usize = 1_024;
/// Most keys of a namespace that a schema about the whole of it may look at.
const MOST_KEYS: usize = 10_000;
/// As many of them are read while others wait.
const FEW_KEYS: usize = 100;
/// Most open requests that are looked at before a schema is bound.
const MOST_REQUESTS: usize = 1_000;

/// Why a command cannot be judged.
#[derive(Debug, thiserror::Error)]
pub enum JudgeError {
    /// The rules say no, before anything is written.
    #[error(transparent)]
    Refused(#[from] Rejection),
    /// The state cannot be read.
    #[error(transparent)]
    State(#[from] ReadError),
    /// A secret cannot be sealed.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// A schema is new, or much of it or of the values is to be looked at; only of [`Judge::hurried`].
    #[error("the command is slow to validate")]
    TakesLong,
}

/// Judges commands. Cheap to clone.
#[derive(Clone)]
pub struct Judge {
    state: StateReader,
    schemas: Arc<SchemaCache>,
    secrets: Secrets,
    /// Others wait: what may take long is left to be judged elsewhere.
    is_hurried: bool,
    known: Arc<RwLock<Known>>,
}

/// A change of one key.
struct Change<'a> {
    namespace: &'a NamespacePath,
    key: &'a ConfigKey,
    /// None deletes it.
    value: Option<&'a ConfigValue>,
}

impl Judge {
    /// Over the state of this node, with its sealing keys.
    pub fn new(state: StateReader, secrets: Secrets) -> Self {
        Self {
            state,
            schemas: Arc::new(SchemaCache::new(CACHED_SCHEMAS)),
            secrets,
            is_hurried: false,
            known: Arc::default(),
        }
    }

    /// The same for where others wait: rather than take more than a few milliseconds, [`Self::prepare`] ends with
    /// [`JudgeError::TakesLong`].
    #[must_use]
    pub fn hurried(&self) -> Self {
        Self {
            is_hurried: true,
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
    pub fn check_understood(&self, command: &Command) -> Result<(), Rejection> {
        let needed = command.needed_version();
        let version = self.state.cluster_version();
        // Bootstrap has asked every member which version it supports.
        if needed <= version || (matches!(command, Command::InitialiseCluster(_)) && self.state.cluster().is_none()) {
            return Ok(());
        }
        Err(Rejection::NewerClusterVersion { needed, version })
    }

    /// Adds to `command` what only the leader may, by the state applied here.
    pub fn prepare(&self, command: &mut Command) -> Result<(), JudgeError> {
        self.check_understood(command)?;
        self.state.read(|view| self.prepare_in(view, command))?;
        #[cfg(feature = "next-version")]
        if let Command::PutEntry(put) = command
            && self.state.cluster_version() > 2
        {
            *command = Command::NextPutEntry(put.clone());
        }
        Ok(())
    }

    fn prepare_in(&self, view: &SnapshotView<'_>, command: &mut Command) -> Result<(), JudgeError> {
        match command {
            Command::PutEntry(put) => {
                let change = change(&put.namespace, &put.key, Some(&put.value));
                put.verdict = self.judge_write(view, change, &put.actor)?;
                self.protect(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::PutDraft(put) => {
                put.verdict = self.judge(view, &change(&put.namespace, &put.key, Some(&put.value)))?;
                self.protect(&put.namespace, &put.key, &mut put.value, put.verdict.as_ref())?;
            }
            Command::DeleteEntry(delete) => {
                delete.verdict = self.judge_write(view, change(&delete.namespace, &delete.key, None), &delete.actor)?;
            }
            Command::RollBackEntry(back) => {
                let version = view.version(&back.namespace, &back.key, back.to_version)?;
                let value = version.and_then(|version| version.value);
                back.verdict =
                    self.judge_write(view, change(&back.namespace, &back.key, value.as_ref()), &back.actor)?;
            }
            Command::OpenRequest(open) => {
                open.verdict = self.judge_spec(view, &open.namespace, &open.spec, Some(&open.actor))?;
                for (key, value) in open.spec.values_mut() {
                    self.protect(&open.namespace, key, value, open.verdict.as_ref())?;
                }
            }
            Command::SubmitRequest(submit) => {
                let object = &submit.requester.statement;
                let path = view.claimed_path(&object.kubernetes_namespace, &submit.spec.namespace_ref)?;
                if let Some(path) = path {
                    submit.verdict = self.judge_spec(view, &path, &submit.spec, None)?;
                    refuse_plain(&submit.spec, submit.verdict.as_ref())?;
                }
            }
            Command::ApproveRequest(review) | Command::PublishApproved(review) => self.judge_review(view, review)?,
            Command::PublishHeld(held) => match self.judge_request(view, &held.request_id, None) {
                // Nobody waits for the answer, so the log has to record it.
                Err(JudgeError::Refused(rejection)) => held.refusal = Some(rejection.to_string()),
                verdict => held.verdict = verdict?,
            },
            Command::UndoRequest(undo) => undo.verdict = self.judge_undo(view, &undo.request_id)?,
            Command::UndoRollout(undo) => undo.verdict = self.judge_undo(view, &undo.request_id)?,
            Command::DeclareNamespace(_) | Command::PutNamespace(_) | Command::PutSchema(_) => {
                self.check_schema(view, command)?;
            }
            Command::InitialiseCluster(_)
            | Command::RegisterStampKey(_)
            | Command::RetireStampKey(_)
            | Command::ReleaseNamespace(_)
            | Command::RejectRequest(_)
            | Command::WithdrawRequest(_)
            | Command::DeleteDraft(_)
            | Command::DeleteNamespace(_)
            | Command::DescribeEntry(_)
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
    ) -> Result<Vec<Violation>, JudgeError> {
        let change = change(namespace, key, Some(value));
        let verdict = self.state.read(|view| self.judge(view, &change))?;
        Ok(verdict.map(|verdict| verdict.violations).unwrap_or_default())
    }

    /// The verdict on a direct write, with its warnings where they count.
    fn judge_write(
        &self,
        view: &SnapshotView<'_>,
        change: Change<'_>,
        actor: &Actor,
    ) -> Result<Option<Verdict>, JudgeError> {
        let mut verdict = self.judge(view, &change)?;
        self.add_warnings(view, (change.namespace, &[change]), Some(actor), &mut verdict)?;
        Ok(verdict)
    }

    /// The verdict on a change; none where no schema holds.
    fn judge(&self, view: &SnapshotView<'_>, change: &Change<'_>) -> Result<Option<Verdict>, JudgeError> {
        let in_force = self.in_force(view, change.namespace)?;
        let holding = &in_force.holding;
        if holding.is_empty() {
            return Ok(None);
        }
        let mut verdict = Verdict {
            namespaces: in_force.revisions.clone(),
            rules: holding.key_rules(change.key.as_str()),
            ..Verdict::default()
        };
        if self.is_free(holding, change)? {
            return Ok(Some(verdict));
        }
        let live = view.live(change.namespace, change.key)?;
        verdict.live_version = Some(live.as_ref().map_or(0, |version| version.number));
        let (before, content_revision) = self.before(view, change, holding, live)?;
        verdict.content_revision = content_revision;
        let after = before.after(change.key, change.value.map(|value| self.held(change, value)));
        self.check_quick(holding, &after)?;
        self.check_quick(holding, &before)?;
        verdict.violations = holding.judge(&before, &after, change.key);
        Ok(Some(verdict))
    }

    /// True if nothing that was there before the change could make a difference.
    fn is_free(&self, holding: &Holding, change: &Change<'_>) -> Result<bool, JudgeError> {
        // No value may also mean a rollback to a version that is not applied here yet.
        if change.value.is_none() || !holding.is_property_only() {
            return Ok(false);
        }
        let held = change.value.map(|value| self.held(change, value));
        let after = NamespaceObject::default().after(change.key, held);
        self.check_quick(holding, &after)?;
        Ok(holding.allows_from_anything(&after, change.key))
    }

    /// In a hurry, leaves what takes long to be judged elsewhere.
    fn check_quick(&self, holding: &Holding, object: &NamespaceObject) -> Result<(), JudgeError> {
        if self.is_hurried && !holding.is_quick(object) {
            return Err(JudgeError::TakesLong);
        }
        Ok(())
    }

    /// Every schema that holds, together.
    fn holding(&self, view: &SnapshotView<'_>, namespaces: &[&ConfigNamespace]) -> Result<Holding, JudgeError> {
        let mut compiled = Vec::with_capacity(namespaces.len());
        for namespace in namespaces {
            let text = own_text(view, namespace)?;
            compiled.extend(text.map(|text| self.compiled(view, &text)).transpose()?);
        }
        Ok(Holding::new(compiled))
    }

    /// What the schemas see before the change: the key alone where they look at no more, else the whole namespace, whose
    /// content revision then counts.
    fn before(
        &self,
        view: &SnapshotView<'_>,
        change: &Change<'_>,
        holding: &Holding,
        live: Option<Version>,
    ) -> Result<(NamespaceObject, Option<u64>), JudgeError> {
        let mut before = NamespaceObject::default();
        if holding.is_property_only() {
            if let Some(value) = live.and_then(|live| live.value) {
                before.set(change.key, self.held(change, &value));
            }
            return Ok((before, None));
        }
        let before = self.whole(view, change.namespace)?;
        Ok((before, Some(view.content_revision(change.namespace)?)))
    }

    /// Every live value of a namespace.
    fn whole(&self, view: &SnapshotView<'_>, namespace: &NamespacePath) -> Result<NamespaceObject, JudgeError> {
        let range = LiveRange {
            namespace,
            prefix: "",
            after: None,
        };
        let mut whole = NamespaceObject::default();
        let mut room = Room::for_items(if self.is_hurried { FEW_KEYS } else { MOST_KEYS });
        let more = view.live_versions(range, &mut room, |version| {
            if let Some(value) = &version.value {
                let held = self.held(&change(namespace, &version.key, None), value);
                whole.set(&version.key, held);
            }
        })?;
        if more.is_none() {
            return Ok(whole);
        }
        if self.is_hurried {
            return Err(JudgeError::TakesLong);
        }
        Err(Rejection::InvalidField {
            field: "schema".to_owned(),
            detail: format!(
                "{namespace} has more than {MOST_KEYS} keys or {} bytes, too much for a schema about all of them",
                Room::BYTES
            ),
        })?
    }

    /// A value as the schemas see it: opened, where it can be.
    fn held(&self, change: &Change<'_>, value: &ConfigValue) -> Held {
        let place = Place {
            namespace: change.namespace,
            key: change.key,
        };
        match self.secrets.open(place, value) {
            Ok(plain) => Held::of(&plain),
            Err(_) => Held::of(value),
        }
    }

    /// Seals or keys a value where the rules ask for it.
    fn protect(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        verdict: Option<&Verdict>,
    ) -> Result<(), JudgeError> {
        let Some(rules) = verdict
            .map(|verdict| verdict.rules_of(key))
            .filter(|rules| rules.hidden())
        else {
            return Ok(());
        };
        let place = Place { namespace, key };
        let protected = if rules.encrypted {
            self.secrets.seal(place, value.clone())
        } else {
            self.secrets.key_digest(value.clone())
        };
        *value = protected.map_err(|error| match error {
            SecretError::NoKey => JudgeError::Refused(Rejection::NotSealed { key: key.clone() }),
            SecretError::UnknownKey | SecretError::Damaged | SecretError::NoRandomness => JudgeError::Secret(error),
        })?;
        Ok(())
    }
}

fn change<'a>(namespace: &'a NamespacePath, key: &'a ConfigKey, value: Option<&'a ConfigValue>) -> Change<'a> {
    Change { namespace, key, value }
}
