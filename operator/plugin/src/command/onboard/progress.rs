//! Decides from the objects' status what an onboarding waits for, once its setup is written.
//!
//! `apply.rs` calls `next_step` in a loop. It polls after `Wait`, ends successfully after `Delayed`, and fails after
//! `Stalled`, at once or when the time is up. `Step::Switch` connects the workload and adds its rollout. A *move* takes
//! an adopted workload from a path above (`observe/origin.rs`). `input.is_unreviewed` means that review is off and the
//! user is a root admin.

use confman_api::internal::RequestState;
use confman_crds::{
    ConfigNamespace, ConfigSet, ConfmanCluster, PendingGovernance, Projection, PublishRequest, PublishRequestStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;

use super::config_set::unpublished_author;
use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::protection;
use crate::governance::{Governed, unmet_clause};
use crate::objects::conditions::{find, find_true};
use crate::objects::ownership::resolved_root_admins;
use crate::request::{self, status_digest};
use crate::text::comma_separated;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The operator has yet to do this.
    Wait(String),
    /// An object needs a fix, which the message gives.
    Stalled(String),
    Approve(Approval),
    /// An approved change waits for a reviewer, the end of a freeze, or its rollout.
    Delayed(String),
    /// The patches of `Plan::repairs` are due, which reconnect a workload or finish its move.
    Repair,
    /// The patches of `Plan::switch` are due, which connect the workload and start its rollout.
    Switch,
    /// The writes of `Plan::cleanup` are due, which remove what deploys replace.
    CleanUp,
    Done,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Approval {
    /// The Kubernetes namespace and the argument for `kubectl confman approve`.
    pub(crate) namespace: String,
    pub(crate) target: String,
    pub(crate) digest: String,
    /// Who must approve what.
    pub(crate) description: String,
    pub(crate) is_for_values: bool,
    /// Whether this user requested it, and so cannot approve it.
    pub(crate) is_own: bool,
}

pub(super) fn next_step(input: &Input, state: &State, plan: &Plan) -> Step {
    let step = step_from_status(input, state, plan);
    if !input.is_unreviewed {
        return step;
    }
    // No second admin will continue, so this run waits for all that ends by itself.
    match step {
        // A root admin's own governance change applies without an approval.
        Step::Approve(approval) if approval.is_own && !approval.is_for_values => wait_for_operator(&approval.target),
        Step::Delayed(why) => Step::Stalled(format!("{why}\nAfter that, run this again")),
        // The run ends only once the operator has adopted the `ConfigMap`s and set up the canary.
        Step::Done => protection::obstacle(input, state, plan).map_or(Step::Done, Step::Wait),
        Step::Approve(_) | Step::Wait(_) | Step::Stalled(_) | Step::Repair | Step::Switch | Step::CleanUp => step,
    }
}

/// Returns the first step that is unfinished. The order is: the `ConfigNamespace` and its delegation take effect, the
/// values are published and projected, the workload is switched, and the cleanup runs.
fn step_from_status(input: &Input, state: &State, plan: &Plan) -> Step {
    let subject = format!("ConfigNamespace {}", input.name);
    let current = state.config_namespace.as_ref().filter(|object| {
        let status = object.status.as_ref();
        status.is_some_and(|status| status.observed_generation == object.metadata.generation)
    });
    let Some(object) = current else {
        return wait_for_operator(&subject);
    };

    let governance = object.governance_state();
    if let Some(pending) = governance.pending {
        let approvers = format!(
            "another admin of {} and an admin above it (one person can be both)",
            input.args.path
        );
        return governance_step(input, object, pending, &approvers);
    }

    // A disconnected workload keeps the object from being ready, so its repair cannot wait for that.
    if !plan.repairs.is_empty() && are_in_effect(object, plan) {
        return Step::Repair;
    }

    // While it waits to adopt a `ConfigMap`, the object is not ready. That takes the values, so the steps below go on.
    let awaits_adoption =
        find_true(governance.conditions, "Reconciling").is_some_and(|it| it.reason == "AdoptionPending");
    match find_true(governance.conditions, "Stalled") {
        Some(stalled)
            if stalled.reason == "NotDelegated"
                && let Some(cluster) = &state.cluster =>
        {
            return delegation_step(input, cluster);
        }
        Some(stalled) => return Step::Stalled(format!("{subject}: {}", stalled.message)),
        None if !plan.repairs.is_empty() => return wait_for_operator(&subject),
        None if !awaits_adoption && find_true(governance.conditions, "Ready").is_none() => {
            return wait_for(&subject, governance.conditions);
        }
        None => {}
    }

    if let Some(obstacle) = &plan.reader_obstacle {
        return Step::Wait(obstacle.clone());
    }
    if !plan.deployed_maps().is_empty() && !are_in_effect(object, plan) {
        return Step::Wait(format!("acceptDeploys of {subject} is not in effect yet"));
    }
    // Values that have no `ConfigSet` are published by plain requests, which are followed one at a time.
    if let Some(first) = plan.awaited_requests.first() {
        return first_values_step(input, first);
    }

    if let Some(origin) = &state.origin {
        return if are_in_effect(object, plan) {
            hand_over_step(input, &origin.object)
        } else {
            wait_for_operator(&subject)
        };
    }

    // Until the status shows the edit as published, it says nothing of its rollout, and new options would replace it.
    let needs_status = !plan.sources.is_empty() || plan.switch.iter().any(|patch| patch.resource.kind == "ConfigSet");
    let set = current_set(input, state).map(|(set, _)| set);
    if plan.awaits_values() || (needs_status && set.and_then(unpublished_author).is_some()) {
        values_step(input, state, plan)
    } else if plan.switch.is_empty() && plan.cleanup.is_empty() {
        Step::Done
    } else if plan.switch.is_empty() {
        Step::CleanUp
    } else if let Some(why) = unfinished_rollout(input, state).filter(|_| !plan.sources.is_empty()) {
        rollout_step(input, why)
    } else {
        Step::Switch
    }
}

/// A rollout ends by itself, unlike a freeze or manual publishing.
fn rollout_step(input: &Input, why: String) -> Step {
    if input.is_unreviewed {
        Step::Wait(why)
    } else {
        Step::Delayed(why)
    }
}

/// The last approval of a move lets `origin` give up the workload.
fn hand_over_step(input: &Input, origin: &ConfigNamespace) -> Step {
    let (subject, governance) = (
        format!("ConfigNamespace {}", origin.name_any()),
        origin.governance_state(),
    );
    match (governance.pending, find_true(governance.conditions, "Stalled")) {
        (Some(pending), _) => {
            let approvers = format!(
                "another admin of {} and an admin above it (one person can be both)",
                origin.spec.path
            );
            governance_step(input, origin, pending, &approvers)
        }
        (None, Some(stalled)) => Step::Stalled(format!("{subject}: {}", stalled.message)),
        (None, None) => Step::Wait(format!("{subject} has yet to hand its ConfigMaps over")),
    }
}

/// Whether the nodes have accepted the projections that `plan` adopts.
fn are_in_effect(object: &ConfigNamespace, plan: &Plan) -> bool {
    let Some(status) = &object.status else {
        return false;
    };
    // The status spells out the default of `effective`.
    let is_accepted = |wanted: &Projection| {
        status.projections.iter().any(|accepted| {
            let effective = accepted.effective;
            *accepted
                == Projection {
                    effective,
                    ..wanted.clone()
                }
        })
    };
    plan.adoptions.iter().all(is_accepted)
}

/// Returns the `ConfigSet` to wait for, with its request: the first that is not published, or else the last edited.
fn current_set<'s>(input: &Input, state: &'s State) -> Option<(&'s ConfigSet, Option<&'s PublishRequest>)> {
    let sets: Vec<_> = state.config_sets().filter(|(set, _)| input.fills(set)).collect();
    let unpublished = sets.iter().find(|(set, _)| unpublished_author(set).is_some());
    let latest = sets
        .iter()
        .max_by_key(|(set, _)| set.spec.edit.as_ref().map(|edit| &edit.requested_by.time));
    unpublished.or(latest).copied()
}

/// A failed rollout takes its keys out of the `ConfigMap` again, so another workload must not depend on them yet.
fn unfinished_rollout(input: &Input, state: &State) -> Option<String> {
    let (set, _) = current_set(input, state)?;
    let delivered = find(&set.status.as_ref()?.conditions, "Delivered")?;
    // With these reasons `Delivered` stays false, so waiting would not end.
    let is_over = delivered.status == "True"
        || matches!(
            delivered.reason.as_str(),
            "Replaced" | "Undone" | "CrashLooping" | "NotProjected"
        );
    (!is_over).then(|| {
        format!(
            "The values must first reach the other workloads ({}: {}). To wait:\n  kubectl -n {} wait --for \
             condition=Delivered --timeout 30m configset/{}",
            delivered.reason,
            delivered.message,
            input.namespace,
            set.name_any()
        )
    })
}

/// Says what the delegation in the spec of `cluster` waits for, while the `ConfigNamespace` is refused for lack of it.
fn delegation_step(input: &Input, cluster: &ConfmanCluster) -> Step {
    let subject = format!("ConfmanCluster {}", cluster.name_any());
    let status = cluster.status.as_ref();
    if status.is_none_or(|status| status.observed_generation != cluster.metadata.generation) {
        return wait_for_operator(&subject);
    }
    let governance = cluster.governance_state();
    if let Some(pending) = governance.pending {
        let is_person = |admin: &&String| admin.starts_with("user:") || admin.starts_with("group:");
        let has_acted = |admin: &&String| **admin == pending.requested_by || pending.approved_by.contains(admin);
        let admins = resolved_root_admins(cluster);
        let others = admins.iter().filter(|it| is_person(it) && !has_acted(it));
        let approvers = match others.cloned().collect::<Vec<_>>().join(", ").as_str() {
            "" => "another root admin, but spec.rootAdmins has none".to_owned(),
            others => format!("another root admin ({others})"),
        };
        return governance_step(input, cluster, pending, &approvers);
    }
    let obstacle = ["Stalled", "GovernanceDiffers"].map(|type_| find_true(governance.conditions, type_));
    match obstacle.into_iter().flatten().next() {
        Some(condition) => Step::Stalled(format!("{subject}: {}", condition.message)),
        None => Step::Wait("the delegation is not in effect yet".to_owned()),
    }
}

/// Returns the step for the `pending` change of `object`. `approvers` describes who can approve it.
fn governance_step(input: &Input, object: &impl Governed, pending: &PendingGovernance, approvers: &str) -> Step {
    let target = object.qualified_name();
    // It is approved, and waits for the end of a freeze.
    if let Some(reason) = object.governance_state().hold_reason() {
        return Step::Delayed(format!("{target}: {reason}"));
    }
    let is_own = input.user.is_among(std::slice::from_ref(&pending.requested_by));
    // Even while review is off, a change needs an approval if it includes someone else's edit. No second admin will
    // come.
    if input.is_unreviewed
        && is_own
        && let Some(reason) = object.governance_state().review_reason()
    {
        return Step::Stalled(format!("{target}: {reason}"));
    }
    Step::Approve(Approval {
        namespace: object.namespace().unwrap_or_default(),
        description: format!("{target}{}, by {approvers}: {}", unmet_clause(pending), pending.loosens),
        target,
        digest: pending.digest.clone(),
        is_for_values: false,
        is_own,
    })
}

/// Follows the values of the team's `ConfigSet` through review and publishing, until the `ConfigMap`s have them.
fn values_step(input: &Input, state: &State, plan: &Plan) -> Step {
    // A ConfigSet may have the first values of a ConfigMap that accepts deploys, if an earlier run lacked the flag.
    let is_awaited = |set: &ConfigSet| plan.awaits_config_set() || unpublished_author(set).is_some();
    let Some((set, request)) = current_set(input, state).filter(|(set, _)| is_awaited(set)) else {
        return wait_for_operator(&format!("ConfigNamespace {}", input.name));
    };

    let subject = format!("ConfigSet {}", set.name_any());
    let status = set.status.as_ref();
    let status = status.filter(|status| status.observed_generation == set.metadata.generation);
    let Some(status) = status else {
        return wait_for_operator(&subject);
    };

    if let Some(stalled) = find_true(&status.conditions, "Stalled") {
        return Step::Stalled(format!(
            "{subject}: {}.\nTo leave a key behind, move it to a ConfigMap that --configmap does not name, and remove it \
             from {subject}",
            stalled.message.trim_end_matches('.')
        ));
    }

    let request = request.and_then(|object| Some((object, object.status.as_ref()?, request::state(object)?)));
    match request {
        Some((object, request_status, RequestState::PendingReview)) => {
            review_step(input, object, request_status, &subject, unpublished_author(set))
        }
        Some((object, request_status, RequestState::Approved)) => publish_step(input, object, request_status),
        // The ConfigMap may get the values only after the soak of another workload.
        Some((.., RequestState::Published)) if let Some(why) = unfinished_rollout(input, state) => {
            rollout_step(input, why)
        }
        Some((.., RequestState::Published)) | None if !plan.awaited_maps.is_empty() => Step::Wait(format!(
            "the operator has yet to adopt ConfigMap {}",
            comma_separated(&plan.awaited_maps)
        )),
        Some((.., RequestState::Published)) if plan.awaits_values() => Step::Wait(format!(
            "ConfigMap {} still lacks {}",
            input.projection_name(),
            comma_separated(&plan.awaited_keys)
        )),
        Some(_) | None => wait_for(&subject, &status.conditions),
    }
}

fn first_values_step(input: &Input, object: &PublishRequest) -> Step {
    let name = object.name_any();
    let Some(status) = &object.status else {
        return wait_for_operator(&name);
    };
    let stalled = find_true(&status.conditions, "Stalled").map(|it| it.message.as_str());
    let closed = request::is_final(object).then(|| request::state_name(object));
    if let Some(why) = stalled.or_else(|| request::outdated_message(status)).or(closed) {
        return Step::Stalled(format!("{name}: {why}\n{}", input.resubmit_advice(&name)));
    }
    match request::state(object) {
        Some(RequestState::PendingReview) => review_step(
            input,
            object,
            status,
            "the ConfigMaps",
            Some(request::requester(object)),
        ),
        Some(RequestState::Approved) => publish_step(input, object, status),
        Some(_) | None => wait_for(&name, &status.conditions),
    }
}

fn review_step(
    input: &Input,
    object: &PublishRequest,
    status: &PublishRequestStatus,
    subject: &str,
    author: Option<&str>,
) -> Step {
    Step::Approve(Approval {
        namespace: input.namespace.clone(),
        target: object.name_any(),
        digest: status_digest(object),
        description: format!(
            "the values of {subject}, in {}",
            request::pending_message(&object.name_any(), status)
        ),
        is_for_values: true,
        is_own: author.is_some_and(|author| input.user.is_same_user(author)),
    })
}

fn publish_step(input: &Input, object: &PublishRequest, status: &PublishRequestStatus) -> Step {
    let name = object.name_any();
    Step::Delayed(match request::hold_reason(status) {
        Some(reason) => format!("{name} is {reason}"),
        None => format!(
            "{name} is approved. A reviewer can publish it: kubectl confman -n {} publish {name}",
            input.namespace
        ),
    })
}

fn wait_for(subject: &str, conditions: &[Condition]) -> Step {
    match find(conditions, "Ready") {
        Some(ready) => Step::Wait(format!("{subject}: {}", ready.message)),
        None => wait_for_operator(subject),
    }
}

fn wait_for_operator(subject: &str) -> Step {
    Step::Wait(format!("{subject} is waiting for the operator"))
}
