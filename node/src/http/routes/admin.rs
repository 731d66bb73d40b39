//! Cluster administration for root admins: status, membership, leadership transfer and snapshots.

use std::time::Duration;

use axum::body::Body;
use confman_api::cluster::{LeaderView, MembershipBody, MembershipState, MembershipView, SnapshotView, TransferBody};
use confman_api::problem::{Problem, ProblemType};
use confman_api::validation::parse_node_id;
use confman_core::access::Action;
use confman_core::causes::with_causes;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_store::types::LogId;
use http::{Response, StatusCode};
use openraft::async_runtime::WatchReceiver as _;

use super::write;
use super::write::IncomingWrite;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found, storage_problem};
use crate::http::response::reply;
use crate::raft::membership::{MembershipError, MembershipOutcome};
use crate::raft::wire::MembershipAsk;
use crate::time::log_seconds_ahead;

/// How long the request waits for a snapshot. A slower one continues in the background, and the response is 202.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the self-reported status of every member.
pub(crate) async fn read_status(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let state = app.reader.state();
    let caller = ctx.authenticated()?;
    write::authorize(&state.namespaces(), caller, Action::Govern, &NamespacePath::root())?;
    let cluster = state.cluster().ok_or_else(not_found)?;
    let mut status = app.reporter.cluster_status(&cluster).await;
    status.log_time_ahead_seconds = state.read(log_seconds_ahead).map_err(|error| storage_problem(&error))?;
    reply::json(&status)
}

/// Adds or removes one member. Returns 202 while a new member catches up; repeat the request to see its progress.
pub(crate) async fn change_membership(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    catch_up_on_roles(app, ctx).await?;
    let incoming = begin_admin_write(app, ctx, body).await?;
    let change = body::parse_request(&incoming.bytes)?;
    request_membership_change(app, change, &incoming.actor.principal).await
}

/// Asks the leader to add or remove a member on behalf of `requester`, who must already be authorized.
pub(super) async fn request_membership_change(
    app: &App,
    MembershipBody { add, remove }: MembershipBody,
    requester: &Principal,
) -> Result<Response<Body>, Problem> {
    let change = add
        .map(MembershipAsk::Add)
        .or_else(|| parse_node_id(&remove?).map(MembershipAsk::Remove));
    let change = change.ok_or_else(|| Problem::new(ProblemType::Internal, "the body was not validated"))?;
    let (status, state, id) = match send_to_leader(app, &change, requester).await? {
        MembershipOutcome::Learner(id) => (StatusCode::ACCEPTED, MembershipState::Learner, id),
        MembershipOutcome::Voter(id) | MembershipOutcome::Leads(id) => (StatusCode::OK, MembershipState::Voter, id),
        MembershipOutcome::Removed(id) => (StatusCode::OK, MembershipState::Removed, id),
    };
    let mut response = reply::json(&MembershipView {
        node_id: id.to_string(),
        state,
    })?;
    *response.status_mut() = status;
    Ok(response)
}

pub async fn transfer_leader(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    catch_up_on_roles(app, ctx).await?;
    let incoming = begin_admin_write(app, ctx, body).await?;
    let transfer = if incoming.bytes.is_empty() {
        TransferBody::default()
    } else {
        body::parse_request(&incoming.bytes)?
    };
    request_leader_transfer(app, transfer, &incoming.actor.principal).await
}

/// Asks the leader to transfer leadership on behalf of `requester`, who must already be authorized.
pub(super) async fn request_leader_transfer(
    app: &App,
    TransferBody { to }: TransferBody,
    requester: &Principal,
) -> Result<Response<Body>, Problem> {
    let to = to.as_deref().and_then(parse_node_id);
    match send_to_leader(app, &MembershipAsk::Transfer(to.unwrap_or(0)), requester).await? {
        MembershipOutcome::Leads(id)
        | MembershipOutcome::Voter(id)
        | MembershipOutcome::Learner(id)
        | MembershipOutcome::Removed(id) => reply::json(&LeaderView { leader: id.to_string() }),
    }
}

/// Snapshots this node's state up to its last applied entry.
pub async fn take_snapshot(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let incoming = begin_admin_write(app, ctx, body).await?;
    tracing::info!(by = %incoming.actor.principal, "taking a snapshot");

    // Read the index from the state, because Raft's metrics may lag behind it.
    let applied = app
        .reader
        .state()
        .applied_position()
        .map_or(0, |position| position.index);

    let internal_error = |error: &dyn std::error::Error| {
        tracing::error!(error = with_causes(error), "a snapshot cannot be taken");
        Problem::new(ProblemType::Internal, "the node failed; its log says why")
    };
    app.raft
        .trigger()
        .snapshot()
        .await
        .map_err(|error| internal_error(&error))?;

    let wait = app.raft.wait(Some(SNAPSHOT_TIMEOUT));
    let wait = wait
        .metrics(
            move |metrics| log_index_or_zero(metrics.snapshot) >= applied,
            "the snapshot",
        )
        .await;

    if app.disk_space.is_low_locally() {
        // Free space matters more than the log kept for lagging members, which can install the snapshot instead. Raft
        // never purges past the snapshot.
        let purged = app.raft.trigger().purge_log(applied).await;
        purged.map_err(|error| internal_error(&error))?;
    }

    let status = if wait.is_ok() {
        StatusCode::OK
    } else {
        StatusCode::ACCEPTED
    };
    let mut response = reply::json(&SnapshotView {
        node_id: app.raft.node_id().to_string(),
        snapshot_index: log_index_or_zero(app.raft.metrics().borrow_watched().snapshot),
    })?;
    *response.status_mut() = status;
    Ok(response)
}

fn log_index_or_zero(log_id: Option<LogId>) -> u64 {
    log_id.map_or(0, |log_id| log_id.index)
}

/// Catches up with the leader, so that the admin check that follows sees current roles. Admin operations bypass the
/// state machine, so they are not authorized a second time.
pub(super) async fn catch_up_on_roles(app: &App, ctx: &RequestContext) -> Result<(), Problem> {
    ctx.authenticated()?;
    app.read_barrier().await.map(drop)
}

/// Requires a root admin and reads the body, which must be JSON if present.
pub(super) async fn begin_admin_write(app: &App, ctx: &RequestContext, body: Body) -> Result<IncomingWrite, Problem> {
    let incoming = write::begin(app, ctx, body, Action::Govern, &NamespacePath::root()).await?;
    if !incoming.bytes.is_empty() {
        body::expect_json(ctx.headers())?;
    }
    Ok(incoming)
}

async fn send_to_leader(
    app: &App,
    change: &MembershipAsk,
    requester: &Principal,
) -> Result<MembershipOutcome, Problem> {
    let outcome = app.membership.change(change, requester).await;
    outcome.map_err(|error| membership_problem(&error))
}

fn membership_problem(error: &MembershipError) -> Problem {
    let kind = match error {
        MembershipError::NoLeader => ProblemType::NoLeader,
        MembershipError::Refused(_) => ProblemType::Conflict,
        MembershipError::NotFound(_) => ProblemType::NotFound,
        MembershipError::Unknown(_) => ProblemType::OutcomeUnknown,
    };
    Problem::new(kind, error.to_string())
}
