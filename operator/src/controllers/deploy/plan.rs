//! Decides the next step of each deploy, without I/O.
//!
//! The module `config_map::deploys` of `operator/translate` defines a deploy's states. Siblings are `ConfigMap`s that
//! share a workload. `Store` is what the nodes know, and is `None` if they were not asked or do not answer.
//!
//! A pending deploy first waits for `GRACE_PERIOD`. If a new pod template arrives, Kubernetes rolls the edit out with
//! it. Otherwise the deploy is staged and gets a canary. It skips the canary if its rollout stays blocked, unless it
//! has failed before.
//!
//! `Deploys` is the state in the `ConfigMap`'s annotation, and `deploys.on(event)` changes only the planned copy of it.
//! Most events just report an observation, and do nothing unless it matters. `LetThrough` and `Finished` put the deploy
//! into the content, without and after a rollout. A pending deploy is in one of four phases: `Waiting` to be published,
//! `RollingOut` on the nodes, `Updating` while Kubernetes replaces pods for a new template, or `Undone`. It is baking
//! once it has passed its stages: the content has it, but a failure can still undo it.

use std::time::Duration;

use confman_api::deploy::DeployProgress;
use confman_api::digest::Digest;
use confman_translate::adoption;
use confman_translate::config_map::deploys::{Content, Deploy, Deploys, Event, Obstacle, Phase, Record};
use confman_translate::config_map::templates::{Progress, Users};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::observe::{Observed, ObservedMap, Store};
use crate::config_map::adopted::overwritten_at;

/// How long after a `ConfigMap` the workloads and other `ConfigMap`s of the same deploy usually arrive.
const GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(10);
/// By this time after new content, the rollout has begun its restart.
const RESTART_DELAY: SignedDuration = SignedDuration::from_secs(7);
/// A rollout usually starts by this time after a deploy. Noting a block earlier would cost each deploy two more writes.
const START_DELAY: SignedDuration = SignedDuration::from_secs(25);
const FAST_POLL_PERIOD: SignedDuration = SignedDuration::from_mins(2);
const FAST_POLL_INTERVAL: Duration = Duration::from_secs(2);
const BLOCK_POLL_INTERVAL: Duration = Duration::from_secs(5);
const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(15);

pub(crate) struct Planned {
    pub deploys: Deploys,
    /// Since when starting pods may have got other content than they should have.
    pub wrong_since: Option<Timestamp>,
    /// Why a deploy has reached the content without a canary.
    pub skipped_canary: Option<String>,
    pub request: Option<NodeRequest>,
    /// Identifies the pod templates of its workloads, and all of their files with the pending deploys.
    combination: Digest,
}

pub(crate) enum NodeRequest {
    /// Take the staged deploy with this ID back, for this reason.
    Withdraw(String, &'static str),
    /// Accept the deploys that are baking at this revision of the rollout.
    EndBake(u64),
    Record(Record),
    /// Publish the pending deploy for its rollout, while these files are temporary.
    Stage(Box<Deploy>, Content),
}

impl Planned {
    /// Workloads are polled. Changes of `ConfigMap`s and of the nodes' state trigger a reconcile.
    ///
    /// A new deploy or a restart is polled fast at first. An undone deploy needs no polling, and `None` means that
    /// nothing else does.
    pub(crate) fn requeue(&self, now: Timestamp) -> Option<Duration> {
        let pending = self.deploys.pending();
        let is_recent = |time: Timestamp| now.duration_since(time) < FAST_POLL_PERIOD;
        let is_new = pending.is_some_and(|pending| is_recent(pending.at));
        match pending.map(|pending| &pending.phase) {
            _ if self.deploys.is_blocked() => Some(BLOCK_POLL_INTERVAL),
            Some(Phase::Waiting(None) | Phase::Updating) if is_new => Some(FAST_POLL_INTERVAL),
            Some(Phase::Waiting(_) | Phase::Updating | Phase::RollingOut) => Some(SLOW_POLL_INTERVAL),
            None if self.deploys.restarting_since().is_some_and(is_recent) => Some(FAST_POLL_INTERVAL),
            None if self.deploys.restarting_since().is_some() => Some(SLOW_POLL_INTERVAL),
            Some(Phase::Undone(_)) | None => self.deploys.has_unrecorded().then_some(SLOW_POLL_INTERVAL),
        }
    }

    fn skip_canary(&mut self, deploy: Deploy, cause: &str) {
        self.deploys.on(Event::LetThrough(deploy));
        self.skipped_canary = Some(cause.to_owned());
    }
}

/// Returns one plan for each of `observed.maps`, in the same order.
///
/// Siblings depend on each other, so there are three passes, and each sees the results of the one before. The first
/// follows each `ConfigMap`'s own content and rollout, the second its workloads, and the third chooses the request to
/// the nodes.
pub(crate) fn plan(observed: &Observed) -> Vec<Planned> {
    let now = observed.now;
    let mut plans: Vec<_> = observed.maps.iter().map(|map| follow(observed, map)).collect();
    // Each identifies the permanent values of one `ConfigMap` with its pending deploy.
    let wanted: Vec<_> = plans.iter_mut().map(|it| it.deploys.wanted_digest()).collect();
    let followed = snapshot(&plans);
    for ((found, planned), own) in observed.maps.iter().zip(&mut plans).zip(&wanted) {
        let name = found.map.name_any();
        let users = Users::of(&name, &observed.users);
        let files = (own, of_siblings(observed, found, &wanted));
        planned.combination = Digest::of_canonical(&(users.template_digests(), files));
        // A canary tests one combination of templates and files. If that has changed, a staged or failed deploy waits
        // for another canary.
        planned.deploys.on(Event::CombinationSeen(planned.combination, now));
        join_siblings(planned, &of_siblings(observed, found, &followed), now);
        follow_workloads(planned, &users, now);
        if observed.is_below_floor {
            planned.deploys.on(Event::BlockSeen(None, now));
        } else {
            follow_block(planned, found.store.as_ref(), &users, now);
        }
    }
    let all = snapshot(&plans);
    for (found, planned) in observed.maps.iter().zip(&mut plans) {
        let siblings = of_siblings(observed, found, &all);
        follow_siblings(planned, &siblings);
        // This plan has begun a restart, which is dated from its deploy. `RESTART_DELAY` must count from now instead.
        if planned.deploys.restarting_since() > found.deploys.restarting_since() {
            planned.deploys.on(Event::RestartBegun(now));
        }
        if let Some(store) = &found.store {
            planned.request = next_request(&mut planned.deploys, store, &siblings, now);
            // A deploy that is staged now tests this combination.
            planned.deploys.on(Event::CombinationSeen(planned.combination, now));
        }
    }
    plans
}

fn snapshot(plans: &[Planned]) -> Vec<Deploys> {
    plans.iter().map(|planned| planned.deploys.clone()).collect()
}

/// `items` has one for each `ConfigMap`. Returns those of the others that share a workload with `found`.
fn of_siblings<'a, T>(observed: &Observed, found: &ObservedMap, items: &'a [T]) -> Vec<&'a T> {
    let is_sibling =
        |other: &ObservedMap| other.map.name_any() != found.map.name_any() && share_workload(observed, found, other);
    let siblings = observed.maps.iter().zip(items).filter(|(other, _)| is_sibling(other));
    siblings.map(|(_, item)| item).collect()
}

/// Makes a staged or undone deploy wait for another canary if a sibling has just got a new one. The edits of one
/// workload share their canary, since each may need the other.
fn join_siblings(planned: &mut Planned, siblings: &[&Deploys], now: Timestamp) {
    let waiting = siblings.iter().filter_map(|sibling| find_waiting(sibling));
    for sibling in waiting.filter(|sibling| is_in_grace_period(sibling, now)) {
        // A sibling that has failed before is only being tried again, so no deployer has just written it.
        let is_deployed = !sibling.has_failed;
        planned.deploys.on(Event::SiblingWaits { is_deployed, now });
    }
}

fn share_workload(observed: &Observed, one: &ObservedMap, other: &ObservedMap) -> bool {
    let names = [one.map.name_any(), other.map.name_any()];
    observed
        .users
        .iter()
        .any(|user| names.iter().all(|name| user.config_maps.contains(name)))
}

/// Brings the deploys of one `ConfigMap` up to date with its content and its rollout.
fn follow(observed: &Observed, found: &ObservedMap) -> Planned {
    let (name, now) = (found.map.name_any(), observed.now);
    let users = Users::of(&name, &observed.users);
    let mut planned = Planned {
        deploys: found.deploys.clone(),
        wrong_since: None,
        skipped_canary: None,
        request: None,
        combination: Digest::ZERO,
    };
    let standing = &found.standing;
    planned.deploys.on(Event::AcceptanceSet(standing.accepts_deploys));
    // A missed rollback of a pending deploy leaves the content as it is, so it shows only in the deployer's metadata.
    let deployer = found.deploys.find_missed_deployer(&found.map.metadata);
    if standing.accepts_deploys && (standing.is_overwritten || deployer.is_some()) {
        let writer = deployer.unwrap_or_else(|| last_writer(&found.map));
        merge_missed_update(&mut planned, found, writer, &users, now);
    }
    // This ends the pending deploy if the content has it by now, as after its last stage.
    planned.deploys.on(Event::ContentChanged);
    if let Some(store) = &found.store {
        let is_updating = users.workloads.iter().any(|workload| workload.replicas().is_updating());
        let since = planned.deploys.restarting_since();
        // A restart for a deploy that no rollout delivers ends once no workload is updating, or the rollout is blocked.
        // In the first seconds, it may just not have begun.
        let is_over = !is_updating || store.rollout.block.is_some();
        if is_over && since.is_some_and(|since| now.duration_since(since) > RESTART_DELAY) {
            planned.deploys.on(Event::PodsRestarted);
        }
        planned.deploys.on(Event::RolloutReported(&store.progress));
        // If the deploy's files also have temporary values, the stages test both together. This event applies such a
        // deploy once all pods get it, and stages a deploy again if a temporary value of its files begins or ends.
        if let Some(for_all) = store.permanent.first() {
            let temporary = &store.temporary;
            planned.deploys.on(Event::ViewsSeen {
                for_all,
                temporary,
                now,
            });
        }
    }
    planned
}

/// Takes content that admission has not seen for a deploy, and brings back the hotfixes and kill switches that it overwrote.
fn merge_missed_update(planned: &mut Planned, found: &ObservedMap, writer: &str, users: &Users<'_>, now: Timestamp) {
    let (map, deploys) = (&found.map, &mut planned.deploys);
    let backup = found.backup.original(&map.name_any());
    deploys.on(Event::Overwritten {
        backup: backup.as_ref(),
        published: found.store.as_ref().and_then(|store| store.permanent.first()),
    });
    let update = deploys.read_update(map, writer);
    // A repeat of the newest manifest is no new deploy, and a pending one stays pending. The exception is a pending
    // deploy whose workloads have a new template, since those pods may need the edit.
    let needs_content = deploys
        .pending()
        .is_some_and(|pending| users.progress(pending) != Progress::NoNewTemplate);
    if !update.is_repeat || needs_content {
        let (deploy, _) = deploys.prepare(&update, None, now);
        planned.skip_canary(deploy, "it was created anew, or admission was down");
    }
    if found.standing.is_paused {
        planned.deploys.on(Event::Edited(map));
    }
    let mut merged = ConfigMap::default();
    planned.deploys.fill(&mut merged);
    planned.wrong_since = (adoption::entries(&merged) != adoption::entries(map)).then(|| overwritten_at(map));
}

/// Names the field manager that has last written the content.
fn last_writer(map: &ConfigMap) -> &str {
    let writers = map
        .managed_fields()
        .iter()
        .filter(|entry| entry.fields_v1.iter().any(|fields| fields.0["f:data"].is_object()));
    let last = writers.max_by_key(|entry| entry.time.as_ref().map(|time| time.0));
    last.and_then(|entry| entry.manager.as_deref()).unwrap_or_default()
}

/// Updates the pending deploy from the pod templates of its workloads.
///
/// The deploy is applied once no pod needs the old content, or at once if admission has missed a pod of a new template.
/// After the grace period, a rollback to the previous manifest also passes without a canary, unless it would restart
/// pod templates that never ran on that content.
fn follow_workloads(planned: &mut Planned, users: &Users<'_>, now: Timestamp) {
    let Some(pending) = planned.deploys.pending().cloned() else {
        return;
    };
    let event = match users.progress(&pending) {
        Progress::Finished => Event::Finished(pending),
        Progress::Missed => {
            planned.wrong_since = Some(pending.at);
            return planned.skip_canary(pending, "admission has missed a pod of its new template");
        }
        Progress::Updating => Event::NewTemplate,
        Progress::NoNewTemplate if pending.phase == Phase::Updating => Event::TemplateRolledBack(now),
        Progress::NoNewTemplate => Event::OldPodsSeen(users.old_templates(&pending)),
    };
    planned.deploys.on(event);
    let due = find_due(&planned.deploys, now);
    if let Some(rollback) = due.filter(|due| planned.deploys.is_safe_rollback(due)).cloned() {
        planned.deploys.on(Event::LetThrough(rollback));
    }
}

/// Lets an edit pass once its rollout has been blocked for too long.
///
/// The limit is two minutes. A deploy that has failed before is undone again instead, and one that is baking stays for
/// good. A canary that is scheduled but not ready counts as no block, since the edit may be what breaks it.
fn follow_block(planned: &mut Planned, store: Option<&Store>, users: &Users<'_>, now: Timestamp) {
    let pending = find_awaiting_rollout(&planned.deploys, now).cloned();
    let needs_rollout = pending.is_some() || planned.deploys.is_baking();
    let cause = find_block(store, pending.as_ref(), now).filter(|_| needs_rollout && !users.has_unready_canary());
    planned.deploys.on(Event::BlockSeen(cause, now));
    let Some(cause) = planned.deploys.find_lasting_block(now) else {
        return;
    };
    match pending {
        Some(pending) if pending.has_failed => planned.deploys.on(Event::RetryBlocked(cause)),
        Some(pending) => planned.skip_canary(pending, &format!("it was blocked for two minutes: {cause}")),
        None => planned.deploys.on(Event::BakeSkipped),
    }
}

/// Returns why no stage or bake is making progress. A slow canary and a stage that waits for a reviewer are progress.
fn find_block(store: Option<&Store>, pending: Option<&Deploy>, now: Timestamp) -> Option<String> {
    let Some(Store { rollout, .. }) = store else {
        return Some("the nodes do not answer".to_owned());
    };
    if rollout.is_running || rollout.block.is_some() {
        return rollout.block.clone();
    }
    match pending.map(|pending| &pending.phase) {
        Some(Phase::Waiting(Some(Obstacle::Temporary(cause)))) => Some(cause.clone()),
        // It has not been sent to the nodes yet, so no rollout could have started.
        Some(Phase::Waiting(None)) => None,
        Some(_) if pending.is_some_and(|pending| now.duration_since(pending.at) < START_DELAY) => None,
        Some(_) | None => Some("its rollout has not started".to_owned()),
    }
}

fn is_in_grace_period(deploy: &Deploy, now: Timestamp) -> bool {
    now.duration_since(deploy.at).abs() < GRACE_PERIOD
}

fn find_waiting(deploys: &Deploys) -> Option<&Deploy> {
    deploys
        .pending()
        .filter(|pending| matches!(pending.phase, Phase::Waiting(_)))
}

/// Returns the pending deploy if it has turned out to change only the `ConfigMap`, and is not published.
fn find_due(deploys: &Deploys, now: Timestamp) -> Option<&Deploy> {
    find_waiting(deploys).filter(|pending| !is_in_grace_period(pending, now))
}

/// Returns the pending deploy if nothing but a rollout stands between it and the pods.
fn find_awaiting_rollout(deploys: &Deploys, now: Timestamp) -> Option<&Deploy> {
    deploys.pending().filter(|pending| match pending.phase {
        Phase::Waiting(Some(Obstacle::Refusal(_))) | Phase::Updating | Phase::Undone(_) => false,
        Phase::Waiting(_) | Phase::RollingOut => !is_in_grace_period(pending, now),
    })
}

/// Lets a waiting deploy skip its canary if a deployer has changed a sibling at once within the grace period.
///
/// The two then count as one release, whose `ConfigMap`s may depend on each other. A deploy that has failed keeps
/// waiting.
fn follow_siblings(planned: &mut Planned, siblings: &[&Deploys]) {
    let mut applied = siblings.iter().filter_map(|sibling| sibling.applied());
    if let Some(waiting) = find_waiting(&planned.deploys).cloned()
        && !waiting.has_failed
        && applied.any(|applied| !applied.is_by_hand && is_in_grace_period(&waiting, applied.at))
    {
        planned.skip_canary(waiting, "another ConfigMap of the same deploy has changed at once");
    }
}

/// Chooses at most one request to the nodes.
///
/// In order of priority, it ends a healthy bake that a newer deploy waits for, withdraws a staged deploy that is no
/// longer wanted, records the unrecorded deploys, or stages the pending one.
fn next_request(deploys: &mut Deploys, store: &Store, siblings: &[&Deploys], now: Timestamp) -> Option<NodeRequest> {
    let has_newer = find_awaiting_rollout(deploys, now).is_some();
    if let Some(revision) = store.rollout.endable_bake.filter(|_| has_newer) {
        return Some(NodeRequest::EndBake(revision));
    }
    // A bake that has yet to prove healthy is taken back, so that an undo of the newer deploy has good content to return to.
    let ends_bake = has_newer && store.progress == DeployProgress::RollingOut;
    // Also withdraw a staged deploy that is neither baking nor the pending one any more.
    if let Some(id) = deploys.staged_id()
        && (ends_bake || !deploys.is_baking())
        && !deploys.is_pending_staged()
    {
        let cause = match deploys.pending() {
            Some(_) => "a newer deploy or pod template replaces its canary",
            None => "it is in effect without this rollout, or its writer has taken it back",
        };
        return Some(NodeRequest::Withdraw(id.to_owned(), cause));
    }
    // `record` is what the published values lack of the unrecorded deploys. If they lack nothing, those are recorded.
    let record = store
        .permanent
        .iter()
        .find_map(|files| deploys.record_for(files.clone()));
    if record.is_none() {
        deploys.on(Event::Recorded);
    }
    // An unrecorded deploy that the nodes do not take must not hold up one of other files.
    let is_record_first = record.is_some() && !deploys.is_record_delayed();
    let staging = if is_record_first {
        None
    } else {
        plan_staging(deploys, store, siblings, now)
    };
    staging.or(record.map(NodeRequest::Record))
}

/// Stages the pending deploy once its own grace period and those of its siblings are over.
///
/// It waits for an earlier deploy that is baking, and for an unrecorded one that has changed the same files.
fn plan_staging(deploys: &mut Deploys, store: &Store, siblings: &[&Deploys], now: Timestamp) -> Option<NodeRequest> {
    let due = find_due(deploys, now)?.clone();
    let waiting: Vec<_> = siblings.iter().filter_map(|sibling| find_waiting(sibling)).collect();
    if waiting.iter().any(|sibling| is_in_grace_period(sibling, now)) {
        return None;
    }
    // Siblings are published in one pass, so that they share their canary.
    let awaits_siblings = !waiting.is_empty() && store.is_busy;
    if awaits_siblings || deploys.is_baking() || deploys.awaits_record(&due, &store.temporary) {
        let obstacle = Obstacle::Temporary("an earlier change must finish first".to_owned());
        deploys.on(Event::Delayed(obstacle));
        return None;
    }
    deploys.on(Event::Staged(&store.temporary));
    Some(NodeRequest::Stage(Box::new(due), store.temporary.clone()))
}
