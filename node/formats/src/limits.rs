//! What an import reads at most. `docs/reference/limits.md` lists these.

use confman_core::publish_request::RequestSpec;
use confman_core::value::ConfigValue;

/// Largest file, in bytes.
pub const FILE_BYTES: usize = 2 * 1024 * 1024;
/// Deepest nesting of a file.
pub const DEPTH: usize = ConfigValue::MAX_DEPTH;
/// Most values in a file, nested ones included.
pub const VALUES: usize = 200_000;
/// Most `[`, `{` and `.` outside the strings and comments of a TOML file. Each may start a table, which takes a kilobyte.
pub const TOML_TABLES: usize = 25_000;
/// Most tokens of a TOML file, white space included.
pub const TOML_TOKENS: usize = 500_000;
/// Most bytes that YAML anchors and aliases copy; each value counts 32 besides its text.
pub const ALIAS_BYTES: usize = 4 * 1024 * 1024;
/// Most keys of an import, which is one change set.
pub const KEYS: usize = RequestSpec::MAX_KEYS;
/// Most documents that are merged.
pub const DOCUMENTS: usize = 32;
/// Most messages of each severity; the others are counted.
pub const MESSAGES: usize = 50;
