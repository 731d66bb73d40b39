//! Tokens that were verified lately. People and machines send the same one with every request, and its signature takes longer
//! to verify than all else that a node does for a request.

use std::time::{Duration, Instant};

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use quick_cache::sync::Cache;

use super::claims::VerifiedLogin;

/// Capacity of the cache, in tokens: each pod that watches has its own.
const CACHE_CAPACITY: usize = confman_api::limits::WATCHES.value;

/// How long a token is remembered. Whoever succeeds is not held up by others who fail, for a while, and only a full look notes it.
const CACHE_TTL: Duration = Duration::from_mins(5);

/// Holders of tokens by the digest of their text, and when they were verified.
#[derive(Debug)]
pub(super) struct VerifiedTokens(Cache<Digest, (VerifiedLogin, Instant)>);

impl Default for VerifiedTokens {
    fn default() -> Self {
        Self(Cache::new(CACHE_CAPACITY))
    }
}

impl VerifiedTokens {
    /// Whose token it is; none if it has ended, or was not verified lately.
    pub(super) fn get(&self, token: &Digest, now: Timestamp) -> Option<VerifiedLogin> {
        let (verified_login, verified_at) = self.0.get(token)?;
        (now < verified_login.expires_at && verified_at.elapsed() < CACHE_TTL).then_some(verified_login)
    }

    /// The token was verified.
    pub(super) fn insert(&self, token: Digest, verified_login: VerifiedLogin) {
        self.0.insert(token, (verified_login, Instant::now()));
    }
}
