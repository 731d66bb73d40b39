//! Size limits of an import. `docs/reference/limits.md` lists them.

use confman_core::publish_request::RequestSpec;
use confman_core::value::ConfigValue;

/// Maximum file size in bytes.
pub const FILE_BYTES: usize = 2 * 1024 * 1024;
/// Maximum nesting depth of a file.
pub const DEPTH: usize = ConfigValue::MAX_DEPTH;
/// Maximum number of values in a file, including nested ones.
pub const VALUES: usize = 200_000;
/// Maximum number of `[`, `{` and `.` outside a TOML file's strings and comments. Each may start a table, which takes a
/// kilobyte.
pub const TOML_TABLES: usize = 25_000;
/// Maximum number of tokens in a TOML file, including white space.
pub const TOML_TOKENS: usize = 500_000;
/// Maximum bytes that YAML anchors and aliases may copy; each value counts as 32 bytes plus its text.
pub const ALIAS_BYTES: usize = 4 * 1024 * 1024;
/// Maximum number of keys in an import, which must fit one change set.
pub const KEYS: usize = RequestSpec::MAX_KEYS;
/// Maximum number of documents to merge.
pub const DOCUMENTS: usize = 32;
/// Maximum number of messages of each severity; further ones are only counted.
pub const MESSAGES: usize = 50;
