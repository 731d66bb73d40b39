//! `--wait=delivered`: follows a published request until the workloads of its namespace run with the new values.

use std::ops::ControlFlow;

use confman_crds::{DELIVERED, Delivery, DeliveryState, PublishRequest, PublishRequestStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions;
use crate::request::is_duplicate;
use crate::request::outcome::{self, WaitStep, was_already_live};

/// Fails if the request's namespace has no rollout or watch, because then nothing would report a delivery.
pub(crate) async fn require_rollout_or_watch(connection: &Connection, request: &PublishRequest) -> Result<(), Failure> {
    let name = &request.spec.namespace_ref.name;
    let spec = connection.get_config_namespace(name).await?.spec;
    let has_projection_rollout = spec.projections.iter().any(|projection| projection.rollout.is_some());
    if spec.rollout.is_some() || spec.watch.is_some() || has_projection_rollout {
        return Ok(());
    }
    Err(FailureKind::Usage.with_message(format!(
        "--wait=delivered: ConfigNamespace {name} has no spec.projections[].rollout, spec.rollout or spec.watch, so \
         no workload reports a delivery; nothing was submitted.\nUse --wait to wait until it is published"
    )))
}

pub(crate) fn delivered_condition(status: &PublishRequestStatus) -> Option<&Condition> {
    conditions::find(&status.conditions, DELIVERED)
}

/// Returns `Break` once the request is delivered or can no longer be; otherwise `Continue` with a progress message.
pub(crate) fn delivery_outcome(object: &PublishRequest) -> WaitStep {
    let (published, status) = match (outcome::final_outcome(object), &object.status) {
        // Values that were already live, as in a retry, may still be rolling out.
        (Some(Ok(published)), Some(status))
            if delivered_condition(status).is_some() || !(was_already_live(status) || is_duplicate(object)) =>
        {
            (published, status)
        }
        (Some(ended), _) => return ControlFlow::Break(ended),
        (None, _) if let Some(message) = outcome::standby_message(object) => return ControlFlow::Break(Ok(message)),
        (None, _) => return ControlFlow::Continue(outcome::progress_message(object)),
    };
    // The operator writes the condition together with the state, so a missing one will not appear later.
    let Some(delivered) = delivered_condition(status) else {
        let why = format!("{published}\nNo rollout reports its delivery; see the conditions of its ConfigNamespace");
        return ControlFlow::Break(Err(FailureKind::Rejected.with_message(why)));
    };
    let (name, reason, message) = (object.name_any(), delivered.reason.as_str(), &delivered.message);
    match reason {
        _ if delivered.status == "True" => ControlFlow::Break(Ok(format!("{published}\n{name}: {message}"))),
        "RolloutFailed" | "RolloutBlocked" | "Undone" | "Replaced" | "NotProjected" | "CrashLooping" => {
            ControlFlow::Break(Err(
                FailureKind::Rejected.with_message(format!("{published}\n{reason}: {message}"))
            ))
        }
        _ if status.delivery.is_empty() => ControlFlow::Continue(format!("{reason}: {message}")),
        _ => {
            let workloads: Vec<_> = status.delivery.iter().map(format_workload).collect();
            ControlFlow::Continue(workloads.join("; "))
        }
    }
}

/// Formats one workload's progress, such as `canary: web 1/2 RollingOut`.
fn format_workload(delivery: &Delivery) -> String {
    let Delivery { stage, name, state, .. } = delivery;
    let count = if *state == DeliveryState::Waiting {
        String::new()
    } else {
        format!(" {}/{}", delivery.updated, delivery.desired)
    };
    let why = delivery.message.as_ref().map(|message| format!(" ({message})"));
    format!("{stage}: {name}{count} {state:?}{}", why.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::request::example;

    fn outcome_with_conditions(conditions: &[(&str, &str, &str)]) -> WaitStep {
        let condition = |(type_, status, reason): &(&str, &str, &str)| {
            json!({"type": type_, "status": status, "reason": reason, "message": "details",
                "lastTransitionTime": "2026-01-02T03:04:05Z"})
        };
        let conditions: Value = conditions.iter().map(condition).collect();
        let delivery = json!([
            {"stage": "canary", "kind": "Deployment", "name": "web-canary", "state": "RollingOut", "updated": 1, "desired": 2,
                "message": "pod web-1 is Pending"},
            {"stage": "rest", "kind": "Deployment", "name": "web", "state": "Waiting", "updated": 0, "desired": 9}]);
        let status =
            json!({"state": "Published", "publishedVersion": 2, "conditions": conditions, "delivery": delivery});
        delivery_outcome(&example(&status).0)
    }

    #[test]
    fn delivery_waits_for_workloads_and_fails_with_rollout() {
        let progress = "canary: web-canary 1/2 RollingOut (pod web-1 is Pending); rest: web Waiting";
        assert_eq!(
            outcome_with_conditions(&[(DELIVERED, "False", "RollingOut")]),
            ControlFlow::Continue(progress.to_owned())
        );
        assert!(
            matches!(outcome_with_conditions(&[]), ControlFlow::Break(Err(_))),
            "the rollout was removed"
        );
        for done in [(DELIVERED, "True", "Delivered"), ("Ready", "True", "AlreadyPublished")] {
            assert!(
                matches!(outcome_with_conditions(&[done]), ControlFlow::Break(Ok(_))),
                "{done:?}"
            );
        }
        let retry =
            |reason| outcome_with_conditions(&[("Ready", "True", "AlreadyPublished"), (DELIVERED, "False", reason)]);
        assert!(
            retry("RollingOut").is_continue(),
            "the values are live, but not delivered"
        );
        assert!(matches!(retry("RolloutFailed"), ControlFlow::Break(Err(_))));
        for failed in [
            (DELIVERED, "False", "Replaced"),
            (DELIVERED, "False", "NotProjected"),
            (DELIVERED, "False", "CrashLooping"),
            (DELIVERED, "False", "RolloutFailed"),
            (DELIVERED, "False", "RolloutBlocked"),
            ("Stalled", "True", "Undone"),
        ] {
            let is_reported =
                |failure: Failure| failure.kind == FailureKind::Rejected && failure.message.ends_with("details");
            let result = outcome_with_conditions(&[failed]).break_value();
            assert!(result.and_then(Result::err).is_some_and(is_reported), "{failed:?}");
        }
    }
}
