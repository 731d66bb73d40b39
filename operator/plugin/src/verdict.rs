//! What the cluster says to a request or a review: waited for, and told in a sentence.

use std::ops::ControlFlow;
use std::time::Duration;

use confman_api::causes::with_causes;
use confman_crds::{PublishRequest, PublishRequestStatus, RefusedReview, Review};
use futures::StreamExt as _;
use jiff::SignedDuration;
use kube::ResourceExt as _;
use kube::runtime::{WatchStreamExt as _, watcher};

use crate::connection::{Connection, Object};
use crate::failure::{Failure, Kind};
use crate::output::Progress;
use crate::request::{approvals, held, is_undoable, state, undone, who_can_approve, why_stalled};
use crate::suggested::{KUBECTL_CONFMAN, for_others};
use crate::text::plain;

/// How long to wait.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Patience {
    /// Maximum time to wait for the cluster, such as 30s or 5m.
    #[arg(long, default_value = "30s", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
}

/// `30s`, `5m`, `2h`.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let parsed = text.parse::<SignedDuration>().ok();
    let parsed = parsed.and_then(|given| Duration::try_from(given).ok());
    parsed.ok_or_else(|| "it must be a duration like 30s, 5m or 2h".to_owned())
}

/// What an object says so far: the answer, or where it stands meanwhile.
pub(crate) type Look = ControlFlow<Result<String, Failure>, String>;

/// Something that was found out about an object.
#[derive(Debug)]
pub(crate) struct Told<K> {
    /// In words.
    pub(crate) sentence: String,
    /// The object as it was then.
    pub(crate) object: K,
}

/// Waits until `look` finds an answer in a request; says each time it moves. Without a time it waits for ever.
pub(crate) async fn wait(
    connection: &Connection,
    name: &str,
    timeout: Option<Duration>,
    look: impl Fn(&PublishRequest) -> Option<Result<String, Failure>>,
) -> Result<Told<PublishRequest>, Failure> {
    let advice = format!("explain {name}");
    follow(connection, name, &advice, timeout, |object| match look(object) {
        Some(answer) => ControlFlow::Break(answer),
        None => ControlFlow::Continue(standing(object)),
    })
    .await
}

/// Waits until `look` finds an answer in the object `name`, and says where it stands meanwhile. `advice` is the command that says why it
/// takes so long.
pub(crate) async fn follow<K: Object>(
    connection: &Connection,
    name: &str,
    advice: &str,
    timeout: Option<Duration>,
    look: impl Fn(&K) -> Look,
) -> Result<Told<K>, Failure> {
    let mut progress = Progress::default();
    let waited = async {
        let changes = watcher::watch_object(connection.api::<K>(), name).default_backoff();
        let mut changes = std::pin::pin!(changes);
        while let Some(change) = changes.next().await {
            match change {
                Ok(Some(object)) => match look(&object) {
                    ControlFlow::Break(answer) => {
                        return answer.map(|sentence| Told {
                            sentence: plain(&sentence),
                            object,
                        });
                    }
                    ControlFlow::Continue(standing) => progress.say(plain(&standing)),
                },
                Ok(None) => return Err(Kind::NotFound.because(format!("{name} was deleted meanwhile"))),
                // The watch is begun anew, after a pause.
                Err(error) => progress.say(format!("the API server does not answer: {}", with_causes(&error))),
            }
        }
        Err(Kind::Fault.because("the API server ended the watch"))
    };
    let waited = match timeout {
        Some(timeout) => tokio::time::timeout(timeout, waited).await,
        None => Ok(waited.await),
    };
    waited.unwrap_or_else(|_| {
        Err(Kind::Unfinished.because(format!(
            "timed out waiting: {}.\n`{KUBECTL_CONFMAN} {advice}` says what it waits for",
            progress.last()
        )))
    })
}

/// Where a request stands, in a few words.
pub(crate) fn standing(object: &PublishRequest) -> String {
    let name = object.name_any();
    match &object.status {
        Some(status) if let Some(held) = held(status) => format!("{name} is {held}"),
        Some(status) if status.state.is_some() => {
            format!("{name} is {}, {} approvals", state(object), approvals(status))
        }
        Some(_) | None => format!("{name} is waiting for the operator"),
    }
}

/// Why the cluster does not count the review of `reviewer`, once it has looked at the one that is there now.
pub(crate) fn of_refusals(refused: &[RefusedReview], reviews: &[Review], reviewer: &str) -> Option<Failure> {
    let own = reviews.iter().find(|review| review.reviewer == reviewer)?;
    let given_at = own.stamp.as_ref().map(|stamp| &stamp.time);
    let is_of_own = |refused: &&RefusedReview| refused.reviewer == reviewer && refused.reviewed_at.as_ref() == given_at;
    let refused = refused.iter().find(is_of_own)?;
    Some(Kind::Refused.because(format!("the cluster does not count it: {}", refused.message)))
}

/// What came of a review, given how many steps were recorded `before` it.
pub(crate) fn of_review(object: &PublishRequest, reviewer: &str, decision: Decision, before: usize) -> Look {
    let Some(status) = &object.status else {
        return ControlFlow::Continue(standing(object));
    };
    if let Some(refusal) = of_refusals(&status.refused_reviews, &status.reviews, reviewer) {
        return ControlFlow::Break(Err(refusal));
    }
    if decision == Decision::Undo {
        let name = object.name_any();
        return match undone(status) {
            Some(undone) => ControlFlow::Break(Ok(format!("{name}: {undone}"))),
            None => ControlFlow::Continue(format!("{name} is not undone yet")),
        };
    }
    let mut steps = status.recorded.iter().skip(before);
    let answer = if steps.any(|step| step.step == decision.step()) {
        of_step(object, status, decision)
    } else {
        // Somebody else may have ended it.
        of_request(object)
    };
    answer.map_or_else(|| ControlFlow::Continue(standing(object)), ControlFlow::Break)
}

/// What a decision has led to that the cluster has recorded.
fn of_step(
    object: &PublishRequest,
    status: &PublishRequestStatus,
    decision: Decision,
) -> Option<Result<String, Failure>> {
    let name = object.name_any();
    match (state(object), decision) {
        ("Rejected", Decision::Reject) => Some(Ok(format!("{name}: rejected"))),
        ("Withdrawn", Decision::Withdraw) => Some(Ok(format!("{name}: withdrawn"))),
        ("Approved", _) if let Some(held) = held(status) => Some(Ok(format!("{name}: {held}"))),
        ("Approved", _) => Some(Ok(format!(
            "{name}: approved. A publisher can publish it: {} publish {name}",
            for_others(object)
        ))),
        ("PendingReview", _) => Some(Ok(format!(
            "{name}: {} approvals{}",
            approvals(status),
            who_can_approve(status)
        ))),
        _ => of_request(object),
    }
}

/// What became of a request; nothing while it waits for people.
pub(crate) fn of_request(object: &PublishRequest) -> Option<Result<String, Failure>> {
    let status = object.status.as_ref()?;
    let name = object.name_any();
    match (state(object), why_stalled(status)) {
        ("Published", None) => Some(Ok(published(object, status) + &undo_hint(object, status))),
        (_, Some(why)) => Some(Err(Kind::Refused.because(format!("{name}: {why}")))),
        ("Superseded", None) => Some(Ok(format!("{name}: this change was already published"))),
        (_, None) => None,
    }
}

fn undo_hint(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    let until = status.undo_until.as_ref().filter(|_| is_undoable(object));
    until
        .map(|until| format!("; it can be undone until {until}"))
        .unwrap_or_default()
}

/// How a request was published.
pub(crate) fn published(object: &PublishRequest, status: &PublishRequestStatus) -> String {
    if let Some(keys) = &status.base_versions {
        return match keys.len() {
            0 => format!("{}: every key is already as requested", object.name_any()),
            1 => format!("{}: published 1 key", object.name_any()),
            count => format!("{}: published {count} keys", object.name_any()),
        };
    }
    let how = match (changed_nothing(status), object.spec.operation.as_str()) {
        (false, _) => "published as",
        (true, "Delete") => "is deleted already, as",
        (true, _) => "is live already, as",
    };
    match status.published_version.unwrap_or_default() {
        0 => format!("{}: there is nothing to delete", object.name_any()),
        version => format!("{}: {how} version {version}", object.name_any()),
    }
}

/// True if it asked for what was live: nobody has published anything then, whatever the record says.
pub(crate) fn changed_nothing(status: &PublishRequestStatus) -> bool {
    let mut conditions = status.conditions.iter();
    conditions.any(|condition| condition.reason == "AlreadyPublished")
}

/// What somebody says to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
pub(crate) enum Decision {
    Approve,
    Reject,
    Publish,
    Withdraw,
    Undo,
}

impl Decision {
    /// As it stands in a review.
    pub(crate) fn name(self) -> &'static str {
        self.into()
    }

    /// The step that the cluster records for it. An undo is in `status.undone` instead.
    pub(crate) const fn step(self) -> &'static str {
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
    fn a_refusal_from_before_the_review_is_no_answer_to_it() {
        let at = |time: &str| {
            let stamp = json!({"username": "bob", "clusterId": "", "objectUid": "", "requester": "ada", "time": time, "keyId": "",
                "signature": ""});
            let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": "", "stamp": stamp});
            let refused = json!({"reviewer": "bob", "decision": "Approve", "reason": "Forbidden",
                "message": "bob is no publisher", "reviewedAt": "2026-01-02T03:04:05Z"});
            example(&json!({"state": "PendingReview", "reviews": [review], "refusedReviews": [refused]})).0
        };
        let look = |time: &str| of_review(&at(time), "bob", Decision::Approve, 0);
        let refusal = Kind::Refused.because("the cluster does not count it: bob is no publisher");
        assert_eq!(look("2026-01-02T03:04:05Z"), ControlFlow::Break(Err(refusal)));
        assert!(
            look("2026-01-02T03:04:06Z").is_continue(),
            "the cluster has not looked at it"
        );
    }

    #[test]
    fn what_was_live_before_is_not_told_as_published() {
        let told = |reason: &str| {
            let (request, _) = example(
                &json!({"state": "Published", "publishedVersion": 2, "conditions": [{"type": "Ready",
                "status": "True", "reason": reason, "message": "", "lastTransitionTime": "2026-01-02T03:04:05Z"}]}),
            );
            of_request(&request)
                .expect("it has ended")
                .expect("as it was asked for")
        };
        assert_eq!(told("Published"), "rate-limit-1: published as version 2");
        assert_eq!(told("AlreadyPublished"), "rate-limit-1: is live already, as version 2");
    }
}
