//! Handles decisions on a publish request: approve, reject, withdraw, publish and undo, and the dismissal of an approval.

use axum::body::Body;
use confman_api::delivery::{DeliveryState, DeliveryView};
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::{DecisionBody, DismissalBody};
use confman_api::reading::Consistency;
use confman_api::temporary::ActivationBody;
use confman_core::digest::Digest;
use confman_core::ids::RequestId;
use confman_core::outcome::Outcome;
use confman_core::proposal::{ActivateStandby, AuthenticatedReview, Command, DecideErasure, DismissApproval};
use confman_core::publish_request::{Decision, PublishRequest, RequestState};
use confman_core::warning::Warning;
use confman_views::decision::decision_command;
use confman_views::delivery;
use http::{Response, StatusCode};

use super::super::actions::carriers_after_taking_back;
use super::super::{dry_run, write};
use super::{activation, begin_write, parse_path, view_after_write};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;

fn parse_decision(action: &str) -> Option<Decision> {
    match action {
        "approve" => Some(Decision::Approve),
        "reject" => Some(Decision::Reject),
        "withdraw" => Some(Decision::Withdraw),
        "publish" => Some(Decision::Publish),
        "undo" => Some(Decision::Undo),
        _ => None,
    }
}

/// Handles `{id}/approve`, `/reject`, `/withdraw`, `/publish` and `/undo`.
pub(crate) async fn decide(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (_, action) = parse_path(ctx)?;
    let decision = parse_decision(action).ok_or_else(|| {
        let detail = "a publish request takes approve, reject, withdraw, publish and undo";
        Problem::new(ProblemType::NotFound, detail).field("action")
    })?;

    let (request, incoming) = begin_write(app, ctx, body).await?;
    let decision_body: DecisionBody = if incoming.bytes.is_empty() {
        DecisionBody::default()
    } else {
        body::expect_json(ctx.headers())?;
        body::parse_request(&incoming.bytes)?
    };

    let review = AuthenticatedReview {
        actor: incoming.actor.clone(),
        digest: reviewed_digest(decision, decision_body.digest, &request)?,
        comment: decision_body.comment,
        is_kubernetes_login: ctx.has_kubernetes_login(),
    };
    let is_erasure = request.erasure().is_some();
    let mut command = decision_command(decision, request.id.clone(), review);
    if is_erasure && let Command::ApproveRequest(review) | Command::RejectRequest(review) = command {
        let is_approval = decision == Decision::Approve;
        command = Command::DecideErasure(DecideErasure { is_approval, review });
    }

    if let Some(response) = dry_run::intercept(app, ctx, &incoming, &request.namespace, &command, &[]).await? {
        return Ok(response);
    }
    let result = write::propose(app, incoming, command).await?;
    let Outcome::Request(request) = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    if request.state == RequestState::Superseded {
        return Err(superseded_problem(&request));
    }

    let mut view = view_after_write(app, ctx, *request, result.index).await?;
    if decision == Decision::Undo {
        // The undo has taken effect, so ignore a failure to catch up.
        let _ = app.reader.wait_for(Consistency::AtLeast(result.index)).await;
        view.delivery = Some(DeliveryView {
            carriers: Box::pin(carriers_after_taking_back(app, ctx, vec![view.id.to_string()])).await,
            ..delivery::plain(DeliveryState::Ended)
        });
    }
    write::json_response(StatusCode::OK, &view, result.index)
}

pub(crate) async fn dismiss(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (request, incoming) = begin_write(app, ctx, body).await?;
    body::expect_json(ctx.headers())?;
    let DismissalBody { approver, comment } = body::parse_request(&incoming.bytes)?;
    super::check_comment_length(comment.as_deref().unwrap_or_default())?;
    let command = Command::DismissApproval(DismissApproval {
        actor: incoming.actor.clone(),
        request_id: request.id.clone(),
        approver,
        comment,
    });
    propose_and_show(app, ctx, incoming, command, |_| None).await
}

pub(crate) async fn activate(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let (request, incoming) = begin_write(app, ctx, body).await?;
    body::expect_json(ctx.headers())?;
    let ActivationBody { duration, end, comment } = body::parse_request(&incoming.bytes)?;
    if end && duration.is_some() {
        return Err(Problem::new(ProblemType::InvalidBody, "give either a duration (for) or end").field("for"));
    }
    let actor = incoming.actor.clone();
    let command_for = |request_id: RequestId| {
        Command::ActivateStandby(ActivateStandby {
            actor: actor.clone(),
            request_id,
            duration,
            is_end: end,
            comment: comment.clone(),
            verdict: None,
        })
    };
    let mut active = if end && request.is_standby() {
        activation::list_to_end(app, &request).await?
    } else {
        Vec::new()
    };
    if active.len() > 1 && dry_run::is_involved(ctx)? {
        let ids: Vec<_> = active.iter().map(RequestId::as_str).collect();
        let detail = format!(
            "a dry run covers one activation, and there are several; end these in turn: {}",
            ids.join(", ")
        );
        return Err(Problem::new(ProblemType::Conflict, detail).field("end"));
    }
    // The newest ends last, so that readers never return to the values of an older one.
    let last = active.pop().unwrap_or_else(|| request.id.clone());
    for id in active {
        let ending = write::propose(app, incoming.clone().without_idempotency(), command_for(id.clone()));
        // A refusal does not matter if the activation has expired meanwhile.
        if let Err(problem) = ending.await
            && activation::list_to_end(app, &request).await?.contains(&id)
        {
            return Err(problem);
        }
    }
    let command = command_for(last);
    if let Some(response) = dry_run::intercept(app, ctx, &incoming, &request.namespace, &command, &[]).await? {
        return Ok(response);
    }
    let asked = duration.or(request.options.expires_after).filter(|_| !end);
    let warn = move |activated: &PublishRequest| activation::early_end_warning(activated, asked?);
    propose_and_show(app, ctx, incoming, command, warn).await
}

async fn propose_and_show(
    app: &App,
    ctx: &RequestContext,
    incoming: write::IncomingWrite,
    command: Command,
    warn: impl FnOnce(&PublishRequest) -> Option<Warning>,
) -> Result<Response<Body>, Problem> {
    let result = write::propose(app, incoming, command).await?;
    let Outcome::Request(request) = result.outcome else {
        return Err(reply::unexpected_outcome(&result.outcome));
    };
    let warning = warn(&request);
    let mut view = view_after_write(app, ctx, *request, result.index).await?;
    view.warnings.extend(warning);
    write::json_response(StatusCode::OK, &view, result.index)
}

/// Builds the problem for a request whose keys have changed since it was submitted. It was not reviewed against the
/// current values, so it must be resubmitted.
pub(super) fn superseded_problem(request: &PublishRequest) -> Problem {
    let last_step = request.steps.last();
    let note = last_step.and_then(|step| step.comment.as_deref()).unwrap_or("");
    let advice = match request.key() {
        Some(key) => format!("ask again for {key}"),
        None => "ask for the change again".to_owned(),
    };
    let detail = format!(
        "{note}; {} is superseded, nothing was published: look at what changed, then {advice}",
        request.id
    );
    Problem::new(ProblemType::Superseded, detail)
}

/// Returns the digest that the decision applies to. Only reject and withdraw may omit it.
fn reviewed_digest(decision: Decision, given: Option<Digest>, request: &PublishRequest) -> Result<Digest, Problem> {
    match (decision, given) {
        (_, Some(digest)) => Ok(digest),
        (Decision::Reject | Decision::Withdraw, None) => Ok(request.digest),
        (Decision::Approve | Decision::Publish | Decision::Undo, None) => {
            let detail = "digest is missing: set it to the digest of the request that you reviewed";
            Err(Problem::new(ProblemType::InvalidBody, detail).field("digest"))
        }
    }
}
