//! Direct mode for `review`, `approve`, `reject`, `publish`, `withdraw` and `undo`: uses the nodes' HTTP API.

use std::collections::BTreeSet;

use confman_api::client::RequestFilter;
use confman_api::ids::RequestId;
use confman_api::internal::RequestState;
use confman_api::publish_request::{PublishRequestItem, PublishRequestView};
use confman_translate::{changes, inheritance, terms};
use serde_json::json;

use crate::command::decide::{CommentArgs, check_reviewed_digest, confirm, truncated_diff_error};
use crate::connection::Options;
use crate::difference::{impact_text, undo_text};
use crate::failure::{Failure, FailureKind};
use crate::nodes::{NodeConnection, collect_pages};
use crate::outcome::Decision;
use crate::output::write;
use crate::request::{admin_clause, colorize_diff, effective_text, format_fields, print_effective};
use crate::suggestion::KUBECTL_CONFMAN;
use crate::table::Table;
use crate::text::{excerpt, sanitize};
use crate::warnings;

/// A decision and its options, collected from the command line.
pub(in crate::command) struct DecisionInput<'a> {
    pub(in crate::command) decision: Decision,
    pub(in crate::command) name: Option<&'a str>,
    /// The digest that the caller has reviewed (`--digest`).
    pub(in crate::command) digest: Option<&'a str>,
    /// Whether to show the request and prompt for confirmation.
    pub(in crate::command) prompt: bool,
    pub(in crate::command) options: &'a CommentArgs,
}

pub(super) async fn get_request(nodes: &NodeConnection, name: &str) -> Result<PublishRequestView, Failure> {
    let id = RequestId::parse(name).map_err(|error| FailureKind::Usage.with_message(format!("{name}: {error}")))?;
    let found = nodes.client.publish_request(&id).await;
    let found = found.map_err(|error| nodes.to_failure(&format!("read request {name}"), &error))?;
    found.ok_or_else(|| {
        FailureKind::NotFound.with_message(format!(
            "there is no request {name}, or you hold no role there.\n`{KUBECTL_CONFMAN} review --all` lists those that are open"
        ))
    })
}

/// Lists the open requests that match `filter`, oldest first.
async fn list_open(nodes: &NodeConnection, mut filter: RequestFilter) -> Result<Vec<PublishRequestItem>, Failure> {
    let mut items = Vec::new();
    for state in [RequestState::PendingReview, RequestState::Approved] {
        filter.state = Some(state);
        let found = collect_pages(async |paging| nodes.client.publish_requests(&filter, &paging).await).await;
        items.extend(found.map_err(|error| nodes.to_failure("list the requests", &error))?);
    }
    items.sort_by_key(|item| item.submitted_at);
    Ok(items)
}

/// Shows request `name`. Without a name, lists the requests that await the caller, or all open ones if `all_open`.
pub(in crate::command) async fn show(options: &Options, name: Option<&str>, all_open: bool) -> Result<(), Failure> {
    let nodes = NodeConnection::direct(options)?;
    if let Some(name) = name {
        let request = get_request(&nodes, name).await?;
        return options.output.print(&request, || describe(&request, None));
    }
    let filter = RequestFilter {
        waiting_for_me: !all_open,
        ..RequestFilter::default()
    };
    let items = list_open(&nodes, filter).await?;
    options
        .output
        .print(&json!({"items": items}), || match (items.is_empty(), all_open) {
            (true, true) => "No request is open.\n".to_owned(),
            (true, false) => "No request awaits your review. --all lists all open requests.\n".to_owned(),
            (false, _) => format!("{}\nRead one: {KUBECTL_CONFMAN} review REQUEST\n", table(&items)),
        })
}

fn table(items: &[PublishRequestItem]) -> Table {
    let mut table = Table::new(&[
        "REQUEST",
        "KEY",
        "OPERATION",
        "STATE",
        "APPROVALS",
        "REQUESTED BY",
        "REASON",
    ]);
    for item in items {
        let subject = match (&item.key, item.keys) {
            (Some(key), _) => item.namespace.join(key),
            (None, Some(count)) => format!("{} ({count} keys)", item.namespace),
            (None, None) => item.namespace.to_string(),
        };
        table.add_row([
            item.id.to_string().into(),
            subject.into(),
            format!("{:?}", item.operation).into(),
            item.state.to_string().into(),
            format!("{} of {}", item.approvers.len(), item.required_approvals).into(),
            item.requested_by.to_string().into(),
            excerpt(item.reason.as_deref().unwrap_or_default(), 40).into(),
        ]);
    }
    table
}

fn comma_separated(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(", ")
}

/// Renders a request for a reviewer, with the diff last. For an undo, the diff shows what would be restored.
fn describe(request: &PublishRequestView, decision: Option<Decision>) -> String {
    let subject = match (&request.key, request.changes.len()) {
        (Some(key), _) => request.namespace.join(key),
        (None, 0) => request.namespace.to_string(),
        (None, count) => format!("{} ({count} keys)", request.namespace),
    };
    let operations = request.changes.iter().map(|change| change.operation);
    let operations: BTreeSet<_> = operations
        .chain([request.operation])
        .map(|it| format!("{it:?}"))
        .collect();
    let review = request.review.as_ref();
    let last_version = review.and_then(|review| review.last_version);
    let changed_key = request
        .key
        .iter()
        .filter(|_| !request.state.is_final() && last_version.is_some_and(|last| last != request.base_version));
    let outdated: BTreeSet<_> = review
        .iter()
        .flat_map(|review| &review.outdated_keys)
        .chain(changed_key)
        .collect();
    let others = request.contributors.iter().filter(|who| **who != request.requested_by);
    let undo = undo_summary(request).or_else(|| Some(format!("until {}", request.undo_until?)));
    let head = format_fields([
        ("Request", request.id.to_string()),
        ("Key", subject),
        ("Operation", comma_separated(operations)),
        ("Type", comma_separated(request.value_type)),
        ("State", request.state.to_string()),
        ("Waiting", hold_reason(request).unwrap_or_default().to_owned()),
        ("Undo", undo.unwrap_or_default()),
        ("Outdated", comma_separated(outdated)),
        ("Requested by", request.requested_by.to_string()),
        ("Contributors", comma_separated(others)),
        ("Reason", request.reason.clone().unwrap_or_default()),
        ("Terms", terms::describe(terms::from_view(request)).unwrap_or_default()),
        ("Approvals", format_approvals(request, "")),
        (
            "Also changes",
            comma_separated(review.and_then(|it| it.impact.as_ref()).map(impact_text)),
        ),
        ("Digest", request.digest.to_string()),
    ]);
    let diff = review.and_then(|review| review.diff.as_ref());
    let diff = diff.map(changes::render_full).unwrap_or_default();
    let diff = if decision == Some(Decision::Undo) {
        colorize_diff(&undo_text(&diff))
    } else {
        colorize_diff(&diff) + &effective_text(&inheritance::effective_lines(request))
    };
    format!(
        "{head}\n{diff}{}",
        warnings::render(&warnings::from_response(&request.warnings))
    )
}

/// Returns the message that explains why `publishAt` or a freeze delays publication.
fn hold_reason(request: &PublishRequestView) -> Option<&str> {
    Some(&request.review.as_ref()?.waiting.as_ref()?.message)
}

fn undo_summary(request: &PublishRequestView) -> Option<String> {
    let undone = request.undone.as_ref()?;
    Some(terms::describe_undo(&undone.by, &undone.at, undone.comment.as_deref()))
}

/// Formats approvals as `0 of 1; user:bob can approve`, with `unit` after the count.
fn format_approvals(request: &PublishRequestView, unit: &str) -> String {
    let Some(review) = &request.review else {
        return format!("{} of {}{unit}", request.approvers.len(), request.required_approvals);
    };
    let counted = format!(
        "{} of {}{unit}",
        review.approvals_counted.len(),
        review.approvals_needed
    );
    let admin = admin_clause(review.needs_admin && !request.state.is_final());
    if review.eligible_approvers.is_empty() {
        return counted + &admin;
    }
    format!(
        "{counted}; {} can approve{admin}",
        comma_separated(&review.eligible_approvers)
    )
}

/// Summarizes the state of a request in one line.
pub(super) fn status_line(request: &PublishRequestView) -> String {
    let id = &request.id;
    let undo = request
        .undo_until
        .map(|until| format!("; it can be undone until {until}"));
    let undo = undo.unwrap_or_default();
    match (request.state, request.published_version) {
        (RequestState::PendingReview, _) => format!("{id}: {}", format_approvals(request, " approvals")),
        (RequestState::Approved, _) if let Some(reason) = hold_reason(request) => format!("{id}: approved; {reason}"),
        (RequestState::Approved, _) => {
            format!("{id}: approved. A publisher can publish it: {KUBECTL_CONFMAN} publish {id}")
        }
        (RequestState::Published, _) if let Some(undone) = undo_summary(request) => format!("{id}: {undone}"),
        (RequestState::Published, Some(version)) if request.key.is_some() => {
            format!("{id}: published as version {version}{undo}")
        }
        (RequestState::Published, _) => format!("{id}: published{undo}"),
        (RequestState::Rejected, _) => format!("{id}: rejected"),
        (RequestState::Withdrawn, _) => format!("{id}: withdrawn"),
        (RequestState::Superseded, _) => {
            let cause = request.steps.last().and_then(|step| step.comment.as_deref());
            format!(
                "{id}: superseded; {}, so nothing was published",
                cause.unwrap_or("a key changed meanwhile")
            )
        }
    }
}

/// Prints the status line. Fails if the request ended unpublished or was undone, unless the caller's `decision` caused
/// that.
pub(super) fn print_outcome(
    options: &Options,
    request: &PublishRequestView,
    decision: Option<Decision>,
) -> Result<(), Failure> {
    let is_live = request.state == RequestState::Published && request.undone.is_none();
    let has_failed = request.state.is_final() && !is_live;
    if has_failed && !matches!(decision, Some(Decision::Reject | Decision::Withdraw | Decision::Undo)) {
        return Err(FailureKind::Rejected.with_message(status_line(request)));
    }
    options.output.print(request, || sanitize(&status_line(request)) + "\n")
}

/// Shows the request, asks for confirmation, and sends the decision with the digest of exactly what was shown.
pub(in crate::command) async fn decide(options: &Options, input: DecisionInput<'_>) -> Result<(), Failure> {
    let (nodes, decision) = (NodeConnection::direct(options)?, input.decision);
    let name = match input.name {
        Some(name) => name.to_owned(),
        None if decision == Decision::Undo => {
            return Err(FailureKind::Usage.with_message("without Kubernetes, name the request to undo, such as pr-12"));
        }
        None => only_candidate(&nodes, decision).await?,
    };
    let request = get_request(&nodes, &name).await?;
    let digest = request.digest.to_string();
    check_reviewed_digest(input.digest, &name, &digest)?;
    if decision == Decision::Undo {
        // Report a known rejection before prompting. Without an undo window, the nodes report it after the prompt.
        let refusals = request.review.as_ref().and_then(|review| review.refusals.as_ref());
        if let Some(rejection) = refusals.and_then(|refusals| refusals.undo.as_ref()) {
            return Err(FailureKind::Rejected.with_message(format!("{name}: {}", rejection.message)));
        }
    } else if request.state.is_final() {
        return Err(
            FailureKind::Rejected.with_message(format!("{name} is {}: it can no longer be reviewed", request.state))
        );
    }
    if input.prompt {
        write(&describe(&request, Some(decision)))?;
        let diff = request.review.as_ref().and_then(|review| review.diff.as_ref());
        let publishes = matches!(decision, Decision::Approve | Decision::Publish);
        if diff.is_none_or(|diff| diff.truncated) && input.digest.is_none() && publishes {
            let hint = format!("`{KUBECTL_CONFMAN} review {name} -o yaml` has the new values");
            return Err(truncated_diff_error(decision, &name, &digest, &hint));
        }
        if !confirm(decision, &name, &digest)? {
            return Err(FailureKind::Rejected.with_message("no review was submitted"));
        }
    } else if decision != Decision::Withdraw {
        if decision != Decision::Undo {
            print_effective(&inheritance::effective_lines(&request));
        }
        warnings::print_all(&warnings::from_response(&request.warnings));
    }
    let (client, id, comment) = (&nodes.client, &request.id, input.options.comment.as_deref());
    let decided = match decision {
        Decision::Approve => client.approve(id, request.digest, comment).await,
        Decision::Publish => client.publish(id, request.digest, comment).await,
        Decision::Reject => client.reject(id, Some(request.digest), comment).await,
        Decision::Withdraw => client.withdraw(id, Some(request.digest), comment).await,
        Decision::Undo => client.undo(id, request.digest, comment).await,
    };
    let what = format!("{} {name}", decision.name().to_lowercase());
    let mut decided = decided.map_err(|error| nodes.to_failure(&what, &error))?;
    if !decided.state.is_final() {
        // Only a read returns what the request still waits for.
        decided = get_request(&nodes, &name).await.unwrap_or(decided);
    }
    print_outcome(options, &decided, Some(decision))
}

/// Returns the ID of the only open request that `decision` can apply to.
async fn only_candidate(nodes: &NodeConnection, decision: Decision) -> Result<String, Failure> {
    let mut filter = RequestFilter::default();
    let what = if decision == Decision::Withdraw {
        filter.submitter = Some(nodes.whoami().await?.principal);
        "of yours is open"
    } else {
        filter.waiting_for_me = true;
        "awaits your review"
    };
    let mut items = list_open(nodes, filter).await?;
    let is_approved = |item: &PublishRequestItem| item.state == RequestState::Approved;
    items.retain(|item| decision == Decision::Withdraw || is_approved(item) == (decision == Decision::Publish));
    match items.as_slice() {
        [only] => Ok(only.id.to_string()),
        [] => Err(FailureKind::NotFound.with_message(format!(
            "no request {what}.\n`{KUBECTL_CONFMAN} review --all` lists every open one"
        ))),
        several => Err(FailureKind::Usage.with_message(format!(
            "more than one request {what}: name one of {}",
            comma_separated(several.iter().map(|item| &item.id))
        ))),
    }
}
