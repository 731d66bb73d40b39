//! Size limits of an import. `docs/reference/limits.md` lists them.

use confman_core::publish_request::RequestSpec;
use confman_core::value::ConfigValue;

pub const MAX_FILE_BYTES: usize = 2 * 1024 * 1024;
pub const MAX_DEPTH: usize = ConfigValue::MAX_DEPTH;
/// Maximum number of values in one file, including nested values.
pub const MAX_VALUES: usize = 200_000;
/// Maximum number of `[`, `{` and `.` outside a TOML file's strings and comments. Each may start a table, which takes a
/// kilobyte of memory.
pub(crate) const MAX_TOML_TABLES: usize = 25_000;
/// Maximum number of lexer tokens in a TOML file, including white space tokens.
pub(crate) const MAX_TOML_TOKENS: usize = 500_000;
/// Maximum bytes that YAML anchors and aliases may copy; each value counts as 32 bytes plus its text.
pub const MAX_ALIAS_BYTES: usize = 4 * 1024 * 1024;
/// Maximum number of attributes of one XML element.
pub(crate) const MAX_XML_ATTRIBUTES: usize = 256;
/// Maximum number of imported keys: as many as fit in one change set.
pub const MAX_KEYS: usize = RequestSpec::MAX_KEYS;
/// Maximum number of documents to merge.
pub(crate) const MAX_DOCUMENTS: usize = 32;
/// Maximum number of messages reported per severity. Further messages are only counted.
pub(crate) const MAX_MESSAGES: usize = 50;
