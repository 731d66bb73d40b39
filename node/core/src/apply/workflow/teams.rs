//! Keeps a request that rests on the teams of a forge from being published on an old reading of their members.
//!
//! What the leader publishes waits for its next verification. What a person publishes cannot wait, so the leader keeps
//! renewing the reading, and it must be recent.

use crate::apply::context::{Context, Lineage};
use crate::apply::refusal::Refusal;
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::reviewers::rests_on_teams;
use crate::state::StateView;
use crate::stored_text;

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
) -> Result<(), Refusal> {
    if age_of_reading(context, request, lineage)?.is_some_and(|age| age > MAX_AGE_MS) {
        let stored = stored_text::teams_not_confirmed();
        let detail = stored.to_string();
        return Err(Refusal::new(Rejection::NotCoveredByPullRequests { detail }, stored));
    }
    Ok(())
}
