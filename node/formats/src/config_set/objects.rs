//! Reads Kubernetes objects as `kubectl apply` does, and keeps the line of every field. kubectl follows YAML 1.1, where
//! `no` is false and `0755` is octal.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::json::pointer_token;
use granit_parser::ScalarKind;
use serde_json::{Map, Value as Json};

use super::document::{find_template_action, items, resolve_boolean_or_number, text_member};
use crate::read::{json, yaml};
use crate::syntax::{ParseError, SyntaxError};
use crate::tree::{Node, Value};

/// An object of a manifest, or an item of a `List`.
#[derive(Clone, Debug)]
pub struct Object {
    pub json: Json,
    /// The template that Helm names in a `# Source:` comment.
    pub template: Option<String>,
    positions: Positions,
}

/// Where each field is, by its JSON pointer.
type Positions = BTreeMap<String, Position>;

#[derive(Clone, Copy, Debug)]
struct Position {
    line: usize,
    /// The length of the field's `|` block, which is the only style that keeps the lines of a text as they are.
    block_lines: usize,
    retyped: Option<Retyped>,
}

/// An unquoted scalar that kubectl sends with another spelling.
#[derive(Clone, Copy, Debug)]
pub enum Retyped {
    /// A value such as `NO`.
    Boolean,
    /// A value such as `1.10` or `0755`.
    Number,
    /// A key such as `on`.
    Key,
}

impl Object {
    /// Returns whether the spec has a field by which Confman's objects are known despite a wrong `apiVersion`. Another
    /// project may use the same kind, but hardly with the same fields.
    pub fn has_confman_fields(&self) -> bool {
        let mut fields = ["namespaceRef", "clusterRef", "rootAdmins"].into_iter();
        fields.any(|field| self.json["spec"].get(field).is_some())
    }

    /// Lists the JSON pointers of the fields that kubectl does not send as they are written.
    pub fn retyped(&self) -> impl Iterator<Item = (&str, Retyped)> {
        self.positions
            .iter()
            .filter_map(|(pointer, position)| Some((pointer.as_str(), position.retyped?)))
    }

    /// Returns the line of the field at `pointer`, or of the nearest field around it. If that holds a `|` block,
    /// `inner_line` selects one of the block's lines.
    pub fn line(&self, mut pointer: &str, inner_line: Option<usize>) -> usize {
        loop {
            if let Some(position) = self.positions.get(pointer) {
                return position.line + inner_line.unwrap_or(0).min(position.block_lines);
            }
            let Some((parent, _)) = pointer.rsplit_once('/') else {
                return 1;
            };
            pointer = parent;
        }
    }
}

/// One document of a file. Each is parsed on its own, so that a broken one does not hide the others.
#[derive(Clone, Copy, Debug)]
pub struct Document<'t> {
    pub text: &'t str,
    pub lines_before: usize,
    pub is_json: bool,
}

/// Splits a sequence of JSON objects, or else YAML at its `---` lines.
pub fn split_documents(text: &str) -> Vec<Document<'_>> {
    let json_ends = json_ends(text);
    let is_json = json_ends.is_some();
    let mut documents = Vec::new();
    let mut start = 0;
    let mut lines_before = 0;
    for end in json_ends.unwrap_or_else(|| yaml_ends(text)) {
        let text = &text[start..end];
        documents.push(Document {
            text,
            lines_before,
            is_json,
        });
        lines_before += text.matches('\n').count();
        start = end;
    }
    documents
}

fn json_ends(text: &str) -> Option<Vec<usize>> {
    let mut stream = serde_json::Deserializer::from_str(text).into_iter::<serde::de::IgnoredAny>();
    let mut ends = Vec::new();
    while let Some(value) = stream.next() {
        value.ok()?;
        let end = stream.byte_offset();
        if !text[..end].ends_with('}') {
            return None;
        }
        ends.push(end);
    }
    Some(ends)
}

fn yaml_ends(text: &str) -> Vec<usize> {
    let separators = text.match_indices("\n---").map(|(offset, _)| offset + 1);
    let whole_words = separators.filter(|start| text[start + 3..].chars().next().is_none_or(char::is_whitespace));
    whole_words.chain([text.len()]).collect()
}

impl Document<'_> {
    /// Returns the document's object, or the items of its `List`. The error never quotes a value.
    pub fn objects(&self) -> Result<Vec<Object>, SyntaxError> {
        self.parse()
            .map_err(|error| SyntaxError::new(self.lines_before + error.line, error.message))
    }

    fn parse(&self) -> Result<Vec<Object>, SyntaxError> {
        let mut text = self.text.replace("\r\n", "\n");
        if !text.ends_with('\n') {
            // kubectl reads by lines, and so ends the last one.
            text.push('\n');
        }
        let stream = if self.is_json {
            yaml::Stream {
                documents: json::read(&text)?.into_iter().collect(),
                unquoted_keys: BTreeSet::new(),
            }
        } else {
            let stream = yaml::read_like_go(&text).map_err(|error| explain(&text, &error))?;
            super::kubectl_syntax::check(&text, &stream.unquoted_keys)?;
            stream
        };
        let converter = Converter {
            lines: text.lines().collect(),
            lines_before: self.lines_before,
            unquoted_keys: stream.unquoted_keys,
        };
        let template = text.lines().find_map(|line| line.strip_prefix("# Source: "));
        let mut pending: Vec<_> = stream.documents.iter().rev().collect();
        let mut objects = Vec::new();
        while let Some(node) = pending.pop() {
            let is_list = text_member(node, "kind").is_some_and(|kind| kind.ends_with("List"));
            if let Some(list) = node.member("items").filter(|_| is_list) {
                pending.extend(items(list).iter().rev());
                continue;
            }
            let mut positions = Positions::new();
            objects.push(Object {
                json: converter.convert(node, "", &mut positions)?,
                template: template.map(str::to_owned),
                positions,
            });
        }
        Ok(objects)
    }
}

fn explain(text: &str, error: &ParseError) -> SyntaxError {
    if let Some(line) = find_template_action(text, error.line) {
        return SyntaxError::new(
            line,
            "this looks like a Helm template; check the output of `helm template` instead",
        );
    }
    // Drop the end of the parser's message, which quotes a character of the file.
    let cause = error.message.split(": `").next().unwrap_or_default();
    SyntaxError::new(error.line, format!("invalid YAML: {cause}"))
}

struct Converter<'t> {
    lines: Vec<&'t str>,
    lines_before: usize,
    unquoted_keys: BTreeSet<(usize, String)>,
}

impl Converter<'_> {
    fn convert(&self, node: &Node, pointer: &str, positions: &mut Positions) -> Result<Json, SyntaxError> {
        let position = Position {
            line: self.lines_before + node.line,
            block_lines: self.block_lines(node),
            retyped: find_retyping(&node.value),
        };
        let error = |reason: &str| SyntaxError::new(node.line, reason);
        if positions.insert(pointer.to_owned(), position).is_some() {
            return Err(error("a mapping has this key twice; remove one"));
        }

        match &node.value {
            Value::Null | Value::Bytes(_) => Ok(Json::Null),
            Value::Bool(value) | Value::YamlBool(_, value) => Ok(Json::Bool(*value)),
            Value::Number(number) => resolve_plain(&number.source_text).map_err(error),
            Value::Styled(text, ScalarKind::Plain) => resolve_plain(text).map_err(error),
            Value::Text(text) | Value::Styled(text, _) | Value::Date(text) => Ok(text.as_str().into()),

            Value::List(items) => {
                let mut array = Vec::new();
                for (index, item) in items.iter().enumerate() {
                    array.push(self.convert(item, &format!("{pointer}/{index}"), positions)?);
                }
                Ok(Json::Array(array))
            }

            Value::Map(members) => {
                let mut object = Map::new();
                for (written, member) in members {
                    let name = self.resolve_key(written, member.line);
                    let pointer = format!("{pointer}{}", pointer_token(&name));
                    let value = self.convert(member, &pointer, positions)?;
                    if name != *written
                        && let Some(position) = positions.get_mut(&pointer)
                    {
                        position.retyped = Some(Retyped::Key);
                    }
                    object.insert(name, value);
                }
                Ok(Json::Object(object))
            }
        }
    }

    /// kubectl resolves an unquoted key like a value, and then prints it: `on` becomes `true`.
    fn resolve_key(&self, name: &str, line: usize) -> String {
        match resolve_plain(name) {
            Ok(value) if !value.is_string() && self.unquoted_keys.contains(&(line, name.to_owned())) => {
                value.to_string()
            }
            Ok(_) | Err(_) => name.to_owned(),
        }
    }

    fn block_lines(&self, node: &Node) -> usize {
        // This bounds the work for each field of a document that is all on one line.
        const MAX_HEADER_BYTES: usize = 1024;
        let Value::Text(text) = &node.value else {
            return 0;
        };
        let line = self
            .lines
            .get(node.line.saturating_sub(1))
            .filter(|line| line.len() <= MAX_HEADER_BYTES);
        let header = line.and_then(|line| line.split(" #").next()).unwrap_or_default();
        let is_indicator = |character: char| matches!(character, '+' | '-' | '1'..='9');
        if header.trim_end().trim_end_matches(is_indicator).ends_with(" |") {
            text.lines().count()
        } else {
            0
        }
    }
}

fn find_retyping(value: &Value) -> Option<Retyped> {
    let Value::Styled(written, ScalarKind::Plain) = value else {
        return None;
    };
    let (sent, retyped) = match resolve_plain(written).ok()? {
        Json::Bool(boolean) => (boolean.to_string(), Retyped::Boolean),
        Json::Number(number) if number.is_f64() => (number.as_f64()?.to_string(), Retyped::Number),
        Json::Number(number) => (number.to_string(), Retyped::Number),
        Json::Null | Json::String(_) | Json::Array(_) | Json::Object(_) => return None,
    };
    (!sent.eq_ignore_ascii_case(written)).then_some(retyped)
}

fn resolve_plain(text: &str) -> Result<Json, &'static str> {
    match text {
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" => Ok(true.into()),
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" => Ok(false.into()),
        _ => {
            // Go writes `2.0` as `2`, which is then valid in an integer field.
            let value = resolve_boolean_or_number(text)?;
            let float = value.as_f64().filter(|_| value.is_f64());
            let whole = float.and_then(|float| float.to_string().parse::<i64>().ok());
            Ok(whole.map_or(value, Json::from))
        }
    }
}
