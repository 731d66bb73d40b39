//! The `Context` that all controllers and tasks share: API clients, caches, metrics and Event publishing.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::setting_name::to_shown;
use confman_api::supervisor::{Supervisor, Task};
use confman_crds::{ConfigNamespace, PublishRequest};
pub(crate) use confman_translate::cluster_roles::{
    CLUSTER_HOST_ROLE, EVICT_ROLE, PROJECTOR_ROLE, ROLLOUT_ROLE, SECRET_READER_ROLE,
};
use confman_translate::text::truncate;
use k8s_openapi::NamespaceResourceScope;
use kube::runtime::controller::Error as ControllerError;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::runtime::watcher;
use kube::{Api, Client, Config, Resource, ResourceExt as _};
use tokio::sync::OnceCell;

use super::admission_client::AdmissionClient;
use super::args::{DEFAULT_NODE_IMAGE, RunArgs};
use super::backlog::Backlog;
use super::backoff::{Backoffs, MAX_UNREPORTED_FAILURES};
use super::caches::applied::AppliedCache;
use super::caches::ca_copies::CaCopies;
use super::caches::projections::ProjectionCache;
use super::caches::reconciles::ReconcileLog;
use super::caches::request_summary::RequestSummary;
use super::caches::revisions::DeclarationCache;
use super::caches::settled::SyncedRequests;
use super::caches::stores::Stores;
use super::caches::unreachable::UnreachableNodes;
use super::guards::AdmissionGuards;
use super::outages::Outages;
use super::prometheus;
use super::rate_limit::RateLimiter;
use super::request_queue::FairQueue;
use super::service_accounts::TokenIssuerCache;
use super::tenure::Tenure;
use super::watches::Changes;
use crate::error::{Error, with_causes};
use crate::names::{ClusterNames, FIELD_MANAGER};
use crate::node_client::clients::NodeClients;
use crate::node_client::result_cache::ResultCache;
use crate::telemetry::metrics::{ControllerKind, Metrics};
use crate::uid_map::{Forget, UidMap};

/// API group of `SecurityContextConstraints`, which assign each Kubernetes namespace its own UID and GID ranges.
const OPENSHIFT_SECURITY_GROUP: &str = "security.openshift.io";
/// Read and write timeout for API server requests other than watches.
const API_TIMEOUT: Duration = Duration::from_secs(10);
/// A reconcile that takes longer counts as hung.
const RECONCILE_LIMIT: Duration = Duration::from_mins(30);
/// Size limit of an Event's note, just below the 1 KiB that Kubernetes allows.
const MAX_NOTE_BYTES: usize = 1000;

/// The clients, caches and metrics that all controllers share. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Context {
    /// Kubernetes client for requests other than watches. It has timeouts, and retries only throttled requests.
    pub client: Client,
    /// The Kubernetes namespace that the operator runs in.
    pub namespace: String,
    /// Restricts the operator to one Kubernetes namespace; `None` watches all.
    pub watched: Option<String>,
    /// Node image for new clusters that omit `spec.image`.
    pub node_image: String,
    /// Informer caches of the watched objects.
    pub(crate) stores: Stores,
    /// The operator's client for the nodes of each cluster.
    pub(crate) node_clients: NodeClients,
    pub admission: AdmissionClient,
    pub backoffs: Backoffs,
    /// The latest reconcile of each object, for the debug page.
    pub(crate) reconcile_log: ReconcileLog,
    /// Recent results of node commands, cached so that a reconcile does not resend them.
    pub(crate) result_cache: ResultCache,
    /// The last observed cluster, revision and freeze state of each `ConfigNamespace`.
    pub(crate) declaration_cache: DeclarationCache,
    /// Requests whose status is up to date.
    pub(crate) synced_requests: SyncedRequests,
    /// The fair queue that paces request reconciles.
    pub(crate) request_queue: FairQueue,
    pub applied: AppliedCache,
    /// How long each node has been unreachable.
    pub(crate) unreachable_nodes: UnreachableNodes,
    pub token_issuers: TokenIssuerCache,
    /// Whether admission is enforced, which is required before any request or review is relayed.
    pub guards: AdmissionGuards,
    pub metrics: Metrics,
    pub(crate) supervisor: Supervisor,
    /// Rate limit for status updates in which only counters have changed.
    pub(crate) count_update_limiter: RateLimiter,
    /// Prometheus client of each cluster, for rollout checks.
    pub(crate) prometheus: prometheus::Clients,
    pub(crate) ca_copies: CaCopies,
    pub(crate) projections: ProjectionCache,
    pub(crate) backlog: Backlog,
    pub(crate) tenure: Tenure,
    pub(crate) outages: Outages,
    pub(crate) namespace_changes: Changes<ConfigNamespace>,
    pub(crate) request_changes: Changes<RequestSummary>,
    /// By cluster ID: the clusters whose finished requests must be compared with the nodes again.
    pub(crate) due_archive_checks: UidMap<()>,
    /// The `ConfigNamespace`s whose last declaration changed only the description or display name, until the change stream
    /// reports it.
    pub(crate) redescribed_namespaces: UidMap<()>,
    /// The generation of each `ConfigNamespace` that was not declared yet when its latest reconcile began.
    pub(crate) new_namespaces: UidMap<i64>,
    assigns_pod_ids: Arc<OnceCell<bool>>,
    recorder: Recorder,
    event_limiter: RateLimiter,
}

/// Builds the client for requests other than watches, with timeouts and no retries, so failures reach the controllers.
pub(crate) fn request_client(config: &Config) -> kube::Result<Client> {
    let mut config = config.clone();
    config.default_retry = false;
    config.connect_timeout = Some(API_TIMEOUT / 2);
    config.read_timeout = Some(API_TIMEOUT);
    config.write_timeout = Some(API_TIMEOUT);
    config.reset_reader_on_write = true;
    Client::try_from(config)
}

impl Context {
    pub(crate) fn new(client: Client, args: &RunArgs) -> anyhow::Result<Self> {
        let guards = AdmissionGuards::from_options(args.unguarded, &args.namespace)?;
        let reporter = Reporter {
            controller: FIELD_MANAGER.to_owned(),
            instance: Some(args.identity.clone()),
        };
        let metrics = Metrics::default();

        Ok(Self {
            recorder: Recorder::new(client.clone(), reporter),
            event_limiter: RateLimiter::default(),
            count_update_limiter: RateLimiter::default(),
            prometheus: prometheus::Clients::default(),
            ca_copies: CaCopies::default(),
            projections: ProjectionCache::default(),
            backlog: Backlog::default(),
            tenure: Tenure::default(),
            outages: Outages::default(),
            namespace_changes: Changes::default(),
            request_changes: Changes::default(),
            due_archive_checks: UidMap::default(),
            redescribed_namespaces: UidMap::default(),
            new_namespaces: UidMap::default(),
            assigns_pod_ids: Arc::default(),
            stores: Stores::default(),
            node_clients: NodeClients::new(client.clone(), args.nodes.clone()),
            admission: AdmissionClient::new(client.clone()),
            client,
            namespace: args.namespace.clone(),
            watched: args.watch_namespace.clone(),
            node_image: DEFAULT_NODE_IMAGE.to_owned(),
            backoffs: Backoffs::default(),
            reconcile_log: ReconcileLog::default(),
            result_cache: ResultCache::default(),
            declaration_cache: DeclarationCache::default(),
            synced_requests: SyncedRequests::default(),
            request_queue: FairQueue::default(),
            applied: AppliedCache::default(),
            unreachable_nodes: UnreachableNodes::default(),
            token_issuers: TokenIssuerCache::default(),
            guards,
            supervisor: Supervisor::new(metrics.task_failures.clone()),
            metrics,
        })
    }

    /// Names a task of the leader. It is not polled while the tenure is overdue, which is no hang.
    pub(crate) fn task(&self, name: &'static str) -> Task {
        let tenure = self.tenure.clone();
        self.supervisor.task(name).paused_while(move || !tenure.is_valid())
    }

    /// Awaits a reconcile, and reports it if it hangs. Its controller runs it in a task of its own.
    pub(crate) async fn watch_reconcile<F: Future + Unpin>(&self, work: F) -> F::Output {
        self.task("reconcile").report_if_hung(RECONCILE_LIMIT, work).await
    }

    /// Whether the platform assigns the UIDs and GIDs of pods and rejects others, as `OpenShift` does. Queried once.
    pub(crate) async fn platform_assigns_pod_ids(&self) -> Result<bool, Error> {
        let detect = async || {
            let found = self.client.list_api_groups().await?;
            Ok(found.groups.iter().any(|group| group.name == OPENSHIFT_SECURITY_GROUP))
        };
        let cached = self.assigns_pod_ids.get_or_try_init(detect).await;
        cached.copied().map_err(Error::kubernetes("list the API groups"))
    }

    /// Returns every cache that is keyed by object UID.
    fn uid_caches(&self) -> [&dyn Forget; 14] {
        [
            &self.backoffs.by_uid,
            &self.reconcile_log.by_uid,
            &self.result_cache.by_uid,
            &self.declaration_cache.by_uid,
            &self.synced_requests.by_uid,
            &self.applied.by_uid,
            &self.unreachable_nodes.since,
            &self.node_clients.by_uid,
            &self.prometheus.by_cluster,
            &self.projections.active,
            &self.projections.synced,
            &self.projections.unedited,
            &self.new_namespaces,
            &self.redescribed_namespaces,
        ]
    }

    /// Whether `cluster` is down, in which case its objects are reconciled when it is back, and need no retry.
    pub(crate) fn waits_for(&self, cluster: &ClusterNames) -> bool {
        self.outages.wait_if_down(cluster, &self.stores)
    }

    /// Evicts an object from all caches, once it is deleted or can no longer change.
    pub(crate) fn forget(&self, uid: &str) {
        self.uid_caches().into_iter().for_each(|cache| cache.forget(uid));
    }

    /// Runs `work` as one reconcile of `object`, and records its duration and result in the metrics and the debug page.
    pub(crate) async fn record_reconcile<K: Resource<DynamicType = ()>, T>(
        &self,
        kind: ControllerKind,
        object: &K,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let started = Instant::now();
        self.reconcile_log.begin(kind, object);
        let result = self.tenure.run(Box::pin(self.watch_reconcile(Box::pin(work)))).await;
        self.metrics.record_reconcile(kind, result.is_ok(), started.elapsed());
        self.reconcile_log
            .end(&object.uid().unwrap_or_default(), result.as_ref().err());
        result
    }

    /// Evicts all deleted objects from the caches. This also catches an object that was recreated under the same name,
    /// whose old UID no controller reports as missing.
    pub(crate) fn evict_deleted_objects(&self) {
        let stores = &self.stores;
        let mut live_uids = HashSet::new();
        live_uids.extend(stores.clusters.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(stores.namespaces.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(stores.requests.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(stores.sets.state().iter().filter_map(|object| object.uid()));
        self.uid_caches().into_iter().for_each(|cache| cache.keep(&live_uids));
    }

    /// Evicts an object from the caches if `error` says that it was deleted before its reconcile.
    pub(crate) fn evict_if_not_found<E: std::error::Error + 'static>(
        &self,
        error: &ControllerError<E, watcher::Error>,
    ) {
        if let ControllerError::ObjectNotFound(deleted) = error {
            self.forget(deleted.extra.uid.as_deref().unwrap_or_default());
            // The queue is keyed by name, which an object of another kind may share.
            if deleted.dyntype.kind == PublishRequest::kind(&()) {
                let namespace = deleted.namespace.as_deref().unwrap_or_default();
                self.request_queue.forget(namespace, &deleted.name);
            }
        }
    }

    pub(crate) fn watched_api<K>(&self, client: &Client) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        match &self.watched {
            Some(namespace) => Api::namespaced(client.clone(), namespace),
            None => Api::all(client.clone()),
        }
    }

    pub(crate) fn namespaced_api<K: Resource<DynamicType = (), Scope = NamespaceResourceScope>>(
        &self,
        namespace: &str,
    ) -> Api<K> {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// Publishes an Event on `object`, best effort: Events only repeat the status, so failures are just logged and
    /// Events over the rate limit are dropped.
    pub(crate) async fn publish_event<K: Resource<DynamicType = ()>>(&self, object: &K, spec: EventSpec) {
        if !self.event_limiter.try_acquire(Instant::now()) {
            self.metrics.record_dropped_event();
            return;
        }
        self.publish_unlimited_event(object, spec).await;
    }

    /// Like `publish_event`, outside the rate limit. Only for an Event that occurs once in an object's life.
    pub(crate) async fn publish_unlimited_event<K: Resource<DynamicType = ()>>(&self, object: &K, spec: EventSpec) {
        let event = Event {
            type_: if spec.is_warning {
                EventType::Warning
            } else {
                EventType::Normal
            },
            reason: spec.reason,
            note: Some(truncate(&to_shown(&spec.note), MAX_NOTE_BYTES)),
            action: truncate(&spec.action, 128),
            secondary: None,
        };
        if let Err(error) = self.recorder.publish(&event, &object.object_ref(&())).await {
            tracing::warn!(object = object.name_any(), %error, "an event could not be published");
        }
    }

    /// Publishes a warning Event once `object` has failed repeatedly, because its owner cannot read the operator's log.
    pub(crate) async fn publish_failure_event<K: Resource<DynamicType = ()>>(&self, object: &K, error: &Error) {
        if self
            .backoffs
            .retry_count(object.meta().uid.as_deref().unwrap_or_default())
            < MAX_UNREPORTED_FAILURES
        {
            return;
        }
        let note = format!("{}; it is tried again", with_causes(error));
        let event = EventSpec::warning("ReconcileFailed", error.to_string(), note);
        self.publish_event(object, event).await;
    }
}

/// Returns a condition message saying that the operator lacks `role` in `namespace`, with the command to grant it.
pub(crate) fn missing_rbac_message(namespace: &str, operator_namespace: &str, role: &str) -> String {
    let command = role_binding_command(namespace, operator_namespace, role);
    format!("the operator has no RBAC permissions in this Kubernetes namespace. Grant them: {command}")
}

pub(crate) fn role_binding_command(namespace: &str, operator_namespace: &str, role: &str) -> String {
    format!(
        "kubectl -n {namespace} create rolebinding {role} --clusterrole={role} \
         --serviceaccount={operator_namespace}:confman-operator"
    )
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventSpec {
    pub is_warning: bool,
    pub reason: String,
    /// The Event's `action` field, which says who did what. Deduplication ignores the note, so this keeps Events with
    /// the same object and reason distinct.
    pub action: String,
    pub note: String,
}

impl EventSpec {
    pub(crate) fn normal(reason: &str, action: String, note: String) -> Self {
        Self {
            is_warning: false,
            reason: reason.to_owned(),
            action,
            note,
        }
    }

    pub(crate) fn warning(reason: &str, action: String, note: String) -> Self {
        Self {
            is_warning: true,
            ..Self::normal(reason, action, note)
        }
    }
}

pub(crate) type SharedContext = Arc<Context>;

#[cfg(test)]
pub(crate) mod tests {
    use std::net::TcpListener;

    use super::*;

    /// Returns a context whose API server never responds, and the listener that stands in for that server.
    pub(crate) fn context_with_unresponsive_api() -> (Context, TcpListener) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("an address");
        let config = Config::new(format!("http://{address}").parse().expect("a URL"));
        let args = RunArgs {
            namespace: "confman-system".to_owned(),
            watch_namespace: None,
            identity: "test".to_owned(),
            observe_address: address,
            unguarded: true,
            nodes: Vec::new(),
        };
        let client = Client::try_from(config).expect("a client");
        (Context::new(client, &args).expect("a context"), listener)
    }
}
