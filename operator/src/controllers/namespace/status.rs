//! The status step: computes and writes a `ConfigNamespace`'s status, except the rollout controller's fields.

use confman_api::digest::Digest;
use confman_api::ids::Timestamp;
use confman_api::internal::{ConfigNamespace as Declared, RequestState};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, PendingGovernance, Projection};
use confman_translate::adoption::moving;
use confman_translate::inheritance::governance_approvals;
use confman_translate::mac::{signed_digest, status_digests};
use confman_translate::pending::{describe_reviewed_authors, to_status, unmet_rules};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{Resource as _, ResourceExt as _};

use super::inventory;
use super::model::{ClusterView, DeclareResult, Observed, Plan, is_ready_and_current};
use super::sync::{CONDITIONS_KEPT_ON_REJECTION, SYNC_CONDITIONS, SyncResult, is_stalling_condition};
use crate::controllers::governance::{approve_hint, describe_new_admins, with_restamp_hint};
use crate::error::Error;
use crate::reason::{Cause, Reason};
use crate::rollout_phase::describe_missing;
use crate::runtime::conditions::{self, ConditionSpec};
use crate::runtime::context::Context;
use crate::runtime::patch;

/// Computes the new status, or returns `None` if the stored one should be left unchanged.
pub(super) fn compute_status(
    observed: &Observed,
    plan: &Plan,
    result: &DeclareResult,
    synced: &SyncResult,
    now: &Time,
) -> Option<ConfigNamespaceStatus> {
    let old = observed.object.status.clone().unwrap_or_default();
    let path = &observed.object.spec.path;

    // Argo CD and Flux must go on with a first install, so a missing workload stalls only once it blocks the rollout.
    let missing = describe_missing(&old).map_or_default(|text| format!("; {text}"));
    let unfinished = moving::continue_command(&observed.object).map_or_default(|command| {
        format!("; the move of a workload to it is unfinished, so continue with `{command}`")
    });
    let obstacles = describe_deletion_obstacles(synced);
    let ended = describe_ended_roles(&observed.object, now);
    let ready_conditions = |revision: u64| {
        Reason::Declared
            .with(format!(
                "{path} is as declared since index {revision}{missing}{unfinished}{ended}{obstacles}"
            ))
            .ready()
    };

    let mut next = ConfigNamespaceStatus {
        observed_generation: observed.object.meta().generation,
        ..old.clone()
    };
    if let ClusterView::Namespaces(namespaces, id) = &observed.view {
        next.cluster_id = Some(id.clone());
        // Record the active stamp even if the new one is rejected: the next stamp must reference it, and admission
        // reads it from the status.
        set_stamp_digests(active_stamp(observed, namespaces), &observed.object, &mut next);
    }

    apply_sync_result(synced, result, &observed.object, &mut next);
    if !matches!((plan, result), (Plan::UpToDate(_), _) | (_, DeclareResult::Declared(_))) {
        withhold_accept_deploys(&mut next.projections, &old.projections);
    }
    if let Some(inventory) = &synced.inventory {
        next.held_config_maps.clone_from(&inventory.held);
        next.written_config_maps.clone_from(&inventory.written);
    }

    let is_outage = |reason: &Reason| matches!(reason, Reason::ClusterUnavailable | Reason::AdmissionNotEnforced);
    let desired = match (plan, result) {
        (Plan::Deleting, _) | (Plan::Declare(..), DeclareResult::NotSent) => return None,
        // A temporary outage does not undo the declaration, so stay `Ready`.
        (Plan::Wait(cause), _) if is_outage(&cause.reason) && is_ready_and_current(&observed.object) => return None,
        (Plan::Wait(cause), _) => cause.reconciling(),
        (Plan::Stall(cause), _) => cause.stalled(),
        (Plan::UpToDate(current), _) => {
            next.accepted_generation = next.observed_generation;
            next.revision = i64::try_from(current.revision).ok();
            ready_conditions(current.revision)
        }
        (Plan::Declare(_, command), DeclareResult::Declared(revision)) => {
            next.accepted_generation = next.observed_generation;
            next.revision = i64::try_from(*revision).ok();
            set_stamp_digests(Some(signed_digest(&command.governance)), &observed.object, &mut next);
            ready_conditions(*revision)
        }
        (Plan::Declare(..), DeclareResult::Pending(request)) => {
            // Waiting for approval is not `Reconciling`, because tools that wait on that condition would time out.
            let cause = pending_cause(&observed.object, request, synced, &next);
            vec![cause.condition("GovernancePending", "True")]
        }
        (Plan::Declare(..), DeclareResult::Rejected(cause)) => {
            with_restamp_hint(&observed.object, cause.clone()).stalled()
        }
    };

    let merge = |desired: &[ConditionSpec]| conditions::merge(&old.conditions, desired, next.observed_generation, now);
    let mut sync_conditions = merge(&synced.conditions());
    let is_unevaluated = |old: &&Condition| unevaluated_conditions(synced, result).contains(&old.type_.as_str());
    sync_conditions.extend(old.conditions.iter().filter(is_unevaluated).cloned());
    sync_conditions.extend(merge(
        inventory::held_condition(&observed.object, &next.held_config_maps).as_slice(),
    ));

    // Even an object that is as declared is not `Ready` while a part of its sync is stalled.
    let mut own_conditions = merge(&desired);
    if let Some(stalling) = sync_conditions
        .iter()
        .find(|condition| is_stalling_condition(condition))
        && conditions::is_true(&own_conditions, "Ready")
    {
        own_conditions = merge(&Cause::from_code(&stalling.reason, &stalling.message).stalled());
    }

    // The first values may be in a later sync wave, which waits for this object.
    if let Some(projecting) = synced.projected.as_ref().filter(|it| it.status == "Unknown")
        && projecting.reason != Reason::AwaitingValues
        && conditions::is_true(&own_conditions, "Ready")
    {
        own_conditions = merge(&Cause::from_code(&projecting.reason, &projecting.message).reconciling());
    }

    next.conditions = [own_conditions, sync_conditions].concat();
    next.summary = conditions::summarise(&next.conditions);
    Some(next)
}

/// Admission and the operator obey `acceptDeploys` in the status, so a spec that the nodes have not accepted as a whole
/// can turn it off, but not on.
fn withhold_accept_deploys(projections: &mut [Projection], before: &[Projection]) {
    for projection in projections {
        let was_on = before
            .iter()
            .any(|old| old.config_map_name == projection.config_map_name && old.accept_deploys == Some(true));
        projection.accept_deploys.take_if(|is_on| *is_on && !was_on);
    }
}

/// Names the entries of `spec.temporaryRoles` that grant nothing any more.
fn describe_ended_roles(object: &ConfigNamespace, now: &Time) -> String {
    let now = Timestamp::from_millis(now.0.as_millisecond());
    let grants = object.spec.temporary_roles.iter();
    let ended = grants.filter(|grant| Timestamp::parse(&grant.until).is_ok_and(|until| until <= now));
    let described = ended.map(|grant| format!("; the temporary role of {} ended at {}", grant.subject, grant.until));
    described.collect()
}

/// Says beforehand why `deletionPolicy: Delete` would keep the namespace, since a deleted object has no status.
fn describe_deletion_obstacles(synced: &SyncResult) -> String {
    let Some(live) = synced.live.as_ref().filter(|live| !live.deletion_obstacles.is_empty()) else {
        return String::new();
    };
    let obstacles = live.deletion_obstacles.join("\n- ");
    format!("; deleting this object would keep the namespace. To delete both, first remove:\n- {obstacles}")
}

fn set_stamp_digests(active: Option<Digest>, object: &ConfigNamespace, status: &mut ConfigNamespaceStatus) {
    (status.governance_stamp, status.signed_governance_stamp) = status_digests(object.annotations(), active);
}

fn apply_sync_result(
    synced: &SyncResult,
    result: &DeclareResult,
    object: &ConfigNamespace,
    status: &mut ConfigNamespaceStatus,
) {
    let is_rejected = matches!(result, DeclareResult::Rejected(..));
    let Some(live) = &synced.live else {
        // After a rejection, clear any pending governance change, such as a request to claim the path.
        status.governance.take_if(|_| is_rejected);
        return;
    };
    let reviews = object.status.as_ref().map_or(&[][..], |status| &status.reviews);
    let pending = live.governance.as_ref();
    let relayed_reviews = if synced.has_unsigned_reviews { &[] } else { reviews };
    let review = synced.request.as_ref().and_then(|request| request.review.as_ref());
    status.governance = pending.map(|pending| PendingGovernance {
        unmet_rules: review.map_or_default(unmet_rules),
        ..to_status(pending, relayed_reviews, &synced.refused_reviews)
    });
    status.refused_reviews.clone_from(&synced.refused_reviews);
    if synced.is_adopting {
        return;
    }
    status.keys = i64::try_from(live.keys).ok();
    status.adopted_config_maps.clone_from(&synced.adoptions.config_maps);
    status.deploys.clone_from(&synced.adoptions.deploys);
    status.connection.clone_from(&synced.connection);
    status.pending_requests = i64::try_from(live.pending_requests).ok();
    status.deletion_policy = object.spec.deletion_policy.filter(|_| synced.is_spec_in_effect);
    if synced.is_spec_in_effect {
        status.projections = object.resolved_projections();
        status.watch.clone_from(&object.spec.watch);
        status.rollout.clone_from(&object.spec.rollout);
    }
}

/// Returns the condition types that the sync step did not evaluate, which therefore keep their previous values.
fn unevaluated_conditions(synced: &SyncResult, result: &DeclareResult) -> &'static [&'static str] {
    match (&synced.live, result) {
        (None, _) => &SYNC_CONDITIONS,
        (Some(_), DeclareResult::Rejected(..)) => &CONDITIONS_KEPT_ON_REJECTION,
        (Some(_), DeclareResult::NotSent | DeclareResult::Declared(_) | DeclareResult::Pending(_)) => &[],
    }
}

/// Returns the cause of the `GovernancePending` condition.
fn pending_cause(
    object: &ConfigNamespace,
    request: &str,
    synced: &SyncResult,
    status: &ConfigNamespaceStatus,
) -> Cause {
    let view = synced.request.as_ref();
    let review = view.and_then(|view| view.review.as_ref());
    let publish_hold = review.and_then(|review| review.waiting.as_ref());

    if view.is_some_and(|view| view.required_approvals == 0) {
        let message = format!("publish request {request} needs no approval");
        return match publish_hold {
            Some(hold) => Reason::Frozen.with(format!(
                "{message}; {}. Until then the old settings apply",
                hold.message
            )),
            None => Reason::Pending.with(format!("{message}, and is being published")),
        };
    }
    if let Some(publish_hold) = publish_hold.filter(|_| view.is_some_and(|view| view.state == RequestState::Approved)) {
        let message = format!(
            "publish request {request} is approved; {}. Until then the old settings apply",
            publish_hold.message
        );
        return Reason::Frozen.with(message);
    }

    let details = status.governance.as_ref().map(|pending| {
        let PendingGovernance { digest, loosens, .. } = pending;
        format!(": {loosens}, digest {digest}")
    });
    let pending = synced.live.as_ref().and_then(|live| live.governance.as_ref());
    if let Some(message) = pending.and_then(|pending| describe_new_admins(object, pending)) {
        return Reason::WaitingForReviews.with(message);
    }

    let mut parts = vec![format!(
        "{} would be governed less strictly{}. Another admin of it and one of its parent must approve publish request \
         {request}: {}; until then only its tightenings apply",
        object.spec.path,
        details.unwrap_or_default(),
        approve_hint(object)
    )];
    parts.extend(review.and_then(governance_approvals));
    parts.extend(synced.request.as_deref().and_then(describe_reviewed_authors));
    parts.extend(publish_hold.map(|publish_hold| publish_hold.message.clone()));
    Reason::WaitingForReviews.with(parts.join("; "))
}

/// Returns the digest of the active governance stamp of the object's path, unless another object has claimed that path.
fn active_stamp(observed: &Observed, namespaces: &[Declared]) -> Option<Digest> {
    let object = &observed.object;
    let declared = namespaces
        .iter()
        .find(|declared| declared.path.as_str() == object.spec.path)?;
    let uid = object.uid().unwrap_or_default();
    let is_claimed_by_other = declared.claim.as_ref().is_some_and(|claim| claim.uid != uid);
    declared.governance_stamp.filter(|_| !is_claimed_by_other)
}

/// Whether only the counts of keys and open requests changed. Those change with every request, so such status writes
/// are rate limited.
pub(super) fn differs_in_counts_only(observed: &Observed, status: &ConfigNamespaceStatus) -> bool {
    observed.object.status.as_ref().is_some_and(|old| {
        let with_new_counts = ConfigNamespaceStatus {
            keys: status.keys,
            pending_requests: status.pending_requests,
            ..old.clone()
        };
        old != status && with_new_counts == *status
    })
}

/// Patches the status of the `ConfigNamespace`, unless `status` equals the stored one.
pub(super) async fn write(observed: &Observed, status: &ConfigNamespaceStatus, context: &Context) -> Result<(), Error> {
    let namespace = observed.object.namespace().unwrap_or_default();
    let api = context.namespaced_api::<ConfigNamespace>(&namespace);
    // Leave out the rollout controller's fields and the hand edits, whose stored values may be newer than those observed.
    let without_rollout_fields = |status: &ConfigNamespaceStatus| ConfigNamespaceStatus {
        manual_changes: None,
        rollouts: Vec::new(),
        watch_progress: None,
        ..status.clone()
    };
    let old = observed.object.status.as_ref().map(without_rollout_fields);
    patch::patch_status(&api, &observed.object, old.as_ref(), &without_rollout_fields(status)).await
}

#[cfg(test)]
mod tests {
    use confman_api::projection::NamespaceStatus;
    use serde_json::json;

    use super::*;
    use crate::controllers::delivery::namespace_report;
    use crate::controllers::namespace::model::SchemaText;
    use crate::controllers::namespace::webhook::WEBHOOKS_READY;

    #[test]
    fn rejected_spec_keeps_webhooks_condition() {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "uid": "uid-1"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"}});
        let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let at = |second| Time(jiff::Timestamp::from_second(second).expect("in range"));
        let webhooks_ready = [Reason::SecretsReady.with("fine").condition(WEBHOOKS_READY, "True")];
        let before = conditions::merge(&[], &webhooks_ready, Some(1), &at(1));
        object.status = Some(ConfigNamespaceStatus {
            conditions: before.clone(),
            ..ConfigNamespaceStatus::default()
        });
        let observed = Observed {
            object,
            view: ClusterView::Namespaces(Vec::new(), "one".to_owned()),
            schema: SchemaText::Missing,
            offer: None,
            awaited: std::collections::BTreeSet::new(),
        };
        let synced = SyncResult {
            live: Some(NamespaceStatus::default()),
            ..SyncResult::default()
        };
        let after = |result: &DeclareResult| {
            let plan = Plan::Stall(Reason::InvalidStamp.with("the stamp is of another spec"));
            let status = compute_status(&observed, &plan, result, &synced, &at(2)).expect("a status");
            let is_kept = |found: &Condition| CONDITIONS_KEPT_ON_REJECTION.contains(&found.type_.as_str());
            status.conditions.into_iter().filter(is_kept).collect::<Vec<_>>()
        };
        let refused = DeclareResult::Rejected(Reason::InvalidStamp.with("the stamp is of another spec"));
        assert_eq!(after(&refused), before);
        assert_eq!(after(&DeclareResult::Declared(7)), [], "it has none any more");
    }

    #[test]
    fn unaccepted_spec_cannot_turn_on_accept_deploys() {
        let projections = |accepts: Option<bool>| -> Vec<Projection> {
            let list = json!([{"configMapName": "web", "format": "keys", "acceptDeploys": accepts}]);
            serde_json::from_value(list).expect("projections")
        };
        let on = Some(true);
        for (before, wanted, expected) in [(None, on, None), (on, on, on), (on, None, None)] {
            let mut next = projections(wanted);
            withhold_accept_deploys(&mut next, &projections(before));
            assert_eq!(next, projections(expected));
        }
    }

    #[test]
    fn ready_names_a_missing_workload() {
        let time = "2026-01-02T03:04:05.000Z";
        let declared = json!({"path": "/a", "claim": null, "governanceStamp": null, "revision": 3,
            "settings": {"governance": confman_api::namespace::Governance::inherited()},
            "createdAt": time, "createdBy": "user:eve", "updatedAt": time, "updatedBy": "user:eve"});
        let plan = Plan::UpToDate(serde_json::from_value(declared).expect("a namespace"));
        for (blocks, expected) in [(false, "True Declared"), (true, "False RolloutBlocked")] {
            let rollout = json!({"revision": 3, "attempt": 0, "failedAttempt": 0, "coversAll": true,
                "missing": ["Deployment shop"], "missingBlocks": blocks});
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/a"},
                "status": {"watchProgress": {"clusterId": "one", "firstRevision": 3, "revision": 3,
                    "deliveredRevision": 3, "suspectsAfter": 0, "rollout": rollout}}});
            let observed = Observed {
                object: serde_json::from_value(object).expect("a namespace"),
                view: ClusterView::Namespaces(Vec::new(), "one".to_owned()),
                schema: SchemaText::Missing,
                offer: None,
                awaited: std::collections::BTreeSet::new(),
            };
            let report = observed.object.status.as_ref().and_then(namespace_report);
            let synced = SyncResult {
                live: Some(NamespaceStatus::default()),
                delivered: Some(report.expect("a report").condition()),
                ..SyncResult::default()
            };
            let status = compute_status(&observed, &plan, &DeclareResult::NotSent, &synced, &conditions::now());
            let all = status.expect("a status").conditions;
            let ready = all.iter().find(|found| found.type_ == "Ready").expect("it is set");
            assert_eq!(format!("{} {}", ready.status, ready.reason), expected);
            assert!(ready.message.contains("Deployment shop does not exist"), "{ready:?}");
            assert_eq!(conditions::is_true(&all, "Stalled"), blocks);
        }
    }
}
