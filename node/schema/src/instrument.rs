//! Rewrites a schema so that it charges its own cost to the validation budget. It gets a [`SubschemaSurcharge`]
//! on each subschema whose work is not covered by the charges for reading the value, and a keyword that bounds the
//! compiler's work.
//!
//! Users write schemas, and a small one can take very long to compile or evaluate, for example through references that
//! multiply. The budget counts that work in steps, and aborts a run that takes too many. `SubschemaCosts::new`
//! estimates the costs from the graph, and `instrument` writes them into the JSON that the validator is built from.
//!
//! For example, a subschema with a `pattern` gains `"enum": [surcharge]`. Every value matches that item, and comparing
//! with it charges the cost of the regular expression before it runs.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use jsonschema::{Keyword, ValidationError};
use serde_json::{Map, Value, json};

use super::budget::charge;
use super::content_schemas::content_id;
use super::measure::{MAP_NODE_BYTES, memory_footprint, regex_steps_per_char};
use super::metered::{MeteredJson, MeteredNode, SubschemaSurcharge};
use super::pointer::encode_fragment;
use super::subschemas::{SchemaGraph, Subschema};
use super::vocabulary::{self, CONTENT_KEYWORD};

/// An internal keyword whose value is a number of steps, charged to the budget each time its subschema is compiled.
pub(super) const COMPILE_COST_KEYWORD: &str = "\0x-confman-compile";
/// Steps charged for compiling one subschema, or for following one edge for `unevaluatedProperties`. The cost is mostly
/// retained memory.
const COMPILE_STEPS: u64 = 200;
/// Keywords whose value the validator copies into each error that they cause.
const QUOTED_KEYWORDS: [&str; 6] = [
    "const",
    "dependencies",
    "dependentRequired",
    "not",
    "pattern",
    "required",
];
/// A leaf subschema gets a surcharge if each of its errors can copy more than this many bytes of the schema.
const MAX_UNCHARGED_QUOTED_BYTES: u64 = 512;

/// Annotations that the validator would keep a copy of. They are removed if they are strings, which are always valid
/// and never the target of a reference.
const TEXT_ANNOTATIONS: [&str; 4] = ["$comment", "default", "description", "title"];
/// Approximate memory of one compiled subschema or keyword, excluding its path and its value.
const NODE_BYTES: u64 = 160;

/// The changes to make to one subschema.
struct Instrumentation {
    /// What each evaluation is charged, or `None` if the charges for reading the value are enough.
    surcharge: Option<SubschemaSurcharge>,
    compile_steps: u64,
    /// False if only a reference makes it a subschema. It may then also be data, such as the value of a `const`.
    is_nested: bool,
    /// Set if the subschema describes a file inside text. `CONTENT_KEYWORD` finds its `contentSchema` by this name.
    content_id: Option<String>,
}

/// The validation and compilation costs of each subschema.
pub(super) struct SubschemaCosts {
    /// Keyed by subschema address.
    subschemas: BTreeMap<*const Value, Instrumentation>,
    /// Estimated memory of the validator, excluding regular expressions and subschemas that are compiled repeatedly.
    pub(super) validator_bytes: u64,
    /// True if the schema has several resources (documents or `$id`s). A subschema is then compiled once per sequence
    /// of resources that leads to it.
    compiles_repeatedly: bool,
    /// Worst-case memory of the `x-confman-deprecated` messages, once copied into the rules of every subschema.
    deprecation_message_bytes: u64,
}

impl SubschemaCosts {
    /// Computes the costs for `graph`. In `leaves_first`, each subschema comes before those that apply it.
    pub(super) fn new(graph: &SchemaGraph<'_>, leaves_first: &[usize]) -> Self {
        // Per subschema, summed over it and the subschemas that it applies to the same value (references expanded): the
        // number of edges, and the steps of `patternProperties`.
        let mut expanded = vec![(0_u64, 0_u64); graph.subschemas.len()];
        let (mut subschemas, mut validator_bytes) = (BTreeMap::new(), 0_u64);

        for &index in leaves_first {
            let subschema = &graph.subschemas[index];
            let mut surcharge = own_surcharge(subschema);
            let own = (1 + subschema.edges.len() as u64, surcharge.per_name_byte);
            let (edges, name_steps) = subschema.in_place_targets().fold(own, |sum, target| {
                let (edges, name_steps) = expanded[target];
                (sum.0.saturating_add(edges), sum.1.saturating_add(name_steps))
            });
            expanded[index] = (edges, name_steps);

            // For `unevaluated…`, `anyOf` and `oneOf` the compiler expands references, to track evaluated members and
            // to distinguish alternatives.
            let steps_per_edge = if subschema.has_unevaluated_keyword() {
                surcharge.per_name_byte = name_steps;
                COMPILE_STEPS
            } else {
                let has = |keyword: &str| subschema.json.get(keyword).is_some();
                4 * u64::from(has("anyOf") || has("oneOf"))
            };

            // Boolean schemas, and `$ref`s whose siblings are ignored, cannot carry the cost keyword, so their parent
            // is charged instead.
            let children = subschema.edges.iter().map(|edge| &graph.subschemas[edge.target]);
            let keywordless = children.filter(|child| child.json.is_boolean() || child.ref_overrides_siblings());
            let own_steps = COMPILE_STEPS * (1 + keywordless.count() as u64);
            let compile_steps = edges.saturating_mul(steps_per_edge).saturating_add(own_steps);

            // A subschema needs no surcharge if it applies no other, runs no regular expression, and has small errors.
            let is_free = subschema.edges.is_empty()
                && surcharge.per_text_byte == 0
                && surcharge.quoted_bytes <= MAX_UNCHARGED_QUOTED_BYTES;
            let own_bytes = keyword_bytes(subschema) + if is_free { 0 } else { 4 * NODE_BYTES };
            validator_bytes = validator_bytes.saturating_add(compile_steps).saturating_add(own_bytes);
            let costs = Instrumentation {
                surcharge: (!is_free).then_some(surcharge),
                compile_steps,
                is_nested: index < graph.nested_count,
                content_id: content_id(subschema),
            };
            subschemas.insert(std::ptr::from_ref(subschema.json), costs);
        }

        // In the worst case, every subschema inherits every `x-confman-deprecated` message.
        let rules = graph.subschemas.iter().map(|subschema| &subschema.rules);
        let messages = rules.filter_map(|rules| rules.deprecated.as_ref());
        Self {
            deprecation_message_bytes: (messages.map(String::len).sum::<usize>() as u64)
                * graph.subschemas.len() as u64,
            subschemas,
            validator_bytes,
            compiles_repeatedly: graph.has_several_resources(),
        }
    }

    /// Estimates the steps of compiling each subschema once.
    pub(super) fn total_compile_steps(&self) -> u64 {
        let steps = self.subschemas.values().map(|costs| costs.compile_steps);
        steps.fold(self.deprecation_message_bytes, u64::saturating_add)
    }

    /// Adds the surcharges to `value`, a document that the graph was built from and that has not moved since. JSON
    /// pointers to subschemas stay valid.
    ///
    /// Subschemas are recognized by their address in memory. `encodes_references` is set in lenient mode, which accepts
    /// a `$ref` that is not percent-encoded.
    pub(super) fn instrument(&self, value: &mut Value, encodes_references: bool) {
        let costs = self.subschemas.get(&std::ptr::from_ref(value));
        for item in value.as_array_mut().into_iter().flatten() {
            self.instrument(item, encodes_references);
        }
        let Value::Object(members) = value else { return };
        // Members come first, because changing the map changes their addresses.
        for member in members.values_mut() {
            self.instrument(member, encodes_references);
        }
        let Some(costs) = costs else { return };
        if costs.is_nested {
            members.retain(|keyword, value| !is_text_annotation(keyword, value));
        }
        if let Some(surcharge) = costs.surcharge {
            add_surcharge(members, surcharge);
        }
        if let (Some(Value::String(reference)), true) = (members.get_mut("$ref"), encodes_references) {
            *reference = encode_fragment(reference);
        }
        if let Some(id) = &costs.content_id {
            members.insert(CONTENT_KEYWORD.to_owned(), Value::from(id.as_str()));
        }
        if self.compiles_repeatedly {
            members.insert(COMPILE_COST_KEYWORD.to_owned(), Value::from(costs.compile_steps));
        }
    }
}

fn is_text_annotation(keyword: &str, value: &Value) -> bool {
    value.is_string() && TEXT_ANNOTATIONS.contains(&keyword)
}

/// Estimates the memory of a subschema's compiled keywords, excluding the subschemas that they apply.
fn keyword_bytes(subschema: &Subschema<'_>) -> u64 {
    let (mut bytes, mut has_annotations) = (subschema.pointer.len() as u64, false);
    for (keyword, value) in subschema
        .keywords()
        .filter(|(keyword, value)| !is_text_annotation(keyword, value))
    {
        has_annotations |= !subschema.draft.is_known_keyword(keyword);
        let copies = match keyword.as_str() {
            "enum" => 2,
            "not" => 1,
            _ => u64::from(vocabulary::lookup_applicator(keyword, value.is_array()).is_none()),
        };
        bytes += NODE_BYTES + subschema.pointer.len() as u64;
        if copies > 0 {
            bytes += copies * memory_footprint(value);
        }
    }
    bytes + if has_annotations { MAP_NODE_BYTES } else { 0 }
}

fn own_surcharge(subschema: &Subschema<'_>) -> SubschemaSurcharge {
    let quoted = QUOTED_KEYWORDS.iter().filter_map(|keyword| subschema.json.get(keyword));
    let name_steps = subschema
        .property_name_patterns()
        .map(|(pattern, _)| regex_steps_per_char(pattern));
    SubschemaSurcharge {
        steps: 1 + subschema.in_place_targets().count() as u64,
        per_text_byte: subschema.pattern().map_or(0, regex_steps_per_char),
        per_name_byte: name_steps.fold(0, u64::saturating_add),
        quoted_bytes: quoted.map(memory_footprint).sum(),
    }
}

/// Stores the surcharge as the subschema's `enum`. An existing `enum` moves to the end of `allOf`.
fn add_surcharge(members: &mut Map<String, Value>, surcharge: SubschemaSurcharge) {
    if let Some(own) = members.get("enum") {
        let (is_list, own) = (own.is_array(), json!({ "enum": own }));
        match members.get_mut("allOf") {
            None if is_list => drop(members.insert("allOf".to_owned(), json!([own]))),
            Some(Value::Array(all)) if is_list && !all.is_empty() => all.push(own),
            // Malformed: leave it for the compiler to reject.
            Some(_) | None => return,
        }
    }
    members.insert("enum".to_owned(), json!([surcharge.to_json()]));
}

/// A keyword that every value satisfies.
pub(super) struct NoOpKeyword;

impl<'i> Keyword<'i, MeteredJson> for NoOpKeyword {
    fn validate(&self, _: MeteredNode<'i>) -> Result<(), ValidationError<'i>> {
        Ok(())
    }

    fn is_valid(&self, _: MeteredNode<'i>) -> bool {
        true
    }
}

/// Counts how often each subschema was compiled, keyed by its address.
#[derive(Default)]
pub(super) struct CompileCounter(Mutex<BTreeMap<usize, u64>>);

impl CompileCounter {
    /// Charges the `steps` of [`COMPILE_COST_KEYWORD`] in `subschema`. The compiler searches all earlier copies of a
    /// subschema, so the charge grows with the number of times that the subschema was compiled.
    pub(super) fn charge(&self, subschema: &Map<String, Value>, steps: &Value) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(std::ptr::from_ref(subschema).addr()).or_default();
        *count += 1;
        let factor = 1 + *count / 8;
        drop(counts);
        charge(steps.as_u64().unwrap_or_default().saturating_mul(factor));
    }
}
