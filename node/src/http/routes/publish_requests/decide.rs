//! Decides about a publish request: approve, reject, withdraw, publish, undo.

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::DecisionBody;
use confman_api::target;
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::ids::RequestId;
use confman_core::outcome::Outcome;
use confman_core::proposal::{AuthenticatedReview, Command, Review, ReviewRequest, WithdrawCause, WithdrawRequest};
use confman_core::publish_request::{Decision, PublishRequest, RequestState};
use http::{Response, StatusCode};

use super::super::write;
use super::{PREFIX, written};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::call::{Call, not_found, storage_problem};
use crate::http::response::reply;

fn decision(action: &str) -> Option<Decision> {
    match action {
        "approve" => Some(Decision::Approve),
        "reject" => Some(Decision::Reject),
        "withdraw" => Some(Decision::Withdraw),
        "publish" => Some(Decision::Publish),
        "undo" => Some(Decision::Undo),
        _ => None,
    }
}

/// `{id}/approve`, `/reject`, `/withdraw`, `/publish` or `/undo`.
pub async fn decide(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let behind = call.path().strip_prefix(PREFIX).unwrap_or("");
    let (id, action) = behind.split_once('/').unwrap_or((behind, ""));
    let id = target::request_id(id)?;
    let decided = decision(action).ok_or_else(|| {
        let detail = "a publish request takes approve, reject, withdraw, publish and undo";
        Problem::new(ProblemType::NotFound, detail).field("action")
    })?;
    let request = find(app, &id).await?;
    // What a person may do with a request they can see is for the rules: the requester withdraws without a role.
    let incoming = write::begin(app, call, body, Action::ReadPublished, &request.namespace).await?;
    let given: DecisionBody = if incoming.bytes.is_empty() {
        DecisionBody::default()
    } else {
        body::expect_json(call.headers())?;
        body::parse_request(&incoming.bytes)?
    };
    let review = AuthenticatedReview {
        actor: incoming.actor.clone(),
        digest: digest(decided, given.digest, &request)?,
        comment: given.comment,
    };
    let accepted = write::propose(app, incoming, command(decided, request.id, review)).await?;
    let Outcome::Request(request) = accepted.outcome else {
        return Err(reply::unexpected(&accepted.outcome));
    };
    if request.state == RequestState::Superseded {
        return Err(superseded(&request));
    }
    let view = written(app, call, *request, accepted.index).await?;
    write::answer(StatusCode::OK, &view, accepted.index)
}

/// Nobody compared the request with what is there now: it ends, and is asked for again on top of that.
fn superseded(request: &PublishRequest) -> Problem {
    let note = request
        .steps
        .last()
        .and_then(|step| step.comment.as_deref())
        .unwrap_or("");
    let again = match request.key() {
        Some(key) => format!("ask again for {key} with POST /api/v1/publish-requests"),
        None => "ask for the change again".to_owned(),
    };
    let detail = format!(
        "{note}; {} is superseded, nothing was published: look at what changed, then {again}",
        request.id
    );
    Problem::new(ProblemType::Superseded, detail)
}

/// The request, by the newest state: it may just have been opened elsewhere.
async fn find(app: &App, id: &RequestId) -> Result<PublishRequest, Problem> {
    let state = app.reader.state();
    if let Some(request) = state.request(id).map_err(|error| storage_problem(&error))? {
        return Ok(request);
    }
    app.caught_up().await?;
    let request = state.request(id).map_err(|error| storage_problem(&error))?;
    request.ok_or_else(not_found)
}

/// An approval says what it approves; who takes back or says no need not.
fn digest(decided: Decision, given: Option<Digest>, request: &PublishRequest) -> Result<Digest, Problem> {
    match (decided, given) {
        (_, Some(digest)) => Ok(digest),
        (Decision::Reject | Decision::Withdraw, None) => Ok(request.digest),
        (Decision::Approve | Decision::Publish | Decision::Undo, None) => {
            let detail = "digest is missing: set it to the digest of the request that you reviewed";
            Err(Problem::new(ProblemType::InvalidBody, detail).field("digest"))
        }
    }
}

pub(super) fn command(decided: Decision, request_id: RequestId, review: AuthenticatedReview) -> Command {
    if decided == Decision::Withdraw {
        return Command::WithdrawRequest(WithdrawRequest {
            request_id,
            cause: WithdrawCause::ByActor(review),
        });
    }
    let review = ReviewRequest {
        request_id,
        review: Review::Authenticated(review),
        verdict: None,
    };
    match decided {
        Decision::Approve => Command::ApproveRequest(review),
        Decision::Publish => Command::PublishApproved(review),
        Decision::Undo => Command::UndoRequest(review),
        Decision::Reject | Decision::Withdraw => Command::RejectRequest(review),
    }
}
