//! Tests of quorum loss reporting and of the consent to a recovery.

use std::time::Duration;

use super::*;
use crate::controllers::cluster::model::NodeLoss;
use crate::controllers::cluster::plan::change::tests::{claim, modified, running_cluster};
use crate::reason::Cause;
use crate::runtime::conditions;

/// Returns a three-member cluster in which the given nodes have been unreachable for a minute.
fn with_unreachable(ordinals: &[usize]) -> Observed {
    modified(running_cluster(3, 3), |observed| {
        for ordinal in ordinals {
            observed.node_statuses[*ordinal] = None;
            observed.unreachable_for[*ordinal] = Some(Duration::from_mins(1));
        }
    })
}

fn with_lost_volumes(ordinals: &[usize]) -> Observed {
    modified(with_unreachable(ordinals), |observed| {
        for ordinal in ordinals {
            observed.node_losses[*ordinal] = Some(NodeLoss::VolumeLost);
        }
    })
}

fn with_consent(observed: Observed, id: &str) -> Observed {
    modified(observed, |observed| {
        let annotations = observed.cluster.annotations_mut();
        annotations.insert(CONSENT_ANNOTATION.to_owned(), id.to_owned());
    })
}

#[test]
fn permanent_quorum_loss_is_reported_with_instructions() {
    let restarted_empty = modified(with_lost_volumes(&[1]), |observed| {
        let empty = NodeStatus {
            node_id: "another".to_owned(),
            cluster_id: None,
            leader: None,
            members: Vec::new(),
            ..observed.node_statuses[0].clone().expect("a status")
        };
        observed.node_statuses[2] = Some(empty);
    });
    let machine = modified(with_lost_volumes(&[1, 2]), |observed| {
        observed.node_losses[2] = Some(NodeLoss::HostNotReady("worker-2".to_owned()));
    });
    let situations = vec![
        ("one of three", with_lost_volumes(&[1])),
        ("two that may come back", with_unreachable(&[1, 2])),
        ("two of three", with_lost_volumes(&[1, 2])),
        ("one, and one that has begun anew", restarted_empty),
        ("one, and one on a machine that is not ready", machine),
        ("all", with_lost_volumes(&[0, 1, 2])),
    ];
    let lines = situations
        .into_iter()
        .map(|(name, observed)| match quorum_loss_phase(&observed) {
            Some(ClusterPhase::Stalled(Cause { reason, message })) => format!("{name}: {reason}: {message}"),
            other => format!("{name}: {other:?}"),
        });
    insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
}

#[test]
fn consent_applies_only_during_this_clusters_quorum_loss() {
    let five = modified(running_cluster(5, 5), |observed| {
        for ordinal in [0, 1, 2] {
            observed.node_statuses[ordinal] = None;
            observed.unreachable_for[ordinal] = Some(Duration::from_mins(1));
        }
        for (ordinal, term, index) in [(3, 2, 7), (4, 1, 9)] {
            let status = observed.node_statuses[ordinal].as_mut().expect("a status");
            (status.last_log_term, status.last_log_index) = (term, index);
        }
    });
    let briefly_down = modified(with_lost_volumes(&[1, 2]), |observed| {
        observed.unreachable_for[1] = Some(Duration::from_secs(1));
    });
    let used = modified(with_lost_volumes(&[1, 2]), |observed| {
        observed.recovery = Some(Recovery {
            lost_cluster_id: "cluster-0".to_owned(),
            pod: "demo-0".to_owned(),
        });
    });
    let early = with_consent(running_cluster(3, 3), "cluster-1");
    let rejection = rejection_condition(&early).map(|condition| (condition.type_, condition.reason));
    assert_eq!(rejection, Some((RECOVERY_REFUSED, "NothingLost".to_owned())));
    let months_later = modified(with_consent(with_lost_volumes(&[1, 2]), "cluster-1"), |observed| {
        let status = observed.cluster.status.as_mut().expect("a status");
        status.conditions = conditions::merge(&[], rejection_condition(&early).as_slice(), None, &conditions::now());
    });
    let two_lost = || with_lost_volumes(&[1, 2]);
    let consented = |observed| with_consent(observed, "cluster-1");
    let situations = vec![
        ("nobody consented", two_lost()),
        ("two of three are lost", consented(two_lost())),
        ("of two that are left one has the later term", consented(five)),
        ("it was given while nothing was lost", months_later),
        ("another cluster", with_consent(two_lost(), "cluster-0")),
        ("silent for a moment", consented(briefly_down)),
        ("a majority is left", consented(with_lost_volumes(&[0]))),
        ("nobody is left", consented(with_lost_volumes(&[0, 1, 2]))),
        ("the consent to the last recovery", with_consent(used, "cluster-0")),
    ];
    let lines = situations.into_iter().map(|(name, observed)| {
        let what = if let Some(Step::Recover {
            recovery,
            new_cluster_id,
        }) = start_step(&observed)
        {
            format!("{new_cluster_id} of {}", recovery.pod)
        } else if let Some(refused) = rejection_condition(&observed) {
            format!("{}: {}", refused.reason, refused.message)
        } else {
            "nothing".to_owned()
        };
        format!("{name}: {what}")
    });
    insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
}

#[test]
fn consent_given_while_all_down_stays_rejected() {
    let all_away = with_consent(with_unreachable(&[0, 1, 2]), "cluster-1");
    let one_back = modified(with_consent(with_unreachable(&[1, 2]), "cluster-1"), |observed| {
        let status = observed.cluster.status.as_mut().expect("a status");
        status.conditions = conditions::merge(&[], rejection_condition(&all_away).as_slice(), None, &conditions::now());
    });
    assert!(start_step(&one_back).is_none());
}

#[test]
fn failing_recovery_gets_updated_settings_and_volume_size() {
    let observed = modified(with_unreachable(&[0, 1, 2]), |observed| {
        observed.cluster.status = None;
        observed.recovery = Some(Recovery {
            lost_cluster_id: "cluster-0".to_owned(),
            pod: "demo-1".to_owned(),
        });
        for pod in observed.pods.iter_mut().flatten() {
            (pod.is_running, pod.settings_digest) = (false, Some("earlier".to_owned()));
        }
        observed.claims[1] = Some(claim("1Mi", Some("1Mi")));
    });
    let mut steps = Vec::new();
    continue_recovery(&observed, &mut steps);
    assert!(
        matches!(&steps[..], [Step::Change(Operation::ReplacePod { pod, .. }), Step::Change(Operation::GrowVolume { .. })] if pod == "demo-1"),
        "{steps:?}"
    );
}
