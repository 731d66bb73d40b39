//! Tests of the plans for a cluster below the floor.

use super::*;
use crate::controllers::cluster::model::{ExecutionResult, Operation, Step};
use crate::controllers::cluster::plan::change::tests::{modified, running_cluster};
use crate::controllers::cluster::plan::plan;
use crate::controllers::cluster::status::compute_status;
use crate::runtime::conditions;

const OLD: &str = "0.3.0";
const NEW: &str = env!("CARGO_PKG_VERSION");

/// The state of a pod, with the release that its node reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pod {
    Outdated(&'static str),
    Updated(&'static str),
    /// Outdated and terminating, but it still answers.
    Stopping,
    /// Outdated and running, but it does not answer.
    Silent,
    /// Updated, but it does not run.
    Pending,
    /// Updated, but its volume is lost.
    Lost,
}
use Pod::{Lost, Outdated, Pending, Silent, Stopping, Updated};

/// Returns a cluster below the floor whose first node leads.
fn cluster(pods: &[Pod]) -> Observed {
    let mut observed = running_cluster(pods.len(), pods.len());
    observed.cluster_version = Some(MIN_SERVING_VERSION - 1);
    for (ordinal, state) in pods.iter().enumerate() {
        let pod = observed.pods[ordinal].as_mut().expect("a pod");
        if matches!(state, Outdated(_) | Stopping | Silent) {
            pod.settings_digest = Some("earlier".to_owned());
        }
        pod.is_terminating = *state == Stopping;
        pod.is_running = !matches!(state, Pending | Lost);
        observed.node_losses[ordinal] = (*state == Lost).then_some(NodeLoss::VolumeLost);
        let status = &mut observed.node_statuses[ordinal];
        match state {
            Outdated(release) | Updated(release) => {
                (*release).clone_into(&mut status.as_mut().expect("it is up").version);
            }
            Stopping => OLD.clone_into(&mut status.as_mut().expect("it is up").version),
            Silent | Pending | Lost => *status = None,
        }
    }
    observed
}

fn operations(observed: &Observed) -> impl Iterator<Item = Operation> {
    plan(observed).steps.into_iter().filter_map(|step| {
        if let Step::Change(operation) = step {
            Some(operation)
        } else {
            None
        }
    })
}

fn ordinal_of(pod: &str) -> usize {
    pod.trim_start_matches("demo-").parse().expect("an ordinal")
}

fn replaced(observed: &Observed) -> Vec<usize> {
    let pods = operations(observed).filter_map(|operation| {
        if let Operation::ReplacePod { pod, .. } = operation {
            Some(ordinal_of(&pod))
        } else {
            None
        }
    });
    pods.collect()
}

/// Returns `Stalled` or `Reconciling` as `TYPE REASON: MESSAGE`, and checks that the cluster is not ready.
fn activity(observed: &Observed) -> String {
    let (result, now) = (ExecutionResult::default(), conditions::now());
    let all = compute_status(observed, &plan(observed), &result, None, &now).conditions;
    assert!(!conditions::is_true(&all, "Ready"), "{all:?}");
    let found = conditions::find(&all, "Stalled", "True").or_else(|| conditions::find(&all, "Reconciling", "True"));
    let found = found.expect("one of them is set");
    format!("{} {}: {}", found.type_, found.reason, found.message)
}

#[track_caller]
fn assert_plan(pods: &[Pod], expected: &[usize], parts: &[&str]) {
    let observed = cluster(pods);
    assert_eq!(replaced(&observed), expected, "{pods:?}");
    let activity = activity(&observed);
    assert!(parts.iter().all(|part| activity.contains(part)), "{pods:?}: {activity}");
}

#[test]
fn old_cluster_keeps_its_pods_and_names_the_step() {
    let parts = ["Stalled ClusterVersionTooOld", "Take a backup, then set spec.image"];
    assert_plan(&[Updated(OLD); 3], &[], &parts);
    let paused = modified(cluster(&[Updated(OLD); 3]), |it| it.cluster.spec.paused = true);
    let without_version = modified(cluster(&[Updated("0.1.0"); 3]), |it| it.cluster_version = None);
    for observed in [paused, without_version] {
        assert!(activity(&observed).starts_with(parts[0]), "{}", activity(&observed));
    }
}

#[test]
fn one_pod_goes_first_and_the_others_follow_together() {
    let old = Outdated(OLD);
    assert_plan(&[old; 3], &[2], &["Reconciling RollingUpdate"]);
    assert_plan(&[old, old, Stopping], &[], &["waiting until demo-2"]);
    assert_plan(
        &[old, old, Updated(NEW)],
        &[0, 1],
        &["Reconciling ColdStart", "at once"],
    );
    assert_plan(
        &[Stopping, Stopping, Updated(NEW)],
        &[],
        &["waiting for demo-0, demo-1"],
    );
    assert_plan(&[Updated(NEW); 3], &[], &["Reconciling ClusterVersionTooOld"]);
    assert_plan(&[old], &[0], &["demo-0 is replaced"]);
}

#[test]
fn wrong_image_reaches_one_pod_and_can_be_reverted() {
    let old = Outdated(OLD);
    assert_plan(&[old, old, Pending], &[], &["waiting until demo-2"]);
    assert_plan(&[old, old, Updated("0.8.0")], &[], &["Stalled", "release 0.8.0"]);
    for first in [Outdated("0.8.0"), Outdated(NEW), Silent] {
        assert_plan(&[Updated(OLD), Updated(OLD), first], &[2], &["set spec.image"]);
    }
}

#[test]
fn other_settings_roll_through_an_old_cluster() {
    assert_plan(&[Outdated(OLD), Outdated(OLD), Updated(OLD)], &[1], &["set spec.image"]);
}

#[test]
fn old_nodes_serve_while_a_pod_is_down() {
    let old = Outdated(OLD);
    assert_plan(&[old, Silent, old], &[1], &["RollingUpdate"]);
    assert_plan(&[old, Silent, Updated(NEW)], &[1], &["waiting for demo-1"]);
    assert_plan(&[old, Pending, Updated(NEW)], &[], &["waiting for demo-1"]);
    assert_plan(&[Silent, Silent, Updated(NEW)], &[0, 1], &["ColdStart"]);
    assert_plan(&[Silent; 3], &[], &["NoQuorum"]);
}

#[test]
fn lost_volume_is_replaced_before_during_and_after() {
    let (old, new) = (Outdated(OLD), Updated(NEW));
    for (pods, expected) in [
        ([old, Lost, old], vec![]),
        ([old, Lost, new], vec![0]),
        ([new, Lost, new], vec![]),
    ] {
        let observed = cluster(&pods);
        assert_eq!(replaced(&observed), expected, "{pods:?}");
        let is_renewal = |it: Operation| matches!(it, Operation::RecreateVolume { pod, .. } if pod == "demo-1");
        assert!(operations(&observed).any(is_renewal), "{pods:?}");
    }
    assert_plan(&[old, new, Lost, Lost, Lost], &[], &["Stalled QuorumLost"]);
}

#[test]
fn rolling_update_waits_for_the_end_of_the_rollback_window() {
    let recent = Outdated("0.10.0");
    let parts = ["Reconciling ClusterVersionTooOld", "rollback window"];
    assert_plan(&[recent; 3], &[], &parts);
    assert_plan(&[recent, recent, Updated(NEW)], &[], &parts);
    let raised = modified(cluster(&[recent; 3]), |it| {
        it.cluster_version = Some(MIN_SERVING_VERSION);
    });
    assert_eq!(replaced(&raised), [2]);
}

#[test]
fn cluster_is_not_ready_before_its_version_is_known() {
    let restored = modified(cluster(&[Updated(NEW); 3]), |it| it.cluster_version = None);
    assert!(activity(&restored).starts_with("Reconciling NodesStarting"));
}

#[test]
fn old_nodes_are_not_bootstrapped() {
    let mut observed = cluster(&[Updated(OLD); 3]);
    (observed.cluster.status, observed.cluster_version) = (None, None);
    for status in observed.node_statuses.iter_mut().flatten() {
        status.cluster_id = None;
    }
    assert!(!plan(&observed).steps.iter().any(|it| matches!(it, Step::Initialise(_))));
    assert!(activity(&observed).starts_with("Stalled ClusterVersionTooOld"));
}

/// Explores every order of events, with an operator that may stop after any one deletion.
#[test]
fn every_history_ends_with_new_pods_and_a_bad_image_takes_one() {
    for (count, started) in [1, 3, 5]
        .into_iter()
        .flat_map(|count| [Updated(NEW), Updated("0.8.0"), Pending].map(|started| (count, started)))
    {
        let mut states = vec![vec![Outdated(OLD); count]];
        let mut visited = 0;
        while let Some(pods) = states.get(visited).cloned() {
            visited += 1;
            let with = |ordinal: usize, state| {
                let mut next = pods.clone();
                next[ordinal] = state;
                next
            };
            let mut next: Vec<_> = replaced(&cluster(&pods)).iter().map(|it| with(*it, Stopping)).collect();
            for (ordinal, pod) in pods.iter().enumerate() {
                next.extend((*pod == Stopping).then(|| with(ordinal, Pending)));
                next.extend((*pod == Pending && started != Pending).then(|| with(ordinal, started)));
            }

            let touched = pods.iter().filter(|pod| **pod != Outdated(OLD)).count();
            assert!(touched <= 1 || pods.contains(&Updated(NEW)), "{pods:?}");
            if next.is_empty() {
                assert_eq!(touched, if started == Updated(NEW) { count } else { 1 }, "{pods:?}");
            }
            next.retain(|state| !states.contains(state));
            states.extend(next);
        }
    }
}
