//! Reads YAML 1.2 with its core schema, plus the merge keys of YAML 1.1.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::{Event, ScalarKind, ScalarStyle, Span, Tag};

use crate::limits;
use crate::message::excerpt;
use crate::syntax::{self, ParseError};
use crate::tree::{Members, Node, NumberSpelling, ParseBudget, VALUE_BYTES, Value};

/// Parses a YAML stream, and returns its non-empty documents.
pub(crate) fn read(text: &str) -> Result<Vec<Node>, ParseError> {
    read_non_empty(text, Dialect::Core, &mut 0)
}

/// Like [`read`], but accepts an application's own tags, such as `!Ref`, whose scalars are text. Counts what anchors and
/// aliases copy in `copied_bytes`, also on failure.
pub(crate) fn read_any_tags(text: &str, copied_bytes: &mut usize) -> Result<Vec<Node>, ParseError> {
    read_non_empty(text, Dialect::AnyTags, copied_bytes)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Dialect {
    /// For imports and Spring files. An application's own tag is an error, since the value would lose it.
    Core,
    /// For checking a stored file against a schema. A scalar with an application's own tag is text.
    AnyTags,
    /// For manifests and Helm values, which must be read as Go's parsers read them.
    Go,
}

fn read_non_empty(text: &str, dialect: Dialect, copied_bytes: &mut usize) -> Result<Vec<Node>, ParseError> {
    let mut documents = read_stream(text, dialect, copied_bytes)?.documents;
    documents.retain(|document| document.value != Value::Null);
    Ok(documents)
}

pub(crate) struct Stream {
    /// Includes the empty ones, as null.
    pub(crate) documents: Vec<Node>,
    /// The line and text of each key that Go resolves like an unquoted value.
    pub(crate) unquoted_keys: BTreeSet<(usize, String)>,
}

/// Like [`read`], for a caller that must agree with Go's parser. Leaves folded and unquoted scalars other than null as
/// [`Value::Styled`], and refuses the tags and merge keys that Go reads differently.
pub(crate) fn read_like_go(text: &str) -> Result<Stream, ParseError> {
    read_stream(text, Dialect::Go, &mut 0)
}

fn read_stream(text: &str, dialect: Dialect, copied_bytes: &mut usize) -> Result<Stream, ParseError> {
    let mut reader = Reader {
        dialect,
        source: text,
        events: syntax::yaml_events(text),
        anchors: BTreeMap::new(),
        budget: ParseBudget::default(),
        copied_bytes,
        unquoted_keys: BTreeSet::new(),
    };
    let mut documents = Vec::new();
    while let Some(event) = reader.events.next() {
        let event = event?;
        if event.0.is_node() {
            documents.push(reader.read_node(event, 0)?);
        }
    }
    Ok(Stream {
        documents,
        unquoted_keys: reader.unquoted_keys,
    })
}

type SpannedEvent<'t> = (Event<'t>, Span);

struct Reader<'t, E> {
    dialect: Dialect,
    source: &'t str,
    events: E,
    /// The completely read nodes that have an anchor, by the parser's ID for it.
    anchors: BTreeMap<usize, Node>,
    budget: ParseBudget,
    /// What anchors and aliases have copied so far. It is limited, because nested aliases grow exponentially.
    copied_bytes: &'t mut usize,
    unquoted_keys: BTreeSet<(usize, String)>,
}

impl<'t, E: Iterator<Item = Result<SpannedEvent<'t>, ParseError>>> Reader<'t, E> {
    /// Returns the event that starts the next node of the current collection, or `None` at the collection's end.
    fn next_in_collection(&mut self) -> Result<Option<SpannedEvent<'t>>, ParseError> {
        Ok(self.events.next().transpose()?.filter(|(event, _)| event.is_node()))
    }

    fn read_node(&mut self, (event, span): SpannedEvent<'t>, depth: usize) -> Result<Node, ParseError> {
        let line = span.start.line();
        self.budget.count_value(line, depth)?;
        if self.dialect == Dialect::Go && event.tag().is_some_and(|tag| tag.core_suffix() != Some("str")) {
            return Err(ParseError::new(line, "no tag but !!str is supported; remove it"));
        }

        let is_text = event
            .tag()
            .map_or(Ok(false), |tag| is_string_tag(tag, line, self.dialect))?;
        let value = if let Some((text, style)) = event.scalar() {
            if self.dialect == Dialect::Go && matches!(style.kind(), ScalarKind::Folded | ScalarKind::Literal) {
                self.check_block_end(span)?;
            }
            // Kustomize, Helm and kubectl differ on unquoted scalars, and Kustomize alters folded ones, so for Go these
            // stay `Styled` and the caller decides. A quoted scalar is text, unless a tag such as `!!int` says
            // otherwise.
            if self.dialect == Dialect::Go && style.kind() == ScalarKind::Folded {
                Value::Styled(text.to_owned(), style.kind())
            } else if is_text || (style.kind() != ScalarKind::Plain && event.tag().is_none()) {
                Value::Text(text.to_owned())
            } else if self.dialect == Dialect::Go && resolve_plain_scalar(text) != Value::Null {
                Value::Styled(text.to_owned(), style.kind())
            } else {
                resolve_plain_scalar(text)
            }
        } else if let Some(anchor) = event.alias_id() {
            let recursive = || ParseError::new(line, "an alias is inside its own anchor");
            let node = self.anchors.get(&anchor).ok_or_else(recursive)?;
            count_copy(node, line, depth, self.copied_bytes)?;
            node.value.clone()
        } else if matches!(event, Event::SequenceStart { .. }) {
            let mut items = Vec::new();
            while let Some(item) = self.next_in_collection()? {
                items.push(self.read_node(item, depth + 1)?);
            }
            Value::List(items)
        } else {
            Value::Map(self.read_members(depth + 1)?)
        };

        let mut node = Node::new(line, value);
        if let Some((text, ScalarStyle::Literal { .. })) = event.scalar() {
            // The span of a block starts after its leading empty lines.
            node.text_line = line.saturating_sub(text.len() - text.trim_start_matches('\n').len());
        }

        if let Some(anchor) = event.anchor_id() {
            count_copy(&node, line, depth, self.copied_bytes)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    /// Refuses a block that ends the source with an unfinished line of white space, on which parsers disagree.
    fn check_block_end(&self, span: Span) -> Result<(), ParseError> {
        let is_at_end = span.end.byte_offset() == Some(self.source.len());
        let is_unfinished = !self.source.ends_with('\n');
        if is_at_end && is_unfinished && self.source.trim_end_matches([' ', '\t']).ends_with('\n') {
            return Err(ParseError::new(
                span.end.line(),
                "the last line has only white space; remove it",
            ));
        }
        Ok(())
    }

    fn read_members(&mut self, depth: usize) -> Result<Members, ParseError> {
        let (mut members, mut merged) = (Members::new(), Members::new());
        while let Some(event) = self.next_in_collection()? {
            let is_merge = matches!(event.0.scalar(), Some(("<<", ScalarStyle::Plain { .. })));
            // A key keeps its spelling, so `1.10` and `on` are not renamed. Only an alias has to be resolved.
            let written = event.0.scalar().map(|(text, _)| text.to_owned());
            let Node { line, value: name, .. } = self.read_node(event, depth)?;
            let is_unquoted = self.dialect == Dialect::Go && !matches!(name, Value::Text(_));
            let name = written.or_else(|| name.scalar_text().map(str::to_owned));
            let reason = "a key is a mapping or a list; if this is a {{ template }}, quote it";
            let name = name.ok_or_else(|| ParseError::new(line, reason))?;
            if is_unquoted {
                self.unquoted_keys.insert((line, name.clone()));
            }
            let value = self
                .next_in_collection()?
                .ok_or_else(|| ParseError::new(line, "a key has no value"))?;
            let Node { value, text_line, .. } = self.read_node(value, depth)?;
            // Some of Go's parsers let a merge key override what precedes it, and take a quoted `<<` for one.
            if self.dialect == Dialect::Go && name == "<<" && !(is_merge && members.is_empty() && merged.is_empty()) {
                return Err(ParseError::new(
                    line,
                    "<< must be unquoted, and the first key of its mapping",
                ));
            }
            if is_merge {
                collect_merged_members(value, line, &mut merged)?;
            } else {
                members.push((name, Node::new(line, value).with_text_line(text_line)));
            }
        }
        // The mapping's own keys override those from `<<`, wherever they stand.
        if !merged.is_empty() {
            let mut names: BTreeSet<_> = members.iter().map(|(name, _)| name.clone()).collect();
            members.extend(merged.into_iter().filter(|(name, _)| names.insert(name.clone())));
        }
        Ok(members)
    }
}

/// Appends the members of `value`, the operand of a `<<` merge key, to `merged`. For a repeated name, the caller keeps
/// the first.
fn collect_merged_members(value: Value, line: usize, merged: &mut Members) -> Result<(), ParseError> {
    let sources = if let Value::List(items) = value {
        items
    } else {
        vec![Node::new(line, value)]
    };
    for source in sources {
        let Value::Map(members) = source.value else {
            return Err(ParseError::new(line, "<< needs a mapping or a list of mappings"));
        };
        merged.extend(members);
    }
    Ok(())
}

/// Charges a copy of `node` against the alias and depth limits, before the copy is made.
fn count_copy(node: &Node, line: usize, depth: usize, copied: &mut usize) -> Result<(), ParseError> {
    ParseBudget::default().count_value(line, depth)?;
    *copied += VALUE_BYTES + node.value.scalar_text().map_or(0, str::len);
    if *copied > limits::MAX_ALIAS_BYTES {
        let message = format!(
            "anchors and aliases expand to more than {} bytes",
            limits::MAX_ALIAS_BYTES
        );
        return Err(ParseError::limit(line, message));
    }
    if let Value::List(items) = &node.value {
        for item in items {
            count_copy(item, line, depth + 1, copied)?;
        }
    } else if let Value::Map(members) = &node.value {
        for (name, member) in members {
            *copied += name.len();
            count_copy(member, line, depth + 1, copied)?;
        }
    }
    Ok(())
}

/// Returns `true` if the tag forces its scalar to be a string. A tag that JSON cannot express is an error, unless
/// the dialect accepts any.
fn is_string_tag(tag: &Tag, line: usize, dialect: Dialect) -> Result<bool, ParseError> {
    match (tag.core_suffix(), tag.original().as_str()) {
        (Some("str"), _) | (_, "!" | "!!timestamp") => Ok(true),
        (Some(_), _) => Ok(false),
        (None, _) if dialect == Dialect::AnyTags => Ok(true),
        (None, other) => Err(ParseError::new(
            line,
            format!("the tag {} would be lost", excerpt(other)),
        )),
    }
}

fn resolve_plain_scalar(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "true" | "True" | "TRUE" => Value::Bool(true),
        "false" | "False" | "FALSE" => Value::Bool(false),
        "yes" | "Yes" | "YES" | "on" | "On" | "ON" => Value::YamlBool(text.to_owned(), true),
        "no" | "No" | "NO" | "off" | "Off" | "OFF" => Value::YamlBool(text.to_owned(), false),
        _ => parse_number(text).unwrap_or_else(|| Value::Text(text.to_owned())),
    }
}

fn parse_number(text: &str) -> Option<Value> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if matches!(unsigned, ".inf" | ".Inf" | ".INF") || matches!(text, ".nan" | ".NaN" | ".NAN") {
        return Some(Value::from_number(text, None, NumberSpelling::Number));
    }

    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        let digits = text.strip_prefix(prefix).filter(|digits| !digits.is_empty());
        if let Some(digits) = digits.filter(|digits| digits.chars().all(|digit| digit.is_digit(radix))) {
            let json = u128::from_str_radix(digits, radix).ok().map(|it| it.to_string());
            return Some(Value::from_number(text, json, NumberSpelling::Number));
        }
    }

    let is_grouped = unsigned.contains('_') && unsigned.starts_with(|first: char| first.is_ascii_digit());
    let ungrouped = unsigned.replace('_', "");
    let unsigned = if is_grouped { &ungrouped } else { unsigned };
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let power = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
    let mut digits = [whole, fraction, power].into_iter().flat_map(str::bytes);
    if whole.len() + fraction.len() == 0 || power.is_empty() || !digits.all(|byte| byte.is_ascii_digit()) {
        return None;
    }

    // A number may be meant as text if it looks like a version, such as 1.10, or has a leading zero.
    let is_version = fraction.ends_with('0') && !fraction.trim_end_matches('0').is_empty();
    let spelling = if is_grouped {
        NumberSpelling::Text
    } else if is_version || (whole.len() > 1 && whole.starts_with('0')) {
        NumberSpelling::Ambiguous
    } else {
        NumberSpelling::Number
    };

    // JSON allows no plus sign, no leading zeros and no point without digits on both sides.
    let sign = if text.starts_with('-') { "-" } else { "" };
    let whole = Some(whole.trim_start_matches('0')).filter(|whole| !whole.is_empty());
    let point = if fraction.is_empty() { "" } else { "." };
    let exponent = if exponent == "0" {
        String::new()
    } else {
        format!("e{exponent}")
    };
    let json = format!("{sign}{}{point}{fraction}{exponent}", whole.unwrap_or("0"));
    Some(Value::from_number(text, Some(json), spelling))
}
