//! Size limits of an import. `docs/reference/limits.md` lists them.

pub use crate::compat::limits::*;
use confman_core::publish_request::RequestSpec;
use confman_core::value::ConfigValue;

pub const MAX_FILE_BYTES: usize = 2 * 1024 * 1024;
pub const MAX_DEPTH: usize = ConfigValue::MAX_DEPTH;
/// Per file, including nested values.
pub const MAX_VALUES: usize = 200_000;
/// Maximum number of `[`, `{` and `.` outside a TOML file's strings and comments. Each may start a table, which takes a
/// kilobyte.
pub const MAX_TOML_TABLES: usize = 25_000;
/// Includes white space.
pub const MAX_TOML_TOKENS: usize = 500_000;
/// Maximum bytes that YAML anchors and aliases may copy; each value counts as 32 bytes plus its text.
pub const MAX_ALIAS_BYTES: usize = 4 * 1024 * 1024;
/// An import must fit one change set.
pub const MAX_KEYS: usize = RequestSpec::MAX_KEYS;
/// Maximum number of documents to merge.
pub const MAX_DOCUMENTS: usize = 32;
/// Per severity; further messages are only counted.
pub const MAX_MESSAGES: usize = 50;
