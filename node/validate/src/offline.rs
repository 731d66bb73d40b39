//! A cluster in memory, at the newest cluster version, that checks manifests without a node.
//!
//! Each change passes the nodes' validation and state machine, and is then published as if its author had the needed
//! role and all reviews had been given. Nothing waits for a schedule, freeze or rollout. The [`Rejection`] of a refused
//! change has its schema violations, or the warnings that refuse it.
//!
//! Store schemas first, then declare all namespaces, then submit values, each with ancestors before descendants. In
//! that order the cost is linear: as on a node, the first change of values after a declaration reads all bindings.

mod host;
mod report;
#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::sync::Arc;

use confman_core::apply::{Transition, assumed};
use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_core::delegation::Delegations;
use confman_core::entry::EntryMeta;
pub use confman_core::folder_owner::folder_paths;
use confman_core::identity::Identity;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::memory::MemoryState;
use confman_core::namespace::{
    Claim, HistoryRetention, NamespaceSettings, SchemaReference, Workflow, governance_digest,
};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::ownership::find_unstable_owner;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{
    Command, DeclareNamespace, InitialiseCluster, Precondition, PutSchema, RaiseClusterVersion, SubmitRequest,
    UpdateEntryMetadata,
};
use confman_core::publish_request::{PublishRequest, RequestSpec, spec_digest};
use confman_core::schema::Violation;
use confman_core::stamp::{GovernanceStatement, RequesterStatement, Signed, StampedUser};
use confman_core::state::{Change, StateView as _};
use confman_core::warning::Warning;

use self::host::OfflineHost;
pub use self::report::Report;
use crate::{CacheLimits, Host as _, ValidationError, Validator};

const CLUSTER_ID: &str = "00000000-0000-4000-8000-000000000000";
const CACHE_LIMITS: CacheLimits = CacheLimits {
    schema_bytes: 512 << 20,
    pinned_schema_bytes: 512 << 20,
};

/// What a `ConfmanCluster` says about governance.
#[derive(Clone, Debug)]
pub struct ClusterSettings {
    /// Objects in other Kubernetes namespaces may only declare the paths in `delegations`.
    pub kubernetes_namespace: String,
    pub root_admins: Vec<Principal>,
    /// The workflow floor of `/`.
    pub workflow: Workflow,
    pub history_retention: Option<HistoryRetention>,
    pub identity: Identity,
    pub delegations: Delegations,
}

impl Default for ClusterSettings {
    fn default() -> Self {
        Self {
            kubernetes_namespace: "confman".to_owned(),
            root_admins: vec![Principal::group("root-admins")],
            workflow: Workflow::REVIEWED,
            history_retention: None,
            identity: Identity::default().with_defaults(),
            delegations: Delegations::default(),
        }
    }
}

/// A cluster in memory.
pub struct Cluster {
    id: ClusterId,
    state: MemoryState,
    host: Arc<OfflineHost>,
    validator: Validator,
    author: StampedUser,
}

impl Cluster {
    /// Starts a cluster that has only `/`, at the time `now`. `author` is the Kubernetes user who applies the manifests,
    /// and needs no role. A machine, such as `system:serviceaccount:flux-system:flux`, needs one more approval.
    pub fn new(settings: ClusterSettings, author: StampedUser, now: Timestamp) -> Result<Self, Rejection> {
        let host = Arc::new(OfflineHost::new(now));
        let mut cluster = Self {
            id: ClusterId::parse(CLUSTER_ID).map_err(|error| invalid("clusterId", &error))?,
            state: MemoryState::default(),
            validator: Validator::new(Arc::<OfflineHost>::clone(&host), CACHE_LIMITS),
            host,
            author,
        };
        // The manifests may be those of a cluster that got its owner before such names were refused.
        let is_upgraded = settings.identity.owner.as_ref().and_then(find_unstable_owner).is_some();
        let initial_version = if is_upgraded {
            Feature::UnreviewedRequests.version()
        } else {
            NEWEST_VERSION
        };
        cluster.run(Command::InitialiseCluster(InitialiseCluster {
            cluster_id: cluster.id.clone(),
            kubernetes_namespace: settings.kubernetes_namespace,
            name: "offline".to_owned(),
            root_admins: settings.root_admins,
            workflow: settings.workflow,
            history_retention: settings.history_retention,
            stamp_key: None,
            identity: settings.identity,
            delegations: settings.delegations,
            initial_version: Some(initial_version),
        }))?;
        if is_upgraded {
            cluster.run(Command::RaiseClusterVersion(RaiseClusterVersion { to: NEWEST_VERSION }))?;
        }
        Ok(cluster)
    }

    /// The published state, to be read through `StateView` and `Snapshot`. Its values are not masked.
    pub const fn state(&self) -> &MemoryState {
        &self.state
    }

    /// Sets whether a change that breaks readers is refused, as it is at first. Turn that off for values that may be
    /// published already: what is broken today is no break.
    pub const fn set_refuses_breaks(&mut self, refuses_breaks: bool) {
        self.validator.refuses_breaks = refuses_breaks;
    }

    /// Stores the canonical JSON `text` as exactly the revision `reference`, whether or not the earlier ones exist. Store
    /// each revision once, after those that it refers to.
    pub fn store_schema(&mut self, reference: &SchemaReference, text: String) -> Result<(), Rejection> {
        let mut transition = self.evaluate(Command::PutSchema(PutSchema {
            actor: self.admin(),
            path: reference.path.clone(),
            text,
            expected_revision: None,
        }))?;
        if let Ok(Outcome::SchemaStored { path, revision }) = &transition.result
            && transition.changes.is_empty()
        {
            // The revision that was stored last has the same text.
            let Ok(same) = self.state.schema(&SchemaReference {
                path: path.clone(),
                revision: *revision,
            });
            transition.changes.extend(same.map(Box::new).map(Change::PutSchema));
        }
        for change in &mut transition.changes {
            if let Change::PutSchema(schema) = change {
                schema.reference.revision = reference.revision;
            }
        }
        self.commit(transition).map(drop)
    }

    /// Creates or updates the namespace of the `ConfigNamespace` object `claim`, whose `uid` is any constant name. Returns
    /// a report if that needs approval.
    pub fn declare_namespace(
        &mut self,
        claim: Claim,
        path: NamespacePath,
        settings: NamespaceSettings,
    ) -> Result<Option<Report>, Rejection> {
        let Ok(current) = self.state.namespace(&path);
        let governance = unsigned(GovernanceStatement {
            cluster_id: self.id.clone(),
            kubernetes_namespace: claim.kubernetes_namespace.clone(),
            name: claim.name.clone(),
            path: path.clone(),
            governance_digest: governance_digest(&settings),
            previous: current.and_then(|current| current.governance_stamp),
            user: self.author.clone(),
            time: self.host.now(),
        });
        self.run(Command::DeclareNamespace(DeclareNamespace {
            claim,
            path,
            settings,
            governance,
        }))
    }

    /// Submits and publishes `spec` as a `PublishRequest` object in `kubernetes_namespace`, where `spec.namespace_ref`
    /// names a declared `ConfigNamespace`. Returns `None` if nothing changes. A standby change is not published.
    pub fn submit(&mut self, kubernetes_namespace: &str, spec: RequestSpec) -> Result<Option<Report>, Rejection> {
        let index = self.validator.next_position().index;
        let name = format!("offline-{index}");
        let request_id = RequestId::parse(&name).map_err(|error| invalid("id", &error))?;
        let requester = unsigned(RequesterStatement {
            cluster_id: self.id.clone(),
            kubernetes_namespace: kubernetes_namespace.to_owned(),
            name,
            spec_digest: spec_digest(&spec),
            nonce: format!("{index:032x}"),
            user: self.author.clone(),
            time: self.host.now(),
        });
        self.run(Command::SubmitRequest(SubmitRequest {
            request_id,
            spec,
            requester,
            verdict: None,
        }))
    }

    /// Whether `namespace` has a value of its own for `key`.
    pub fn has_value(&self, namespace: &NamespacePath, key: &ConfigKey) -> bool {
        let Ok(live) = self.state.live_head(namespace, key);
        live.is_some()
    }

    /// Marks `key` as final. Returns `false` if `namespace` has no value of its own for it.
    pub fn mark_final(&mut self, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, Rejection> {
        if !self.has_value(namespace, key) {
            return Ok(false);
        }
        self.run(Command::DescribeEntry(UpdateEntryMetadata {
            actor: self.admin(),
            namespace: namespace.clone(),
            key: key.clone(),
            meta: EntryMeta {
                is_final: true,
                ..EntryMeta::default()
            },
            expected: Precondition::Any,
            verdict: None,
        }))?;
        Ok(true)
    }

    /// Returns all violations in the effective view of `namespace`. Only new ones refuse a change, so this also finds the
    /// values that are older than their schema, and required keys that were never set.
    pub fn violations(&self, namespace: &NamespacePath) -> Result<Vec<Violation>, Rejection> {
        let found = self.validator.find_violations_in(&self.state, namespace);
        Ok(found.map_err(into_rejection)?.unwrap_or_default())
    }

    /// Returns the warnings about the schema that `path` binds, such as a keyword that can never apply.
    pub fn schema_warnings(&self, path: &NamespacePath) -> Vec<Warning> {
        let Ok(Some(namespace)) = self.state.namespace(path) else {
            return Vec::new();
        };
        let Ok(warnings) = self.validator.schema_warnings(&self.state, &namespace);
        warnings
    }

    /// Warns about the effective values of `path` that escape a keyword, such as text under `maximum`.
    pub fn value_warnings(&self, path: &NamespacePath) -> Result<Vec<Warning>, Rejection> {
        let schemas = self
            .validator
            .schema_set_in(&self.state, path)
            .map_err(into_rejection)?;
        self.validator
            .escaping_value_warnings(&self.state, path, &schemas)
            .map_err(into_rejection)
    }

    fn admin(&self) -> Actor {
        let Ok(admin) = assumed::with_root_role(&self.state, self.author.actor());
        admin
    }

    /// Applies `command`, and publishes the request that it opens, if any.
    fn run(&mut self, command: Command) -> Result<Option<Report>, Rejection> {
        let transition = self.evaluate(command)?;
        let outcome = self.commit(transition)?;
        let Some(request) = self.request_of(outcome).filter(|request| !request.state.is_final()) else {
            return Ok(None);
        };
        let report = Report::new(&self.validator, &self.state, &request)?;
        if !request.is_standby() {
            let verdict = self.validator.validate_request(&self.state, &request.id, None);
            let verdict = verdict.map_err(into_rejection)?;
            let position = self.validator.next_position();
            let Ok(transition) = assumed::publish(&self.state, position, self.host.now(), request, verdict.as_ref());
            self.commit(transition)?;
        }
        Ok(Some(report))
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "few outcomes have a request")]
    fn request_of(&self, outcome: Outcome) -> Option<PublishRequest> {
        match outcome {
            Outcome::Request(request) => Some(*request),
            Outcome::GovernancePending { request_id, .. } => {
                let Ok(request) = self.state.request(&request_id);
                request
            }
            _ => None,
        }
    }

    fn evaluate(&self, mut command: Command) -> Result<Transition, Rejection> {
        self.validator
            .prepare_change(&self.state, &mut command)
            .map_err(into_rejection)?;
        let proposal = self.validator.proposal(command);
        let Ok(transition) = assumed::apply(&self.state, self.validator.next_position(), &proposal);
        Ok(transition)
    }

    fn commit(&mut self, transition: Transition) -> Result<Outcome, Rejection> {
        let Transition { result, changes } = transition;
        self.state.commit(changes);
        self.host.advance();
        result
    }
}

/// Builds a stamp that no node would accept.
fn unsigned<S>(statement: S) -> Signed<S> {
    Signed {
        statement,
        key_id: "offline".to_owned(),
        signature: Vec::new(),
    }
}

fn into_rejection(error: ValidationError<Infallible>) -> Rejection {
    match error {
        ValidationError::Refused(rejection) => rejection,
        ValidationError::State(never) => match never {},
        ValidationError::Secret(_) | ValidationError::TakesLong => invalid("value", &error),
    }
}

fn invalid(field: &str, error: &dyn std::error::Error) -> Rejection {
    Rejection::InvalidField {
        field: field.to_owned(),
        detail: error.to_string(),
    }
}
