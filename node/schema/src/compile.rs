//! Compiles schema text into a validator. Rejects anything that is unsafe to run or would be silently ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::schema::{KeyRules, MAX_COMPILED_PATTERN_BYTES, MAX_PATTERNS, MAX_SUBSCHEMAS};
use confman_core::schema_text::StoredTexts;
use jsonschema::error::ValidationErrorKind;
use jsonschema::{PatternOptions, Retrieve, ValidationError, ValidationOptions, Validator};
use serde_json::{Value, json};

use super::budget::{self, Budget, Exhausted, charge};
use super::documents::{self, Document, OfflineRetriever, ROOT_URI};
use super::error::{SchemaError, SchemaErrorKind, truncate_for_error};
use super::instrument::{Annotation, COMPILE_COST_KEYWORD, CompileCounter, Costs};
use super::metered::{Metered, MeteredNode};
use super::subschemas::{SchemaGraph, shape_error};
use super::vocabulary::{self, Applies};
use super::{analysis, confman, version_one};

const MAX_DISTINCT_PATTERNS: usize = 500;

/// Maximum number of patterns over [`MAX_COMPILED_PATTERN_BYTES`], such as counted repetitions of a Unicode class.
const MAX_LARGE_PATTERNS: usize = 16;
const MAX_LARGE_PATTERN_BYTES: usize = 4 * 1024 * 1024;

/// Limits the source text, because a regex is fully parsed before its compiled size is checked, and each `\p{…}`
/// expands to kilobytes.
const MAX_PATTERN_BYTES_V2: usize = 64 * 1024;
const MAX_UNICODE_CLASSES: usize = 512;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    /// The behaviour of release 0.1.0. Nearly every schema compiles in this mode.
    Strict,
    /// Also accepts large regular expressions, and references that are not percent-encoded.
    Lenient,
}

/// A schema that passed all checks and is ready to validate values.
pub struct CompiledSchema {
    digest: Digest,
    document: Value,
    engine: Engine,
}

struct Engine {
    validator: Validator<Metered>,
    rule_tables: Vec<KeyRuleTable>,
    is_property_only: bool,
    cluster_version: u16,
}

/// The per-key rules from one subschema's `properties`, `patternProperties` and `additionalProperties`.
#[derive(Default)]
struct KeyRuleTable {
    named: BTreeMap<String, KeyRules>,
    matching: Vec<(Validator<Metered>, KeyRules)>,
    additional: KeyRules,
}

impl CompiledSchema {
    /// Checks and compiles `text`, which must not reference a stored schema.
    ///
    /// # Errors
    /// If the schema is unsafe to run, or part of it would be silently ignored; see [`SchemaErrorKind`].
    pub fn compile(text: &str) -> Result<Self, SchemaError> {
        Self::compile_with(text, &StoredTexts::new())
    }

    /// Like [`Self::compile`], with the `stored` schemas that `text` references.
    pub fn compile_with(text: &str, stored: &StoredTexts) -> Result<Self, SchemaError> {
        let (root, canonical) = Document::parse(ROOT_URI.to_owned(), text)?;
        let mut named = vec![root];
        for (reference, text) in stored {
            named.push(Document::parse(reference.uri(), text)?.0);
        }
        // A top-level `$id` is often an invalid URI, or the same in several revisions. Use it only if a reference needs
        // it.
        let anonymous: Vec<_> = named.iter().map(Document::without_id).collect();
        let engine = budget::with_large_stack(|| match Engine::new(text, &anonymous) {
            Err(error) if matches!(error.defect, SchemaErrorKind::Reference { .. }) => Engine::new(text, &named),
            compiled => compiled,
        });
        let document = named.swap_remove(0).json;
        Ok(Self {
            engine: engine.map_err(|error| clamp_error_pointer(error, &document))?,
            digest: Digest::of(canonical.as_bytes()),
            document,
        })
    }

    /// The lowest cluster version at which every member can compile this schema.
    pub fn cluster_version(&self) -> u16 {
        self.engine.cluster_version
    }

    /// Digest of the canonical text.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    pub fn document(&self) -> &Value {
        &self.document
    }

    /// Returns the combined `x-confman-*` rules of all subschemas that apply to `key` unconditionally.
    pub fn key_rules(&self, key: &str) -> KeyRules {
        let rules = self.engine.rule_tables.iter().map(|table| table.rules_for(key));
        rules.fold(KeyRules::default(), KeyRules::and)
    }

    /// Returns true if each key can be validated on its own, because no keyword relates several keys.
    pub fn is_property_only(&self) -> bool {
        self.engine.is_property_only
    }

    pub(super) fn validator(&self) -> &Validator<Metered> {
        &self.engine.validator
    }

    pub(super) fn any_rule(&self, predicate: fn(&KeyRules) -> bool) -> bool {
        self.engine.rule_tables.iter().any(|table| {
            let matching = table.matching.iter().map(|(_, rules)| rules);
            let mut rules = table.named.values().chain(matching).chain([&table.additional]);
            rules.any(predicate)
        })
    }
}

impl KeyRuleTable {
    fn rules_for(&self, key: &str) -> KeyRules {
        let named = self.named.get(key);
        let text = Value::from(key);
        let matching = self
            .matching
            .iter()
            .filter(|(pattern, _)| pattern.is_valid(MeteredNode::root(&text)));
        let mut found: Vec<&KeyRules> = named.into_iter().chain(matching.map(|(_, rules)| rules)).collect();
        if found.is_empty() {
            found.push(&self.additional);
        }
        found.into_iter().cloned().fold(KeyRules::default(), KeyRules::and)
    }
}

impl Engine {
    /// Compiles the first of `documents`, whose text is `text`.
    fn new(text: &str, documents: &[Document]) -> Result<Self, SchemaError> {
        let registry = documents::registry(documents)?;
        let graph = SchemaGraph::build(documents, &registry, text.len())?;
        let order = analysis::topological_order(&graph)?;
        analysis::check_placement(&graph)?;
        let patterns = collect_patterns(&graph);
        if patterns.len() > MAX_DISTINCT_PATTERNS {
            let what = "different regular expressions";
            return Err(SchemaError::too_many("", what, MAX_DISTINCT_PATTERNS));
        }
        for (pattern, pointer) in &patterns {
            check_pattern_size(pattern, pointer)?;
        }
        let is_version_one = version_one::accepts(text, &graph, &order);
        let costs = Costs::new(&graph, &order.leaves_first);
        // A schema that 0.1.0 compiled may already be bound to a namespace, so it must keep compiling.
        let upfront_steps = if is_version_one { 0 } else { costs.compile_steps() };
        let (validator, syntax) = match build(documents, &costs, upfront_steps, Syntax::Strict)? {
            Ok(validator) => (validator, Syntax::Strict),
            Err(strict) => {
                let is_large = |pattern: &&&str| compile_pattern(pattern, "", Syntax::Strict).is_err();
                if patterns.keys().filter(is_large).nth(MAX_LARGE_PATTERNS).is_some() {
                    return Err(to_schema_error(&strict, &patterns, Syntax::Strict));
                }
                let built = build(documents, &costs, costs.compile_steps(), Syntax::Lenient)?;
                let validator = built.map_err(|error| to_schema_error(&error, &patterns, Syntax::Lenient))?;
                (validator, Syntax::Lenient)
            }
        };
        let root_subschemas = analysis::root_subschemas(&graph);
        let relates_keys = |index: &usize| {
            let subschema = &graph.subschemas[*index];
            let mut keywords = subschema.members().map(|(keyword, _)| keyword.as_str());
            keywords.any(|keyword| vocabulary::CROSS_KEY_KEYWORDS.contains(&keyword))
                || subschema.edges.iter().any(|edge| edge.applies == Applies::Sometimes)
        };
        let rules = analysis::effective_rules(&graph, &order.leaves_first);
        let is_version_one = is_version_one && syntax == Syntax::Strict;
        Ok(Self {
            validator,
            rule_tables: build_rule_tables(&graph, &root_subschemas, &rules, syntax)?,
            is_property_only: !root_subschemas.iter().any(relates_keys),
            cluster_version: if is_version_one { 1 } else { 2 },
        })
    }
}

/// Builds the validator for the first of `documents`, after charging `steps`. The inner error comes from `jsonschema`;
/// the outer one reports an exceeded limit.
fn build(
    documents: &[Document],
    costs: &Costs,
    steps: u64,
    syntax: Syntax,
) -> Result<Result<Validator<Metered>, ValidationError<'static>>, SchemaError> {
    let instrument = |document| costs.instrument(document, syntax == Syntax::Lenient);
    let instrumented: Vec<_> = documents.iter().map(instrument).collect();
    let (root, stored) = (&instrumented[0], documents::registry(&instrumented[1..])?);
    let compilations = CompileCounter::default();
    let options = options(syntax).with_keyword(COMPILE_COST_KEYWORD, move |subschema, steps, _| {
        compilations.charge(subschema, steps);
        Ok(Box::new(Annotation))
    });
    let options = options
        .with_draft(root.draft())
        .with_base_uri(ROOT_URI)
        .with_registry(&stored);
    let built = Budget::Full.run(|| {
        charge(steps);
        options.build(&root.json)
    });
    built.map_err(|Exhausted| {
        let why = "too complex to compile: its references multiply into too many subschemas";
        SchemaError::new("", SchemaErrorKind::Invalid(why.to_owned()))
    })
}

/// Validator options: enforce known formats, use the linear-time regex engine, and never fetch remote schemas.
fn options<'a>(syntax: Syntax) -> ValidationOptions<'a, Arc<dyn Retrieve>, Metered> {
    let patterns = PatternOptions::regex()
        .size_limit(match syntax {
            Syntax::Strict => MAX_COMPILED_PATTERN_BYTES,
            Syntax::Lenient => MAX_LARGE_PATTERN_BYTES,
        })
        .dfa_size_limit(MAX_COMPILED_PATTERN_BYTES);
    jsonschema::options_for::<Metered>()
        .with_retriever(OfflineRetriever)
        .should_validate_formats(true)
        .with_pattern_options(patterns)
        .with_keyword(confman::ALLOWED_VALUES, confman::allowed_values)
        // Optional assertions in drafts 6 and 7, which other validators do not make.
        .with_keyword("contentEncoding", |_, _, _| Ok(Box::new(Annotation)))
        .with_keyword("contentMediaType", |_, _, _| Ok(Box::new(Annotation)))
}

/// Moves the error's pointer up to the nearest location that exists in `document`. The validator compiled an
/// instrumented copy, which has extra members.
fn clamp_error_pointer(mut error: SchemaError, document: &Value) -> SchemaError {
    while error.pointer.starts_with('/') && document.pointer(&error.pointer).is_none() {
        error.pointer.truncate(error.pointer.rfind('/').unwrap_or(0));
    }
    error
}

/// Converts a `jsonschema` compile error. The message quotes at most a short part of the schema.
fn to_schema_error(error: &ValidationError<'_>, patterns: &BTreeMap<&str, String>, syntax: Syntax) -> SchemaError {
    let pointer = error.instance_path().as_str();
    // The meta-schema would only report that none of its alternatives matches.
    if matches!(error.kind(), ValidationErrorKind::AnyOf { .. }) && pointer.ends_with("/type") {
        let expected = "array, boolean, integer, null, number, object, string, or a list of these";
        return SchemaError::new(pointer, shape_error("type", expected));
    }
    let is_older_draft = (pointer.ends_with("/items") && error.instance().is_array())
        || (pointer.contains("/exclusiveM") && error.instance().is_boolean());
    let advice = if is_older_draft {
        "; if the schema uses an older draft, set $schema"
    } else {
        ""
    };
    let mut patterns = patterns.iter();
    let bad_pattern = patterns.find_map(|(pattern, pointer)| compile_pattern(pattern, pointer, syntax).err());
    bad_pattern.unwrap_or_else(|| {
        let message = truncate_for_error(&error.masked_with("the value").to_string());
        SchemaError::new(pointer, SchemaErrorKind::Invalid(message + advice))
    })
}

/// Returns each distinct regular expression with the pointer of one of its occurrences.
fn collect_patterns<'a>(graph: &SchemaGraph<'a>) -> BTreeMap<&'a str, String> {
    let mut found = BTreeMap::new();
    for subschema in &graph.subschemas {
        if let Some(pattern) = subschema.pattern() {
            found.insert(pattern, format!("{}/pattern", subschema.pointer));
        }
        let name_patterns = subschema.name_patterns();
        found.extend(name_patterns.map(|(pattern, target)| (pattern, graph.subschemas[target].pointer.clone())));
    }
    found
}

fn check_pattern_size(pattern: &str, pointer: &str) -> Result<(), SchemaError> {
    if pattern.len() > MAX_PATTERN_BYTES_V2 {
        let what = "bytes in one regular expression";
        return Err(SchemaError::too_many(pointer, what, MAX_PATTERN_BYTES_V2));
    }
    if pattern.matches(r"\p").count() + pattern.matches(r"\P").count() > MAX_UNICODE_CLASSES {
        let what = "Unicode classes in one regular expression";
        return Err(SchemaError::too_many(pointer, what, MAX_UNICODE_CLASSES));
    }
    Ok(())
}

fn compile_pattern(pattern: &str, pointer: &str, syntax: Syntax) -> Result<Validator<Metered>, SchemaError> {
    options(syntax).build(&json!({ "pattern": pattern })).map_err(|_| {
        let pattern = truncate_for_error(pattern);
        let why = "it is invalid, or too large when compiled".to_owned();
        SchemaError::new(pointer, SchemaErrorKind::Pattern { pattern, why })
    })
}

fn build_rule_tables(
    graph: &SchemaGraph<'_>,
    root_subschemas: &BTreeSet<usize>,
    rules: &[KeyRules],
    syntax: Syntax,
) -> Result<Vec<KeyRuleTable>, SchemaError> {
    let (mut tables, mut patterns) = (Vec::new(), 0);
    for subschema in root_subschemas.iter().map(|index| &graph.subschemas[*index]) {
        let edges = || subschema.edges.iter().filter(|edge| !edge.applies.is_in_place());
        if edges().all(|edge| rules[edge.target] == KeyRules::default()) {
            continue;
        }
        patterns += subschema.name_patterns().count();
        if patterns > MAX_PATTERNS {
            let what = "patternProperties next to x-confman keywords";
            return Err(SchemaError::too_many(&subschema.pointer, what, MAX_PATTERNS));
        }
        if tables.len() == MAX_SUBSCHEMAS {
            let what = "subschemas that apply x-confman keywords to keys";
            return Err(SchemaError::too_many(&subschema.pointer, what, MAX_SUBSCHEMAS));
        }
        let mut table = KeyRuleTable::default();
        for edge in edges() {
            let rules = rules[edge.target].clone();
            if let Applies::Property(name) = edge.applies {
                table.named.insert(name.to_owned(), rules);
            } else if let Applies::Matching(pattern) = edge.applies {
                let pointer = &graph.subschemas[edge.target].pointer;
                table.matching.push((compile_pattern(pattern, pointer, syntax)?, rules));
            } else if edge.applies == Applies::Additional {
                table.additional = rules;
            }
        }
        tables.push(table);
    }
    Ok(tables)
}
