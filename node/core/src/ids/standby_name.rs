//! The name of a standby change.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{IdError, format_error};

const MAX_BYTES: usize = 63;

/// A DNS label, such as `payments-off`. It is stored inline, because the options of a request are `Copy`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct StandbyName([u8; MAX_BYTES]);

impl StandbyName {
    pub fn parse(text: &str) -> Result<Self, IdError> {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        let is_label = text.bytes().all(is_allowed) && !text.is_empty() && text.trim_matches('-') == text;
        let mut bytes = [0; MAX_BYTES];
        let start = bytes.get_mut(..text.len()).filter(|_| is_label);
        let shape = "1 to 63 lower-case letters, digits or dashes, with no dash at either end";
        let invalid = || format_error("standby name", text, shape);
        start.ok_or_else(invalid)?.copy_from_slice(text.as_bytes());
        Ok(Self(bytes))
    }

    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or_default().trim_end_matches('\0')
    }
}

impl TryFrom<String> for StandbyName {
    type Error = IdError;

    fn try_from(text: String) -> Result<Self, IdError> {
        Self::parse(&text)
    }
}

impl From<StandbyName> for String {
    fn from(name: StandbyName) -> Self {
        name.as_str().to_owned()
    }
}

impl fmt::Display for StandbyName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

impl fmt::Debug for StandbyName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(formatter)
    }
}
