//! Spawns the node's background tasks. Leader-only tasks watch a shared `leading` channel.

use std::sync::Arc;

use super::components::Components;
use super::{ApiKeySource, NodeOptions};
use crate::raft::snapshots::{self, SnapshotOptions};
use crate::raft::{comparison, leader_transfer, leadership, upgrade};
use crate::tasks::schedule;

impl Components {
    pub(super) fn spawn_background_tasks(&self, options: &NodeOptions) {
        let stop = || self.background.stop.clone();
        let tracker = &self.background.tracker;
        if let ApiKeySource::Folder(dir) = &options.api_keys {
            tracker.spawn(self.api_keys.clone().watch(dir.clone(), stop()));
        }
        tracker.spawn(Arc::clone(&self.app.authenticator).run(stop()));
        if let Some(file) = &options.sealing_keys {
            let secrets = self.app.judge.secrets().clone();
            tracker.spawn(secrets.reload_periodically(file.clone(), self.app.reporter.clone(), stop()));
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
        let (leading_sender, leading) = tokio::sync::watch::channel(false);
        tracker.spawn(leadership::follow(self.raft.clone(), leading_sender, stop()));
        let stats = self.volume.stats.clone();
        tracker.spawn(leader_transfer::when_disk_hangs(self.raft.clone(), stats, stop()));
        let unreadable = self.peers.unreadable_snapshot();
        tracker.spawn(leader_transfer::when_snapshot_is_unreadable(
            self.raft.clone(),
            unreadable,
            stop(),
        ));
        tracker.spawn(self.webhooks.clone().run(leading.clone(), stop()));
        tracker.spawn(self.app.membership.clone().run_reconciler(leading.clone(), stop()));
        let (disk_space, reporter) = (self.app.room.clone(), self.app.reporter.clone());
        tracker.spawn(
            disk_space
                .clone()
                .poll_voters(reporter.clone(), leading.clone(), stop()),
        );
        tracker.spawn(leader_transfer::when_disk_is_low(
            self.raft.clone(),
            disk_space,
            reporter,
            stop(),
        ));
        let comparer = comparison::ConsistencyChecker {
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
        let upgrade_inputs = (
            self.volume.reader.clone(),
            self.app.reporter.clone(),
            self.proposer.clone(),
        );
        tracker.spawn(upgrade::run(
            upgrade_inputs,
            options.rollback_window,
            leading.clone(),
            stop(),
        ));
        tracker.spawn(self.app.backups.clone().run(leading.clone(), stop()));
        let reader = self.volume.reader.clone();
        tracker.spawn(schedule::run(reader, self.proposer.clone(), leading.clone(), stop()));
        let rotation = self.app.rotation.clone();
        tracker.spawn(rotation.run(self.proposer.clone(), leading, stop()));
        tracker.spawn(self.app.metrics.clone().watch_leader(self.raft.clone(), stop()));
        tracker.spawn(self.bootstrap.clone().persist_cluster_id(stop()));
    }
}
