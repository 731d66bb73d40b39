//! Lookups that a command can do without, such as the notes beside its result. One that fails does not fail the command,
//! but a warning says what is missing. There is none for what does not exist, or what the caller has no role to read.

use std::time::Duration;

use confman_api::client::ClientError;
use futures::FutureExt as _;

use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::sanitize;

/// How long a note may delay a command.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns whether `failure` leaves out something that the caller would otherwise see.
pub(crate) fn hides_something(failure: &Failure) -> bool {
    failure.kind != FailureKind::NotFound && !failure.is_forbidden()
}

/// Returns what was found, or warns. `what` completes the phrase "… may be missing".
pub(crate) fn or_warn<T>(what: &str, found: Result<T, Failure>) -> Option<T> {
    if let Err(failure) = &found
        && hides_something(failure)
    {
        let cause = failure.cause();
        print_notice(&sanitize(&format!("warning: {what} may be missing: {cause}")));
    }
    found.ok()
}

/// Like [`or_warn`], for an answer of the nodes. A refusal needs no warning: the nodes have nothing for this caller.
pub(crate) fn answer_or_warn<T>(what: &str, answer: Result<T, ClientError>) -> Option<T> {
    match answer {
        Err(error) if error.is_transient() => or_warn(what, Err(FailureKind::Runtime.with_message(error.to_string()))),
        answer => answer.ok(),
    }
}

/// Like [`look_up`], for a `lookup` that warns of its own failures.
pub(crate) async fn in_time<T>(what: &str, lookup: impl Future<Output = Option<T>>) -> Option<T> {
    look_up(what, lookup.map(Ok)).await.flatten()
}

/// Like [`or_warn`], and gives up after [`LOOKUP_TIMEOUT`].
pub(crate) async fn look_up<T>(what: &str, lookup: impl Future<Output = Result<T, Failure>>) -> Option<T> {
    look_up_within(LOOKUP_TIMEOUT, what, lookup).await
}

pub(crate) async fn look_up_within<T>(
    limit: Duration,
    what: &str,
    lookup: impl Future<Output = Result<T, Failure>>,
) -> Option<T> {
    let found = tokio::time::timeout(limit, lookup).await;
    let timed_out = |_| Err(FailureKind::Timeout.with_message(format!("no answer within {limit:?}")));
    or_warn(what, found.unwrap_or_else(timed_out))
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::output::hold_notices;

    #[tokio::test]
    async fn failed_lookup_warns_unless_there_is_nothing_to_see() {
        let notices_of = async |kind: FailureKind, message: &'static str| {
            let failed = ready(Err::<(), Failure>(kind.with_message(message)));
            hold_notices(look_up("comments", failed)).await.1
        };
        assert_eq!(
            notices_of(FailureKind::Runtime, "no leader\nTry again").await,
            ["warning: comments may be missing: no leader"]
        );
        assert!(notices_of(FailureKind::NotFound, "no rollout").await.is_empty());
        let refusal = "pods \"demo-0\" is forbidden: no role";
        assert!(notices_of(FailureKind::Rejected, refusal).await.is_empty());
    }

    #[tokio::test]
    async fn unanswered_lookup_warns() {
        let lookup = look_up_within::<()>(Duration::from_millis(1), "comments", pending());
        let (_, notices) = hold_notices(lookup).await;
        assert_eq!(notices, ["warning: comments may be missing: no answer within 1ms"]);
    }
}
