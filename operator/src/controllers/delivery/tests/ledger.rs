//! Tests of the reports for a ledger that covers all rollouts and the watch.

use confman_api::ids::NamespacePath;
use confman_api::projection::Publication;
use confman_crds::{ConfigNamespaceStatus, StageStatus};
use serde_json::{Value, json};

use crate::controllers::delivery::below::{Descendant, inheriting_part, wait_for_undo};
use crate::controllers::delivery::find_deciding_write;
use crate::controllers::delivery::report::{
    DeliveryReport, PublishedChange, ValueOrigin, change_report, namespace_report,
};
use crate::controllers::delivery::undo::{undo_report, was_still_queued};
use crate::rollout_phase::{RolloutPhase, watch_name, worst_phase};
use crate::runtime::conditions::DeliveryReason::{
    Baking, CrashLooping, Delivered, NotProjected, PartlyProjected, Queued, Replaced, RollingOut, RolloutBlocked,
    Undone, Untested,
};

pub(super) fn workload(name: &str, state: &str, updated: i32) -> Value {
    json!({"kind": "Deployment", "name": name, "stage": name, "state": state, "updated": updated, "desired": 2,
        "restart": {"values": "a"}})
}

pub(super) fn pending(running: bool, failed: bool) -> Value {
    json!([{"revision": 7, "firstRevision": 7, "source": "request a", "running": running, "failed": failed}])
}

/// Returns a status whose newest change is 7. Its mirror is outdated and shows a failure, which no report may use.
pub(super) fn status(fields: &Value, workloads: &[Value]) -> ConfigNamespaceStatus {
    let mut rollout = json!({"revision": 7, "attempt": 0, "failedAttempt": 0, "coversAll": true, "latest": [7]});
    for (name, value) in fields.as_object().expect("an object") {
        rollout[name] = value.clone();
    }
    let mirror = json!({"configMapName": "shop", "digest": "b", "revision": 4, "firstRevision": 1, "stages": [],
        "held": [7], "failed": [{"revision": 7, "contentRevision": 7, "message": "from the mirror"}]});
    let progress = json!({"clusterId": "c", "firstRevision": 3, "revision": 7, "deliveredRevision": 7,
        "suspectsAfter": 0, "workloads": workloads, "rollout": rollout});
    let projection = json!({"configMapName": "shop", "format": "keys", "rollout": {"stages": []}});
    let all = json!({"rollouts": [mirror], "watchProgress": progress, "projections": [projection]});
    serde_json::from_value(all).expect("a status")
}

fn report(status: &ConfigNamespaceStatus, revision: i64) -> DeliveryReport {
    let origin = ValueOrigin::Own;
    change_report(status, PublishedChange { revision, origin }).expect("a report")
}

fn summary(status: &ConfigNamespaceStatus, revision: i64) -> String {
    let report = report(status, revision);
    let workloads: Vec<_> = report
        .workloads
        .iter()
        .map(|found| format!("{} {:?}", found.stage, found.state))
        .collect();
    format!("{:?}: {}", report.reason, workloads.join(", "))
}

#[test]
fn each_change_shows_its_own_stages() {
    let fields = json!({"attempt": 8, "stage": "canary", "changes": pending(true, false)});
    let mut status = status(
        &fields,
        &[workload("canary", "RollingOut", 0), workload("main", "RollingOut", 0)],
    );
    assert_eq!(summary(&status, 5), "Delivered: canary Delivered, main Delivered");
    assert_eq!(summary(&status, 7), "RollingOut: canary RollingOut, main Waiting");
    assert_eq!(summary(&status, 9), "Queued: canary Waiting, main Waiting");
    status.rollouts[0].blocked = Some("over 1 MiB".to_owned());
    assert_eq!(
        [5, 7, 9].map(|revision| report(&status, revision).reason),
        [Delivered, RolloutBlocked, RolloutBlocked]
    );
    assert_eq!(worst_phase(&status), Some(RolloutPhase::Blocked));
}

#[test]
fn finished_change_is_not_delivered_while_a_config_map_is_deferred() {
    let mut status = status(&json!({}), &[workload("main", "Delivered", 2)]);
    status.rollouts[0].stages.push(StageStatus {
        config_map_name: "shop".to_owned(),
        deferred: true,
        ..StageStatus::default()
    });
    let found = report(&status, 7);
    assert_eq!(found.reason, RollingOut);
    assert!(found.message.starts_with("ConfigMap shop waits"), "{found:?}");
}

#[test]
fn bake_is_rolling_out_while_pods_are_replaced() {
    let fields = json!({"attempt": 8, "changes": pending(true, false)});
    for (state, updated, expected) in [("RollingOut", 1, RollingOut), ("Soaking", 2, Baking)] {
        let status = status(&fields, &[workload("main", state, updated)]);
        assert_eq!(report(&status, 7).reason, expected);
    }
}

#[test]
fn bake_ignores_workload_that_the_change_does_not_reach() {
    let unused = json!([{"revision": 7, "all": false, "keys": [], "workloads": ["Deployment other"]}]);
    let fields = json!({"attempt": 8, "changes": pending(true, false), "unused": unused});
    let status = status(
        &fields,
        &[workload("main", "Soaking", 2), workload("other", "RollingOut", 0)],
    );
    assert_eq!(summary(&status, 7), "Baking: main Soaking");
    assert!(!report(&status, 7).message.contains("other"));
}

#[test]
fn outcome_applies_only_to_the_listed_change() {
    let healthy = workload("main", "Delivered", 2);
    let mut crashing = healthy.clone();
    crashing["crashLoop"] = json!("pod p");
    let mut empty = healthy.clone();
    empty["desired"] = json!(0);
    for (fields, workload, reason, part) in [
        (json!({}), &healthy, Delivered, "delivered to Deployment main (2/2)"),
        (json!({}), &crashing, CrashLooping, "pod p"),
        (json!({"secret": [7]}), &healthy, NotProjected, "secrets"),
        (json!({"partlySecret": [7]}), &healthy, PartlyProjected, "secrets"),
        (
            json!({"unprojected": [7]}),
            &healthy,
            Delivered,
            "nothing was restarted",
        ),
        (json!({"untested": true}), &empty, Untested, "stage main ran no pod"),
    ] {
        let mut status = status(&fields, std::slice::from_ref(workload));
        let found = report(&status, 7);
        assert!(found.reason == reason && found.message.contains(part), "{found:?}");
        assert_eq!(report(&status, 5).reason, Delivered);
        status.watch_progress.as_mut().expect("progress").replaced = vec![5];
        assert_eq!(report(&status, 5).reason, Replaced);
    }
}

#[test]
fn undo_waits_for_returning_pods_here_and_below() {
    for (returning, here, phase) in [
        (true, RollingOut, RolloutPhase::Running),
        (false, Undone, RolloutPhase::Complete),
    ] {
        let mut main = workload("main", "Delivered", 2);
        main["restart"]["returning"] = json!(returning);
        let status = status(&json!({}), &[main]);
        assert_eq!(undo_report(String::new(), 7, Some(&status)).reason, here);
        assert_eq!(undo_report(String::new(), 9, Some(&status)).reason, Queued);
        assert_eq!(worst_phase(&status), Some(phase));
        let path = NamespacePath::parse("/a/b").expect("a path");
        let below = [Descendant { path, status }];
        let wait = |indexes| wait_for_undo(DeliveryReport::new(Undone, ""), &below, indexes).reason;
        assert_eq!([(5, 7), (7, 9)].map(wait), [here, RollingOut]);
    }
}

#[test]
fn watch_withholds_nothing() {
    let watched = |failed| {
        let mut api = workload("watch", "Soaking", 2);
        api["restart"] = Value::Null;
        let mut status = status(&json!({"attempt": 6, "changes": pending(false, failed)}), &[api]);
        status.projections.clear();
        status.watch = serde_json::from_value(json!({})).expect("a watch");
        status
    };
    assert_eq!(summary(&watched(false), 7), "Baking: watch Soaking");
    let failed = watched(true);
    assert!(report(&failed, 7).message.starts_with("request a has failed"));
    assert_eq!(undo_report(String::new(), 9, Some(&failed)).reason, Undone);
    assert!(!was_still_queued(&report(&failed, 9), Some(&failed), false));
    assert_eq!(watch_name(&failed.watch_progress.expect("progress")), "watch");
}

#[test]
fn descendant_needs_an_effective_projection() {
    let mut status = status(&json!({}), &[]);
    assert!(inheriting_part(status.clone()).is_none());
    status.projections[0].effective = Some(true);
    assert!(inheriting_part(status).is_some());
}

#[test]
fn missing_workload_blocks_only_a_namespace_with_readers() {
    for (blocks, state) in [(false, "Waiting"), (true, "Waiting"), (true, "Delivered")] {
        let fields = json!({"missing": ["Deployment main"], "missingBlocks": blocks});
        let status = status(&fields, &[workload("main", state, 0)]);
        assert_eq!(
            namespace_report(&status).expect("a report").reason == RolloutBlocked,
            blocks
        );
        assert_eq!(worst_phase(&status) == Some(RolloutPhase::Blocked), blocks);
    }
}

#[test]
fn only_a_change_that_was_waiting_expires_in_the_queue() {
    for (running, failed, expected) in [(false, false, true), (true, false, false), (false, true, false)] {
        let status = status(
            &json!({"changes": pending(running, failed)}),
            &[workload("main", "Soaking", 2)],
        );
        assert_eq!(was_still_queued(&report(&status, 7), Some(&status), false), expected);
        assert!(!was_still_queued(&DeliveryReport::new(Queued, ""), Some(&status), true));
    }
}

#[test]
fn edit_that_lists_a_withheld_value_follows_it_and_not_a_later_undo() {
    let writes = [7, 9].map(|index| {
        let write = json!({"index": index, "namespace": "/shop", "isUndo": index == 9, "isUndone": false,
            "isReplaced": false, "autoUndo": false});
        serde_json::from_value::<Publication>(write).expect("a publication")
    });
    for (changes, expected) in [(pending(false, true), 7), (pending(true, false), 7), (json!([]), 9)] {
        let status = status(&json!({"changes": changes}), &[]);
        assert_eq!(
            find_deciding_write(&writes, 11, &status).expect("a write").index,
            expected
        );
    }
}
