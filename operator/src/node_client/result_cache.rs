//! What clusters have answered to commands that every look at an object would send again, each time with an entry of the log. An
//! answer holds while the question is the same, and not for long: a right may be granted without any change that is seen here.

use std::time::{Duration, Instant};

use confman_api::digest::Digest;
use confman_api::ids::Timestamp;
use confman_api::internal::Decision;
use confman_crds::{RefusedReview, Review};
use confman_translate as translate;
use confman_translate::text::truncate;
use serde_json::json;

use super::command_result::CommandResult;
pub use crate::compat::in_node_client_result_cache::*;
use crate::uid_map::UidMap;

/// Shorter than the time after which anything is looked at again.
const RESULT_TTL: Duration = Duration::from_mins(1);
/// A status says at most this much about a review.
const MAX_MESSAGE_BYTES: usize = 1024;

/// Answers by the UID of the object that was looked at. Cheap to clone; forgotten when the operator restarts, which then asks once
/// more.
#[derive(Clone, Default)]
pub struct ResultCache {
    pub(crate) by_uid: UidMap<Vec<CacheEntry>>,
}

/// One answer.
#[derive(Clone, Debug)]
pub(crate) struct CacheEntry {
    key: Digest,
    stored_at: Instant,
    result: CommandResult<()>,
}

impl CacheEntry {
    fn is_fresh(&self) -> bool {
        self.stored_at.elapsed() < RESULT_TTL
    }
}

impl ResultCache {
    /// The answers about the object `uid` that hold.
    pub fn for_object(&self, uid: &str) -> CachedResults {
        let fresh = |all: &Vec<CacheEntry>| all.iter().filter(|entry| entry.is_fresh()).cloned().collect();
        CachedResults(self.by_uid.get_with(uid, fresh).unwrap_or_default())
    }

    /// The cluster has answered.
    pub fn insert(&self, uid: &str, key: Digest, result: CommandResult<()>) {
        self.by_uid.change(uid, |all| {
            all.retain(CacheEntry::is_fresh);
            let stored_at = Instant::now();
            all.push(CacheEntry { key, stored_at, result });
        });
    }
}

/// Answers that hold.
#[derive(Clone, Debug, Default)]
pub struct CachedResults(Vec<CacheEntry>);

impl CachedResults {
    /// What came of this question, if it was asked.
    pub fn get(&self, key: Digest) -> Option<&CommandResult<()>> {
        let entry = self.0.iter().find(|entry| entry.key == key)?;
        Some(&entry.result)
    }
}

/// The question whether `review` counts; `revision` is that of the config namespace, which moves with its rules.
pub fn review_cache_key(review: &Review, revision: Option<i64>) -> Digest {
    Digest::of_canonical(&json!([review, revision]))
}

/// True if `review` was stamped after `than`.
pub fn is_stamped_after(review: &Review, instant: Timestamp) -> bool {
    let stamped = review.stamp.as_ref().map(|stamp| Timestamp::parse(&stamp.time));
    stamped.is_some_and(|time| time.is_ok_and(|time| time > instant))
}

/// Reviews that wait together, in the order in which they are relayed: an approval that was taken back must not be the one that another
/// review completes.
pub fn sort_for_relay<'a>(reviews: impl Iterator<Item = &'a Review>) -> Vec<&'a Review> {
    let mut reviews: Vec<_> = reviews.collect();
    reviews.sort_by_key(|review| match translate::parse_decision(&review.decision) {
        Ok(Decision::Withdraw | Decision::Reject) | Err(_) => 0,
        Ok(Decision::Approve) => 1,
        Ok(Decision::Publish | Decision::Undo) => 2,
    });
    reviews
}

/// What a status says of a review that does not count.
pub fn to_refused_review(review: &Review, reason: &str, message: &str) -> RefusedReview {
    RefusedReview {
        reviewer: review.reviewer.clone(),
        decision: review.decision.clone(),
        reason: reason.to_owned(),
        message: truncate(message, MAX_MESSAGE_BYTES),
        reviewed_at: review.stamp.as_ref().map(|stamp| stamp.time.clone()),
    }
}
