//! Decides the next step of each deploy, without I/O.

use std::time::Duration;

use confman_translate::adoption;
use confman_translate::config_map::deploys::{Deploy, Deploys, Event, Obstacle, Phase, Record};
use confman_translate::config_map::templates::{Progress, Users};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::observe::{Observed, ObservedMap, Store};
use crate::config_map::adopted::overwritten_at;

/// How long after a `ConfigMap` the workloads and other `ConfigMap`s of the same deploy usually arrive.
const GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(10);
/// How long a new deploy waits for nodes that do not answer.
const MAX_WAIT_FOR_NODES: SignedDuration = SignedDuration::from_secs(30);
/// By this time after a rollback, its grace period is over and the rollout has begun its restart.
const RESTART_DELAY: SignedDuration = SignedDuration::from_secs(17);
const FAST_POLL_PERIOD: SignedDuration = SignedDuration::from_mins(2);
const FAST_POLL_INTERVAL: Duration = Duration::from_secs(2);
const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(15);

pub(crate) struct Planned {
    pub deploys: Deploys,
    /// Since when starting pods may have got other content than they should have.
    pub wrong_since: Option<Timestamp>,
    /// Why a deploy has reached the content without a canary.
    pub skipped_canary: Option<&'static str>,
    pub request: Option<NodeRequest>,
}

pub(crate) enum NodeRequest {
    /// Take the staged deploy back.
    Withdraw(String),
    Record(Record),
    /// Publish the pending deploy for its rollout.
    Stage(Box<Deploy>),
}

impl Planned {
    /// Workloads are polled. Changes of `ConfigMap`s and of the nodes' state trigger a reconcile.
    pub(crate) fn requeue(&self, now: Timestamp) -> Option<Duration> {
        let pending = self.deploys.pending();
        let is_recent = pending.is_some_and(|pending| now.duration_since(pending.at) < FAST_POLL_PERIOD);
        match pending.map(|pending| &pending.phase) {
            Some(Phase::Waiting(None) | Phase::Updating) if is_recent => Some(FAST_POLL_INTERVAL),
            Some(Phase::Waiting(_) | Phase::Updating | Phase::RollingOut) => Some(SLOW_POLL_INTERVAL),
            None if self.deploys.restarting_since().is_some() => Some(SLOW_POLL_INTERVAL),
            Some(Phase::Undone(_)) | None => self.deploys.has_unrecorded().then_some(SLOW_POLL_INTERVAL),
        }
    }

    fn skip_canary(&mut self, deploy: Deploy, cause: &'static str) {
        self.deploys.on(Event::LetThrough(deploy));
        self.skipped_canary = Some(cause);
    }
}

pub(crate) fn plan(observed: &Observed) -> Vec<Planned> {
    let mut plans: Vec<_> = observed.maps.iter().map(|map| follow(observed, map)).collect();
    let all: Vec<_> = plans.iter().map(|planned| planned.deploys.clone()).collect();
    for (found, planned) in observed.maps.iter().zip(&mut plans) {
        let is_sibling = |other: &ObservedMap| {
            other.map.name_any() != found.map.name_any() && share_workload(observed, found, other)
        };
        let siblings = observed.maps.iter().zip(&all).filter(|(other, _)| is_sibling(other));
        let siblings: Vec<_> = siblings.map(|(_, deploys)| deploys).collect();
        follow_siblings(planned, &siblings);
        if let Some(store) = &found.store {
            planned.request = next_request(&mut planned.deploys, store, &siblings, observed.now);
        }
    }
    plans
}

fn share_workload(observed: &Observed, one: &ObservedMap, other: &ObservedMap) -> bool {
    let names = [one.map.name_any(), other.map.name_any()];
    observed
        .users
        .iter()
        .any(|user| names.iter().all(|name| user.config_maps.contains(name)))
}

/// Brings the deploys of one `ConfigMap` up to date with its content, its rollout and its workloads.
fn follow(observed: &Observed, found: &ObservedMap) -> Planned {
    let name = found.map.name_any();
    let users = Users::of(&name, &observed.users);
    let mut planned = Planned {
        deploys: found.deploys.clone(),
        wrong_since: None,
        skipped_canary: None,
        request: None,
    };
    let standing = &found.standing;
    planned.deploys.on(Event::AcceptanceSet(standing.accepts_deploys));
    if standing.accepts_deploys && (standing.is_overwritten || found.deploys.has_missed_deploy(&found.map.metadata)) {
        merge_missed_update(&mut planned, found, &users, observed.now);
    }
    planned.deploys.on(Event::ContentChanged);
    if let Some(store) = &found.store {
        planned.deploys.on(Event::RolloutReported(&store.progress));
        let is_updating = users.workloads.iter().any(|workload| workload.replicas().is_updating());
        let since = planned.deploys.restarting_since();
        if !is_updating && since.is_some_and(|since| observed.now.duration_since(since) > RESTART_DELAY) {
            planned.deploys.on(Event::PodsRestarted);
        }
    }
    follow_workloads(&mut planned, &users, observed.now);
    if let Some(due) = find_due(&planned.deploys, observed.now).cloned() {
        if planned.deploys.is_safe_rollback(&due) {
            planned.deploys.on(Event::LetThrough(due));
        } else if let Some(cause) =
            find_reason_to_skip_canary(&planned.deploys, &due, found.store.as_ref(), observed.now)
        {
            planned.skip_canary(due, cause);
        }
    }
    planned
}

/// Takes content that admission has not seen for a deploy, and brings back the hotfixes and kill switches that it overwrote.
fn merge_missed_update(planned: &mut Planned, found: &ObservedMap, users: &Users<'_>, now: Timestamp) {
    let (map, deploys) = (&found.map, &mut planned.deploys);
    let backup = found.backup.original(&map.name_any());
    deploys.on(Event::Overwritten {
        backup: backup.as_ref(),
        published: found.store.as_ref().and_then(|store| store.permanent.first()),
    });
    let update = deploys.read_update(map, last_writer(map));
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
        Progress::NoNewTemplate if pending.phase != Phase::Updating => {
            Event::OldPodsSeen(users.with_revisions(pending.templates, &pending.copy_id))
        }
        Progress::NoNewTemplate if is_in_grace_period(&pending, now) => Event::NewTemplateWasEarlier,
        Progress::NoNewTemplate => Event::TemplateRolledBack,
    };
    planned.deploys.on(event);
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

fn find_reason_to_skip_canary(
    deploys: &Deploys,
    due: &Deploy,
    store: Option<&Store>,
    now: Timestamp,
) -> Option<&'static str> {
    let is_untried = due.phase == Phase::Waiting(None);
    match store {
        _ if deploys.cannot_be_staged(due) => Some("a temporary value or a refused deploy is in the same file"),
        _ if deploys.is_rollback(due) && !is_untried => Some("a rollback does not wait"),
        None if is_untried && now.duration_since(due.at) > MAX_WAIT_FOR_NODES => Some("the nodes do not answer"),
        Some(store) if store.is_blocked && deploys.is_baking() => Some("the bake of the deploy before it is blocked"),
        Some(_) | None => None,
    }
}

/// The `ConfigMap`s of one deploy may depend on each other, so none stays behind.
fn follow_siblings(planned: &mut Planned, siblings: &[&Deploys]) {
    let mut applied = siblings.iter().filter_map(|sibling| sibling.applied());
    if let Some(waiting) = find_waiting(&planned.deploys).cloned()
        && applied.any(|applied| is_in_grace_period(&waiting, applied.at))
    {
        planned.skip_canary(waiting, "another ConfigMap of the same deploy has changed at once");
    }
}

fn next_request(deploys: &mut Deploys, store: &Store, siblings: &[&Deploys], now: Timestamp) -> Option<NodeRequest> {
    if let Some(id) = deploys.staged_id()
        && !deploys.is_baking()
        && !deploys.is_pending_staged()
    {
        return Some(NodeRequest::Withdraw(id.to_owned()));
    }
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

fn plan_staging(deploys: &mut Deploys, store: &Store, siblings: &[&Deploys], now: Timestamp) -> Option<NodeRequest> {
    let due = find_due(deploys, now)?.clone();
    let waiting: Vec<_> = siblings.iter().filter_map(|sibling| find_waiting(sibling)).collect();
    if waiting.iter().any(|sibling| is_in_grace_period(sibling, now)) {
        return None;
    }
    // Siblings are published in one pass, so that they share their canary.
    let awaits_siblings = !waiting.is_empty() && store.is_busy;
    if awaits_siblings || deploys.is_baking() || deploys.overlaps_unrecorded(&due) {
        let obstacle = Obstacle::Temporary("an earlier change must finish first".to_owned());
        deploys.on(Event::Delayed(obstacle));
        return None;
    }
    deploys.on(Event::Staged);
    Some(NodeRequest::Stage(Box::new(due)))
}
