//! The operator's API on the internal port. Most handlers only convert a request body to a command and its outcome to a
//! response; the state machine makes the decisions.

use std::collections::BTreeSet;
use std::time::Instant;

use axum::body::Body;
use confman_api::cluster::{MembershipBody, TransferBody};
use confman_api::internal::{
    ClusterGovernance, ClusterGovernanceStatus, CommandResponse, EndingGrants, InitialiseRequest, Items, NodeStatus,
    RequestPage, RequestReference, SubmitResponse,
};
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::PublishRequestView;
use confman_api::target;
use confman_core::causes::with_causes;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::namespace::ConfigNamespace;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Principal;
use confman_core::proposal::{
    Command, DeclareNamespace, FailedRollout, GovernCluster, RegisterStampKey, ReleaseNamespace, RetireStampKey,
    Review, ReviewRequest, SubmitRequest, UndoRollout, UndoWrite, WithdrawCause, WithdrawRequest,
};
use confman_core::publish_request::{Decision, PublishRequest, RequestState, Requirements, Subject};
use confman_core::rollout::direct_write_index;
use confman_core::stamp::StampedUser;
use confman_replication::write::{ProposeError, WriteResult};
use http::{Response, StatusCode};
use serde::Serialize;

use super::written::written_at;
use super::{admin, health, projection, publish_requests, write};
use crate::auth::notes::{self, Relayed};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter, propose_problem, storage_problem};
use crate::http::response::reply;
use crate::raft::freshness;
use crate::raft::propose::WriteOrigin;
use crate::raft::status::node_status;
use crate::tasks::backup::TakeBackupError;
use crate::time::now;

const REQUESTS_PREFIX: &str = "/internal/v1/publish-requests/";

/// Returns this node's view of the cluster.
pub(crate) async fn read_status(app: &App) -> Result<Response<Body>, Problem> {
    app.operator_contact.record();
    let cluster = app.reader.state().cluster();
    let purge_index = cluster.as_ref().map(|cluster| cluster.sweeps.purge_index);
    let id = cluster.map(|cluster| cluster.cluster_id.clone());
    let is_cut_off = freshness::is_cut_off(app.reader.state_age());
    reply::json(&NodeStatus {
        is_current: !is_cut_off && health::local_not_ready_reason(app).is_none(),
        is_cut_off,
        serves_https: app.serves_https,
        purge_index,
        backup: app.backups.status(),
        sealing_key: app.validator.secrets().current_key_name(),
        ..node_status(&app.raft, id).await
    })
}

/// Renews the lease that keeps this node out of the client Service while it is cut off.
pub(crate) async fn leave_service(app: &App) -> Result<Response<Body>, Problem> {
    app.cut_off_lease.renew(app.reader.state_age(), Instant::now());
    read_status(app).await
}

pub async fn initialise(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: InitialiseRequest = body::read_request(ctx, body).await?;
    outcome_response(app.bootstrap.create_cluster(command, origin).await?)
}

/// Adds or removes one member to match the `ConfmanCluster`.
pub(crate) async fn change_membership(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let change: MembershipBody = body::read_request(ctx, body).await?;
    admin::request_membership_change(app, change, &Principal::operator()).await
}

/// Transfers leadership before the leader's pod is replaced.
pub async fn transfer_leader(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let transfer: TransferBody = body::read_request(ctx, body).await?;
    admin::request_leader_transfer(app, transfer, &Principal::operator()).await
}

/// Starts a backup in the background, unless one is already running. The node's status reports the result.
pub(crate) async fn begin_backup(app: &App) -> Result<Response<Body>, Problem> {
    let backups = app.backups.clone();
    tokio::spawn(async move {
        match backups.take().await {
            Ok(_) | Err(TakeBackupError::Busy) => {}
            Err(error) => tracing::error!(error = with_causes(&error), "no backup can be taken"),
        }
    });
    read_status(app).await
}

pub(crate) async fn register_stamp_key(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: RegisterStampKey = body::read_json(ctx, body).await?;
    propose(app, Command::RegisterStampKey(command), origin).await
}

pub(crate) async fn retire_stamp_key(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: RetireStampKey = body::read_json(ctx, body).await?;
    propose(app, Command::RetireStampKey(command), origin).await
}

pub async fn list_stamp_keys(app: &App) -> Result<Response<Body>, Problem> {
    app.read_barrier().await?;
    let keys = app.reader.state().read(|view| view.list_stamp_keys());
    items_response(keys.map_err(|error| storage_problem(&error))?)
}

pub(crate) async fn govern_cluster(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: GovernCluster = body::read_json(ctx, body).await?;
    let stamp = &command.stamp.statement;
    note_relayed(
        &stamp.user,
        Some([stamp.kubernetes_namespace.as_str(), stamp.name.as_str()]),
    );
    propose(app, Command::GovernCluster(command), origin).await
}

/// Returns the cluster-wide governance and any pending change to it.
pub(crate) async fn read_cluster_status(app: &App) -> Result<Response<Body>, Problem> {
    app.read_barrier().await?;
    let state = app.reader.state();
    let (Some(cluster), Some(root)) = (state.cluster(), state.namespace(&NamespacePath::root())) else {
        return Err(Problem::from_rejection(Rejection::ClusterNotInitialised));
    };
    let pending = projection::pending_governance(state, cluster.governance_request.as_ref());
    let namespaces = state.namespaces();
    let orphans = namespaces.values().filter(|namespace| is_orphaned(namespace));
    let ending = namespaces.values().filter_map(|namespace| ending_grants(namespace));
    reply::json(&ClusterGovernanceStatus {
        ending_grants: ending.collect(),
        orphaned_paths: orphans.map(|namespace| namespace.path.clone()).collect(),
        governance: ClusterGovernance::in_force(&cluster, &root),
        governance_stamp: cluster.governance_stamp,
        cluster_version: cluster.version,
        kept_admins: cluster.identity.rules.kept_admins.iter().cloned().collect(),
        pending: pending.map_err(|error| storage_problem(&error))?,
    })
}

/// Whether `namespace` keeps the roles of an object that is gone: since before cluster version 10, or since a restore.
fn is_orphaned(namespace: &ConfigNamespace) -> bool {
    let was_declared = namespace.governance_stamp.is_some() && !namespace.path.is_root();
    let keeps_roles = namespace.settings.governance.subjects().next().is_some() && namespace.ending_grants().is_none();
    was_declared && namespace.claim.is_none() && keeps_roles
}

fn ending_grants(namespace: &ConfigNamespace) -> Option<EndingGrants> {
    let (claim, end) = namespace.ending_grants()?;
    Some(EndingGrants {
        path: namespace.path.clone(),
        claim: claim.clone(),
        is_due: end <= now(),
    })
}

pub async fn declare_namespace(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: DeclareNamespace = body::read_json(ctx, body).await?;
    let stamp = &command.governance.statement;
    note_relayed(
        &stamp.user,
        Some([stamp.kubernetes_namespace.as_str(), stamp.name.as_str()]),
    );
    propose(app, Command::DeclareNamespace(command), origin).await
}

/// Lists all namespaces. With filters, lists only the one at path `namespace` and those claimed by the Kubernetes
/// object `object`.
pub async fn list_namespaces(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let (path, object) = (ctx.parameter("namespace"), ctx.parameter("object"));
    app.read_barrier().await?;
    app.reader.state().read(|view| {
        let namespaces = view.namespaces();
        if path.is_none() && object.is_none() {
            return items_response(namespaces.values().map(AsRef::as_ref).collect::<Vec<_>>());
        }
        let claimed = object.map_or_default(|object| view.claimed_namespaces(object));
        let selected: BTreeSet<&str> = claimed.iter().map(NamespacePath::as_str).chain(path).collect();
        let found = selected.into_iter().filter_map(|path| namespaces.get(path));
        items_response(found.map(AsRef::as_ref).collect::<Vec<&ConfigNamespace>>())
    })
}

pub(crate) async fn release_namespace(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: ReleaseNamespace = body::read_json(ctx, body).await?;
    propose(app, Command::ReleaseNamespace(command), origin).await
}

pub async fn submit(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command: SubmitRequest = body::read_json(ctx, body).await?;
    let stamp = &command.requester.statement;
    note_relayed(
        &stamp.user,
        Some([stamp.kubernetes_namespace.as_str(), stamp.name.as_str()]),
    );
    let command = Command::SubmitRequest(command);
    let warnings = publish_requests::unreviewed::warnings_before_write(app, None, &command).await;
    let CommandResponse { outcome, position } = to_command_response(app.proposer.propose(command, origin).await)?;
    let response = SubmitResponse {
        outcome,
        position,
        warnings,
    };
    write::json_response(StatusCode::OK, &response, position.index)
}

/// Lists one page of the publish requests in a given state, ordered by ID.
pub async fn list_publish_requests(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let names = RequestState::ALL.map(|state| state.to_string()).join(", ");
    let invalid_state = || bad_parameter("state", "must name a state").limit(format!("one of: {names}"));
    let text = ctx.parameter("state").ok_or_else(invalid_state)?;
    let state: RequestState = text.parse().map_err(|_| invalid_state())?;
    let after = ctx.parameter("after").map(RequestId::parse).transpose();
    let after = after.map_err(|_| bad_parameter("after", "must be the id of a publish request"))?;
    let limit = ctx.page_limit()?;
    app.read_barrier().await?;
    let page = app.read_blocking(move |view| view.list_requests_by_state(state, after.as_ref(), limit));
    let page = page.await?;
    let version = app.reader.state().cluster_version();
    let release = |request: &PublishRequest| {
        let claim = request.releasable_claim(version)?.clone();
        let path = request.namespace.clone();
        Some(ReleaseNamespace {
            path,
            claim,
            grace: None,
        })
    };
    reply::json(&RequestPage {
        releases: page.items.iter().filter_map(release).collect(),
        items: page.items.into_iter().filter_map(object_reference).collect(),
        next: page.next,
    })
}

/// Returns a reference to the request's Kubernetes object, or `None` if it has none, in which case the operator does
/// not manage it.
fn object_reference(request: PublishRequest) -> Option<RequestReference> {
    let object = request.object?;
    Some(RequestReference {
        id: request.id,
        kubernetes_namespace: object.kubernetes_namespace,
        name: object.name,
    })
}

/// Returns one publish request with its review details, but without values.
pub(crate) async fn read_publish_request(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let id = target::parse_request_id(ctx.path().strip_prefix(REQUESTS_PREFIX).unwrap_or(""))?;
    app.read_barrier().await?;
    let request = app.reader.state().get_request(&id);
    let request = request.map_err(|error| storage_problem(&error))?;
    let request =
        request.ok_or_else(|| Problem::new(ProblemType::NotFound, format!("there is no publish request {id}")))?;
    let mut view: PublishRequestView = publish_requests::view_with_review(app, request, None).await?;
    view.value = None;
    for change in &mut view.changes {
        change.value = None;
    }
    reply::json(&view)
}

/// Handles `{id}:review`, `{id}:withdraw` and `{id}:undo`.
pub(crate) async fn act_on_request(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let target = ctx.path().strip_prefix(REQUESTS_PREFIX).unwrap_or("").to_owned();
    let (id, action) = target.split_once(':').unwrap_or((target.as_str(), ""));
    let id = target::parse_request_id(id)?;
    match action {
        "review" => {
            let review: ReviewRequest = body::read_json(ctx, body).await?;
            check_same_id(&id, &review.request_id)?;
            propose(app, review_command(review)?, origin).await
        }
        "withdraw" => {
            let withdrawal: WithdrawRequest = body::read_json(ctx, body).await?;
            check_same_id(&id, &withdrawal.request_id)?;
            if matches!(withdrawal.cause, WithdrawCause::ByActor(_)) {
                let detail = "the operator only relays stamps and cannot act as a user";
                return Err(Problem::new(ProblemType::InvalidBody, detail).field("cause"));
            }
            if let WithdrawCause::ByRequester(signed) = &withdrawal.cause {
                note_relayed(&signed.statement.user, None);
            }
            propose(app, Command::WithdrawRequest(withdrawal), origin).await
        }
        "undo" => {
            let command = undo_command(app, id, body::read_json(ctx, body).await?).await?;
            propose(app, command, origin).await
        }
        _ => {
            let problem = Problem::new(ProblemType::NotFound, "the action must be :review, :withdraw or :undo");
            Err(problem.field("action"))
        }
    }
}

/// Builds the undo of a request, or of the direct write that `id` stands for.
async fn undo_command(app: &App, id: RequestId, rollout: FailedRollout) -> Result<Command, Problem> {
    let Some(index) = direct_write_index(&id) else {
        return Ok(Command::UndoRollout(UndoRollout {
            request_id: id,
            rollout,
            verdict: None,
        }));
    };
    app.read_barrier().await?;
    let namespace = rollout.namespace.clone();
    let written = app.read_blocking(move |view| written_at(view, &namespace, index));
    let unknown = || Problem::from_rejection(Rejection::RequestNotFound { request_id: id });
    let (key, version) = written.await?.pop().ok_or_else(unknown)?;
    Ok(Command::UndoWrite(UndoWrite {
        namespace: rollout.namespace,
        key,
        version,
        cause: rollout.cause,
        verdict: None,
    }))
}

pub(in crate::http) async fn move_rollout(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    propose(app, Command::MoveRollout(body::read_json(ctx, body).await?), origin).await
}

/// Builds the command for the decision in the signed stamp, so that the user, not the operator, determines the command.
fn review_command(body: ReviewRequest) -> Result<Command, Problem> {
    let Review::Stamped(signed) = &body.review else {
        let detail = "the operator only relays stamps and cannot act as a user";
        return Err(Problem::new(ProblemType::InvalidBody, detail).field("review"));
    };
    note_relayed(&signed.statement.user, None);
    match signed.statement.decision {
        Decision::Approve => Ok(Command::ApproveRequest(body)),
        Decision::Reject => Ok(Command::RejectRequest(body)),
        Decision::Publish => Ok(Command::PublishApproved(body)),
        Decision::Undo => Ok(Command::UndoRequest(body)),
        Decision::Withdraw => {
            let detail = "a stamped withdrawal is relayed as {id}:withdraw";
            Err(Problem::new(ProblemType::InvalidBody, detail).field("review.statement.decision"))
        }
    }
}

/// Makes the access log name `user`, and the namespace and name of their `object`, if the command is refused.
fn note_relayed(user: &StampedUser, object: Option<[&str; 2]>) {
    let relayed = Relayed {
        user: Principal::from_kubernetes_username(&user.username),
        object: object.map(|parts| parts.join("/")),
    };
    notes::update(|notes| notes.relayed = Some(Box::new(relayed)));
}

fn check_same_id(path: &RequestId, body: &RequestId) -> Result<(), Problem> {
    if path == body {
        return Ok(());
    }
    let detail = format!("the body is about {body}, the path about {path}");
    Err(Problem::new(ProblemType::InvalidBody, detail).field("requestId"))
}

pub(super) async fn propose(app: &App, command: Command, origin: WriteOrigin) -> Result<Response<Body>, Problem> {
    outcome_response(app.proposer.propose(command, origin).await)
}

fn outcome_response(result: Result<WriteResult, ProposeError>) -> Result<Response<Body>, Problem> {
    let response = to_command_response(result)?;
    write::json_response(StatusCode::OK, &response, response.position.index)
}

fn to_command_response(result: Result<WriteResult, ProposeError>) -> Result<CommandResponse<Outcome>, Problem> {
    let WriteResult { position, verdict } = result.map_err(|error| propose_problem(&error))?;
    let mut outcome = verdict.map_err(Problem::from_rejection)?;
    if let Outcome::Request(request) = &mut outcome {
        redact_for_operator(request);
    }
    Ok(CommandResponse { outcome, position })
}

/// Removes the data that the operator may not see from `request`, such as a value taken from a draft.
fn redact_for_operator(request: &mut PublishRequest) {
    request.value = None;
    for state in &mut request.key_states {
        state.value = None;
    }
    // `inheritance` names descendant namespaces.
    request.inheritance = None;
    // The other requirements name people and their groups.
    request.requirements = Requirements {
        rules: std::mem::take(&mut request.requirements.rules),
        min_native_approvals: request.requirements.min_native_approvals,
        any_spelling: request.requirements.any_spelling,
        ..Requirements::default()
    };
    if let Subject::Key(spec) = &mut request.subject {
        spec.value = None;
        for change in &mut spec.more {
            change.value = None;
        }
    }
}

fn items_response<T: Serialize>(items: Vec<T>) -> Result<Response<Body>, Problem> {
    reply::json(&Items { items })
}
