//! The host of an offline cluster. It needs no encryption keys, since a manifest may only refer to a secret.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU32, Ordering};

use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Timestamp};
use confman_core::schema::KeyRules;
use confman_core::validation_error::SecretError;
use confman_core::value::ConfigValue;

use crate::Host;

pub(super) struct OfflineHost {
    started_at: Timestamp,
    applied: AtomicU32,
}

impl OfflineHost {
    pub(super) const fn new(started_at: Timestamp) -> Self {
        Self {
            started_at,
            applied: AtomicU32::new(0),
        }
    }

    pub(super) fn advance(&self) {
        self.applied.fetch_add(1, Ordering::Relaxed);
    }
}

impl Host for OfflineHost {
    /// Each entry takes a millisecond, because a stamp must be newer than the settings that it replaces.
    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.started_at.as_millis() + i64::from(self.applied.load(Ordering::Relaxed)))
    }

    fn applied_position(&self) -> LogPosition {
        LogPosition {
            term: 1,
            index: self.applied.load(Ordering::Relaxed).into(),
        }
    }

    fn cluster_version(&self) -> u16 {
        NEWEST_VERSION
    }

    fn is_offline(&self) -> bool {
        true
    }

    fn decrypt_or_original<'v>(
        &self,
        _: &NamespacePath,
        _: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue> {
        Cow::Borrowed(value)
    }

    fn protect(
        &self,
        _: &NamespacePath,
        _: &ConfigKey,
        value: &mut ConfigValue,
        rules: &KeyRules,
    ) -> Result<(), SecretError> {
        rules.is_protected(value).then_some(()).ok_or(SecretError::NoKey)
    }
}
