//! Says in the object's status what came of it.

use confman_api::digest::Digest;
use confman_api::internal::{ConfigNamespace as Declared, RequestState};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, PendingGovernance};
use confman_translate::inheritance::governance_approvals;
use confman_translate::mac::{signed_digest, status_digests};
use confman_translate::pending::shown;
use confman_translate::terms::FROZEN;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{Resource as _, ResourceExt as _};

use super::mirror::{CONDITIONS, LEFT_ALONE, Mirror, is_obstacle};
use super::model::{Done, Known, Observed, Plan, is_settled};
use crate::controllers::governance::{advised, how_to_agree};
use crate::error::Error;
use crate::runtime::conditions::{self, Wanted};
use crate::runtime::context::Context;
use crate::runtime::guards::NOT_ENFORCED;
use crate::runtime::patch;
use crate::runtime::reach::CLUSTER_UNAVAILABLE;

/// The status that follows; none where there is nothing to say.
pub(super) fn status(
    observed: &Observed,
    plan: &Plan,
    done: &Done,
    mirror: &Mirror,
    now: &Time,
) -> Option<ConfigNamespaceStatus> {
    let old = observed.object.status.clone().unwrap_or_default();
    let path = &observed.object.spec.path;
    let declared =
        |revision: u64| conditions::ready("Declared", format!("{path} is as declared since revision {revision}"));
    let mut next = ConfigNamespaceStatus {
        observed_generation: observed.object.meta().generation,
        ..old.clone()
    };
    if let Known::Namespaces(namespaces, id) = &observed.known {
        next.cluster_id = Some(id.clone());
        // Also where the next stamp is refused: admission builds another one on what is in force, which a status that
        // was never written does not know.
        show_stamp(in_force(observed, namespaces), &observed.object, &mut next);
    }
    show(mirror, done, &observed.object, &mut next);
    let wanted = match (plan, done) {
        (Plan::Nothing, _) | (Plan::Declare(..), Done::Nothing) => return None,
        // A cluster that does not answer has not forgotten the namespace.
        (Plan::Wait(CLUSTER_UNAVAILABLE | NOT_ENFORCED, _), _) if is_settled(&observed.object) => return None,
        (Plan::Wait(reason, message), _) => conditions::reconciling(reason, message),
        (Plan::Stall(reason, message), _) => conditions::stalled(reason, message),
        (Plan::UpToDate(known), _) => {
            next.revision = i64::try_from(known.revision).ok();
            declared(known.revision)
        }
        (Plan::Declare(_, command), Done::Declared(revision)) => {
            next.revision = i64::try_from(*revision).ok();
            show_stamp(Some(signed_digest(&command.governance)), &observed.object, &mut next);
            declared(*revision)
        }
        (Plan::Declare(..), Done::Pending(request)) => {
            // Waiting for people is not `Reconciling`: tools that wait for that would time out.
            let (reason, message) = waits(&observed.object, request, mirror, &next);
            vec![Wanted::new("GovernancePending", "True", reason, message)]
        }
        (Plan::Declare(..), Done::Refused(reason, message)) => {
            conditions::stalled(reason, advised(&observed.object, reason, message))
        }
    };
    let merge = |wanted: &[Wanted]| conditions::merge(&old.conditions, wanted, next.observed_generation, now);
    let mut mirrored = merge(&mirror.conditions());
    let is_kept = |old: &&Condition| not_looked_at(mirror, done).contains(&old.type_.as_str());
    mirrored.extend(old.conditions.iter().filter(is_kept).cloned());
    let mut own = merge(&wanted);
    if let Some(obstacle) = mirrored.iter().find(|told| is_obstacle(told))
        && conditions::is_true(&own, "Ready")
    {
        own = merge(&conditions::stalled(&obstacle.reason, &obstacle.message));
    }
    if let Some(starting) = mirror.projected.as_ref().filter(|it| it.status == "Unknown")
        && conditions::is_true(&own, "Ready")
    {
        own = merge(&conditions::reconciling(&starting.reason, &starting.message));
    }
    next.conditions = [own, mirrored].concat();
    Some(next)
}

fn show_stamp(in_force: Option<Digest>, object: &ConfigNamespace, status: &mut ConfigNamespaceStatus) {
    (status.governance_stamp, status.signed_governance_stamp) = status_digests(object.annotations(), in_force);
}

/// Puts what the cluster has said of the path into `status`.
fn show(mirror: &Mirror, done: &Done, object: &ConfigNamespace, status: &mut ConfigNamespaceStatus) {
    let is_refused = matches!(done, Done::Refused(..));
    let Some(standing) = &mirror.standing else {
        // Such as an adoption that others have rejected.
        status.governance.take_if(|_| is_refused);
        return;
    };
    let reviews = object.status.as_ref().map_or(&[][..], |status| &status.reviews);
    let pending = standing.governance.as_ref();
    let relayed = if mirror.has_unsigned_reviews { &[] } else { reviews };
    status.governance = pending.map(|pending| shown(pending, relayed, &mirror.refused_reviews));
    status.refused_reviews.clone_from(&mirror.refused_reviews);
    if mirror.is_adopting {
        return;
    }
    status.keys = i64::try_from(standing.keys).ok();
    status.pending_requests = i64::try_from(standing.pending_requests).ok();
    status.deletion_policy = object.spec.deletion_policy.filter(|_| mirror.is_spec_in_effect);
    if mirror.is_spec_in_effect {
        status.projections.clone_from(&object.spec.projections);
        status.watch.clone_from(&object.spec.watch);
    }
}

/// Types of the conditions that stay as they were: not asked is not gone.
fn not_looked_at(mirror: &Mirror, done: &Done) -> &'static [&'static str] {
    match (&mirror.standing, done) {
        (None, _) => &CONDITIONS,
        (Some(_), Done::Refused(..)) => &LEFT_ALONE,
        (Some(_), Done::Nothing | Done::Declared(_) | Done::Pending(_)) => &[],
    }
}

/// Reason and message of `GovernancePending`.
fn waits(
    object: &ConfigNamespace,
    request: &str,
    mirror: &Mirror,
    status: &ConfigNamespaceStatus,
) -> (&'static str, String) {
    let view = mirror.request.as_ref();
    let review = view.and_then(|view| view.review.as_ref());
    let held = review.and_then(|review| review.waiting.as_ref());
    if let Some(held) = held.filter(|_| view.is_some_and(|view| view.state == RequestState::Approved)) {
        let message = format!(
            "publish request {request} is approved; {}. Until then the old settings apply",
            held.message
        );
        return (FROZEN, message);
    }
    let what = status.governance.as_ref().map(|pending| {
        let PendingGovernance { digest, loosens, .. } = pending;
        format!(": {loosens}, digest {digest}")
    });
    let mut parts = vec![format!(
        "{} would be governed less strictly{}. Another admin of it and one of its parent must approve publish request \
         {request}: {}; until then the old settings apply",
        object.spec.path,
        what.unwrap_or_default(),
        how_to_agree(object)
    )];
    parts.extend(review.and_then(governance_approvals));
    parts.extend(held.map(|held| held.message.clone()));
    ("WaitingForReviews", parts.join("; "))
}

/// The stamp that the cluster goes by for the object's path, where the path is not another object's.
fn in_force(observed: &Observed, namespaces: &[Declared]) -> Option<Digest> {
    let object = &observed.object;
    let known = namespaces
        .iter()
        .find(|known| known.path.as_str() == object.spec.path)?;
    let is_anothers = known
        .claim
        .as_ref()
        .is_some_and(|claim| claim.uid != object.uid().unwrap_or_default());
    known.governance_stamp.filter(|_| !is_anothers)
}

/// Whether `status` says nothing new but how many keys and open requests there are: that changes with every request.
pub(super) fn differs_in_counts_only(observed: &Observed, status: &ConfigNamespaceStatus) -> bool {
    observed.object.status.as_ref().is_some_and(|old| {
        let counted = ConfigNamespaceStatus {
            keys: status.keys,
            pending_requests: status.pending_requests,
            ..old.clone()
        };
        old != status && counted == *status
    })
}

/// Writes it, if it is not there already.
pub(super) async fn write(observed: &Observed, status: &ConfigNamespaceStatus, context: &Context) -> Result<(), Error> {
    let namespace = observed.object.namespace().unwrap_or_default();
    let api = context.api::<ConfigNamespace>(&namespace);
    // The rollout controller stores its own progress, which may be newer than what was observed.
    let own = |status: &ConfigNamespaceStatus| ConfigNamespaceStatus {
        rollouts: Vec::new(),
        watch_progress: None,
        ..status.clone()
    };
    let old = observed.object.status.as_ref().map(own);
    patch::status(&api, &observed.object, old.as_ref(), &own(status)).await
}

#[cfg(test)]
mod tests {
    use confman_api::projection::NamespaceStatus;
    use serde_json::json;

    use super::*;
    use crate::controllers::namespace::model::SchemaText;
    use crate::controllers::namespace::webhook::WEBHOOKS_READY;

    #[test]
    fn while_a_spec_is_refused_it_is_told_how_webhooks_are() {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "uid": "uid-1"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"}});
        let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let at = |second| Time(jiff::Timestamp::from_second(second).expect("in range"));
        let told = [Wanted::new(WEBHOOKS_READY, "True", "Fine", "as they should be")];
        let before = conditions::merge(&[], &told, Some(1), &at(1));
        object.status = Some(ConfigNamespaceStatus {
            conditions: before.clone(),
            ..ConfigNamespaceStatus::default()
        });
        let observed = Observed {
            object,
            known: Known::Namespaces(Vec::new(), "one".to_owned()),
            schema: SchemaText::Missing,
            governs_safeguards: true,
        };
        let mirror = Mirror {
            standing: Some(NamespaceStatus::default()),
            ..Mirror::default()
        };
        let after = |done: &Done| {
            let plan = Plan::Stall("InvalidStamp", "the stamp is of another spec".to_owned());
            let status = status(&observed, &plan, done, &mirror, &at(2)).expect("there is something to say");
            let about_them = |found: &Condition| LEFT_ALONE.contains(&found.type_.as_str());
            status.conditions.into_iter().filter(about_them).collect::<Vec<_>>()
        };
        let refused = Done::Refused("InvalidStamp".to_owned(), "the stamp is of another spec".to_owned());
        assert_eq!(after(&refused), before);
        assert_eq!(after(&Done::Declared(7)), [], "it has none any more");
    }
}
