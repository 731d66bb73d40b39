//! A configuration file, parsed into the keys of a change set.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::change_set::KeyChangeBody;

/// What a file holds.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ParsedView {
    /// The format that it was read in; absent if it could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "yaml")]
    pub format: Option<String>,
    /// The `changes` of a change set, by key. Empty if a message is an error.
    pub changes: Vec<KeyChangeBody>,
    /// Notes, warnings and errors, in this order.
    pub messages: Vec<ParseMessageView>,
}

/// Something that is wrong, ambiguous or lost in a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ParseMessageView {
    /// `note`, `warning` or `error`.
    #[schema(example = "warning")]
    pub severity: String,
    /// The line, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<usize>,
    /// The key or member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// What was found.
    pub text: String,
    /// Query parameters; each one settles it.
    pub options: Vec<ParseOptionView>,
}

/// A query parameter that settles a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ParseOptionView {
    /// Its name.
    #[schema(example = "numbers")]
    pub name: String,
    /// Its value; absent if the user has to choose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// What it does.
    pub description: String,
}
