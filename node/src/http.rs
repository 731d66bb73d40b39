//! The node's HTTP API.
//!
//! `router` matches each request against the route table in `confman-api`, runs the `middleware` and calls its handler
//! in `routes`. Handlers parse input with `extract`, reach the rest of the node through `App`, and encode output with
//! `response`. Those that serve values to applications go through `served`.

mod cut_off;
pub mod extract;
mod floor;
mod gauges;
pub(crate) mod middleware;
mod namesakes;
mod nested_keys;
mod operator_contact;
pub mod response;
pub(crate) mod router;
pub mod routes;
mod served;

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_core::access::Action;
use confman_core::causes::with_causes;
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_schema::SchemaSet;
use confman_store::{SnapshotView, StoreStats};
use tokio::sync::Semaphore;

pub(crate) use self::cut_off::CutOffLease;
use self::extract::concurrency::ConcurrencyLimiter;
use self::extract::context::{Caller, RequestContext, read_problem, storage_problem};
pub(crate) use self::operator_contact::OperatorContact;
use self::response::view_cache::{ViewCache, ViewKey};
use self::served::{Application, wants_live};
use crate::auth::access::Namespaces;
use crate::auth::authenticator::Authenticator;
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::credential::Credential;
use crate::auth::subtree::{Subtrees, is_allowed_anywhere};
use crate::raft::Raft;
use crate::raft::bootstrap::Bootstrap;
use crate::raft::disk_space::DiskSpace;
use crate::raft::membership::MembershipManager;
use crate::raft::propose::Proposer;
use crate::raft::read::{ReadPoint, Reader};
use crate::raft::report::Reporter;
use crate::readers::{Read, ReadScope, ReaderEntry, ReaderLog};
use crate::shares::Shares;
use crate::tasks::backup::Backups;
use crate::tasks::rotation::RotationTracker;
use crate::tasks::secret_marks::Preloaded;
use crate::tasks::watch::Feed;
use crate::telemetry::metrics::Metrics;
use crate::validate::{Gate, Validator};

/// The node's components and limits, shared by all handlers.
pub struct App {
    pub reader: Reader,
    /// The change feed for watches and long polls.
    pub feed: Feed,
    pub proposer: Proposer,
    pub bootstrap: Bootstrap,
    /// The Raft handle. Handlers use it for status and snapshots; writes go through `proposer`.
    pub raft: Raft,
    /// The validator, which provides schemas and encryption keys.
    pub validator: Validator,
    pub reporter: Reporter,
    pub membership: MembershipManager,
    pub backups: Backups,
    /// Free space on the data volume.
    pub disk_space: DiskSpace,
    /// The store's statistics, for metrics and the readiness probe.
    pub stats: StoreStats,
    pub authenticator: Arc<Authenticator>,
    pub rotation: RotationTracker,
    pub metrics: Metrics,
    /// Limits concurrent requests on the public port.
    pub public_limiter: Arc<ConcurrencyLimiter>,
    /// Limits concurrent requests on the internal port, separately from the public port so that clients cannot starve
    /// the operator.
    pub internal_limiter: Arc<ConcurrencyLimiter>,
    /// The memory budget for large request bodies, in bytes, shared fairly between principals.
    pub bodies: Shares<Principal>,
    pub views: ViewCache,
    pub(crate) reader_log: Arc<ReaderLog>,
    /// Limits concurrent listings of readers, each of which holds a copy of every node's log.
    pub(crate) reader_lists: Semaphore,
    /// Limits concurrent audit exports and verifications.
    pub audit_permits: Arc<Semaphore>,
    /// Limits concurrent parsing of configuration files.
    pub parses: Arc<Semaphore>,
    /// The console's sample logins; set only in dev mode.
    pub sample_users: OnceLock<routes::console::SampleUsers>,
    pub started: Instant,
    /// Cancelled when shutdown begins, which makes the node report not ready.
    pub stopping: tokio_util::sync::CancellationToken,
    pub(crate) cut_off_lease: CutOffLease,
    pub(crate) operator_contact: OperatorContact,
    /// Whether the node has found out which of its stored keys are secret, which reads would otherwise wait for.
    pub(crate) preloaded_marks: Arc<Preloaded>,
    /// Whether the second public port is open.
    pub(crate) serves_https: bool,
    /// Whether the node has a directory of webhook secrets, without which it sends nothing.
    pub(crate) has_webhook_secrets: bool,
}

impl App {
    /// Waits until the local state meets the request's `consistency` and `maxAge`.
    ///
    /// Only authorized callers may wait for a future log index. If `may_read` returns `false` even for the latest
    /// committed state, this returns without waiting for that index, and the handler must reject the request.
    pub(crate) async fn wait_for_consistency(
        &self,
        ctx: &RequestContext,
        may_read: impl Fn(&Namespaces) -> bool,
    ) -> Result<ReadPoint, Problem> {
        let (requested, max_age) = (ctx.consistency()?, ctx.max_age()?);
        let may_read = || may_read(&self.reader.state().namespaces());
        let wait_for = async |consistency| {
            let read_point = self.reader.wait_for(consistency).await;
            read_point.map_err(|error| read_problem(&error))
        };
        let is_applied = |index| {
            self.reader
                .state()
                .applied_position()
                .is_some_and(|at| at.index >= index)
        };
        let read_point = match requested {
            // The caller's role may have been granted by an entry that this node has not applied yet.
            Consistency::AtLeast(_) if !may_read() => {
                let read_point = wait_for(Consistency::Linearizable).await?;
                if may_read() {
                    Box::pin(ctx.long_wait_without_slot(wait_for(requested))).await
                } else {
                    Ok(read_point)
                }
            }
            // Boxed, so that reads that do not wait keep a small future.
            Consistency::AtLeast(index) if !is_applied(index) => {
                Box::pin(ctx.long_wait_without_slot(wait_for(requested))).await
            }
            Consistency::Stale if self.reader.is_behind_since_start() => {
                Box::pin(ctx.long_wait_without_slot(wait_for(requested))).await
            }
            Consistency::AtLeast(_) | Consistency::Stale | Consistency::Linearizable => wait_for(requested).await,
        }?;
        read_point.check_max_age(max_age).map_err(|error| read_problem(&error))
    }

    /// Waits until the local state includes every write acknowledged before this call.
    pub(crate) async fn read_barrier(&self) -> Result<ReadPoint, Problem> {
        let read_point = self.reader.wait_for(Consistency::Linearizable).await;
        read_point.map_err(|error| read_problem(&error))
    }

    pub(crate) fn reader_entry(
        &self,
        ctx: &RequestContext,
        namespace: &NamespacePath,
        scope: ReadScope,
    ) -> Option<Arc<ReaderEntry>> {
        let token = match &ctx.caller {
            // The plugin is not an application.
            Caller::Known(_, credential) if credential.login_token().is_some() => return None,
            Caller::Known(_, Credential::Bearer(token)) => Some(&**token),
            Caller::Known(..) | Caller::Anonymous(_) | Caller::Anyone | Caller::Operator => None,
        };
        let (principal, protocol) = (&ctx.authenticated().ok()?.person.principal, ctx.route.protocol());
        let is_tls = ctx.client.is_tls;
        if !is_tls {
            self.metrics.record_plain_http_read();
        }
        let read = Read {
            namespace,
            principal,
            token,
            address: ctx.client.address.to_canonical(),
            protocol,
            scope,
            is_tls,
            wants_live: wants_live(ctx),
        };
        Some(
            self.reader_log
                .entry(read, || Application::of_request(self, ctx).is_none()),
        )
    }

    /// Returns the namespace's schemas if they deprecate any key. Errors are only logged, and never block a read.
    pub(crate) async fn deprecation_schemas(&self, namespace: &NamespacePath) -> SchemaSet {
        let active = self.validator.active_schemas_async(namespace).await;
        let schemas = active.map(|active| active.deprecation_schemas());
        schemas.unwrap_or_else(|error| {
            tracing::error!(%error, "it is not known which keys are deprecated");
            SchemaSet::default()
        })
    }

    pub(crate) async fn load_schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, Problem> {
        let active = self.validator.active_schemas_async(namespace).await;
        active.map(|active| active.schema_set.clone()).map_err(|error| {
            tracing::error!(error = with_causes(&error), "the schemas of a namespace cannot be read");
            let detail = "the schemas cannot be read; the log of the node says why";
            Problem::new(ProblemType::Internal, detail)
        })
    }

    /// Runs `read` against one state snapshot on a blocking thread, so that long scans do not stall the async workers.
    pub(crate) async fn read_blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&SnapshotView<'_>) -> Result<T, confman_store::ReadError> + Send + 'static,
    ) -> Result<T, Problem> {
        let state = self.reader.state().clone();
        let result = run_blocking(move || state.read(read)).await?;
        result.map_err(|error| storage_problem(&error))
    }

    /// Like [`Self::read_blocking`], for a response that has values.
    pub(crate) async fn read_values<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Gate<'_, '_>) -> Result<T, confman_store::ReadError> + Send + 'static,
    ) -> Result<T, Problem> {
        let validator = self.validator.clone();
        self.read_blocking(move |view| read(&Gate::new(view, &validator))).await
    }

    /// Returns whether `caller` may perform `action` in any namespace at or below `path`.
    pub(crate) fn allows_anywhere(&self, caller: &AuthenticatedCaller, action: Action, path: &NamespacePath) -> bool {
        let state = self.reader.state();
        state.read(|view| is_allowed_anywhere(view, caller, action, path))
    }

    /// Returns all namespaces, and the subtrees among them outside which `caller` may read nothing.
    pub(crate) fn readable_subtrees(&self, caller: &AuthenticatedCaller) -> (Arc<Namespaces>, Subtrees) {
        self.reader.state().read(|view| {
            let subtrees = Subtrees::allowing(view, caller, Action::ReadPublished);
            (Arc::clone(view.namespaces()), subtrees)
        })
    }

    /// Returns the cache key of a rendering of the effective views of `namespaces`, without cursor inputs or compression.
    pub(crate) async fn view_key(&self, inputs: Digest, namespaces: &[&NamespacePath]) -> ViewKey {
        let validator = &self.validator;
        let mut secrecy_revision = 0;
        for namespace in namespaces {
            secrecy_revision = secrecy_revision.max(validator.secrecy_revision_async(namespace).await);
        }
        ViewKey {
            inputs,
            cursor_inputs: None,
            sealing_keys_digest: validator.secrets().fingerprint(),
            secrecy_revision,
            accepts_gzip: false,
        }
    }
}

/// Runs `work` on a blocking thread. A panic in it becomes a 500.
pub(crate) async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|_| Problem::new(ProblemType::Internal, "the node failed; its log says why"))
}

pub type SharedApp = Arc<App>;
