//! The trusted issuers of bearer tokens, and their public keys: fetched in the background and when a token names a new
//! one, kept while the issuer is away.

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

/// How often issuers are asked, and how long their answers last.
#[derive(Clone, Copy)]
struct RefreshPolicy {
    /// Keys are fetched again when they are this old.
    refresh_after: Duration,
    /// Whatever happens, an issuer is not asked more often.
    min_fetch_interval: Duration,
    /// How long keys are used while their issuer is away.
    max_key_age: Duration,
    /// How long a request waits for keys that are being fetched.
    wait_timeout: Duration,
}

const DEFAULT_POLICY: RefreshPolicy = RefreshPolicy {
    refresh_after: Duration::from_mins(5),
    min_fetch_interval: Duration::from_secs(10),
    max_key_age: Duration::from_hours(24),
    wait_timeout: Duration::from_secs(3),
};

/// Why a token is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// Form, algorithm, key or signature.
    #[error(transparent)]
    Jws(#[from] JwsError),
    /// No text as `iss`, or one that is not trusted.
    #[error("the issuer of the token is not trusted")]
    UnknownIssuer,
    /// What it says.
    #[error(transparent)]
    Claim(#[from] ClaimError),
    /// The issuer's keys are not known and cannot be fetched now. The token may be good.
    #[error("the keys of the issuer {realm} cannot be fetched now; try again")]
    KeysUnavailable {
        /// Realm of the issuer.
        realm: String,
    },
}

/// Every trusted issuer.
#[derive(Default)]
pub struct Issuers {
    list: Vec<Arc<TrustedIssuer>>,
    proxy: Option<EgressProxy>,
}

impl Issuers {
    /// No issuers yet; those that succeed these are asked through `proxy`.
    pub fn with_proxy(proxy: Option<EgressProxy>) -> Self {
        Self {
            list: Vec::new(),
            proxy,
        }
    }

    /// The issuers of `settings`; those that were in `before` with the same settings keep their keys.
    pub fn new(settings: &[Issuer], before: &Self) -> Self {
        Self::with_discovery(settings, None, before)
    }

    /// As [`Self::new`]. The issuer `discoverable` has inline keys, and is asked all the same when a token names another one.
    pub fn with_discovery(settings: &[Issuer], discoverable: Option<&Issuer>, before: &Self) -> Self {
        let list = settings.iter().map(|issuer| {
            let allow_discovery = discoverable == Some(issuer);
            let is_same = |trusted: &&Arc<TrustedIssuer>| {
                trusted.settings == *issuer && trusted.allow_discovery == allow_discovery
            };
            before.list.iter().find(is_same).cloned().unwrap_or_else(|| {
                Arc::new(TrustedIssuer {
                    allow_discovery,
                    proxy: before.proxy.clone(),
                    ..TrustedIssuer::new(issuer.clone(), DEFAULT_POLICY)
                })
            })
        });
        Self {
            list: list.collect(),
            proxy: before.proxy.clone(),
        }
    }

    /// The holder of a token that was verified lately, by keys that still count.
    pub fn cached_login(&self, text: &str, now: Timestamp) -> Option<VerifiedLogin> {
        let token = Digest::of(text.as_bytes());
        let mut usable = self.list.iter().filter_map(|issuer| issuer.usable_keys().ok());
        usable.find_map(|keys| keys.verified.get(&token, now))
    }

    /// The holder of a token. Waits only where its issuer may have published a key that is not known here yet.
    pub async fn authenticate(&self, text: &str, now: Timestamp) -> Result<VerifiedLogin, TokenError> {
        if let Some(verified_login) = self.cached_login(text, now) {
            return Ok(verified_login);
        }
        let token = &Token::parse(text)?;
        let url = token.unverified("iss").and_then(Value::as_str);
        let issuer = self
            .list
            .iter()
            .find(|trusted| Some(trusted.settings.url.as_str()) == url);
        let issuer = issuer.ok_or(TokenError::UnknownIssuer)?;
        match issuer.verify((text, token), now) {
            Err(TokenError::KeysUnavailable { .. } | TokenError::Jws(JwsError::UnknownKey)) => {
                // Whether or not it came in time: what is known then decides.
                let _ = tokio::time::timeout(issuer.policy.wait_timeout, issuer.refresh(Duration::ZERO)).await;
                issuer.verify((text, token), now)
            }
            result => result,
        }
    }

    /// Fetches what is due; to be called every now and then.
    pub async fn refresh_due(&self) {
        // An issuer with inline keys is left alone until a token has needed more.
        let fetching = self
            .list
            .iter()
            .filter(|issuer| !issuer.is_inline() || issuer.keys.load().is_some());
        let due = fetching.map(|issuer| issuer.refresh(issuer.policy.refresh_after));
        futures::future::join_all(due).await;
    }
}

struct TrustedIssuer {
    settings: Issuer,
    policy: RefreshPolicy,
    proxy: Option<EgressProxy>,
    /// Whether it is asked although it has inline keys.
    allow_discovery: bool,
    /// The keys in the settings, which never expire.
    inline: Option<Arc<CachedKeys>>,
    /// The keys that were fetched last, together with the inline ones.
    keys: ArcSwapOption<CachedKeys>,
    /// When the issuer was last asked. Held while it is, so that nobody asks twice.
    last_attempt: Arc<Mutex<Option<Instant>>>,
}

struct CachedKeys {
    keys: KeySet,
    fetched_at: Instant,
    /// By these keys.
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
            inline: inline_keys(&settings).map(CachedKeys::new),
            keys: ArcSwapOption::empty(),
            proxy: None,
            allow_discovery: false,
            settings,
            policy,
            last_attempt: Arc::default(),
        }
    }

    fn is_inline(&self) -> bool {
        matches!(self.settings.keys, IssuerKeys::Inline(_))
    }

    /// The keys, if they are not too old.
    fn usable_keys(&self) -> Result<Arc<CachedKeys>, TokenError> {
        let cached = self.keys.load_full();
        let fetched = cached.filter(|cached| cached.fetched_at.elapsed() <= self.policy.max_key_age);
        let usable = fetched.or_else(|| self.inline.clone());
        usable.ok_or_else(|| TokenError::KeysUnavailable {
            realm: self.settings.realm.clone(),
        })
    }

    /// The holder of the token that `text` is, remembered from now on.
    fn verify(&self, (text, token): (&str, &Token<'_>), now: Timestamp) -> Result<VerifiedLogin, TokenError> {
        let usable = self.usable_keys()?;
        let claims = token.verify(&self.settings.algorithms, &usable.keys)?;
        let verified_login = claims::validate_claims(claims, &self.settings, now)?;
        usable
            .verified
            .insert(Digest::of(text.as_bytes()), verified_login.clone());
        Ok(verified_login)
    }

    /// Fetches the keys if they are older than `age` and the issuer was not asked just now.
    async fn refresh(self: &Arc<Self>, max_age: Duration) {
        if self.is_inline() && !self.allow_discovery {
            return;
        }
        let before = self.keys.load_full();
        let mut last_attempt = Arc::clone(&self.last_attempt).lock_owned().await;
        // Whoever held the lock may have done it.
        let current = self.keys.load_full();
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
        // In a task of its own: a caller who hangs up must not use up the attempt that others wait for.
        let issuer = Arc::clone(self);
        let fetching = tokio::spawn(async move {
            issuer.update().await;
            drop(last_attempt);
        });
        drop(fetching.await);
    }

    async fn update(&self) {
        match self.fetch().await {
            Ok(fetched) => {
                let keys = inline_keys(&self.settings).unwrap_or_default().with(fetched);
                self.keys.store(Some(CachedKeys::new(keys)));
                tracing::debug!(realm = self.settings.realm, "the keys of an issuer are fetched");
            }
            Err(error) => {
                tracing::warn!(realm = self.settings.realm, %error, "the keys of an issuer cannot be fetched");
            }
        }
    }

    async fn fetch(&self) -> Result<KeySet, FetchError> {
        let tls = fetch::tls_config(self.settings.ca_pem.as_deref())?;
        let url = match &self.settings.keys {
            IssuerKeys::Url(url) => url.clone(),
            IssuerKeys::Discovery | IssuerKeys::Inline(_) => self.discover(&tls).await?,
        };
        let text = fetch::get(&url, &tls, self.proxy.as_ref()).await?;
        KeySet::parse(&text).map_err(|error| FetchError::InvalidResponse {
            url,
            reason: error.to_string(),
        })
    }

    /// Where the issuer says that its keys are (`OpenID` Connect Discovery 1.0).
    async fn discover(&self, tls: &rustls::ClientConfig) -> Result<String, FetchError> {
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

fn inline_keys(settings: &Issuer) -> Option<KeySet> {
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
