//! Authenticates admission, which has no login but holds a stamp key.

use confman_api::deploy::{DeployCheckStatement, STAMP_HEADER};
use confman_api::problem::{Problem, ProblemType};
use confman_core::digest::Digest;
use confman_core::stamp::Signed;
use confman_core::state::StateView as _;
use serde::Serialize;

use crate::http::App;
use crate::http::extract::context::{RequestContext, storage_problem};
use crate::time::now;

/// Allows for clocks that differ.
const MAX_AGE_MILLIS: u64 = 5 * 60 * 1000;

pub(super) fn verify(app: &App, ctx: &RequestContext) -> Result<DeployCheckStatement, Problem> {
    let header = ctx.headers().get(STAMP_HEADER).ok_or_else(unauthorized)?;
    let stamp: Signed<DeployCheckStatement> = serde_json::from_slice(header.as_bytes()).map_err(|_| unauthorized())?;
    let (state, now) = (app.reader.state(), now());
    let key = state
        .read(|view| view.stamp_key(&stamp.key_id))
        .map_err(|error| storage_problem(&error))?;
    let is_valid = stamp.statement.time.as_millis().abs_diff(now.as_millis()) <= MAX_AGE_MILLIS
        && state
            .cluster()
            .is_some_and(|cluster| cluster.cluster_id == stamp.statement.cluster_id)
        && key.is_some_and(|key| now <= key.not_after && stamp.verify(&key).is_ok());
    is_valid.then_some(stamp.statement).ok_or_else(unauthorized)
}

pub(super) fn check_is_for(statement: &DeployCheckStatement, request: &impl Serialize) -> Result<(), Problem> {
    (statement.deploy_digest == Digest::of_canonical(request))
        .then_some(())
        .ok_or_else(unauthorized)
}

fn unauthorized() -> Problem {
    let detail = "only admission can ask this, with a recent stamp for this cluster and question";
    Problem::new(ProblemType::Unauthorized, detail).field(STAMP_HEADER)
}
