//! Keeps a request that rests on the teams of a forge from being published on an old reading of their members.
//!
//! What the leader publishes waits for its next verification. What a person publishes cannot wait, so the leader keeps
//! renewing the reading, and it must be recent.

use crate::apply::context::{Context, Lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::reviewers::rests_on_teams;
use crate::state::StateView;

/// The age at which a verification renews the reading although nothing has changed.
pub(crate) const RENEWAL_MS: i64 = 60_000;
const MAX_AGE_MS: i64 = 90_000;

/// How long ago the teams behind `request` were read; `None` if it does not rest on any.
pub(crate) fn age_of_reading<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> Result<Option<i64>, Rejection> {
    let identity = &context.cluster()?.identity;
    let read_at = request.evidence().and_then(|evidence| evidence.teams_read_at);
    let read_at = read_at.filter(|_| rests_on_teams(request, lineage, identity));
    let resets = &context.cluster()?.time_resets;
    Ok(read_at.map(|at| resets.age_ms(at, context.time)))
}

pub(crate) fn check_reading_is_recent<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> Result<(), Rejection> {
    if age_of_reading(context, request, lineage)?.is_some_and(|age| age > MAX_AGE_MS) {
        let detail = "the forge has not confirmed lately that its approvers are still in their teams; try again when it \
                      answers, or approve the request in Confman";
        return Err(Rejection::NotCoveredByPullRequests {
            detail: detail.to_owned(),
        });
    }
    Ok(())
}
