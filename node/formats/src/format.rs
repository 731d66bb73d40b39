//! File formats, and which one a file name stands for.

use serde::{Deserialize, Serialize};

/// A format of configuration files.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display, strum::EnumString, strum::VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Format {
    /// `NAME=value` lines.
    Dotenv,
    /// Java properties.
    Properties,
    /// JSON, with comments and trailing commas.
    Json,
    /// YAML 1.2, with anchors and merge keys.
    Yaml,
    /// TOML.
    Toml,
    /// `name = value` lines in `[sections]`.
    Ini,
    /// The output of `consul kv export`.
    Consul,
    /// Not parsed: the whole file is the value of one key.
    Raw,
}

impl Format {
    /// The format that the last extension of `file_name` stands for, in any case.
    pub(crate) fn of_extension(file_name: &str) -> Option<Self> {
        match file_name.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
            "env" => Some(Self::Dotenv),
            "properties" => Some(Self::Properties),
            "json" | "jsonc" => Some(Self::Json),
            "yaml" | "yml" => Some(Self::Yaml),
            "toml" => Some(Self::Toml),
            "ini" => Some(Self::Ini),
            _ => None,
        }
    }
}
