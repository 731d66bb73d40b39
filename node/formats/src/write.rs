//! Writes keys and values in the flat formats: dotenv, Java properties, and one file per key.

pub mod dotenv;
pub mod files;
pub mod properties;
#[cfg(test)]
mod readers;

use std::collections::BTreeMap;

use confman_api::problem::{Problem, ProblemType};
use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;

use self::dotenv::Dialect;
pub use crate::compat::write::*;

/// One key and its value.
pub type Entry<'e> = (&'e ConfigKey, &'e ConfigValue);

/// Why a format cannot render a key. No message has a part of the value in it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// Two keys would get the same name.
    #[error("the keys {first} and {second} would both be named {name}")]
    SameName {
        /// The key that gets the name.
        first: ConfigKey,
        /// The key that is left out.
        second: ConfigKey,
        /// The name.
        name: String,
    },
    /// The name means something else to a shell.
    #[error("the key {key} would be named {name}, which a shell keeps for itself")]
    ReservedName {
        /// The key.
        key: ConfigKey,
        /// The name.
        name: String,
    },
    /// The value has a zero byte, which an environment cannot hold.
    #[error("the value of {key} has a zero byte, which an environment cannot hold")]
    ZeroByte {
        /// The key.
        key: ConfigKey,
    },
    /// The format has no name for the key.
    #[error("the key {key} {reason}")]
    InvalidName {
        /// The key.
        key: ConfigKey,
        /// The rest of the sentence.
        reason: &'static str,
    },
    /// The readers of the format would not get the value back.
    #[error("the value of {key} {reason}")]
    InvalidValue {
        /// The key.
        key: ConfigKey,
        /// The rest of the sentence.
        reason: &'static str,
    },
}

impl RenderError {
    /// The key that is left out.
    pub fn key(&self) -> &ConfigKey {
        match self {
            Self::SameName { second: key, .. }
            | Self::ReservedName { key, .. }
            | Self::ZeroByte { key }
            | Self::InvalidName { key, .. }
            | Self::InvalidValue { key, .. } => key,
        }
    }

    /// The answer to a read of the whole view: 406, with the key in `field`.
    pub fn problem(&self) -> Problem {
        let detail = format!("{self}; add partial=true to get the other keys");
        Problem::new(ProblemType::NotAcceptable, detail)
            .field(self.key().to_string())
            .limit("application/json, application/yaml, text/x-java-properties")
    }
}

/// What a format made of some entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenderOutput<T> {
    /// Every entry that it can render.
    pub output: T,
    /// The others.
    pub omitted: Vec<RenderError>,
}

impl<T> RenderOutput<T> {
    /// The output, unless an entry is missing from it.
    pub fn complete(self) -> Result<T, RenderError> {
        self.omitted.into_iter().next().map_or(Ok(self.output), Err)
    }
}

/// The formats that cannot render every key and value. JSON, YAML and properties can.
///
/// A name has all the ASCII letters and digits of its key, in order, and no others; and where the key begins with a letter, it
/// begins as the key does up to the first other character. The search for collisions relies on both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layout {
    /// One file per key, in a `ConfigMap`.
    Files,
    /// One variable per key.
    Dotenv(Dialect),
}

impl Layout {
    /// The name of the file or variable of `key`.
    pub fn name(self, key: &ConfigKey) -> Result<String, RenderError> {
        match self {
            Self::Files => files::name(key),
            Self::Dotenv(dialect) => dialect.name(key),
        }
    }

    /// Checks that `value` can be written.
    pub fn check_value(self, key: &ConfigKey, value: &ConfigValue) -> Result<(), RenderError> {
        match self {
            Self::Files => Ok(()),
            Self::Dotenv(dialect) => dialect
                .render_line(&dotenv::name_of(key.as_str()), (key, value))
                .map(drop),
        }
    }

    /// Gives each entry its name, in the order given. Of keys that collide, the first gets it.
    fn assign_names<'e>(
        self,
        entries: impl IntoIterator<Item = Entry<'e>>,
    ) -> Vec<Result<(String, Entry<'e>), RenderError>> {
        let mut owners = BTreeMap::<String, &'e ConfigKey>::new();
        let mut named = Vec::new();
        for entry in entries {
            named.push(self.name(entry.0).and_then(|name| {
                let owner = *owners.entry(name.clone()).or_insert(entry.0);
                if owner == entry.0 {
                    return Ok((name, entry));
                }
                let (first, second) = (owner.clone(), entry.0.clone());
                Err(RenderError::SameName { first, second, name })
            }));
        }
        named
    }
}

/// The value in a flat format: text and references as they are, bytes and what is sealed in base64, everything else as
/// compact JSON.
pub fn to_flat_text(value: &ConfigValue) -> String {
    value.json_string().map_or_else(|| value.to_json_text(), Into::into)
}

/// `key` with .NET's `:` as `__`, and each `[index]` of Spring as a segment after `separator`.
fn normalize_separators(key: &str, separator: char) -> String {
    let (mut name, mut rest) = (String::new(), key);
    while let Some((before, after)) = rest.split_once('[')
        && let Some((index, after)) = after.split_once(']')
    {
        name.push_str(before);
        name.push(separator);
        name.push_str(index);
        if after.starts_with(|next: char| next.is_ascii_alphanumeric()) {
            name.push(separator);
        }
        rest = after;
    }
    (name + rest).replace(':', "__")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn name_keeps_alphanumerics_and_prefix_of_key(key in r"[ab1_.:$ é\[\]-]{1,8}") {
            let Ok(key) = ConfigKey::parse(&key) else { return Ok(()) };
            let letters = |text: &str| text.replace(|it: char| !it.is_ascii_alphanumeric(), "");
            let start = |text: &str| {
                let start = text.split(|it: char| !it.is_ascii_alphanumeric()).next();
                start.filter(|start| start.starts_with(char::is_alphabetic)).map(str::to_owned)
            };
            for name in [Layout::Files, Layout::Dotenv(Dialect::Sh)].iter().flat_map(|layout| layout.name(&key)) {
                prop_assert_eq!((letters(&name), start(&name)), (letters(key.as_str()), start(key.as_str())));
            }
        }
    }
}
