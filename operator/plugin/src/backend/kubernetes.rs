//! The Kubernetes backend: creates `PublishRequest` objects, and waits for the cluster's answer in their status.

use std::time::Duration;

use confman_api::client::ClientError;
use confman_api::internal::{Operation, Rejection};
use confman_api::namespace::Channel;
use confman_api::publish_request::PublishRequestView;
use confman_api::value::ValueType;
use confman_crds::{PublishRequest, PublishRequestStatus};
use kube::ResourceExt as _;
use kube::api::PostParams;

use crate::change::proposal::Proposal;
use crate::change::sensitive;
use crate::change::value::RequestArgs;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{print_notice, warnings};
use crate::request::difference::status_effective_lines;
use crate::request::outcome::{self, WaitArgs, WaitOutcome, WaitUntil};
use crate::request::view::is_already_live;
use crate::request::{
    delivery, hold_reason, is_duplicate, is_final, is_submission_rejected, pending_message, print_effective_changes,
};

/// How long to wait for the cluster to accept or reject a new request.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(30);
/// Limit on the numbered names tried for one change while its earlier request objects still exist.
const MAX_IDENTICAL_REQUESTS: u32 = 100;

/// Connects to the nodes that have the request of `object`, and returns its ID there.
pub(crate) async fn nodes_of_object(
    connection: &Connection,
    object: &PublishRequest,
) -> Result<(NodeConnection, String), Failure> {
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    let nodes = Box::pin(NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref))).await?;
    Ok((nodes, object.uid().unwrap_or_default()))
}

/// Checks a request as the API server and then the nodes would, without creating it.
pub(super) async fn dry_run(
    connection: &Connection,
    nodes: &NodeConnection,
    proposal: &Proposal<'_>,
    args: &RequestArgs,
    wait: WaitArgs,
) -> Result<Option<PublishRequestView>, Failure> {
    let object = Box::pin(proposal.to_object(connection, args)).await?;
    Box::pin(sensitive::check_object(proposal, args)).await?;
    if wait.wait == Some(WaitUntil::Delivered) {
        delivery::require_rollout_or_watch(connection, &object).await?;
    }
    let parameters = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    match connection.api::<PublishRequest>().create(&parameters, &object).await {
        Ok(_) => {}
        Err(kube::Error::Api(status)) if status.reason == "AlreadyExists" => {}
        Err(error) => return Err(kube_failure(&proposal.action(), &error)),
    }
    if Box::pin(proposal.is_channel_closed(nodes, Channel::Kubernetes)).await? {
        return Err(FailureKind::Rejected.with_message(format!(
            "{} takes no requests through Kubernetes. Submit it with --url and --no-kubernetes, or have an admin \
             change workflow.channels",
            proposal.namespace()
        )));
    }
    let planned = Box::pin(plan_as_object(nodes, proposal, args)).await;
    // A draft goes to the nodes first, and its value is not in the object.
    if matches!(proposal, Proposal::Draft(..)) {
        return planned;
    }
    let plan = planned.map_err(not_found_as_rejected)?;
    if let Some(plan) = &plan {
        check_has_no_secret(plan)?;
    }
    Ok(plan)
}

/// The cluster rejects an object whose namespace is missing or hidden, where a read reports that it was not found.
pub(crate) fn not_found_as_rejected(mut failure: Failure) -> Failure {
    if failure.kind == FailureKind::NotFound {
        failure.kind = FailureKind::Rejected;
    }
    failure
}

/// Has the nodes check a request over HTTP, by the rules for an object: a change that is already done succeeds, whatever
/// version it expects. Returns `None` if it deletes a key that is gone.
async fn plan_as_object(
    nodes: &NodeConnection,
    proposal: &Proposal<'_>,
    args: &RequestArgs,
) -> Result<Option<PublishRequestView>, Failure> {
    let mut for_nodes = args.clone();
    // An object names its co-authors as Kubernetes users, which the HTTP API does not take.
    for_nodes.on_behalf_of.clear();
    let with_version = proposal.to_dry_run_body(&for_nodes)?;
    for_nodes.expected_version = None;
    let without_version = proposal.to_dry_run_body(&for_nodes)?;

    let mut planned = nodes.client.plan_change_set(&without_version).await;
    if args.expected_version.is_some() && planned.as_ref().is_ok_and(|plan| !is_already_live(plan)) {
        planned = nodes.client.plan_change_set(&with_version).await;
    }
    let failed = |error: ClientError| nodes.to_failure(&proposal.action(), &error);
    if let (Proposal::Value(_, None), Err(ClientError::Refused(Rejection::KeyNotFound { namespace, key }, _))) =
        (proposal, &planned)
        && nodes.has_history(namespace, key).await.map_err(failed)?
    {
        return Ok(None);
    }
    planned.map(Some).map_err(failed)
}

fn check_has_no_secret(plan: &PublishRequestView) -> Result<(), Failure> {
    for change in plan.key_changes() {
        let is_secret = change.sensitive && change.value_type != Some(ValueType::SecretRef);
        if is_secret && change.operation == Operation::Put {
            return Err(FailureKind::Rejected.with_message(format!(
                "{} is sensitive, and a request object would show it; use `submit --draft`",
                change.key.shown()
            )));
        }
    }
    Ok(())
}

/// Creates the request and waits until the cluster accepts it. With `--wait`, also waits until it is decided or
/// delivered.
pub(crate) async fn submit(connection: &Connection, request: PublishRequest, wait: WaitArgs) -> Result<(), Failure> {
    if wait.wait == Some(WaitUntil::Delivered) {
        delivery::require_rollout_or_watch(connection, &request).await?;
    }
    let accepted = Box::pin(create_and_await_acceptance(connection, request)).await?;
    let name = accepted.object.name_any();
    print_effective_changes(status_effective_lines(&accepted.object));
    warnings::print_all(&warnings::from_object(&accepted.object));
    let is_open = !is_final(&accepted.object);
    if wait.wait.is_some() && is_open {
        print_notice(&accepted.message);
    }
    let outcome = match wait.wait {
        Some(WaitUntil::Delivered) => {
            let advice = format!("explain {name}");
            outcome::watch_until(connection, &name, &advice, wait.timeout, delivery::delivery_outcome).await?
        }
        Some(WaitUntil::Published) if is_open => {
            let inspect =
                |it: &PublishRequest| outcome::final_outcome(it).or_else(|| outcome::standby_message(it).map(Ok));
            outcome::wait_for_request(connection, &name, wait.timeout, inspect).await?
        }
        Some(WaitUntil::Published) | None => accepted,
    };
    connection.print(&outcome.object, || outcome.message.clone() + "\n")
}

/// Creates the `PublishRequest` and waits until the cluster accepts it. If the cluster rejects a newly created object,
/// the object is deleted.
pub(crate) async fn create_and_await_acceptance(
    connection: &Connection,
    request: PublishRequest,
) -> Result<WaitOutcome<PublishRequest>, Failure> {
    let (stored, mut is_new) = create_or_reuse(connection, request.clone()).await?;
    let mut name = stored.name_any();
    let mut accepted = wait_until_accepted(connection, stored).await;
    // The cluster treats a re-applied manifest as a duplicate. A user who repeats the command wants a new request, even
    // if the earlier object is gone, so retry under the next name.
    let mut duplicates = Vec::new();
    while is_new
        && let Ok(outcome) = &accepted
        && is_duplicate(&outcome.object)
    {
        duplicates.push(outcome.object.clone());
        match create_or_reuse(connection, request.clone()).await {
            Ok((next, is_next_new)) => {
                (name, is_new) = (next.name_any(), is_next_new);
                accepted = wait_until_accepted(connection, next).await;
            }
            Err(failure) => (is_new, accepted) = (false, Err(failure)),
        }
    }
    for object in duplicates {
        if let Err(failure) = connection.delete_request(&object).await {
            print_notice(&format!(
                "{} may still be there: {}",
                object.name_any(),
                failure.message
            ));
        }
    }
    if accepted.is_err() && is_new {
        delete_if_rejected(connection, &name).await;
    }
    accepted
}

async fn wait_until_accepted(
    connection: &Connection,
    stored: Box<PublishRequest>,
) -> Result<WaitOutcome<PublishRequest>, Failure> {
    let name = stored.name_any();
    let inspect = |object: &PublishRequest| {
        let waiting = || {
            let status = object.status.as_ref().filter(|status| status.digest.is_some())?;
            if status.required_approvals == Some(0) {
                return Some(Ok(describe_unreviewed(object, status)));
            }
            Some(Ok(pending_message(&name, status)))
        };
        outcome::to_step(object, outcome::final_outcome(object).or_else(waiting))
    };
    let advice = format!("explain {name}");
    Box::pin(outcome::watch_from(
        connection,
        *stored,
        &advice,
        Some(ACCEPT_TIMEOUT),
        inspect,
    ))
    .await
}

/// Says why a request that needs no review is still open.
fn describe_unreviewed(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    let waiting = outcome::progress_message(object);
    match outcome::standby_message(object) {
        Some(available) => available,
        None if hold_reason(status).is_some() => waiting,
        None => format!(
            "{waiting}. Where publishing is manual: {KUBECTL_CONFMAN} publish {}",
            object.name_any()
        ),
    }
}

/// Deletes request `name` if the cluster rejected its submission. Otherwise the operator would keep retrying, and the
/// request might unexpectedly be accepted later.
async fn delete_if_rejected(connection: &Connection, name: &str) {
    let deleted = match connection.get_request(name).await {
        Ok(object) if is_submission_rejected(&object) => connection.delete_request(&object).await,
        Ok(_) => return,
        Err(failure) => Err(failure),
    };
    if let Err(failure) = deleted {
        print_notice(&format!("{name} may still be there: {}", failure.message));
    }
}

/// Whether `existing` is open and would do what a new request would. Someone else's rollback may wait for an approval
/// that the caller's does not need.
async fn can_reuse(connection: &Connection, existing: &PublishRequest) -> Result<bool, Failure> {
    if is_final(existing) || is_submission_rejected(existing) {
        return Ok(false);
    }
    if existing.spec.to_version.is_none() {
        return Ok(true);
    }
    let caller = Box::pin(KubernetesUser::current(connection)).await?;
    let requester = existing.spec.requested_by.as_ref();
    Ok(requester.is_some_and(|requester| caller.is_same_user(&requester.username)))
}

/// Creates the object under its content-derived name, and returns the stored object and whether it is new. An open
/// request with that name is reused; a finished or rejected one leads to a numbered name.
async fn create_or_reuse(
    connection: &Connection,
    mut request: PublishRequest,
) -> Result<(Box<PublishRequest>, bool), Failure> {
    let api = connection.api::<PublishRequest>();
    let base_name = request.name_any();
    for number in 2..=MAX_IDENTICAL_REQUESTS {
        let name = request.name_any();
        match api.create(&PostParams::default(), &request).await {
            Ok(created) => return Ok((Box::new(created), true)),
            Err(kube::Error::Api(status)) if status.code == 409 && status.reason == "AlreadyExists" => {
                let existing = connection.get_request(&name).await?;
                if can_reuse(connection, &existing).await? {
                    print_notice(&format!("{name} already requests this change"));
                    return Ok((Box::new(existing), false));
                }
                request.metadata.name = Some(format!("{base_name}-{number}"));
            }
            Err(error) => return Err(kube_failure(&format!("submit {name}"), &error)),
        }
    }
    Err(FailureKind::Rejected.with_message(format!(
        "this change was submitted {MAX_IDENTICAL_REQUESTS} times, and every request still exists: delete some of \
         {base_name}-…"
    )))
}
