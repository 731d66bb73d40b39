//! Reads TOML into a `Node` tree, keeping member order and the spelling of numbers.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::lines::LineIndex;
use crate::syntax::{self, ParseError};
use crate::tree::{Node, NumberSpelling, ParseBudget, Value};

pub(crate) fn read(text: &str) -> Result<Node, ParseError> {
    let mut reader = Reader {
        text,
        lines: LineIndex::new(text),
        budget: ParseBudget::default(),
    };
    Ok(Node::new(1, reader.read_table(&syntax::parse_toml(text)?, 1)?))
}

struct Reader<'t> {
    text: &'t str,
    lines: LineIndex,
    budget: ParseBudget,
}

impl Reader<'_> {
    fn read_table(&mut self, table: &DeTable<'_>, depth: usize) -> Result<Value, ParseError> {
        let mut members: Vec<_> = table.iter().collect();
        members.sort_by_key(|(name, _)| name.span().start);
        let members = members.into_iter().map(|(name, value)| {
            let node = self.read_node(self.lines.line_at(name.span().start), value, depth)?;
            Ok((name.get_ref().to_string(), node))
        });
        members.collect::<Result<_, _>>().map(Value::Map)
    }

    fn read_node(&mut self, line: usize, value: &Spanned<DeValue<'_>>, depth: usize) -> Result<Node, ParseError> {
        self.budget.count_value(line, depth)?;
        let written = self.text.get(value.span()).unwrap_or_default();
        let value = match value.get_ref() {
            DeValue::String(text) => Value::Text(text.to_string()),
            DeValue::Boolean(value) => Value::Bool(*value),
            DeValue::Datetime(_) => Value::Date(written.to_owned()),
            DeValue::Integer(integer) => {
                let number = i128::from_str_radix(integer.as_str(), integer.radix());
                Value::from_number(
                    written,
                    number.ok().map(|it| it.to_string()),
                    NumberSpelling::Irrelevant,
                )
            }
            DeValue::Float(float) => {
                let digits = float.as_str().trim_start_matches('+');
                let is_finite = !digits.ends_with("inf") && !digits.ends_with("nan");
                Value::from_number(written, is_finite.then(|| digits.to_owned()), NumberSpelling::Number)
            }
            DeValue::Array(items) => {
                let items = items.iter();
                let items = items.map(|item| self.read_node(self.lines.line_at(item.span().start), item, depth + 1));
                Value::List(items.collect::<Result<_, _>>()?)
            }
            DeValue::Table(table) => self.read_table(table, depth + 1)?,
        };
        let node = Node::new(line, value);
        if !matches!(node.value, Value::Text(_)) {
            return Ok(node);
        }
        // A line break right after the opening quotes is not part of the text.
        Ok(match written.split_once('\n') {
            Some(("'''" | r#"""""#, rest)) => node.written_at(line + 1, rest),
            Some(_) | None => node.written_at(line, written),
        })
    }
}
