//! Caches the results of commands that every reconcile would otherwise resend, each costing a Raft log entry. A result
//! applies only to an identical command, and only briefly, because a role may be granted without any change that the
//! operator sees.

use std::time::{Duration, Instant};

use confman_api::digest::Digest;
use confman_api::ids::Timestamp;
use confman_api::internal::Decision;
use confman_api::setting_name::to_shown;
use confman_crds::{RefusedReview, Review};
use confman_translate as translate;
use confman_translate::text::truncate;
use serde_json::json;

use super::command_result::CommandResult;
use crate::uid_map::UidMap;

/// How long a cached result is reused. Shorter than the resync interval, so that every resync resends the command.
const RESULT_TTL: Duration = Duration::from_mins(1);
/// Size limit of the message that a status records for a rejected review.
const MAX_MESSAGE_BYTES: usize = 1024;

/// Recent command results, by the UID of the reconciled object. Clones share state; a restart only causes one resend.
#[derive(Clone, Default)]
pub(crate) struct ResultCache {
    pub(crate) by_uid: UidMap<Vec<CacheEntry>>,
}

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
    pub(crate) fn for_object(&self, uid: &str) -> CachedResults {
        let fresh = |all: &Vec<CacheEntry>| all.iter().filter(|entry| entry.is_fresh()).cloned().collect();
        CachedResults(self.by_uid.get_with(uid, fresh).unwrap_or_default())
    }

    /// Caches the `result` of the command with cache key `key` for object `uid`, and drops that object's expired
    /// entries.
    pub(crate) fn insert(&self, uid: &str, key: Digest, result: CommandResult<()>) {
        self.by_uid.update(uid, |all| {
            all.retain(CacheEntry::is_fresh);
            let stored_at = Instant::now();
            all.push(CacheEntry { key, stored_at, result });
        });
    }
}

/// The unexpired cached results of one object.
#[derive(Clone, Debug, Default)]
pub(crate) struct CachedResults(Vec<CacheEntry>);

impl CachedResults {
    pub(crate) fn get(&self, key: Digest) -> Option<&CommandResult<()>> {
        let entry = self.0.iter().find(|entry| entry.key == key)?;
        Some(&entry.result)
    }
}

/// Returns the cache key for relaying `review`. It includes the config namespace's `revision`, so that a change of the
/// namespace's rules invalidates the cached result.
pub(crate) fn review_cache_key(review: &Review, revision: Option<i64>) -> Digest {
    Digest::of_canonical(&json!([review, revision]))
}

pub(crate) fn is_stamped_after(review: &Review, instant: Timestamp) -> bool {
    let stamped = review.stamp.as_ref().map(|stamp| Timestamp::parse(&stamp.time));
    stamped.is_some_and(|time| time.is_ok_and(|time| time > instant))
}

/// Sorts withdrawals and rejections first, so that a retracted approval cannot complete a request.
pub(crate) fn sort_for_relay<'a>(reviews: impl Iterator<Item = &'a Review>) -> Vec<&'a Review> {
    let mut reviews: Vec<_> = reviews.collect();
    reviews.sort_by_key(|review| match translate::parse_decision(&review.decision) {
        Ok(Decision::Withdraw | Decision::Reject) | Err(_) => 0,
        Ok(Decision::Approve) => 1,
        Ok(Decision::Publish | Decision::Undo) => 2,
    });
    reviews
}

pub(crate) fn to_refused_review(review: &Review, reason: &str, message: &str) -> RefusedReview {
    RefusedReview {
        reviewer: review.reviewer.clone(),
        decision: review.decision.clone(),
        reason: reason.to_owned(),
        message: truncate(&to_shown(message), MAX_MESSAGE_BYTES),
        reviewed_at: review.stamp.as_ref().map(|stamp| stamp.time.clone()),
    }
}
