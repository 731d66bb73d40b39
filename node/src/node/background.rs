//! Spawns the node's background tasks. Leader-only tasks watch a shared `leading` channel.

use std::sync::Arc;

use super::components::Components;
use super::{ApiKeySource, NodeOptions};
use crate::raft::snapshots::{self, SnapshotOptions};
use crate::raft::{comparison, leader_transfer, leadership, purge, upgrade};
use crate::tasks::pull_requests::{self, Forges};
use crate::tasks::{admin_recovery, schedule, sweep};

impl Components {
    pub(super) fn spawn_background_tasks(&self, options: &NodeOptions) {
        let stop = || self.background_tasks.stop.clone();
        let tracker = &self.background_tasks.tracker;

        if let ApiKeySource::Folder(dir) = &options.api_keys {
            tracker.spawn(self.api_keys.clone().watch(dir.clone(), stop()));
        }
        tracker.spawn(Arc::clone(&self.app.authenticator).refresh_periodically(stop()));
        if let Some(file) = &options.sealing_keys {
            let secrets = self.app.validator.secrets().clone();
            tracker.spawn(secrets.reload_periodically(file.clone(), self.app.reporter.clone(), stop()));
        }

        let (raft, stats) = (|| self.raft.clone(), || self.store.stats.clone());
        let (reader, proposer) = (|| self.store.reader.clone(), || self.proposer.clone());
        let (reporter, disk_space) = (|| self.app.reporter.clone(), || self.app.disk_space.clone());

        let log_bytes = options.snapshot_log_bytes;
        tracker.spawn(snapshots::run(raft(), stats(), SnapshotOptions { log_bytes }, stop()));

        let (leading_sender, leading) = tokio::sync::watch::channel(false);
        let leading = || leading.clone();
        tracker.spawn(leadership::publish_is_leader(raft(), leading_sender, stop()));
        tracker.spawn(leader_transfer::transfer_on_stalled_disk(raft(), stats(), stop()));
        let unreadable = self.peers.unreadable_snapshot_signal();
        let transfer = leader_transfer::transfer_on_unreadable_snapshot(raft(), unreadable, stop());
        tracker.spawn(transfer);

        self.spawn_at_floor(self.webhooks.clone().run(leading(), stop()));
        tracker.spawn(self.app.membership.clone().run_reconciler(leading(), stop()));
        tracker.spawn(disk_space().poll_voters(reporter(), leading(), stop()));
        let transfer = leader_transfer::transfer_on_low_disk_space(raft(), disk_space(), reporter(), stop());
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
        self.spawn_at_floor(schedule::run(self.app.validator.clone(), proposer(), leading(), stop()));

        let sweeper = sweep::Sweeper {
            validator: self.app.validator.clone(),
            proposer: proposer(),
            stats: stats(),
            disk_space: disk_space(),
            reporter: reporter(),
        };
        self.spawn_at_floor(sweeper.run(leading(), stop()));

        let purger = purge::Purger {
            raft: raft(),
            stats: stats(),
            disk_space: disk_space(),
            backup_log: self.app.backups.log_path(),
        };
        tracker.spawn(purger.run(stop()));

        tracker.spawn(admin_recovery::run(options.data_dir.clone(), proposer(), stop()));
        let (secrets_dir, proxy) = (options.forge_secrets_dir.clone(), options.egress_proxy.clone());
        let checker = pull_requests::Checker {
            validator: self.app.validator.clone(),
            proposer: proposer(),
            forges: Forges::new(secrets_dir, proxy, self.app.metrics.clone(), options.memory),
            metrics: self.app.metrics.clone(),
        };
        self.spawn_at_floor(pull_requests::run(checker, leading(), stop()));

        let (validator, preloaded) = (self.app.validator.clone(), self.app.preloaded_marks.clone());
        tracker.spawn(crate::tasks::secret_marks::run(validator, preloaded, stop()));
        self.spawn_at_floor(self.app.rotation.clone().run(proposer(), leading(), stop()));

        tracker.spawn(self.app.metrics.clone().count_leader_changes(raft(), stop()));
        let peer_ips = &self.peers.connector().peer_ips;
        tracker.spawn(peer_ips.save_changes(options.data_dir.clone(), stop()));
        tracker.spawn(self.bootstrap.clone().persist_cluster_id(stop()));
    }

    /// Starts a task that acts on the cluster's content, once the cluster has a version that this release serves.
    fn spawn_at_floor(&self, task: impl Future<Output = ()> + Send + 'static) {
        let (state, stop) = (self.store.reader.clone(), self.background_tasks.stop.clone());
        self.background_tasks.tracker.spawn(async move {
            if let Some(Ok(())) = stop.run_until_cancelled(upgrade::reach_floor(&state)).await {
                task.await;
            }
        });
    }
}
