//! One reader per format. Each turns text, or an already parsed document, into the common `Node` tree.

pub(crate) mod azure;
pub(crate) mod config_map;
pub(crate) mod consul;
pub(crate) mod dotenv;
pub(crate) mod ini;
pub(crate) mod json;
pub(crate) mod object_list;
pub(crate) mod properties;
pub(crate) mod toml;
pub(crate) mod vault_references;
pub(crate) mod yaml;
