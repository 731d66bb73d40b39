//! Reads a forge's credentials from `--forge-secrets-dir`. Every check reads them, so rotation needs no restart.

use std::io::ErrorKind;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_core::identity::Forge;
use confman_core::ids::Timestamp;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;

use crate::tasks::pull_requests::error::{CheckError, Result};

/// Not `Debug`, so that it cannot be logged.
pub(super) enum Credentials {
    Token(String),
    App(App),
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct App {
    id: String,
    pub(super) installation_id: u64,
    private_key: String,
}

pub(super) async fn read(secrets_dir: Option<&Path>, forge: &Forge, has_apps: bool) -> Result<Credentials> {
    let dir = secrets_dir.map(|dir| dir.join(&forge.name));
    let read = |key: &'static str| read_file(dir.as_deref(), key);

    // Files change at once, while a new URL waits for a second root admin.
    let url = read("url").await?;
    if url.is_some_and(|url| url.trim_end_matches('/') != forge.url) {
        return Err(CheckError::unavailable(format!(
            "has credentials that are meant for another url than {}, so they are not sent; approve the pending change \
             of identity.forges and let the pods restart, or correct {}/url below --forge-secrets-dir",
            forge.url, forge.name
        )));
    }

    if let Some(token) = read("token").await? {
        let is_valid = token.bytes().all(|byte| byte.is_ascii_graphic());
        let credentials = is_valid.then_some(Credentials::Token(token));
        return credentials.ok_or_else(|| invalid("token", "one line without spaces"));
    }

    let app = (
        read("appId").await?,
        read("installationId").await?,
        read("privateKey").await?,
    );
    let keys = match (has_apps, app) {
        (true, (Some(id), Some(installation_id), Some(private_key))) => {
            let installation_id = installation_id.parse();
            return Ok(Credentials::App(App {
                id,
                installation_id: installation_id.map_err(|_| invalid("installationId", "a number"))?,
                private_key,
            }));
        }
        (true, _) => "token, or appId, installationId and privateKey",
        (false, _) => "token",
    };

    Err(CheckError::unavailable(format!(
        "has no credentials; provide {keys} in the Secret that its secretRef names, or as files in {}/ below \
         --forge-secrets-dir",
        forge.name
    )))
}

async fn read_file(dir: Option<&Path>, key: &str) -> Result<Option<String>> {
    let Some(dir) = dir else { return Ok(None) };
    match tokio::fs::read_to_string(dir.join(key)).await {
        Ok(text) => Ok(Some(text.trim().to_owned()).filter(|text| !text.is_empty())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(invalid(key, &format!("a readable text file ({})", error.kind()))),
    }
}

fn invalid(key: &str, expected: &str) -> CheckError {
    CheckError::unavailable(format!("has invalid credentials; {key} must be {expected}"))
}

impl App {
    /// Signs the JWT that GitHub exchanges for an installation token.
    pub(super) fn sign_jwt(&self, now: Timestamp) -> Result<String> {
        let invalid_key = || invalid("privateKey", "the App's RSA key in PEM format");
        let key = match PrivateKeyDer::from_pem_slice(self.private_key.as_bytes()) {
            Ok(PrivateKeyDer::Pkcs1(der)) => RsaKeyPair::from_der(der.secret_pkcs1_der()),
            Ok(PrivateKeyDer::Pkcs8(der)) => RsaKeyPair::from_pkcs8(der.secret_pkcs8_der()),
            _ => return Err(invalid_key()),
        };
        let key = key.map_err(|_| invalid_key())?;
        // GitHub allows ten minutes. Both ends leave room for clock skew.
        let seconds = now.as_millis() / 1000;
        let claims = serde_json::json!({"iss": self.id, "iat": seconds - 60, "exp": seconds + 480});
        let parts = [r#"{"alg":"RS256","typ":"JWT"}"#, &claims.to_string()];
        let message = parts.map(|part| URL_SAFE_NO_PAD.encode(part)).join(".");
        let mut signature = vec![0; key.public().modulus_len()];
        key.sign(
            &RSA_PKCS1_SHA256,
            &SystemRandom::new(),
            message.as_bytes(),
            &mut signature,
        )
        .map_err(|_| invalid_key())?;
        Ok(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}
