//! `World`, the fixture that every test of the governance rules starts from: an in-memory cluster whose admission
//! service signs stamps for anyone.

use std::sync::Arc;

use confman_core::access::Role;
use confman_core::apply::{Transition, apply};
use confman_core::audit::{AuditAction, AuditHead};
use confman_core::cluster::{ClusterRecord, NEWEST_VERSION};
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::idempotency::Idempotency;
use confman_core::ids::{LogPosition, NamespacePath, Timestamp};
use confman_core::memory::MemoryState;
use confman_core::namespace::{ConfigNamespace, Governance, NamespaceSettings, Workflow, governance_digest};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{
    Command, DeclareNamespace, Proposal, RaiseClusterVersion, ReleaseNamespace, SubmitRequest, WithdrawCause,
    WithdrawRequest,
};
use confman_core::publish_request::{Decision, PublishRequest, RequestSpec, spec_digest};
use confman_core::stamp::{GovernanceStatement, RequesterStatement, ReviewStatement};
use confman_core::state::{Change, StateView as _};
use confman_core::sweep::Sweep;

use crate::builders::{
    KEY, KEY_DAYS, KUBERNETES_NAMESPACE, claim, cluster_id, governance, initialise_at, key, nonce, path,
    put_entry_command, request_id, seconds, settings, sign, spec, stamp_key, stamped_review_command, user, workflow,
};
use crate::capture::capture_last_entry;

#[derive(Clone)]
pub struct LoggedProposal {
    pub at: LogPosition,
    pub proposal: Proposal,
    pub applied: Transition,
}

/// An in-memory cluster with its state, clock and log.
#[derive(Clone)]
pub struct World {
    pub state: MemoryState,
    pub now: Timestamp,
    pub term: u64,
    pub log: Vec<LoggedProposal>,
}

impl World {
    pub fn empty() -> Self {
        Self {
            state: MemoryState::default(),
            now: seconds(0),
            term: 1,
            log: Vec::new(),
        }
    }

    /// A bootstrapped cluster with the admins `root` and `ruth`, one required approval, and the stamp key [`KEY`].
    #[expect(clippy::new_without_default, reason = "`empty` would be an equally valid default")]
    pub fn new() -> Self {
        Self::with_floor(workflow(1))
    }

    pub fn with_floor(floor: Workflow) -> Self {
        Self::created_at(NEWEST_VERSION, floor)
    }

    /// A cluster at the cluster version `version`. Every other constructor uses the newest one.
    pub fn created_at(version: u16, floor: Workflow) -> Self {
        let mut world = Self::empty();
        let key = stamp_key(KEY, seconds(KEY_DAYS * 24 * 3600));
        world
            .apply(initialise_at(version, "c1", &["root", "ruth"], floor, Some(key)))
            .expect("a bootstrap");
        world
    }

    /// A cluster with `/payments`, declared by `root` from the object `payments`. Editors: ada and eve. Publishers:
    /// bob, carol and dan. Admin: ann.
    pub fn with_payments(floor: Workflow) -> Self {
        Self::with_payments_at(NEWEST_VERSION, floor)
    }

    pub fn with_payments_at(version: u16, floor: Workflow) -> Self {
        let mut world = Self::created_at(version, floor);
        let roles: &[(Role, &[&str])] = &[
            (Role::Editor, &["ada", "eve"]),
            (Role::Publisher, &["bob", "carol", "dan"]),
            (Role::Admin, &["ann"]),
        ];
        world.add_namespace("/payments", governance(roles));
        world
    }

    /// Like `with_payments`, plus ada's open request `r1`, which sets `rate` to 1.
    pub fn with_request(floor: Workflow) -> Self {
        let mut world = Self::with_payments(floor);
        world.submit("ada", "r1", "1").expect("a submission");
        world
    }

    pub fn next_position(&self) -> LogPosition {
        LogPosition {
            term: self.term,
            index: self.log.len() as u64 + 1,
        }
    }

    /// Proposes and applies `command` at the current time, without an idempotency key.
    pub fn propose(&mut self, command: Command) -> Transition {
        self.propose_idempotent(command, None)
    }

    /// Proposes and applies `command` at the current time. Asserts that a rejection changes nothing, and that every
    /// change of governed state appends an audit event.
    pub fn propose_idempotent(&mut self, command: Command, idempotency: Option<Idempotency>) -> Transition {
        let proposal = Proposal {
            proposed_at: self.now,
            trace_id: None,
            idempotency,
            command,
        };
        let at = self.next_position();
        let applied = apply(&self.state, at, &proposal).expect("memory is always readable");
        if applied.result.is_err() {
            assert_eq!(applied.changes, [], "a rejection changes nothing");
        }
        let is_event = |change: &Change| matches!(change, Change::AppendAudit(_));
        let events = applied.changes.iter().any(is_event);
        // A request that stays delayed records which freeze it waits for.
        let stays_delayed = matches!(proposal.command, Command::PublishWaiting(_))
            && matches!(applied.changes.as_slice(), [Change::PutRequest(request)] if request.is_delayed);
        // A request that waits for a person records that the teams behind it were read again.
        let is_renewal = matches!(proposal.command, Command::VerifyPullRequests(_))
            && matches!(applied.changes.as_slice(), [Change::PutRequest(request)] if request.evidence().is_some_and(|it| it.teams_read_at.is_some()));
        let is_report = stays_delayed || is_renewal || (!events && !proposal.command.is_audited());
        let is_audited = changes_governed_state(&applied) && !is_report;
        // Only the start and end of a sweep are always audited, and retention never is.
        let is_sweep = matches!(proposal.command, Command::SweepRows(_))
            || matches!(&proposal.command, Command::FinishSweep(it) if it.sweep == Sweep::Retention);
        assert!(is_sweep || events == is_audited, "{:?}", applied.changes);
        self.state.commit(applied.changes.clone());
        self.log.push(LoggedProposal {
            at,
            proposal,
            applied: applied.clone(),
        });
        capture_last_entry(&self.state, self.log.iter().map(|it| (it.at, &it.proposal)));
        applied
    }

    pub fn apply(&mut self, command: Command) -> Result<Outcome, Rejection> {
        self.propose(command).result
    }

    pub fn raise_version(&mut self, to: u16) {
        assert!(
            to >= self.cluster().version,
            "to test version {to}, start with `World::created_at`"
        );
        let command = Command::RaiseClusterVersion(RaiseClusterVersion { to });
        self.apply(command).expect("a supported version");
    }

    pub fn last_events(&self) -> Vec<AuditAction> {
        let changes = self.log.last().map(|entry| entry.applied.changes.iter());
        let event = |change: &Change| {
            let Change::AppendAudit(event) = change else {
                return None;
            };
            Some(event.action)
        };
        changes.into_iter().flatten().filter_map(event).collect()
    }

    pub fn audit_head(&self) -> AuditHead {
        self.state.audit_head().expect("memory is always readable")
    }

    pub fn cluster(&self) -> Arc<ClusterRecord> {
        let cluster = self.state.cluster().expect("memory is always readable");
        cluster.expect("a cluster")
    }

    pub fn namespace(&self, at: &str) -> Option<Arc<ConfigNamespace>> {
        self.state.namespace(&path(at)).expect("memory is always readable")
    }

    pub fn request(&self, id: &str) -> Option<PublishRequest> {
        self.state.request(&request_id(id)).expect("memory is always readable")
    }

    pub fn live_version(&self, namespace: &str, name: &str) -> Option<Version> {
        let (namespace, name) = (path(namespace), key(name));
        let entry = self.state.entry(&namespace, &name);
        let live = entry.expect("memory is always readable")?.live?;
        let version = self.state.version(&namespace, &name, live);
        version.expect("memory is always readable")
    }

    pub fn claimed_path(&self, name: &str) -> Option<NamespacePath> {
        let claimed = self.state.claimed_path(KUBERNETES_NAMESPACE, name);
        claimed.expect("memory is always readable")
    }

    /// Builds a governance statement by the user `name` that succeeds the stamp in effect.
    pub fn governance_statement(
        &self,
        name: &str,
        at: &str,
        object: &str,
        governance: &Governance,
    ) -> GovernanceStatement {
        GovernanceStatement {
            cluster_id: cluster_id("c1"),
            kubernetes_namespace: KUBERNETES_NAMESPACE.to_owned(),
            name: object.to_owned(),
            path: path(at),
            governance_digest: governance_digest(&settings(governance.clone())),
            previous: self.namespace(at).and_then(|present| present.governance_stamp),
            user: user(name),
            time: self.now,
        }
    }

    pub fn declaration(&self, name: &str, at: &str, object: &str, governance: Governance) -> DeclareNamespace {
        self.declaration_with_settings(name, at, object, settings(governance))
    }

    pub fn declaration_with_settings(
        &self,
        name: &str,
        at: &str,
        object: &str,
        settings: NamespaceSettings,
    ) -> DeclareNamespace {
        let statement = GovernanceStatement {
            governance_digest: governance_digest(&settings),
            ..self.governance_statement(name, at, object, &settings.governance)
        };
        DeclareNamespace {
            claim: claim(object),
            path: path(at),
            governance: sign(statement, KEY),
            settings,
        }
    }

    pub fn declare(
        &mut self,
        name: &str,
        at: &str,
        object: &str,
        governance: Governance,
    ) -> Result<Outcome, Rejection> {
        let command = self.declaration(name, at, object, governance);
        self.apply(Command::DeclareNamespace(command))
    }

    /// Declares `at` as `root`, from an object named after its last segment. Panics if that is rejected.
    pub fn add_namespace(&mut self, at: &str, governance: Governance) {
        let (_, object) = at.rsplit_once('/').expect("a path");
        self.declare("root", at, object, governance).expect("a declaration");
    }

    pub fn apply_declaration(&mut self, command: &DeclareNamespace) -> Result<Outcome, Rejection> {
        self.apply(Command::DeclareNamespace(command.clone()))
    }

    /// Releases the claim of `object` on `/<object>`. Panics if that is rejected.
    pub fn release(&mut self, object: &str) {
        let (path, claim) = (path(&format!("/{object}")), claim(object));
        let command = Command::ReleaseNamespace(ReleaseNamespace {
            path,
            claim,
            grace: None,
        });
        self.apply(command).expect("a release");
    }

    pub fn requester_statement(&self, name: &str, id: &str, spec: &RequestSpec) -> RequesterStatement {
        RequesterStatement {
            cluster_id: cluster_id("c1"),
            kubernetes_namespace: KUBERNETES_NAMESPACE.to_owned(),
            name: id.to_owned(),
            spec_digest: spec_digest(spec),
            user: user(name),
            nonce: nonce(id),
            time: self.now,
        }
    }

    pub fn submission(&self, name: &str, id: &str, spec: RequestSpec) -> SubmitRequest {
        SubmitRequest {
            request_id: request_id(id),
            requester: sign(self.requester_statement(name, id, &spec), KEY),
            spec,
            verdict: None,
        }
    }

    pub fn submit_spec(&mut self, name: &str, id: &str, spec: RequestSpec) -> Result<Outcome, Rejection> {
        let command = self.submission(name, id, spec);
        self.apply(Command::SubmitRequest(command))
    }

    /// Submits request `id` as the user `name`, setting `rate` in `/payments` to `text`.
    pub fn submit(&mut self, name: &str, id: &str, text: &str) -> Result<Outcome, Rejection> {
        self.submit_spec(name, id, spec("payments", "rate", text))
    }

    /// Builds a review statement whose UID, requester and digest match the request `id`.
    pub fn review_statement(&self, name: &str, id: &str, decision: Decision) -> ReviewStatement {
        let request = self.request(id);
        let named = request.as_ref().and_then(PublishRequest::review_stamp_binding);
        let (uid, requester) = named.unwrap_or((id, String::new()));
        ReviewStatement {
            cluster_id: cluster_id("c1"),
            object_uid: uid.to_owned(),
            requester,
            digest: request.map_or(Digest::ZERO, |request| request.digest),
            user: user(name),
            decision,
            comment: None,
            time: self.now,
        }
    }

    pub fn review(&mut self, name: &str, id: &str, decision: Decision) -> Result<Outcome, Rejection> {
        let statement = self.review_statement(name, id, decision);
        self.apply(stamped_review_command(id, sign(statement, KEY)))
    }

    pub fn approve(&mut self, name: &str, id: &str) -> Result<Outcome, Rejection> {
        self.review(name, id, Decision::Approve)
    }

    pub fn reject(&mut self, name: &str, id: &str) -> Result<Outcome, Rejection> {
        self.review(name, id, Decision::Reject)
    }

    pub fn withdraw(&mut self, name: &str, id: &str) -> Result<Outcome, Rejection> {
        self.review(name, id, Decision::Withdraw)
    }

    pub fn object_deleted(&mut self, id: &str) -> Result<Outcome, Rejection> {
        self.apply(Command::WithdrawRequest(WithdrawRequest {
            request_id: request_id(id),
            cause: WithdrawCause::ObjectDeleted,
        }))
    }

    /// Writes `text` to `rate` in `/payments` directly, as the user `name`.
    pub fn put(&mut self, name: &str, text: &str) -> Result<Outcome, Rejection> {
        self.apply(put_entry_command(name, "/payments", "rate", text))
    }
}

/// The namespaces that exist at `at` and above it, nearest first.
pub fn lineage(state: &MemoryState, at: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
    let stored = |ancestor| state.namespace(&ancestor).expect("memory is always readable");
    at.self_and_ancestors().filter_map(stored).collect()
}

/// Returns `true` if governed state changed, as opposed to bookkeeping or the cluster version.
pub fn changes_governed_state(applied: &Transition) -> bool {
    let is_upkeep = matches!(applied.result, Ok(Outcome::ClusterVersionRaised { .. }));
    !is_upkeep && applied.changes.iter().any(|change| !is_bookkeeping(change))
}

/// Returns `true` for changes that are not audited: idempotency records, webhook deliveries and managed keys.
fn is_bookkeeping(change: &Change) -> bool {
    matches!(
        change,
        Change::PutIdempotency(_)
            | Change::DeleteIdempotency { .. }
            | Change::PutDelivery(_)
            | Change::DeleteDelivery { .. }
            | Change::PutTargetHealth(_)
            | Change::PutManagedKeys(_)
            | Change::DeleteManagedKeys { .. }
    )
}
