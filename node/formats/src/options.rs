//! The options of an import. Each is both a flag of the plugin and a query parameter of the node, under the same name.

use confman_core::setting_name::FOLDER_SEPARATOR;
use std::num::NonZeroUsize;
use std::str::FromStr;

use confman_core::ids::ConfigKey;
use strum::{EnumString, VariantNames};

use crate::format::Format;

/// The options of an import. If an unset option matters for a file, a message suggests setting it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// Overrides the format that the file name implies.
    pub format: Option<Format>,
    /// Name of the character encoding, for a file without a byte-order mark.
    pub charset: Option<String>,
    /// Which documents of a multi-document file (YAML or properties) to import, by position starting at 1. They are
    /// merged in the given order, so later ones override earlier ones.
    pub documents: Vec<NonZeroUsize>,
    /// Makes the whole file the value of this key.
    pub key: Option<ConfigKey>,
    /// Joins nested names, and Consul folders, with this separator.
    pub flatten: Option<String>,
    pub arrays: ArrayStyle,
    /// The Consul folder to read; by default the one that holds all keys. For Azure, the start to remove from names.
    pub prefix: Option<String>,
    /// The label to read from an Azure export; empty or `\0` for the keys without one.
    pub label: Option<String>,
    /// Which value to keep when a name is repeated.
    pub duplicates: Option<DuplicatePolicy>,
    /// How to read ambiguous numbers such as `1.10`.
    pub numbers: Option<NumberMode>,
    /// How to read `yes`, `no`, `on` and `off` in YAML.
    pub booleans: Option<BooleanMode>,
    /// Whether quotes and trailing comments are part of an INI, dotenv or properties value.
    pub quotes: Option<QuoteMode>,
    /// Whether to import or skip values that look like credentials.
    pub credentials: Option<CredentialPolicy>,
}

/// How arrays are named when nested values are flattened into keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum ArrayStyle {
    /// Keep each array as one value.
    #[default]
    Keep,
    /// One key per item, with the index in brackets: `routes[0].id`, as in Spring.
    Brackets,
    /// One key per item, with the index as a segment: `Routes:0:Id`, as in .NET.
    Index,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum DuplicatePolicy {
    First,
    Last,
}

/// How to read a number whose canonical form differs from its spelling, such as `1.10`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum NumberMode {
    /// As text, exactly as written.
    Text,
    /// As a number, unless that would round it.
    Number,
    /// Like `Number`, but an integer with a leading zero is octal, as in YAML 1.1.
    Octal,
}

/// How to read `yes`, `no`, `on` and `off` in YAML.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum BooleanMode {
    /// As text, as in YAML 1.2.
    Text,
    /// As booleans, as in YAML 1.1.
    Boolean,
}

/// Whether quotes and trailing comments are part of an INI, dotenv or properties value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum QuoteMode {
    /// Keep them in the value, as Python's INI parser and Docker do.
    Keep,
    /// Remove them, as PHP's INI parser and dotenv libraries do.
    Strip,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum CredentialPolicy {
    Allow,
    Skip,
}

impl Options {
    /// Sets the option `name` from its text form. The error says what the value must be.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        match name {
            "format" => self.format = Some(parse_choice(value)?),
            "charset" => self.charset = Some(value.to_owned()),
            "document" => {
                let numbers = value.split(',').map(str::parse).collect::<Result<_, _>>();
                self.documents = numbers.map_err(|_| "must be numbers from 1, separated by commas")?;
            }
            "key" => self.key = Some(ConfigKey::parse_typed(value).map_err(|error| error.to_string())?),
            "flatten" => self.flatten = Some(parse_separator(value)?),
            "arrays" => self.arrays = parse_choice(value)?,
            "prefix" => self.prefix = Some(value.to_owned()),
            "label" => self.label = Some(value.to_owned()),
            "duplicates" => self.duplicates = Some(parse_choice(value)?),
            "numbers" => self.numbers = Some(parse_choice(value)?),
            "booleans" => self.booleans = Some(parse_choice(value)?),
            "quotes" => self.quotes = Some(parse_choice(value)?),
            "credentials" => self.credentials = Some(parse_choice(value)?),
            _ => return Err("is not an option".to_owned()),
        }
        Ok(())
    }
}

fn parse_choice<T: FromStr + VariantNames>(value: &str) -> Result<T, String> {
    let to_error = |_| format!("must be one of {}", T::VARIANTS.join(", "));
    value.parse().map_err(to_error)
}

/// Validates the separator of the `flatten` option, and turns `/` into [`FOLDER_SEPARATOR`]. The error says what the
/// value must be.
pub fn parse_separator(text: &str) -> Result<String, String> {
    if text == "/" {
        return Ok(FOLDER_SEPARATOR.to_owned());
    }
    if !(1..=8).contains(&text.len()) || text.contains('/') {
        return Err("must be / alone, or have 1 to 8 bytes and no /; try . or : or __".to_owned());
    }
    Ok(text.to_owned())
}
