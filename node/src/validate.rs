//! Connects `confman_validate` to this node's store, encryption keys and memory budget.

mod loading;
#[cfg(test)]
mod marks_tests;
mod reencryption;
mod target;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;

use confman_core::backlog;
use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::idempotency::Idempotency;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Timestamp};
use confman_core::namespace::SchemaBinding;
use confman_core::outcome::Rejection;
use confman_core::proposal::Command;
use confman_core::schema::{KeyRules, Violation};
use confman_core::value::ConfigValue;
use confman_schema::SchemaCache;
use confman_store::{ReadError, SnapshotView, StateReader};
use confman_validate::{CacheLimits, Host};
pub(crate) use confman_validate::{MaskedRequest, baseline, is_withheld_from_projection};
pub(crate) use confman_validate::{SchemaImpact, compile_with_references, own_schema_text, projection_layout};
use tokio::sync::Semaphore;

use crate::budget::MemoryBudget;
use crate::secrets::{KeyPath, SecretError, Secrets};
use crate::time::now;

const MAX_CONCURRENT_MARK_LOADS: usize = 4;

pub type ValidationError = confman_validate::ValidationError<ReadError>;
pub(crate) type Gate<'a, 'r> = confman_validate::Gate<'a, SnapshotView<'r>>;

/// Validates commands against the schemas, and encrypts their secret values. Cheap to clone.
///
/// Its own methods read the node's latest state. Those of [`confman_validate::Validator`] take a snapshot.
#[derive(Clone)]
pub struct Validator {
    shared: confman_validate::Validator,
    pub(crate) state: StateReader,
    pub(crate) schemas: Arc<SchemaCache>,
    secrets: Secrets,
    /// Limits the threads that load the marks of secrets, since thousands of readers may need the same ones at once.
    loading_marks: Arc<Semaphore>,
}

impl Deref for Validator {
    type Target = confman_validate::Validator;

    fn deref(&self) -> &Self::Target {
        &self.shared
    }
}

impl Validator {
    pub fn new(state: StateReader, secrets: Secrets) -> Self {
        Self::with_budget(state, secrets, MemoryBudget::default())
    }

    pub(crate) fn with_budget(state: StateReader, secrets: Secrets, memory: MemoryBudget) -> Self {
        let host = NodeHost {
            state: state.clone(),
            secrets: secrets.clone(),
        };
        let limits = CacheLimits {
            schema_bytes: memory.schema_cache_bytes(),
            pinned_schema_bytes: memory.pinned_schema_bytes(),
        };
        let shared = confman_validate::Validator::new(Arc::new(host), limits);
        Self {
            schemas: Arc::clone(shared.schema_cache()),
            shared,
            state,
            secrets,
            loading_marks: Arc::new(Semaphore::new(MAX_CONCURRENT_MARK_LOADS)),
        }
    }

    /// Returns a copy for use on async workers. Its [`Self::prepare`] fails with `TakesLong` rather than take more than a
    /// few milliseconds.
    #[must_use]
    pub(crate) fn inline(&self) -> Self {
        Self {
            shared: self.shared.inline(),
            ..self.clone()
        }
    }

    /// Like [`Self::inline`], for a blocking thread: the copy compiles schemas and waits for memory.
    pub(crate) fn quick(&self) -> Self {
        Self {
            shared: self.shared.quick(),
            ..self.clone()
        }
    }

    /// The log position of the state used for validation; zero before the first entry.
    pub(crate) fn applied_position(&self) -> LogPosition {
        applied_position(&self.state)
    }

    pub fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Rejects a command that needs a newer cluster version, because some member may not be able to decode it. Below
    /// the floor, that is every command but the one that raises the version.
    pub(crate) fn check_cluster_version(&self, command: &Command) -> Result<(), Rejection> {
        let needed = command.min_cluster_version();
        let version = match (self.state.cluster(), command) {
            (Some(cluster), _) => cluster.version,
            // Bootstrap has already checked the version that every member supports.
            (None, Command::InitialiseCluster(_)) => needed,
            (None, _) => MIN_SERVING_VERSION,
        };
        if needed <= version {
            return Ok(());
        }
        Err(Rejection::NewerClusterVersion { needed, version })
    }

    /// Validates `command` against this node's applied state, attaches the verdict, and encrypts its secret values.
    pub fn prepare(&self, command: &mut Command) -> Result<(), ValidationError> {
        self.prepare_idempotent(command, None)
    }

    /// Like [`Self::prepare`], for a command that may be the retry of an accepted one.
    pub(crate) fn prepare_idempotent(
        &self,
        command: &mut Command,
        idempotency: Option<&Idempotency>,
    ) -> Result<(), ValidationError> {
        self.check_cluster_version(command)?;
        self.state
            .read(|view| match backlog::find_refusal(view, command, idempotency)? {
                Some(rejection) => Err(ValidationError::Refused(rejection)),
                None => self.shared.prepare_in(view, command),
            })?;
        #[cfg(feature = "next-version")]
        if let Command::PutEntry(put) = command
            && self.state.cluster_version() >= Command::NextPutEntry(put.clone()).min_cluster_version()
        {
            *command = Command::NextPutEntry(put.clone());
        }
        Ok(())
    }

    /// Returns the new violations that publishing `value` as `key` would cause now.
    pub(crate) fn preview_violations(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
    ) -> Result<Vec<Violation>, ValidationError> {
        self.state
            .read(|view| self.shared.preview_violations_in(view, namespace, key, value))
    }

    /// Returns what would become invalid if the namespace at `path` bound `schema`.
    pub(crate) fn schema_impact(
        &self,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<SchemaImpact, ValidationError> {
        self.state.read(|view| self.shared.schema_impact_in(view, path, schema))
    }

    /// Returns the schema violations of the namespace's effective values, or `None` if no schema applies.
    pub(crate) fn find_violations(&self, namespace: &NamespacePath) -> Result<Option<Vec<Violation>>, ValidationError> {
        self.state.read(|view| self.shared.find_violations_in(view, namespace))
    }

    /// Returns whether a direct write to `namespace` could have warnings. Does no disk I/O.
    pub(crate) fn may_warn_about_write(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: Option<&ConfigValue>,
    ) -> Result<bool, ReadError> {
        self.state
            .read(|view| confman_validate::may_warn_about_write(view, namespace, key, value))
    }
}

fn applied_position(state: &StateReader) -> LogPosition {
    state.applied_position().unwrap_or(LogPosition { term: 0, index: 0 })
}

struct NodeHost {
    state: StateReader,
    secrets: Secrets,
}

impl Host for NodeHost {
    fn now(&self) -> Timestamp {
        now()
    }

    fn applied_position(&self) -> LogPosition {
        applied_position(&self.state)
    }

    fn cluster_version(&self) -> u16 {
        self.state.cluster_version()
    }

    fn is_offline(&self) -> bool {
        false
    }

    fn decrypt_or_original<'v>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue> {
        self.secrets.decrypt_or_original(namespace, key, value)
    }

    fn protect(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        rules: &KeyRules,
    ) -> Result<(), SecretError> {
        self.secrets.protect(KeyPath { namespace, key }, value, rules)
    }
}
