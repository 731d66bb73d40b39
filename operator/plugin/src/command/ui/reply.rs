//! Builds JSON and problem responses for the console, in the same format as the nodes.

use confman_api::client::{ClientError, RelayBody};
use confman_api::problem::{Problem, ProblemType};
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use http::{HeaderValue, Response, StatusCode};
use serde::Serialize;

use crate::failure::{Failure, FailureKind};

pub(super) type Reply = Response<RelayBody>;

pub(super) fn json_response(status: StatusCode, body: &impl Serialize) -> Reply {
    build_response(status, "application/json", body)
}

pub(super) fn problem_response(problem: &Problem) -> Reply {
    let status = StatusCode::from_u16(problem.status).unwrap_or(StatusCode::BAD_GATEWAY);
    build_response(status, "application/problem+json", problem)
}

fn build_response(status: StatusCode, media_type: &'static str, body: &impl Serialize) -> Reply {
    let (status, body) = match serde_json::to_vec(body) {
        Ok(body) => (status, body),
        Err(_) => (StatusCode::INTERNAL_SERVER_ERROR, Vec::new()),
    };
    let mut response = Response::new(body.into());
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

pub(super) fn failure_to_problem(Failure { kind, message }: Failure) -> Problem {
    let kind = match kind {
        FailureKind::Usage => ProblemType::InvalidBody,
        FailureKind::Rejected => ProblemType::Forbidden,
        FailureKind::NotFound => ProblemType::NotFound,
        FailureKind::Timeout => ProblemType::OutcomeUnknown,
        FailureKind::Integrity => ProblemType::Conflict,
        FailureKind::Runtime | FailureKind::BrokenPipe | FailureKind::DiffFound | FailureKind::Incomplete => {
            ProblemType::Internal
        }
    };
    Problem::new(kind, message)
}

pub(super) fn client_error_to_problem(error: &ClientError) -> Problem {
    match error {
        // The console takes a 401 to mean that its link is out of date, so return 403 instead.
        ClientError::Problem(problem) if problem.status == 401 => Problem::new(
            ProblemType::Forbidden,
            format!("the nodes refuse your login: {}", problem.detail),
        ),
        ClientError::Refused(_, problem) | ClientError::Problem(problem) => Problem::clone(problem),
        ClientError::OutcomeUnknown(_) => Problem::new(ProblemType::OutcomeUnknown, error.to_string()),
        ClientError::Unreachable(_) | ClientError::Unreadable(_) => {
            Problem::new(ProblemType::NoLeader, error.to_string())
        }
    }
}
