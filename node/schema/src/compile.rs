//! Compiles schema text into a validator. Rejects a schema that would loop or exceed the resource limits, or that has
//! an `x-confman-*` keyword that would be silently ignored.
//!
//! Compiling parses the documents, builds and checks the graph of their subschemas, and derives a `SchemaSummary` from
//! it. It then instruments the documents, which adds the keywords that charge a validation's work to its budget, and
//! passes them to `jsonschema`. If the schema has a `contentSchema`, a second validator is built for those: the content
//! index. A schema may be compiled several times, because some failures are retried with its `$id` or in lenient mode.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::key_names::{KeyNames, NamePatterns};
use confman_core::digest::Digest;
use confman_core::schema::{KeyRules, MAX_COMPILED_PATTERN_BYTES, MAX_PATTERNS, MAX_SUBSCHEMAS};
use jsonschema::error::ValidationErrorKind;
use jsonschema::{PatternOptions, Retrieve, ValidationError, ValidationOptions, Validator};
use serde_json::{Value, json};

use super::budget::{self, Budget, BudgetExhausted, charge};
use super::compact::CompactJson;
use super::content::{ContentIndex, ContentKeyword};
use super::content_schemas::{build_index, content_id};
use super::documents::{self, OfflineRetriever, ROOT_URI, SchemaDocument};
use super::error::{SchemaError, SchemaErrorKind, truncate_for_error};
use super::ineffective::IneffectiveKeywords;
use super::instrument::{COMPILE_COST_KEYWORD, CompileCounter, NoOpKeyword, SubschemaCosts};
use super::measure::regex_bytes;
use super::metered::{MeteredJson, MeteredNode};
use super::outline::Outline;
use super::setting_scope::SettingScope;
use super::source::SchemaSource;
use super::subschemas::{SchemaGraph, Subschema, keyword_type_error};
use super::vocabulary::{self, AppliesTo, CONTENT_KEYWORD};
use super::{analysis, confman, host_names, patterns, version_one};

const MAX_DISTINCT_PATTERNS: usize = 500;

/// The compiler spends steps on each copy of a subschema, and a copy takes this much memory per step.
const BYTES_PER_COMPILE_STEP: u64 = 4;

/// Maximum number of patterns over [`MAX_COMPILED_PATTERN_BYTES`], such as counted repetitions of a Unicode class.
const MAX_LARGE_PATTERNS: usize = 16;
const MAX_LARGE_PATTERN_BYTES: usize = 4 * 1024 * 1024;

/// Maximum length of a regular expression's source text. A regex is fully parsed before its compiled size is checked,
/// and each `\p{…}` expands to kilobytes.
const MAX_PATTERN_BYTES_V2: usize = 64 * 1024;
/// Maximum number of `\p{…}` and `\P{…}` classes in one regular expression.
const MAX_UNICODE_CLASSES: usize = 512;

#[derive(Clone, Copy, PartialEq, Eq)]
enum CompileMode {
    /// The behaviour of release 0.1.0. Nearly every schema compiles in this mode.
    Strict,
    /// Also accepts large regular expressions, and references that are not percent-encoded.
    Lenient,
}

impl CompileMode {
    fn pattern_size_limit(self) -> usize {
        match self {
            Self::Strict => MAX_COMPILED_PATTERN_BYTES,
            Self::Lenient => MAX_LARGE_PATTERN_BYTES,
        }
    }
}

/// A schema's per-key rules, and the properties found by analysis.
#[expect(clippy::struct_excessive_bools, reason = "they are independent properties")]
pub(super) struct SchemaSummary {
    /// Digest of the canonical text.
    pub(super) digest: Digest,
    pub(super) rule_tables: Vec<KeyRuleTable>,
    pub(super) key_names: KeyNames,
    pub(super) setting_scope: SettingScope,
    /// Whether each key can be validated without the others. Unlike `has_independent_keys`, a top-level `required`
    /// makes this false.
    pub(super) is_property_only: bool,
    /// Whether `required` is the only keyword about the whole namespace, if there is any.
    pub(super) has_independent_keys: bool,
    /// Whether no keyword concerns a key without naming it.
    pub(super) names_all_its_keys: bool,
    /// The lowest cluster version at which every member can compile the schema.
    pub(super) cluster_version: u16,
    /// Whether the schema has a content keyword that can be enforced.
    pub(super) has_content: bool,
    pub(super) content_error: Option<SchemaError>,
    /// Whether translating the regular expressions would change one that is in use.
    pub(super) has_untranslated_pattern: bool,
    pub(super) ineffective: IneffectiveKeywords,
}

/// A validator with an estimate of its memory.
pub(super) struct SizedValidator {
    pub(super) inner: Validator<MeteredJson>,
    pub(super) memory_bytes: u64,
    pub(super) outline: Outline,
    /// The content keywords of `inner` hold this only weakly.
    content_index: Arc<ContentIndex>,
}

impl SizedValidator {
    pub(super) fn content_validator(&self) -> Option<&Validator<MeteredJson>> {
        self.content_index.get()?.as_ref().ok()
    }

    fn set_content_index(&mut self, built: Result<Self, SchemaError>) {
        let bytes = built.as_ref().map_or(0, |index| index.memory_bytes);
        self.memory_bytes = self.memory_bytes.saturating_add(bytes);
        drop(self.content_index.set(built.map(|index| index.inner)));
    }
}

pub(super) type Compilation = Result<(SchemaSummary, Arc<SizedValidator>), SchemaError>;

/// Each distinct regular expression, with the pointer of one of its occurrences.
type Patterns = BTreeMap<String, String>;

/// The per-key rules from one subschema's `properties`, `patternProperties` and `additionalProperties`.
#[derive(Default)]
pub(super) struct KeyRuleTable {
    by_name: BTreeMap<String, KeyRules>,
    by_pattern: Vec<(Arc<Validator<MeteredJson>>, KeyRules)>,
    additional: KeyRules,
    pub(super) memory_bytes: usize,
}

impl KeyRuleTable {
    pub(super) fn rules(&self) -> impl Iterator<Item = &KeyRules> {
        let matching = self.by_pattern.iter().map(|(_, rules)| rules);
        self.by_name.values().chain(matching).chain([&self.additional])
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name.keys().map(String::as_str)
    }

    /// Returns a copy that lists no names but those in `kept`.
    pub(super) fn keep_only(&self, kept: &BTreeSet<&str>) -> Self {
        let listed = kept.iter().filter_map(|name| self.by_name.get_key_value(*name));
        Self {
            by_name: listed.map(|(name, rules)| (name.clone(), rules.clone())).collect(),
            by_pattern: self.by_pattern.clone(),
            additional: self.additional.clone(),
            memory_bytes: self.memory_bytes,
        }
    }

    /// Returns what all of `tables` say about exactly the name `key`.
    pub(super) fn merged_rules(tables: &[Self], key: &str) -> KeyRules {
        let rules = tables.iter().map(|table| table.rules_for(key));
        rules.fold(KeyRules::default(), KeyRules::merge)
    }

    pub(super) fn rules_for(&self, key: &str) -> KeyRules {
        self.named_rules(key).unwrap_or_else(|| self.additional.clone())
    }

    /// Returns the rules from `properties` and `patternProperties`, or `None` if neither covers `key`.
    pub(super) fn named_rules(&self, key: &str) -> Option<KeyRules> {
        let named = self.by_name.get(key);
        let text = CompactJson::string(key);
        let matching = self
            .by_pattern
            .iter()
            .filter(|(pattern, _)| pattern.is_valid(MeteredNode::root(text.root())));
        let found = named.into_iter().chain(matching.map(|(_, rules)| rules));
        found.cloned().reduce(KeyRules::merge)
    }
}

pub(super) fn compile(source: &SchemaSource) -> Compilation {
    // A top-level `$id` is often an invalid URI, or the same in several revisions. So compile without the top-level
    // `$id`s first, and with them only if a reference fails to resolve.
    let compiled = budget::with_large_stack(|| match compile_in_mode(source, false, CompileMode::Strict) {
        Err(error) if matches!(error.defect, SchemaErrorKind::Reference { .. }) => {
            compile_in_mode(source, true, CompileMode::Strict)
        }
        compiled => compiled,
    });
    compiled.map_err(|error| match parse_root(source) {
        Ok(document) => clamp_error_pointer(error, &document),
        Err(_) => error,
    })
}

pub(super) fn parse_root(source: &SchemaSource) -> Result<Value, SchemaError> {
    Ok(SchemaDocument::parse(ROOT_URI.to_owned(), &source.texts()?[0].1)?
        .0
        .json)
}

/// Parses each text, and returns the documents with the digests of their canonical forms.
fn parse_documents(
    texts: &[(&str, Cow<'_, str>)],
    keeps_ids: bool,
    translates_patterns: bool,
) -> Result<(Vec<SchemaDocument>, Vec<Digest>), SchemaError> {
    let parsed = texts.iter().map(|(uri, text)| {
        let (mut document, canonical) = SchemaDocument::parse((*uri).to_owned(), text)?;
        if !keeps_ids {
            document.remove_id();
        }
        if translates_patterns {
            patterns::translate_all(&mut document.json);
        }
        Ok((document, Digest::of(canonical.as_bytes())))
    });
    parsed.collect()
}

/// Estimates the memory of the validator for `source` without building it, or returns 0 if compiling would fail before
/// it builds one. Patterns and references can make a few kilobytes of text take tens of megabytes.
pub(super) fn estimate_validator_bytes(source: &SchemaSource) -> u64 {
    let estimate = |keeps_ids: bool| -> Result<u64, SchemaError> {
        let texts = source.texts()?;
        let (documents, _) = parse_documents(&texts, keeps_ids, source.translates_patterns)?;
        let registry = documents::build_registry(&documents)?;
        let graph = SchemaGraph::build(&documents, &registry, texts[0].1.len())?;
        let costs = SubschemaCosts::new(&graph, &analysis::topological_order(&graph)?.leaves_first);
        let patterns = collect_patterns(&graph).into_keys();
        let sizes = patterns.map(|pattern| regex_bytes(&pattern, MAX_LARGE_PATTERN_BYTES));
        let copies = costs.total_compile_steps().saturating_mul(BYTES_PER_COMPILE_STEP);
        Ok(sizes.fold(costs.validator_bytes.saturating_add(copies), u64::saturating_add))
    };
    budget::with_large_stack(|| estimate(false).or_else(|_| estimate(true))).unwrap_or(0)
}

/// Compiles `source`, and retries in lenient mode if the strict one fails. Parsed documents are large, so each attempt
/// parses its own and rewrites them in place.
fn compile_in_mode(source: &SchemaSource, keeps_ids: bool, mode: CompileMode) -> Compilation {
    let texts = source.texts()?;
    let (mut documents, digests) = parse_documents(&texts, keeps_ids, source.translates_patterns)?;
    let Analysis {
        summary,
        costs,
        patterns,
        upfront_steps,
        content_index,
        outline,
    } = Analysis::new(&texts[0].1, digests[0], &documents, mode)?;
    drop(texts);

    for document in &mut documents {
        costs.instrument(&mut document.json, mode == CompileMode::Lenient);
    }
    let builder = ValidatorBuilder {
        costs,
        upfront_steps,
        mode,
        content_index: Arc::default(),
    };

    let mut validator = match builder.build(&documents[0], &documents[1..])? {
        Ok(validator) => validator,
        Err(error) if may_retry(mode, &patterns) => {
            drop((summary, outline, builder, documents, error));
            return compile_in_mode(source, keeps_ids, CompileMode::Lenient);
        }
        Err(error) => return Err(to_schema_error(&error, &patterns, mode)),
    };

    let sizes = patterns
        .keys()
        .map(|pattern| regex_bytes(pattern, mode.pattern_size_limit()));
    validator.memory_bytes = sizes.fold(validator.memory_bytes, u64::saturating_add);
    validator.memory_bytes = validator.memory_bytes.saturating_add(outline.memory_bytes() as u64);
    validator.outline = outline;

    let mut summary = summary?;
    if let Some(index) = content_index {
        let built = builder.build(&index, &documents);
        let built = built.and_then(|built| built.map_err(|error| to_schema_error(&error, &patterns, mode)));
        summary.content_error = built.as_ref().err().cloned();
        validator.set_content_index(built);
    }
    drop((builder, documents));

    // If a `contentSchema` is all that failed, lenient mode may still compile it.
    if summary.content_error.is_some()
        && may_retry(mode, &patterns)
        && let Ok((mut lenient, validator)) = compile_in_mode(source, keeps_ids, CompileMode::Lenient)
    {
        // Earlier releases do not compile a `contentSchema`, so it does not raise the version that they need.
        lenient.cluster_version = summary.cluster_version;
        return Ok((lenient, validator));
    }
    Ok((summary, Arc::new(validator)))
}

/// Returns whether a schema that fails in `mode` may be compiled again in lenient mode. It may if at most
/// `MAX_LARGE_PATTERNS` of its patterns fail in strict mode.
fn may_retry(mode: CompileMode, patterns: &Patterns) -> bool {
    let is_large = |pattern: &&String| compile_pattern(pattern, "", CompileMode::Strict).is_err();
    mode == CompileMode::Strict && patterns.keys().filter(is_large).nth(MAX_LARGE_PATTERNS).is_none()
}

/// Everything that is derived from the schema's graph, which is freed before the validator is built.
struct Analysis {
    /// An error here is reported only if the validator has none.
    summary: Result<SchemaSummary, SchemaError>,
    costs: SubschemaCosts,
    patterns: Patterns,
    upfront_steps: u64,
    content_index: Option<SchemaDocument>,
    outline: Outline,
}

impl Analysis {
    /// Analyses the first of `documents`; the others are the stored schemas that it references. `text` and `digest`
    /// belong to the first.
    fn new(text: &str, digest: Digest, documents: &[SchemaDocument], mode: CompileMode) -> Result<Self, SchemaError> {
        let registry = documents::build_registry(documents)?;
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

        let is_version_one = mode == CompileMode::Strict && version_one::is_v1_compatible(text, &graph, &order);
        let costs = SubschemaCosts::new(&graph, &order.leaves_first);
        // A schema that 0.1.0 compiled may already be bound to a namespace and must keep compiling, so it is not
        // charged the estimated compile cost.
        let upfront_steps = if is_version_one { 0 } else { costs.total_compile_steps() };
        // The steps also bound the memory of the rules below.
        Budget::Full
            .run(|| charge(upfront_steps))
            .map_err(|BudgetExhausted| too_complex_error())?;

        let root_subschemas = analysis::root_subschemas(&graph);
        let relates_keys = |index: &usize, ignored: &[&str]| {
            let subschema = &graph.subschemas[*index];
            let mut keywords = subschema.keywords().map(|(keyword, _)| keyword.as_str());
            keywords.any(|keyword| vocabulary::CROSS_KEY_KEYWORDS.contains(&keyword) && !ignored.contains(&keyword))
                || subschema
                    .edges
                    .iter()
                    .any(|edge| edge.applies == AppliesTo::SameValueConditionally)
        };

        let rules = analysis::effective_rules(&graph, &order.leaves_first);
        let reachable = analysis::reachable_subschemas(&graph);
        let compile_name_pattern = |pattern: &str| compile_pattern(pattern, "", CompileMode::Strict).ok();
        let built = build_rule_tables(&graph, &root_subschemas, &rules, mode);
        let mut summary = built.map(|(rule_tables, compiled)| SchemaSummary {
            digest,
            rule_tables,
            key_names: KeyNames::find(&graph, &order.leaves_first, &rules, compiled, &compile_name_pattern),
            setting_scope: SettingScope::default(),
            is_property_only: !root_subschemas.iter().any(|index| relates_keys(index, &[])),
            has_independent_keys: !root_subschemas.iter().any(|index| relates_keys(index, &["required"])),
            names_all_its_keys: root_subschemas
                .iter()
                .all(|index| vocabulary::names_all_its_keys(graph.subschemas[*index].json)),
            cluster_version: if is_version_one { 1 } else { 2 },
            has_content: reachable
                .iter()
                .any(|index| content_id(&graph.subschemas[*index]).is_some()),
            content_error: None,
            has_untranslated_pattern: reachable
                .iter()
                .any(|index| has_untranslated_pattern(&graph.subschemas[*index])),
            ineffective: IneffectiveKeywords::find(&graph, &order.leaves_first, &reachable, &compile_name_pattern),
        });

        if let Ok(summary) = &mut summary {
            summary.setting_scope = SettingScope::find(&graph, &summary.key_names);
        }
        Ok(Self {
            summary,
            costs,
            patterns,
            upfront_steps,
            content_index: build_index(documents, &graph, &reachable),
            outline: Outline::new(&graph),
        })
    }
}

/// Builds the validators of one schema from its instrumented documents.
struct ValidatorBuilder {
    costs: SubschemaCosts,
    upfront_steps: u64,
    mode: CompileMode,
    content_index: Arc<ContentIndex>,
}

impl ValidatorBuilder {
    /// Builds the validator for `root`, which may refer to `others`. The inner error comes from `jsonschema`; the outer
    /// one reports an exceeded limit.
    fn build(
        &self,
        root: &SchemaDocument,
        others: &[SchemaDocument],
    ) -> Result<Result<SizedValidator, ValidationError<'static>>, SchemaError> {
        let registry = documents::build_registry(others)?;
        let index = Arc::downgrade(&self.content_index);
        let compilations = CompileCounter::default();
        let options = validator_options(self.mode).with_keyword(COMPILE_COST_KEYWORD, move |subschema, steps, _| {
            compilations.charge(subschema, steps);
            Ok(Box::new(NoOpKeyword))
        });
        let options = options.with_keyword(CONTENT_KEYWORD, move |subschema, id, _| {
            Ok(Box::new(ContentKeyword::new(subschema, id, index.clone())))
        });
        // One check serves all documents, so it must not be stricter than any of their drafts.
        let oldest_draft = others.iter().map(SchemaDocument::draft).fold(root.draft(), Ord::min);
        let options = options
            .with_format("hostname", host_names::hostname_check(oldest_draft))
            .with_format("email", host_names::email_check())
            .with_draft(root.draft())
            .with_base_uri(root.uri.clone())
            .with_registry(&registry);
        let built = Budget::Full.run(|| {
            charge(self.upfront_steps);
            let steps_before = budget::steps_left();
            options.build(&root.json).map(|inner| {
                let copies = BYTES_PER_COMPILE_STEP * (steps_before - budget::steps_left());
                SizedValidator {
                    inner,
                    outline: Outline::default(),
                    memory_bytes: self.costs.validator_bytes.saturating_add(copies),
                    content_index: Arc::clone(&self.content_index),
                }
            })
        });
        built.map_err(|BudgetExhausted| too_complex_error())
    }
}

fn too_complex_error() -> SchemaError {
    let why = "too complex to compile: its references multiply into too many subschemas";
    SchemaError::new("", SchemaErrorKind::Invalid(why.to_owned()))
}

/// Validator options: enforce known formats, use the linear-time regex engine, and never fetch remote schemas.
fn validator_options<'a>(mode: CompileMode) -> ValidationOptions<'a, Arc<dyn Retrieve>, MeteredJson> {
    let patterns = PatternOptions::regex()
        .size_limit(mode.pattern_size_limit())
        .dfa_size_limit(MAX_COMPILED_PATTERN_BYTES);
    jsonschema::options_for::<MeteredJson>()
        .with_retriever(OfflineRetriever)
        .should_validate_formats(true)
        .with_pattern_options(patterns)
        .with_keyword(confman::ALLOWED_VALUES, confman::compile_allowed_values)
        // The validator would assert these in drafts 6 and 7. `ContentKeyword` does that, for newer bindings only.
        .with_keyword("contentEncoding", |_, _, _| Ok(Box::new(NoOpKeyword)))
        .with_keyword("contentMediaType", |_, _, _| Ok(Box::new(NoOpKeyword)))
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
fn to_schema_error(error: &ValidationError<'_>, patterns: &Patterns, mode: CompileMode) -> SchemaError {
    let pointer = error.instance_path().as_str();
    // For an invalid `type`, the meta-schema reports only that no alternative matches, so give a clearer message.
    if matches!(error.kind(), ValidationErrorKind::AnyOf { .. }) && pointer.ends_with("/type") {
        let expected = "array, boolean, integer, null, number, object, string, or a list of these";
        return SchemaError::new(pointer, keyword_type_error("type", expected));
    }
    let is_older_draft = (pointer.ends_with("/items") && error.instance().is_array())
        || (pointer.contains("/exclusiveM") && error.instance().is_boolean());
    let advice = if is_older_draft {
        "; if the schema uses an older draft, set $schema"
    } else {
        ""
    };
    let mut patterns = patterns.iter();
    let bad_pattern = patterns.find_map(|(pattern, pointer)| compile_pattern(pattern, pointer, mode).err());
    bad_pattern.unwrap_or_else(|| {
        let message = truncate_for_error(&error.masked_with("the value").to_string());
        SchemaError::new(pointer, SchemaErrorKind::Invalid(message + advice))
    })
}

fn collect_patterns(graph: &SchemaGraph<'_>) -> Patterns {
    let mut found = BTreeMap::new();
    for subschema in &graph.subschemas {
        if let Some(pattern) = subschema.pattern() {
            found.insert(pattern.to_owned(), format!("{}/pattern", subschema.pointer));
        }
        let name_patterns = subschema.property_name_patterns();
        found.extend(
            name_patterns.map(|(pattern, target)| (pattern.to_owned(), graph.subschemas[target].pointer.clone())),
        );
    }
    found
}

fn has_untranslated_pattern(subschema: &Subschema<'_>) -> bool {
    let name_patterns = subschema.property_name_patterns().map(|(pattern, _)| pattern);
    name_patterns
        .chain(subschema.pattern())
        .any(patterns::needs_translation)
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

fn compile_pattern(pattern: &str, pointer: &str, mode: CompileMode) -> Result<Validator<MeteredJson>, SchemaError> {
    validator_options(mode)
        .build(&json!({ "pattern": pattern }))
        .map_err(|_| {
            let why = patterns::describe_refusal(pattern).to_owned();
            let pattern = truncate_for_error(pattern);
            SchemaError::new(pointer, SchemaErrorKind::Pattern { pattern, why })
        })
}

/// Builds a table for each of `root_subschemas` that gives some key an `x-confman-*` rule. Also returns the compiled
/// `patternProperties`, so that `KeyNames` need not compile them again.
fn build_rule_tables(
    graph: &SchemaGraph<'_>,
    root_subschemas: &BTreeSet<usize>,
    rules: &[KeyRules],
    mode: CompileMode,
) -> Result<(Vec<KeyRuleTable>, NamePatterns), SchemaError> {
    let mut compiled = NamePatterns::new();
    let (mut tables, mut patterns) = (Vec::new(), 0);
    for subschema in root_subschemas.iter().map(|index| &graph.subschemas[*index]) {
        let edges = || subschema.edges.iter().filter(|edge| !edge.applies.is_in_place());
        if edges().all(|edge| rules[edge.target] == KeyRules::default()) {
            continue;
        }

        patterns += subschema.property_name_patterns().count();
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
            if let AppliesTo::Property(name) = edge.applies {
                table.by_name.insert(name.to_owned(), rules);
            } else if let AppliesTo::MatchingProperties(pattern) = edge.applies {
                let pointer = &graph.subschemas[edge.target].pointer;
                table.memory_bytes +=
                    usize::try_from(regex_bytes(pattern, mode.pattern_size_limit())).unwrap_or_default();
                let matcher = Arc::new(compile_pattern(pattern, pointer, mode)?);
                compiled.insert(pattern.to_owned(), Arc::clone(&matcher));
                table.by_pattern.push((matcher, rules));
            } else if edge.applies == AppliesTo::AdditionalProperties {
                table.additional = rules;
            }
        }

        // A name without rules only serves to exempt its key from `additionalProperties`.
        if table.additional == KeyRules::default() {
            table.by_name.retain(|_, rules| *rules != KeyRules::default());
        }

        let entry_bytes =
            |rules: &KeyRules| 2 * size_of::<(String, KeyRules)>() + rules.deprecated.as_ref().map_or(0, String::len);
        let names = table.by_name.keys().map(String::len);
        table.memory_bytes += table.rules().map(entry_bytes).chain(names).sum::<usize>();
        tables.push(table);
    }

    Ok((tables, compiled))
}
