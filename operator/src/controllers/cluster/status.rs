//! Says in the object's status what was found and done.

mod obstacles;

use confman_api::ids::Timestamp;
use confman_api::internal::{MemberRole, NodeStatus};
use confman_crds::{ConfmanCluster, ConfmanClusterStatus, Member};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::Resource as _;

use super::governance::{DIFFERS, Governed, PENDING};
use super::identity::IDENTITY_RULES;
use super::members::{best_informed, is_available};
use super::model::{Done, Observed, Plan, Standing};
use super::plan::recovery;
use super::resources::tls;
use super::{backup, image};
use crate::error::Error;
use crate::names::Names;
use crate::runtime::conditions::{self, Wanted};
use crate::runtime::context::Context;
use crate::runtime::patch;

/// Type of the condition about stamp keys.
const STAMP_KEY_EXPIRES: &str = "StampKeyExpires";
/// So long before the end somebody must know.
const STAMP_KEY_WARNING_MS: i64 = 14 * 24 * 3_600_000;
/// Conditions that say how the last look ended; the others stay where a look fails.
const STANDING: [&str; 3] = ["Ready", "Reconciling", "Stalled"];

/// The status of a cluster that could not be looked after: what was known, and why.
pub(super) fn blocked(cluster: &ConfmanCluster, (reason, message): (&str, &str), now: &Time) -> ConfmanClusterStatus {
    let old = cluster.status.clone().unwrap_or_default();
    let generation = cluster.meta().generation;
    let wanted = conditions::stalled(reason, message);
    let mut conditions = conditions::merge(&old.conditions, &wanted, generation, now);
    let others = old.conditions.iter();
    conditions.extend(
        others
            .filter(|other| !STANDING.contains(&other.type_.as_str()))
            .cloned(),
    );
    ConfmanClusterStatus {
        observed_generation: generation,
        conditions,
        ..old
    }
}

/// The status that follows.
pub(super) fn status(
    observed: &Observed,
    plan: &Plan,
    (done, governed): (&Done, Option<&Governed>),
    now: &Time,
) -> ConfmanClusterStatus {
    let old = observed.cluster.status.clone().unwrap_or_default();
    let exists = observed.is_bootstrapped() || done.initialised;
    let leader = leader(&observed.answers);
    let refused = governed.and_then(|governed| governed.refused.as_ref());
    let mut wanted = conditions_of(observed, plan, done, refused);
    let at = Timestamp::from_millis(now.0.as_millisecond());
    wanted.extend(backup::condition(&observed.cluster, &observed.answers, at));
    wanted.extend(backup::pruning_condition(&observed.answers));
    wanted.extend(recovery::refused(observed));
    wanted.extend(stamp_key_expires(observed.stamp_keys_end, &old, now));
    wanted.extend(
        governed
            .iter()
            .flat_map(|governed| governed.conditions(&observed.cluster)),
    );
    let generation = observed.cluster.meta().generation;
    let mut conditions = conditions::merge(&old.conditions, &wanted, generation, now);
    if governed.is_none() {
        // Not asked is not gone.
        let is_about_it = |found: &&Condition| [PENDING, DIFFERS, IDENTITY_RULES].contains(&found.type_.as_str());
        conditions.extend(old.conditions.iter().filter(is_about_it).cloned());
    }
    let mut next = ConfmanClusterStatus {
        observed_generation: generation,
        conditions,
        cluster_id: if exists {
            Some(observed.id.clone())
        } else {
            old.cluster_id
        },
        image: image::in_use(&observed.cluster, observed.stateful_set.as_ref()),
        leader: leader.and_then(|id| pod_of(observed, id)),
        term: term(&observed.answers).and_then(|term| i64::try_from(term).ok()),
        members: members(observed, &old.members),
        ready_replicas: observed
            .stateful_set
            .as_ref()
            .and_then(|set| set.status.as_ref())
            .map(|status| status.ready_replicas.unwrap_or(0)),
        endpoint: tls::endpoint(&observed.cluster),
        ..old
    };
    if let Some(governed) = governed {
        governed.show(&observed.cluster, &mut next);
    }
    next
}

/// Writes it, if it is not there already.
pub(super) async fn write(
    cluster: &ConfmanCluster,
    status: &ConfmanClusterStatus,
    context: &Context,
) -> Result<(), Error> {
    let names = Names::of(cluster);
    let api = context.api::<ConfmanCluster>(&names.namespace);
    patch::status(&api, cluster, cluster.status.as_ref(), status).await
}

fn conditions_of(observed: &Observed, plan: &Plan, done: &Done, governance: Option<&(String, String)>) -> Vec<Wanted> {
    let mut wanted = match (&plan.standing, &done.refused) {
        (Standing::Deleting, _) => conditions::reconciling("Deleting", "the cluster is being deleted"),
        (Standing::Stalled(reason, message), _) => conditions::stalled(reason, message),
        (Standing::Forming(reason, _), Some(refused)) => waiting(observed, reason, refused),
        (Standing::Changing(reason, message), Some(refused)) => {
            waiting(observed, reason, &format!("{message}: {refused}"))
        }
        (Standing::Forming(reason, message) | Standing::Changing(reason, message), None) => {
            waiting(observed, reason, message)
        }
        (Standing::Paused, _) if !observed.is_bootstrapped() => {
            conditions::reconciling("Paused", "spec.paused is true: the cluster is not created yet")
        }
        (Standing::Exists | Standing::Paused, _) => match governance {
            Some((reason, message)) => conditions::stalled(reason, message),
            None => serving(observed),
        },
    };
    // What stalls the whole cluster, such as a lost majority, is the worse news.
    if let Some((reason, message)) = &done.stuck
        && !matches!(plan.standing, Standing::Stalled(..))
    {
        wanted = conditions::stalled(reason, message);
    }
    wanted.push(available(observed));
    wanted.extend(admission_enforced(observed));
    if plan.standing == Standing::Paused {
        let message =
            "spec.paused is true: members, pods, volumes and other objects of the cluster are left as they are";
        wanted.push(Wanted::new("Paused", "True", "Paused", message));
    }
    wanted
}

/// Work that goes on, unless nodes cannot start until somebody changes something.
fn waiting(observed: &Observed, reason: &str, message: &str) -> Vec<Wanted> {
    match obstacles::in_the_way(observed) {
        None => conditions::reconciling(reason, message),
        Some((what, false)) => conditions::reconciling(reason, format!("{message}; {what}")),
        Some((what, true)) => conditions::stalled("NodesCannotStart", format!("{message}; {what}")),
    }
}

fn serving(observed: &Observed) -> Vec<Wanted> {
    let silent = observed.pods_where(|answer| answer.is_none_or(|status| status.leader.is_none()));
    if silent.is_empty() {
        conditions::ready("Serving", format!("all {} nodes serve", observed.nodes.len()))
    } else {
        waiting(observed, "NodesMissing", &format!("waiting for {}", silent.join(", ")))
    }
}

fn available(observed: &Observed) -> Wanted {
    if is_available(&observed.answers) {
        return Wanted::new("Available", "True", "Quorum", "a quorum of nodes follows one leader");
    }
    let message = "no quorum of nodes follows one leader: nothing can be published; published values that nodes have \
                   can still be read";
    Wanted::new("Available", "False", "NoQuorum", message)
}

fn admission_enforced(observed: &Observed) -> Option<Wanted> {
    Some(match observed.admission.as_ref()? {
        Ok(()) => {
            let message = "admission policies, webhook and CRDs are as installed";
            Wanted::new("AdmissionEnforced", "True", "AsInstalled", message)
        }
        Err(why) => Wanted::new("AdmissionEnforced", "False", "NotAsInstalled", why),
    })
}

/// Said for two weeks before the last key ends, and after. A cluster that cannot be asked has the keys that it had.
fn stamp_key_expires(end: Option<Timestamp>, old: &ConfmanClusterStatus, now: &Time) -> Option<Wanted> {
    let Some(end) = end else {
        let found = old
            .conditions
            .iter()
            .find(|condition| condition.type_ == STAMP_KEY_EXPIRES)?;
        return Some(Wanted::new(STAMP_KEY_EXPIRES, "True", &found.reason, &found.message));
    };
    let left_ms = end.as_millis() - now.0.as_millisecond();
    let what = "no declaration, request or review made through Kubernetes counts in this cluster";
    let cure = "See why admission makes no new one, in the log of deployment confman-admission";
    let (reason, message) = if left_ms <= 0 {
        (
            "Expired",
            format!(
                "the last stamp key expired at {end}: {what}. Published values can still be read. Two admins of / can add a new \
                 key: POST /api/v1/admin/stamp-keys"
            ),
        )
    } else if left_ms <= STAMP_KEY_WARNING_MS {
        (
            "ExpiresSoon",
            format!("the last stamp key expires at {end}; from then on {what}. {cure}"),
        )
    } else {
        return None;
    };
    Some(Wanted::new(STAMP_KEY_EXPIRES, "True", reason, message))
}

/// The leader of the highest term that anybody knows.
fn leader(answers: &[Option<NodeStatus>]) -> Option<&str> {
    let known = answers.iter().flatten().filter(|status| status.leader.is_some());
    known.max_by_key(|status| status.term)?.leader.as_deref()
}

fn term(answers: &[Option<NodeStatus>]) -> Option<u64> {
    answers
        .iter()
        .flatten()
        .map(|status| status.term)
        .max()
        .filter(|term| *term > 0)
}

fn pod_of(observed: &Observed, id: &str) -> Option<String> {
    members(observed, &[])
        .into_iter()
        .find(|member| member.id == id)
        .map(|member| member.name)
}

/// As the status names it.
fn role(role: MemberRole) -> &'static str {
    match role {
        MemberRole::Leader => "Leader",
        MemberRole::Follower => "Follower",
        MemberRole::Candidate => "Candidate",
        MemberRole::Learner => "Learner",
        MemberRole::Unknown => "Unknown",
    }
}

/// The members as the best informed node knows them, with what each says of itself. How far each is changes with every
/// write: it is told as often as everything is applied again, and stays as it was in between.
fn members(observed: &Observed, old: &[Member]) -> Vec<Member> {
    let Some(best) = best_informed(&observed.answers) else {
        let status = observed.cluster.status.as_ref();
        return status.map(|status| status.members.clone()).unwrap_or_default();
    };
    let member = |ordinal: usize| {
        let node = observed.nodes.get(ordinal)?;
        let known = best.members.iter().find(|member| member.address == node.peer_address)?;
        let own = observed.answers.get(ordinal)?.as_ref();
        let told = old.iter().find(|old| old.id == known.node_id);
        let matched = known.matched_index.and_then(|index| i64::try_from(index).ok());
        Some(Member {
            matched_index: match told.and_then(|told| told.matched_index) {
                Some(told) if observed.due.is_none() => Some(told),
                Some(_) | None => matched,
            },
            name: node.pod.clone(),
            id: known.node_id.clone(),
            role: role(known.role).to_owned(),
            version: own.map(|status| status.version.clone()),
        })
    };
    (0..observed.nodes.len()).filter_map(member).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::cluster;

    #[test]
    fn a_stalled_cluster_is_reported_before_a_stuck_step() {
        let done = Done {
            stuck: Some(("VolumesCannotGrow", String::new())),
            ..Done::default()
        };
        for (standing, expected) in [
            (Standing::Stalled("QuorumLost", String::new()), "QuorumLost"),
            (Standing::Changing("VolumesGrow", String::new()), "VolumesCannotGrow"),
        ] {
            let steps = Vec::new();
            let wanted = conditions_of(&cluster(3, 3), &Plan { steps, standing }, &done, None);
            let stalled = wanted.iter().find(|condition| condition.type_ == "Stalled");
            assert_eq!(stalled.expect("it is stalled").reason, expected);
            assert!(wanted.iter().any(|condition| condition.type_ == "AdmissionEnforced"));
        }
    }

    #[test]
    fn the_end_of_the_last_stamp_key_is_told_two_weeks_before_and_after() {
        let day = 24 * 3_600_000;
        let now = Time(jiff::Timestamp::from_millisecond(100 * day).expect("in range"));
        let mut old = ConfmanClusterStatus::default();
        let told = |end: Option<i64>, old: &ConfmanClusterStatus| {
            let wanted = stamp_key_expires(end.map(Timestamp::from_millis), old, &now);
            wanted.map_or_else(|| "nothing".to_owned(), |wanted| wanted.reason)
        };
        assert_eq!(told(Some(115 * day), &old), "nothing");
        assert_eq!(told(Some(114 * day), &old), "ExpiresSoon");
        assert_eq!(told(Some(100 * day), &old), "Expired");
        assert_eq!(told(None, &old), "nothing");
        let wanted = stamp_key_expires(Some(Timestamp::from_millis(99 * day)), &old, &now);
        old.conditions = conditions::merge(&[], wanted.as_slice(), None, &now);
        assert_eq!(told(None, &old), "Expired", "as long as the cluster cannot be asked");
        assert_eq!(told(Some(180 * day), &old), "nothing");
    }
}
