//! Watches an object until the cluster responds to a submission or review, and turns its status into a message for the
//! user.

use std::ops::ControlFlow;
use std::time::Duration;

use confman_api::causes::with_causes;
use confman_api::ids::Period;
use confman_api::ids::Timestamp;
use confman_api::internal::RequestState::{Approved, PendingReview, Published, Rejected, Superseded, Withdrawn};
use confman_crds::RecordedStep;
use confman_crds::{PublishRequest, PublishRequestStatus, RefusedReview, Review};
use futures::{Stream, StreamExt as _, TryStreamExt as _, future, stream};
use jiff::SignedDuration;
use kube::api::{WatchEvent, WatchParams};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, ResourceExt as _};

use crate::client::connection::{Connection, NamespacedObject};
use crate::failure::{Failure, FailureKind};
use crate::output::Progress;
use crate::output::suggestion::{KUBECTL_CONFMAN, prefix_for_other_user};
use crate::request::approvals::ApprovalDetails;
use crate::request::{
    format_approvals, format_violations, hold_reason, is_undoable, pending_message, stalled_message, standby, state,
    state_name, undo_summary,
};
use crate::text::sanitize;

/// The `--timeout` option of commands that wait for the cluster.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct TimeoutArgs {
    /// Maximum time to wait for the cluster, such as 30s or 5m.
    #[arg(long, default_value = "30s", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
}

/// Options for waiting until a request is published or delivered.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct WaitArgs {
    /// Wait until the request is published, or with --wait=delivered until the workloads of its rollout run with the
    /// new values. Fails if the request is rejected or undone, or the rollout fails.
    #[arg(short, long, value_name = "UNTIL", num_args = 0..=1, require_equals = true, default_missing_value = "published")]
    pub(crate) wait: Option<WaitUntil>,
    /// Maximum time to wait, such as 30m. Default: no limit.
    #[arg(long, requires = "wait", value_parser = parse_duration)]
    pub(crate) timeout: Option<Duration>,
}

/// The value of `--wait`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum WaitUntil {
    Published,
    Delivered,
}

/// Parses a duration such as `30s`, `5m` or `2h`.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let parsed = text.parse::<SignedDuration>().ok();
    let parsed = parsed.and_then(|given| Duration::try_from(given).ok());
    parsed.ok_or_else(|| "it must be a duration like 30s, 5m or 2h".to_owned())
}

/// The result of inspecting a watched object: `Break` with the final result, or `Continue` with a progress message.
pub(crate) type WaitStep = ControlFlow<Result<String, Failure>, String>;

#[derive(Debug)]
pub(crate) struct WaitOutcome<K> {
    /// Sanitized summary for the user.
    pub(crate) message: String,
    /// The object at the moment the wait ended.
    pub(crate) object: K,
}

/// Watches request `name` until `inspect` returns a result, reporting progress meanwhile. Waits forever without a
/// `timeout`.
pub(crate) async fn wait_for_request(
    connection: &Connection,
    name: &str,
    timeout: Option<Duration>,
    inspect: impl Fn(&PublishRequest) -> Option<Result<String, Failure>>,
) -> Result<WaitOutcome<PublishRequest>, Failure> {
    let advice = format!("explain {name}");
    watch_until(connection, name, &advice, timeout, |object| {
        to_step(object, inspect(object))
    })
    .await
}

/// Ends the wait for a request with `result`, if there is one.
pub(crate) fn to_step(object: &PublishRequest, result: Option<Result<String, Failure>>) -> WaitStep {
    result.map_or_else(|| ControlFlow::Continue(progress_message(object)), ControlFlow::Break)
}

/// Watches object `name` until `inspect` returns `Break`, reporting progress meanwhile. `advice` is the subcommand to
/// suggest on timeout.
pub(crate) async fn watch_until<K: NamespacedObject>(
    connection: &Connection,
    name: &str,
    advice: &str,
    timeout: Option<Duration>,
    inspect: impl Fn(&K) -> WaitStep,
) -> Result<WaitOutcome<K>, Failure> {
    Box::pin(follow(connection, name, stream::empty(), advice, timeout, inspect)).await
}

/// Like [`watch_until`], for an object that the API server has just returned. It saves the round trip of reading it.
pub(crate) async fn watch_from<K: NamespacedObject>(
    connection: &Connection,
    object: K,
    advice: &str,
    timeout: Option<Duration>,
    inspect: impl Fn(&K) -> WaitStep,
) -> Result<WaitOutcome<K>, Failure> {
    let name = object.name_any();
    let states = Box::pin(states_from(connection.api::<K>(), object));
    Box::pin(follow(connection, &name, states, advice, timeout, inspect)).await
}

/// Returns `object` and its later states. It ends at the first deletion or error.
fn states_from<K: NamespacedObject>(api: Api<K>, object: K) -> impl Stream<Item = K> {
    let params = WatchParams::default().fields(&format!("metadata.name={}", object.name_any()));
    let version = object.resource_version().unwrap_or_default();
    let events = stream::once(async move { api.watch(&params.disable_bookmarks(), &version).await }).try_flatten();
    let later = events.scan((), |_state, event| {
        future::ready(match event {
            Ok(WatchEvent::Added(state) | WatchEvent::Modified(state)) => Some(state),
            Ok(WatchEvent::Deleted(_) | WatchEvent::Bookmark(_) | WatchEvent::Error(_)) | Err(_) => None,
        })
    });
    stream::iter([object]).chain(later)
}

/// Inspects the `first` states of object `name`. When they end, a watcher takes over, which recovers from errors.
async fn follow<K: NamespacedObject>(
    connection: &Connection,
    name: &str,
    first: impl Stream<Item = K>,
    advice: &str,
    timeout: Option<Duration>,
    inspect: impl Fn(&K) -> WaitStep,
) -> Result<WaitOutcome<K>, Failure> {
    let hint = format!(".\n`{KUBECTL_CONFMAN} {advice}` says what it waits for");
    with_progress(timeout, &hint, async |progress| {
        let watched = watcher::watch_object(connection.api::<K>(), name).default_backoff();
        let mut changes = Box::pin(first.map(|object| Ok(Some(object))).chain(watched));
        while let Some(change) = changes.next().await {
            match change {
                Ok(Some(object)) => match inspect(&object) {
                    ControlFlow::Break(result) => {
                        return result.map(|sentence| WaitOutcome {
                            message: sanitize(&sentence),
                            object,
                        });
                    }
                    ControlFlow::Continue(status) => progress.update(sanitize(&status)),
                },
                Ok(None) => return Err(FailureKind::NotFound.with_message(format!("{name} was deleted meanwhile"))),
                // The watcher restarts itself after a backoff.
                Err(error) => progress.update(format!("the API server does not answer: {}", with_causes(&error))),
            }
        }
        Err(FailureKind::Runtime.with_message("the API server ended the watch"))
    })
    .await
}

/// Runs `wait` with a progress line. On timeout, the error repeats the last progress message, followed by `hint`.
pub(crate) async fn with_progress<T>(
    timeout: Option<Duration>,
    hint: &str,
    wait: impl AsyncFnOnce(&mut Progress) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut progress = Progress::default();
    let waited = tokio::time::timeout(timeout.unwrap_or(Duration::MAX), wait(&mut progress)).await;
    waited.map_err(|_| {
        FailureKind::Timeout.with_message(format!("timed out waiting: {}{hint}", progress.last_message()))
    })?
}

pub(crate) fn progress_message(object: &PublishRequest) -> String {
    let name = object.name_any();
    match &object.status {
        Some(status) if let Some(reason) = hold_reason(status) => format!("{name} is {reason}"),
        Some(status) if status.required_approvals == Some(0) => {
            format!("{name} is unreviewed, and waits to be published")
        }
        Some(status) if status.state.is_some() => {
            let approvals = format_approvals(status);
            let summary = format!("{name} is {}, {approvals} approvals", state_name(object));
            ApprovalDetails::from_status(status).append_to(summary)
        }
        Some(_) | None => format!("{name} is waiting for the operator"),
    }
}

/// Returns the cluster's rejection of the current review by `reviewer`. Rejections of their earlier reviews are
/// ignored.
pub(crate) fn review_rejection(refused: &[RefusedReview], reviews: &[Review], reviewer: &str) -> Option<Failure> {
    let own = reviews.iter().find(|review| review.reviewer == reviewer)?;
    let given_at = own.stamp.as_ref().map(|stamp| &stamp.time);
    let matches_own =
        |refused: &&RefusedReview| refused.reviewer == reviewer && refused.reviewed_at.as_ref() == given_at;
    let refused = refused.iter().find(matches_own)?;
    let advice = match refused.reason.as_str() {
        "Forbidden" => {
            ".\nReviewing values needs the Confman role publisher, and reviewing governance the role admin. Ask an admin to \
             add you to spec.roles of the ConfigNamespace, then run this again"
        }
        _ => "",
    };
    let message = format!("the cluster does not count it: {}{advice}", refused.message);
    Some(FailureKind::Rejected.with_message(message))
}

/// Derives the outcome of a review from the status. `steps_before` is the number of steps recorded before the review.
pub(crate) fn review_outcome(
    object: &PublishRequest,
    reviewer: &str,
    decision: Decision,
    steps_before: usize,
) -> WaitStep {
    let Some(status) = &object.status else {
        return ControlFlow::Continue(progress_message(object));
    };
    if let Some(mut rejection) = review_rejection(&status.refused_reviews, &status.reviews, reviewer) {
        rejection.message += &format_violations(status);
        return ControlFlow::Break(Err(rejection));
    }
    if decision == Decision::Undo {
        let name = object.name_any();
        return match undo_summary(status) {
            Some(undone) => ControlFlow::Break(Ok(format!("{name}: {undone}"))),
            None => ControlFlow::Continue(format!("{name} is not undone yet")),
        };
    }
    let mut steps = status.recorded.iter().skip(steps_before);
    let result = if steps.any(|step| step.step == decision.recorded_step_name()) {
        recorded_review_outcome(object, status, decision)
    } else {
        // Another user may have ended the request.
        final_outcome(object)
    };
    to_step(object, result)
}

fn recorded_review_outcome(
    object: &PublishRequest,
    status: &PublishRequestStatus,
    decision: Decision,
) -> Option<Result<String, Failure>> {
    let name = object.name_any();
    match (state(object), decision) {
        (Some(Rejected), Decision::Reject) => Some(Ok(format!("{name}: rejected"))),
        (Some(Withdrawn), Decision::Withdraw) => Some(Ok(format!("{name}: withdrawn"))),
        (Some(Approved), _) if let Some(message) = standby_message(object) => Some(Ok(message)),
        (Some(Approved), _) if let Some(reason) = hold_reason(status) => Some(Ok(format!("{name}: {reason}"))),
        (Some(Approved), _) => Some(Ok(format!(
            "{name}: approved. A reviewer can publish it: {} publish {name}",
            prefix_for_other_user(object)
        ))),
        (Some(PendingReview), _) => Some(Ok(pending_message(&name, status))),
        _ => final_outcome(object),
    }
}

/// Returns the success message or the failure of a finished or stalled request; `None` while the request is still open.
pub(crate) fn final_outcome(object: &PublishRequest) -> Option<Result<String, Failure>> {
    let status = object.status.as_ref()?;
    let name = object.name_any();
    match (state(object), stalled_message(status)) {
        (Some(Published), None) => {
            let summary = published_message(object, status)
                + &standby::expiry_clause(expires_at(object))
                + &undo_hint(object, status);
            Some(Ok(ApprovalDetails::from_status(status).append_to(summary)))
        }
        (_, Some(why)) => Some(Err(FailureKind::Rejected.with_message(format!("{name}: {why}")))),
        (Some(Superseded), None) => Some(Ok(format!("{name}: this change was already published"))),
        (_, None) => None,
    }
}

/// Returns the step in which `object` published its values, unless they were live already or have been taken back.
pub(crate) fn live_publication(object: &PublishRequest) -> Option<&RecordedStep> {
    let status = object.status.as_ref()?;
    let step = status.recorded.iter().find(|step| step.step == "Published");
    step.filter(|_| status.undone.is_none() && !was_already_live(status))
}

/// Returns when the published values of `object` are taken back.
pub(crate) fn expires_at(object: &PublishRequest) -> Option<Timestamp> {
    let period = Period::parse(object.spec.expires_after.as_deref()?).ok()?;
    Some(period.end_from(Timestamp::parse(&live_publication(object)?.time).ok()?))
}

/// Says how to activate `object`, if it is an approved standby change.
pub(crate) fn standby_message(object: &PublishRequest) -> Option<String> {
    let (name, prefix) = (standby::approved_name(object)?, prefix_for_other_user(object));
    Some(standby::available_message(&object.name_any(), name, &prefix))
}

fn undo_hint(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    let until = status.undo_until.as_ref().filter(|_| is_undoable(object));
    until.map_or_default(|until| format!("; it can be undone until {until}"))
}

pub(crate) fn published_message(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    if let Some(keys) = &status.base_versions {
        return match keys.len() {
            0 => format!("{}: every key is already as requested", object.name_any()),
            1 => format!("{}: published 1 key", object.name_any()),
            count => format!("{}: published {count} keys", object.name_any()),
        };
    }
    let verb = match (was_already_live(status), object.spec.operation.as_str()) {
        (false, _) => "published as",
        (true, "Delete") => "is deleted already, as",
        (true, _) => "is live already, as",
    };
    match status.published_version.unwrap_or_default() {
        0 => format!("{}: there is nothing to delete", object.name_any()),
        version => format!("{}: {verb} version {version}", object.name_any()),
    }
}

/// Returns whether the requested values were already live. In that case nothing was published, even if the status
/// records a `Published` step.
pub(crate) fn was_already_live(status: &PublishRequestStatus) -> bool {
    let mut conditions = status.conditions.iter();
    conditions.any(|condition| condition.reason == "AlreadyPublished")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
pub(crate) enum Decision {
    Approve,
    Reject,
    Publish,
    Withdraw,
    Undo,
}

impl Decision {
    /// Returns the value for a review's `decision` field.
    pub(crate) fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the subcommand for this decision, which is also the last segment of its HTTP route.
    pub(crate) fn verb(self) -> String {
        self.name().to_lowercase()
    }

    /// Returns the step that the cluster records for this decision. An undo appears in `status.undone` instead.
    pub(crate) const fn recorded_step_name(self) -> &'static str {
        match self {
            Self::Approve => "Approved",
            Self::Reject => "Rejected",
            Self::Publish => "Published",
            Self::Withdraw => "Withdrawn",
            Self::Undo => "Undone",
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::request::example;

    #[test]
    fn rejection_of_earlier_review_is_ignored() {
        let at = |time: &str| {
            let stamp = json!({"username": "bob", "clusterId": "", "objectUid": "", "requester": "ada", "time": time, "keyId": "",
                "signature": ""});
            let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": "", "stamp": stamp});
            let refused = json!({"reviewer": "bob", "decision": "Approve", "reason": "Forbidden",
                "message": "bob is no publisher", "reviewedAt": "2026-01-02T03:04:05Z"});
            example(&json!({"state": "PendingReview", "reviews": [review], "refusedReviews": [refused]})).0
        };
        let outcome_at = |time: &str| review_outcome(&at(time), "bob", Decision::Approve, 0);
        let rejection = FailureKind::Rejected.with_message(
            "the cluster does not count it: bob is no publisher.\nReviewing values needs the Confman role publisher, \
             and reviewing governance the role admin. Ask an admin to add you to spec.roles of the ConfigNamespace, \
             then run this again",
        );
        assert_eq!(outcome_at("2026-01-02T03:04:05Z"), ControlFlow::Break(Err(rejection)));
        assert!(
            outcome_at("2026-01-02T03:04:06Z").is_continue(),
            "the new review is still pending"
        );
    }

    #[test]
    fn already_live_value_is_not_reported_as_published() {
        let message_for = |reason: &str| {
            let (request, _) = example(
                &json!({"state": "Published", "publishedVersion": 2, "conditions": [{"type": "Ready",
                "status": "True", "reason": reason, "message": "", "lastTransitionTime": "2026-01-02T03:04:05Z"}]}),
            );
            final_outcome(&request).expect("a final state").expect("a success")
        };
        assert_eq!(message_for("Published"), "rate-limit-1: published as version 2");
        assert_eq!(
            message_for("AlreadyPublished"),
            "rate-limit-1: is live already, as version 2"
        );
    }
}
