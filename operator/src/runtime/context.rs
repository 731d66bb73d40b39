//! What every controller works with, and the two clients: one for watches, one with timeouts for everything else.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_translate::text::truncate;
use k8s_openapi::NamespaceResourceScope;
use kube::runtime::controller::Error as ControllerError;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::runtime::watcher;
use kube::{Api, Client, Config, Resource, ResourceExt as _};
use tokio::sync::OnceCell;

use super::admission_client::AdmissionClient;
use super::args::{DEFAULT_NODE_IMAGE, RunArgs};
use super::backoff::{Backoffs, MAX_UNREPORTED_FAILURES};
use super::caches::applied::AppliedCache;
use super::caches::reconciles::ReconcileLog;
use super::caches::revisions::Revisions;
use super::caches::settled::SyncedRequests;
use super::caches::stores::Stores;
use super::caches::unreachable::UnreachableNodes;
use super::guards::AdmissionGuards;
use super::prometheus;
use super::rate_limit::RateLimiter;
use super::request_queue::FairQueue;
use super::service_accounts::TokenIssuerCache;
pub use crate::compat::in_runtime_context::*;
use crate::error::{Error, with_causes};
use crate::names::FIELD_MANAGER;
use crate::node_client::clients::NodeClients;
use crate::node_client::result_cache::ResultCache;
use crate::telemetry::metrics::{ControllerKind, Metrics};
use crate::uid_map::Forget;

/// API group of `SecurityContextConstraints`, which give each Kubernetes namespace ids of its own.
const OPENSHIFT_SECURITY: &str = "security.openshift.io";
/// No call to the API server may take longer.
const API_TIMEOUT: Duration = Duration::from_secs(10);
/// A condition holds up to 32 KiB, an Event's note 1 KiB.
const MAX_NOTE_BYTES: usize = 1000;

/// Shared by all controllers; cheap to clone.
#[derive(Clone)]
pub struct Context {
    /// For calls: with timeouts, without hidden retries.
    pub client: Client,
    /// Kubernetes namespace of the operator.
    pub namespace: String,
    /// The only Kubernetes namespace to look after, if it is only one.
    pub watched: Option<String>,
    /// Node image for new clusters that omit `spec.image`.
    pub node_image: String,
    /// What the controllers have seen.
    pub known: Stores,
    /// Connections to clusters.
    pub couriers: NodeClients,
    /// Connection to admission, which signs stamps.
    pub admission: AdmissionClient,
    /// Delays of objects that fail.
    pub backoffs: Backoffs,
    /// How the last look at each object went.
    pub looks: ReconcileLog,
    /// What clusters have answered of late.
    pub answers: ResultCache,
    /// How namespaces are declared.
    pub news: Revisions,
    /// Requests that need nothing.
    pub settled: SyncedRequests,
    /// Whose turn it is among requests.
    pub turns: FairQueue,
    /// What was applied last.
    pub applied: AppliedCache,
    /// Since when nodes have not answered.
    pub silences: UnreachableNodes,
    /// Who issues the tokens of service accounts.
    pub token_issuers: TokenIssuerCache,
    /// Whether people's words may be relayed.
    pub guards: AdmissionGuards,
    /// Counters.
    pub metrics: Metrics,
    /// For a status in which nothing has changed but counts.
    pub counts: RateLimiter,
    /// Connections to Prometheus, for the checks of rollouts.
    pub(crate) prometheus: prometheus::Clients,
    assigns_pod_ids: Arc<OnceCell<bool>>,
    recorder: Recorder,
    event_limiter: RateLimiter,
}

/// A client for calls: each has a timeout, and what fails is tried again by the controllers, visibly.
pub fn request_client(config: &Config) -> kube::Result<Client> {
    let mut config = config.clone();
    config.default_retry = false;
    config.connect_timeout = Some(API_TIMEOUT / 2);
    config.read_timeout = Some(API_TIMEOUT);
    config.write_timeout = Some(API_TIMEOUT);
    config.reset_reader_on_write = true;
    Client::try_from(config)
}

impl Context {
    /// A context over `client`.
    pub fn new(client: Client, args: &RunArgs) -> anyhow::Result<Self> {
        let guards = AdmissionGuards::from_options(args.unguarded, &args.namespace)?;
        let reporter = Reporter {
            controller: FIELD_MANAGER.to_owned(),
            instance: Some(args.identity.clone()),
        };
        Ok(Self {
            recorder: Recorder::new(client.clone(), reporter),
            event_limiter: RateLimiter::default(),
            counts: RateLimiter::default(),
            prometheus: prometheus::Clients::default(),
            assigns_pod_ids: Arc::default(),
            known: Stores::default(),
            couriers: NodeClients::new(client.clone(), args.nodes.clone()),
            admission: AdmissionClient::new(client.clone()),
            client,
            namespace: args.namespace.clone(),
            watched: args.watch_namespace.clone(),
            node_image: DEFAULT_NODE_IMAGE.to_owned(),
            backoffs: Backoffs::default(),
            looks: ReconcileLog::default(),
            answers: ResultCache::default(),
            news: Revisions::default(),
            settled: SyncedRequests::default(),
            turns: FairQueue::default(),
            applied: AppliedCache::default(),
            silences: UnreachableNodes::default(),
            token_issuers: TokenIssuerCache::default(),
            guards,
            metrics: Metrics::default(),
        })
    }

    /// Whether Kubernetes chooses users and groups of pods, and refuses others: `OpenShift` does. Asked once.
    pub async fn platform_assigns_pod_ids(&self) -> Result<bool, Error> {
        let detect = async || {
            let found = self.client.list_api_groups().await?;
            Ok(found.groups.iter().any(|group| group.name == OPENSHIFT_SECURITY))
        };
        let cached = self.assigns_pod_ids.get_or_try_init(detect).await;
        cached.copied().map_err(Error::kubernetes("list the API groups"))
    }

    /// All that is remembered of single objects.
    fn uid_caches(&self) -> [&dyn Forget; 9] {
        [
            &self.backoffs.by_uid,
            &self.looks.by_uid,
            &self.answers.by_uid,
            &self.news.by_uid,
            &self.settled.by_uid,
            &self.applied.by_uid,
            &self.silences.since,
            &self.couriers.by_uid,
            &self.prometheus.by_cluster,
        ]
    }

    /// The object is gone, or nothing more can happen to it: nothing about it is kept.
    pub fn forget(&self, uid: &str) {
        self.uid_caches().into_iter().for_each(|cache| cache.forget(uid));
    }

    /// Looks at `object` by `work`, and keeps how that went.
    pub async fn record_reconcile<K: Resource<DynamicType = ()>, T>(
        &self,
        (kind, object): (ControllerKind, &K),
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let started = Instant::now();
        self.looks.begin(kind, object);
        let result = work.await;
        self.metrics.record_reconcile(kind, result.is_ok(), started.elapsed());
        self.looks.end(&object.uid().unwrap_or_default(), result.as_ref().err());
        result
    }

    /// Forgets every object that is gone: one made again under its name has another UID, and no controller misses the first.
    pub fn evict_deleted_objects(&self) {
        let known = &self.known;
        let mut live_uids = HashSet::new();
        live_uids.extend(known.clusters.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(known.namespaces.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(known.requests.state().iter().filter_map(|object| object.uid()));
        live_uids.extend(known.sets.state().iter().filter_map(|object| object.uid()));
        self.uid_caches().into_iter().for_each(|known| known.keep(&live_uids));
    }

    /// Forgets the object that a controller found gone when it wanted to look at it again.
    pub fn evict_if_not_found<E: std::error::Error + 'static>(&self, error: &ControllerError<E, watcher::Error>) {
        if let ControllerError::ObjectNotFound(deleted) = error {
            self.forget(deleted.extra.uid.as_deref().unwrap_or_default());
            self.turns
                .forget(deleted.namespace.as_deref().unwrap_or_default(), &deleted.name);
        }
    }

    /// The objects of one kind that are looked after.
    pub fn watched_api<K>(&self, client: &Client) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        match &self.watched {
            Some(namespace) => Api::namespaced(client.clone(), namespace),
            None => Api::all(client.clone()),
        }
    }

    /// The objects of one kind in the Kubernetes namespace `namespace`.
    pub(crate) fn namespaced_api<K: Resource<DynamicType = (), Scope = NamespaceResourceScope>>(
        &self,
        namespace: &str,
    ) -> Api<K> {
        Api::namespaced(self.client.clone(), namespace)
    }

    /// Publishes what happened to `object`. An Event that is lost is no reason to stop: it repeats what status says. So those of
    /// a storm are left out beyond what is allowed.
    pub async fn publish_event<K: Resource<DynamicType = ()>>(&self, object: &K, spec: EventSpec) {
        if !self.event_limiter.try_acquire(Instant::now()) {
            self.metrics.record_dropped_event();
            return;
        }
        let event = Event {
            type_: if spec.is_warning {
                EventType::Warning
            } else {
                EventType::Normal
            },
            reason: spec.reason,
            note: Some(truncate(&spec.note, MAX_NOTE_BYTES)),
            action: truncate(&spec.action, 128),
            secondary: None,
        };
        if let Err(error) = self.recorder.publish(&event, &object.object_ref(&())).await {
            tracing::warn!(object = object.name_any(), %error, "an event could not be published");
        }
    }

    /// Tells on `object` why it is tried again and again: its owner does not read the operator's log.
    pub async fn publish_failure_event<K: Resource<DynamicType = ()>>(&self, object: &K, error: &Error) {
        if self.backoffs.count(object.meta().uid.as_deref().unwrap_or_default()) < MAX_UNREPORTED_FAILURES {
            return;
        }
        let event = EventSpec {
            is_warning: true,
            reason: "ReconcileFailed".to_owned(),
            action: error.to_string(),
            note: format!("{}; it is tried again", with_causes(error)),
        };
        self.publish_event(object, event).await;
    }
}

/// `ClusterRole` for where a cluster lives.
pub const CLUSTER_HOST_ROLE: &str = "confman-cluster-host";
/// `ClusterRole` for where published values are projected to, and schemas are read from.
pub const PROJECTOR_ROLE: &str = "confman-projector";
/// `ClusterRole` for where rollouts restart workloads.
pub const ROLLOUT_ROLE: &str = "confman-rollout";
/// `ClusterRole` for where the Secrets of webhooks are.
pub const SECRET_READER_ROLE: &str = "confman-secret-reader";

/// How to let the operator of `operator_namespace` work in the Kubernetes namespace `namespace`, as `role` says.
pub fn missing_rbac_message(namespace: &str, operator_namespace: &str, role: &str) -> String {
    let command = role_binding_command(namespace, operator_namespace, role);
    format!("the operator has no RBAC permissions in this Kubernetes namespace. Grant them: {command}")
}

/// The command that gives the operator a `ClusterRole` in the Kubernetes namespace `namespace`, by a binding of the same name.
pub fn role_binding_command(namespace: &str, operator_namespace: &str, role: &str) -> String {
    format!(
        "kubectl -n {namespace} create rolebinding {role} --clusterrole={role} \
         --serviceaccount={operator_namespace}:confman-operator"
    )
}

/// Something that happened to an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventSpec {
    /// Whether somebody should look.
    pub is_warning: bool,
    /// One word.
    pub reason: String,
    /// Who did what: Events of one object with the same reason are told apart by it, since the note is not compared.
    pub action: String,
    /// A sentence.
    pub note: String,
}

/// A context that is shared.
pub type SharedContext = Arc<Context>;

#[cfg(test)]
pub(crate) mod tests {
    use std::net::TcpListener;

    use super::*;

    /// A context whose API server never answers, and that server's socket.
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
