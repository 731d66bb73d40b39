//! Tests of the delivery that requests and `ConfigSet`s report for a given rollout progress.

mod handover;
mod ledger;

use std::collections::BTreeMap;

use confman_crds::DELIVERED;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};
use strum::VariantArray as _;

use self::ledger::{pending, status, workload};
use super::DeliveryReason::{CrashLooping, Delivered, Replaced, RollingOut, RolloutBlocked, Undone};
use super::*;
use crate::reason::Reason;

const TIME: &str = "2026-01-01T00:00:00Z";

/// Returns a status in which revision 7 is fully rolled out.
fn status_rolled_out() -> ConfigNamespaceStatus {
    status(&json!({}), &[workload("main", "Delivered", 2)])
}

fn report(revision: i64, origin: ValueOrigin, status: &ConfigNamespaceStatus) -> Option<DeliveryReport> {
    request_report(Some(PublishedChange { revision, origin }), "shop", status, None)
}

#[test]
fn change_from_before_the_rollout_has_no_report() {
    let status = status_rolled_out();
    let reasons = [3, 5].map(|revision| report(revision, ValueOrigin::Own, &status).map(|it| it.reason));
    assert_eq!(reasons, [None, Some(Delivered)]);
}

#[test]
fn only_failure_of_own_projection_blocks_change() {
    let fields = json!({"attempt": 8, "stage": "canary", "changes": pending(true, false)});
    for (reason, expected) in [("NameTaken", RollingOut), ("Forbidden", RolloutBlocked)] {
        let condition = json!({"type": "Projected", "status": "False", "reason": reason, "message": "",
            "lastTransitionTime": TIME});
        let mut status = status(&fields, &[workload("canary", "RollingOut", 1)]);
        status.conditions = vec![serde_json::from_value(condition).expect("a condition")];
        assert_eq!(report(7, ValueOrigin::Own, &status).map(|it| it.reason), Some(expected));
    }
}

#[test]
fn retry_is_replaced_along_with_original_change() {
    let mut status = status_rolled_out();
    status.watch_progress.as_mut().expect("progress").replaced = vec![6];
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
    let progress = crashing.watch_progress.as_mut().expect("progress");
    progress.workloads[0].crash_loop = Some("pod p: crash-looping".to_owned());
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
    let directory = std::fs::canonicalize("../e2e/pods/recorded").expect("the folder");
    insta::with_settings!({snapshot_path => directory, prepend_module_to_snapshot => false}, {
        insta::assert_yaml_snapshot!("rollouts", all);
    });
}
