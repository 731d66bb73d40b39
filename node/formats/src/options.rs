//! How a file is read. Each option is a flag of the plugin and a query parameter of the node, under the same name.

use std::num::NonZeroUsize;
use std::str::FromStr;

use confman_core::ids::ConfigKey;
use strum::{EnumString, VariantNames};

use crate::format::Format;

/// The options of an import. One that is not given leaves its question open, and a message asks it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The format; by default that of the file name.
    pub format: Option<Format>,
    /// Label of the encoding, for a file without a byte-order mark.
    pub charset: Option<String>,
    /// The documents to read, from 1; later ones override earlier ones.
    pub documents: Vec<NonZeroUsize>,
    /// Makes the whole file the value of this key.
    pub key: Option<ConfigKey>,
    /// Joins nested names, and Consul folders, with this separator.
    pub flatten: Option<String>,
    /// What flattening does with arrays.
    pub arrays: Arrays,
    /// The Consul folder to read; by default the one that holds all keys.
    pub prefix: Option<String>,
    /// Which value of a repeated name counts.
    pub duplicates: Option<Duplicates>,
    /// What `1.10` is.
    pub numbers: Option<Numbers>,
    /// What `yes` and `off` are in YAML.
    pub booleans: Option<Booleans>,
    /// Whether quotes and trailing comments are part of an INI, dotenv or properties value.
    pub quotes: Option<Quotes>,
    /// What happens to values that look like credentials.
    pub credentials: Option<Credentials>,
}

/// What flattening does with arrays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Arrays {
    /// An array is one value.
    #[default]
    Keep,
    /// `routes[0].id`, as in Spring.
    Brackets,
    /// `Routes:0:Id`, as in .NET.
    Index,
}

/// Which value of a repeated name counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Duplicates {
    /// The first.
    First,
    /// The last.
    Last,
}

/// What a number is whose spelling would change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Numbers {
    /// Text, as written.
    Text,
    /// The number, unless it would be rounded.
    Number,
}

/// What `yes`, `no`, `on` and `off` are in YAML.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Booleans {
    /// Text, as in YAML 1.2.
    Text,
    /// Booleans, as in YAML 1.1.
    Boolean,
}

/// Whether quotes and trailing comments are part of an INI, dotenv or properties value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Quotes {
    /// They are, as in Python's INI and in Docker.
    Keep,
    /// They are not, as in PHP's INI and in dotenv libraries.
    Strip,
}

/// What happens to values that look like credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Credentials {
    /// They are imported.
    Allow,
    /// Their keys are left out.
    Skip,
}

impl Options {
    /// Sets the option `name`, or says what its value must be.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        match name {
            "format" => self.format = Some(parse_choice(value)?),
            "charset" => self.charset = Some(value.to_owned()),
            "document" => {
                let numbers = value.split(',').map(str::parse).collect::<Result<_, _>>();
                self.documents = numbers.map_err(|_| "must be numbers from 1, separated by commas")?;
            }
            "key" => self.key = Some(ConfigKey::parse(value).map_err(|error| error.to_string())?),
            "flatten" => self.flatten = Some(separator(value)?),
            "arrays" => self.arrays = parse_choice(value)?,
            "prefix" => self.prefix = Some(value.to_owned()),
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
    let wrong = |_| format!("must be one of {}", T::VARIANTS.join(", "));
    value.parse().map_err(wrong)
}

/// Checks a separator for flattening.
pub fn separator(text: &str) -> Result<String, String> {
    if !(1..=8).contains(&text.len()) || text.contains('/') {
        return Err("must have 1 to 8 bytes and no /; try . or : or __".to_owned());
    }
    Ok(text.to_owned())
}
