//! What clusters have answered to commands that every look at an object would send again, each time with an entry of the log. An
//! answer holds while the question is the same, and not for long: a right may be granted without any change that is seen here.

use std::time::{Duration, Instant};

use confman_api::digest::Digest;
use confman_api::ids::Timestamp;
use confman_api::internal::Decision;
use confman_crds::{RefusedReview, Review};
use confman_translate as translate;
use confman_translate::text::cut;
use serde_json::json;

use super::verdict::Verdict;
use crate::uid_map::UidMap;

/// Shorter than the time after which anything is looked at again.
const HOLDS: Duration = Duration::from_mins(1);
/// A status says at most this much about a review.
const MAX_MESSAGE_BYTES: usize = 1024;

/// Answers by the UID of the object that was looked at. Cheap to clone; forgotten when the operator restarts, which then asks once
/// more.
#[derive(Clone, Default)]
pub struct Answers {
    pub(crate) known: UidMap<Vec<Answer>>,
}

/// One answer.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    question: Digest,
    at: Instant,
    verdict: Verdict<()>,
}

impl Answer {
    fn holds(&self) -> bool {
        self.at.elapsed() < HOLDS
    }
}

impl Answers {
    /// The answers about the object `uid` that hold.
    pub fn of(&self, uid: &str) -> Holding {
        let holding = |all: &Vec<Answer>| all.iter().filter(|answer| answer.holds()).cloned().collect();
        Holding(self.known.of(uid, holding).unwrap_or_default())
    }

    /// The cluster has answered.
    pub fn remember(&self, uid: &str, question: Digest, verdict: Verdict<()>) {
        self.known.change(uid, |all| {
            all.retain(Answer::holds);
            let at = Instant::now();
            all.push(Answer { question, at, verdict });
        });
    }
}

/// Answers that hold.
#[derive(Clone, Debug, Default)]
pub struct Holding(Vec<Answer>);

impl Holding {
    /// What came of this question, if it was asked.
    pub fn to(&self, question: Digest) -> Option<&Verdict<()>> {
        let answer = self.0.iter().find(|answer| answer.question == question)?;
        Some(&answer.verdict)
    }
}

/// The question whether `review` counts; `revision` is that of the config namespace, which moves with its rules.
pub fn whether_it_counts(review: &Review, revision: Option<i64>) -> Digest {
    Digest::of_canonical(&json!([review, revision]))
}

/// True if `review` was stamped after `than`.
pub fn is_younger(review: &Review, than: Timestamp) -> bool {
    let stamped = review.stamp.as_ref().map(|stamp| Timestamp::parse(&stamp.time));
    stamped.is_some_and(|time| time.is_ok_and(|time| time > than))
}

/// Reviews that wait together, in the order in which they are relayed: an approval that was taken back must not be the one that another
/// review completes.
pub fn objections_first<'a>(reviews: impl Iterator<Item = &'a Review>) -> Vec<&'a Review> {
    let mut reviews: Vec<_> = reviews.collect();
    reviews.sort_by_key(|review| match translate::decision(&review.decision) {
        Ok(Decision::Withdraw | Decision::Reject) | Err(_) => 0,
        Ok(Decision::Approve) => 1,
        Ok(Decision::Publish | Decision::Undo) => 2,
    });
    reviews
}

/// What a status says of a review that does not count.
pub fn refused(review: &Review, reason: &str, message: &str) -> RefusedReview {
    RefusedReview {
        reviewer: review.reviewer.clone(),
        decision: review.decision.clone(),
        reason: reason.to_owned(),
        message: cut(message, MAX_MESSAGE_BYTES),
        reviewed_at: review.stamp.as_ref().map(|stamp| stamp.time.clone()),
    }
}
