//! Tests of the delivery that requests and `ConfigSet`s report for a given rollout progress.

mod ledger;

use std::collections::BTreeMap;

use confman_crds::{DELIVERED, RolloutStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};
use strum::VariantArray as _;

use super::DeliveryReason::{
    CrashLooping, Delivered, NotProjected, PartlyProjected, Replaced, RolloutBlocked, Soaking, Undone,
};
use super::*;
use crate::reason::Reason;

const TIME: &str = "2026-01-01T00:00:00Z";

/// Returns a status in which revision 5 is fully rolled out and revision 7 is in the canary stage.
fn status_in_canary(state: &str, message: Option<&str>) -> ConfigNamespaceStatus {
    let workload = |name, state, message| json!([{"kind": "Deployment", "name": name, "state": state, "updated": 2, "desired": 2, "message": message}]);
    let failure = (state == "Failed").then_some("stage canary failed");
    let stages = json!([
        {"name": "canary", "configMapName": "shop-canary", "digest": "b", "revision": 7, "deliveredRevision": 5, "restart": "7-b",
            "failure": failure, "workloads": workload("shop-canary", state, message)},
        {"name": "main", "configMapName": "shop", "digest": "a", "revision": 5, "deliveredRevision": 5,
            "workloads": workload("shop", "Delivered", None)}]);
    let rollout = json!({"configMapName": "shop", "digest": "b", "revision": 7, "firstRevision": 3, "changes": [7],
        "lastGood": {"digest": "a", "revision": 5}, "stages": stages});
    serde_json::from_value(json!({"rollouts": [rollout]})).expect("a status")
}

/// Returns a status in which revision 7 is fully rolled out.
fn status_rolled_out() -> ConfigNamespaceStatus {
    let mut status = status_in_canary("Delivered", None);
    let rollout = &mut status.rollouts[0];
    rollout.last_good = serde_json::from_value(json!({"digest": "b", "revision": 7})).expect("content");
    for stage in &mut rollout.stages {
        (stage.digest, stage.restart) = ("b".to_owned(), None);
    }
    status
}

fn report(revision: i64, origin: ValueOrigin, status: &ConfigNamespaceStatus) -> Option<DeliveryReport> {
    request_report(Some(PublishedChange { revision, origin }), "shop", status, None)
}

fn reason(revision: i64, mut status: ConfigNamespaceStatus, edit: fn(&mut RolloutStatus)) -> DeliveryReason {
    edit(&mut status.rollouts[0]);
    report(revision, ValueOrigin::Own, &status).expect("a report").reason
}

#[test]
fn change_reports_only_its_own_rollout() {
    for (revision, state, message, expected) in [
        (3, "Soaking", None, None),
        (
            5,
            "Failed",
            Some("pod p"),
            Some("Delivered [Delivered, Delivered]: delivered to Deployment shop-canary (2/2); Deployment shop (2/2)"),
        ),
        (
            7,
            "RollingOut",
            Some("pod p: not ready"),
            Some("RollingOut [RollingOut, Waiting]: restarting Deployment shop-canary (2/2): pod p: not ready"),
        ),
        (
            7,
            "Soaking",
            None,
            Some("Soaking [Soaking, Waiting]: soaking in Deployment shop-canary (2/2)"),
        ),
        (
            7,
            "Failed",
            Some("pod p"),
            Some("RolloutFailed [Failed, Waiting]: stage canary failed"),
        ),
        (
            7,
            "Waiting",
            Some("it is paused"),
            Some("RolloutBlocked [Waiting, Waiting]: Deployment shop-canary (2/2): it is paused"),
        ),
        (
            9,
            "Failed",
            Some("pod p"),
            Some("Queued [Waiting, Waiting]: waiting for an earlier stage, or for the bake of an earlier change"),
        ),
    ] {
        let summary = report(revision, ValueOrigin::Own, &status_in_canary(state, message)).map(|report| {
            let states: Vec<_> = report.workloads.iter().map(|workload| workload.state).collect();
            format!("{:?} {states:?}: {}", report.reason, report.message)
        });
        assert_eq!(summary.as_deref(), expected);
    }
}

#[test]
fn only_failure_of_own_projection_blocks_change() {
    let projected = |reason: &str| {
        let condition = json!([{"type": "Projected", "status": "False", "reason": reason, "message": "", "lastTransitionTime": TIME}]);
        ConfigNamespaceStatus {
            conditions: serde_json::from_value(condition).expect("conditions"),
            ..status_in_canary("Soaking", None)
        }
    };
    assert_eq!(reason(7, projected("NameTaken"), |_| ()), Soaking);
    assert_eq!(reason(7, projected("Forbidden"), |_| ()), RolloutBlocked);
    let too_large = |rollout: &mut RolloutStatus| rollout.blocked = Some("over 1 MiB".to_owned());
    assert_eq!(reason(9, projected("TooLarge"), too_large), RolloutBlocked);
    assert_eq!(reason(5, projected("TooLarge"), too_large), Delivered);
}

#[test]
fn change_never_given_to_pods_is_not_reported_running() {
    assert_eq!(reason(6, status_rolled_out(), |it| it.replaced = vec![6]), Replaced);
    assert_eq!(reason(6, status_rolled_out(), |it| it.withheld = vec![6]), NotProjected);
    let with_secret = |it: &mut RolloutStatus| it.partly_withheld = vec![7];
    assert_eq!(reason(7, status_rolled_out(), with_secret), PartlyProjected);
    assert_eq!(reason(7, status_in_canary("Soaking", None), with_secret), Soaking);
    let mut status = status_rolled_out();
    status.rollouts[0].unprojected = vec![6];
    let unprojected = report(6, ValueOrigin::Own, &status).expect("a report");
    assert_eq!((unprojected.reason, unprojected.workloads), (Delivered, Vec::new()));
}

#[test]
fn retry_is_replaced_along_with_original_change() {
    let mut status = status_rolled_out();
    status.rollouts[0].replaced = vec![6];
    for (revision, origin, expected) in [
        (6, ValueOrigin::EarlierAndReplaced, Replaced),
        (i64::MAX, ValueOrigin::EarlierAndReplaced, Replaced),
        (6, ValueOrigin::Earlier, Delivered),
        (5, ValueOrigin::EarlierAndReplaced, Delivered),
        (3, ValueOrigin::Earlier, Delivered),
    ] {
        let reason = report(revision, origin, &status).map(|report| report.reason);
        assert_eq!(reason, Some(expected), "{revision} {origin:?}");
    }
}

#[test]
fn crash_loop_after_bake_suspends_delivered() {
    let (healthy, mut crashing) = (status_rolled_out(), status_rolled_out());
    crashing.rollouts[0].stages[1].workloads[0].crash_loop = Some("pod p: crash-looping".to_owned());
    let change = PublishedChange {
        revision: 7,
        origin: ValueOrigin::Own,
    };
    let mut stored = None;
    for (status, expected) in [(&healthy, Delivered), (&crashing, CrashLooping), (&healthy, Delivered)] {
        stored = request_report(Some(change), "shop", status, stored);
        assert_eq!(stored.as_ref().map(|report| report.reason), Some(expected));
    }
}

#[test]
fn config_set_with_waiting_edit_is_not_delivered() {
    let status = |generation: i64| -> ConfigSetStatus {
        let status = json!({"request": "shop-1", "observedGeneration": generation, "conditions": [{"type": DELIVERED,
            "status": "True", "reason": DELIVERED, "message": "", "lastTransitionTime": TIME}]});
        serde_json::from_value(status).expect("a status")
    };
    assert!(final_report_for_same_edit(&status(1), &status(1)).is_some());
    assert_eq!(final_report_for_same_edit(&status(1), &status(2)), None);
}

/// `make gitops` runs the Argo CD and Flux health rules in `manifests/gitops` against this snapshot.
#[test]
fn committed_gitops_rollout_conditions_snapshot_is_current() {
    let at = Time(jiff::Timestamp::UNIX_EPOCH);
    let conditions_of = |reason: DeliveryReason| -> (&str, Value) {
        let mut status = ConfigSetStatus {
            observed_generation: Some(1),
            conditions: conditions::merge(&[], &Reason::Published.with("it is live").ready(), Some(1), &at),
            ..ConfigSetStatus::default()
        };
        let report = DeliveryReport::new(reason, "details of the rollout");
        apply_report(Some(report), &[], &mut status);
        assert_eq!(
            conditions::is_true(&status.conditions, "Stalled"),
            reason.needs_attention()
        );
        for condition in &mut status.conditions {
            condition.last_transition_time = at.clone();
        }
        (reason.into(), json!(status.conditions))
    };
    let reasons = DeliveryReason::VARIANTS.iter().filter(|reason| **reason != Undone);
    let all: BTreeMap<_, _> = reasons.copied().map(conditions_of).collect();
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../e2e/gitops/recorded");
    insta::with_settings!({snapshot_path => directory, prepend_module_to_snapshot => false}, {
        insta::assert_yaml_snapshot!("rollouts", all);
    });
}

#[test]
fn undo_waits_only_for_stages_that_had_the_change() {
    // The canary is getting revision 7, and the main stage has revision 5.
    for (live, canary, expected) in [
        (6..7, "RollingOut", DeliveryReason::RollingOut),
        (6..7, "Failed", DeliveryReason::RolloutFailed),
        (6..7, "Soaking", Undone),
        (5..7, "Soaking", Soaking),
        (6..8, "Soaking", DeliveryReason::Queued),
    ] {
        let report = undo_report(String::new(), &live, Some(&status_in_canary(canary, None)));
        assert_eq!(report.reason, expected, "{live:?} {canary}");
    }
    let mut status = status_in_canary("Soaking", None);
    status.rollouts[0].delivered_early = vec![6];
    assert_eq!(undo_report(String::new(), &(6..7), Some(&status)).reason, Soaking);
}
