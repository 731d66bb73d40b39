//! What a node does by itself, until it stops.

use std::sync::Arc;

use super::parts::Parts;
use super::{ApiKeySource, NodeOptions};
use crate::raft::snapshots::{self, SnapshotOptions};
use crate::raft::{comparison, handover, leadership, upgrade};
use crate::tasks::schedule;

impl Parts {
    /// Starts what a node does by itself.
    pub(super) fn run_in_background(&self, options: &NodeOptions) {
        let stop = || self.background.stop.clone();
        let tracker = &self.background.tracker;
        if let ApiKeySource::Folder(folder) = &options.api_keys {
            tracker.spawn(self.api_keys.clone().watch(folder.clone(), stop()));
        }
        tracker.spawn(Arc::clone(&self.app.authenticator).run(stop()));
        if let Some(file) = &options.sealing_keys {
            let secrets = self.app.judge.secrets().clone();
            tracker.spawn(secrets.follow(file.clone(), self.app.reporter.clone(), stop()));
        }
        let snapshots = SnapshotOptions {
            log_bytes: options.snapshot_log_bytes,
        };
        tracker.spawn(snapshots::run(
            self.raft.clone(),
            self.volume.stats.clone(),
            snapshots,
            stop(),
        ));
        let (leads, leading) = tokio::sync::watch::channel(false);
        tracker.spawn(leadership::follow(self.raft.clone(), leads, stop()));
        let stats = self.volume.stats.clone();
        tracker.spawn(handover::when_disk_hangs(self.raft.clone(), stats, stop()));
        let unreadable = self.peers.unreadable_snapshot();
        tracker.spawn(handover::when_snapshot_is_unreadable(
            self.raft.clone(),
            unreadable,
            stop(),
        ));
        tracker.spawn(self.webhooks.clone().run(leading.clone(), stop()));
        tracker.spawn(self.app.membership.clone().tend(leading.clone(), stop()));
        let (room, reporter) = (self.app.room.clone(), self.app.reporter.clone());
        tracker.spawn(room.clone().ask_others(reporter.clone(), leading.clone(), stop()));
        tracker.spawn(handover::when_disk_is_short(self.raft.clone(), room, reporter, stop()));
        let comparer = comparison::Comparer {
            state: self.volume.reader.clone(),
            reporter: self.app.reporter.clone(),
            proposer: self.proposer.clone(),
            metrics: self.app.metrics.clone(),
        };
        tracker.spawn(comparison::run(
            comparer,
            options.compare_interval,
            leading.clone(),
            stop(),
        ));
        let upgraded = (
            self.volume.reader.clone(),
            self.app.reporter.clone(),
            self.proposer.clone(),
        );
        tracker.spawn(upgrade::run(upgraded, options.rollback_window, leading.clone(), stop()));
        tracker.spawn(self.app.backups.clone().run(leading.clone(), stop()));
        let reader = self.volume.reader.clone();
        tracker.spawn(schedule::run(reader, self.proposer.clone(), leading.clone(), stop()));
        let rotation = self.app.rotation.clone();
        tracker.spawn(rotation.run(self.proposer.clone(), leading, stop()));
        tracker.spawn(self.app.metrics.clone().watch_leader(self.raft.clone(), stop()));
        tracker.spawn(self.bootstrap.clone().remember_cluster(stop()));
    }
}
