//! Reads JSON, allowing comments and trailing commas.

use jsonc_parser::ast;
use jsonc_parser::common::Ranged as _;

use crate::lines::LineIndex;
use crate::syntax::{self, ParseError};
use crate::tree::{Node, NumberSpelling, ParseBudget, Value};

/// Parses JSON text into a tree. Returns `None` if `text` is empty or has only comments.
pub(crate) fn read(text: &str) -> Result<Option<Node>, ParseError> {
    let to_tree = |value| build_node(value, 0, &LineIndex::new(text), &mut ParseBudget::default());
    syntax::parse_json(text)?.map(to_tree).transpose()
}

fn build_node(
    value: ast::Value<'_>,
    depth: usize,
    lines: &LineIndex,
    budget: &mut ParseBudget,
) -> Result<Node, ParseError> {
    let line = lines.line_at(value.start());
    budget.count_value(line, depth)?;
    let value = match value {
        ast::Value::NullKeyword(_) => Value::Null,
        ast::Value::BooleanLit(boolean) => Value::Bool(boolean.value),
        ast::Value::NumberLit(number) => {
            let digits = number.value.trim_start_matches('-').as_bytes();
            if matches!(digits, [b'0', b'0'..=b'9', ..]) {
                return Err(ParseError::new(line, "a number has a leading zero; quote it"));
            }
            Value::from_number(number.value, Some(number.value.to_owned()), NumberSpelling::Number)
        }
        ast::Value::StringLit(text) => Value::Text(text.value.into_owned()),
        ast::Value::Array(array) => {
            let items = array.elements.into_iter();
            let items = items.map(|item| build_node(item, depth + 1, lines, budget));
            Value::List(items.collect::<Result<_, _>>()?)
        }
        ast::Value::Object(object) => {
            let members = object.properties.into_iter().map(|member| {
                let line = lines.line_at(member.range.start);
                let node = build_node(member.value, depth + 1, lines, budget)?;
                Ok((member.name.into_string(), Node::new(line, node.value)))
            });
            Value::Map(members.collect::<Result<_, _>>()?)
        }
    };
    Ok(Node::new(line, value))
}
