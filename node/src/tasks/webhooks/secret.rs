//! Parses a webhook target's secret file and signs messages according to Standard Webhooks 1.0.
//!
//! ```text
//! namespace: /teams/payments
//! whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr
//! token: T0001/B0001/XXXXXXXX
//! ```
//!
//! - `namespace` (required) limits the file to that subtree, so that no team can sign with another's secret.
//! - `only`, in place of `namespace`, excludes the descendants.
//! - Up to four `whsec_` keys each produce a signature, so that receivers can rotate keys.
//! - `token` replaces `{secret}` in the URL and headers. Descendants never get it: their admins could leak it.
//! - `ca: BASE64` lines give the CA certificates for a receiver that is not publicly trusted.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::ids::NamespacePath;
use confman_core::webhook::SecretSource;
use ring::hmac;
use rustls::RootCertStore;
use tokio::io::AsyncReadExt as _;

pub(crate) const MAX_FILE_BYTES: u64 = 16 * 1024;
/// Maximum number of signing keys per file.
pub(crate) const MAX_KEYS: usize = 4;
/// Allowed length of a signing key, in bytes.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 24..=64;
const MAX_TOKEN_BYTES: usize = 1024;

/// An error loading a webhook secret. Messages never quote the file's contents.
#[derive(Debug, thiserror::Error)]
pub enum WebhookSecretError {
    #[error("no webhook secrets directory is set")]
    NoFolder,
    #[error("the file cannot be read")]
    Read(#[from] std::io::Error),
    #[error("the file has more than {MAX_FILE_BYTES} bytes")]
    TooLong,
    #[error("line {line}: {detail}")]
    Line {
        /// The 1-based line number.
        line: usize,
        detail: &'static str,
    },
    #[error("there is no line \"namespace: …\" or \"only: …\"")]
    NoNamespace,
    /// The target's namespace is outside the file's scope.
    #[error("the secret is for another namespace")]
    OtherNamespace,
    /// The target's format requires a signing key, but the file has none.
    #[error("there is no line \"whsec_…\" to sign with")]
    NoKey,
    /// The URL or a header contains `{secret}`, but no token is available.
    #[error("the target has {{secret}}, and there is no line \"token: …\" in a file for its own namespace")]
    NoToken,
}

/// The contents of a webhook secret file. Does not implement `Debug`, so that it cannot be logged.
pub struct WebhookSecrets {
    namespace: NamespacePath,
    includes_descendants: bool,
    keys: Vec<hmac::Key>,
    token: Option<String>,
    roots: RootCertStore,
}

impl WebhookSecrets {
    /// Reads the file `source` in `dir`. Called for each attempt, so that updates take effect immediately. The token is
    /// withheld if the file belongs to an ancestor of `namespace`.
    ///
    /// # Errors
    /// Fails if the file is unreadable or invalid, or does not apply to `namespace`.
    pub async fn load(
        dir: Option<&Path>,
        source: &SecretSource,
        namespace: &NamespacePath,
    ) -> Result<Self, WebhookSecretError> {
        let path = dir.ok_or(WebhookSecretError::NoFolder)?.join(source.as_str());
        let file = tokio::fs::File::open(path).await?;
        let mut text = String::new();
        file.take(MAX_FILE_BYTES + 1).read_to_string(&mut text).await?;
        if text.len() as u64 > MAX_FILE_BYTES {
            return Err(WebhookSecretError::TooLong);
        }
        let secrets = Self::parse(&text)?;
        if *namespace == secrets.namespace {
            Ok(secrets)
        } else if secrets.includes_descendants && namespace.is_below(&secrets.namespace) {
            Ok(Self { token: None, ..secrets })
        } else {
            Err(WebhookSecretError::OtherNamespace)
        }
    }

    pub fn parse(text: &str) -> Result<Self, WebhookSecretError> {
        let (mut namespace, mut keys, mut token, mut roots) = (None, Vec::new(), None, RootCertStore::empty());
        for (index, line) in text.lines().map(str::trim).enumerate() {
            let invalid = |detail| WebhookSecretError::Line {
                line: index + 1,
                detail,
            };
            if line.is_empty() || line.starts_with('#') {
                continue;
            }

            let (subtree, exact) = (line.strip_prefix("namespace:"), line.strip_prefix("only:"));
            if let Some(path) = subtree.or(exact) {
                let path = NamespacePath::parse(path.trim()).map_err(|_| invalid("this is no namespace path"))?;
                if namespace.replace((path, subtree.is_some())).is_some() {
                    return Err(invalid("a second namespace"));
                }
            } else if let Some(given) = line.strip_prefix("token:") {
                let given = check_token(given.trim()).ok_or_else(|| invalid("not valid in a URL"))?;
                if token.replace(given).is_some() {
                    return Err(invalid("a second token"));
                }
            } else if let Some(certificate) = line.strip_prefix("ca:") {
                let certificate = STANDARD.decode(certificate.trim()).ok();
                let added = certificate.and_then(|der| roots.add(der.into()).ok());
                added.ok_or_else(|| invalid("ca: is not followed by a certificate in base64"))?;
            } else if let Some(key) = line.strip_prefix("whsec_") {
                let key = STANDARD
                    .decode(key)
                    .map_err(|_| invalid("whsec_ is not followed by base64"))?;
                if !KEY_BYTES.contains(&key.len()) {
                    return Err(invalid("a key has 24 to 64 bytes"));
                }
                if keys.len() == MAX_KEYS {
                    return Err(invalid("more than four keys"));
                }
                keys.push(hmac::Key::new(hmac::HMAC_SHA256, &key));
            } else {
                return Err(invalid("expected namespace:, only:, token:, ca: or whsec_"));
            }
        }

        let (namespace, includes_descendants) = namespace.ok_or(WebhookSecretError::NoNamespace)?;
        Ok(Self {
            namespace,
            includes_descendants,
            keys,
            token,
            roots,
        })
    }

    pub(crate) fn can_sign(&self) -> bool {
        !self.keys.is_empty()
    }

    /// The value that replaces `{secret}` in the URL and headers.
    pub fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// The CAs to trust for the receiver, if the file lists any.
    pub fn roots(&self) -> Option<&RootCertStore> {
        Some(&self.roots).filter(|roots| !roots.is_empty())
    }

    /// Returns the `webhook-signature` header: a space-separated `v1,BASE64` per key, or empty without keys.
    pub fn signature(&self, id: &str, timestamp_s: i64, body: &[u8]) -> String {
        let mut signed = format!("{id}.{timestamp_s}.").into_bytes();
        signed.extend_from_slice(body);
        let signatures = self.keys.iter().map(|key| {
            let tag = hmac::sign(key, &signed);
            format!("v1,{}", STANDARD.encode(tag.as_ref()))
        });
        signatures.collect::<Vec<_>>().join(" ")
    }
}

/// Accepts only tokens that are valid in a URL path or query and cannot redirect the request to another URL.
fn check_token(text: &str) -> Option<String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=:@/?%".contains(&byte);
    let has_dots = text.split(['/', '?']).any(|segment| matches!(segment, "." | ".."));
    let fits = (1..=MAX_TOKEN_BYTES).contains(&text.len());
    (fits && text.bytes().all(is_allowed) && !has_dots).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the test vector from the Standard Webhooks specification.
    #[test]
    fn signature_matches_specification_example() {
        let secrets =
            WebhookSecrets::parse("namespace: /\nwhsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").expect("it is valid");
        let body = br#"{"test": 2432232314}"#;
        let signature = secrets.signature("msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, body);
        assert_eq!(signature, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn each_key_produces_its_own_signature() {
        let one = |line: &str| WebhookSecrets::parse(&format!("namespace: /\n{line}")).expect("it is valid");
        let (old, new) = (
            format!("whsec_{}", STANDARD.encode([7; 24])),
            format!("whsec_{}", STANDARD.encode([8; 64])),
        );
        let both = one(&format!("{new}\n{old}")).signature("msg_1", 5, b"{}");
        let apart = [one(&new), one(&old)].map(|secrets| secrets.signature("msg_1", 5, b"{}"));
        assert_eq!(both, apart.join(" "));
    }

    #[test]
    fn malformed_file_is_rejected_without_leaking_content() {
        let key = |bytes: usize| format!("whsec_{}", STANDARD.encode(vec![7; bytes]));
        for text in [
            String::new(),
            key(24),
            "namespace: teams".to_owned(),
            "namespace: /\nnamespace: /a".to_owned(),
            "only: /\nnamespace: /".to_owned(),
            "namespace: /\nhunter2".to_owned(),
            "namespace: /\nwhsec_hunter2!".to_owned(),
            format!("namespace: /\n{}", key(23)),
            format!("namespace: /\n{}", key(65)),
            format!("namespace: /\n{}", format!("{}\n", key(24)).repeat(5)),
            "namespace: /\ntoken: a b".to_owned(),
            "namespace: /\ntoken: a#hunter2".to_owned(),
            "namespace: /\ntoken: ../hunter2".to_owned(),
            "namespace: /\ntoken:".to_owned(),
            "namespace: /\ntoken: a\ntoken: b".to_owned(),
            "namespace: /\nca: hunter2".to_owned(),
            format!("namespace: /\nca: {}", STANDARD.encode("hunter2")),
        ] {
            let Err(error) = WebhookSecrets::parse(&text) else {
                unreachable!("{text:?} is refused");
            };
            assert!(!error.to_string().contains("hunter2"), "{error}");
        }
    }

    #[tokio::test]
    async fn secret_covers_descendants_but_token_does_not() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let source = SecretSource::parse("hook").expect("it is valid");
        for (line, path, serves) in [
            ("namespace: /teams", "/teams", Some(true)),
            ("namespace: /teams", "/teams/a", Some(false)),
            ("namespace: /teams", "/", None),
            ("namespace: /teams", "/teams2", None),
            ("namespace: /teams", "/other", None),
            ("only: /teams", "/teams", Some(true)),
            ("only: /teams", "/teams/a", None),
            ("only: /teams", "/", None),
        ] {
            let text = format!(
                "# rotated yearly\n{line}\nwhsec_{}\ntoken: t\n",
                STANDARD.encode([7; 24])
            );
            std::fs::write(dir.path().join("hook"), text).expect("the file can be written");
            let namespace = NamespacePath::parse(path).expect("it is valid");
            let loaded = WebhookSecrets::load(Some(dir.path()), &source, &namespace).await;
            let has_token = loaded.ok().map(|secrets| secrets.token().is_some());
            assert_eq!(has_token, serves, "{line} for {path}");
        }
        std::fs::write(dir.path().join("hook"), "#".repeat(20_000)).expect("the file can be written");
        let loaded = WebhookSecrets::load(Some(dir.path()), &source, &NamespacePath::root()).await;
        assert!(matches!(loaded, Err(WebhookSecretError::TooLong)));
    }
}
