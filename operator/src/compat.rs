//! The public module paths of release 0.1.0.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub use confman_translate::{self as translate, text as printable};

pub use crate::cli::check;
pub use crate::controllers::namespace as config_namespace;
pub use crate::node_client::result_cache;
pub use crate::runtime::{
    backoff, conditions, guards, lease, patch as report, rate_limit as allowance, service_accounts, watches,
};
pub use crate::tasks::{expiry, follow, sweep};
pub use crate::telemetry::{logs, metrics, server as observe_port};

pub mod args {
    pub use crate::admission::args::AdmissionArgs;
    pub use crate::cli::args::*;
    pub use crate::runtime::args::RunArgs;
}

pub mod confman_cluster {
    pub use self::build_controller as controller;
    pub use self::run as control;
    pub use crate::controllers::cluster::*;
    pub use crate::runtime::caches::{applied, unreachable as silence};
    pub use crate::{certificates, names};
}

pub mod context {
    pub use self::{
        CLUSTER_HOST_ROLE as CLUSTER_HOST, EventSpec as Happened, PROJECTOR_ROLE as PROJECTOR, ROLLOUT_ROLE as ROLLOUT,
        SECRET_READER_ROLE as SECRET_READER, SharedContext as Shared, missing_rbac_message as let_in,
        request_client as calling_client, role_binding_command as how_to_bind, truncate as cut,
    };
    pub use confman_translate::text::truncate;

    pub use crate::error::{Error, is_forbidden, is_outage, with_causes};
    pub use crate::names::FIELD_MANAGER;
    pub use crate::runtime::context::*;
}

pub mod courier {
    pub use self::{
        AddressOverride as Elsewhere, CA_ENTRY as CA, CERTIFICATE_ENTRY as CERTIFICATE, KEY_ENTRY as KEY,
        NodeClientError as CourierError, NodeClients as Couriers, node_count as nodes_of,
        parse_address_override as parse_elsewhere,
    };
    pub use crate::error::NodeClientError;
    pub use crate::node_client::clients::*;
}

pub mod debug {
    pub use self::ReconcileLog as Looks;
    pub use crate::runtime::caches::reconciles::ReconcileLog;
    pub use crate::runtime::debug::router;
}

pub mod governance {
    pub use self::{approve_command as how_to_agree, is_truncated as is_cut, restamp_hint as how_to_stamp_again};
    pub use confman_translate::pending::is_truncated;

    pub use crate::controllers::governance::*;

    pub fn shown(pending: &confman_api::projection::PendingGovernance) -> confman_crds::PendingGovernance {
        confman_translate::pending::to_status(pending, &[], &[])
    }

    pub async fn relay(
        object: (&str, Option<i64>),
        reviews: &[confman_crds::Review],
        pending: &confman_api::projection::PendingGovernance,
        to: (&confman_api::client::OperatorClient, &crate::result_cache::ResultCache),
    ) -> Result<Vec<confman_crds::RefusedReview>, crate::error::Error> {
        relay_reviews(object.0, object.1, reviews, pending, to.0, to.1, None).await
    }
}

pub mod hex {
    pub use ::hex::encode;
}

pub mod known {
    pub use crate::runtime::caches::stores::Stores as Known;
}

pub mod publish_request {
    pub use self::build_controller as controller;
    pub use self::run as control;
    pub use confman_translate::changes;

    pub use crate::controllers::request::*;
    pub use crate::runtime::caches::{revisions as news, settled};
    pub use crate::runtime::request_queue as turns;
}

pub mod reach {
    pub use self::{CommandResult as Verdict, classify_response as verdict, rejection_reason as name};
    pub use crate::node_client::command_result::*;
    pub use crate::runtime::connect::*;
}

pub mod remembered {
    pub use crate::uid_map::{Forget, UidMap as Remembered};
}

pub mod run {
    pub use self::run_with_config as operate;
    pub use crate::cli::run::*;
    pub use crate::runtime::signal::stop_on_signal;
}

pub mod seen {
    pub use crate::runtime::caches::request_summary::{
        ReferenceSummary as SeenReference, RequestSummary as SeenRequest, SpecSummary as SeenSpec,
        StatusSummary as SeenStatus, StepSummary as SeenStep,
    };
}

impl metrics::ObjectHealth {
    #[doc(hidden)]
    pub const ALL: [Self; 3] = [Self::Ready, Self::Pending, Self::Stalled];
}

pub(crate) mod in_admission {
    pub use crate::admission::{
        AdmissionResult as Answer, AdmissionReview as Review, ApiServerLookup as Lookup, Denial as Denied,
        run_with_listeners as operate,
    };
}
pub(crate) mod in_cli_check {
    pub use crate::cli::check::CheckResult as Finding;
    pub use crate::cli::check::{check_installation as check, run_with_args as run_with};
    pub async fn run(namespace: &str) -> anyhow::Result<()> {
        crate::cli::check::run_with_args(&crate::cli::args::CheckArgs {
            namespace: namespace.to_owned(),
            expect_blocked: None,
        })
        .await
    }
}
pub(crate) mod in_cli_run {
    pub use crate::cli::run::run_with_config as operate;
}
pub(crate) mod in_controllers_cluster {
    pub use crate::controllers::cluster::{build_controller as controller, run as control};
}
pub(crate) mod in_controllers_config_set {
    pub use crate::controllers::config_set::{build_controller as controller, run as control};
}
pub(crate) mod in_controllers_governance {
    pub use crate::controllers::governance::{approve_command as how_to_agree, restamp_hint as how_to_stamp_again};
    pub fn advised<K: kube::Resource<DynamicType = ()>>(object: &K, reason: &str, message: &str) -> String {
        crate::controllers::governance::with_restamp_hint(object, crate::reason::Cause::from_code(reason, message))
            .message
    }
}
pub(crate) mod in_controllers_namespace {
    pub use crate::controllers::namespace::{build_controller as controller, run as control};
}
pub(crate) mod in_controllers_request {
    pub use crate::controllers::request::{build_controller as controller, run as control};
}
pub(crate) mod in_error {
    pub use crate::error::NodeClientError as CourierError;
}
pub(crate) mod in_root {
    pub use crate::result_cache as answers;
}
pub(crate) mod in_names {
    pub use crate::names::{ClusterNames as Names, is_reserved_config_map_name as is_config_map_of_a_cluster};
}
pub(crate) mod in_node_client {
    pub use crate::node_client::{clients as courier, command_result as verdict, result_cache as answers};
}
pub(crate) mod in_node_client_result_cache {
    pub use crate::node_client::result_cache::{
        CachedResults as Holding, ResultCache as Answers, is_stamped_after as is_younger,
        review_cache_key as whether_it_counts, sort_for_relay as objections_first, to_refused_review as refused,
    };
}
pub(crate) mod in_node_client_clients {
    pub use crate::node_client::clients::{
        AddressOverride as Elsewhere, CA_ENTRY as CA, CERTIFICATE_ENTRY as CERTIFICATE, KEY_ENTRY as KEY,
        NodeClients as Couriers, node_count as nodes_of, parse_address_override as parse_elsewhere,
    };
}
pub(crate) mod in_node_client_command_result {
    pub use crate::node_client::command_result::{
        CommandResult as Verdict, classify_response as verdict, rejection_reason as name,
    };
}
pub(crate) mod in_runtime {
    pub use crate::runtime::connect as reach;
}
pub(crate) mod in_runtime_backoff {
    pub use crate::runtime::backoff::MAX_UNREPORTED_FAILURES as QUIET_FAILURES;
}
pub(crate) mod in_runtime_caches_applied {
    pub use crate::runtime::caches::applied::AppliedCache as Applied;
}
pub(crate) mod in_runtime_caches_reconciles {
    pub use crate::runtime::caches::reconciles::ReconcileLog as Looks;
}
pub(crate) mod in_runtime_caches_revisions {
    pub use crate::runtime::caches::revisions::DeclarationCache as News;
}
pub(crate) mod in_runtime_caches_settled {
    pub use crate::runtime::caches::settled::SyncedRequests as Settled;
}
pub(crate) mod in_runtime_caches_unreachable {
    pub use crate::runtime::caches::unreachable::UnreachableNodes as Silences;
}
pub(crate) mod in_runtime_conditions {
    use crate::reason::Cause;
    pub use crate::runtime::conditions::ConditionSpec as Wanted;
    impl Wanted {
        pub fn new(type_: &'static str, status: &'static str, reason: &str, message: impl Into<String>) -> Self {
            Cause::from_code(reason, message).condition(type_, status)
        }
    }
    pub fn ready(reason: &str, message: impl Into<String>) -> Vec<Wanted> {
        Cause::from_code(reason, message).ready()
    }
    pub fn reconciling(reason: &str, message: impl Into<String>) -> Vec<Wanted> {
        Cause::from_code(reason, message).reconciling()
    }
    pub fn stalled(reason: &str, message: impl Into<String>) -> Vec<Wanted> {
        Cause::from_code(reason, message).stalled()
    }
}
pub(crate) mod in_runtime_context {
    pub use crate::runtime::context::{
        CLUSTER_HOST_ROLE as CLUSTER_HOST, EventSpec as Happened, PROJECTOR_ROLE as PROJECTOR, ROLLOUT_ROLE as ROLLOUT,
        SECRET_READER_ROLE as SECRET_READER, SharedContext as Shared, missing_rbac_message as let_in,
        request_client as calling_client, role_binding_command as how_to_bind,
    };
}
pub(crate) mod in_runtime_guards {
    pub use crate::runtime::guards::AdmissionGuards as Guards;
}
pub(crate) mod in_runtime_patch {
    pub use crate::runtime::patch::{patch_status as status, patch_status_with_version as status_since};
}
pub(crate) mod in_runtime_rate_limit {
    pub use crate::runtime::rate_limit::RateLimiter as Allowance;
}
pub(crate) mod in_runtime_connect {
    use crate::{
        error::Error,
        names::ClusterNames,
        reason::{Cause, Reason},
        runtime::{connect, context::Context, guards::NOT_ENFORCED},
    };
    pub const CLUSTER_UNAVAILABLE: &str = "ClusterUnavailable";
    #[derive(Clone, Debug)]
    pub enum Reach {
        Ready(Box<confman_api::client::OperatorClient>, String),
        NotYet(&'static str, String),
    }
    pub async fn cluster(context: &Context, names: &ClusterNames) -> Result<Reach, Error> {
        Ok(match connect::to_cluster(context, names).await? {
            Ok(connected) => Reach::Ready(Box::new(connected.client), connected.cluster_id),
            Err(Cause {
                reason: Reason::AdmissionNotEnforced,
                message,
            }) => Reach::NotYet(NOT_ENFORCED, message),
            Err(Cause {
                reason: Reason::ClusterMissing,
                message,
            }) => Reach::NotYet("ClusterMissing", message),
            Err(Cause {
                reason: Reason::ClusterNotReady,
                message,
            }) => Reach::NotYet("ClusterNotReady", message),
            Err(Cause { message, .. }) => Reach::NotYet(CLUSTER_UNAVAILABLE, message),
        })
    }
}
pub(crate) mod in_runtime_request_queue {
    pub use crate::runtime::request_queue::FairQueue as Turns;
}
pub(crate) mod in_runtime_service_accounts {
    pub use crate::runtime::service_accounts::TokenIssuerCache as TokenIssuers;
}
pub(crate) mod in_runtime_watches {
    pub use crate::runtime::watches::{ConstantBackoff as Pause, build_client as client};
}
pub(crate) mod in_stamp_keys {
    use confman_api::{
        ids::ClusterId,
        internal::StampKey,
        stamp::{Signed, StampKeyStatement},
    };
    pub async fn to_learn(
        client: &kube::Client,
        namespace: &str,
        id: &ClusterId,
        known: &[StampKey],
    ) -> Result<Vec<Signed<StampKeyStatement>>, crate::stamp_keys::StampKeysError> {
        Ok(crate::stamp_keys::pending_updates(client, namespace, id, known)
            .await?
            .to_register)
    }
}
pub(crate) mod in_tasks_expiry {
    pub use crate::tasks::expiry::delete_expired_requests as remove;
}
pub(crate) mod in_tasks_follow {
    pub use crate::tasks::follow::Triggers as Bells;
}
pub(crate) mod in_telemetry_metrics {
    pub use crate::telemetry::metrics::{
        ControllerKind as Kind, MetricsRegistry as Exposition, ObjectHealth as Standing,
    };
}
pub(crate) mod in_telemetry_server {
    pub use crate::telemetry::server::serve_with_drain as serve_until_left;
}
pub(crate) mod in_certificates {
    pub use crate::certificates::LeafCertificate as Leaf;
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::admission::args::AdmissionArgs;
    use crate::admission::lookup::TargetCluster;
    use crate::admission::{AdmissionResult, ApiServerLookup, Denial, Metrics, ServingCertificate, Signer, UserInfo};
    use crate::certificates::{Authority, CertificateError, LeafCertificate};
    use crate::names::ClusterNames;
    use crate::node_client::command_result::CommandResult;
    use crate::node_client::result_cache::{CachedResults, ResultCache};
    use crate::runtime::backoff::Backoffs;
    use crate::runtime::caches::applied::AppliedCache;
    use crate::runtime::caches::config_set_summary::ConfigSetSummary;
    use crate::runtime::caches::request_summary::RequestSummary;
    use crate::runtime::caches::revisions::{DeclarationCache, DeclarationChange};
    use crate::runtime::caches::settled::SyncedRequests;
    use crate::runtime::caches::stores::Stores;
    use crate::runtime::context::{Context, EventSpec};
    use crate::runtime::guards::AdmissionGuards;
    use crate::runtime::rate_limit::RateLimiter;
    use crate::runtime::request_queue::FairQueue;
    use crate::telemetry::metrics::{ControllerKind, MetricsRegistry, ObjectHealth};
    use crate::uid_map::UidMap;
    use confman_api::digest::Digest;
    use confman_api::publish_request::PublishRequestView;
    use confman_api::stamp::{Signed, Statement};
    use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster, PublishRequest};
    use futures::channel::mpsc::UnboundedSender;
    use jiff::Timestamp;
    use k8s_openapi::NamespaceResourceScope;
    use kube::api::DynamicObject;
    use kube::runtime::reflector::ObjectRef;
    use kube::runtime::watcher;
    use kube::{Api, Client, Resource};
    use serde::de::DeserializeOwned;
    use std::fmt::Debug;
    use std::time::{Duration, Instant};
    use tokio_util::sync::CancellationToken;

    impl AdmissionGuards {
        pub fn installed_in(namespace: &str) -> anyhow::Result<Self> {
            Self::for_installation(namespace)
        }
        pub fn none() -> Self {
            Self::disabled()
        }
        pub fn standing_in(&self, namespace: &str) -> Option<Result<(), String>> {
            self.enforcement_in(namespace)
        }
        pub fn wrong_in(&self, namespace: &str) -> Option<String> {
            self.violation_in(namespace)
        }
        pub fn standing(&self) -> Option<Result<(), String>> {
            (!self.expected.is_empty()).then(|| self.violation().map_or(Ok(()), Err))
        }
        pub fn wrong(&self) -> Option<String> {
            self.violation()
        }
        pub async fn look(&self, client: &Client) {
            self.check(client).await;
        }
    }
    impl AppliedCache {
        pub fn done(&self, uid: &str, objects: &[DynamicObject]) {
            self.record(uid, objects);
        }
    }
    impl Authority {
        pub fn leaf(
            &self,
            name: &str,
            hosts: &[String],
            uri: Option<&str>,
            ttl: Duration,
        ) -> Result<LeafCertificate, CertificateError> {
            self.issue_leaf(name, hosts, uri, ttl)
        }
    }
    impl Backoffs {
        pub fn count(&self, uid: &str) -> u32 {
            self.retry_count(uid)
        }
        pub fn failed(&self, uid: &str) -> Duration {
            self.next_delay(uid)
        }
        pub fn waits_for_people(&self, uid: &str) -> Duration {
            self.next_user_action_delay(uid)
        }
        pub fn failed_by(&self, error: &crate::error::Error, uid: &str) -> Duration {
            self.next_error_delay(error, uid)
        }
        pub fn succeeded(&self, uid: &str) {
            self.reset(uid);
        }
    }
    impl CachedResults {
        pub fn to(&self, key: Digest) -> Option<&CommandResult<()>> {
            self.get(key)
        }
    }
    impl ClusterNames {
        pub fn pod_labels(&self) -> String {
            self.pod_label_selector()
        }
        pub fn authority_secret(&self) -> String {
            self.ca_secret()
        }
        pub fn server_ca(&self) -> String {
            self.server_ca_config_map()
        }
        pub fn service_accounts(&self) -> String {
            self.token_issuer_config_map()
        }
        pub fn of(cluster: &ConfmanCluster) -> Self {
            Self::for_cluster(cluster)
        }
        pub fn courier_secret(&self) -> String {
            self.operator_client_secret()
        }
    }
    impl Context {
        pub async fn chooses_ids(&self) -> Result<bool, crate::error::Error> {
            self.platform_assigns_pod_ids().await
        }
        pub async fn look<K: Resource<DynamicType = ()>, T>(
            &self,
            argument0: (ControllerKind, &K),
            work: impl Future<Output = Result<T, crate::error::Error>>,
        ) -> Result<T, crate::error::Error> {
            self.record_reconcile(argument0.0, argument0.1, work).await
        }
        pub fn forget_all_gone(&self) {
            self.evict_deleted_objects();
        }
        pub fn forget_gone<E: std::error::Error + 'static>(
            &self,
            error: &kube::runtime::controller::Error<E, watcher::Error>,
        ) {
            self.evict_if_not_found(error);
        }
        pub fn watched<K>(&self, client: &Client) -> Api<K>
        where
            K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
        {
            self.watched_api(client)
        }
        pub async fn tell<K: Resource<DynamicType = ()>>(&self, object: &K, spec: EventSpec) {
            self.publish_event(object, spec).await;
        }
        pub async fn tell_failure<K: Resource<DynamicType = ()>>(&self, object: &K, error: &crate::error::Error) {
            self.publish_failure_event(object, error).await;
        }
    }
    impl Denial {
        pub fn not_yet(message: impl Into<String>) -> Self {
            Self::conflict(message)
        }
        pub fn unable(message: impl Into<String>) -> Self {
            Self::internal(message)
        }
    }
    impl FairQueue {
        pub fn queued(&self) -> usize {
            self.queued_count()
        }
        pub fn take(&self, request: &RequestSummary) -> bool {
            self.admit_or_enqueue(request)
        }
        pub async fn call(&self, trigger: UnboundedSender<ObjectRef<RequestSummary>>, stop: CancellationToken) {
            self.run_dispatcher(trigger, stop).await;
        }
    }
    impl ApiServerLookup {
        pub async fn cluster(
            &self,
            kubernetes_namespace: &str,
            reference: &ClusterRef,
        ) -> Result<TargetCluster, Denial> {
            self.resolve_cluster(kubernetes_namespace, reference).await
        }
        pub async fn stored<K>(&self, kubernetes_namespace: &str, name: &str) -> Result<Option<K>, Denial>
        where
            K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
        {
            self.get_object(kubernetes_namespace, name).await
        }
        pub async fn may(&self, user: &UserInfo, verb: &str, argument2: (&str, &str, &str)) -> Result<bool, Denial> {
            self.is_authorized(user, verb, argument2.0, argument2.1, argument2.2)
                .await
        }
    }
    impl Metrics {
        pub fn reviewed(&self, result: &AdmissionResult, elapsed: Duration) {
            self.record_review(result, elapsed);
        }
    }
    impl RateLimiter {
        pub fn take(&self, now: Instant) -> bool {
            self.try_acquire(now)
        }
    }
    impl RequestSummary {
        pub fn is_tracked(&self) -> bool {
            self.is_managed_by_deploy_tool()
        }
        pub fn whole(&self) -> Option<PublishRequest> {
            self.full_object()
        }
    }
    impl ResultCache {
        pub fn of(&self, uid: &str) -> CachedResults {
            self.for_object(uid)
        }
        pub fn remember(&self, uid: &str, key: Digest, result: CommandResult<()>) {
            self.insert(uid, key, result);
        }
    }
    impl DeclarationCache {
        pub fn is_news(&self, config_namespace: &ConfigNamespace) -> bool {
            self.record(config_namespace) != DeclarationChange::None
        }
    }
    impl ServingCertificate {
        pub fn end(&self) -> Timestamp {
            self.expires_at()
        }
    }
    impl Signer {
        pub async fn ensure(client: &Client, namespace: &str) -> anyhow::Result<Self> {
            Self::load_or_create(client, namespace).await
        }
        pub fn mac<S: Statement>(&self, statement: S, dry_run: bool) -> Result<Signed<S>, Denial> {
            self.attach_mac(statement, dry_run)
        }
        pub fn end(&self) -> jiff::Timestamp {
            self.expires_at()
        }
    }
    impl Stores {
        pub async fn is_complete(&self) -> bool {
            self.wait_until_ready().await
        }
        pub fn may_be_for(&self, request: &RequestSummary, cluster: &ClusterNames) -> bool {
            self.may_target(request, cluster)
        }
    }
    impl SyncedRequests {
        pub fn is_reached(&self, uid: &str, version: &str) -> bool {
            self.is_not_older_than_last_write(uid, version)
        }
        pub fn shows(&self, uid: &str, view: &PublishRequestView) -> bool {
            self.matches_view(uid, view)
        }
    }
    impl crate::telemetry::metrics::Metrics {
        pub fn reconciled(&self, kind: ControllerKind, succeeded: bool, duration: Duration) {
            self.record_reconcile(kind, succeeded, duration);
        }
        pub fn event_withheld(&self) {
            self.record_dropped_event();
        }
        pub fn waiting(&self, count: usize) {
            self.set_queued_requests(count);
        }
        pub fn objects(&self, kind: ControllerKind, states: &[ObjectHealth]) {
            self.set_object_health(kind, states);
        }
        pub fn leads(&self, is_leader: bool) {
            self.set_leader(is_leader);
        }
        pub fn guarded(&self, is_intact: bool) {
            self.set_admission_intact(is_intact);
        }
    }
    impl<T> UidMap<T> {
        pub fn of<R>(&self, uid: &str, read: impl FnOnce(&T) -> R) -> Option<R> {
            self.get_with(uid, read)
        }
    }
    impl AdmissionArgs {
        pub fn hosts(&self) -> Vec<String> {
            self.certificate_hosts()
        }
    }
    impl ConfigSetSummary {
        pub fn is_for(&self, namespace: Option<&String>, name: &str) -> bool {
            self.targets_namespace(namespace, name)
        }
    }
    impl MetricsRegistry {
        pub fn text(&self) -> String {
            self.render()
        }
    }
}
