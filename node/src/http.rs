//! The HTTP side of a node: one route table (in the contract), one entrance for every request, one handler a route.

pub mod extract;
mod gauges;
pub mod middleware;
pub mod response;
pub mod router;
pub mod routes;

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_core::causes::with_causes;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::principal::Principal;
use confman_core::schema::KeyRules;
use confman_core::value::ConfigValue;
use confman_schema::SchemaSet;
use confman_store::{SnapshotView, StoreStats};
use tokio::sync::Semaphore;

use self::extract::concurrency::ConcurrencyLimiter;
use self::extract::context::{RequestContext, read_problem, storage_problem};
use self::response::view_cache::ViewCache;
use crate::auth::access::Namespaces;
use crate::auth::authenticator::Authenticator;
use crate::raft::Raft;
use crate::raft::bootstrap::Bootstrap;
use crate::raft::disk_space::DiskSpace;
use crate::raft::membership::MembershipManager;
use crate::raft::propose::Proposer;
use crate::raft::read::{ReadPoint, Reader};
use crate::raft::report::Reporter;
use crate::raft::validate::Validator;
use crate::secrets::{KeyPath, Secrets};
use crate::shares::Shares;
use crate::tasks::backup::Backups;
use crate::tasks::rotation::Rotation;
use crate::tasks::watch::Feed;
use crate::telemetry::metrics::Metrics;

// Paths of 0.1.0.
pub use crate::compat::http::*;
#[doc(hidden)]
pub use {
    self::extract::{body, concurrency, context, cursor, path_target},
    self::middleware::login,
    self::response::{negotiate, render, reply},
    self::router as entrance,
    self::routes::*,
    crate::net::linger,
    crate::telemetry::trace,
    confman_api::target,
};

/// What handlers need of the node.
pub struct App {
    /// The read path.
    pub reader: Reader,
    /// What has changed, for those who watch.
    pub feed: Feed,
    /// The write path.
    pub proposer: Proposer,
    /// Bootstrap.
    pub bootstrap: Bootstrap,
    /// The Raft, for its status only.
    pub raft: Raft,
    /// Schemas and sealing keys.
    pub judge: Validator,
    /// What the members say of themselves.
    pub reporter: Reporter,
    /// Who is a member.
    pub membership: MembershipManager,
    /// Backups of the cluster.
    pub backups: Backups,
    /// Room on the volume.
    pub room: DiskSpace,
    /// Sizes for the metrics.
    pub stats: StoreStats,
    /// Who is let in.
    pub authenticator: Arc<Authenticator>,
    /// What is due for rotation.
    pub rotation: Rotation,
    /// Counters.
    pub metrics: Metrics,
    /// Requests that may be at work at once on the public port.
    pub public_places: Arc<ConcurrencyLimiter>,
    /// The same of the internal port, so that clients never keep the operator out.
    pub internal_places: Arc<ConcurrencyLimiter>,
    /// Bytes of large bodies that may be in memory at once, by who sends them.
    pub bodies: Shares<Principal>,
    /// Rendered effective views.
    pub views: ViewCache,
    /// Exports and verifications of the audit that may read at once.
    pub audit_walks: Arc<Semaphore>,
    /// Files that may be parsed at once.
    pub parses: Arc<Semaphore>,
    /// Set in dev mode only.
    pub sample_users: OnceLock<routes::console::SampleUsers>,
    /// When the node started.
    pub started: Instant,
    /// Set when the node begins to stop: it is not ready any more.
    pub stopping: tokio_util::sync::CancellationToken,
}

impl App {
    /// Waits until the local state is as fresh as `call` asks. For an index that may never come waits only who may read
    /// by all that is committed now; whoever may not is let through to be refused by the handler.
    pub(crate) async fn wait_for_consistency(
        &self,
        ctx: &RequestContext,
        may_read: impl Fn(&Namespaces) -> bool,
    ) -> Result<ReadPoint, Problem> {
        let (requested, max_age) = (ctx.consistency()?, ctx.max_age()?);
        let may_read = || may_read(&self.reader.state().namespaces());
        let prepare = async |consistency| {
            let read_point = self.reader.wait_for(consistency).await;
            read_point.map_err(|error| read_problem(&error))
        };
        let reached = |index| {
            self.reader
                .state()
                .applied()
                .is_some_and(|applied| applied.index >= index)
        };
        let read_point = match requested {
            // A role may be as new as the index is, and not be known here yet.
            Consistency::AtLeast(_) if !may_read() => {
                let read_point = prepare(Consistency::Linearizable).await?;
                if may_read() {
                    Box::pin(ctx.long_wait(prepare(requested))).await
                } else {
                    Ok(read_point)
                }
            }
            // On the heap: reads that do not wait carry no room for it.
            Consistency::AtLeast(index) if !reached(index) => Box::pin(ctx.long_wait(prepare(requested))).await,
            Consistency::AtLeast(_) | Consistency::Stale | Consistency::Linearizable => prepare(requested).await,
        }?;
        read_point.check_max_age(max_age).map_err(|error| read_problem(&error))
    }

    /// Waits until the local state has everything that was acknowledged before this call.
    pub(crate) async fn read_barrier(&self) -> Result<ReadPoint, Problem> {
        let read_point = self.reader.wait_for(Consistency::Linearizable).await;
        read_point.map_err(|error| read_problem(&error))
    }

    /// What the schemas say about a key now.
    pub(crate) fn key_rules(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<KeyRules, Problem> {
        Ok(self.schemas(namespace)?.key_rules(key.as_str()))
    }

    /// The schemas of a namespace that exists, if they deprecate some key. One that cannot be read keeps nobody from a value.
    pub(crate) fn deprecation_schemas(&self, namespace: &NamespacePath) -> SchemaSet {
        self.judge.deprecation_schemas(namespace).unwrap_or_else(|error| {
            tracing::error!(%error, "it is not known which keys are deprecated");
            SchemaSet::default()
        })
    }

    /// Every schema that holds in a namespace now.
    pub(crate) fn schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, Problem> {
        self.judge.schemas(namespace).map_err(|error| {
            tracing::error!(error = with_causes(&error), "the schemas of a namespace cannot be read");
            Problem::new(
                ProblemType::Internal,
                "the schemas cannot be read; the log of the node says why",
            )
        })
    }

    /// `version` as readers see it: its value as it was before it was sealed.
    pub(crate) fn decrypt(&self, mut version: Arc<Version>) -> Result<Arc<Version>, Problem> {
        if let Some(value) = decrypt_value(self.judge.secrets(), &version)? {
            Arc::make_mut(&mut version).value = Some(value);
        }
        Ok(version)
    }

    /// Reads many rows of one state on a thread of its own: those that serve everybody else must not wait for a disk.
    pub(crate) async fn read_blocking<T: Send + 'static>(
        &self,
        read: impl FnOnce(&SnapshotView<'_>) -> Result<T, confman_store::ReadError> + Send + 'static,
    ) -> Result<T, Problem> {
        let state = self.reader.state().clone();
        let listed = run_blocking(move || state.read(read)).await?;
        listed.map_err(|error| storage_problem(&error))
    }
}

/// Opens the value of `version`, if it is sealed.
pub(crate) fn decrypt_version(secrets: &Secrets, mut version: Version) -> Result<Version, Problem> {
    if let Some(value) = decrypt_value(secrets, &version)? {
        version.value = Some(value);
    }
    Ok(version)
}

/// The value of `version` as it was before it was sealed; none if it is not.
fn decrypt_value(secrets: &Secrets, version: &Version) -> Result<Option<ConfigValue>, Problem> {
    let Some(encrypted) = version.value.as_ref().filter(|value| value.is_sealed()) else {
        return Ok(None);
    };
    let location = KeyPath {
        namespace: &version.namespace,
        key: &version.key,
    };
    secrets.decrypt(location, encrypted).map(Some).map_err(|error| {
        tracing::error!(%error, "a secret value cannot be decrypted");
        Problem::new(ProblemType::Internal, error.to_string())
    })
}

/// Does what takes long on a thread of its own.
pub(crate) async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|_| Problem::new(ProblemType::Internal, "the node failed; its log says why"))
}

/// The handlers' shared view of the node.
pub type SharedApp = Arc<App>;
