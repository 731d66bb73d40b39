//! What the validator needs from the process that runs it.

use std::borrow::Cow;

use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Timestamp};
use confman_core::schema::KeyRules;
use confman_core::validation_error::SecretError;
use confman_core::value::ConfigValue;

/// A node, or an offline cluster.
pub trait Host: Send + Sync {
    fn now(&self) -> Timestamp;
    /// The position of the last applied entry, which may be newer than a snapshot.
    fn applied_position(&self) -> LogPosition;
    fn cluster_version(&self) -> u16;
    /// Offline, a dry run takes stamps on trust, and messages may name every namespace.
    fn is_offline(&self) -> bool;
    /// Decrypts `value`, or returns it unchanged if it is not encrypted or cannot be decrypted.
    fn decrypt_or_original<'v>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue>;
    /// Encrypts `value`, or gives it a keyed digest, if `rules` require that.
    fn protect(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &mut ConfigValue,
        rules: &KeyRules,
    ) -> Result<(), SecretError>;
}

/// Bounds the memory of compiled schemas.
#[derive(Clone, Copy, Debug)]
pub struct CacheLimits {
    /// The capacity of their cache.
    pub schema_bytes: usize,
    /// How much the validation of one change may keep from being evicted.
    pub pinned_schema_bytes: usize,
}
