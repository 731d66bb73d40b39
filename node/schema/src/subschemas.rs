//! Builds the graph of a schema's subschemas, with an edge wherever one applies another. References are resolved
//! through the same kind of registry that the validator uses.
//!
//! A subschema is any object or boolean that acts as a schema, such as each entry of `properties`. A resource is a
//! document, or a subschema with an `$id`. Its URI is the base against which the references inside it are resolved.
//!
//! The graph is built in three passes. The first adds everything that is nested under the root, and notes the
//! references. The second resolves those, which can add subschemas from stored schemas or from under unknown keywords.
//! The third rejects `x-confman-*` keywords in whatever has still not become a subschema.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::schema::{KeyRules, MAX_SCHEMA_BYTES, MAX_SUBSCHEMAS};
use jsonschema::{Draft, Registry, Uri};
use serde_json::{Map, Value};

use super::confman;
use super::documents::{ROOT_URI, SchemaDocument};
use super::error::{SchemaError, SchemaErrorKind, truncate_for_error};
use super::pointer::{decode_fragment, join};
use super::vocabulary::{self, Applicator, AppliesTo};

/// Maximum number of subschemas in a schema and the stored schemas that it references.
const MAX_SUBSCHEMAS_V2: usize = 50_000;
/// Limit on the total size of all subschema pointers, which the validator also stores.
const MAX_POINTER_BYTES: usize = 16 * 1024 * 1024;
/// Limit on the total size of the pointers of all keywords and their entries.
const MAX_KEYWORD_POINTER_BYTES: usize = 4 * MAX_POINTER_BYTES;

pub(super) struct Subschema<'a> {
    /// JSON pointer to the subschema, prefixed with its document's URI if that is not the root document.
    pub(super) pointer: String,
    pub(super) json: &'a Value,
    /// The subschemas that this one applies.
    pub(super) edges: Vec<Edge<'a>>,
    /// The per-key rules from this subschema's own keywords.
    pub(super) rules: KeyRules,
    /// The error for a reference that does not resolve. Reported only if validation can reach this subschema.
    pub(super) reference_error: Option<SchemaError>,
    pub(super) draft: Draft,
    pub(super) base_uri: Arc<Uri<String>>,
}

/// A link from a subschema to one that it applies.
#[derive(Clone, Copy)]
pub(super) struct Edge<'a> {
    pub(super) applies: AppliesTo<'a>,
    pub(super) target: usize,
    /// True if the draft lacks the keyword, or ignores it next to `$ref`.
    pub(super) is_ignored: bool,
}

impl<'a> Subschema<'a> {
    /// Returns the subschema's keywords and their values. A boolean schema has none.
    pub(super) fn keywords(&self) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
        self.json.as_object().into_iter().flatten()
    }

    pub(super) fn pattern(&self) -> Option<&'a str> {
        self.json.get("pattern")?.as_str()
    }

    /// Returns the `patternProperties` patterns, each with the index of its subschema.
    pub(super) fn property_name_patterns(&self) -> impl Iterator<Item = (&'a str, usize)> {
        self.edges.iter().filter_map(|edge| {
            let AppliesTo::MatchingProperties(pattern) = edge.applies else {
                return None;
            };
            Some((pattern, edge.target))
        })
    }

    /// Returns the indexes of the subschemas that this one applies to the same value.
    pub(super) fn in_place_targets(&self) -> impl Iterator<Item = usize> {
        let edges = self.edges.iter().filter(|edge| edge.applies.is_in_place());
        edges.map(|edge| edge.target)
    }

    pub(super) fn has_unevaluated_keyword(&self) -> bool {
        self.edges.iter().any(|edge| edge.applies == AppliesTo::Unevaluated)
    }

    /// Returns true for a `$ref` in draft 7 or earlier, where its sibling keywords are ignored.
    pub(super) fn ref_overrides_siblings(&self) -> bool {
        self.draft < Draft::Draft201909 && self.json.get("$ref").is_some()
    }
}

/// All subschemas of a schema and the edges between them. Index 0 is the root.
#[derive(Default)]
pub(super) struct SchemaGraph<'a> {
    pub(super) subschemas: Vec<Subschema<'a>>,
    /// Number of subschemas nested under the root. Those reached only through references come after them.
    pub(super) nested_count: usize,
    /// Each reference as (subschema index, keyword, text).
    pub(super) references: Vec<(usize, &'a str, &'a str)>,
    /// The documents and the subschemas with an `$id`, by their URI.
    resources: BTreeMap<String, Vec<&'a Value>>,
    /// The index of each subschema by its address and base URI, so that one which is reached twice is added once.
    index_by_address: BTreeMap<(*const Value, String), usize>,
    /// Values that were not parsed as schemas, such as those of unknown keywords, yet contain an `x-confman-*` keyword.
    /// Each is stored with its pointer.
    skipped_values: Vec<(String, &'a Value)>,
    /// Caches whether a resource conflicts with another of the same URI. Keyed by its address and the number of
    /// resources known for that URI.
    ambiguity_cache: BTreeMap<(*const Value, usize), bool>,
    pointer_bytes: usize,
    keyword_pointer_bytes: usize,
    /// True if the schema is a single document within the size limit of release 0.1.0.
    fits_v1_size_limit: bool,
}

impl<'a> SchemaGraph<'a> {
    /// Builds the graph of the first of `documents` and everything that it references in `registry`. `text_bytes` is
    /// the length of that document's source text.
    pub(super) fn build(
        documents: &'a [SchemaDocument],
        registry: &'a Registry<'a>,
        text_bytes: usize,
    ) -> Result<Self, SchemaError> {
        let root = &documents[0];
        if !is_schema(&root.json) {
            let defect = keyword_type_error("a schema", "an object, true or false");
            return Err(SchemaError::new("", defect));
        }
        let mut graph = Self {
            fits_v1_size_limit: documents.len() == 1 && text_bytes <= MAX_SCHEMA_BYTES,
            ..Self::default()
        };
        // Track resources by URI here to detect conflicts: the registry lets an `$id` in one document replace another
        // document.
        for document in documents {
            graph.resources.insert(document.uri.clone(), vec![&document.json]);
        }
        let base = jsonschema::uri::from_str(ROOT_URI).map_err(|error| to_reference_error("", &error))?;
        graph.add_nested(registry, &root.json, String::new(), &Arc::new(base), root.draft())?;
        graph.nested_count = graph.subschemas.len();
        graph.resolve_references(registry)?;
        graph.check_skipped_values()?;
        Ok(graph)
    }

    /// Returns true if the subschemas span several documents or `$id`s.
    pub(super) fn has_several_resources(&self) -> bool {
        self.subschemas
            .array_windows()
            .any(|[one, next]| one.base_uri != next.base_uri)
    }

    /// Adds a nested subschema, which may override its parent's base URI and draft, and returns its index.
    fn add_nested(
        &mut self,
        registry: &Registry<'_>,
        json: &'a Value,
        pointer: String,
        base: &Arc<Uri<String>>,
        draft: Draft,
    ) -> Result<usize, SchemaError> {
        let draft = draft.detect(json);
        if draft == Draft::Unknown {
            return Err(SchemaError::new(join(&pointer, "$schema"), SchemaErrorKind::Dialect));
        }
        let Some(id) = draft.create_resource_ref(json).id().map(str::to_owned) else {
            return self.add_subschema(registry, json, pointer, Arc::clone(base), draft);
        };
        let base = registry
            .resolve_uri(&base.as_ref().borrow(), &id)
            .map_err(|error| to_reference_error(&join(&pointer, draft.id_keyword()), &error))?;
        self.resources.entry(base.to_string()).or_default().push(json);
        self.add_subschema(registry, json, pointer, base, draft)
    }

    /// Adds `json` and everything nested in it, unless it is known already, and returns its index.
    fn add_subschema(
        &mut self,
        registry: &Registry<'_>,
        json: &'a Value,
        pointer: String,
        base_uri: Arc<Uri<String>>,
        draft: Draft,
    ) -> Result<usize, SchemaError> {
        let index = self.subschemas.len();
        let known = *self
            .index_by_address
            .entry((json, base_uri.to_string()))
            .or_insert(index);
        if known != index {
            return Ok(known);
        }
        self.pointer_bytes += pointer.len() + base_uri.as_str().len();
        if index >= MAX_SUBSCHEMAS_V2 {
            return Err(SchemaError::too_many(pointer, "subschemas", MAX_SUBSCHEMAS_V2));
        }
        self.check_path_limits(&pointer)?;
        let rules = json
            .as_object()
            .map(|members| confman::parse_key_rules(members, &pointer));
        self.subschemas.push(Subschema {
            rules: rules.transpose()?.unwrap_or_default(),
            pointer,
            json,
            edges: Vec::new(),
            reference_error: None,
            draft,
            base_uri,
        });
        for (keyword, value) in json.as_object().into_iter().flatten() {
            self.visit_keyword(registry, index, keyword, value)?;
        }
        Ok(index)
    }

    /// Adds the length of `pointer` to the running total, and rejects a schema whose paths would take too much memory
    /// or time.
    fn check_path_limits(&mut self, pointer: &str) -> Result<(), SchemaError> {
        self.keyword_pointer_bytes = self.keyword_pointer_bytes.saturating_add(pointer.len());
        // Release 0.1.0 has no such limits, and any schema that it compiled must keep compiling.
        if self.fits_v1_size_limit && self.subschemas.len() < MAX_SUBSCHEMAS && self.skipped_values.is_empty() {
            return Ok(());
        }
        if self.pointer_bytes > MAX_POINTER_BYTES {
            let what = "bytes in the paths of all subschemas";
            return Err(SchemaError::too_many("", what, MAX_POINTER_BYTES));
        }
        if self.keyword_pointer_bytes > MAX_KEYWORD_POINTER_BYTES {
            let what = "bytes in the paths of all keywords";
            return Err(SchemaError::too_many("", what, MAX_KEYWORD_POINTER_BYTES));
        }
        Ok(())
    }

    /// Handles one keyword of the subschema at `index`: notes a reference for later, or adds the subschemas that the
    /// keyword contains, with an edge to each that it applies.
    fn visit_keyword(
        &mut self,
        registry: &Registry<'_>,
        index: usize,
        keyword: &'a str,
        value: &'a Value,
    ) -> Result<(), SchemaError> {
        let pointer = join(&self.subschemas[index].pointer, keyword);
        self.check_path_limits(&pointer)?;

        if let ("$ref" | "$dynamicRef" | "$recursiveRef", Some(reference)) = (keyword, value.as_str()) {
            self.references.push((index, keyword, reference));
            return Ok(());
        }

        let Some((applicator, since)) = vocabulary::lookup_applicator(keyword, value.is_array()) else {
            if !vocabulary::DATA_KEYWORDS.contains(&keyword) && !confman::is_confman_keyword(keyword) {
                self.record_skipped(pointer, value);
            }
            return Ok(());
        };

        let parent = &self.subschemas[index];
        let (base, draft) = (Arc::clone(&parent.base_uri), parent.draft);
        // `since` is the first draft that has the keyword. Ignored subschemas are still added, so that references can
        // point to them and misplaced `x-confman-*` keywords in them are found.
        let is_ignored = draft < since || parent.ref_overrides_siblings();
        let children: Box<dyn Iterator<Item = _>> = match (applicator, value) {
            (Applicator::One(applies), _) => Box::new([(pointer, value, Some(applies))].into_iter()),
            (Applicator::List(applies), Value::Array(items)) => {
                let items = items.iter().enumerate();
                Box::new(items.map(move |(at, item)| (format!("{pointer}/{at}"), item, Some(applies(at)))))
            }
            (Applicator::Map(applies), Value::Object(members)) => Box::new(
                members
                    .iter()
                    .map(move |(name, member)| (join(&pointer, name), member, applies(name))),
            ),
            // The value has the wrong type. The meta-schema rejects it later, if the draft has the keyword.
            (Applicator::List(_) | Applicator::Map(_), _) => {
                self.record_skipped(pointer, value);
                return Ok(());
            }
        };

        for (pointer, child, applies) in children {
            if !is_schema(child) {
                self.check_path_limits(&pointer)?;
                self.record_skipped(pointer, child);
                continue;
            }
            let target = self.add_nested(registry, child, pointer, &base, draft)?;
            self.subschemas[index].edges.extend(applies.map(|applies| Edge {
                applies,
                target,
                is_ignored,
            }));
        }
        Ok(())
    }

    fn record_skipped(&mut self, pointer: String, value: &'a Value) {
        if find_confman_keyword(value, &BTreeSet::new()).is_some() {
            self.skipped_values.push((pointer, value));
        }
    }

    /// Turns each noted reference into edges. One that does not resolve only leaves a `reference_error`, because it is
    /// harmless in a definition that nothing uses.
    fn resolve_references(&mut self, registry: &'a Registry<'a>) -> Result<(), SchemaError> {
        let mut targets = Vec::new();
        // Resolving a reference may add subschemas with more references, so the list can grow during this loop.
        while let Some(&(index, keyword, reference)) = self.references.get(targets.len()) {
            let target = self.resolve_reference(registry, index, reference)?;
            if let Err(why) = target {
                let subschema = &mut self.subschemas[index];
                let reference = truncate_for_error(reference);
                let defect = SchemaErrorKind::Reference { reference, why };
                if !is_ref_keyword_ignored(subschema, keyword) {
                    subschema.reference_error = Some(SchemaError::new(join(&subschema.pointer, keyword), defect));
                }
            }
            targets.push(target.ok());
        }

        let mut anchors = BTreeMap::<&str, Vec<usize>>::new();
        for (index, subschema) in self.subschemas.iter().enumerate() {
            for name in dynamic_anchors(subschema.json) {
                anchors.entry(name).or_default().push(index);
            }
        }

        let mut count = 0;
        for (&(index, keyword, reference), target) in self.references.iter().zip(targets) {
            let Some(target) = target else { continue };
            let name = decode_fragment(reference);
            // `$recursiveRef` can only refer to an anchor without a name, and `$dynamicRef` to one that has a name.
            let fits_keyword = (keyword == "$recursiveRef") == name.is_empty();
            let is_dynamic = fits_keyword && dynamic_anchors(self.subschemas[target].json).any(|anchor| anchor == name);
            // Which of several dynamic anchors applies depends on the validator's path to this subschema, so each of
            // them gets a conditional edge.
            let candidates = anchors.get(name.as_str()).filter(|all| is_dynamic && all.len() > 1);
            let (applies, candidates) = candidates
                .map_or((AppliesTo::SameValue, std::slice::from_ref(&target)), |all| {
                    (AppliesTo::SameValueConditionally, all)
                });

            count += candidates.len();
            if count > MAX_SUBSCHEMAS_V2 {
                return Err(SchemaError::too_many("", "targets of references", MAX_SUBSCHEMAS_V2));
            }

            let is_ignored = is_ref_keyword_ignored(&self.subschemas[index], keyword);
            self.subschemas[index]
                .edges
                .extend(candidates.iter().map(|&target| Edge {
                    applies,
                    target,
                    is_ignored,
                }));
        }
        Ok(())
    }

    /// Resolves `reference` from the subschema at `index`. The inner result is the target's index, or the reason why
    /// the reference does not resolve.
    fn resolve_reference(
        &mut self,
        registry: &'a Registry<'a>,
        index: usize,
        reference: &str,
    ) -> Result<Result<usize, &'static str>, SchemaError> {
        const UNRESOLVED: &str = "does not resolve to a schema";
        const MAYBE_PASTED: &str = "does not resolve to a schema; if it is part of a pasted schema, store that on its own \
             and refer to it as confman:/PATH?revision=N";
        const EXTERNAL: &str = "points outside the document, and nothing is fetched: store that schema and refer to it as \
             confman:/PATH?revision=N";

        if reference.is_empty() {
            return Ok(Err("is empty; \"#\" is the whole schema"));
        }

        let resolver = registry.resolver(self.subschemas[index].base_uri.as_ref().clone());
        // Look up the resource first, which is the part before `#`, and then the fragment within it.
        let uri = reference.split_once('#').map_or(reference, |(uri, _)| uri);
        let document = resolver.lookup(if uri.is_empty() { "#" } else { uri });
        let Some(document) = document.ok().filter(|document| is_schema(document.contents())) else {
            let is_local = reference.starts_with('#');
            return Ok(Err(if is_local { UNRESOLVED } else { EXTERNAL }));
        };
        let (json, within, draft) = document.into_inner();
        let base = within.base_uri();

        // Several resources may have one URI only if they are equal.
        let same_uri = self.resources.get(base.as_str()).map_or_default(Vec::as_slice);
        let is_different = |other: &Value| !std::ptr::eq(other, json) && other != json;
        let differs = || same_uri.iter().copied().any(is_different);
        let known = self.ambiguity_cache.entry((std::ptr::from_ref(json), same_uri.len()));
        if *known.or_insert_with(differs) {
            return Ok(Err("is ambiguous: two schemas have that $id"));
        }

        let document = self.add_subschema(registry, json, format!("{uri}#"), base, draft)?;
        let target = resolver.lookup(reference).ok();
        let Some(target) = target.filter(|target| is_schema(target.contents())) else {
            // A local reference below the root may come from a pasted schema, in which `#` meant that schema's root.
            let is_nested = uri.is_empty() && index != document;
            return Ok(Err(if is_nested { MAYBE_PASTED } else { UNRESOLVED }));
        };
        let (json, within, draft) = target.into_inner();
        let pointer = format!("{}{}", self.subschemas[document].pointer, decode_fragment(reference));
        self.add_subschema(registry, json, pointer, within.base_uri(), draft)
            .map(Ok)
    }

    /// Rejects `x-confman-*` keywords under unknown keywords, where JSON Schema would silently ignore them.
    fn check_skipped_values(&self) -> Result<(), SchemaError> {
        let parsed_subschemas = self.index_by_address.keys().map(|(address, _)| *address).collect();
        for (pointer, value) in &self.skipped_values {
            if let Some((rest, keyword)) = find_confman_keyword(value, &parsed_subschemas) {
                let why = "is under a keyword that JSON Schema does not define, so it would be ignored";
                let keyword = truncate_for_error(keyword);
                let defect = SchemaErrorKind::Misplaced { keyword, why };
                return Err(SchemaError::new(format!("{pointer}{rest}"), defect));
            }
        }
        Ok(())
    }
}

fn is_schema(json: &Value) -> bool {
    json.is_object() || json.is_boolean()
}

/// Returns true if the draft of `subschema` lacks the reference keyword `keyword`.
fn is_ref_keyword_ignored(subschema: &Subschema<'_>, keyword: &str) -> bool {
    match keyword {
        "$dynamicRef" => subschema.draft != Draft::Draft202012,
        "$recursiveRef" => subschema.draft != Draft::Draft201909,
        _ => false,
    }
}

/// Yields the name of a `$dynamicAnchor`, and an empty name for `$recursiveAnchor`.
fn dynamic_anchors(json: &Value) -> impl Iterator<Item = &str> {
    let recursive = (json.get("$recursiveAnchor") == Some(&Value::Bool(true))).then_some("");
    recursive
        .into_iter()
        .chain(json.get("$dynamicAnchor").and_then(Value::as_str))
}

/// Finds the first `x-confman-*` keyword in `value` outside `parsed_subschemas`. Returns the pointer of the object that
/// contains the keyword, and the keyword.
fn find_confman_keyword<'v>(value: &'v Value, parsed_subschemas: &BTreeSet<*const Value>) -> Option<(String, &'v str)> {
    if parsed_subschemas.contains(&std::ptr::from_ref(value)) {
        return None;
    }
    let below = |token: &str, child| {
        find_confman_keyword(child, parsed_subschemas).map(|(rest, name)| (join("", token) + &rest, name))
    };
    let in_object = |members: &'v Map<String, Value>| {
        let own = confman::find_keyword(members, |_| true).map(|name| (String::new(), name));
        own.or_else(|| members.iter().find_map(|(name, member)| below(name, member)))
    };
    let mut items = value.as_array().into_iter().flatten().enumerate();
    let in_items = items.find_map(|(at, item)| below(&at.to_string(), item));
    in_items.or_else(|| value.as_object().and_then(in_object))
}

pub(super) fn keyword_type_error(keyword: &str, wanted: &'static str) -> SchemaErrorKind {
    let keyword = keyword.to_owned();
    SchemaErrorKind::Shape { keyword, wanted }
}

fn to_reference_error(pointer: &str, error: &jsonschema::ReferencingError) -> SchemaError {
    let message = truncate_for_error(&error.to_string());
    SchemaError::new(pointer, SchemaErrorKind::Invalid(message))
}
