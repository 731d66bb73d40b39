//! Plans the rollout to HTTP readers (`spec.rollout`).
//!
//! The nodes hold its state, so that they all serve alike and publishers can move it without the operator. This planner
//! supplies what they cannot know: which pods to select, and whether those stay healthy. It judges health, checks and
//! blame by the same rules as the rollout of a projection.

mod activation;
mod monitor;
mod pods;

use confman_api::ids::NamespacePath;
use confman_api::rollout::{RolloutChangeState, RolloutChangeView, RolloutState, RolloutStep};
use confman_api::safeguards::ReaderRules;
use confman_crds::{PendingChange, ReaderProgress, ReaderRollout, WatchProgress, WorkloadRef};
use confman_translate::text::truncate;
use jiff::SignedDuration;

use self::pods::Members;
use super::blame::Source;
use super::facts::{Actions, Facts, Step, parse_time};
use super::history::MAX_CHANGES;
use super::plan::STALLED_POLL_INTERVAL;
use super::{checks, health};
use crate::controllers::delivery::InheritedReport;
use crate::rollout_phase::{saturating_i64, watch_blockers};

/// After a failure, the next attempt waits at most this long for the checks to recover.
const MAX_COOL_DOWN: SignedDuration = SignedDuration::from_mins(7);
/// The nodes accept at most 2 KiB.
const MAX_MESSAGE_BYTES: usize = 2000;

pub(super) struct Observed<'a> {
    pub(super) spec: &'a ReaderRollout,
    /// `spec`, validated.
    pub(super) rules: &'a ReaderRules,
    pub(super) state: &'a RolloutState,
    pub(super) stored_progress: WatchProgress,
    pub(super) canaries: Vec<Canary>,
    /// The value of the annotation that asks for a retry.
    pub(super) retry_annotation: Option<&'a String>,
}

/// A descendant that a running stage selects.
pub(super) enum Canary {
    /// No `ConfigNamespace` at or below this path has a rollout or a watch.
    Unmonitored(NamespacePath),
    Reported(InheritedReport),
}

pub(super) fn is_running(change: &RolloutChangeView) -> bool {
    matches!(
        change.state,
        RolloutChangeState::RollingOut | RolloutChangeState::Baking
    )
}

/// Lists each workload of `spec` once.
pub(super) fn workloads(spec: &ReaderRollout) -> Vec<WorkloadRef> {
    let mut names: Vec<WorkloadRef> = Vec::new();
    for name in spec.stages.iter().flat_map(|stage| &stage.workloads) {
        names.extend((!names.contains(name)).then(|| name.clone()));
    }
    names
}

fn source(change: &RolloutChangeView) -> Source<'_> {
    let id = change.request_id.as_ref().map(confman_api::ids::RequestId::as_str);
    Source {
        namespace: change.namespace.as_str(),
        request: change.request_name.as_deref().or(id),
        index: change.index,
        is_activation: change.is_activation,
    }
}

pub(super) fn plan(observed: &Observed<'_>, facts: &Facts) -> (WatchProgress, Actions) {
    let (mut progress, mut actions) = (observed.stored_progress.clone(), Actions::default());
    let view = &observed.state.view;
    let members = Members::new(observed, facts, &mut actions);
    if !actions.missing.pods.is_empty() {
        return (progress, actions);
    }
    let statuses = members
        .names()
        .map(|name| health::stored_or_new_status(&progress.workloads, name));
    progress.workloads = statuses.collect();
    let mut own = progress.rollout.take().unwrap_or_default();
    follow_nodes(observed, facts, &mut progress, &mut own);
    let is_failing = own.attempt > 0 && own.attempt == own.failed_attempt;
    let soak = match &view.attempt {
        Some(attempt) if !is_failing => monitor::monitor(&members, attempt, (&mut progress, &mut own), &mut actions),
        Some(_) => monitor::Soak::default(),
        None => {
            members.set_idle_status(&mut progress, &mut own);
            monitor::Soak::default()
        }
    };
    if own.attempt > 0 && own.attempt == own.failed_attempt {
        let cause = truncate(progress.failure.as_deref().unwrap_or_default(), MAX_MESSAGE_BYTES);
        actions.steps = vec![Step::Move(RolloutStep::Fail { cause })];
    } else if observed.state.starts_activation {
        actions.steps.insert(0, Step::Move(RolloutStep::Start));
    } else if observed.retry_annotation.is_some() && observed.retry_annotation != own.retry_annotation.as_ref() {
        actions.steps = vec![Step::Move(RolloutStep::Retry)];
    } else if observed.state.can_start && progress.pending_undos.is_empty() {
        start(&members, &mut own, &mut actions);
    }
    plan_undos(observed.state, &mut progress, &mut actions);
    progress.blocked = progress.blocked.take().or_else(|| own.refusal.clone());
    progress.rollout = Some(own);
    let blockers = watch_blockers(&progress);
    let blocked = (!blockers.is_empty()).then(|| truncate(&blockers.join("; "), MAX_MESSAGE_BYTES));
    if blocked.is_some() || !view.changes.is_empty() {
        actions.requeue_within(STALLED_POLL_INTERVAL);
    }
    let (ends_at, has_soaked) = (soak.ends_at, soak.is_over);
    let known = view
        .attempt
        .as_ref()
        .map_or((None, false), |it| (it.ends_at, it.has_soaked));
    if blocked != view.blocked || known != (ends_at, has_soaked) {
        let report = RolloutStep::Report {
            ends_at,
            has_soaked,
            blocked,
        };
        actions.steps.push(Step::Move(report));
    }
    (progress, actions)
}

/// Copies the nodes' state, and forgets what was observed in an earlier attempt or stage.
fn follow_nodes(observed: &Observed<'_>, facts: &Facts, progress: &mut WatchProgress, own: &mut ReaderProgress) {
    let (nodes, view) = (observed.state, &observed.state.view);
    let attempt = view.attempt.as_ref().map_or(0, |it| saturating_i64(it.id));
    let stage = view.attempt.as_ref().and_then(|it| it.stage.clone());
    if attempt != own.attempt {
        own.fetched.clear();
        progress.workloads.iter_mut().for_each(health::reset_pod_history);
    }
    if (attempt, &stage) != (own.attempt, &own.stage) {
        (progress.healthy_since, progress.checks, own.fetching_since) = (None, Vec::new(), None);
        progress.started_at = view
            .attempt
            .as_ref()
            .map(|it| pods::to_time(it.since).min(facts.now).to_string());
        progress.workloads.iter_mut().for_each(|it| it.ready_pods = None);
    }
    let revision = saturating_i64(view.revision);
    own.refusal.take_if(|_| revision != own.revision || !nodes.can_start);
    (own.revision, own.attempt, own.stage, own.message) = (revision, attempt, stage, None);
    let mut listed: Vec<_> = view.changes.iter().chain(&view.covered).collect();
    listed.sort_by_key(|change| change.index);
    let pending = listed.into_iter().map(|change| PendingChange {
        revision: saturating_i64(change.index),
        first_revision: saturating_i64(change.first_index.unwrap_or(change.index)),
        source: source(change).describe(view.namespace.as_str()),
        running: is_running(change),
        failed: change.state == RolloutChangeState::Failed,
        message: change.message.clone(),
    });
    let before = std::mem::replace(&mut own.changes, pending.collect());
    // A change returns when the one that replaced it is undone.
    progress
        .replaced
        .retain(|index| own.changes.iter().all(|change| change.revision != *index));
    let is_gone = |it: &&PendingChange| it.failed && !own.changes.iter().any(|now| now.revision == it.revision);
    progress
        .replaced
        .extend(before.iter().filter(is_gone).map(|it| it.revision));
    progress
        .replaced
        .drain(..progress.replaced.len().saturating_sub(MAX_CHANGES));
    progress.first_revision = saturating_i64(nodes.enabled_at);
    progress.revision = saturating_i64(nodes.content_revision.max(nodes.enabled_at));
    let unfinished = own.changes.iter().map(|it| it.first_revision - 1);
    progress.delivered_revision = unfinished.fold(progress.revision, i64::min);
    progress.blocked = None;
    let is_failing = attempt > 0 && attempt == own.failed_attempt;
    let is_held = |it: &PendingChange| it.failed && progress.failed.contains(&it.revision);
    if !is_failing && progress.pending_undos.is_empty() && !own.changes.iter().any(is_held) {
        (progress.failure, progress.change_blamed, progress.failed) = (None, false, Vec::new());
    }
}

/// Starts the queued changes, unless a check is still breached after a failure: it could not blame them then.
fn start(members: &Members<'_>, own: &mut ReaderProgress, actions: &mut Actions) {
    let since = parse_time(own.failed_at.as_ref()).map(|at| members.facts.now.duration_since(at));
    let is_recent = own.attempt == 0 && since.is_some_and(|since| since < MAX_COOL_DOWN);
    if is_recent && checks::is_baseline_failing(&members.checks(usize::MAX, None), members.facts, actions) {
        own.message = Some("waiting for the checks to recover from the last failure".to_owned());
        return;
    }
    actions.steps.insert(0, Step::Move(RolloutStep::Start));
}

fn plan_undos(state: &RolloutState, progress: &mut WatchProgress, actions: &mut Actions) {
    let find = |id: &String| state.undos.iter().find(|it| it.id.as_str() == id);
    progress.pending_undos.retain(|id| find(id).is_some());
    let undos = progress.pending_undos.iter().filter_map(find).map(|undo| Step::Undo {
        id: undo.id.clone(),
        digest: undo.digest,
        cause: progress.failure.clone().unwrap_or_default(),
    });
    actions.steps.extend(undos);
}
