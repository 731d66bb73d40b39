//! Enriches a workload with causes that Kubernetes reports only in Events: volumes, networking, probes and denied pods.

use k8s_openapi::api::core::v1::Event;
use kube::Api;
use kube::api::ListParams;

use super::pod::with_detail;
use crate::controllers::rollout::model::facts::{Pod, PodState, Workload};

/// Reasons of Events about a pod whose containers cannot be created.
const STARTUP_FAILURE_REASONS: [&str; 5] = [
    "FailedMount",
    "FailedAttachVolume",
    "FailedMapVolume",
    "FailedCreatePodSandBox",
    "NetworkNotReady",
];

/// Adds causes from Events to the newest waiting pod, to the newest unready pod with an exited container, and to the
/// workload if it lacks pods. A failure to list Events is ignored.
pub(super) async fn add_causes_from_events(workload: &mut Workload, events: &Api<Event>) {
    let pods = workload.pods.as_deref_mut().unwrap_or_default();
    // Sort newest first, since the newest pod has the content that is being rolled out.
    pods.sort_by_key(|pod| std::cmp::Reverse(pod.created_at));
    if let Some(pod) = pods.iter_mut().find(|pod| pod.state == PodState::Waiting) {
        explain_waiting(pod, &list_events(events, &pod.uid).await);
    }
    let has_exited = |pod: &&mut Pod| pod.last_exit.is_some() && pod.state != PodState::Ready;
    if let Some(pod) = pods.iter_mut().find(has_exited) {
        explain_exit(pod, &list_events(events, &pod.uid).await);
    }
    let lacks_pods = usize::try_from(workload.desired).is_ok_and(|desired| pods.len() < desired);
    if lacks_pods && workload.create_error.is_none() && pods.iter().all(|pod| pod.is_ready) {
        let events = list_events(events, &workload.uid).await;
        let last = events
            .iter()
            .rfind(|event| has_reason(event, &["FailedCreate", "SuccessfulCreate"]));
        let failed = last.filter(|event| has_reason(event, &["FailedCreate"]));
        workload.create_error = failed.map(|event| with_detail("FailedCreate", event.message.as_deref()));
    }
}

/// Lists the Events about the object with `uid`, oldest first; empty if they cannot be listed.
async fn list_events(events: &Api<Event>, uid: &str) -> Vec<Event> {
    let params = ListParams::default().fields(&format!("involvedObject.uid={uid}"));
    let found = events.list(&params).await;
    let found = found.inspect_err(|error| tracing::debug!(%error, "cannot list Events"));
    let mut found = found.map_or_default(|list| list.items);
    found.sort_by_key(|event| event.last_timestamp.as_ref().map(|at| at.0));
    found
}

fn has_reason(event: &Event, reasons: &[&str]) -> bool {
    event.reason.as_deref().is_some_and(|reason| reasons.contains(&reason))
}

fn explain_waiting(pod: &mut Pod, events: &[Event]) {
    if let Some(event) = events.iter().rfind(|event| has_reason(event, &STARTUP_FAILURE_REASONS)) {
        let cause = with_detail(event.reason.as_deref().unwrap_or_default(), event.message.as_deref());
        pod.message = format!("{}: {cause}", pod.message);
        // A key missing from a volume's `items` is caused by the change, just like a key missing from `env`, so count
        // it as a crash.
        if cause.contains("configmap references non-existent config key") {
            pod.state = PodState::Crashing;
        }
    }
}

/// Adds to the pod's messages which probe killed its container. The probe's output is omitted, because it may contain
/// secrets and these messages reach the audit log.
fn explain_exit(pod: &mut Pod, events: &[Event]) {
    let kills = events.iter().filter(|event| has_reason(event, &["Killing"]));
    let messages: Vec<_> = kills.filter_map(|event| event.message.as_deref()).collect();
    let is_mentioned = |probe: &&str| {
        messages
            .iter()
            .any(|message| message.contains(&format!("failed {probe}")))
    };
    if let Some(probe) = ["liveness probe", "startup probe"].into_iter().find(is_mentioned) {
        for text in [&mut pod.message]
            .into_iter()
            .chain(pod.last_exit.as_mut().map(|exit| &mut exit.message))
        {
            *text = format!("{text}, after it failed its {probe}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_mount_is_crash_only_for_missing_key() {
        for (cause, expected) in [
            ("configmap references non-existent config key: port", PodState::Crashing),
            ("secret \"tls\" not found", PodState::Waiting),
        ] {
            let event = Event {
                reason: Some("FailedMount".to_owned()),
                message: Some(format!("MountVolume.SetUp failed for volume \"config\" : {cause}")),
                ..Event::default()
            };
            let mut pod = Pod::default();
            explain_waiting(&mut pod, &[event]);
            assert_eq!((pod.state, pod.message.contains(cause)), (expected, true));
        }
    }
}
