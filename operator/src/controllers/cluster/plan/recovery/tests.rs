//! Each way to lose members, what is said about it, and what a consent brings.

use std::time::Duration;

use super::*;
use crate::controllers::cluster::model::Loss;
use crate::controllers::cluster::plan::change::tests::{claim, cluster, with};
use crate::runtime::conditions;

/// Three members of which `silent` have not answered for a minute.
fn without(silent: &[usize]) -> Observed {
    with(cluster(3, 3), |observed| {
        for ordinal in silent {
            observed.answers[*ordinal] = None;
            observed.silent[*ordinal] = Some(Duration::from_mins(1));
        }
    })
}

fn lost(ordinals: &[usize]) -> Observed {
    with(without(ordinals), |observed| {
        for ordinal in ordinals {
            observed.lost[*ordinal] = Some(Loss::Volume);
        }
    })
}

fn consented(observed: Observed, id: &str) -> Observed {
    with(observed, |observed| {
        let annotations = observed.cluster.annotations_mut();
        annotations.insert(CONSENT.to_owned(), id.to_owned());
    })
}

#[test]
fn a_majority_that_will_not_come_back_is_told_with_what_to_do() {
    let begun_anew = with(lost(&[1]), |observed| {
        let empty = NodeStatus {
            node_id: "another".to_owned(),
            cluster_id: None,
            leader: None,
            members: Vec::new(),
            ..observed.answers[0].clone().expect("it answers")
        };
        observed.answers[2] = Some(empty);
    });
    let machine = with(lost(&[1, 2]), |observed| {
        observed.lost[2] = Some(Loss::Machine("worker-2".to_owned()));
    });
    let situations = vec![
        ("one of three", lost(&[1])),
        ("two that may come back", without(&[1, 2])),
        ("two of three", lost(&[1, 2])),
        ("one, and one that has begun anew", begun_anew),
        ("one, and one on a machine that is not ready", machine),
        ("all", lost(&[0, 1, 2])),
    ];
    let lines = situations
        .into_iter()
        .map(|(name, observed)| match standing(&observed) {
            Some(Standing::Stalled(reason, message)) => format!("{name}: {reason}: {message}"),
            other => format!("{name}: {other:?}"),
        });
    insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
}

#[test]
fn a_consent_counts_while_a_majority_is_lost_and_for_this_cluster_only() {
    let five = with(cluster(5, 5), |observed| {
        for ordinal in [0, 1, 2] {
            observed.answers[ordinal] = None;
            observed.silent[ordinal] = Some(Duration::from_mins(1));
        }
        for (ordinal, term, index) in [(3, 2, 7), (4, 1, 9)] {
            let answer = observed.answers[ordinal].as_mut().expect("it answers");
            (answer.last_log_term, answer.last_log_index) = (term, index);
        }
    });
    let moment = with(lost(&[1, 2]), |observed| {
        observed.silent[1] = Some(Duration::from_secs(1));
    });
    let used = with(lost(&[1, 2]), |observed| {
        observed.recovery = Some(Recovery {
            lost: "cluster-0".to_owned(),
            pod: "demo-0".to_owned(),
        });
    });
    let early = consented(cluster(3, 3), "cluster-1");
    let told = refused(&early).map(|wanted| (wanted.type_, wanted.reason));
    assert_eq!(told, Some((REFUSED, NOTHING_LOST.to_owned())));
    let months_later = with(consented(lost(&[1, 2]), "cluster-1"), |observed| {
        let status = observed.cluster.status.as_mut().expect("a status");
        status.conditions = conditions::merge(&[], refused(&early).as_slice(), None, &conditions::now());
    });
    let situations = vec![
        ("nobody consented", lost(&[1, 2])),
        ("two of three are lost", consented(lost(&[1, 2]), "cluster-1")),
        (
            "of two that are left one has the later term",
            consented(five, "cluster-1"),
        ),
        ("it was given while nothing was lost", months_later),
        ("another cluster", consented(lost(&[1, 2]), "cluster-0")),
        ("silent for a moment", consented(moment, "cluster-1")),
        ("a majority is left", consented(lost(&[0]), "cluster-1")),
        ("nobody is left", consented(lost(&[0, 1, 2]), "cluster-1")),
        ("the consent to the last recovery", consented(used, "cluster-0")),
    ];
    let lines = situations.into_iter().map(|(name, observed)| {
        let what = if let Some(Step::Recover { recovery, next }) = begin(&observed) {
            format!("{next} of {}", recovery.pod)
        } else if let Some(refused) = refused(&observed) {
            format!("{}: {}", refused.reason, refused.message)
        } else {
            "nothing".to_owned()
        };
        format!("{name}: {what}")
    });
    insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
}

#[test]
fn a_consent_that_came_while_all_were_away_does_not_count_for_the_first_that_is_back() {
    let all_away = consented(without(&[0, 1, 2]), "cluster-1");
    let one_back = with(consented(without(&[1, 2]), "cluster-1"), |observed| {
        let status = observed.cluster.status.as_mut().expect("a status");
        status.conditions = conditions::merge(&[], refused(&all_away).as_slice(), None, &conditions::now());
    });
    assert!(begin(&one_back).is_none());
}

#[test]
fn a_recovery_that_fails_gets_the_settings_and_the_room_that_the_spec_has_by_now() {
    let observed = with(without(&[0, 1, 2]), |observed| {
        observed.cluster.status = None;
        observed.recovery = Some(Recovery {
            lost: "cluster-0".to_owned(),
            pod: "demo-1".to_owned(),
        });
        for pod in observed.pods.iter_mut().flatten() {
            (pod.is_running, pod.settings) = (false, Some("earlier".to_owned()));
        }
        observed.claims[1] = Some(claim("1Mi", Some("1Mi")));
    });
    let mut steps = Vec::new();
    go_on(&observed, &mut steps);
    assert!(
        matches!(&steps[..], [Step::Change(Act::ReplacePod { pod, .. }), Step::Change(Act::GrowVolume { .. })] if pod == "demo-1"),
        "{steps:?}"
    );
}
