//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod auth {
    pub use crate::auth::{caller as known, source as directory};
    pub use confman_api::key_form;
}
pub(crate) mod auth_access {
    pub use crate::auth::access::{inheritance_layers as layers, is_allowed as may};
}
pub(crate) mod auth_certificates {
    pub use crate::auth::certificates::{
        CertificateChain as Chain, ClientCa as PeopleCa, ClientCertificateError as CertificateProblem,
        OptionalClientCertVerifier as OptionalCertificate,
    };
}
pub(crate) mod auth_claims {
    pub use crate::auth::claims::{VerifiedLogin as Holder, validate_claims as holder};
}
pub(crate) mod auth_credential {
    pub use crate::auth::command::CredentialError;
}
pub(crate) mod auth_source {
    pub use crate::auth::source::{AuthSource as Directory, StateAuthSource as StateDirectory};
}
pub(crate) mod auth_caller {
    pub use crate::auth::caller::AuthenticatedCaller as Known;
}
pub(crate) mod auth_service_accounts {
    pub use crate::auth::service_accounts::{ServiceAccountIssuer as ServiceAccounts, add_mounted_issuer as trust};
}
pub(crate) mod auth_throttle {
    pub use crate::auth::throttle::LoginAttempt as Try;
}
pub(crate) mod cli_args {
    pub use crate::telemetry::logs::LogFormat;
}
pub(crate) mod cli_audit {
    pub use crate::cli::audit::{VerifiedExport as Verified, VerifyError as Finding};
}
pub(crate) mod cli_dev {
    pub use crate::cli::dev::DevUsers as People;
}
pub(crate) mod cli_run {
    pub use crate::cli::run::FatalError as Fault;
}
pub(crate) mod egress {
    pub use crate::egress::NODE_USER_AGENT as AGENT;
}
pub(crate) mod http {
    pub use crate::http::{
        extract::{body, concurrency as work, context as call, cursor, path_target as named},
        middleware::login,
        response::{negotiate, render, reply},
        router as entrance,
        routes::*,
    };
    pub use crate::{net::linger, telemetry::trace};
    pub use confman_api::target;
}
pub(crate) mod http_extract {
    pub use crate::http::extract::{concurrency as work, context as call, path_target as named};
}
pub(crate) mod http_extract_context {
    pub use crate::http::extract::context::{RequestContext as Call, reject_parameters as refuse_parameters};
    pub use crate::net::remote::{PeerCertificates, RemoteAddress};
}
pub(crate) mod http_extract_cursor {
    pub use crate::http::extract::cursor::index_suffix as state_suffix;
    pub use crate::http::extract::cursor::invalid_cursor as foreign;
    pub use confman_api::cursor as form;
}
pub(crate) mod http_extract_path_target {
    pub use crate::http::extract::path_target::{PathTarget as Target, ResolvedTarget as Named};
}
pub(crate) mod http_extract_concurrency {
    pub use crate::http::extract::concurrency::{ConcurrencyLimiter as Places, RequestSlot as Work};
}
pub(crate) mod http_response {
    pub mod render {
        pub use confman_formats::write::{Entry, RenderError, properties};
        pub mod dotenv {
            pub use self::variable_name as name_of;
            use confman_formats::write::dotenv;
            pub use confman_formats::write::dotenv::variable_name;
            pub fn render<'e>(
                entries: impl IntoIterator<Item = super::Entry<'e>>,
            ) -> Result<String, super::RenderError> {
                dotenv::render(entries, dotenv::Dialect::Sh).into_complete()
            }
        }
    }
}
pub(crate) mod http_response_negotiate {
    pub use crate::http::response::negotiate::{
        check_representable as refuse_unsuited, format_etag as etag, is_not_modified as is_known,
        parse_precondition as precondition, select_representation as representation,
        select_view_representation as view_representation,
    };
}
pub(crate) mod http_response_reply {
    pub use crate::http::response::reply::{
        AGE_HEADER as AGE, DEPRECATED_HEADER as DEPRECATED, INDEX_HEADER as INDEX, JSON_CONTENT_TYPE as JSON,
        ROTATION_DUE_HEADER as ROTATION_DUE, VERSION_HEADER as VERSION, set_deprecated as mark_deprecated,
        set_etag as mark_tag, set_freshness_headers as mark_seen, set_no_store as mark_secret,
        set_rotation_due as mark_rotation_due, set_value_headers as mark_value, unexpected_outcome as unexpected,
    };
}
pub(crate) mod http_routes_health {
    pub use crate::http::routes::health::{
        liveness_probe as alive, readiness_probe as ready, serve_metrics as metrics, serve_openapi as description,
    };
}
pub(crate) mod http_routes_internal {
    pub use crate::http::routes::internal::{
        act_on_request as act, list_namespaces as namespaces, list_publish_requests as publish_requests,
        list_stamp_keys as stamp_keys, read_cluster_status as cluster_standing,
        read_publish_request as publish_request, read_status as status,
    };
}
pub(crate) mod http_routes_projection {
    pub use crate::http::routes::projection::namespace_status as standing;
}
pub(crate) mod http_routes_schemas {
    pub use crate::http::routes::schemas::set_revision_etag as mark;
}
pub(crate) mod http_routes_write {
    pub use crate::http::routes::write::{
        AcceptedWrite as Accepted, IncomingWrite as Incoming, empty_response as empty, json_response as answer,
        pending_response as pending, written_view as written,
    };
    use {
        crate::http::routes::write,
        confman_api::problem::Problem,
        confman_core::{access::Action, ids::NamespacePath},
    };
    pub fn check(
        namespaces: &crate::auth::access::Namespaces,
        caller: &crate::auth::caller::AuthenticatedCaller,
        (action, namespace): (Action, &NamespacePath),
    ) -> Result<(), Problem> {
        write::authorize(namespaces, caller, action, namespace)
    }
    pub async fn fresh(
        app: &crate::http::App,
        ctx: &crate::http::extract::context::RequestContext,
        (action, namespace): (Action, &NamespacePath),
    ) -> Result<crate::raft::read::ReadPoint, Problem> {
        write::authorize_read(app, ctx, action, namespace).await
    }
}
pub(crate) mod net_linger {
    pub use crate::net::linger::{UnreadBody as Rest, track_unread_body as lend};
}
pub(crate) mod net_serve {
    pub use crate::net::serve::FlowControlWindows as Windows;
}
pub(crate) mod net_serve_connections {
    pub use crate::net::serve::connections::ParkGuard as Parked;
}
pub(crate) mod net_tls {
    pub use crate::net::tls::{
        CertificateRole as Holder, Reloadable as Live, TlsDirectory as TlsFolder, handshake_failure_reason as refusal,
    };
}
pub(crate) mod raft {
    pub use crate::raft::raft_config as config;
    pub use crate::raft::{
        RaftTiming as Pace, leader_transfer as handover, log_integrity as memory, peer_auth as senders,
    };
    pub use {crate::validate, confman_replication::settings};
}
pub(crate) mod raft_bootstrap {
    pub use crate::http::extract::context::propose_problem;
}
pub(crate) mod raft_call_error {
    pub use crate::raft::call_error::PeerCallError as CallError;
}
pub(crate) mod raft_clock_skew {
    pub use crate::raft::clock_skew::CheckedClock as Clock;
    pub use crate::time::now;
}
pub(crate) mod raft_comparison {
    pub use crate::raft::comparison::ConsistencyChecker as Comparer;
}
pub(crate) mod raft_disk_space {
    pub use crate::raft::disk_space::DiskSpace as Room;
}
pub(crate) mod raft_leader_transfer {
    pub use crate::raft::leader_transfer::{
        best_successor as best_voter, transfer_leadership as hand_over, transfer_leadership_to as hand_over_to,
        transfer_on_stalled_disk as when_disk_hangs, transfer_on_unreadable_snapshot as when_snapshot_is_unreadable,
    };
}
pub(crate) mod raft_membership {
    pub use crate::raft::membership::{MembershipManager as Membership, MembershipOutcome as Changed};
}
pub(crate) mod raft_log_integrity {
    pub use crate::raft::log_integrity::{
        LogLossError as Forgotten, PersistedRaftState as OwnMemory, VoteGate as Ballot,
    };
}
pub(crate) mod raft_network {
    pub use crate::raft::network::PeerNetwork as Peer;
}
pub(crate) mod raft_peers {
    pub use crate::raft::peers::{PeerHealth as Health, PeerRpcClient as Client};
}
pub(crate) mod raft_propose {
    pub use crate::raft::propose::{LeaderChecks as Checks, WriteOrigin as Origin};
    pub use {crate::telemetry::metrics::command_name, confman_replication::write::WriteResult as Answered};
}
pub(crate) mod raft_read {
    pub use crate::raft::read::ReadPoint as Seen;
}
pub(crate) mod raft_peer_auth {
    pub use crate::raft::peer_auth::PeerAuthInterceptor as Senders;
}
pub(crate) mod raft_status {
    pub use self::not_ready_reason as not_ready;
    pub use crate::raft::status::is_lagging_on_stalled_disk as is_left_behind_by_its_disk;

    pub fn not_ready_reason(
        raft: &crate::raft::Raft,
        initialised: bool,
        uptime: std::time::Duration,
    ) -> Option<&'static str> {
        let startup = crate::raft::status::Startup {
            uptime,
            is_initialised: initialised,
            has_applied_join: true,
            has_heard_from_leader: true,
        };
        crate::raft::status::raft_not_ready_reason(raft, startup)
    }
}
pub(crate) mod raft_upgrade {
    pub async fn run(
        (state, reporter, proposer): (
            confman_store::StateReader,
            crate::raft::report::Reporter,
            crate::raft::propose::Proposer,
        ),
        rollback_window: std::time::Duration,
        leading: tokio::sync::watch::Receiver<bool>,
        stop: tokio_util::sync::CancellationToken,
    ) {
        crate::raft::upgrade::raise_version(state, reporter, proposer, rollback_window, leading, stop).await;
    }
}
pub(crate) mod raft_wire {
    pub use crate::raft::wire::{LocalPeer as Speaker, PROTOCOL_VERSION as PROTOCOL, sender_id as sender};
}
pub(crate) mod root {
    pub use crate::{
        cli::{args, audit, dev, healthcheck, keys, recover, run},
        net::{serve, tls},
        raft::{clock_skew as clock, disk_space as room, propose, read},
        tasks::{backup, rotation, watch, webhooks},
        telemetry::{applies, logs, metrics, spans},
        validate as judge,
    };
    pub use confman_schema as schema;
}
pub(crate) mod secrets {
    pub use crate::secrets::{KeyPath as Place, VoterKeySource as Voters};
}
pub(crate) mod tasks_backup {
    pub use crate::tasks::backup::{TakeBackupError as TakeError, list_all as all};
}
pub(crate) mod tasks_backup_fetch {
    pub use crate::tasks::backup::fetch::{BackupSelector as Wanted, FetchedBackup as Fetched};
}
pub(crate) mod tasks_watch {
    pub use crate::tasks::watch::{
        ChangeKinds as Kinds, KeySelector as Keys, WatchLimitExceeded as Refused, WatchPermit as Place,
        WatchScope as Interest, WatchStart as Start, WatcherEvent as Step,
    };
}
pub(crate) mod tasks_webhooks {
    pub use crate::tasks::webhooks::{WebhookDispatcher as Service, scheduler as lanes};
}
pub(crate) mod tasks_webhooks_scheduler {
    pub use crate::tasks::webhooks::scheduler::{
        DeliveryScheduler as Lanes, MAX_CONCURRENT_ATTEMPTS as MAX_AT_ONCE, TargetId as Target, target_id as target_of,
    };
}
pub(crate) mod tasks_webhooks_outbox {
    pub use crate::tasks::webhooks::outbox::PendingDeliveries as Pending;
}
pub(crate) mod tasks_webhooks_resolve {
    pub use crate::tasks::webhooks::resolve::{DnsResolver as Names, SystemResolver as SystemNames};
}
pub(crate) mod tasks_webhooks_secret {
    pub use crate::tasks::webhooks::secret::{WebhookSecretError as SecretError, WebhookSecrets as Secrets};
}
pub(crate) mod tasks_webhooks_send {
    pub use crate::tasks::webhooks::send::{
        ATTEMPT_TIMEOUT as ATTEMPT, CONNECT_TIMEOUT as CONNECT, load_trusted_roots as trusted_roots,
    };
}
pub(crate) mod telemetry_applies {
    pub use crate::telemetry::applies::ApplyTimings as Applies;
}
pub(crate) mod telemetry_metrics {
    pub use crate::telemetry::metrics::MetricDescription as Row;
}
pub(crate) mod telemetry_spans {
    pub use crate::telemetry::spans::TraceIds as Ids;
}
pub(crate) mod validate {
    pub use crate::validate::{
        SchemaImpact as Broken, ValidationError as JudgeError, Validator as Judge, own_schema_text as own_text,
        projection_layout as layout,
    };
}
pub(crate) mod auth_api_keys {
    pub use crate::auth::api_keys::{api_key_digest as digest_of, check_digests_match as require_equal};
}
pub(crate) mod cli_recover {
    pub use crate::cli::recover::list_backups as list;
}
pub(crate) mod http_extract_body {
    pub use crate::http::extract::body::invalid_value_problem as invalid_value;
}
pub(crate) mod http_extract_proof {
    pub use crate::http::extract::proof::login_token_problem as problem;
}
pub(crate) mod http_router {
    pub use crate::http::router::build_router as router;
}
pub(crate) mod http_routes_admin {
    pub use crate::http::routes::admin::read_status as status;
}
pub(crate) mod http_routes_config_meta {
    pub use crate::http::routes::config::meta::patch as describe;
}
pub(crate) mod http_routes_poll {
    pub use crate::http::routes::poll::{extra_timeout as longest_wait, run_long_poll as wait};
}
pub(crate) mod http_routes_rollback {
    pub use crate::http::routes::rollback::roll_back_from_body as roll_back_named;
}
pub(crate) mod http_routes_watch {
    pub use crate::http::routes::watch::open_for_operator as follow;
}
pub(crate) mod raft_leadership {
    pub use crate::raft::leadership::{current_leader as leader, publish_is_leader as follow};
}
pub(crate) mod tasks_rotation {
    pub use crate::tasks::rotation::RotationTracker as Rotation;
}
pub(crate) mod tasks_webhooks_payload {
    pub use crate::tasks::webhooks::payload::EventDetails as EventFacts;
}
pub(crate) mod telemetry_trace {
    pub use crate::telemetry::trace::{format_traceparent as traceparent, parse_traceparent as parse};
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::auth::api_keys::ApiKeys;
    use crate::auth::authenticator::{Authenticator, LoginError};
    use crate::auth::caller::AuthenticatedCaller;
    use crate::auth::certificates::ClientCa;
    use crate::auth::claims::VerifiedLogin;
    use crate::auth::command::CredentialError;
    use crate::auth::credential::Credential;
    use crate::auth::issuers::Issuers;
    use crate::auth::jws::{KeySet, Token};
    use crate::auth::last_used::LastUsed;
    use crate::auth::service_accounts::ServiceAccountIssuer;
    use crate::auth::throttle::{LoginAttempt, Throttle};
    use crate::budget::MemoryBudget;
    use crate::cli::args::WebhookArgs;
    use crate::cli::dev::DevUsers;
    use crate::egress::EgressProxy;
    use crate::http::App;
    use crate::http::extract::concurrency::{ConcurrencyLimiter, RequestSlot};
    use crate::http::extract::context::{Caller, RequestContext, propose_problem};
    use crate::http::routes::write::IncomingWrite;
    use crate::net::remote::RemoteAddress;
    use crate::net::serve::connections::Connection;
    use crate::net::tls::{NodeCertificate, PublicCertificate};
    use crate::node::Node;
    use crate::raft::Raft;
    use crate::raft::bootstrap::Bootstrap;
    use crate::raft::call_error::PeerCallError;
    use crate::raft::clock_skew::CheckedClock;
    use crate::raft::disk_space::DiskSpace;
    use crate::raft::freshness::Freshness;
    use crate::raft::log_integrity::{LogLossError, PersistedRaftState};
    use crate::raft::membership::{MembershipError, MembershipManager, MembershipOutcome};
    use crate::raft::peers::{MemberClients, PeerHealth, Peers};
    use crate::raft::propose::{LeaderChecks, Proposer, WriteOrigin};
    use crate::raft::read::{ReadError, ReadPoint, Reader};
    use crate::raft::report::Reporter;
    use crate::raft::wire::{LocalPeer, MemberReport, MembershipAsk};
    use crate::secrets::{KeyPath, SecretError, Secrets, VoterKeySource};
    use crate::shares::{Quota, Share};
    use crate::tasks::backup::{BackupOptions, Backups};
    use crate::tasks::rotation::RotationTracker;
    use crate::tasks::watch::{
        Change, Feed, Filter, Listener, WatchLimitExceeded, WatchLimits, WatchPermit, WatchScope, WatchStart, Watcher,
    };
    use crate::tasks::webhooks::address::AddressRules;
    use crate::tasks::webhooks::outbox::{Outbox, OutboxError, PendingDeliveries};
    use crate::tasks::webhooks::payload::EventDetails;
    use crate::tasks::webhooks::resolve::DnsResolver;
    use crate::tasks::webhooks::scheduler::TargetId;
    use crate::tasks::webhooks::{self, WebhookDispatcher};
    use crate::telemetry::metrics::{MetricDescription, Metrics};
    use crate::telemetry::spans::{Span, TraceIds};
    use crate::telemetry::trace::Trace;
    use crate::validate::{SchemaImpact, ValidationError, Validator, compile_with_references};
    use confman_api::cluster::ClusterStatusView;
    use confman_api::limits::Limit;
    use confman_api::problem::{Problem, ProblemType};
    use confman_api::reading::Consistency;
    use confman_core::audit::AuditEvent;
    use confman_core::cluster::ClusterRecord;
    use confman_core::digest::Digest;
    use confman_core::identity::Identity;
    use confman_core::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, Timestamp};
    use confman_core::namespace::SchemaBinding;
    use confman_core::outcome::Rejection;
    use confman_core::principal::{Actor, Principal};
    use confman_core::proposal::Command;
    use confman_core::schema::Violation;
    use confman_core::value::ConfigValue;
    use confman_core::webhook::{Delivery, DeliveryResult, WebhookEvent, WebhookHost, WebhookTarget};
    use confman_replication::write::{ProposeError, WriteResult};
    use confman_schema::SchemaSet;
    use confman_store::types::NodeId;
    use confman_store::{AuditPosition, Member, Options, SnapshotView, StateReader};
    use http::HeaderMap;
    use http::request::Parts;
    use serde_json::Value;
    use std::collections::BTreeMap;
    use std::io;
    use std::net::IpAddr;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::{Duration, Instant};
    use tokio::net::TcpStream;
    use tokio::sync::{Notify, watch};
    use tokio_util::sync::CancellationToken;

    impl Authenticator {
        pub fn key_count(&self) -> usize {
            self.file_key_count()
        }
        pub fn anonymous(&self) -> Result<Arc<AuthenticatedCaller>, LoginError> {
            self.anonymous_caller()
        }
        pub async fn run(self: Arc<Self>, stop: CancellationToken) {
            self.refresh_periodically(stop).await;
        }
        pub fn new(
            file_keys: crate::auth::api_keys::ApiKeys,
            source: Arc<dyn crate::auth::source::AuthSource>,
            login_failures: u32,
        ) -> Self {
            Self::with_proxy(file_keys, source, login_failures, None)
        }
        pub fn people(&self) -> Arc<ClientCa> {
            self.client_ca()
        }
    }
    impl Backups {
        pub fn new(
            options: BackupOptions,
            (source, state): (confman_store::backup::BackupSource, StateReader),
            node_id: u64,
            metrics: Metrics,
        ) -> Self {
            Self::for_volume(options, source, state, node_id, metrics)
        }
    }
    impl Bootstrap {
        pub async fn initialise(
            &self,
            body: confman_api::internal::InitialiseRequest,
            origin: WriteOrigin,
        ) -> Result<WriteResult, Problem> {
            self.create_cluster(body, origin)
                .await?
                .map_err(|error| propose_problem(&error))
        }
        pub async fn remember_cluster(self, stop: CancellationToken) {
            self.persist_cluster_id(stop).await;
        }
    }
    impl Change {
        pub fn of(event: &AuditEvent) -> Self {
            Self::from_event(event)
        }
    }
    impl CheckedClock {
        pub async fn compare(self, raft: Raft, reporter: Reporter, stop: CancellationToken) {
            self.run_skew_checks(raft, reporter, stop).await;
        }
        pub fn believed(&self) -> Option<Timestamp> {
            self.trusted_now()
        }
    }
    impl Connection {
        pub fn limit(&self) -> Limit {
            self.connection_limit()
        }
        pub fn is_late(&self) -> bool {
            self.is_over_limit()
        }
        pub fn leave_place(&self) {
            self.release_slot();
        }
    }
    impl crate::tasks::webhooks::scheduler::DeliveryScheduler {
        pub fn start(&mut self, due: impl IntoIterator<Item = Delivery>, now: Instant) -> Vec<Delivery> {
            self.start_eligible(due, now)
        }
        pub fn ended(&mut self, target: &TargetId, succeeded: bool, now: Instant) {
            self.finish_attempt(target, succeeded, now);
        }
        pub fn failing(&self) -> usize {
            self.failing_target_count()
        }
        pub fn forget_all_but(&mut self, pending: &BTreeMap<TargetId, Delivery>, now: Instant) {
            self.prune_backoffs(pending, now);
        }
        pub fn busy(&self) -> usize {
            self.in_flight.len()
        }
    }
    impl DevUsers {
        pub fn token(&self, name: &str) -> String {
            self.issue_token(name)
        }
        pub fn of(dir: &Path) -> anyhow::Result<Self> {
            Self::load(dir)
        }
    }
    impl DiskSpace {
        pub async fn watch(self, stop: CancellationToken) {
            self.poll_local_volume(stop).await;
        }
        pub fn of(dir: &Path, reserve: u64) -> io::Result<Self> {
            Self::new(dir, reserve)
        }
        pub fn is_short(&self) -> bool {
            self.is_low()
        }
        pub fn here_is_short(&self) -> bool {
            self.is_low_locally()
        }
        pub async fn ask_others(self, reporter: Reporter, leading: watch::Receiver<bool>, stop: CancellationToken) {
            self.poll_voters(reporter, leading, stop).await;
        }
    }
    impl EventDetails {
        pub fn of(event: WebhookEvent, audit_event: &AuditEvent, cluster_id: &ClusterId) -> Self {
            Self::from_event(event, audit_event, cluster_id)
        }
        pub fn body(&self, format: confman_core::webhook::WebhookFormat) -> Vec<u8> {
            self.render(None, format, None)
        }
    }
    impl Feed {
        pub fn watchers(&self) -> usize {
            self.watcher_count()
        }
        pub async fn start(&self, requested: Option<AuditPosition>) -> Result<WatchStart, confman_store::ReadError> {
            self.resolve_start(requested).await
        }
        pub fn take_place(&self, principal: &Principal) -> Result<WatchPermit, WatchLimitExceeded> {
            self.try_acquire_permit(principal)
        }
    }
    impl Freshness {
        pub fn committed(&self) -> u64 {
            self.max_commit_index()
        }
        pub fn told(&self, commit: u64) {
            self.record_commit(commit);
        }
        pub fn heard(&self, commit: u64, received_at: Instant, applied: u64) {
            self.record_accepted(commit, received_at, applied);
        }
    }
    impl IncomingWrite {
        #[must_use]
        pub fn only_once(self) -> Self {
            self.without_idempotency()
        }
    }
    impl Issuers {
        pub async fn refresh_due(&self) {
            self.refresh_stale_keys().await;
        }
        pub fn new(settings: &[confman_core::identity::Issuer], before: &Self) -> Self {
            Self::with_discovery(settings, None, before)
        }
        pub fn through(proxy: Option<EgressProxy>) -> Self {
            Self::with_proxy(proxy)
        }
        pub fn remembered(&self, text: &str, now: Timestamp) -> Option<VerifiedLogin> {
            self.cached_login(text, now)
        }
    }
    impl LastUsed {
        pub fn note(&self, name: &str, now: Timestamp) {
            self.record(name, now);
        }
        pub fn of(&self, name: &str) -> Option<Timestamp> {
            self.get(name)
        }
    }
    impl Listener {
        pub async fn heard(&mut self) -> bool {
            self.changed().await
        }
    }
    impl MembershipManager {
        pub async fn change_here(&self, ask: &MembershipAsk, by: &str) -> Result<MembershipOutcome, MembershipError> {
            self.change_as_leader(ask, by).await
        }
        pub fn knows(&self, id: NodeId) -> bool {
            self.contains(id)
        }
        pub async fn tend(self, leading: watch::Receiver<bool>, stop: CancellationToken) {
            self.run_reconciler(leading, stop).await;
        }
    }
    impl Metrics {
        pub fn expose(&self, app: &App) -> Result<String, std::fmt::Error> {
            self.render_for_scrape(app)
        }
        pub fn rows(&self) -> &[MetricDescription] {
            self.descriptions()
        }
        pub fn table(&self) -> String {
            self.markdown_table()
        }
        pub fn request(&self, method: &'static str, route: &'static str, status: u16, elapsed: Duration) {
            self.record_request(method, route, status, elapsed);
        }
        pub fn problem(&self, kind: ProblemType) {
            self.record_problem(kind);
        }
        pub fn webhook_attempt(&self, result: DeliveryResult) {
            self.record_webhook_attempt(result);
        }
        pub fn webhook_outbox(&self, pending: u64, failing: usize) {
            self.set_webhook_outbox(pending, failing);
        }
        pub fn rotation_due(&self, keys: usize) {
            self.set_rotation_due(keys);
        }
        pub fn proposed(
            &self,
            command: &'static str,
            result: &Result<WriteResult, ProposeError>,
            elapsed: Duration,
        ) -> &'static str {
            self.record_proposal(command, result, elapsed)
        }
    }
    impl PeerHealth {
        pub fn answered(&self) {
            self.record_success();
        }
        pub fn keeps(&self, index: u64) {
            self.record_acked(index);
        }
        pub fn failed(&self, error: &PeerCallError) {
            self.record_failure(error);
        }
    }
    impl Peers {
        pub fn unreadable_snapshot(&self) -> Arc<Notify> {
            self.unreadable_snapshot_signal()
        }
        pub fn member(&self, id: NodeId, member: &Member) -> Option<MemberClients> {
            self.clients_for(id, member)
        }
        pub fn speaker(&self) -> &LocalPeer {
            self.local_node()
        }
        pub fn kept_by(&self, id: NodeId) -> u64 {
            self.acked_index(id)
        }
    }
    impl Proposer {
        pub fn new(
            raft: crate::raft::Raft,
            forwarder: crate::raft::forward::Forwarder,
            checks: LeaderChecks,
            (metrics, applies): (Metrics, crate::telemetry::applies::ApplyTimings),
        ) -> Self {
            Self::start(raft, forwarder, checks, metrics, applies)
        }
        pub async fn propose_here(&self, command: Command) -> Result<WriteResult, ProposeError> {
            self.propose_as_leader(command).await
        }
    }
    impl ReadPoint {
        pub fn at_most(self, max_age: Option<Duration>) -> Result<Self, ReadError> {
            self.check_max_age(max_age)
        }
    }
    impl Reader {
        pub fn committed(&self) -> u64 {
            self.committed_index()
        }
        pub async fn prepare(&self, consistency: Consistency) -> Result<ReadPoint, ReadError> {
            self.wait_for(consistency).await
        }
    }
    impl Reporter {
        pub async fn cluster(&self, cluster: &ClusterRecord) -> ClusterStatusView {
            self.cluster_status(cluster).await
        }
        pub async fn other_voters(&self) -> Vec<Option<MemberReport>> {
            self.fetch_other_voter_reports().await
        }
        pub async fn members(&self) -> Vec<Option<MemberReport>> {
            self.fetch_member_reports().await
        }
        pub fn own(&self) -> MemberReport {
            self.local_report()
        }
        pub fn kept(&self, state: &StateReader) -> BTreeMap<NodeId, u64> {
            self.acked_indexes(state)
        }
    }
    impl RequestContext {
        pub fn flag(&self, name: &'static str) -> Result<bool, Problem> {
            self.bool_parameter(name)
        }
        pub fn wait(&self) -> Result<Option<Duration>, Problem> {
            self.long_poll_timeout()
        }
        pub fn actor(&self) -> Result<&AuthenticatedCaller, Problem> {
            self.authenticated()
        }
        pub fn origin(&self) -> Result<WriteOrigin, Problem> {
            self.write_origin()
        }
        pub fn new(
            route: &'static confman_api::routes::Route,
            caller: Caller,
            (trace, slot): (Trace, Option<RequestSlot>),
            head: http::request::Parts,
        ) -> Result<Self, Problem> {
            Self::from_head(route, caller, trace, slot, head)
        }
        pub async fn pausing<T>(&self, wait: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
            self.without_slot(wait).await
        }
        pub async fn waiting<T>(&self, wait: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
            self.long_wait_without_slot(wait).await
        }
        pub fn leave_connection_place(&self) -> bool {
            self.release_connection_slot()
        }
    }
    impl RequestSlot {
        pub fn begin_within(quota: Quota, limiter: &Arc<ConcurrencyLimiter>, address: IpAddr) -> Result<Self, Problem> {
            Self::acquire_within(quota, limiter, address)
        }
        pub fn pause(&self) {
            self.release();
        }
        pub fn resume(&self) -> Result<(), Problem> {
            self.reacquire()
        }
        pub fn wait(&self) -> Result<Share<IpAddr>, Problem> {
            self.begin_waiting()
        }
        pub fn begin(limiter: &Arc<ConcurrencyLimiter>, address: std::net::IpAddr) -> Result<Self, Problem> {
            Self::acquire_within(crate::shares::Quota::Fair, limiter, address)
        }
    }
    impl RotationTracker {
        pub async fn look(&self, at: Timestamp) -> Result<(), confman_store::ReadError> {
            self.scan(at).await
        }
        pub async fn note(&self, proposer: &Proposer) {
            self.report_overdue(proposer).await;
        }
    }
    impl Secrets {
        pub fn current_name(&self) -> Option<String> {
            self.current_key_name()
        }
        pub fn names(&self) -> Vec<String> {
            self.key_names()
        }
        pub fn key_digest(&self, value: ConfigValue) -> Result<ConfigValue, SecretError> {
            self.add_keyed_digest(value)
        }
        pub fn seal(&self, key_path: KeyPath<'_>, value: ConfigValue) -> Result<ConfigValue, SecretError> {
            self.encrypt(key_path, value)
        }
        pub fn open(&self, key_path: KeyPath<'_>, value: &ConfigValue) -> Result<ConfigValue, SecretError> {
            self.decrypt(key_path, value)
        }
        pub async fn follow(self, path: PathBuf, voters: impl VoterKeySource, stop: CancellationToken) {
            self.reload_periodically(path, voters, stop).await;
        }
    }
    impl crate::tasks::webhooks::send::Sender {
        #[must_use]
        pub fn through(self, proxy: Option<EgressProxy>) -> Self {
            self.with_proxy(proxy)
        }
        #[must_use]
        pub fn within(self, timeout: Duration) -> Self {
            self.with_timeout(timeout)
        }
    }
    impl Span {
        pub fn set(&self, key: &'static str, value: impl Into<opentelemetry::Value>) {
            self.set_attribute(key, value);
        }
        pub fn fail(&self, error_type: &'static str) {
            self.set_error(error_type);
        }
        pub fn received(
            name: impl FnOnce() -> String,
            parent: Option<TraceIds>,
            attributes: &[(&'static str, &'static str)],
        ) -> Self {
            Self::server(name, parent, attributes)
        }
        pub fn past(&self, name: &'static str, from: Instant, to: Instant, attributes: Vec<(&'static str, String)>) {
            self.record_child(name, from, to, attributes);
        }
    }
    impl Throttle {
        pub fn just_failed(&self, attempt: &LoginAttempt, now: Instant) -> bool {
            self.failed_recently(attempt, now)
        }
        pub fn failed(&self, attempt: &LoginAttempt, now: Instant) {
            self.record_failure(attempt, now);
        }
        pub fn succeeded(&self, attempt: &LoginAttempt, now: Instant) {
            self.record_success(attempt, now);
        }
    }
    impl Trace {
        pub fn of(headers: &HeaderMap, method: &'static str, route: &'static str) -> Self {
            Self::from_headers(headers, method, route)
        }
        pub fn answer(&self, headers: &mut HeaderMap) {
            self.add_response_headers(headers);
        }
    }
    impl Validator {
        pub fn applied(&self) -> LogPosition {
            self.applied_position()
        }
        pub fn would_violate(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            value: &ConfigValue,
        ) -> Result<Vec<Violation>, ValidationError> {
            self.preview_violations(namespace, key, value)
        }
        pub fn schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, ValidationError> {
            self.schema_set(namespace)
        }
        pub fn violations(&self, namespace: &NamespacePath) -> Result<Option<Vec<Violation>>, ValidationError> {
            self.find_violations(namespace)
        }
        pub fn compile(&self, text: &str) -> Result<Arc<confman_schema::CompiledSchema>, Rejection> {
            self.state
                .read(|view| compile_with_references(&self.schemas, view, text))
                .map_err(|error| Rejection::InvalidField {
                    field: "schema".to_owned(),
                    detail: error.to_string(),
                })?
        }
        #[must_use]
        pub fn hurried(&self) -> Self {
            self.inline()
        }
        pub fn check_understood(&self, command: &Command) -> Result<(), Rejection> {
            self.check_cluster_version(command)
        }
        pub fn deprecating(&self, namespace: &NamespacePath) -> Result<SchemaSet, ValidationError> {
            self.deprecation_schemas(namespace)
        }
        pub fn would_break(
            &self,
            path: &NamespacePath,
            schema: Option<&SchemaBinding>,
        ) -> Result<SchemaImpact, ValidationError> {
            self.schema_impact(path, schema)
        }
    }
    impl WatchLimits {
        pub fn of(self, exceeded: WatchLimitExceeded) -> Limit {
            self.limit_for(exceeded)
        }
    }
    impl WebhookDispatcher {
        pub fn new(
            options: webhooks::Options,
            outbox: webhooks::outbox::Outbox,
            metrics: Metrics,
        ) -> Result<Self, crate::net::tls::TlsError> {
            Self::with_proxy(options, None, outbox, metrics)
        }
    }
    impl AddressRules {
        pub fn permit(&self, address: IpAddr) -> bool {
            self.is_allowed(address)
        }
    }
    impl ApiKeys {
        pub fn fixed<'a>(keys: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
            Self::from_pairs(keys)
        }
        pub fn holder(&self, digest: &Digest) -> Option<Arc<AuthenticatedCaller>> {
            self.find_caller(digest)
        }
        pub fn has(&self, name: &str) -> bool {
            self.contains_name(name)
        }
    }
    impl AuthenticatedCaller {
        pub fn unlimited(login: Actor) -> Self {
            Self::unrestricted(login)
        }
        pub fn person(identity: &Identity, login: Actor, expires_at: Timestamp) -> Self {
            Self::for_person(identity, login, expires_at)
        }
    }
    impl ClientCa {
        pub fn set(&self, pem: Option<&str>) {
            self.set_roots(pem);
        }
    }
    impl ConcurrencyLimiter {
        pub fn taken(&self) -> usize {
            self.slots_in_use()
        }
    }
    impl Credential {
        pub async fn authenticate(
            &self,
            authenticator: &Authenticator,
            command: Command,
        ) -> Result<Command, CredentialError> {
            self.authenticate_command(authenticator, command).await
        }
    }
    impl DnsResolver {
        pub async fn addresses(&self, host: WebhookHost<'_>) -> io::Result<Vec<IpAddr>> {
            self.resolve(host).await
        }
    }
    impl EgressProxy {
        pub fn resolves(&self, name: &str) -> bool {
            self.resolves_webhook_host(name)
        }
        pub async fn tunnel(&self, authority: &str) -> io::Result<TcpStream> {
            self.open_tunnel(authority).await
        }
    }
    impl Filter {
        pub fn wants(&self, change: &Change) -> bool {
            self.should_deliver(change)
        }
    }
    impl KeySet {
        #[must_use]
        pub fn with(self, other: Self) -> Self {
            self.merge(other)
        }
    }
    impl MemoryBudget {
        pub const fn bodies(self) -> usize {
            self.request_body_bytes()
        }
        pub const fn views(self) -> usize {
            self.view_cache_bytes()
        }
        pub fn watches(self) -> usize {
            self.max_watches()
        }
        pub fn store(self) -> Options {
            self.store_options()
        }
    }
    impl Node {
        pub async fn failed(&self) -> String {
            self.wait_for_failure().await
        }
    }
    impl NodeCertificate {
        pub async fn follow(self, metrics: Metrics, stop: CancellationToken) {
            self.reload_periodically(metrics, stop).await;
        }
    }
    impl Outbox {
        pub async fn pending(&self) -> Result<PendingDeliveries, OutboxError> {
            self.read_pending().await
        }
        pub fn target(&self, delivery: &Delivery) -> Option<WebhookTarget> {
            self.find_target(delivery)
        }
        pub fn facts(&self, delivery: &Delivery) -> Result<EventDetails, OutboxError> {
            self.load_event_details(delivery)
        }
        pub async fn record(&self, delivery: &Delivery, result: DeliveryResult) -> Result<(), OutboxError> {
            self.record_result(delivery, result).await
        }
    }
    impl PendingDeliveries {
        pub fn due(self, now: Timestamp) -> Vec<Delivery> {
            self.into_due(now)
        }
    }
    impl PersistedRaftState {
        pub async fn check(&self, peers: &Peers) -> Result<bool, LogLossError> {
            self.confirm_log_intact(peers).await
        }
    }
    impl PublicCertificate {
        pub async fn follow(self, metrics: Metrics, stop: CancellationToken) {
            self.reload_periodically(metrics, stop).await;
        }
    }
    impl RemoteAddress {
        pub fn of(head: &Parts) -> IpAddr {
            Self::from_head(head)
        }
    }
    impl ServiceAccountIssuer {
        pub async fn follow(self, dir: PathBuf, stop: CancellationToken) {
            self.reload_periodically(dir, stop).await;
        }
    }
    impl WatchStart {
        pub fn find(
            view: &SnapshotView<'_>,
            requested: Option<AuditPosition>,
        ) -> Result<Self, confman_store::ReadError> {
            Self::resolve(view, requested)
        }
    }
    impl Watcher {
        pub fn interest(&self) -> &WatchScope {
            self.scope()
        }
        pub fn seen_index(&self) -> u64 {
            self.caught_up_index()
        }
    }
    impl WebhookArgs {
        pub fn options(self, allow_loopback: bool) -> crate::tasks::webhooks::Options {
            self.into_options(allow_loopback)
        }
    }
    impl<'t> Token<'t> {
        pub fn unverified(&self, claim: &str) -> Option<&Value> {
            self.unverified_claim(claim)
        }
    }
}
