//! Caches recently verified tokens. Clients send the same token with every request, and verifying its signature takes
//! longer than the rest of the request.

use std::time::{Duration, Instant};

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use quick_cache::Weighter;
use quick_cache::sync::Cache;

use super::claims::VerifiedLogin;

/// Maximum number of cached tokens. It equals the watch limit, because each watching pod has its own token.
const CACHE_CAPACITY: usize = confman_api::limits::WATCHES.value;

/// How long a token stays cached. Only a full verification records a success in the throttle, and that exemption
/// expires, so tokens must be verified again regularly.
const CACHE_TTL: Duration = Duration::from_mins(5);

/// Maps a token's digest to its login and the time of verification.
#[derive(Debug)]
pub(super) struct VerifiedTokens(Cache<Digest, (VerifiedLogin, Instant), GroupWeighter>);

/// Counts a login with many groups as several tokens, so that a full cache stays near 10 MiB.
#[derive(Clone)]
struct GroupWeighter;

impl Weighter<Digest, (VerifiedLogin, Instant)> for GroupWeighter {
    fn weight(&self, _: &Digest, (verified, _): &(VerifiedLogin, Instant)) -> u64 {
        1 + verified.login.groups.len() as u64 / 5
    }
}

impl Default for VerifiedTokens {
    fn default() -> Self {
        Self(Cache::with_weighter(
            CACHE_CAPACITY,
            CACHE_CAPACITY as u64,
            GroupWeighter,
        ))
    }
}

impl VerifiedTokens {
    /// Returns the cached login for the token with this digest, or `None` if it is not cached or the token or entry has
    /// expired.
    pub(super) fn get(&self, token: &Digest, now: Timestamp) -> Option<VerifiedLogin> {
        let (verified_login, verified_at) = self.0.get(token)?;
        (now < verified_login.expires_at && verified_at.elapsed() < CACHE_TTL).then_some(verified_login)
    }

    pub(super) fn insert(&self, token: Digest, verified_login: VerifiedLogin) {
        self.0.insert(token, (verified_login, Instant::now()));
    }
}
