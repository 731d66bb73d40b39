//! `explain`: says why a request is not published, and who can unblock it.
//!
//! There are two sources. `build_explanation` reads the status of a `PublishRequest`, and `explain_response` reads the
//! nodes' view of a request, which is used without Kubernetes or without an object. A new case usually belongs in both.

mod unreviewed;

use std::fmt::Write as _;

use clap_complete::engine::ArgValueCandidates;
use confman_api::internal::RequestState::{
    Approved, PendingReview, Published, Rejected, Superseded, Unknown, Withdrawn,
};
use confman_api::names::{actor_name, request_name};
use confman_api::principal::Principal;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{PublishRequest, PublishRequestStatus, RecordedStep};
use kube::ResourceExt as _;
use serde::Serialize;

use crate::backend::Backend;
use crate::backend::lookup::FoundRequest;
use crate::candidates;
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::objects::conditions;
use crate::optional::answer_or_warn;
use crate::output::actions;
use crate::output::suggestion::{KUBECTL_CONFMAN, prefix_for_other_user};
use crate::output::table::BOLD;
use crate::request::approvals::ApprovalDetails;
use crate::request::outcome::{published_message, was_already_live};
use crate::request::view::{amend_advice, outdated_reason, status_line};
use crate::request::{
    admin_clause, delivery, format_approvals, hold_reason, is_undoable, outdated_message, requester, stalled_message,
    standby, state, state_name, waiting,
};
use crate::text::sanitize;

/// Arguments of `explain`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Explain {
    /// Name of the publish request. Default: the only open one.
    #[arg(add = ArgValueCandidates::new(candidates::open_requests))]
    name: Option<String>,
}

#[derive(Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Explanation {
    why: String,
    /// The request's history: recorded steps, rejected reviews, pull requests, unmet rules and delivery status.
    facts: Vec<String>,
    /// The next action and who can take it; empty if there is none.
    next: String,
}

pub(crate) async fn run(options: &Options, args: &Explain) -> Result<(), Failure> {
    let name = args.name.as_deref();
    let backend = Backend::for_request(options, name).await?;
    // This finds a request that has no object under this name, such as an erasure or one whose object was deleted.
    let pruned = match name {
        Some(name) => Box::pin(backend.find_outside_kubernetes(name)).await?,
        None => None,
    };
    let found = match &pruned {
        Some((nodes, request)) => FoundRequest::OnNodes(nodes, Box::new(request.clone())),
        None => backend.find_request(name).await?,
    };
    if let FoundRequest::Object(connection, object) = &found {
        connection.check_version_for(&object.spec.namespace_ref.name).await?;
    }
    // `waits` says what a published change still waits for in its rollout. `way_out` is advice for a request that
    // awaits review although its namespace requires no approval.
    let (mut explanation, waits, way_out) = match found {
        FoundRequest::Object(connection, object) => (
            build_explanation(&object),
            Box::pin(waiting::for_object(connection, &object)).await,
            Box::pin(unreviewed::for_object(connection, &object)).await,
        ),
        FoundRequest::OnNodes(nodes, request) => {
            let waits = Box::pin(waiting::for_readers(
                nodes,
                &request.namespace,
                Some(request.id.as_str()),
            ))
            .await;
            let way_out = Box::pin(unreviewed::for_response(nodes, &request)).await;
            let later_name = Box::pin(name_of_later_revision(nodes, &request)).await;
            (explain_response(&request, later_name.as_deref()), waits, way_out)
        }
    };
    if let Some(way_out) = way_out {
        explanation.next.extend(["\n", &way_out]);
    }
    let lines = waits.iter().map(String::as_str).map(waiting::to_line);
    explanation.facts.extend(lines);
    options.output.print(&explanation, || render(&explanation))
}

async fn name_of_later_revision(nodes: &NodeConnection, request: &PublishRequestView) -> Option<String> {
    let later = request.revised_by.as_ref()?;
    let listed = nodes.client.list_revisions(&request.id).await;
    let listed = answer_or_warn("the name of the later revision", listed)?;
    listed.revisions.into_iter().find(|it| it.id == *later)?.name
}

fn explain_response(request: &PublishRequestView, later_name: Option<&str>) -> Explanation {
    let mut facts = Vec::new();
    for step in &request.steps {
        let verb = format!("{:?}", step.kind).to_lowercase();
        let kind = if step.machine { "the machine " } else { "" };
        facts.push(format!("{} {verb} by {kind}{}", step.at, actor_name(&step.actor)));
    }
    facts.extend(ApprovalDetails::from_response(request).into_lines());
    if let Some(progress) = request.delivery.as_ref().filter(|_| request.state == Published) {
        facts.push(progress.message.clone());
    }
    Explanation {
        why: status_line(request),
        facts,
        next: next_step(request, later_name),
    }
}

const AWAITS_MACHINE: &str = "Only a machine's approval is missing. Check that its program is running.";

/// Returns `Explanation::next` for the nodes' view. `later_name` is the name of the revision that replaced `request`.
fn next_step(request: &PublishRequestView, later_name: Option<&str>) -> String {
    let name = request.name();
    let has_failed = matches!(request.state, Rejected | Withdrawn | Superseded) || outdated_reason(request).is_some();
    let review = request.review.as_ref();
    // Enough people have approved, although an approver rule may still need a machine.
    let has_people =
        review.is_some_and(|review| review.approvals_counted.len() >= usize::from(review.approvals_needed));
    match &request.revised_by {
        Some(later) => format!(
            "It has a later revision: {KUBECTL_CONFMAN} explain {}",
            request_name(later, later_name)
        ),
        // A request without keys, such as a governance change, cannot be amended.
        None if has_failed && request.key_changes().is_empty() => "Ask for the change again.".to_owned(),
        None if has_failed => amend_advice(name),
        None if request.recovers_admins && request.required_approvals == 0 && !request.state.is_final() => {
            format!("A root admin who objects: {KUBECTL_CONFMAN} reject {name}")
        }
        None if has_people && ApprovalDetails::from_response(request).lacks_only_machines() => {
            AWAITS_MACHINE.to_owned()
        }
        None if request.state == PendingReview => format!("A reviewer: {KUBECTL_CONFMAN} approve {name}"),
        None => {
            // The first action that takes a published change back, such as an undo or a revert, is the quickest.
            let way_back = request.actions.iter().find(|open| open.action.is_way_back());
            way_back.map_or_default(|open| actions::describe(open, false).trim_end().to_owned())
        }
    }
}

fn build_explanation(object: &PublishRequest) -> Explanation {
    let name = object.name_any();
    let status = object.status.clone().unwrap_or_default();
    let stalled = stalled_message(&status);
    let is_unreviewed = status.required_approvals == Some(0);

    // The first matching arm wins. The state is `None` until the nodes have accepted the request. `stalled` is the
    // message of the condition `Stalled`, whose meaning depends on the state: for a published request, it describes the
    // undo.
    let (why, next) = match (state(object), stalled) {
        (Some(PendingReview), _) => explain_pending(object, &status),
        (Some(Approved), _) if outdated_message(&status).is_some() => explain_pending(object, &status),

        (Some(Approved), problem) if let Some(standby_name) = standby::approved_name(object) => match problem {
            Some(why) => (
                format!("{name} cannot be activated: {why}."),
                "Submit it again.".to_owned(),
            ),
            None if is_unreviewed => (
                format!("{name} is unreviewed, and on standby."),
                format!("To activate it: {KUBECTL_CONFMAN} activate {standby_name}"),
            ),
            None => (
                format!("{name} is approved, and on standby."),
                format!(
                    "Any reviewer: {} activate {standby_name}",
                    prefix_for_other_user(object)
                ),
            ),
        },
        (Some(Approved), _) if let Some(reason) = hold_reason(&status) => {
            (format!("{name} is {reason}."), explain_delay(object, &status))
        }
        (Some(Approved), _) if is_unreviewed => (
            format!("{name} needs no review, and waits to be published."),
            format!("To publish it: {KUBECTL_CONFMAN} publish {name}"),
        ),
        (Some(Approved), _) => (
            format!("{name} is approved and not live: its namespace leaves that to a reviewer."),
            format!("A reviewer or admin: {} publish {name}", prefix_for_other_user(object)),
        ),

        (Some(Published), Some(undone)) => (
            format!("{name} was published, and {undone}."),
            advise_after_undo(&name, &status),
        ),
        (Some(Published), None) => {
            let until = status.undo_until.as_ref().filter(|_| is_undoable(object));
            let undo = |until| {
                format!(
                    "Until {until}, its requester or a reviewer: {} undo {name}",
                    prefix_for_other_user(object)
                )
            };
            (
                format!(
                    "{}{}.",
                    published_message(object, &status),
                    standby::expiry_clause(crate::request::outcome::expires_at(object))
                ),
                until.map_or_default(undo),
            )
        }

        (Some(Superseded), None) => (
            format!("{name} repeats a change already published under this name."),
            "To publish it again, submit it again.".to_owned(),
        ),
        (Some(Rejected | Withdrawn | Superseded), why) => (
            format!(
                "{name} has ended: {}.",
                why.unwrap_or_else(|| state_name(object).to_lowercase())
            ),
            "Change what was wrong and submit it again; this request stays as it is.".to_owned(),
        ),

        (Some(Unknown), _) => (
            format!("{name} is in a state of a newer release."),
            "Upgrade the plugin and the operator.".to_owned(),
        ),

        (None, Some(why)) => (
            format!("The cluster refuses {name}: {why}."),
            "Nobody can approve it. Submit a request that is valid; this one can be deleted.".to_owned(),
        ),
        (None, None) => (
            explain_not_accepted(&name, &status),
            format!("{KUBECTL_CONFMAN} status shows the cluster's health."),
        ),
    };

    Explanation {
        why,
        facts: history_lines(&status),
        next,
    }
}

/// An undo by the operator is an automatic one, so the change itself may not have been at fault.
fn advise_after_undo(name: &str, status: &PublishRequestStatus) -> String {
    let operator = Principal::operator().to_string();
    if status.undone.as_ref().is_some_and(|undone| undone.by == operator) {
        format!("Correct it and submit it again. If something else was the cause: {KUBECTL_CONFMAN} resubmit {name}")
    } else {
        "Change what was wrong and submit it again.".to_owned()
    }
}

/// Says what can be done about an approved request that waits for its `publishAt` or the end of a freeze.
fn explain_delay(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    let (name, plugin) = (object.name_any(), prefix_for_other_user(object));
    let cancel = format!("To cancel it, {}: {plugin} withdraw {name}", requester(object));
    let is_frozen = conditions::find(&status.conditions, "Approved").is_some_and(|it| it.reason == "Frozen");
    if object.spec.urgent && is_frozen {
        format!("To let it pass the freeze, those admins: {plugin} approve {name}\n{cancel}")
    } else {
        cancel
    }
}

fn explain_pending(object: &PublishRequest, status: &PublishRequestStatus) -> (String, String) {
    let name = object.name_any();
    if let Some(outdated) = outdated_message(status) {
        return (
            format!("{name} is outdated: {outdated}."),
            format!(
                "{}: {} withdraw {name}, then submit it again",
                requester(object),
                prefix_for_other_user(object)
            ),
        );
    }
    let has_people = status.counted_approvals >= status.required_approvals;
    let who = match status.eligible_approvers.as_slice() {
        _ if has_people && ApprovalDetails::from_status(status).lacks_only_machines() => AWAITS_MACHINE.to_owned(),
        [] => "Nobody holds the role to approve it: grant publisher to someone other than the requester".to_owned(),
        subjects => format!(
            "{}: {} approve {name}",
            subjects.join(", "),
            prefix_for_other_user(object)
        ),
    };
    (
        format!(
            "{name} is pending review: it has {} approvals{}.",
            format_approvals(status),
            admin_clause(status.needs_admin)
        ),
        who,
    )
}

fn explain_not_accepted(name: &str, status: &PublishRequestStatus) -> String {
    match conditions::find(&status.conditions, "Reconciling") {
        Some(reconciling) => format!("The cluster does not have {name} yet: {}.", reconciling.message),
        None => format!("The cluster does not have {name} yet, and the operator has not said why. Is it running?"),
    }
}

fn history_lines(status: &PublishRequestStatus) -> Vec<String> {
    let happened = |step: &&RecordedStep| step.step != "Published" || !was_already_live(status);
    let recorded = status.recorded.iter().filter(happened).map(|step| {
        let verb = step.step.to_lowercase();
        format!("{} {verb} by {}", step.time, actor_name(&step.actor))
    });
    let refused = status.refused_reviews.iter().map(|refused| {
        let decision = refused.decision.to_lowercase();
        format!(
            "not counted: {} wanted to {decision}: {}",
            refused.reviewer, refused.message
        )
    });
    let delivery =
        delivery::delivered_condition(status).map(|delivered| format!("{}: {}", delivered.reason, delivered.message));
    let details = ApprovalDetails::from_status(status).into_lines();
    recorded.chain(refused).chain(details).chain(delivery).collect()
}

fn render(explanation: &Explanation) -> String {
    let Explanation { why, facts, next } = explanation;
    // `build_explanation` ends the sentence with a full stop, which is redundant after a quoted message that has its
    // own.
    let why = why.strip_suffix('.').filter(|rest| rest.ends_with('.')).unwrap_or(why);
    let mut text = format!("{BOLD}{}{BOLD:#}\n", sanitize(why));
    for fact in facts {
        // Writing to a string does not fail.
        let _ = writeln!(text, "  {}", sanitize(fact));
    }
    if !next.is_empty() {
        let _ = writeln!(text, "{}", sanitize(next));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::request::example;

    #[test]
    fn missing_admin_approval_is_explained() {
        let status =
            json!({"state": "PendingReview", "requiredApprovals": 1, "countedApprovals": 1, "needsAdmin": true});
        let (request, _) = example(&status);
        let why = build_explanation(&request).why;
        assert!(why.contains("1 of 1 approvals; an admin of the namespace"), "{why}");
        let table = crate::request::view::format_object_table(&[request], jiff::Timestamp::UNIX_EPOCH);
        assert!(table.contains("1 of 1, with an admin"), "{table}");
    }

    #[test]
    fn quoted_message_keeps_its_dots_and_ends_the_sentence_once() {
        for (comment, shown) in [("use 1..5", "use 1..5."), ("no.", "no."), ("wait...", "wait...")] {
            let stalled = json!({"type": "Stalled", "status": "True", "reason": "Rejected", "message": comment,
                "lastTransitionTime": "2026-01-02T03:04:05Z"});
            let (request, _) = example(&json!({"state": "Rejected", "conditions": [stalled]}));
            let text = render(&build_explanation(&request));
            assert!(text.contains(&format!("has ended: {shown}{BOLD:#}\n")), "{text}");
        }
    }

    #[test]
    fn each_state_is_explained_with_next_step() {
        let stalled = |reason: &str, message: &str| {
            json!([{"type": "Stalled", "status": "True", "reason": reason, "message": message,
                "lastTransitionTime": "2026-01-02T03:04:05Z"}])
        };
        let step = |step: &str, actor: &str| json!({"step": step, "actor": actor, "time": "2026-01-02T03:04:05.000Z", "term": 1, "index": 9});
        let cases: [Value; 9] = [
            json!({}),
            json!({"conditions": stalled("ValidationFailed", "the schema does not allow it"),
                "violations": [{"pointer": "/rate-limit", "message": "1000 is greater than the maximum of 500"}]}),
            json!({"state": "PendingReview", "requiredApprovals": 2, "countedApprovals": 1,
                "eligibleApprovers": ["user:bob", "group:leads"], "recorded": [step("Submitted", "user:ada")],
                "refusedReviews": [{"reviewer": "dan", "decision": "Approve", "reason": "Forbidden",
                    "message": "dan holds no role that may approve"}]}),
            json!({"state": "PendingReview", "requiredApprovals": 1, "countedApprovals": 0}),
            json!({"state": "Approved"}),
            json!({"state": "Published", "publishedVersion": 4}),
            json!({"state": "Published", "publishedVersion": 4,
                "recorded": [step("Submitted", "user:ada"), step("Published", "user:ada")],
                "conditions": [{"type": "Ready", "status": "True", "reason": "AlreadyPublished", "message": "it is at version 4",
                    "lastTransitionTime": "2026-01-02T03:04:05Z"}]}),
            json!({"state": "Rejected", "conditions": stalled("Rejected", "rejected by user:bob: not on a Friday")}),
            json!({"state": "Superseded"}),
        ];
        let texts = cases.map(|status| render(&build_explanation(&example(&status).0)));
        insta::assert_snapshot!(anstream::adapter::strip_str(&texts.join("\n")).to_string());
    }

    #[test]
    fn change_that_failed_with_others_is_not_blamed() {
        let undone = json!({"type": "Stalled", "status": "True", "reason": "Undone", "message": "2 changes failed together",
            "lastTransitionTime": "2026-01-02T03:04:05Z"});
        let undo = json!({"by": Principal::operator().to_string(), "time": "2026-01-02T03:04:05Z"});
        let (request, _) = example(&json!({"state": "Published", "conditions": [undone], "undone": undo}));
        let next = build_explanation(&request).next;
        assert!(next.ends_with(&format!("resubmit {}", request.name_any())), "{next}");
    }
}
