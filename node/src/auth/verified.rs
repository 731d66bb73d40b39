//! Tokens that were verified lately. People and machines send the same one with every request, and its signature takes longer
//! to verify than all else that a node does for a request.

use std::time::{Duration, Instant};

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use quick_cache::sync::Cache;

use super::claims::Holder;

/// Capacity of the cache, in tokens: each pod that watches has its own.
const MOST: usize = confman_api::limits::WATCHES.value;

/// How long a token is remembered. Whoever succeeds is not held up by others who fail, for a while, and only a full look notes it.
const LATELY: Duration = Duration::from_mins(5);

/// Holders of tokens by the digest of their text, and when they were verified.
#[derive(Debug)]
pub(super) struct VerifiedTokens(Cache<Digest, (Holder, Instant)>);

impl Default for VerifiedTokens {
    fn default() -> Self {
        Self(Cache::new(MOST))
    }
}

impl VerifiedTokens {
    /// Whose token it is; none if it has ended, or was not verified lately.
    pub(super) fn holder(&self, token: &Digest, now: Timestamp) -> Option<Holder> {
        let (holder, verified_at) = self.0.get(token)?;
        (now < holder.expires_at && verified_at.elapsed() < LATELY).then_some(holder)
    }

    /// The token was verified.
    pub(super) fn remember(&self, token: Digest, holder: Holder) {
        self.0.insert(token, (holder, Instant::now()));
    }
}
