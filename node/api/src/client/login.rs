//! The client side of a [Kubernetes login](confman_core::login). A [`Session`] holds a private key and the stamp that
//! binds the key to a user. It signs each request, and renews the login before it expires.

use std::fmt;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use confman_core::ids::Timestamp;
use confman_core::login::{self, LoginStatement, LoginToken, RequestHead};
use confman_core::stamp::Signed;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::ClientError;

/// A login is renewed this long before it expires, so that no request outlives it.
const RENEW_BEFORE_MS: i64 = 60_000;

/// The private key of a login. It never leaves this machine.
#[derive(Clone, Serialize, Deserialize)]
pub struct LoginKey([u8; 32]);

impl LoginKey {
    /// Generates a random key.
    pub fn generate() -> Result<Self, getrandom::Error> {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes)?;
        Ok(Self(bytes))
    }

    /// Returns the public key that admission binds to the user.
    pub fn public_key(&self) -> [u8; 32] {
        login::derive_public_key(&self.0)
    }
}

/// A private key with the stamp that admission signed for it. Its serialised form is secret.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Login {
    key: LoginKey,
    stamp: Signed<LoginStatement>,
    /// Admission's clock minus the local clock, so that a workstation with a wrong clock still signs valid requests.
    clock_offset_ms: i64,
}

impl Login {
    /// Creates a login from a stamp that was just issued, and records the clock offset.
    pub fn new(key: LoginKey, stamp: Signed<LoginStatement>) -> Self {
        let clock_offset_ms = stamp.statement.time.as_millis().saturating_sub(local_millis());
        Self {
            key,
            stamp,
            clock_offset_ms,
        }
    }

    /// Returns `true` if the login is valid for at least another minute.
    pub fn is_fresh(&self) -> bool {
        let expires_at = self.stamp.statement.expires_at().as_millis();
        expires_at.saturating_sub(self.now().as_millis()) > RENEW_BEFORE_MS
    }

    /// Returns the current time according to admission's clock.
    fn now(&self) -> Timestamp {
        Timestamp::from_millis(local_millis().saturating_add(self.clock_offset_ms))
    }
}

fn local_millis() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}

/// Obtains new logins, normally from the Kubernetes API server.
pub trait LoginProvider: Send + Sync {
    /// Obtains a new login. A watch retries after a [transient](ClientError::is_transient) error, and stops on any
    /// other.
    fn login(&self) -> BoxFuture<'_, Result<Login, ClientError>>;
}

/// A login that renews itself shortly before it expires, and after a node rejects it. Clones share the login.
#[derive(Clone)]
pub struct Session {
    /// `None` after a node has rejected the login, or a renewal has failed.
    current: Arc<Mutex<Option<Login>>>,
    provider: Arc<dyn LoginProvider>,
}

impl Session {
    /// Starts with `login`, and gets later ones from `provider`.
    pub fn new(login: Login, provider: impl LoginProvider + 'static) -> Self {
        Self {
            current: Arc::new(Mutex::new(Some(login))),
            provider: Arc::new(provider),
        }
    }

    /// Signs a bearer token for one request, renewing the login first if necessary.
    pub async fn sign_token(&self, request: RequestHead, body: &[u8]) -> Result<String, ClientError> {
        // The lock is held while renewing, so that concurrent requests share one renewal.
        let mut current = self.current.lock().await;
        let login = match current.take().filter(Login::is_fresh) {
            Some(login) => login,
            None => self.provider.login().await?,
        };
        let token = LoginToken::sign(login.stamp.clone(), &login.key.0, (request, body), login.now());
        *current = Some(login);
        Ok(token.encode())
    }

    /// Drops the current login if `error` says that a node rejected it, and returns whether it did.
    pub(super) async fn discard_if_rejected(&self, error: &ClientError) -> bool {
        let field = error.problem().and_then(|problem| problem.field.as_deref());
        let is_rejected = field == Some(login::PROBLEM_FIELD);
        if is_rejected {
            *self.current.lock().await = None;
        }
        is_rejected
    }
}

impl PartialEq for Session {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.current, &other.current)
    }
}

impl Eq for Session {}

impl fmt::Debug for Session {
    /// Omits the private key.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Session")
    }
}
