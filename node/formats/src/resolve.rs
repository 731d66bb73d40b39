//! Converts a parsed document to config values. It resolves duplicate names and ambiguous scalars, and reports anything
//! that is lost.
//!
//! A scalar is ambiguous if parsers disagree on it, or if storing it would change its spelling: `no`, `1.10` or `0755`
//! in YAML. The import options `booleans`, `numbers` and `duplicates` decide such cases. While an option is unset, each
//! case gets a warning or an error that suggests it.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::value::{ConfigValue, ValueError, canonical_json_text};

use crate::credentials::Findings;
use crate::message::{Message, Report, excerpt};
use crate::options::{BooleanMode, DuplicatePolicy, NumberMode, Options};
use crate::tree::{Members, Node, Number, NumberSpelling, Path, Value};

/// Keeps one member of each name, at every level.
pub(crate) fn deduplicate(node: &mut Node, path: Path<'_>, options: &Options, report: &mut Report) {
    if let Value::List(items) = &mut node.value {
        for (index, item) in items.iter_mut().enumerate() {
            deduplicate(item, Path::Item(&path, index), options, report);
        }
    } else if let Value::Map(members) = &mut node.value {
        let (mut positions, mut unique) = (BTreeMap::<String, usize>::new(), Members::new());
        for (name, mut member) in members.drain(..) {
            deduplicate(&mut member, Path::Member(&path, &name), options, report);
            let position = *positions.entry(name.clone()).or_insert(unique.len());
            let Some((_, earlier)) = unique.get_mut(position) else {
                unique.push((name, member));
                continue;
            };
            let location = format!("line {}", earlier.line);
            if *earlier != member
                && should_replace_duplicate(
                    &Path::Member(&path, &name).to_name(),
                    member.line,
                    &location,
                    options,
                    report,
                )
            {
                *earlier = member;
            }
        }
        *members = unique;
    }
}

/// Like [`deduplicate`] for INI, where a setting and a section may share a name, such as `db = x` and `[db]`.
///
/// With `flatten`, both stay, as `db` and `db.host`. With only `duplicates`, both are passed on, and the importer
/// chooses between the two keys. With neither option, the shared name is an error.
pub(crate) fn deduplicate_ini(document: &mut Node, options: &Options, report: &mut Report) {
    // With the `key` option, the whole file is nested in one object, which cannot have two members of one name. A
    // shared name is then an ordinary duplicate, even with `flatten`.
    let (Value::Map(members), None) = (&mut document.value, &options.key) else {
        return deduplicate(document, Path::Root(""), options, report);
    };
    let sections: Members = members
        .extract_if(.., |(_, node)| matches!(node.value, Value::Map(_)))
        .collect();
    let settings: BTreeSet<String> = members.iter().map(|(name, _)| name.clone()).collect();
    deduplicate(document, Path::Root(""), options, report);
    for (name, mut section) in sections {
        deduplicate(&mut section, Path::Root(&name), options, report);
        if settings.contains(&name) && options.flatten.is_none() && options.duplicates.is_none() {
            let message = Message::error("a setting and a section have this name").at_line(section.line);
            report.add(message.for_key(&name).suggest("flatten", ".", "keeps both"));
        } else if let Value::Map(members) = &mut document.value {
            members.push((name, section));
        }
    }
}

/// Returns `true` if a later, different value of `name` replaces the one at `earlier`. Reports an error if the
/// `duplicates` option is unset.
pub(crate) fn should_replace_duplicate(
    name: &str,
    line: usize,
    earlier: &str,
    options: &Options,
    report: &mut Report,
) -> bool {
    if options.duplicates.is_none() {
        let message = Message::error(format!("duplicate key, with another value than in {earlier}"))
            .suggest("duplicates", "last", "takes the last value")
            .suggest("duplicates", "first", "takes the first value");
        report.add(message.at_line(line).for_key(name));
    }
    options.duplicates == Some(DuplicatePolicy::Last)
}

/// Returns a message that member order is lost, or `None` if the members are already sorted. The message is a warning
/// instead of a note if names look like patterns, which are often matched in order.
pub(crate) fn check_order(document: &Node) -> Option<Message> {
    let is_pattern = |name: &str| name.contains('*') || name.starts_with(['/', '^']);
    let text = "member order is not kept: members are sorted by name";
    let message = match find_unsorted_line(document, &is_pattern) {
        Some(line) => {
            Message::warning(format!("{text}, which matters if these patterns are matched in order")).at_line(line)
        }
        None => Message::note(text).at_line(find_unsorted_line(document, &|_| true)?),
    };
    Some(message.suggest_raw())
}

/// Returns the line of the first out-of-order member, considering only objects that have a member name for which
/// `matters` is true.
fn find_unsorted_line(node: &Node, matters: &dyn Fn(&str) -> bool) -> Option<usize> {
    if let Value::List(items) = &node.value {
        return items.iter().find_map(|item| find_unsorted_line(item, matters));
    }
    let Value::Map(members) = &node.value else {
        return None;
    };
    let mut pairs = members.array_windows();
    let unsorted = pairs.find(|[(one, _), (next, _)]| one.encode_utf16().gt(next.encode_utf16()));
    let here = unsorted.filter(|_| members.iter().any(|(name, _)| matters(name)));
    here.map(|[_, (_, node)]| node.line).or_else(|| {
        members
            .iter()
            .find_map(|(_, member)| find_unsorted_line(member, matters))
    })
}

/// Converts the parsed value of one key to a `ConfigValue`, resolving ambiguous scalars according to the import
/// options.
pub(crate) struct ValueResolver<'a> {
    pub(crate) key: &'a str,
    /// The values that messages must not quote.
    pub(crate) credentials: &'a Findings,
    pub(crate) options: &'a Options,
    pub(crate) report: &'a mut Report,
}

impl ValueResolver<'_> {
    pub(crate) fn resolve(&mut self, node: &Node) -> Result<ConfigValue, ValueError> {
        if let Value::Bytes(bytes) = &node.value {
            return ConfigValue::from_bytes(bytes.clone());
        }
        let mut json = String::new();
        self.write_json(node, Path::Root(self.key), &mut json);
        ConfigValue::from_json_text(&json)
    }

    fn write_json(&mut self, node: &Node, path: Path<'_>, out: &mut String) {
        match &node.value {
            // `Bytes` never occurs here: it is never nested, and `resolve` handles it at the top level.
            Value::Null | Value::Bytes(_) => out.push_str("null"),
            Value::Bool(value) => out.push_str(&value.to_string()),
            Value::Text(text) | Value::Styled(text, _) => out.push_str(&to_json_string(text)),
            Value::Number(number) => out.push_str(&self.resolve_number(number, path, node.line)),
            Value::YamlBool(text, value) => out.push_str(&self.resolve_yaml_bool(text, *value, path, node.line)),
            Value::Date(text) => {
                self.report_at(Message::warning("the date or time is kept as text"), path, node.line);
                out.push_str(&to_json_string(text));
            }
            Value::List(items) => {
                out.push('[');
                for (position, item) in items.iter().enumerate() {
                    out.push_str(if position > 0 { "," } else { "" });
                    self.write_json(item, Path::Item(&path, position), out);
                }
                out.push(']');
            }
            Value::Map(members) => {
                out.push('{');
                for (position, (name, member)) in members.iter().enumerate() {
                    out.extend([if position > 0 { "," } else { "" }, &to_json_string(name), ":"]);
                    self.write_json(member, Path::Member(&path, name), out);
                }
                out.push('}');
            }
        }
    }

    fn report_at(&mut self, message: Message, path: Path<'_>, line: usize) {
        self.report.add(message.at_line(line).for_key(&path.to_name()));
    }

    fn resolve_yaml_bool(&mut self, text: &str, value: bool, path: Path<'_>, line: usize) -> String {
        match self.options.booleans {
            Some(BooleanMode::Boolean) => return value.to_string(),
            Some(BooleanMode::Text) => {}
            None => {
                let description =
                    format!("{text} is read as text, as in YAML 1.2; Spring, Helm and PyYAML read it as {value}");
                let message = Message::warning(description)
                    .suggest("booleans", "boolean", "reads yes, no, on and off as booleans")
                    .suggest("booleans", "text", "keeps them as text");
                self.report_at(message, path, line);
            }
        }
        to_json_string(text)
    }

    /// Returns the JSON for `number`: its canonical form, or else a string with the spelling that the file has.
    ///
    /// A number that JSON cannot hold exactly is always text, and one whose spelling is canonical or irrelevant is
    /// always a number. For the others, the `numbers` option decides. Without it, `1.0` is a number and YAML's `1_000`
    /// is text, each with a warning, and YAML's `1.10` and `0755` are errors.
    fn resolve_number(&mut self, number: &Number, path: Path<'_>, line: usize) -> String {
        let (text, mode) = (to_json_string(&number.source_text), self.options.numbers);
        let is_secret = self.credentials.must_mask(path);
        let mask = |digits: &str| if is_secret { "***".to_owned() } else { excerpt(digits) };
        let written = mask(&number.source_text);
        let as_text = |message: Message| message.suggest("numbers", "text", "keeps such numbers as text, as written");

        // The octal reading, in decimal digits: `493` for `0755`. It is `None` without a leading zero, and for digits
        // that are not octal, as in `089`. It becomes the value only with `numbers=octal`.
        let octal = number.octal_value().map(|value| value.to_string());
        let is_read_as_octal = mode == Some(NumberMode::Octal) && number.has_leading_zero();
        if is_read_as_octal && octal.is_none() {
            let description = format!("{written} is kept as text, because it cannot be read as an octal number");
            self.report_at(Message::warning(description), path, line);
            return text;
        }

        let json = if is_read_as_octal { &octal } else { &number.json };
        let Some(canonical) = json.as_deref().and_then(|json| canonical_json_text(json).ok()) else {
            if mode != Some(NumberMode::Text) {
                let description = format!("{written} is kept as text, because a JSON number cannot hold it exactly");
                self.report_at(as_text(Message::warning(description)), path, line);
            }
            return text;
        };

        let stored = mask(&canonical);
        // From here on, `octal` is only an alternative that the message offers, masked like the other digits. There is
        // none to offer if it equals the decimal reading, as for `007`.
        let octal = octal.filter(|octal| *octal != canonical).map(|octal| mask(&octal));
        let (message, value) = match (mode, number.spelling) {
            _ if canonical == number.source_text => return canonical,
            (Some(NumberMode::Number | NumberMode::Octal), _) | (_, NumberSpelling::Irrelevant) => return canonical,
            (Some(NumberMode::Text), _) => return text,
            (None, NumberSpelling::Number) => (
                Message::warning(format!("{written} is read as the number {stored}")),
                canonical,
            ),
            (None, NumberSpelling::Ambiguous) => {
                let as_octal = octal.as_ref().map(|octal| format!(", or {octal} if it is octal"));
                let as_octal = as_octal.unwrap_or_default();
                let description = format!("{written} could be text or the number {stored}{as_octal}");
                (Message::error(description), text)
            }
            (None, NumberSpelling::Text) => {
                let read = octal.as_ref().unwrap_or(&stored);
                let description =
                    format!("{written} is read as text, as in YAML 1.2; in YAML 1.1 it is the number {read}");
                (Message::warning(description), text)
            }
        };

        let mut message = as_text(message).suggest("numbers", "number", "reads them as decimal numbers");
        if octal.is_some() {
            message = message.suggest(
                "numbers",
                "octal",
                "reads a leading zero as octal, as Kubernetes and Spring do",
            );
        }
        self.report_at(message, path, line);
        value
    }
}

pub(crate) fn to_json_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
