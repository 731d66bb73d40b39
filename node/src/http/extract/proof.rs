//! Checks that the proof in a Kubernetes login token matches the request that carries it. The authenticator has already
//! verified the token's signature.

use confman_api::problem::{Problem, ProblemType};
use confman_core::login::{LoginToken, LoginTokenError, PROBLEM_FIELD, RequestHead};
use http::request::Parts;

use super::context::Caller;
use crate::time::now;

/// Checks the proof's time, method, target and headers. Call this only when the request arrives, because the proof can
/// expire during a watch or long poll.
pub(crate) fn check_head(caller: &Caller, head: &Parts) -> Result<(), Problem> {
    check_login_token(caller, |token| {
        token.check_fresh(now())?;
        let target = head.uri.path_and_query().map_or_default(ToString::to_string);
        let header = |name: &str| Some(String::from_utf8_lossy(head.headers.get(name)?.as_bytes()).into_owned());
        token.check_head(&RequestHead::new(head.method.as_str(), target, header))
    })
}

pub(crate) fn check_body(caller: &Caller, body: &[u8]) -> Result<(), Problem> {
    check_login_token(caller, |token| token.check_body(body))
}

fn check_login_token(
    caller: &Caller,
    check: impl FnOnce(LoginToken) -> Result<(), LoginTokenError>,
) -> Result<(), Problem> {
    let Caller::Known(_, credential) = caller else {
        return Ok(());
    };
    let Some(text) = credential.login_token() else {
        return Ok(());
    };
    LoginToken::parse(text).and_then(check).map_err(login_token_problem)
}

pub(crate) fn login_token_problem(error: LoginTokenError) -> Problem {
    Problem::new(ProblemType::Unauthorized, error.to_string()).field(PROBLEM_FIELD)
}
