//! Converts a parsed tree to a JSON value, and remembers the line of each part.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json};

use crate::syntax::ParseError;
use crate::tree::{Node, Number, NumberSpelling, VALUE_BYTES, Value};

/// One document of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    value: Json,
    lines: Lines,
}

/// The lines of a value and its parts. A map from pointers would repeat a long name for each value beneath it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Lines {
    line: usize,
    items: Vec<Lines>,
    members: BTreeMap<String, Lines>,
}

impl Lines {
    fn child(&self, token: &str) -> Option<&Self> {
        if self.items.is_empty() {
            self.members.get(&token.replace("~1", "/").replace("~0", "~"))
        } else {
            self.items.get(token.parse::<usize>().ok()?)
        }
    }
}

impl Document {
    pub fn value(&self) -> &Json {
        &self.value
    }

    /// Returns the line in the file, starting at 1, of the value at a JSON pointer or else of its nearest ancestor.
    ///
    /// A member is on the line of its name. The parts of a YAML alias are on the lines of its anchor.
    pub fn line(&self, pointer: &str) -> usize {
        let mut lines = &self.lines;
        for token in pointer.split('/').skip(1) {
            let Some(child) = lines.child(token) else { break };
            lines = child;
        }
        lines.line
    }

    /// Converts `tree`, whose depth the reader has limited. If names `may_repeat`, the last value counts.
    pub(super) fn from_tree(tree: Node, may_repeat: bool, built_bytes: &mut usize) -> Result<Self, ParseError> {
        *built_bytes += VALUE_BYTES;
        let mut lines = Lines {
            line: tree.line,
            ..Lines::default()
        };
        let value = match tree.value {
            // No reader of text yields bytes.
            Value::Null | Value::Bytes(_) => Json::Null,
            Value::Bool(value) => Json::Bool(value),
            Value::Number(number) => number_to_json(*number),
            Value::Text(text) | Value::YamlBool(text, _) | Value::Styled(text, _) | Value::Date(text) => {
                Json::String(text)
            }
            Value::List(nodes) => {
                let mut items = Vec::new();
                for node in nodes {
                    let item = Self::from_tree(node, may_repeat, built_bytes)?;
                    lines.items.push(item.lines);
                    items.push(item.value);
                }
                Json::Array(items)
            }
            Value::Map(nodes) => {
                let mut members = Map::new();
                for (name, node) in nodes {
                    if !may_repeat && let Some(earlier) = lines.members.get(&name) {
                        let message = format!("line {} has this key too; remove one of them", earlier.line);
                        return Err(ParseError::new(node.line, message));
                    }
                    let member = Self::from_tree(node, may_repeat, built_bytes)?;
                    lines.members.insert(name.clone(), member.lines);
                    members.insert(name, member.value);
                }
                Json::Object(members)
            }
        };
        Ok(Self { value, lines })
    }
}

/// Rounds a long number, so that `maximum` still applies. Infinity, NaN and numbers beyond a double become text.
fn number_to_json(number: Number) -> Json {
    match number.json.as_deref().map(str::parse::<serde_json::Number>) {
        Some(Ok(value)) if number.spelling != NumberSpelling::Text => Json::Number(value),
        Some(_) | None => Json::String(number.source_text),
    }
}
