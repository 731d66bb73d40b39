//! Writes keys and values without their metadata: as dotenv, Java properties, one JSON object, or one file per key.

pub mod dotenv;
pub mod files;
pub mod object;
pub mod properties;
#[cfg(test)]
mod readers;

use std::collections::BTreeMap;

use confman_api::problem::{Problem, ProblemType};
use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::value::ConfigValue;

use self::dotenv::Dialect;

pub type Entry<'e> = (&'e ConfigKey, &'e ConfigValue);

/// Why a format cannot render a key. No message contains any part of the value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    #[error("the keys {first} and {second} would both be named {name}")]
    SameName {
        /// The key that gets the name.
        first: ConfigKey,
        /// The key that is left out.
        second: ConfigKey,
        name: String,
    },
    /// The name is a variable that shells reserve.
    #[error("the key {key} would be named {name}, which a shell keeps for itself")]
    ReservedName { key: ConfigKey, name: String },
    /// The value has a zero byte, which an environment cannot hold.
    #[error("the value of {key} has a zero byte, which an environment cannot hold")]
    ZeroByte { key: ConfigKey },
    /// The key cannot be turned into a valid name in this format.
    #[error("the key {key} {reason}")]
    InvalidName {
        key: ConfigKey,
        /// Completes the error message after the key.
        reason: &'static str,
    },
    /// Parsers of the format would read back a different value.
    #[error("the value of {key} {reason}")]
    InvalidValue {
        key: ConfigKey,
        /// Completes the error message after the key.
        reason: &'static str,
    },
}

impl RenderError {
    /// Returns the key that cannot be rendered.
    pub fn key(&self) -> &ConfigKey {
        match self {
            Self::SameName { second: key, .. }
            | Self::ReservedName { key, .. }
            | Self::ZeroByte { key }
            | Self::InvalidName { key, .. }
            | Self::InvalidValue { key, .. } => key,
        }
    }

    /// Converts the error to the response for a read of the whole view: 406, with the key in `field`.
    pub fn to_problem(&self) -> Problem {
        let detail = format!("{self}; add partial=true to get the other keys");
        Problem::new(ProblemType::NotAcceptable, detail)
            .field(self.key().to_string())
            .limit("application/json, application/yaml, text/x-java-properties")
    }
}

/// The output of a format, and the entries that it could not render.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenderOutput<T> {
    pub output: T,
    pub omitted: Vec<RenderError>,
}

impl<T> RenderOutput<T> {
    /// Returns the output, or the first error if any entry was omitted.
    pub fn into_complete(self) -> Result<T, RenderError> {
        self.omitted.into_iter().next().map_or(Ok(self.output), Err)
    }
}

/// The output formats that cannot render every key and value; JSON, YAML and properties can.
///
/// The search for name collisions relies on two invariants of the names that these formats give to keys:
///
/// - A name has exactly the ASCII letters and digits of its key, in order.
/// - If a key begins with a letter, its name starts with the same leading run of letters and digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layout {
    /// One file per key, in a `ConfigMap`.
    Files,
    /// One variable per key.
    Dotenv(Dialect),
}

impl Layout {
    /// Returns the file or variable name of `key`.
    pub fn name_for_key(self, key: &ConfigKey) -> Result<String, RenderError> {
        match self {
            Self::Files => files::file_name(key),
            Self::Dotenv(dialect) => dialect.checked_variable_name(key),
        }
    }

    pub fn check_value(self, key: &ConfigKey, value: &ConfigValue) -> Result<(), RenderError> {
        match self {
            Self::Files => Ok(()),
            Self::Dotenv(dialect) => dialect
                .render_line(&dotenv::variable_name(key.as_str()), (key, value))
                .map(drop),
        }
    }

    /// Assigns each entry its name, in the order given. If keys collide, the first gets the name.
    fn assign_names<'e>(
        self,
        entries: impl IntoIterator<Item = Entry<'e>>,
    ) -> Vec<Result<(String, Entry<'e>), RenderError>> {
        let mut owners = BTreeMap::<String, &'e ConfigKey>::new();
        let mut named = Vec::new();
        for entry in entries {
            named.push(self.name_for_key(entry.0).and_then(|name| {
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

/// Renders a value for a flat format: text and secret references verbatim, binary and encrypted values in base64, and
/// everything else as compact JSON.
pub fn to_flat_text(value: &ConfigValue) -> String {
    value.json_string().map_or_else(|| value.to_json_text(), Into::into)
}

/// Replaces .NET's `:` and the folder separator in `key` by `__`, and turns each Spring `[index]` into a segment after
/// `separator`.
fn normalize_separators(key: &str, separator: char) -> String {
    if key.is_ascii() && !key.contains(['[', ':']) {
        return key.to_owned();
    }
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
    (name + rest).replace(':', "__").replace(FOLDER_SEPARATOR, "__")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn folder_separator_is_written_as_two_underscores() {
        let key = ConfigKey::parse("db¦url").expect("a key");
        for layout in [Layout::Files, Layout::Dotenv(Dialect::Sh)] {
            assert_eq!(layout.name_for_key(&key).expect("a name"), "db__url");
        }
    }

    proptest! {
        #[test]
        fn name_keeps_alphanumerics_and_prefix_of_key(key in r"[ab1_.:$ é\[\]-]{1,8}") {
            let Ok(key) = ConfigKey::parse(&key) else { return Ok(()) };
            let letters = |text: &str| text.replace(|it: char| !it.is_ascii_alphanumeric(), "");
            let start = |text: &str| {
                let start = text.split(|it: char| !it.is_ascii_alphanumeric()).next();
                start.filter(|start| start.starts_with(char::is_alphabetic)).map(str::to_owned)
            };
            for name in [Layout::Files, Layout::Dotenv(Dialect::Sh)].iter().flat_map(|layout| layout.name_for_key(&key)) {
                prop_assert_eq!((letters(&name), start(&name)), (letters(key.as_str()), start(key.as_str())));
            }
        }
    }
}
