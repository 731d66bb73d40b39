//! Tests of the reports for rollouts and a watch that the ledger has not taken over.

use confman_crds::ConfigNamespaceStatus;
use serde_json::{Value, json};

use super::ledger;
use crate::controllers::delivery::report::{PublishedChange, ValueOrigin, change_report, namespace_report};
use crate::controllers::delivery::undo::undo_report;
use crate::controllers::delivery::unfinished_revisions;
use crate::rollout_phase::{RolloutPhase, worst_phase};
use crate::runtime::conditions::DeliveryReason::{self, Queued, RolloutBlocked, RolloutFailed, Undone};

/// Returns a status in which revision 5 is good, 4 and 7 have failed, and 9 came later.
fn failed_rollout(blocked: &Value) -> ConfigNamespaceStatus {
    let stage = json!({"name": "main", "configMapName": "shop", "digest": "a", "revision": 5, "deliveredRevision": 5,
        "failure": "pods crash", "workloads": []});
    let rollout = json!({"configMapName": "shop", "digest": "b", "revision": 7, "firstRevision": 3, "changes": [7],
        "failed": [{"revision": 4, "contentRevision": 4, "message": "a check failed"}], "deferred": [9],
        "lastGood": {"digest": "a", "revision": 5}, "stages": [stage], "blocked": blocked});
    let projection = json!({"configMapName": "shop", "format": "keys", "rollout": {"stages": []}});
    serde_json::from_value(json!({"rollouts": [rollout], "projections": [projection]})).expect("a status")
}

fn reason(status: &ConfigNamespaceStatus, revision: i64) -> Option<DeliveryReason> {
    let origin = ValueOrigin::Own;
    change_report(status, PublishedChange { revision, origin }).map(|report| report.reason)
}

#[test]
fn blocked_handover_reports_every_unproven_change_with_the_way_out() {
    let status = failed_rollout(&json!("revert or accept"));
    assert_eq!(
        [4, 5, 7, 9].map(|revision| reason(&status, revision)),
        [Some(RolloutFailed), None, Some(RolloutFailed), Some(RolloutBlocked)]
    );
    let report = namespace_report(&status).expect("a report");
    assert_eq!(report.message, "a check failed; revert or accept");
    assert_eq!(unfinished_revisions(&status), [4, 7, 9].into());
    assert_eq!(worst_phase(&status), Some(RolloutPhase::Blocked));
}

#[test]
fn nothing_is_delivered_or_undone_before_the_handover() {
    let status = failed_rollout(&Value::Null);
    assert_eq!([7, 9].map(|revision| reason(&status, revision)), [Some(Queued); 2]);
    let undos = [5, 9].map(|revision| undo_report(String::new(), revision, Some(&status)).reason);
    assert_eq!(undos, [Undone, Queued]);
}

#[test]
fn ledger_of_readers_does_not_speak_for_projections() {
    let mut status = ledger::status(&json!({"coversAll": false}), &[]);
    status.rollouts.clear();
    assert_eq!(reason(&status, 7), Some(Queued));
}

#[test]
fn failed_watch_stays_failed() {
    let progress = json!({"clusterId": "c", "firstRevision": 3, "revision": 7, "deliveredRevision": 5,
        "suspectsAfter": 5, "failure": "pods crash", "blocked": "revert or accept"});
    let status = serde_json::from_value(json!({"watch": {}, "watchProgress": progress})).expect("a status");
    assert_eq!(
        [5, 7, 9].map(|revision| reason(&status, revision)),
        [None, Some(RolloutFailed), Some(RolloutBlocked)]
    );
}
