//! Reads YAML as Go's parsers do, and its scalars as Kustomize does. That follows neither version of YAML: `no` is
//! text, but `0755` is octal.

use std::collections::BTreeSet;

use granit_parser::ScalarKind;
use serde_json::{Number, Value as Json};

use crate::limits;
use crate::read::yaml::{self, Stream};
use crate::syntax::ParseError;
use crate::tree::{Node, Value};

#[derive(Clone, Copy, Debug)]
pub struct ManifestFile<'a> {
    /// The path from the root of the repository.
    pub path: &'a str,
    /// `None` if the file does not exist at the commit.
    pub content: Option<&'a [u8]>,
}

/// Why the files cannot be rendered. It may name a key, but never a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}, line {line}: {reason}")]
pub struct ManifestError {
    path: String,
    line: usize,
    reason: String,
}

/// A file, or a patch that is written inside one.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) path: &'a str,
    pub(super) lines_before: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Location<'a> {
    path: &'a str,
    line: usize,
}

impl Location<'_> {
    pub(super) fn error(self, reason: impl Into<String>) -> ManifestError {
        let (path, line, reason) = (self.path.to_owned(), self.line, reason.into());
        ManifestError { path, line, reason }
    }
}

/// Returns the documents of `file`; none if it is absent.
pub(super) fn read_file<'a>(file: &ManifestFile<'a>) -> Result<(Source<'a>, Vec<Node>), ManifestError> {
    let (source, text) = decode_file(file)?;
    Ok((source, source.parse(text)?))
}

/// Returns the text of `file`, which is empty if it is absent.
pub(super) fn decode_file<'a>(file: &ManifestFile<'a>) -> Result<(Source<'a>, &'a str), ManifestError> {
    let (path, bytes) = (file.path, file.content.unwrap_or_default());
    let source = Source { path, lines_before: 0 };
    if bytes.len() > limits::MAX_FILE_BYTES {
        let reason = format!("the file has more than {} bytes", limits::MAX_FILE_BYTES);
        return Err(source.at_line(1).error(reason));
    }
    let text = str::from_utf8(bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        source.at_line(line).error("the file is not UTF-8; convert it")
    })?;
    Ok((source, text.strip_prefix('\u{feff}').unwrap_or(text)))
}

impl<'a> Source<'a> {
    pub(super) fn at_line(self, line: usize) -> Location<'a> {
        let (path, line) = (self.path, self.lines_before + line);
        Location { path, line }
    }

    pub(super) fn at(self, node: &Node) -> Location<'a> {
        self.at_line(node.line)
    }

    pub(super) fn parse_stream(self, text: &str) -> Result<Stream, ManifestError> {
        let text = text.replace("\r\n", "\n");
        // Parsers disagree on whether these end a line, so one could read a key where another reads a comment.
        let is_disputed = |character: char| {
            matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}') || (character.is_control() && character != '\t')
        };
        if let Some(index) = text.split('\n').position(|line| line.contains(is_disputed)) {
            let reason = "a control character or an unusual line break; remove it, or escape it in double quotes";
            return Err(self.at_line(index + 1).error(reason));
        }
        let stream = yaml::read_like_go(&text).map_err(|error| self.explain(&text, &error))?;
        stream
            .documents
            .iter()
            .try_for_each(|node| self.check_duplicates(node))?;
        Ok(stream)
    }

    fn explain(self, text: &str, error: &ParseError) -> ManifestError {
        if let Some(line) = find_template_action(text, error.line) {
            return self.at_line(line).error(
                "this looks like a Helm template, which is not rendered; list the chart's values files instead, and \
                 set workflow.pullRequests.valuesPath",
            );
        }
        // Drop the end of the parser's message, which quotes a character of the file.
        let cause = error.message.split(": `").next().unwrap_or_default();
        self.at_line(error.line).error(format!("invalid YAML: {cause}"))
    }

    /// Returns the non-empty documents in `text`, with each `List` replaced by its items.
    pub(super) fn parse(self, text: &str) -> Result<Vec<Node>, ManifestError> {
        let mut pending = self.parse_stream(text)?.documents;
        pending.retain(|document| document.value != Value::Null);
        pending.reverse();
        let mut documents = Vec::new();
        while let Some(document) = pending.pop() {
            let is_list = text_member(&document, "kind").is_some_and(|kind| kind.ends_with("List"));
            match document.member("items").map(|items| &items.value) {
                Some(Value::List(items)) if is_list => pending.extend(items.iter().rev().cloned()),
                _ => documents.push(document),
            }
        }
        Ok(documents)
    }

    fn check_duplicates(self, node: &Node) -> Result<(), ManifestError> {
        let mut names = BTreeSet::new();
        if let Some((_, second)) = members(node).iter().find(|(name, _)| !names.insert(name)) {
            return Err(self.at(second).error("a mapping has this key twice; remove one"));
        }
        children(node).try_for_each(|child| self.check_duplicates(child))
    }

    pub(super) fn to_json(self, node: &Node) -> Result<Json, ManifestError> {
        let names = members(node).iter().map(|(name, _)| name.as_str());
        if names
            .chain(node.value.scalar_text())
            .any(|text| text.contains('\u{85}'))
        {
            Err(self
                .at(node)
                .error("Kustomize turns U+0085 into a space; use jsonValues"))
        } else if let Value::Styled(_, ScalarKind::Folded) = &node.value {
            // It also folds any text that a patch puts in its place.
            Err(self
                .at(node)
                .error("Kustomize can add line breaks to a block that starts with >; use | or quotes"))
        } else if let Value::Styled(text, _) = &node.value {
            resolve_plain(text).map_err(|reason| self.at(node).error(reason))
        } else if let Value::Text(text) = &node.value {
            Ok(text.as_str().into())
        } else if let Value::List(items) = &node.value {
            items.iter().map(|item| self.to_json(item)).collect()
        } else if let Value::Map(members) = &node.value {
            let members = members.iter();
            members.map(|(name, it)| Ok((name, self.to_json(it)?))).collect()
        } else {
            Ok(Json::Null)
        }
    }
}

/// Returns the last line up to `error_line` where a key or a value starts with `{{`, unless that is inside a block of
/// text.
pub(super) fn find_template_action(text: &str, error_line: usize) -> Option<usize> {
    let starts_node = |before: &str| before.is_empty() || (before.ends_with([':', '-']) && !before.starts_with('#'));
    let lines: Vec<_> = text.split_inclusive('\n').take(error_line).collect();
    let has_action = |line: &&str| {
        line.split_once("{{")
            .is_some_and(|(before, _)| starts_node(before.trim()))
    };
    let index = lines.iter().rposition(has_action)?;
    yaml::read_like_go(&lines[..=index].concat())
        .is_err()
        .then_some(index + 1)
}

pub(super) fn members(node: &Node) -> &[(String, Node)] {
    if let Value::Map(members) = &node.value {
        members
    } else {
        &[]
    }
}

pub(super) fn items(node: &Node) -> &[Node] {
    if let Value::List(items) = &node.value {
        items
    } else {
        &[]
    }
}

fn children(node: &Node) -> impl Iterator<Item = &Node> {
    members(node).iter().map(|(_, member)| member).chain(items(node))
}

/// Returns the first node at or below `node` that `matches`.
pub(super) fn find<'n>(node: &'n Node, matches: &dyn Fn(&Node) -> bool) -> Option<&'n Node> {
    let here = matches(node).then_some(node);
    here.or_else(|| children(node).find_map(|child| find(child, matches)))
}

/// Returns the scalar member `name`, unless it is empty.
pub(super) fn text_member<'n>(node: &'n Node, name: &str) -> Option<&'n str> {
    node.member(name)?.value.scalar_text().filter(|text| !text.is_empty())
}

pub(super) fn metadata<'n>(document: &'n Node, name: &str) -> Option<&'n str> {
    text_member(document.member("metadata")?, name)
}

pub(super) fn is_config_set(document: &Node) -> bool {
    text_member(document, "kind") == Some("ConfigSet")
        && text_member(document, "apiVersion").is_some_and(|version| version.starts_with("confman.io/"))
}

/// Resolves an unquoted scalar like `resolve` in Go's `yaml.v3`.
fn resolve_plain(text: &str) -> Result<Json, &'static str> {
    if is_rewritten_time(text) {
        return Err("Kustomize rewrites an unquoted date or time; quote it");
    }
    resolve_boolean_or_number(text)
}

/// Resolves the unquoted scalars that Kustomize and Helm agree on. Any other is returned as text.
pub(super) fn resolve_boolean_or_number(text: &str) -> Result<Json, &'static str> {
    const NOT_FINITE: &str = "the number is out of range; quote it";
    match text {
        "true" | "True" | "TRUE" => return Ok(true.into()),
        "false" | "False" | "FALSE" => return Ok(false.into()),
        _ if !text.starts_with(|first: char| first.is_ascii_digit() || "+-.".contains(first)) => return Ok(text.into()),
        _ => {}
    }
    let number = text.replace('_', "").to_ascii_lowercase();
    let unsigned = number.strip_prefix(['+', '-']).unwrap_or(&number);
    if matches!(unsigned, ".inf" | ".nan") {
        return Err(NOT_FINITE);
    }
    for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8)] {
        let Some(digits) = unsigned.strip_prefix(prefix).filter(|digits| !digits.is_empty()) else {
            continue;
        };
        if digits.chars().all(|digit| digit.is_digit(radix)) {
            let value = i64::from_str_radix(digits, radix).map_err(|_| NOT_FINITE)?;
            return Ok(if number.starts_with('-') { -value } else { value }.into());
        }
        if prefix != "0" && digits.starts_with(['+', '-']) {
            return Err("this could be text or a number; quote it");
        }
    }
    if let Ok(integer) = number.parse::<i64>() {
        return Ok(integer.into());
    }
    // Rust would also parse `+inf` and `-nan`.
    let is_decimal = unsigned.starts_with(|first: char| first.is_ascii_digit() || first == '.');
    match number.parse::<f64>().ok().filter(|_| is_decimal) {
        Some(_) if text.starts_with('.') && text.contains('_') => Err("this could be text or a number; quote it"),
        Some(float) => Number::from_f64(float).map(Json::Number).ok_or(NOT_FINITE),
        None => Ok(text.into()),
    }
}

/// Returns `true` if Go may read `text` as a time, and then write it differently.
fn is_rewritten_time(text: &str) -> bool {
    let digits_masked = text.replace(|character: char| character.is_ascii_digit(), "0");
    let is_canonical = match digits_masked.strip_prefix("0000-00-00T00:00:00") {
        Some("Z") => true,
        Some("+00:00" | "-00:00") => !text.ends_with("00:00") && !text.ends_with("60"),
        Some(_) | None => false,
    };
    let is_time = digits_masked.strip_prefix("0000-").is_some_and(|rest| {
        let has_day = rest.starts_with("0-0") || rest.starts_with("00-0");
        has_day && rest.chars().all(|character| "0-+:.,TtZ ".contains(character))
    });
    is_time && !is_canonical
}
