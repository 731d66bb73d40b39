//! The supported file formats, and their detection from file names.

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Format {
    Dotenv,
    Properties,
    /// JSON, with comments and trailing commas.
    Json,
    /// YAML 1.2, with anchors and merge keys.
    Yaml,
    Toml,
    /// `name = value` lines in `[sections]`.
    Ini,
    /// The output of `consul kv export`.
    Consul,
    ConfigMap,
    /// Not parsed: the whole file is the value of one key.
    Raw,
}

/// Returns the last component of a Unix or Windows path.
pub(crate) fn base_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or(path)
}

impl Format {
    /// Detects the format from a file name. The extension may be in any case, and may be followed by another, as in
    /// `.env.local`, `APP.JSON` and `app.yml.dist`.
    pub fn from_file_name(path: &str) -> Option<Self> {
        let name = base_name(path);
        let ends = name.rmatch_indices('.').map(|(at, _)| at);
        let mut names = std::iter::once(name).chain(ends.map(|end| &name[..end]));
        let is_dotenv = ["env.", ".env-", ".env_"].iter().any(|start| name.starts_with(start));
        names
            .find_map(Self::from_extension)
            .or(is_dotenv.then_some(Self::Dotenv))
    }

    /// Returns `true` if the format has numbers and booleans. In the other formats every value is text.
    pub fn is_typed(self) -> bool {
        matches!(self, Self::Json | Self::Yaml | Self::Toml)
    }

    /// Returns `true` if the format can express nested names.
    pub(crate) fn supports_nesting(self) -> bool {
        self.is_typed() || self == Self::Ini
    }

    /// Detects the format from the last extension of `file_name`, ignoring case.
    pub(crate) fn from_extension(file_name: &str) -> Option<Self> {
        match file_name.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
            "env" => Some(Self::Dotenv),
            "properties" => Some(Self::Properties),
            "json" | "jsonc" => Some(Self::Json),
            "yaml" | "yml" => Some(Self::Yaml),
            "toml" => Some(Self::Toml),
            "ini" | "cnf" => Some(Self::Ini),
            _ => None,
        }
    }
}
