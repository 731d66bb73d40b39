//! Verifies bearer tokens against the trusted issuers. Each issuer's public keys are refreshed in the background and
//! when a token names an unknown key, and stay cached while the issuer is unreachable.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use confman_core::digest::Digest;
use confman_core::identity::{Issuer, IssuerKeys};
use confman_core::ids::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::claims::{self, ClaimError, VerifiedLogin};
use super::fetch::{self, FetchError};
use super::jws::{JwsError, KeySet, Token};
use super::verified::VerifiedTokens;
use crate::egress::EgressProxy;

#[derive(Clone, Copy)]
struct RefreshPolicy {
    /// Keys are fetched again when they are this old.
    refresh_after: Duration,
    /// Minimum time between two requests to the same issuer.
    min_fetch_interval: Duration,
    /// How long cached keys stay usable while the issuer is unreachable.
    max_key_age: Duration,
    /// How long a request waits for keys that are being fetched.
    wait_timeout: Duration,
}

const DEFAULT_REFRESH_POLICY: RefreshPolicy = RefreshPolicy {
    refresh_after: Duration::from_mins(5),
    min_fetch_interval: Duration::from_secs(10),
    max_key_age: Duration::from_hours(24),
    wait_timeout: Duration::from_secs(3),
};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TokenError {
    /// Invalid format, algorithm, key or signature.
    #[error(transparent)]
    Jws(#[from] JwsError),
    /// `iss` is missing, not a string, or not a trusted issuer.
    #[error("the issuer of the token is not trusted")]
    UnknownIssuer,
    #[error(transparent)]
    Claim(#[from] ClaimError),
    /// No keys are cached for the issuer, and fetching them failed. The token may be valid.
    #[error("the keys of the issuer {realm} cannot be fetched now; try again")]
    KeysUnavailable { realm: String },
}

/// The token issuers that this node trusts, each with its cached public keys.
#[derive(Default)]
pub(crate) struct Issuers {
    list: Vec<Arc<TrustedIssuer>>,
    proxy: Option<EgressProxy>,
}

impl Issuers {
    /// Creates an empty set. Sets that `with_discovery` builds from it fetch their keys through `proxy`.
    pub(crate) fn with_proxy(proxy: Option<EgressProxy>) -> Self {
        Self {
            list: Vec::new(),
            proxy,
        }
    }

    /// Builds the issuers in `settings`. Those that are unchanged from `previous` keep their cached keys. The
    /// `discoverable` issuer also uses OIDC discovery when a token names a key that is not among its inline keys.
    pub(crate) fn with_discovery(settings: &[Issuer], discoverable: Option<&Issuer>, previous: &Self) -> Self {
        let list = settings.iter().map(|issuer| {
            let allow_discovery = discoverable == Some(issuer);
            let is_same = |trusted: &&Arc<TrustedIssuer>| {
                trusted.settings == *issuer && trusted.allow_discovery == allow_discovery
            };
            previous.list.iter().find(is_same).cloned().unwrap_or_else(|| {
                Arc::new(TrustedIssuer {
                    allow_discovery,
                    proxy: previous.proxy.clone(),
                    ..TrustedIssuer::new(issuer.clone(), DEFAULT_REFRESH_POLICY)
                })
            })
        });
        Self {
            list: list.collect(),
            proxy: previous.proxy.clone(),
        }
    }

    /// Returns the login of a token that was recently verified with keys that are still usable.
    pub(crate) fn cached_login(&self, text: &str, now: Timestamp) -> Option<VerifiedLogin> {
        let token = Digest::of(text.as_bytes());
        let mut usable = self.list.iter().filter_map(|issuer| issuer.usable_keys().ok());
        usable.find_map(|keys| keys.verified.get(&token, now))
    }

    /// Verifies a token and returns its login. Waits for a key fetch only if the signing key is not cached.
    pub(crate) async fn authenticate(&self, text: &str, now: Timestamp) -> Result<VerifiedLogin, TokenError> {
        if let Some(login) = self.cached_login(text, now) {
            return Ok(login);
        }
        let token = &Token::parse(text)?;
        let url = token.unverified_claim("iss").and_then(Value::as_str);
        let has_url = |trusted: &&Arc<TrustedIssuer>| Some(trusted.settings.url.as_str()) == url;
        let issuer = self.list.iter().find(has_url).ok_or(TokenError::UnknownIssuer)?;
        match issuer.verify(text, token, now) {
            Err(TokenError::KeysUnavailable { .. } | TokenError::Jws(JwsError::UnknownKey)) => {
                // Ignore a timeout: verify with whichever keys are cached by then.
                let _ = tokio::time::timeout(issuer.policy.wait_timeout, issuer.refresh(Duration::ZERO)).await;
                issuer.verify(text, token, now)
            }
            result => result,
        }
    }

    /// Fetches the keys of every issuer whose cached keys are missing or due for a refresh. Called periodically.
    pub(crate) async fn refresh_stale_keys(&self) {
        // Skip issuers with inline keys until a token has triggered their first fetch.
        let needs_fetching =
            |issuer: &&Arc<TrustedIssuer>| !issuer.has_inline_keys() || issuer.fetched_keys.load().is_some();
        let fetching = self.list.iter().filter(needs_fetching);
        let due = fetching.map(|issuer| issuer.refresh(issuer.policy.refresh_after));
        futures::future::join_all(due).await;
    }
}

struct TrustedIssuer {
    settings: Issuer,
    policy: RefreshPolicy,
    proxy: Option<EgressProxy>,
    /// Whether to fetch keys although the settings contain inline keys.
    allow_discovery: bool,
    /// The keys listed in the issuer's settings, which never expire.
    inline_keys: Option<Arc<CachedKeys>>,
    /// The most recently fetched keys, merged with the inline ones; `None` until a fetch succeeds.
    fetched_keys: ArcSwapOption<CachedKeys>,
    /// Time of the last fetch attempt. Locked during a fetch, so that concurrent callers share it.
    last_attempt: Arc<Mutex<Option<Instant>>>,
}

struct CachedKeys {
    keys: KeySet,
    fetched_at: Instant,
    /// Cache of the tokens that these keys have verified. It is dropped when the keys are replaced.
    verified: VerifiedTokens,
}

impl CachedKeys {
    fn new(keys: KeySet) -> Arc<Self> {
        Arc::new(Self {
            keys,
            fetched_at: Instant::now(),
            verified: VerifiedTokens::default(),
        })
    }
}

impl TrustedIssuer {
    fn new(settings: Issuer, policy: RefreshPolicy) -> Self {
        Self {
            inline_keys: parse_inline_keys(&settings).map(CachedKeys::new),
            fetched_keys: ArcSwapOption::empty(),
            proxy: None,
            allow_discovery: false,
            settings,
            policy,
            last_attempt: Arc::default(),
        }
    }

    fn has_inline_keys(&self) -> bool {
        matches!(self.settings.keys, IssuerKeys::Inline(_))
    }

    /// Returns the fetched keys unless they have expired, or else the inline keys.
    fn usable_keys(&self) -> Result<Arc<CachedKeys>, TokenError> {
        let cached = self.fetched_keys.load_full();
        let fetched = cached.filter(|cached| cached.fetched_at.elapsed() <= self.policy.max_key_age);
        let usable = fetched.or_else(|| self.inline_keys.clone());
        usable.ok_or_else(|| TokenError::KeysUnavailable {
            realm: self.settings.realm.clone(),
        })
    }

    /// Verifies a token's signature and claims, and caches the result.
    fn verify(&self, text: &str, token: &Token<'_>, now: Timestamp) -> Result<VerifiedLogin, TokenError> {
        let usable = self.usable_keys()?;
        let claims = token.verify(&self.settings.algorithms, &usable.keys)?;
        let login = claims::validate_claims(claims, &self.settings, now)?;
        usable.verified.insert(Digest::of(text.as_bytes()), login.clone());
        Ok(login)
    }

    /// Fetches the keys if they are older than `max_age`, but at most once per `min_fetch_interval`.
    async fn refresh(self: &Arc<Self>, max_age: Duration) {
        if self.has_inline_keys() && !self.allow_discovery {
            return;
        }
        let before = self.fetched_keys.load_full();
        let mut last_attempt = Arc::clone(&self.last_attempt).lock_owned().await;
        // The task that held the lock before may have fetched the keys already.
        let current = self.fetched_keys.load_full();
        let was_refreshed = match (&before, &current) {
            (Some(before), Some(current)) => current.fetched_at > before.fetched_at,
            (None, Some(_)) => true,
            (_, None) => false,
        };
        let is_fresh = current.is_some_and(|cached| cached.fetched_at.elapsed() < max_age);
        let is_rate_limited = last_attempt.is_some_and(|at| at.elapsed() < self.policy.min_fetch_interval);
        if was_refreshed || is_fresh || is_rate_limited {
            return;
        }
        *last_attempt = Some(Instant::now());
        // Spawned, so that a caller who disconnects does not cancel the fetch that others are waiting for.
        let issuer = Arc::clone(self);
        let fetching = tokio::spawn(async move {
            issuer.update_keys().await;
            drop(last_attempt);
        });
        drop(fetching.await);
    }

    async fn update_keys(&self) {
        match self.fetch_keys().await {
            Ok(fetched) => {
                let keys = parse_inline_keys(&self.settings).unwrap_or_default().merge(fetched);
                self.fetched_keys.store(Some(CachedKeys::new(keys)));
                tracing::debug!(realm = self.settings.realm, "the keys of an issuer are fetched");
            }
            Err(error) => {
                tracing::warn!(realm = self.settings.realm, %error, "the keys of an issuer cannot be fetched");
            }
        }
    }

    async fn fetch_keys(&self) -> Result<KeySet, FetchError> {
        let tls = fetch::tls_config(self.settings.ca_pem.as_deref())?;
        let url = match &self.settings.keys {
            IssuerKeys::Url(url) => url.clone(),
            IssuerKeys::Discovery | IssuerKeys::Inline(_) => self.discover_jwks_url(&tls).await?,
        };
        let text = fetch::get(&url, &tls, self.proxy.as_ref()).await?;
        KeySet::parse(&text).map_err(|error| FetchError::InvalidResponse {
            url,
            reason: error.to_string(),
        })
    }

    /// Returns the issuer's JWKS URL, using `OpenID` Connect Discovery 1.0.
    async fn discover_jwks_url(&self, tls: &rustls::ClientConfig) -> Result<String, FetchError> {
        let issuer = &self.settings.url;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let text = fetch::get(&url, tls, self.proxy.as_ref()).await?;
        let invalid_response = |reason: &str| FetchError::InvalidResponse {
            url: url.clone(),
            reason: reason.to_owned(),
        };
        let document: DiscoveryDocument =
            serde_json::from_str(&text).map_err(|_| invalid_response("no issuer with a jwks_uri"))?;
        if document.issuer != *issuer {
            return Err(invalid_response("it names a different issuer"));
        }
        Ok(document.jwks_uri)
    }
}

fn parse_inline_keys(settings: &Issuer) -> Option<KeySet> {
    match &settings.keys {
        IssuerKeys::Inline(text) => KeySet::parse(text).ok(),
        IssuerKeys::Discovery | IssuerKeys::Url(_) => None,
    }
}

#[derive(Deserialize)]
struct DiscoveryDocument {
    issuer: String,
    jwks_uri: String,
}

#[cfg(test)]
mod tests;
