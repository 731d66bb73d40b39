//! Constructs the node's components and wires them together.

use std::sync::Arc;
use std::time::Instant;

use confman_api::supervisor::Supervisor;
use confman_api::{access_log, limits};
use confman_store::backup::BackupSource;
use confman_store::{IdentityFile, SnapshotInbox, StateReader, StoreStats};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::authentication::build_authenticator;
use super::{Addresses, NodeOptions, StartError, TaskGroup};
use crate::auth::api_keys::ApiKeys;
use crate::http::extract::concurrency::ConcurrencyLimiter;
use crate::http::response::view_cache::ViewCache;
use crate::http::{App, CutOffLease, OperatorContact, SharedApp};
use crate::raft::Raft;
use crate::raft::bootstrap::{Bootstrap, BootstrapOptions, BootstrapParts};
use crate::raft::clock_skew::CheckedClock;
use crate::raft::disk_space::DiskSpace;
use crate::raft::forward::Forwarder;
use crate::raft::freshness::Freshness;
use crate::raft::log_integrity::VoteGate;
use crate::raft::membership::MembershipManager;
use crate::raft::peers::Peers;
use crate::raft::propose::{LeaderChecks, Proposer};
use crate::raft::read::Reader;
use crate::raft::report::Reporter;
use crate::readers::ReaderLog;
use crate::shares::Shares;
use crate::tasks::backup::{BackupOptions, Backups};
use crate::tasks::rotation::RotationTracker;
use crate::tasks::watch::Feed;
use crate::tasks::webhooks;
use crate::tasks::webhooks::outbox::Outbox;
use crate::telemetry::applies::ApplyTimings;
use crate::telemetry::metrics::Metrics;
use crate::validate::Validator;

/// The parts of the store that are not handed to Raft.
pub(super) struct StoreHandles {
    pub(super) reader: StateReader,
    pub(super) identity: IdentityFile,
    pub(super) backup: BackupSource,
    pub(super) inbox: SnapshotInbox,
    pub(super) stats: StoreStats,
    /// Whether this volume has ever been a Raft member or voted.
    pub(super) was_used: bool,
}

/// The node's components during startup, before they become a `Node`.
pub(super) struct Components {
    pub(super) store: StoreHandles,
    pub(super) raft: Raft,
    pub(super) peers: Peers,
    pub(super) proposer: Proposer,
    pub(super) bootstrap: Bootstrap,
    pub(super) vote_gate: VoteGate,
    pub(super) freshness: Freshness,
    pub(super) webhooks: webhooks::WebhookDispatcher,
    pub(super) app: SharedApp,
    pub(super) api_keys: ApiKeys,
    pub(super) client_tasks: TaskGroup,
    pub(super) background_tasks: TaskGroup,
}

impl Components {
    /// Builds the components, and spawns the background tasks that they depend on.
    pub(super) fn new(
        options: &NodeOptions,
        store: StoreHandles,
        raft: Raft,
        peers: Peers,
        validator: Validator,
        addresses: Addresses,
    ) -> Result<Self, StartError> {
        let (metrics, freshness) = (Metrics::default(), Freshness::default());
        let (supervisor, stopping) = (Supervisor::new(metrics.clone()), CancellationToken::new());
        let client_tasks = TaskGroup::new(&supervisor, &stopping);
        let background_tasks = TaskGroup::new(&supervisor, &stopping);

        let timings = ApplyTimings::new(metrics.clone());
        let observer = timings.clone();
        store
            .stats
            .set_apply_observer(Box::new(move |step| observer.observe(step)));

        let (tracker, stop) = (background_tasks.tracker.clone(), background_tasks.stop.clone());
        let forwarder = Forwarder::new(peers.clone(), supervisor.task("forwarding"), tracker, stop);
        let disk_space = DiskSpace::new(&options.data_dir, options.disk_reserve_bytes).map_err(StartError::Volume)?;
        let volume = disk_space.clone();
        background_tasks.spawn_restartable("disk-space", move |stop| volume.poll_local_volume(stop));

        let clock = CheckedClock::default();
        let stats = store.stats.clone();
        let checks = LeaderChecks {
            validator: validator.clone(),
            disk_space: disk_space.clone(),
            clock: clock.clone(),
            stats: stats.clone(),
        };
        let proposer = Proposer::start(raft.clone(), forwarder, checks, metrics.clone(), timings, &supervisor);

        let (local, stop) = (store.reader.clone(), background_tasks.stop.clone());
        let (reader, read_index_task) = Reader::new(raft.clone(), local, freshness.clone(), peers.clone(), stop);
        background_tasks.spawn_essential("read-index", read_index_task);

        let secrets = validator.secrets().clone();
        let reader_log = Arc::new(ReaderLog::new(options.memory.reader_log_bytes()));
        let backups = build_backups(options, &store, &metrics);
        let reporter = Reporter::new(raft.clone(), peers.clone(), stats, disk_space.clone(), secrets)
            .with_readers(Arc::clone(&reader_log))
            .with_backup_status(backups.status_reader());
        let (member, reports) = (raft.clone(), reporter.clone());
        background_tasks.spawn_restartable("clock-skew", move |stop| clock.run_skew_checks(member, reports, stop));

        let membership = MembershipManager::new(raft.clone(), peers.clone(), store.reader.clone());
        let bootstrap = BootstrapParts {
            raft: raft.clone(),
            peers: peers.clone(),
            proposer: proposer.clone(),
            state: store.reader.clone(),
            identity: store.identity.clone(),
            was_used: store.was_used,
        };
        let bootstrap = Bootstrap::new(bootstrap_options(options, addresses), bootstrap);

        let (feed, feed_task) = Feed::new(store.reader.clone(), stopping.clone());
        background_tasks.spawn_essential("watch-feed", feed_task);
        background_tasks.spawn_restartable("access-log", |stop| access_log::flush_during(stop.cancelled_owned()));

        let outbox = Outbox::new(store.reader.clone(), reader.clone(), proposer.clone());
        let proxy = options.egress_proxy.clone();
        let webhooks =
            webhooks::WebhookDispatcher::with_proxy(options.webhooks.clone(), proxy, outbox, metrics.clone())?;
        let (api_keys, authenticator) = build_authenticator(options, store.reader.clone(), &background_tasks);

        let app = Arc::new(App {
            reader,
            feed: feed.with_limits(options.watch_limits),
            proposer: proposer.clone(),
            bootstrap: bootstrap.clone(),
            raft: raft.clone(),
            validator: validator.clone(),
            reporter,
            membership,
            backups,
            disk_space,
            stats: store.stats.clone(),
            authenticator,
            rotation: RotationTracker::with_validator(validator, metrics.clone()),
            metrics,
            public_limiter: ConcurrencyLimiter::new(),
            internal_limiter: ConcurrencyLimiter::new(),
            bodies: Shares::new(options.memory.request_body_bytes()),
            views: ViewCache::new(options.memory.view_cache_bytes()),
            reader_log,
            reader_lists: Semaphore::new(2),
            parses: Arc::new(Semaphore::new(limits::CONCURRENT_PARSES.value)),
            audit_permits: Arc::new(Semaphore::new(limits::CONCURRENT_AUDIT_SCANS.value)),
            sample_users: std::sync::OnceLock::new(),
            started: Instant::now(),
            stopping,
            cut_off_lease: CutOffLease::default(),
            operator_contact: OperatorContact::default(),
            preloaded_marks: Arc::default(),
            serves_https: options.https.is_some(),
            has_webhook_secrets: options.webhooks.secrets_folder.is_some(),
        });

        Ok(Self {
            store,
            raft,
            peers,
            proposer,
            bootstrap,
            vote_gate: VoteGate::default(),
            freshness,
            webhooks,
            app,
            api_keys,
            client_tasks,
            background_tasks,
        })
    }
}

fn build_backups(options: &NodeOptions, store: &StoreHandles, metrics: &Metrics) -> Backups {
    let (source, state) = (store.backup.clone(), store.reader.clone());
    let options = BackupOptions {
        destination: options.backup_destination.clone(),
        interval: options.backup_interval,
        keep: options.backup_keep,
        scratch: options.data_dir.clone(),
    };
    Backups::for_volume(options, source, state, store.identity.get().node_id, metrics.clone())
}

fn bootstrap_options(options: &NodeOptions, addresses: Addresses) -> BootstrapOptions {
    BootstrapOptions {
        cluster_id: options.cluster_id.clone(),
        advertised: options.advertised.clone().unwrap_or_else(|| addresses.peer.to_string()),
        token_file: options.bootstrap_token_file.clone(),
    }
}
