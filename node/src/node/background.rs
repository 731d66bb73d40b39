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
            let secrets = self.app.validator().secrets().clone();
            tracker.spawn(secrets.reload_periodically(file.clone(), self.app.reporter.clone(), stop()));
        }
        let (raft, stats) = (|| self.raft.clone(), || self.volume.stats.clone());
        let (reader, proposer) = (|| self.volume.reader.clone(), || self.proposer.clone());
        let (reporter, disk_space) = (|| self.app.reporter.clone(), || self.app.disk_space().clone());
        let log_bytes = options.snapshot_log_bytes;
        tracker.spawn(snapshots::run(raft(), stats(), SnapshotOptions { log_bytes }, stop()));
        let (leading_sender, leading) = tokio::sync::watch::channel(false);
        let leading = || leading.clone();
        tracker.spawn(leadership::follow(raft(), leading_sender, stop()));
        tracker.spawn(leader_transfer::when_disk_hangs(raft(), stats(), stop()));
        let unreadable = self.peers.unreadable_snapshot();
        let transfer = leader_transfer::when_snapshot_is_unreadable(raft(), unreadable, stop());
        tracker.spawn(transfer);
        tracker.spawn(self.webhooks.clone().run(leading(), stop()));
        tracker.spawn(self.app.membership.clone().run_reconciler(leading(), stop()));
        tracker.spawn(disk_space().poll_voters(reporter(), leading(), stop()));
        let transfer = leader_transfer::when_disk_is_low(raft(), disk_space(), reporter(), stop());
        tracker.spawn(transfer);
        let checker = comparison::ConsistencyChecker {
            state: reader(),
            reporter: reporter(),
            proposer: proposer(),
            metrics: self.app.metrics.clone(),
        };
        tracker.spawn(comparison::run(checker, options.compare_interval, leading(), stop()));
        let window = options.rollback_window;
        let upgrade = upgrade::raise_version(reader(), reporter(), proposer(), window, leading(), stop());
        tracker.spawn(upgrade);
        tracker.spawn(self.app.backups.clone().run(leading(), stop()));
        tracker.spawn(schedule::run(reader(), proposer(), leading(), stop()));
        tracker.spawn(self.app.rotation.clone().run(proposer(), leading(), stop()));
        tracker.spawn(self.app.metrics.clone().watch_leader(raft(), stop()));
        tracker.spawn(self.bootstrap.clone().persist_cluster_id(stop()));
    }
}
