//! Finds the workloads that get no values: they neither use a projection nor read over HTTP, as after a deploy has pointed
//! them back at an old `ConfigMap`.
//!
//! Such a workload would stay healthy with any change, and so pass every stage. Only a workload that is expected to
//! read over HTTP is in doubt: one that polls (`is_polling`), or one that is restarted for its values but uses none of
//! the rollout's `ConfigMap`s. It is `Unproven` until a read is seen or overdue, and `Unseen` once one is overdue. It
//! is `Lost` if it has used a projection, and now has no way to get values.

use confman_crds::ReaderProgress;
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::health::is_fully_updated;
use super::members::{Connection, Member};
use super::selection::UNKNOWN_POD_HINT;
use crate::controllers::rollout::model::facts::{Pod, PodState, parse_time};
use crate::controllers::rollout::model::observed::Observed;

/// A pod that polls is expected to have read its values once it has been ready for this long.
const FIRST_POLL_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(2);
/// The same for a pod that reads at start-up, and so normally before it is ready.
const FIRST_READ_GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(20);

/// Sets the connection of each member, and lists in `own` those that have none.
pub(super) fn update(observed: &Observed<'_>, members: &mut [Member<'_>], own: &mut ReaderProgress, now: Timestamp) {
    own.disconnected.clear();
    for member in members {
        member.connection = assess(observed, member, now);
        if member.connection == Connection::Connected {
            member.status.unread_since = None;
        }
        if matches!(member.connection, Connection::Unseen | Connection::Lost) {
            own.disconnected.push(member.name.to_string());
        }
        // An unseen workload is still restarted, because its new pods may prove that it reads.
        if member.connection == Connection::Lost {
            member.workload = Err(describe(observed, member));
            member.values = None;
        }
    }
}

/// Decides on the connection of `member`. It records in the status which pod template was seen to read
/// (`reading_template`), and since when a read has been looked for (`unread_since`).
fn assess(observed: &Observed<'_>, member: &mut Member<'_>, now: Timestamp) -> Connection {
    let must_read = member.is_polling || (member.values.is_some() && !member.reads_config_map());
    let Some(workload) = member.workload.as_ref().ok().filter(|_| must_read) else {
        return Connection::Connected;
    };

    let status = &mut member.status;
    if workload
        .pods()
        .iter()
        .any(|pod| observed.reads_of(pod).next().is_some())
    {
        // The nodes forget a reader after a day, or when they restart, so the template is remembered. That waits until
        // no old or terminating pod is left, since the read could be one of theirs.
        if is_fully_updated(workload) && workload.pods().len() == workload.active_pods().count() {
            status.reading_template = Some(workload.template_digest.clone());
        }
        return Connection::Connected;
    }

    // The nodes know of no read by any of its pods.
    let is_ready_for = |pod: &Pod, period| pod.state == PodState::Ready && now.duration_since(pod.changed_at) > period;
    if member.is_polling {
        // While a change runs, its stage waits for each pod to fetch it.
        let is_overdue = observed.attempt().is_none()
            && workload
                .pods()
                .iter()
                .any(|pod| is_ready_for(pod, FIRST_POLL_GRACE_PERIOD));
        return if is_overdue {
            Connection::Unseen
        } else {
            Connection::Connected
        };
    }

    // From here on, the workload reads only at start-up. `has_reader_variables` means that it has `CONFMAN_URL`.
    let has_used_projection = status.restart.iter().any(|restart| !restart.config_maps.is_empty());
    if has_used_projection && !workload.has_reader_variables {
        return Connection::Lost;
    }
    // This template has been seen to read, or there is no pod that could.
    if status.reading_template.as_ref() == Some(&workload.template_digest) || workload.desired == 0 {
        return Connection::Connected;
    }

    // An older pod may have read before the operator began to look, unless the workload seems meant for a projection.
    let since = parse_time(Some(status.unread_since.get_or_insert_with(|| now.to_string())));
    let is_meant_for_projection =
        !observed.projections.is_empty() && !workload.config_maps.is_empty() && !workload.has_reader_variables;
    let has_new_template = status.reading_template.is_some();
    let is_overdue = |pod: &Pod| {
        is_ready_for(pod, FIRST_READ_GRACE_PERIOD)
            && (is_meant_for_projection || has_new_template || Some(pod.created_at) >= since)
    };
    if workload.pods().iter().any(is_overdue) {
        Connection::Unseen
    } else {
        Connection::Unproven
    }
}

/// Says that `member` is disconnected, and how to reconnect it.
pub(super) fn describe(observed: &Observed<'_>, member: &Member<'_>) -> String {
    let name = &member.name;
    if member.is_polling || (observed.projections.is_empty() && member.connection != Connection::Lost) {
        return format!("the nodes have seen no read by a pod of {name}. {UNKNOWN_POD_HINT}");
    }
    format!(
        "{name} neither uses a projection nor reads over HTTP, so it gets no change. If it does read at start-up, restart \
         one pod. Otherwise remove it from its stage, or reconnect it: kubectl confman -n {} onboard {} {} --adopt --apply",
        observed.owner.namespace().unwrap_or_default(),
        observed.owner.spec.path,
        format!("{:?}/{}", name.kind, name.name).to_lowercase()
    )
}
