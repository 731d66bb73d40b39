//! Options of a read: its consistency level and the representation of the response.

use std::fmt::{Display, Formatter};

use strum::VariantArray;

/// The consistency level of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// Reads whatever the responding node has applied. The response reports the age of that state.
    #[default]
    Stale,
    /// Sees every write acknowledged before the read began (Raft dissertation, section 6.4: read index).
    Linearizable,
    /// Sees at least this log index, which lets a client read its own writes.
    AtLeast(u64),
}

impl Consistency {
    /// Parses `stale`, `linearizable` or `index=N`.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "stale" => Some(Self::Stale),
            "linearizable" => Some(Self::Linearizable),
            _ => text.strip_prefix("index=")?.parse().ok().map(Self::AtLeast),
        }
    }
}

impl Display for Consistency {
    /// Writes the form that [`Consistency::parse`] accepts.
    fn fmt(&self, formatter: &mut Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Stale => formatter.write_str("stale"),
            Self::Linearizable => formatter.write_str("linearizable"),
            Self::AtLeast(index) => write!(formatter, "index={index}"),
        }
    }
}

/// A representation of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub enum Representation {
    /// The value and its metadata as JSON.
    Json,
    /// The value and its metadata as YAML.
    Yaml,
    /// Only the value, as raw text.
    Text,
    /// Only the value, as raw bytes.
    Octets,
}

impl Representation {
    /// All representations, most preferred first.
    pub const ALL: [Self; 4] = *Self::VARIANTS.as_array().expect("one per variant");

    /// Returns the media type for `Accept` and `Content-Type`.
    pub const fn media_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::Yaml => "application/yaml",
            Self::Text => "text/plain; charset=utf-8",
            Self::Octets => "application/octet-stream",
        }
    }
}

/// A representation of a namespace's effective view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub enum ViewRepresentation {
    /// The values and their origins as JSON.
    Json,
    /// The values and their origins as YAML.
    Yaml,
    /// An environment file: names and values only.
    Dotenv,
    /// Java properties: names and values only, escaped to ASCII.
    Properties,
}

impl ViewRepresentation {
    /// All representations, most preferred first.
    pub const ALL: [Self; 4] = *Self::VARIANTS.as_array().expect("one per variant");

    /// Returns the media type for `Accept` and `Content-Type`.
    pub const fn media_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::Yaml => "application/yaml",
            Self::Dotenv => "text/x-dotenv; charset=utf-8",
            Self::Properties => "text/x-java-properties; charset=iso-8859-1",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consistency_parses_only_three_valid_forms() {
        for (text, consistency) in [
            ("stale", Consistency::Stale),
            ("linearizable", Consistency::Linearizable),
            ("index=42", Consistency::AtLeast(42)),
        ] {
            assert_eq!(Consistency::parse(text), Some(consistency));
            assert_eq!(consistency.to_string(), text);
        }
        for bad in [
            "",
            "STALE",
            "index=",
            "index=-1",
            "index=1x",
            "42",
            "index=99999999999999999999",
        ] {
            assert_eq!(Consistency::parse(bad), None, "{bad:?}");
        }
    }
}
