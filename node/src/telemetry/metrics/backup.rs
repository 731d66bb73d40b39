//! Backups.

use confman_core::ids::Timestamp;
use prometheus_client::metrics::counter::Counter;

use super::register::{Level, Register, set};

pub(super) struct BackupMetrics {
    configured: Level,
    last_at: Level,
    last_bytes: Level,
    failures: Counter,
    prune_failures: Counter,
}

impl BackupMetrics {
    pub(super) fn new(register: &mut Register) -> Self {
        Self {
            configured: register.level(
                "backup_configured",
                "1 if this node has a backup destination, otherwise 0.",
            ),
            last_at: register.level(
                "backup_last_timestamp_seconds",
                "Start time of the latest successful backup, as Unix time; 0 if this node knows of none.",
            ),
            last_bytes: register.level("backup_last_bytes", "Size of the latest successful backup."),
            failures: register.counter("backup_failures", "Failed backups."),
            prune_failures: register.counter("backup_prune_failures", "Failures to delete old or incomplete backups."),
        }
    }
}

impl super::Metrics {
    /// Whether there is a place for backups.
    pub(crate) fn backup_configured(&self, there_is_a_place: bool) {
        set(&self.inner.backup.configured, u64::from(there_is_a_place));
    }

    /// A backup is complete, or was found to be.
    pub(crate) fn backup_taken(&self, at: Timestamp, bytes: u64) {
        let seconds = u64::try_from(at.as_millis() / 1000).unwrap_or(0);
        set(&self.inner.backup.last_at, seconds);
        set(&self.inner.backup.last_bytes, bytes);
    }

    /// A backup was not taken.
    pub(crate) fn backup_failed(&self) {
        self.inner.backup.failures.inc();
    }

    /// Old or incomplete backups were not deleted.
    pub(crate) fn backup_prune_failed(&self) {
        self.inner.backup.prune_failures.inc();
    }
}
