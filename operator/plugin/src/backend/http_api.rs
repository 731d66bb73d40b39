//! The backend of direct mode: reads, follows and decides publish requests over the nodes' HTTP API.

use std::time::Duration;

use confman_api::client::RequestFilter;
use confman_api::ids::RequestId;
use confman_api::internal::RequestState;
use confman_api::names::{is_uid, request_name};
use confman_api::namespace::Channel;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::{PublishRequestItem, PublishRequestView};
use confman_translate::inheritance;

use crate::change::proposal::Proposal;
use crate::change::value::RequestArgs;
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, how_to_find_request};
use crate::output::warnings;
use crate::request::outcome::{Decision, WaitArgs, WaitUntil, with_progress};
use crate::request::view::{amend_advice, outdated_reason, status_message};
use crate::request::{carriers, inbox, named, print_effective_changes, select, waiting};
use crate::text::{comma_separated, sanitize};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Reads a request by its ID, or by the name of its object.
pub(crate) async fn get_request(nodes: &NodeConnection, name: &str) -> Result<PublishRequestView, Failure> {
    let id = RequestId::parse(name).ok();
    let may_name_object = name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && name
            .chars()
            .all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '-' | '.'));
    if id.is_none() && !may_name_object {
        return Err(FailureKind::Usage.with_message(format!(
            "{name} is not the name or ID of a request.\n{}",
            how_to_find_request(name)
        )));
    }
    let to_failure = |error| nodes.to_failure(&format!("read request {name}"), &error);
    if let Some(id) = id
        && let Some(request) = nodes.client.get_publish_request(&id).await.map_err(to_failure)?
    {
        return Ok(request);
    }
    let mut found = Vec::new();
    if may_name_object && !is_uid(name) {
        let requests = Box::pin(named::search(nodes, name)).await.map_err(to_failure)?;
        found.extend(requests.into_values());
    }
    if found.len() > 1 {
        return Err(FailureKind::Usage.with_message(format!(
            "more than one request is called {name}; give an ID: {}",
            comma_separated(found.iter().map(|it| format!("{} in {}", it.id, it.namespace)))
        )));
    }
    found.pop().ok_or_else(|| {
        FailureKind::NotFound.with_message(format!(
            "there is no request {name}, or you hold no role there.\n{}",
            how_to_find_request(name)
        ))
    })
}

/// Rejects `--wait=delivered`, because only Kubernetes knows about rollouts.
pub(crate) fn check_wait(wait: WaitArgs) -> Result<(), Failure> {
    if wait.wait == Some(WaitUntil::Delivered) {
        return Err(FailureKind::Usage.with_message(
            "--wait=delivered reads the rollout from Kubernetes, and this request would go to --url alone; nothing was \
             submitted.\nUse --wait to wait until it is published",
        ));
    }
    Ok(())
}

pub(crate) fn check_co_authors(args: &RequestArgs) -> Result<(), Failure> {
    if let Some(name) = args.on_behalf_of.iter().find(|name| !name.contains(':')) {
        return Err(FailureKind::Usage.with_message(format!(
            "without Kubernetes, --on-behalf-of takes a subject as `whoami` prints it, such as user:corp/{name}"
        )));
    }
    Ok(())
}

pub(super) async fn submit(
    options: &Options,
    nodes: &NodeConnection,
    proposal: &Proposal<'_>,
    args: &RequestArgs,
    wait: WaitArgs,
) -> Result<(), Failure> {
    check_wait(wait)?;
    check_co_authors(args)?;
    let opened = nodes.client.open_change_set(&proposal.to_body(args)?).await;
    let opened = opened.map_err(|error| nodes.to_failure(&proposal.action(), &error))?;
    Box::pin(report_submission(options, nodes, opened, wait)).await
}

pub(super) async fn dry_run(
    nodes: &NodeConnection,
    proposal: &Proposal<'_>,
    args: &RequestArgs,
    wait: WaitArgs,
) -> Result<PublishRequestView, Failure> {
    check_wait(wait)?;
    check_co_authors(args)?;
    let body = proposal.to_dry_run_body(args)?;
    if Box::pin(proposal.is_channel_closed(nodes, Channel::Http)).await? {
        return Err(FailureKind::Rejected.with_message(format!(
            "{} takes no requests over HTTP. Submit it through Kubernetes, or have an admin change workflow.channels",
            proposal.namespace()
        )));
    }
    let planned = nodes.client.plan_change_set(&body).await;
    planned.map_err(|error| nodes.to_failure(&proposal.action(), &error))
}

/// Prints the status of a new request. With `--wait`, first polls until the request reaches a final state.
pub(crate) async fn report_submission(
    options: &Options,
    nodes: &NodeConnection,
    opened: PublishRequestView,
    wait: WaitArgs,
) -> Result<(), Failure> {
    // The eligible approvers are only in the response to a GET. If the GET fails, the request was still submitted.
    let mut request = get_request(nodes, opened.id.as_str()).await.unwrap_or(opened);
    print_effective_changes(&inheritance::effective_lines(&request));
    warnings::print_all(&warnings::from_response(&request.warnings));
    with_progress(wait.timeout, "", async |progress| {
        while wait.wait.is_some() && !request.state.is_final() && !is_on_standby(&request) {
            progress.update(sanitize(&status_message(&request)));
            tokio::time::sleep(POLL_INTERVAL).await;
            match get_request(nodes, request.id.as_str()).await {
                Ok(read) => request = read,
                // The nodes are unreachable or failing for now, so keep polling.
                Err(failure) if failure.kind == FailureKind::Runtime => {}
                Err(failure) => return Err(failure),
            }
        }
        Ok(())
    })
    .await?;
    print_outcome(options, &request, None)
}

fn is_on_standby(request: &PublishRequestView) -> bool {
    request.state == RequestState::Approved && request.standby.is_some()
}

/// Prints the request's status. Returns it as an error instead if the request ended unpublished or was undone,
/// unless the caller's `decision` was to reject, withdraw or undo.
fn print_outcome(options: &Options, request: &PublishRequestView, decision: Option<Decision>) -> Result<(), Failure> {
    let is_live = request.state == RequestState::Published && request.undone.is_none();
    let has_failed = request.state.is_final() && !is_live;
    if has_failed && !matches!(decision, Some(Decision::Reject | Decision::Withdraw | Decision::Undo)) {
        return Err(FailureKind::Rejected.with_message(status_message(request)));
    }
    options
        .output
        .print(request, || sanitize(&status_message(request)) + "\n")
}

/// Sends a decision that is bound to the digest of `request`, prints the outcome, and returns the request.
pub(crate) async fn send_decision(
    options: &Options,
    nodes: &NodeConnection,
    request: &PublishRequestView,
    decision: Decision,
    comment: Option<&str>,
) -> Result<PublishRequestView, Failure> {
    let (client, id, name) = (&nodes.client, &request.id, request.name());
    let decided = match decision {
        Decision::Approve => client.approve(id, request.digest, comment).await,
        Decision::Publish => client.publish(id, request.digest, comment).await,
        Decision::Reject => client.reject(id, Some(request.digest), comment).await,
        Decision::Withdraw => client.withdraw(id, Some(request.digest), comment).await,
        Decision::Undo => client.undo(id, request.digest, comment).await,
    };
    // The nodes' own advice is for callers of the HTTP API.
    if let Err(error) = &decided
        && error.problem().and_then(Problem::kind) == Some(ProblemType::Superseded)
        && !request.key_changes().is_empty()
    {
        let why = outdated_reason(request).unwrap_or("a key changed meanwhile");
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} is superseded, nothing was published: {why}.\n{}",
            amend_advice(name)
        )));
    }
    let mut decided = decided.map_err(|error| nodes.to_failure(&format!("{} {name}", decision.verb()), &error))?;
    if !decided.state.is_final() {
        // Only the response to a GET says what the request still waits for.
        decided = get_request(nodes, id.as_str()).await.unwrap_or(decided);
    }
    print_outcome(options, &decided, Some(decision))?;
    // Warn about later changes that contain this request's values, and so keep them in effect after an undo.
    carriers::print(nodes, carriers::of_request(&decided));
    if decided.state == RequestState::Published && decision != Decision::Undo {
        // Say what the change still waits for in a rollout before all applications get it.
        waiting::print(&Box::pin(waiting::for_readers(nodes, &decided.namespace, Some(id.as_str()))).await);
    }
    Ok(decided)
}

/// Returns the request called `name`, or without a name the only one on which the caller can make `decision`.
///
/// Without a decision, every open request qualifies, except an approved standby change. [`select::find_object`] does
/// the same for Kubernetes objects.
pub(crate) async fn find_request(
    nodes: &NodeConnection,
    name: Option<&str>,
    decision: Option<Decision>,
) -> Result<PublishRequestView, Failure> {
    if let Some(name) = name {
        return get_request(nodes, name).await;
    }

    let is_standby = |item: &PublishRequestItem| item.temporary.as_ref().is_some_and(|it| it.standby.is_some());
    let mut filter = RequestFilter::default();
    let (items, advice) = match decision {
        None => {
            let mut open = inbox::list_open(nodes, filter).await?;
            open.retain(|item| !(is_standby(item) && item.state == RequestState::Approved));
            (open, "Name a closed one by its ID".to_owned())
        }
        Some(Decision::Withdraw) => {
            filter.submitter = Some(nodes.whoami().await?.principal);
            (inbox::list_open(nodes, filter).await?, select::list_advice())
        }
        Some(Decision::Undo) => {
            filter.state = Some(RequestState::Published);
            let mut undoable = inbox::list(nodes, &filter).await?;
            undoable.retain(|item| item.undo_until.is_some() && !item.undone);
            let advice = format!("`{KUBECTL_CONFMAN} history KEY` shows the earlier values, which you can submit");
            (undoable, advice)
        }
        Some(Decision::Approve | Decision::Reject | Decision::Publish) => {
            filter.waiting_for_me = true;
            let mut waiting = inbox::list_open(nodes, filter).await?;
            // `publish` takes the approved requests that wait only for manual publishing. `approve` and `reject` take
            // the others.
            let awaits_publisher = |item: &PublishRequestItem| {
                item.state == RequestState::Approved && item.waiting.is_none() && !is_standby(item)
            };
            waiting.retain(|item| awaits_publisher(item) == (decision == Some(Decision::Publish)));
            (waiting, select::list_advice())
        }
    };

    let description = select::qualification(decision);
    match items.as_slice() {
        [only] => get_request(nodes, only.id.as_str()).await,
        [] => Err(FailureKind::NotFound.with_message(format!("no request {description}.\n{advice}"))),
        several => Err(FailureKind::Usage.with_message(format!(
            "more than one request {description}: name one of {}",
            comma_separated(several.iter().map(|item| request_name(&item.id, item.name.as_deref())))
        ))),
    }
}
