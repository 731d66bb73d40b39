//! Response types of `POST /api/v1/parse`, which turns a configuration file into the changes of a change set.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::change_set::KeyChangeBody;

/// The result of parsing a configuration file.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ParsedView {
    /// The format that the file was parsed as; absent if it could not be parsed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "yaml")]
    pub format: Option<String>,
    /// The `changes` of a change set, sorted by key. Empty if any message is an error. With `namespace`, text takes
    /// the type of the live value or the schema, and items that are left over from a longer flattened list are deleted.
    pub changes: Vec<KeyChangeBody>,
    /// Diagnostics about the file: notes first, then warnings, then errors.
    pub messages: Vec<ParseMessageView>,
}

/// A message about content of the file that is invalid, ambiguous or would be lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ParseMessageView {
    /// Severity of the message: `note`, `warning` or `error`.
    #[schema(example = "warning")]
    pub severity: String,
    /// Line number, starting at 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<usize>,
    /// The key or nested member that the message is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Human-readable description.
    pub text: String,
    /// Suggested query parameters. Setting any one of them resolves the message.
    pub options: Vec<ParseOptionView>,
}

/// A query parameter that resolves a parse message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ParseOptionView {
    /// Name of the parameter.
    #[schema(example = "numbers")]
    pub name: String,
    /// The value to use; absent if the user has to choose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The effect of setting the parameter.
    pub description: String,
}
