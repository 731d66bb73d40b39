//! Renders publish requests, as the review screen of one request or as a table of several. The fields are filled in
//! from a `PublishRequest` object or from a node's response, so that a reviewer sees the same layout with either
//! backend.

pub(crate) mod parts;

use std::collections::BTreeSet;

use confman_api::delivery::DeliveryState;
use confman_api::ids::NamespacePath;
use confman_api::internal::{Operation, RequestState};
use confman_api::names::request_name;
use confman_api::publish_request::{PublishRequestItem, PublishRequestView, PublishingOptions};
use confman_api::setting_name::to_shown;
use confman_crds::{ConfigNamespace, PULL_REQUEST_VERIFIED, PublishRequest, PublishRequestStatus};
use confman_translate::inheritance::GOVERNANCE_NEEDS_ADMIN;
use confman_translate::{publishing, request_spec};
use futures::future::join;
use jiff::Timestamp;
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::failure::Failure;
use crate::objects::conditions;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, Table};
use crate::output::{warnings, write};
use crate::request::approvals::ApprovalDetails;
use crate::request::details::{self, Comments};
use crate::request::difference::{RequestDiff, format_impact};
use crate::request::{
    self, UNREVIEWED, approvers_clause, erasure, format_approvals, format_fields, format_target, request_age,
    requester, standby,
};
use crate::text::{comma_separated, excerpt, shown_keys, shown_path};

/// The review screen of one request. Fields that are empty or `None` are not shown.
pub(crate) struct RequestView {
    name: String,
    target: String,
    operations: String,
    value_type: String,
    state: String,
    hold_reason: Option<String>,
    undo_status: Option<String>,
    outdated_note: String,
    requester: String,
    /// The field's label and the list of co-authors. The label differs by backend: an object names only the declared
    /// co-authors, while the nodes know all contributors.
    co_authors: (&'static str, String),
    reason: Option<String>,
    options: PublishingOptions,
    approvals: String,
    approval_details: ApprovalDetails,
    impact: Option<String>,
    digest: String,
    pub(crate) diff: RequestDiff,
    pub(crate) warnings: Vec<String>,
}

impl RequestView {
    /// Builds the view from a Kubernetes object whose config namespace is at `path`.
    pub(crate) fn from_object(object: &PublishRequest, path: &str, diff: RequestDiff, now: Timestamp) -> Self {
        let (spec, status) = (&object.spec, object.status.clone().unwrap_or_default());
        let value = request_spec(spec).ok().filter(|spec| !spec.is_change_set());
        Self {
            name: object.name_any(),
            target: format_target(path, object),
            operations: match spec.to_version {
                Some(version) => format!("{} to version {version}", spec.operation),
                None => request::format_operations(spec),
            },
            value_type: comma_separated(value.and_then(|spec| Some(spec.value?.value_type()))),
            state: request::state_name(object).to_owned(),
            hold_reason: request::hold_reason(&status).map(str::to_owned),
            undo_status: request::undo_summary(&status)
                .or_else(|| Some(format!("until {}", status.undo_until.as_ref()?))),
            outdated_note: request::outdated_message(&status).unwrap_or_default().to_owned(),
            requester: format!("{}, {} ago", requester(object), request_age(object, now)),
            co_authors: ("On behalf of", spec.on_behalf_of.join(", ")),
            reason: spec.reason.clone(),
            options: publishing::effective_options(object).unwrap_or_default(),
            approvals: if status.required_approvals == Some(0) {
                UNREVIEWED.to_owned()
            } else {
                format_approvals(&status) + &approvers_clause(&status.eligible_approvers, status.needs_admin)
            },
            approval_details: ApprovalDetails::from_status(&status),
            impact: None,
            digest: request::status_digest(object),
            diff,
            warnings: warnings::from_object(object),
        }
    }

    /// Builds the view from a node's response.
    pub(crate) fn from_response(request: &PublishRequestView) -> Self {
        let operations = request.changes.iter().map(|change| change.operation);
        let operations = operations.chain([request.operation]).map(|it| format!("{it:?}"));
        let review = request.review.as_ref();
        let last_version = review.and_then(|review| review.last_version);
        let has_changed = !request.state.is_final() && last_version.is_some_and(|last| last != request.base_version);
        let changed_key = request.key.iter().filter(|_| has_changed);
        let outdated = review.iter().flat_map(|review| &review.outdated_keys);
        let others = request.contributors.iter().filter(|who| **who != request.requested_by);
        Self {
            name: request.name().to_owned(),
            target: match (&request.key, request.changes.len()) {
                (Some(key), _) => shown_path(&request.namespace, key),
                (None, 0) => request.namespace.to_string(),
                (None, count) => format!("{} ({count} keys)", request.namespace),
            },
            operations: comma_separated(operations.collect::<BTreeSet<_>>()),
            value_type: comma_separated(request.value_type),
            state: response_state(request),
            hold_reason: response_hold_reason(request).map(str::to_owned),
            undo_status: response_undo_summary(request).or_else(|| Some(format!("until {}", request.undo_until?))),
            outdated_note: match outdated_reason(request) {
                Some(why) if !request.key_changes().is_empty() => format!("{why}\n{}", amend_advice(request.name())),
                Some(why) => why.to_owned(),
                None => shown_keys(outdated.chain(changed_key).collect::<BTreeSet<_>>()),
            },
            requester: request.requested_by.to_string(),
            co_authors: ("Contributors", comma_separated(others)),
            reason: request.reason.clone(),
            options: request.options(),
            approvals: response_approvals(request, ""),
            approval_details: ApprovalDetails::from_response(request),
            impact: review.and_then(|review| review.impact.as_ref()).map(format_impact),
            digest: request.digest.to_string(),
            diff: RequestDiff::from_response(request),
            warnings: warnings::from_response(&request.warnings),
        }
    }

    pub(crate) fn render(self) -> String {
        let machine_advice = self.approval_details.machine_advice();
        let fields = format_fields([
            ("Request", self.name),
            ("Key", self.target),
            ("Operation", self.operations),
            ("Type", self.value_type),
            ("State", self.state),
            ("Waiting", self.hold_reason.unwrap_or_default()),
            ("Undo", self.undo_status.unwrap_or_default()),
            ("Outdated", self.outdated_note),
            ("Requested by", self.requester),
            self.co_authors,
            ("Reason", self.reason.unwrap_or_default()),
            ("Options", publishing::describe(self.options).unwrap_or_default()),
            ("Pull requests", self.approval_details.pull_requests.join("\n")),
            ("Approvals", self.approvals),
            ("Still needs", self.approval_details.missing.join("\n")),
            ("Way out", machine_advice.unwrap_or_default()),
            ("Also changes", self.impact.unwrap_or_default()),
            ("Digest", self.digest),
        ]);
        // Warnings follow the diff, which may be long, so that they appear next to the prompt.
        fields
            + "\n"
            + &self.diff.render()
            + &warnings::render(&self.warnings)
            + &warnings::render(&consequences(self.options))
    }
}

/// Spells out what an approval allows beyond publishing the values once.
fn consequences(options: PublishingOptions) -> Vec<String> {
    let urgent = "urgent: it goes ahead of other changes, soaks only briefly, and may pass a freeze";
    let limit = options
        .expires_after
        .map(|longest| format!(", for up to {longest} each time"));
    let temporary = match options.standby {
        Some(_) => Some(format!(
            "standby: any reviewer can activate it alone, repeatedly{}",
            limit.unwrap_or_default()
        )),
        None => options
            .expires_after
            .map(|period| format!("temporary: it is taken back {period} after it is published")),
    };
    temporary
        .into_iter()
        .chain(options.urgent.then(|| urgent.to_owned()))
        .collect()
}

/// Prints the review screen of a Kubernetes object, and returns whether its diff was truncated. The details that
/// need a query to the nodes are printed last, so that unavailable nodes do not delay the rest.
pub(crate) async fn print_object(
    connection: &Connection,
    object: &PublishRequest,
    namespace: &ConfigNamespace,
    comments: Comments,
) -> Result<bool, Failure> {
    let id = object.uid().unwrap_or_default();
    let path = NamespacePath::parse(&namespace.spec.path).ok();
    let open_in = path.filter(|_| !request::is_final(object));
    let find_details = Box::pin(details::find(connection, &namespace.spec.cluster_ref, &id, open_in));
    let (diff, found) = join(Box::pin(RequestDiff::load(connection, object)), find_details).await;
    let is_truncated = diff.truncation_reason.is_some();
    write(&RequestView::from_object(object, &namespace.spec.path, diff, Timestamp::now()).render())?;
    Box::pin(details::print_found(found, comments)).await?;
    Ok(is_truncated)
}

/// One line of the table of requests.
struct Row<'a> {
    name: String,
    target: String,
    operations: String,
    state: Cell,
    approvals: String,
    requester: String,
    /// The AGE column; `None` for a node's response, since only Kubernetes objects are listed with an age.
    age: Option<String>,
    reason: Option<&'a str>,
    /// The links to the pull requests, or why there are none. The nodes' listing has neither.
    pull_requests: String,
}

fn format_table<'a>(rows: impl Iterator<Item = Row<'a>>) -> String {
    let rows: Vec<_> = rows.collect();
    let mut headings = vec!["REQUEST", "KEY", "OPERATION", "STATE", "APPROVALS", "REQUESTED BY"];
    headings.extend(rows.first().and_then(|row| row.age.as_ref()).map(|_| "AGE"));
    headings.push("REASON");
    headings.extend(
        rows.iter()
            .any(|row| !row.pull_requests.is_empty())
            .then_some("PULL REQUESTS"),
    );
    let mut table = Table::new(&headings);
    for row in rows {
        let mut cells = vec![row.name.into(), row.target.into(), row.operations.into(), row.state];
        let reason = excerpt(row.reason.unwrap_or_default(), 40);
        let rest = [
            Some(row.approvals),
            Some(row.requester),
            row.age,
            Some(reason),
            Some(row.pull_requests),
        ];
        cells.extend(rest.into_iter().flatten().map(Cell::from));
        table.add_row(cells);
    }
    table.to_string()
}

pub(crate) fn format_object_table(objects: &[PublishRequest], now: Timestamp) -> String {
    let approvals = |status: &PublishRequestStatus| {
        let unmet = unmet_rules_clause(ApprovalDetails::from_status(status).missing.len());
        format_approvals(status) + if status.needs_admin { ", with an admin" } else { "" } + &unmet
    };
    let pull_requests = |status: &PublishRequestStatus| {
        let check = conditions::find(&status.conditions, PULL_REQUEST_VERIFIED);
        match check.filter(|check| check.status != "True") {
            Some(check) => check.reason.clone(),
            None => comma_separated(status.pull_requests.iter().map(|pull| &pull.url)),
        }
    };
    format_table(objects.iter().map(|object| {
        Row {
            name: object.name_any(),
            target: format_target(&object.spec.namespace_ref.name, object),
            operations: request::format_operations(&object.spec),
            state: request::state_cell(object),
            approvals: object
                .status
                .as_ref()
                .filter(|_| !request::is_lost(object))
                .map_or_default(approvals),
            requester: requester(object).to_owned(),
            age: Some(request_age(object, now)),
            reason: object.spec.reason.as_deref(),
            pull_requests: object.status.as_ref().map_or_default(pull_requests),
        }
    }))
}

pub(crate) fn format_response_table(items: &[PublishRequestItem]) -> String {
    format_table(items.iter().map(|item| Row {
        name: request_name(&item.id, item.name.as_deref()).to_owned(),
        target: match (&item.key, item.keys) {
            (Some(key), _) => shown_path(&item.namespace, key),
            (None, Some(count)) => format!("{} ({count} keys)", item.namespace),
            (None, None) => item.namespace.to_string(),
        },
        operations: format!("{:?}", item.operation),
        state: state_label(item.state, item.outdated).into(),
        approvals: match item.approvals {
            _ if is_unreviewed(item.required_approvals, item.recovers_admins) => UNREVIEWED.to_owned(),
            Some(count) => format!(
                "{} of {}{}",
                count.counted,
                count.needed,
                unmet_rules_clause(count.unmet_rules)
            ),
            None => format!("{} of {}", item.approvers.len(), item.required_approvals),
        },
        requester: item.requested_by.to_string(),
        age: None,
        reason: item.reason.as_deref(),
        pull_requests: String::new(),
    }))
}

fn unmet_rules_clause(count: usize) -> String {
    match count {
        0 => String::new(),
        1 => ", 1 rule unmet".to_owned(),
        count => format!(", {count} rules unmet"),
    }
}

/// Summarizes the state of a request that a node returned, followed by its pull requests and unmet rules.
pub(crate) fn status_message(request: &PublishRequestView) -> String {
    ApprovalDetails::from_response(request).append_to(status_line(request))
}

/// A change that failed or was aborted stays published, which alone would read as a success.
fn response_state(request: &PublishRequestView) -> String {
    let label = state_label(request.state, outdated_reason(request).is_some());
    match &request.delivery {
        Some(delivery) if delivery.state == DeliveryState::Failed => format!("{label}, but its rollout failed"),
        Some(_) | None => label,
    }
}

fn state_label(state: RequestState, is_outdated: bool) -> String {
    if is_outdated {
        "Outdated".to_owned()
    } else {
        state.to_string()
    }
}

/// Returns why an open request can no longer be published.
pub(crate) fn outdated_reason(request: &PublishRequestView) -> Option<&str> {
    request.review.as_ref()?.outdated.as_deref()
}

pub(crate) fn amend_advice(name: &str) -> String {
    format!("To submit it again on top of the live values: {KUBECTL_CONFMAN} amend {name}")
}

/// Returns whether the nodes closed the request without a review, because it would have changed nothing.
pub(crate) fn is_already_live(request: &PublishRequestView) -> bool {
    let changes = request.key_changes();
    let has_new_version = changes
        .iter()
        .any(|change| !change.unchanged && change.published_version > Some(change.base_version));
    request.state == RequestState::Published && request.approvers.is_empty() && !changes.is_empty() && !has_new_version
}

pub(crate) fn status_line(request: &PublishRequestView) -> String {
    let name = request.name();
    let cleared = if is_unreviewed(request.required_approvals, request.recovers_admins) {
        UNREVIEWED
    } else {
        "approved"
    };
    let undo = request
        .undo_until
        .map(|until| format!("; it can be undone until {until}"));
    let end = request.temporary.as_ref().and_then(|it| it.expires_at);
    let undo = standby::expiry_clause(end) + &undo.unwrap_or_default();

    match (request.state, request.published_version) {
        _ if let Some(why) = outdated_reason(request) => format!("{name}: outdated; {why}"),
        _ if is_already_live(request) => format!("{name}: every key is already as requested, so nothing has changed"),

        (RequestState::PendingReview, _) => format!("{name}: {}", response_approvals(request, " approvals")),
        (RequestState::Approved, _) if let Some(switch) = request.standby => {
            standby::available_message(name, switch.as_str(), &KUBECTL_CONFMAN.to_string())
        }
        (RequestState::Approved, _) if let Some(reason) = response_hold_reason(request) => {
            format!("{name}: {cleared}; {reason}")
        }
        (RequestState::Approved, _) => {
            format!("{name}: {cleared}. A reviewer can publish it: {KUBECTL_CONFMAN} publish {name}")
        }

        (RequestState::Published, _) if erasure::body_of(request).is_some() => format!("{name}: {cleared}"),
        (RequestState::Published, _) if let Some(undone) = response_undo_summary(request) => {
            format!("{name}: {undone}")
        }
        (RequestState::Published, Some(version)) if request.key.is_some() => {
            format!("{name}: published as version {version}{undo}")
        }
        (RequestState::Published, _) => format!("{name}: published{undo}"),

        (RequestState::Unknown, _) => format!("{name}: in a state that this plugin does not know; upgrade it"),
        (RequestState::Rejected, _) if let Some(step) = request.steps.last().filter(|step| step.machine) => {
            let reason = excerpt(step.comment.as_deref().unwrap_or("it gave no reason"), 200);
            format!("{name}: rejected by the machine {}: {reason}", step.actor)
        }
        (RequestState::Rejected, _) => format!("{name}: rejected"),
        (RequestState::Withdrawn, _) => format!("{name}: withdrawn"),
        (RequestState::Superseded, _) => {
            let cause = request.steps.last().and_then(|step| step.comment.as_deref());
            format!(
                "{name}: superseded; {}, so nothing was published",
                to_shown(cause.unwrap_or("a key changed meanwhile"))
            )
        }
    }
}

/// Returns the message that explains why `publishAt` or a freeze delays publication.
fn response_hold_reason(request: &PublishRequestView) -> Option<&str> {
    Some(&request.review.as_ref()?.waiting.as_ref()?.message)
}

fn response_undo_summary(request: &PublishRequestView) -> Option<String> {
    let undone = request.undone.as_ref()?;
    Some(publishing::describe_undo(
        &undone.by,
        &undone.at,
        undone.comment.as_deref(),
    ))
}

/// Whether a request is shown as unreviewed.
///
/// A request that recovers root admins needs no approval either, but is not shown so: it adds them after a delay, in
/// which a root admin can reject it.
fn is_unreviewed(required_approvals: u8, recovers_admins: bool) -> bool {
    required_approvals == 0 && !recovers_admins
}

/// Formats approvals as `0 of 1; user:bob can approve`, with `unit` after the count.
fn response_approvals(request: &PublishRequestView, unit: &str) -> String {
    if is_unreviewed(request.required_approvals, request.recovers_admins) {
        return UNREVIEWED.to_owned();
    }
    let Some(review) = &request.review else {
        return format!("{} of {}{unit}", request.approvers.len(), request.required_approvals);
    };
    let needs_admin = review.needs_admin && !request.state.is_final();
    let (counted, needed) = (review.approvals_counted.len(), review.approvals_needed);
    let count = format!("{counted} of {needed}{unit}");
    if needs_admin && request.operation == Operation::Govern {
        return count + &approvers_clause(&review.eligible_approvers, false) + "; " + GOVERNANCE_NEEDS_ADMIN;
    }
    count + &approvers_clause(&review.eligible_approvers, needs_admin)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn only_a_change_of_values_needs_an_admin_for_overriding() {
        for (operation, overrides) in [("Put", true), ("Govern", false)] {
            let response = json!({"id": "pr-7", "namespace": "/payments", "operation": operation, "baseVersion": 0,
                "state": "PendingReview", "digest": format!("sha256:{}", "a".repeat(64)), "requestedBy": "user:ada",
                "contributors": [], "steps": [], "requiredApprovals": 2, "approvers": [],
                "review": {"approvalsNeeded": 2, "approvalsCounted": [], "eligibleApprovers": [], "needsAdmin": true}});
            let line = status_line(&serde_json::from_str(&response.to_string()).expect("a request"));
            assert!(line.contains("an admin of the namespace"), "{line}");
            assert_eq!(line.contains("as final"), overrides, "{line}");
        }
    }

    #[test]
    fn review_shows_all_fields_and_escapes_control_characters() {
        let (request, namespace) = example(
            &json!({"state": "PendingReview", "digest": "sha256:ab", "requiredApprovals": 2,
            "countedApprovals": 1, "eligibleApprovers": ["user:bob", "group:leads"], "diff": "-10\n+1000\n",
            "conditions": [{"type": "Approved", "status": "Unknown", "reason": "Outdated", "message": "version 2 is live",
                "lastTransitionTime": "2026-01-02T03:04:05Z"}]}),
        );
        let now = "2026-01-02T03:09:05Z".parse().expect("a time");
        let view = RequestView::from_object(&request, &namespace.spec.path, RequestDiff::from_status(&request), now);
        let text = view.render() + "\n" + &format_object_table(&[request], now);
        insta::assert_snapshot!(anstream::adapter::strip_str(&text).to_string());
    }

    #[test]
    fn recovery_of_admins_is_not_listed_as_unreviewed() {
        for recovers in [false, true] {
            let item = json!({"id": "pr-7", "namespace": "/", "operation": "Govern", "state": "Approved", "requestedBy": "user:ada",
                "digest": format!("sha256:{}", "a".repeat(64)), "requiredApprovals": 0, "approvers": [], "recoversAdmins": recovers});
            let table = format_response_table(&[serde_json::from_str(&item.to_string()).expect("an item")]);
            assert_eq!(table.contains(UNREVIEWED), !recovers, "{table}");
        }
    }
}
