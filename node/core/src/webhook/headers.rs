//! Validates a webhook target's extra headers. They may not affect framing or signing, or expose a credential to
//! viewers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{WebhookError, WebhookUrl};

/// Headers by lower-case name. [`WebhookUrl::SECRET_PLACEHOLDER`] in a value stands for the token in the secret file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct WebhookHeaders(BTreeMap<String, String>);

impl WebhookHeaders {
    pub(crate) const MAX_HEADERS: usize = 16;
    pub const MAX_NAME_BYTES: usize = 64;
    pub(crate) const MAX_VALUE_BYTES: usize = 1024;

    /// Validates user-supplied headers and converts their names to lower case.
    ///
    /// # Errors
    /// [`WebhookError::TooManyHeaders`] and [`WebhookError::Header`], which never contains a value.
    pub fn parse(given: BTreeMap<String, String>) -> Result<Self, WebhookError> {
        let (actual, limit) = (given.len(), Self::MAX_HEADERS);
        if actual > limit {
            return Err(WebhookError::TooManyHeaders { actual, limit });
        }
        let mut headers = BTreeMap::new();
        for (given, value) in given {
            let name = given.to_ascii_lowercase();
            let reject = |detail| WebhookError::Header {
                name: given.chars().take(Self::MAX_NAME_BYTES).collect(),
                detail,
            };
            check_name(&name).map_err(reject)?;
            check_value(&name, &value).map_err(reject)?;
            if headers.insert(name, value).is_some() {
                return Err(reject("it is given twice; upper and lower case mean the same"));
            }
        }
        Ok(Self(headers))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The names and values, with [`WebhookUrl::SECRET_PLACEHOLDER`] not yet substituted.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub fn has_secret_placeholder(&self) -> bool {
        self.0
            .values()
            .any(|value| value.contains(WebhookUrl::SECRET_PLACEHOLDER))
    }
}

impl TryFrom<BTreeMap<String, String>> for WebhookHeaders {
    type Error = WebhookError;
    fn try_from(given: BTreeMap<String, String>) -> Result<Self, WebhookError> {
        Self::parse(given)
    }
}

impl From<WebhookHeaders> for BTreeMap<String, String> {
    fn from(headers: WebhookHeaders) -> Self {
        headers.0
    }
}

fn check_name(name: &str) -> Result<(), &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'-' | b'_');
    if !(1..=WebhookHeaders::MAX_NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err("a name has 1 to 64 letters, digits, - and _");
    }
    match name {
        "connection" | "expect" | "host" | "keep-alive" | "te" | "trailer" | "transfer-encoding" | "upgrade" => {
            Err("it belongs to the connection, which Confman makes")
        }
        "content-encoding" | "content-length" | "content-type" | "user-agent" => {
            Err("Confman writes it, because it describes the message")
        }
        _ if name.starts_with("proxy-") => Err("it belongs to the connection, which Confman makes"),
        _ if name.starts_with("webhook-") => {
            Err("it says who signed the message; only Confman writes headers that begin with webhook-")
        }
        _ => Ok(()),
    }
}

fn check_value(name: &str, value: &str) -> Result<(), &'static str> {
    if !(1..=WebhookHeaders::MAX_VALUE_BYTES).contains(&value.len()) {
        return Err("a value has 1 to 1024 bytes");
    }
    if !value.bytes().all(|byte| (b' '..=b'~').contains(&byte)) || value.trim() != value {
        return Err("a value is visible ASCII, with spaces only inside");
    }
    if matches!(name, "authorization" | "cookie") && !value.contains(WebhookUrl::SECRET_PLACEHOLDER) {
        return Err(
            "viewers of the namespace could read it; write {secret} in its place, and the credential as token into \
                    the secret",
        );
    }
    Ok(())
}
