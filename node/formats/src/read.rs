//! One reader for each format, from text to documents.

pub(crate) mod config_map;
pub(crate) mod consul;
pub(crate) mod dotenv;
pub(crate) mod ini;
pub(crate) mod json;
pub(crate) mod properties;
pub(crate) mod toml;
pub(crate) mod yaml;
