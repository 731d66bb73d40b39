//! Test users who submit and approve changes. They log in with tokens from a fake OIDC issuer, whose public key the
//! nodes get inline.

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::internal::Identity;
use ed25519_dalek::{Signer as _, SigningKey};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

const ISSUER: &str = "https://issuer.example.com";
/// Longer than any run.
const TOKEN_TTL_SECS: i64 = 24 * 60 * 60;
/// Tokens are backdated by this much, so that a node whose clock is behind accepts them.
const TOKEN_BACKDATE_SECS: i64 = 3 * 60 * 60;

pub const AUTHOR: &str = "author";
pub const REVIEWER: &str = "reviewer";

/// A fake OIDC issuer that signs tokens for the test users.
pub struct TokenIssuer {
    key: SigningKey,
}

impl TokenIssuer {
    /// The realm of all test users.
    pub const REALM: &str = "bench";

    pub fn new() -> Self {
        let seed: [u8; 32] = Sha256::digest(uuid::Uuid::new_v4().as_bytes()).into();
        Self {
            key: SigningKey::from_bytes(&seed),
        }
    }

    /// The identity settings that make a cluster trust this issuer.
    pub fn identity(&self) -> anyhow::Result<Identity> {
        let public = URL_SAFE_NO_PAD.encode(self.key.verifying_key().to_bytes());
        let keys = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "bench", "alg": "EdDSA", "x": public}]});
        let issuer = json!({
            "realm": Self::REALM,
            "url": ISSUER,
            "audiences": ["confman"],
            "algorithms": ["EdDSA"],
            "keys": { "inline": keys.to_string() },
        });
        let issuer = serde_json::from_value(issuer).context("describe the issuer")?;
        Ok(Identity {
            issuers: vec![issuer],
            ..Identity::default()
        })
    }

    pub fn token(&self, name: &str) -> String {
        let now = jiff::Timestamp::now().as_second();
        let claims = json!({
            "iss": ISSUER, "aud": "confman", "sub": name, "iat": now - TOKEN_BACKDATE_SECS, "exp": now + TOKEN_TTL_SECS,
        });
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let signed = format!("{}.{}", part(&json!({"alg": "EdDSA", "kid": "bench"})), part(&claims));
        let signature = URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes()).to_bytes());
        format!("{signed}.{signature}")
    }
}

impl Default for TokenIssuer {
    fn default() -> Self {
        Self::new()
    }
}
