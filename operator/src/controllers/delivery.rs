//! The `Delivered` condition and `status.delivery`, derived from the `status.rollouts` of a `ConfigNamespace`.
//!
//! They cover that namespace's own rollouts. Namespaces that inherit a change report it in their own status.

use confman_api::client::CourierClient;
use confman_api::internal::{PublishRequestView, RequestState, StepKind};
use confman_crds::{
    ConfigNamespace, ConfigSet, ConfigSetStatus, DELIVERED, Delivery, DeliveryState as State, PublishRequest,
    PublishRequestStatus, RolloutStatus, StageStatus, WorkloadStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use crate::error::Error;
use crate::runtime::conditions::{self, Wanted, is_final_delivery};
use crate::runtime::context::Context;

/// What is said of a change that left the content of every rollout as it was.
const UNPROJECTED: &str =
    "no projected value changed, so nothing was restarted. Sensitive and unrenderable keys are not projected";

/// How a rollout stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Every stage has passed.
    Complete,
    Running,
    /// A workload needs a person.
    Blocked,
    Failed,
}

/// Whether `stage` has passed with the content of `rollout`.
pub(crate) fn has_passed(rollout: &RolloutStatus, stage: &StageStatus) -> bool {
    stage.digest == rollout.digest && stage.restart.is_none()
}

/// How `rollout` stands.
pub(crate) fn phase(rollout: &RolloutStatus) -> Phase {
    let is_blocked = |stage: &StageStatus| stage.workloads.iter().any(|found| found.state == State::Waiting);
    let mut open = rollout.stages.iter().filter(|stage| !has_passed(rollout, stage));
    match open.next() {
        None if rollout.stages.iter().any(is_blocked) => Phase::Blocked,
        None => Phase::Complete,
        Some(stage) if stage.digest != rollout.digest => Phase::Running,
        Some(stage) if stage.failure.is_some() => Phase::Failed,
        Some(stage) if is_blocked(stage) => Phase::Blocked,
        Some(_) => Phase::Running,
    }
}

/// How far a change has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    pub(crate) condition: Wanted,
    pub(crate) workloads: Vec<Delivery>,
}

impl Report {
    fn not_delivered(reason: &str, message: impl Into<String>) -> Self {
        Self {
            condition: Wanted::new(DELIVERED, "False", reason, message),
            workloads: Vec::new(),
        }
    }

    fn is_final(&self) -> bool {
        is_final_delivery(&self.condition.reason)
    }

    /// The report that a status holds.
    fn stored(conditions: &[Condition], workloads: &[Delivery]) -> Option<Self> {
        let found = conditions.iter().find(|found| found.type_ == DELIVERED)?;
        let status = if found.status == "True" { "True" } else { "False" };
        Some(Self {
            condition: Wanted::new(DELIVERED, status, &found.reason, &found.message),
            workloads: workloads.to_vec(),
        })
    }

    /// Its condition as it follows the `old` ones, and `status.delivery`.
    fn shown(self, old: &[Condition], generation: Option<i64>) -> (Vec<Condition>, Vec<Delivery>) {
        let condition = conditions::merge(old, &[self.condition], generation, &conditions::now());
        (condition, self.workloads)
    }
}

/// Adds the delivery of `request` to `status`, which is the next one of `object`.
pub(crate) async fn add_to_request(
    status: &mut PublishRequestStatus,
    (object, request): (&PublishRequest, Option<&PublishRequestView>),
    courier: Option<&CourierClient>,
    context: &Context,
) -> Result<(), Error> {
    let Some((request, courier)) = request.filter(|it| it.state == RequestState::Published).zip(courier) else {
        return Ok(());
    };
    let namespace = read(
        &object.namespace().unwrap_or_default(),
        &object.spec.namespace_ref.name,
        context,
    )
    .await?;
    let old = object.status.as_ref().map_or(&[][..], |old| &old.conditions);
    let stored = Report::stored(old, &status.delivery);
    let report = if let Some(undone) = &request.undone {
        let why = undone
            .comment
            .as_ref()
            .map(|why| format!(": {why}"))
            .unwrap_or_default();
        let has_rollouts = namespace.is_some() || stored.is_some();
        has_rollouts.then(|| Report::not_delivered("Undone", format!("undone by {}{why}", undone.by)))
    } else {
        let is_unchanged = status.conditions.iter().any(|found| found.reason == "AlreadyPublished");
        let revision = revision_of((request, is_unchanged), namespace.as_ref(), courier).await?;
        of_revision(revision, namespace.as_ref(), stored)
    };
    let shown = report.map(|report| report.shown(old, status.observed_generation));
    let (condition, delivery) = shown.unwrap_or_default();
    status.conditions.extend(condition);
    status.delivery = delivery;
    Ok(())
}

/// Adds the delivery of the last edit of `set` to `status`, which is its next one. That is its `request`'s, if that has published
/// it. Values that are live without one are delivered when the namespace's are.
pub(crate) async fn add_to_set(
    status: &mut ConfigSetStatus,
    (set, request): (&ConfigSet, Option<&PublishRequest>),
    context: &Context,
) -> Result<(), Error> {
    let old = set.status.as_ref().map_or(&[][..], |old| &old.conditions);
    let stored = set.status.as_ref().and_then(|old| kept(old, status));
    let published = request.and_then(|request| request.status.as_ref());
    let report = match published.filter(|of| of.state.as_deref() == Some("Published")) {
        Some(published) => Report::stored(&published.conditions, &published.delivery),
        None if stored.is_some() || !conditions::is_true(&status.conditions, "Ready") => stored,
        None => {
            let namespace = read(
                &set.namespace().unwrap_or_default(),
                &set.spec.namespace_ref.name,
                context,
            )
            .await?;
            namespace.and_then(|found| of_rollouts(&found.status?.rollouts))
        }
    };
    let shown = report.map(|report| report.shown(old, status.observed_generation));
    let (condition, delivery) = shown.unwrap_or_default();
    status.conditions.extend(condition);
    status.delivery = delivery;
    Ok(())
}

/// The final report in the `old` status of a `ConfigSet`, if the `next` one is about the same edit.
fn kept(old: &ConfigSetStatus, next: &ConfigSetStatus) -> Option<Report> {
    // An edit that waits or is refused has no request of its own yet.
    let is_same_edit = old.request == next.request && old.observed_generation == next.observed_generation;
    Report::stored(&old.conditions, &old.delivery).filter(|stored| is_same_edit && stored.is_final())
}

/// Whether `namespace` has rollouts in effect.
fn has_rollouts(namespace: &ConfigNamespace) -> bool {
    namespace.status.as_ref().is_some_and(|status| {
        !status.rollouts.is_empty() || status.projections.iter().any(|found| found.rollout.is_some())
    })
}

/// The `ConfigNamespace` `name` if it has rollouts. It is read anew: the cache may be behind the watch that asks for this.
async fn read(namespace: &str, name: &str, context: &Context) -> Result<Option<ConfigNamespace>, Error> {
    let seen = context.known.namespaces.get(&ObjectRef::new(name).within(namespace));
    if seen.is_some_and(|seen| !has_rollouts(&seen) && seen.spec.projections.iter().all(|it| it.rollout.is_none())) {
        return Ok(None);
    }
    let found = context.api::<ConfigNamespace>(namespace).get_opt(name).await;
    let found = found.map_err(Error::kubernetes("read the ConfigNamespace"))?;
    Ok(found.filter(has_rollouts))
}

/// How far the newest content of `rollouts` has come; none without any.
pub(crate) fn of_rollouts(rollouts: &[RolloutStatus]) -> Option<Report> {
    (!rollouts.is_empty()).then(|| report(rollouts, None))
}

/// The log index at which the values of `request` were published, or a later one that rollouts reach. They never reach the
/// index of a request that changed nothing.
async fn revision_of(
    (request, is_unchanged): (&PublishRequestView, bool),
    namespace: Option<&ConfigNamespace>,
    courier: &CourierClient,
) -> Result<i64, Error> {
    let published = request.steps.iter().find(|step| step.kind == StepKind::Published);
    let mut index = published.map_or(0, |step| step.position.index);
    let rollouts = namespace
        .iter()
        .flat_map(|found| &found.status)
        .flat_map(|status| &status.rollouts);
    let reached = rollouts.map(|rollout| rollout.revision.unsigned_abs()).min();
    if let Some(reached) = reached.filter(|reached| is_unchanged && *reached < index) {
        let newer = courier.publications(&request.namespace, false, reached, index).await;
        let newer = newer.map_err(Error::node("list what was published"))?;
        index = newer.last().map_or(reached, |last| last.index);
    }
    Ok(i64::try_from(index).unwrap_or(i64::MAX))
}

/// How far the change at `revision` has come, given what its status says so far. None unless `namespace` had rollouts by then.
fn of_revision(revision: i64, namespace: Option<&ConfigNamespace>, stored: Option<Report>) -> Option<Report> {
    // Later rollouts are not about this change.
    if stored.as_ref().is_some_and(Report::is_final) {
        return stored;
    }
    let (name, status) = namespace.and_then(|found| Some((found.name_any(), found.status.as_ref()?)))?;
    let rollouts = &status.rollouts;
    if stored.is_none() && !rollouts.is_empty() && rollouts.iter().all(|found| revision <= found.first_revision) {
        return None;
    }
    let mut report = if rollouts.is_empty() {
        Report::not_delivered("Queued", "the rollout has not begun")
    } else {
        report(rollouts, Some(revision))
    };
    // Other trouble is in the status of the rollout that it stops.
    let is_stopped = |found: &&Condition| {
        found.type_ == "Projected" && found.status == "False" && (rollouts.is_empty() || found.reason == "Forbidden")
    };
    if let Some(stopped) = status.conditions.iter().find(is_stopped)
        && ["Queued", "RollingOut", "Soaking"].contains(&report.condition.reason.as_str())
    {
        let message = format!("ConfigNamespace {name}: {}", stopped.message);
        report.condition = Wanted::new(DELIVERED, "False", "RolloutBlocked", message);
    }
    Some(report)
}

/// How far the change at `revision` has come; without one, the newest content of each rollout.
fn report(rollouts: &[RolloutStatus], revision: Option<i64>) -> Report {
    let (mut workloads, mut failures, mut is_queued) = (Vec::new(), Vec::new(), false);
    let is_among = |indexes: &[i64]| revision.is_some_and(|revision| indexes.contains(&revision));
    if rollouts.iter().any(|rollout| is_among(&rollout.replaced)) {
        return Report::not_delivered(
            "Replaced",
            "a later publish replaced it before it had passed every stage",
        );
    }
    let mut blocked = None;
    for rollout in rollouts {
        let is_through = revision.is_some_and(|at| rollout.stages.iter().all(|stage| at <= stage.delivered_revision));
        if is_through && is_among(&rollout.unprojected) {
            continue;
        }
        blocked = blocked.or(rollout.blocked.clone().filter(|_| !is_through));
        let revision = revision.unwrap_or(rollout.revision);
        is_queued |= rollout.revision < revision;
        for stage in &rollout.stages {
            let has_it = stage.delivered_revision < revision && revision <= stage.revision;
            failures.extend(stage.failure.clone().filter(|_| has_it));
            let all = stage.workloads.iter();
            workloads.extend(all.map(|workload| delivery(rollout, stage, workload, revision)));
        }
    }
    let named = |is_so: &dyn Fn(&Delivery) -> bool| {
        let name = |found: &Delivery| {
            let (kind, name, updated, desired) = (found.kind, &found.name, found.updated, found.desired);
            let why = found.message.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            format!("{kind:?} {name} ({updated}/{desired}){why}")
        };
        let names: Vec<_> = workloads.iter().filter(|found| is_so(found)).map(name).collect();
        Some(names.join("; ")).filter(|names| !names.is_empty())
    };
    let in_state = |state| named(&|found| found.state == state);
    let stopped = if !failures.is_empty() {
        Some(("RolloutFailed", failures.join("; ")))
    } else if let Some(why) = named(&|found| found.state == State::Waiting && found.message.is_some()).or(blocked) {
        Some(("RolloutBlocked", why))
    } else if let Some(names) = in_state(State::RollingOut) {
        Some(("RollingOut", format!("restarting {names}")))
    } else if let Some(names) = in_state(State::Soaking) {
        Some(("Soaking", format!("soaking in {names}")))
    } else if is_queued || in_state(State::Waiting).is_some() {
        Some(("Queued", "waiting for its turn".to_owned()))
    } else {
        None
    };
    let running = in_state(State::Delivered).map(|names| format!("delivered to {names}"));
    let condition = match (stopped, running) {
        (None, running) => Wanted::new(DELIVERED, "True", DELIVERED, running.as_deref().unwrap_or(UNPROJECTED)),
        (Some((reason, why)), None) => Wanted::new(DELIVERED, "False", reason, why),
        (Some((reason, why)), Some(running)) => Wanted::new(DELIVERED, "False", reason, format!("{why}; {running}")),
    };
    Report { condition, workloads }
}

fn delivery(rollout: &RolloutStatus, stage: &StageStatus, workload: &WorkloadStatus, revision: i64) -> Delivery {
    let is_resting = stage.restart.is_none();
    let is_its_turn = revision <= stage.revision && (stage.digest == rollout.digest || workload.state == State::Failed);
    let (progress, updated, message) = if revision <= stage.delivered_revision && !is_resting {
        (State::Delivered, workload.desired, None)
    } else if revision <= stage.delivered_revision || is_its_turn {
        (workload.state, workload.updated, workload.message.clone())
    } else {
        (State::Waiting, 0, None)
    };
    Delivery {
        stage: stage.name.clone(),
        kind: workload.kind,
        name: workload.name.clone(),
        state: progress,
        updated,
        desired: workload.desired,
        message,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Revision 5 has passed everywhere, and 7 is in the canary.
    fn namespace(state: &str, message: Option<&str>, conditions: &Value) -> ConfigNamespace {
        let workload = |name, state, message| json!([{"kind": "Deployment", "name": name, "state": state, "updated": 2, "desired": 2, "message": message}]);
        let failure = (state == "Failed").then_some("stage canary failed");
        let stages = json!([
            {"name": "canary", "configMapName": "shop-canary", "digest": "b", "revision": 7, "deliveredRevision": 5,
                "restart": "7-b", "failure": failure, "workloads": workload("shop-canary", state, message)},
            {"name": "main", "configMapName": "shop", "digest": "a", "revision": 5, "deliveredRevision": 5,
                "workloads": workload("shop", "Delivered", None)}]);
        let object = json!({"metadata": {"name": "shop"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"},
            "status": {"conditions": conditions,
                "rollouts": [{"configMapName": "shop", "digest": "b", "revision": 7, "firstRevision": 3, "stages": stages}]}});
        serde_json::from_value(object).expect("a namespace")
    }

    #[test]
    fn each_change_is_reported_by_where_it_has_come() {
        let of = |revision, state, message| {
            let report = of_revision(revision, Some(&namespace(state, message, &json!([]))), None)?;
            let states: Vec<_> = report.workloads.iter().map(|found| found.state).collect();
            Some(format!(
                "{} {states:?}: {}",
                report.condition.reason, report.condition.message
            ))
        };
        assert_eq!(of(3, "Soaking", None), None, "it is older than the rollout");
        for (revision, state, message, said) in [
            (
                5,
                "Failed",
                Some("pod p"),
                "Delivered [Delivered, Delivered]: delivered to Deployment shop-canary (2/2); Deployment shop (2/2)",
            ),
            (
                7,
                "RollingOut",
                Some("pod p: not ready"),
                "RollingOut [RollingOut, Waiting]: restarting Deployment shop-canary (2/2): pod p: not ready",
            ),
            (
                7,
                "Soaking",
                None,
                "Soaking [Soaking, Waiting]: soaking in Deployment shop-canary (2/2)",
            ),
            (
                7,
                "Failed",
                Some("pod p"),
                "RolloutFailed [Failed, Waiting]: stage canary failed",
            ),
            (
                7,
                "Waiting",
                Some("it is paused"),
                "RolloutBlocked [Waiting, Waiting]: Deployment shop-canary (2/2): it is paused",
            ),
            (
                9,
                "Failed",
                Some("pod p"),
                "Queued [Waiting, Waiting]: waiting for its turn",
            ),
        ] {
            assert_eq!(of(revision, state, message).as_deref(), Some(said));
        }
    }

    /// What is said of the change at `revision` after `edit`, while `Projected` is false for `reason`.
    fn said(revision: i64, reason: &str, edit: fn(&mut RolloutStatus)) -> Report {
        let projected = json!([{"type": "Projected", "status": "False", "reason": reason, "message": "trouble",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
        let mut namespace = namespace("Soaking", None, &projected);
        edit(&mut namespace.status.as_mut().expect("a status").rollouts[0]);
        of_revision(revision, Some(&namespace), None).expect("it has rollouts")
    }

    #[test]
    fn only_trouble_of_its_own_projection_blocks_a_change() {
        assert_eq!(said(7, "NameTaken", |_| ()).condition.reason, "Soaking");
        assert_eq!(said(7, "Forbidden", |_| ()).condition.reason, "RolloutBlocked");
        let too_large = |rollout: &mut RolloutStatus| rollout.blocked = Some("over 1 MiB".to_owned());
        let expected = Wanted::new(DELIVERED, "False", "RolloutBlocked", "over 1 MiB");
        assert_eq!(said(9, "NotRenderable", too_large).condition, expected);
        assert_eq!(said(5, "TooLarge", too_large).condition.reason, DELIVERED);
    }

    #[test]
    fn a_change_that_no_pod_got_names_no_workload() {
        let replaced = said(4, "NotRenderable", |rollout| rollout.replaced = vec![4]);
        assert_eq!(replaced.condition.reason, "Replaced");
        assert!(replaced.is_final() && replaced.workloads.is_empty());
        let unprojected = said(5, "NotRenderable", |rollout| rollout.unprojected = vec![5]);
        assert_eq!(
            unprojected.condition,
            Wanted::new(DELIVERED, "True", DELIVERED, UNPROJECTED)
        );
        assert_eq!(unprojected.workloads, []);
    }

    #[test]
    fn a_config_set_whose_edit_waits_is_not_delivered() {
        let status = |generation: i64| -> ConfigSetStatus {
            let status = json!({"request": "shop-1", "observedGeneration": generation, "conditions": [{"type": DELIVERED,
                "status": "True", "reason": DELIVERED, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]});
            serde_json::from_value(status).expect("a status")
        };
        assert!(kept(&status(1), &status(1)).is_some());
        assert_eq!(kept(&status(1), &status(2)), None);
    }
}
