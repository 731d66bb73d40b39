//! Finds keywords that look like a check, but check nothing. JSON Schema skips a keyword that is for another type than
//! the value's, so the text `"100000"` satisfies `maximum: 100`. It also skips keywords that it does not know.
//!
//! Some warnings follow from the schema alone, such as that about `maximum` beside `"type": "string"`. Those are the
//! `messages`. Others depend on the value: `maximum` without a `type` checks a number, but lets text pass. That is
//! called a gap. For a schema with gaps, `KeyTable`s keep what it expects of each key, and `value_warnings` reports the
//! keys whose current value goes unchecked.

mod checks;
mod formats;
mod ignored;
mod problems;
mod unknown;

use std::collections::{BTreeMap, BTreeSet};

use super::key_names::KeyNames;
use confman_core::ids::ConfigKey;
use confman_core::schema::MAX_COMPILED_PATTERN_BYTES;
use confman_core::value::ValueType;
use confman_core::warning::Warning;
use confman_formats::content::ContentType;
use jsonschema::Validator;
use serde_json::Value;

use self::checks::Argument;
use self::problems::Problems;
use self::unknown::UnknownKeywords;
use super::analysis::{root_subschemas, unconditional_targets};
use super::budget::{Budget, charge};
use super::compact::CompactJson;
use super::content_schemas::{ContentFormat, content_schema};
use super::measure::{regex_bytes, regex_steps_per_char};
use super::metered::{MeteredJson, MeteredNode, PatternCompiler};
use super::object::{NamespaceDocument, ValueForm};
use super::subschemas::{SchemaGraph, Subschema};
use super::vocabulary::AppliesTo;

/// Maximum warnings about a schema, and about the values under it.
const MAX_WARNINGS: usize = 10;
/// How many `patternProperties` are examined. A key that matches only later ones gets no warning.
const MAX_NAME_PATTERNS: usize = 16;
const STEPS_PER_LOOKUP: u64 = 16;

const NUMBER_KEYWORDS: [&str; 5] = [
    "maximum",
    "minimum",
    "exclusiveMaximum",
    "exclusiveMinimum",
    "multipleOf",
];
const STRUCTURE_KEYWORDS: [&str; 11] = [
    "properties",
    "required",
    "patternProperties",
    "additionalProperties",
    "minProperties",
    "maxProperties",
    "items",
    "prefixItems",
    "minItems",
    "maxItems",
    "uniqueItems",
];

const HOW_TO_TYPE_TEXT: &str = "put it in a contentSchema, as in {\"type\": \"string\", \"contentMediaType\": \
    \"application/json\", \"contentSchema\": {\"type\": \"integer\", \"maximum\": 100}}";
const MEDIA_TYPES: &str =
    "application/json, application/yaml, application/toml, text/x-java-properties or text/x-dotenv";

/// What `type` says about text. Where subschemas differ, the variant that is declared last here wins.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Text {
    #[default]
    Allowed,
    Required,
    Refused,
}

/// What subschemas that apply to the same value expect of its type.
#[derive(Clone, Copy, Default)]
struct Expectation {
    text: Text,
    /// One of the keywords that do not apply to text.
    typed_keyword: Option<&'static str>,
    has_content_schema: bool,
}

impl Expectation {
    fn of(subschema: &Subschema<'_>) -> Self {
        if subschema.ref_overrides_siblings() {
            return Self::default();
        }
        let has = |keyword: &&str| subschema.json.get(*keyword).is_some();
        let types = subschema.json.get("type");
        let text = match types {
            None => Text::Allowed,
            Some(Value::Array(names)) if names.iter().any(|name| name == "string") => Text::Allowed,
            Some(name) if name == "string" => Text::Required,
            Some(_) => Text::Refused,
        };
        // A list of types says that text is meant as an alternative to the structure.
        let structure = STRUCTURE_KEYWORDS.into_iter().find(has);
        let structure = structure.filter(|_| !types.is_some_and(Value::is_array));
        Self {
            text,
            typed_keyword: NUMBER_KEYWORDS.into_iter().find(has).or(structure),
            has_content_schema: has(&"contentSchema"),
        }
    }

    fn merge(self, other: Self) -> Self {
        Self {
            text: self.text.max(other.text),
            typed_keyword: self.typed_keyword.or(other.typed_keyword),
            has_content_schema: self.has_content_schema || other.has_content_schema,
        }
    }

    /// Returns whether both text and other values are allowed, but only one of them is checked.
    fn has_gap(self) -> bool {
        self.text == Text::Allowed && self.typed_keyword.is_some() != self.has_content_schema
    }

    /// Returns the warning for a value of `value_type`, if that is the kind of value which the gap leaves unchecked.
    fn describe_gap(self, value_type: ValueType) -> Option<String> {
        let is_text = matches!(value_type, ValueType::String | ValueType::Binary);
        match (self.has_gap(), self.typed_keyword, is_text) {
            (true, Some(keyword), true) => Some(format!(
                "{keyword} does not apply, because the key holds text; {HOW_TO_TYPE_TEXT}"
            )),
            (true, None, false) if value_type != ValueType::Null => Some(
                "contentSchema does not apply, because the key does not hold text; add \"type\": \"string\"".to_owned(),
            ),
            _ => None,
        }
    }
}

/// The expectations of one subschema's `properties`, `patternProperties` and `additionalProperties`.
#[derive(Default)]
struct KeyTable {
    by_name: BTreeMap<String, Expectation>,
    by_pattern: Vec<(Validator<MeteredJson>, Expectation)>,
    additional: Expectation,
    steps_per_key_byte: u64,
}

impl KeyTable {
    fn expectation(&self, key: &str) -> Expectation {
        charge(STEPS_PER_LOOKUP);
        charge(self.steps_per_key_byte.saturating_mul(key.len() as u64));
        let mut found = self.by_name.get(key).copied();
        for (pattern, expectation) in &self.by_pattern {
            if pattern.is_valid(MeteredNode::root(CompactJson::string(key).root())) {
                found = Some(found.unwrap_or_default().merge(*expectation));
            }
        }
        found.unwrap_or(self.additional)
    }
}

/// The keywords of one schema that never apply, or that a key's value can escape.
#[derive(Default)]
pub(super) struct IneffectiveKeywords {
    /// The warnings that hold whatever the values are.
    pub(super) messages: Vec<String>,
    /// The misspelt checks, which keep the schema from being bound anew.
    pub(super) misspellings: Vec<String>,
    /// This is empty unless some key's expectation has a gap.
    tables: Vec<KeyTable>,
    pattern_count: usize,
    pub(super) memory_bytes: usize,
}

impl IneffectiveKeywords {
    /// Analyses a schema. In `leaves_first`, each subschema comes before those that apply it to the same value.
    /// `reachable` has the subschemas that validation can reach.
    pub(super) fn find(
        graph: &SchemaGraph<'_>,
        leaves_first: &[usize],
        reachable: &BTreeSet<usize>,
        compile_pattern: PatternCompiler<'_>,
    ) -> Self {
        // A subschema also expects what those expect that it applies through `allOf` or `$ref`.
        let mut expected = vec![Expectation::default(); graph.subschemas.len()];
        for &index in leaves_first {
            let applied = unconditional_targets(graph, index).map(|target| expected[target]);
            expected[index] = applied.fold(Expectation::of(&graph.subschemas[index]), Expectation::merge);
        }

        let messages = describe_problems(graph, reachable, &expected);
        let misspellings = describe_misspellings(graph, reachable);
        let mut found = Self {
            memory_bytes: messages.iter().chain(&misspellings).map(String::len).sum(),
            misspellings,
            messages,
            ..Self::default()
        };

        // These subschemas describe the whole namespace, so their members are its keys.
        let roots = root_subschemas(graph);
        let mut keys = roots.iter().flat_map(|index| member_targets(&graph.subschemas[*index]));
        if keys.any(|target| expected[target].has_gap()) {
            for &index in &roots {
                found.add_table(&graph.subschemas[index], &expected, compile_pattern);
            }
        }
        found
    }

    fn add_table(&mut self, subschema: &Subschema<'_>, expected: &[Expectation], compile_pattern: PatternCompiler<'_>) {
        let mut table = KeyTable::default();
        for edge in subschema.edges.iter().filter(|edge| !edge.is_ignored) {
            if let AppliesTo::Property(name) = edge.applies {
                self.memory_bytes += name.len() + 2 * size_of::<(String, Expectation)>();
                table.by_name.insert(name.to_owned(), expected[edge.target]);
            } else if edge.applies == AppliesTo::AdditionalProperties {
                table.additional = expected[edge.target];
            }
        }
        for (pattern, target) in subschema.property_name_patterns() {
            self.pattern_count += 1;
            let affordable = (self.pattern_count <= MAX_NAME_PATTERNS).then_some(pattern);
            let Some(compiled) = affordable.and_then(compile_pattern) else {
                // Without all patterns, it is unknown which keys are additional.
                table.additional = Expectation::default();
                break;
            };
            self.memory_bytes += usize::try_from(regex_bytes(pattern, MAX_COMPILED_PATTERN_BYTES)).unwrap_or_default();
            table.steps_per_key_byte = table.steps_per_key_byte.saturating_add(regex_steps_per_char(pattern));
            table.by_pattern.push((compiled, expected[target]));
        }
        self.memory_bytes += size_of::<KeyTable>();
        self.tables.push(table);
    }

    pub(super) fn depends_on_values(&self) -> bool {
        !self.tables.is_empty()
    }

    /// Returns no warnings if finding them exceeds the budget of a validation.
    pub(super) fn value_warnings(&self, object: &NamespaceDocument, names: Option<&KeyNames>) -> Vec<Warning> {
        let warnings = object
            .forms()
            .filter_map(|(key, form)| self.value_warning(key, form, names));
        Budget::Full
            .run(|| warnings.take(MAX_WARNINGS).collect::<Vec<_>>())
            .unwrap_or_default()
    }

    /// Warns if the value of `key` falls into a gap. `names` is set if the schema also applies to other spellings of a
    /// key, whose expectations are then combined.
    fn value_warning(&self, key: &str, form: ValueForm, names: Option<&KeyNames>) -> Option<Warning> {
        // Secret references and encrypted values get no warning.
        let ValueForm::Plain(value_type) = form else {
            return None;
        };
        let mut spellings = vec![key.to_owned()];
        if let Some(names) = names {
            let own = names.own_name(key);
            charge(names.lookup_steps(&own));
            spellings = names.aliases(&own).into_iter().chain([own.into_owned()]).collect();
        }
        let mut expected = Expectation::default();
        for name in &spellings {
            let expectations = self.tables.iter().map(|table| table.expectation(name));
            expected = expectations.fold(expected, Expectation::merge);
        }
        let message = expected.describe_gap(value_type)?;
        Some(Warning::new(
            Warning::INEFFECTIVE_KEYWORD,
            &ConfigKey::parse(key).ok()?,
            message,
        ))
    }
}

/// Returns the warnings that hold whatever the values are. `expected` has an item for each subschema.
fn describe_problems(graph: &SchemaGraph<'_>, reachable: &BTreeSet<usize>, expected: &[Expectation]) -> Vec<String> {
    let mut problems = Problems::default();
    let flat_members = flat_file_members(graph, reachable);
    for &index in reachable {
        let subschema = &graph.subschemas[index];
        problems.add(subschema, describe_content_keywords(graph, subschema));
        problems.add(
            subschema,
            describe_typed_keyword(expected[index], flat_members.contains(&index)),
        );

        for (keyword, value) in subschema
            .keywords()
            .filter(|(keyword, _)| Argument::of(keyword).is_some())
        {
            problems.add(subschema, ignored::describe(graph, index, keyword, value));
        }
    }
    problems.messages()
}

fn describe_misspellings(graph: &SchemaGraph<'_>, reachable: &BTreeSet<usize>) -> Vec<String> {
    let (mut problems, unknown_keywords) = (Problems::default(), UnknownKeywords::new(graph));
    for subschema in reachable.iter().map(|index| &graph.subschemas[*index]) {
        for (keyword, value) in subschema.keywords() {
            let description = match Argument::of(keyword) {
                None => unknown_keywords.describe(subschema, keyword, value),
                Some(_) => value
                    .as_str()
                    .filter(|_| keyword == "format")
                    .and_then(formats::describe),
            };
            problems.add(subschema, description);
        }
    }
    problems.messages()
}

/// Returns the subschemas that `subschema` applies to the members of an object.
fn member_targets(subschema: &Subschema<'_>) -> Vec<usize> {
    let mut targets = Vec::new();
    for edge in subschema.edges.iter().filter(|edge| !edge.is_ignored) {
        if let AppliesTo::Property(_) | AppliesTo::MatchingProperties(_) | AppliesTo::AdditionalProperties =
            edge.applies
        {
            targets.push(edge.target);
        }
    }
    targets
}

/// Returns the subschemas for the members of properties and dotenv files, which are always text.
fn flat_file_members(graph: &SchemaGraph<'_>, reachable: &BTreeSet<usize>) -> BTreeSet<usize> {
    let mut pending = Vec::new();
    for subschema in reachable.iter().map(|index| &graph.subschemas[*index]) {
        let content_type = ContentFormat::of(subschema).and_then(|format| format.content_type);
        if content_type.is_some_and(ContentType::is_flat_text) {
            pending.extend(content_schema(graph, subschema));
        }
    }
    let mut seen = BTreeSet::<usize>::new();
    let mut members = BTreeSet::new();
    while let Some(index) = pending.pop() {
        if seen.insert(index) {
            members.extend(member_targets(&graph.subschemas[index]));
            pending.extend(unconditional_targets(graph, index));
        }
    }
    members
}

fn describe_typed_keyword(expected: Expectation, is_in_flat_file: bool) -> Option<String> {
    if is_in_flat_file && expected.text == Text::Refused {
        return Some(format!(
            "type is never met, because all values of this file are text; {HOW_TO_TYPE_TEXT}"
        ));
    }
    let keyword = expected.typed_keyword?;
    let is_text = is_in_flat_file || expected.text == Text::Required;
    is_text.then(|| format!("{keyword} never applies to text; {HOW_TO_TYPE_TEXT}"))
}

fn describe_content_keywords(graph: &SchemaGraph<'_>, subschema: &Subschema<'_>) -> Option<String> {
    let keywords = subschema.json.as_object()?;
    let Some(format) = ContentFormat::from_keywords(keywords) else {
        return Some("the content is not checked, because its contentEncoding is unknown; use base64".to_owned());
    };
    let has_schema = keywords.contains_key("contentSchema");
    let Some(content_type) = format.content_type else {
        if has_schema {
            return Some(format!(
                "contentSchema never applies without a known contentMediaType beside it; use {MEDIA_TYPES}"
            ));
        }
        let is_unknown = keywords.get("contentMediaType")? != "text/plain";
        return is_unknown.then(|| format!("this contentMediaType is not checked; use application/xml, {MEDIA_TYPES}"));
    };
    let problem = if subschema.ref_overrides_siblings() {
        "contentMediaType is ignored next to $ref in this draft; put the $ref in allOf"
    } else if !has_schema || content_schema(graph, subschema).is_some() {
        return None;
    } else if content_type.is_syntax_only() {
        "contentSchema never applies to XML, of which only the syntax is checked; remove it"
    } else {
        "this draft has no contentSchema; remove $schema, or set it to draft 2019-09 or later"
    };
    Some(problem.to_owned())
}
