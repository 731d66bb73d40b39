//! The sample users of dev mode. Their tokens are signed with a key in the data directory, which the cluster trusts as
//! an issuer from bootstrap.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_console::SampleUser;
use confman_core::identity::{Identity, Issuer, IssuerKeys, IssuerSubjects, SigningAlgorithm};
use confman_core::principal::{Principal, PrincipalKind};
use ring::rand::SystemRandom;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use serde_json::{Value, json};

use super::persistent_file::read_or_create;
use crate::time::now;

/// The sample users' names, in lower case. Both are root admins.
pub(super) const USER_NAMES: [&str; 2] = ["ada", "bob"];
pub(super) const TOKEN_LIFETIME_HOURS: i64 = 8;

const REALM: &str = "dev";
/// The dev issuer's URL. It is never fetched, because the issuer's key is inline.
const ISSUER_URL: &str = "https://dev.confman.invalid";
const AUDIENCE: &str = "confman";
const KEY_ID: &str = "dev";

/// Signs tokens for the sample users of dev mode.
pub struct DevUsers {
    key: Ed25519KeyPair,
}

impl DevUsers {
    /// Loads the token signing key from `dir`, generating it on first use.
    pub fn load(dir: &Path) -> anyhow::Result<Self> {
        let pkcs8 = read_or_create(dir, "people-key", || {
            let generated = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
            let generated = generated.map_err(|_| anyhow::anyhow!("no randomness for the key that signs tokens"))?;
            Ok(generated.as_ref().to_vec())
        })?;
        let key = Ed25519KeyPair::from_pkcs8(&pkcs8);
        let key = key.map_err(|error| anyhow::anyhow!("the file people-key is damaged: {error}"))?;
        Ok(Self { key })
    }

    /// Returns identity settings that trust this signing key as their only issuer.
    pub fn identity(&self) -> Identity {
        let public = URL_SAFE_NO_PAD.encode(self.key.public_key());
        let keys = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": KEY_ID, "alg": "EdDSA", "x": public}]});
        Identity {
            issuers: vec![Issuer {
                realm: REALM.to_owned(),
                url: ISSUER_URL.to_owned(),
                audiences: vec![AUDIENCE.to_owned()],
                algorithms: vec![SigningAlgorithm::EdDsa],
                username_claim: "sub".to_owned(),
                groups_claim: None,
                subjects: IssuerSubjects::People,
                keys: IssuerKeys::Inline(keys.to_string()),
                ca_pem: None,
                require_email_verified: None,
                console: None,
            }],
            ..Identity::default()
        }
    }

    pub fn principals() -> impl Iterator<Item = Principal> {
        USER_NAMES.into_iter().map(|name| Principal {
            kind: PrincipalKind::User,
            realm: REALM.into(),
            name: name.into(),
        })
    }

    /// Returns each user with a fresh token, for the console.
    pub(super) fn sample_users(&self) -> Vec<SampleUser> {
        let user = |name: &str| SampleUser {
            name: name.to_owned(),
            token: self.issue_token(name),
        };
        USER_NAMES.map(user).into()
    }

    pub fn issue_token(&self, name: &str) -> String {
        let seconds = now().as_millis() / 1000;
        let expiry = seconds + TOKEN_LIFETIME_HOURS * 3600;
        let encode = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let header = encode(&json!({"alg": "EdDSA", "kid": KEY_ID, "typ": "JWT"}));
        let claims = json!({"iss": ISSUER_URL, "aud": AUDIENCE, "sub": name, "iat": seconds, "exp": expiry});
        let signed = format!("{header}.{}", encode(&claims));
        let signature = URL_SAFE_NO_PAD.encode(self.key.sign(signed.as_bytes()));
        format!("{signed}.{signature}")
    }
}
