//! The nodes: their real state machine, and a small copy of how they serve it to pods and to the operator.

mod files;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use confman_api::projection::Publication;
use confman_api::rollout::{
    AttemptView, AutomaticUndo, RolloutChangeState, RolloutChangeView, RolloutPodView, RolloutReaderView, RolloutState,
    RolloutView, StageView,
};
use confman_core::access::Role;
use confman_core::apply::apply;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{LogPosition, Period, RequestId, StandbyName, Timestamp};
use confman_core::namespace::{Channels, NamespaceSettings, Workflow, iter_lineage};
use confman_core::outcome::Rejection;
use confman_core::proposal::{
    ActivateStandby, Command, DecideRollout, FailedRollout, MoveRollout, RolloutDecision, RolloutStep, UndoRollout,
};
use confman_core::publish_request::{Decision, PublishingOptions};
use confman_core::rollout::{Attempt, Batch, ChangeState, Rollout, WithheldChange};
use confman_core::rollout_settings::RolloutPlan;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_testing::builders::{self, caller, path, request_id};
use confman_testing::world::{World as Core, lineage};

pub(super) const OWN_PATH: &str = "/teams/shop";
const PARENT_PATH: &str = "/teams";
/// A key that no `ConfigMap` holds.
pub(super) const SECRET_KEY: &str = "secret";
const HOUR: Period = Period::from_secs(3600);

pub(super) type Values = BTreeMap<String, String>;

/// How a change is published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Publish {
    Ordinary,
    Urgent,
    WithoutAutoUndo,
    InParent,
    Activation,
}

#[derive(Clone)]
pub(super) struct Nodes {
    pub(super) core: Core,
    /// The last log index.
    pub(super) index: u64,
    pub(super) ledger: Rollout,
    keys: BTreeSet<String>,
    /// The request and time of each publish.
    published: BTreeMap<u64, (String, Timestamp)>,
    /// When each address last read, and the newest attempt that it was served.
    readers: BTreeMap<IpAddr, (Timestamp, u64)>,
    /// Caches the values for each set of changes until the next command.
    views: BTreeMap<BTreeSet<u64>, Values>,
}

impl Nodes {
    /// Declares the namespace, which inherits `colour: blue`.
    pub(super) fn new(settings: NamespaceSettings) -> Self {
        let mut core = Core::with_floor(Workflow {
            channels: Some(Channels::BOTH),
            ..Workflow::REVIEWED
        });
        core.add_namespace(
            PARENT_PATH,
            builders::governance(&[(Role::Editor, &["ada"]), (Role::Publisher, &["bob"])]),
        );
        let mut nodes = Self {
            index: core.next_position().index,
            core,
            ledger: Rollout::default(),
            keys: BTreeSet::new(),
            published: BTreeMap::new(),
            readers: BTreeMap::new(),
            views: BTreeMap::new(),
        };
        nodes.publish(Publish::InParent, "colour", "blue");
        let declaration = nodes.core.declaration_with_settings("root", OWN_PATH, "shop", settings);
        nodes
            .apply(Command::DeclareNamespace(declaration))
            .expect("a declaration");
        nodes
    }

    /// Returns whether `command` has changed anything. Unlike [`Core::apply`], it allows moves that are not audited.
    fn apply(&mut self, command: Command) -> Result<bool, Rejection> {
        self.index += 1;
        let mut proposal = builders::proposal(command);
        proposal.proposed_at = self.core.now;
        let Ok(applied) = apply(
            &self.core.state,
            LogPosition {
                term: 1,
                index: self.index,
            },
            &proposal,
        );
        let has_changed = !applied.changes.is_empty();
        self.core.state.commit(applied.changes);
        self.views.clear();
        if let Some(own) = self.core.namespace(OWN_PATH) {
            self.ledger.clone_from(own.rollout_or_watch().expect("a ledger"));
        }
        applied.result.map(|_| has_changed)
    }

    fn review(&mut self, id: &str, decision: Decision) {
        let review = builders::sign(self.core.review_statement("bob", id, decision), builders::KEY);
        self.apply(builders::stamped_review_command(id, review))
            .expect("a review");
    }

    fn switch(&mut self, id: &str, is_end: bool) {
        let command = ActivateStandby {
            actor: caller("bob"),
            request_id: request_id(id),
            duration: None,
            is_end,
            comment: None,
            verdict: None,
        };
        self.apply(Command::ActivateStandby(command)).expect("a standby change");
    }

    /// Returns the log index of the publish.
    pub(super) fn publish(&mut self, how: Publish, key: &str, value: &str) -> u64 {
        let id = format!("pr-{}", self.index + 2);
        let is_activation = how == Publish::Activation;
        let mut spec = builders::spec(if how == Publish::InParent { "teams" } else { "shop" }, key, value);
        spec.options = PublishingOptions {
            undo_window: Some(HOUR),
            auto_undo: how != Publish::WithoutAutoUndo,
            urgent: how == Publish::Urgent,
            standby: is_activation.then(|| StandbyName::parse(key).expect("a name")),
            ..PublishingOptions::default()
        };
        self.apply(Command::SubmitRequest(self.core.submission("ada", &id, spec)))
            .expect("a submission");
        self.review(&id, Decision::Approve);
        if is_activation {
            self.switch(&id, false);
        }
        self.keys.insert(key.to_owned());
        self.published.insert(self.index, (id, self.core.now));
        self.index
    }

    /// The log index at which `request` was published, even if it has left the ledger.
    pub(super) fn index_of(&self, request: &RequestId) -> u64 {
        let found = self.published.iter().find(|(_, (id, _))| id == request.as_str());
        found.map_or(0, |(index, _)| *index)
    }

    /// Undoes a request or ends an activation, as a publisher.
    pub(super) fn undo(&mut self, change: u64) {
        let id = self.published[&change].0.clone();
        if self.core.request(&id).expect("a request").options.standby.is_some() {
            self.switch(&id, true);
        } else {
            self.review(&id, Decision::Undo);
        }
    }

    pub(super) fn undo_automatically(
        &mut self,
        request_id: RequestId,
        digest: Digest,
        cause: String,
    ) -> Result<bool, Rejection> {
        let rollout = FailedRollout {
            namespace: path(OWN_PATH),
            digest,
            cause,
        };
        self.apply(Command::UndoRollout(UndoRollout {
            request_id,
            rollout,
            verdict: None,
        }))
    }

    pub(super) fn abort(&mut self, change: u64) {
        let command = DecideRollout {
            actor: caller("bob"),
            namespace: path(OWN_PATH),
            decision: RolloutDecision::Abort,
            revision: None,
            comment: None,
            request_id: Some(request_id(&self.published[&change].0)),
            batch: Some(Batch {
                revision: self.ledger.revision,
                changes: self.ledger.served(),
            }),
        };
        self.apply(Command::DecideRollout(command)).expect("an abort");
    }

    /// Without a schema, the leader finds every batch valid.
    pub(super) fn move_rollout(&mut self, revision: u64, step: RolloutStep) -> Result<bool, Rejection> {
        let changes = if step == RolloutStep::Start {
            self.next_batch()
        } else {
            Some(self.ledger.served())
        };
        let batch = changes.map(|changes| Batch { revision, changes });
        self.apply(Command::MoveRollout(MoveRollout {
            namespace: path(OWN_PATH),
            revision,
            step,
            batch,
        }))
    }

    fn next_batch(&self) -> Option<BTreeSet<u64>> {
        let lineage = lineage(&self.core.state, &path(OWN_PATH));
        let batches = self.ledger.batches(iter_lineage(&lineage), false);
        batches.into_iter().next().filter(|batch| self.ledger.can_start(batch))
    }

    fn versions(&self, changes: &BTreeSet<u64>) -> Vec<Version> {
        let held = self.ledger.earlier_values(|change| changes.contains(&change.index));
        let find = |namespace: &str, name: &str| {
            let key = builders::key(name);
            let Ok(version) = match held.version(&path(namespace), &key) {
                Some(number) => self.core.state.version(&path(namespace), &key, number),
                None => Ok(self.core.live_version(namespace, name)),
            };
            version.filter(|version| version.value.is_some())
        };
        self.keys
            .iter()
            .filter_map(|key| find(OWN_PATH, key).or_else(|| find(PARENT_PATH, key)))
            .collect()
    }

    /// The last good values with `changes`, and without the secret.
    pub(super) fn values(&self, changes: &BTreeSet<u64>) -> Values {
        let mut values = Values::new();
        for version in self.versions(changes) {
            let text = version.value.expect("a value").to_json_text();
            values.insert(version.key.as_str().to_owned(), text.trim_matches('"').to_owned());
        }
        values.remove(SECRET_KEY);
        values
    }

    /// Serves a pod. Returns `None` while a first read that `may_wait` waits for the operator's choice.
    pub(super) fn read(&mut self, address: IpAddr, may_wait: bool) -> Option<Values> {
        let selects = |attempt: &Attempt| attempt.is_for_everyone || attempt.find_pod(None, Some(address)).is_some();
        let attempt = self.ledger.attempt.as_ref();
        let selected = attempt.filter(|attempt| selects(attempt));
        let has_open_place = selected.is_none() && attempt.is_some_and(|attempt| attempt.awaits_pods);
        if may_wait && has_open_place && !self.readers.contains_key(&address) {
            return None;
        }
        let record = self.readers.entry(address).or_default();
        *record = (self.core.now, selected.map_or(record.1, |attempt| attempt.id));
        let is_served = |change: &&WithheldChange| {
            let is_kept = change.kept_by.as_deref().is_some_and(selects);
            is_kept || !self.ledger.scope.has_readers() || (selected.is_some() && change.is_running())
        };
        let changes: BTreeSet<_> = self
            .ledger
            .changes
            .iter()
            .filter(is_served)
            .map(|change| change.index)
            .collect();
        if let Some(values) = self.views.get(&changes) {
            return Some(values.clone());
        }
        let values = self.values(&changes);
        self.views.insert(changes, values.clone());
        Some(values)
    }

    pub(super) fn plan(&self) -> RolloutPlan {
        self.core
            .namespace(OWN_PATH)
            .and_then(|own| own.rollout_plan())
            .expect("a plan")
    }

    pub(super) fn state(&self, plan: &RolloutPlan) -> RolloutState {
        let ledger = &self.ledger;
        let batch = self.next_batch().unwrap_or_default();
        let mut next = ledger.changes.iter().filter(|change| batch.contains(&change.index));
        let Ok(own_revision) = self.core.state.content_revision(&path(OWN_PATH));
        let Ok(parent_revision) = self.core.state.content_revision(&path(PARENT_PATH));
        let positions = (0..plan.stages.len() + 2).filter(|_| plan.restarts_pods());
        let covered = ledger
            .covered
            .iter()
            .filter(|change| !change.hidden_by.is_empty() && !change.is_activation());
        RolloutState {
            enabled_at: ledger.enabled_at.unwrap_or(0),
            content_revision: own_revision.max(parent_revision),
            scope: ledger.scope,
            can_start: !batch.is_empty(),
            starts_activation: next.clone().any(WithheldChange::is_activation),
            starts_urgent: !batch.is_empty() && next.all(|change| change.is_urgent || change.is_activation()),
            undos: ledger
                .changes
                .iter()
                .rev()
                .filter_map(|change| self.automatic_undo(change))
                .collect(),
            stage_views: positions
                .map(|position| self.stage_view(ledger.changes_at(plan, position)))
                .collect(),
            view: RolloutView {
                namespace: path(OWN_PATH),
                revision: ledger.revision,
                stages: plan.stages.iter().map(|stage| stage.name.clone()).collect(),
                changes: ledger.changes.iter().map(|change| self.change_view(change)).collect(),
                covered: covered.map(|change| self.change_view(change)).collect(),
                decided: Vec::new(),
                carriers: Vec::new(),
                attempt: ledger.attempt.as_ref().map(attempt_view),
                blocked: ledger.blocked.clone(),
                promoted_by: None,
                is_promoted_fully: false,
                readers: self.reader_views(),
                unstaged: Vec::new(),
                is_watch: plan.stages.is_empty(),
                is_orphaned: false,
                observed: None,
                actions: Vec::new(),
            },
        }
    }

    fn stage_view(&self, changes: BTreeSet<u64>) -> StageView {
        let mut history = History::new(&self.core.state);
        let mut originals = Vec::new();
        for version in self.versions(&changes) {
            let Ok(layer) = history.at(&version.namespace, &version.key, version.number);
            originals.push(format!("{}/{}@{}", version.namespace, version.key, layer.original));
        }
        StageView {
            changes,
            fingerprint: originals.concat(),
        }
    }

    fn automatic_undo(&self, change: &WithheldChange) -> Option<AutomaticUndo> {
        let Some(id) = &change.request_id else {
            return Self::undo_of_deploy(change);
        };
        let request = self.core.request(id.as_str())?;
        let is_undoable = request.options.auto_undo && request.undone.is_none() && request.activates().is_none();
        let undo = AutomaticUndo {
            index: change.index,
            id: request.id,
            digest: request.digest,
        };
        (is_undoable && change.namespace.as_str() == OWN_PATH).then_some(undo)
    }

    fn change_view(&self, change: &WithheldChange) -> RolloutChangeView {
        let is_in_stage = self
            .ledger
            .attempt
            .as_ref()
            .is_some_and(|attempt| attempt.stage.is_some());
        let (state, message) = match &change.state {
            ChangeState::Running if is_in_stage => (RolloutChangeState::RollingOut, None),
            ChangeState::Running | ChangeState::Paused => (RolloutChangeState::Baking, None),
            ChangeState::Failed(cause) => (RolloutChangeState::Failed, Some(cause.clone())),
            ChangeState::Queued if !change.hidden_by.is_empty() => {
                (RolloutChangeState::Queued, Some("hidden".to_owned()))
            }
            ChangeState::Queued => (RolloutChangeState::Queued, None),
        };
        RolloutChangeView {
            index: change.index,
            first_index: None,
            namespace: change.namespace.clone(),
            request_id: change.request_id.clone(),
            request_name: Some(change.id()),
            is_activation: change.is_activation(),
            is_urgent: change.is_urgent,
            standby: None,
            deployed_to: change.deployed_to.clone(),
            keys: change.keys().cloned().collect(),
            state,
            message,
        }
    }

    fn reader_views(&self) -> Vec<RolloutReaderView> {
        let running = self.ledger.attempt.as_ref().map(|attempt| attempt.id);
        let views = self
            .readers
            .iter()
            .map(|(address, (last_read, attempt))| RolloutReaderView {
                principal: String::new(),
                pod: None,
                pod_uid: None,
                address: Some(*address),
                last_read: *last_read,
                has_changes: running == Some(*attempt),
                current: false,
                is_spared: false,
            });
        views.collect()
    }

    pub(super) fn publication(&self, change: &WithheldChange) -> Publication {
        let key = change.keys().next().expect("a key");
        let Ok(top) = History::new(&self.core.state).top(&change.namespace, key);
        let Ok(permanent) = History::new(&self.core.state).permanent_up_to(&change.namespace, key, top.number);
        Publication {
            index: change.index,
            namespace: change.namespace.clone(),
            request_id: change.request_id.clone(),
            object: None,
            digest: None,
            is_undo: change.is_undo,
            is_undone: false,
            is_replaced: top.index > change.index,
            deleted_keys: Vec::new(),
            hidden_keys: usize::from(top.index > change.index && permanent.index == change.index),
            replaced_keys: usize::from(top.index > change.index),
            is_urgent: change.is_urgent,
            is_activation: change.is_activation(),
            waits_for_ancestor: false,
            auto_undo: self.automatic_undo(change).is_some(),
            time: self.published.get(&change.index).map(|(_, time)| *time),
            keys: Vec::from_iter((key.as_str() != SECRET_KEY).then(|| key.clone())),
            projected_keys: usize::from(key.as_str() != SECRET_KEY),
            withheld_keys: usize::from(key.as_str() == SECRET_KEY),
        }
    }
}

fn attempt_view(attempt: &Attempt) -> AttemptView {
    let pods = attempt.pods.iter().map(|pod| RolloutPodView {
        name: pod.name.clone(),
        uid: pod.uid.clone(),
        addresses: pod.addresses.clone(),
        has_fetched: false,
    });
    AttemptView {
        id: attempt.id,
        stage: attempt.stage.clone(),
        since: attempt.since,
        ends_at: attempt.ends_at,
        has_soaked: attempt.has_soaked,
        is_for_everyone: attempt.is_for_everyone,
        is_urgent: attempt.is_urgent,
        readers: Vec::new(),
        namespaces: Vec::new(),
        pods: pods.collect(),
        awaits_pods: attempt.awaits_pods,
    }
}
