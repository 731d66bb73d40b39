//! Decides whether release 0.1.0 would compile a schema. Only such schemas may be stored at cluster version 1, because
//! a 0.1.0 node can still become the leader. These rules are frozen and used for nothing else.
//!
//! Release 0.1.0 bounded the work of validation by counting, when it compiled a schema, how many keywords can be
//! evaluated at any one location in a value. References multiply that count: an `allOf` with ten references to a
//! definition of ten keywords evaluates about a hundred. The second half of this file repeats that count.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::schema::{MAX_PATTERN_BYTES, MAX_PATTERNS, MAX_SCHEMA_BYTES, MAX_SUBSCHEMAS};
use confman_core::schema_text::is_exact_json;
use confman_core::value::ConfigValue;
use serde_json::Value;

use super::analysis::TopologicalOrder;
use super::pointer::decode_fragment;
use super::subschemas::{SchemaGraph, Subschema};
use super::vocabulary::{self, AppliesTo};

const DIALECT: &str = "https://json-schema.org/draft/2020-12/schema";
const V1_FORMATS: &str = "date date-time duration email hostname ipv4 ipv6 iri iri-reference json-pointer regex \
     relative-json-pointer time uri uri-reference uri-template uuid";
const MAX_CHAIN_LENGTH: usize = 24;
/// Maximum number of keyword evaluations at one location in a value.
const MAX_EVALUATIONS: u64 = 10_000;
/// Maximum number of named properties and items to track while counting evaluations.
const MAX_TRACKED_CHILDREN: usize = 50_000;

/// Returns true if `text` passes the static checks of release 0.1.0. The caller must still check that the validator
/// compiles it within that release's limits.
pub(super) fn is_v1_compatible(text: &str, graph: &SchemaGraph<'_>, order: &TopologicalOrder) -> bool {
    let subschemas = &graph.subschemas;
    let patterns = subschemas.iter().flat_map(|subschema| {
        let name_patterns = subschema.property_name_patterns().map(|(pattern, _)| pattern);
        name_patterns.chain(subschema.pattern())
    });
    let patterns: Vec<&str> = patterns.collect();
    // `nested_count` excludes the subschemas that only a reference reaches, as those of a stored schema.
    text.len() <= MAX_SCHEMA_BYTES
        && subschemas.len() <= MAX_SUBSCHEMAS
        && subschemas.len() == graph.nested_count
        && order.longest_chain <= MAX_CHAIN_LENGTH
        && patterns.len() <= MAX_PATTERNS
        && patterns.iter().all(|pattern| pattern.len() <= MAX_PATTERN_BYTES)
        && subschemas
            .iter()
            .enumerate()
            .all(|(index, subschema)| has_only_v1_keywords(subschema, index == 0))
        && has_only_v1_references(graph)
        && is_exact_json(text)
        && is_within_evaluation_limit(subschemas, &order.leaves_first)
}

fn has_only_v1_keywords(subschema: &Subschema<'_>, is_root: bool) -> bool {
    let is_supported = |(keyword, value): (&String, &Value)| {
        let text = value.as_str().unwrap_or_default();
        match keyword.as_str() {
            "dependencies" | "additionalItems" | "$recursiveRef" | "$recursiveAnchor" | "$vocabulary" => false,
            "$schema" => is_root && text.strip_suffix('#').unwrap_or(text) == DIALECT,
            "$id" => is_root,
            "format" => V1_FORMATS.split(' ').any(|format| format == text),
            _ => true,
        }
    };
    subschema.reference_error.is_none() && subschema.keywords().all(is_supported)
}

/// Returns true if anchors are unique and each reference is an anchor or the pointer of a subschema.
fn has_only_v1_references(graph: &SchemaGraph<'_>) -> bool {
    let mut targets = BTreeSet::new();
    for subschema in &graph.subschemas {
        let anchors = ["$anchor", "$dynamicAnchor"].map(|keyword| subschema.json.get(keyword)?.as_str());
        let mut names: BTreeSet<&str> = anchors.into_iter().flatten().collect();
        names.insert(&subschema.pointer);
        if !names.into_iter().all(|name| targets.insert(name)) {
            return false;
        }
    }
    let is_supported = |reference: &str| {
        let mut escapes = reference.split('%').skip(1);
        reference.starts_with('#')
            && escapes.all(|rest| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2)
            && targets.contains(decode_fragment(reference).as_str())
    };
    graph.references.iter().all(|(_, _, reference)| is_supported(reference))
}

/// Counts of keyword evaluations at one location in a value.
#[derive(Clone, Copy, Default)]
struct EvaluationCounts {
    /// Evaluations by the validation itself.
    direct: u64,
    /// Evaluations that an enclosing `unevaluated…` keyword would repeat.
    repeated: u64,
}

/// Adds the `own` evaluations of `subschema` to those of the subschemas that it applies to the same value.
fn sum_evaluations(
    subschema: &Subschema<'_>,
    own: u64,
    applied: impl Fn(usize) -> EvaluationCounts,
) -> EvaluationCounts {
    let (mut direct, mut repeated) = (own, 0_u64);
    for evaluations in subschema.in_place_targets().map(applied) {
        direct = direct.saturating_add(evaluations.direct);
        repeated = repeated
            .saturating_add(evaluations.direct)
            .saturating_add(evaluations.repeated);
    }
    if subschema.has_unevaluated_keyword() {
        direct = direct.saturating_add(repeated).saturating_add(own);
    }
    EvaluationCounts { direct, repeated }
}

/// Returns true if no location in any value can need more than [`MAX_EVALUATIONS`].
///
/// `in_place` counts, for each subschema, the evaluations on its own value. `worst` is the highest count at that value
/// or below it. Each round looks one level deeper, until nothing changes or no value can be nested further.
fn is_within_evaluation_limit(subschemas: &[Subschema<'_>], leaves_first: &[usize]) -> bool {
    let mut in_place = vec![EvaluationCounts::default(); subschemas.len()];
    for &index in leaves_first {
        // A keyword counts once, and once more for every 16 entries of a list of data, such as `enum`.
        let own = subschemas[index].keywords().map(|(keyword, value)| {
            let entries = value
                .as_array()
                .filter(|_| vocabulary::lookup_applicator(keyword, true).is_none());
            1 + entries.map_or(0, |entries| entries.len() as u64 / 16)
        });
        in_place[index] = sum_evaluations(&subschemas[index], 1 + own.sum::<u64>(), |target| in_place[target]);
    }
    let mut worst: Vec<u64> = in_place.iter().map(|evaluations| evaluations.direct).collect();
    for _ in 0..=ConfigValue::MAX_DEPTH + 1 {
        let Some(below) = max_child_evaluations(subschemas, leaves_first, &worst) else {
            return false;
        };
        let deeper: Vec<u64> = in_place
            .iter()
            .zip(below)
            .map(|(own, below)| own.direct.max(below))
            .collect();
        if deeper.iter().any(|evaluations| *evaluations > MAX_EVALUATIONS) {
            return false;
        }
        if deeper == worst {
            break;
        }
        worst = deeper;
    }
    true
}

/// Returns, for each subschema, the highest number of evaluations at any child of its value, given the maxima `worst`
/// one level deeper. Returns `None` if that needs more than `MAX_TRACKED_CHILDREN` entries.
fn max_child_evaluations(subschemas: &[Subschema<'_>], leaves_first: &[usize], worst: &[u64]) -> Option<Vec<u64>> {
    // Evaluations at each property or item that a keyword names; the key `None` stands for all others.
    let mut below = vec![BTreeMap::<Option<AppliesTo<'_>>, EvaluationCounts>::new(); subschemas.len()];
    let mut entries = 0;

    for &index in leaves_first {
        let subschema = &subschemas[index];
        let sum = |predicate: fn(AppliesTo<'_>) -> bool| {
            let edges = subschema.edges.iter().filter(|edge| predicate(edge.applies));
            edges.map(|edge| worst[edge.target]).fold(0, u64::saturating_add)
        };
        let properties = sum(|applies| {
            matches!(
                applies,
                AppliesTo::MatchingProperties(_) | AppliesTo::PropertyNames | AppliesTo::Unevaluated
            )
        });
        let items = sum(|applies| matches!(applies, AppliesTo::Items | AppliesTo::Unevaluated));
        // `properties` and `items` apply to every property or item. `other` is the count at a child that this subschema
        // does not name, which is either a property or an item.
        let other = properties
            .saturating_add(sum(|applies| applies == AppliesTo::AdditionalProperties))
            .max(items);

        let mut own = BTreeMap::from([(None, other)]);
        for edge in &subschema.edges {
            if matches!(edge.applies, AppliesTo::Property(_) | AppliesTo::Item(_)) {
                let is_item = matches!(edge.applies, AppliesTo::Item(_));
                let every = if is_item { items } else { properties };
                own.insert(Some(edge.applies), worst[edge.target].saturating_add(every));
            }
        }

        // The subschemas that apply to the same value add their counts child by child. For a child that one of them
        // does not name, its entry under `None` counts.
        let applied = subschema.in_place_targets().flat_map(|target| below[target].keys());
        let parts: BTreeSet<_> = applied.chain(own.keys()).copied().collect();
        entries += parts.len() - 1;
        if entries > MAX_TRACKED_CHILDREN {
            return None;
        }

        let evaluations = |part| {
            let applied = |target: usize| *below[target].get(&part).unwrap_or(&below[target][&None]);
            (
                part,
                sum_evaluations(subschema, *own.get(&part).unwrap_or(&other), applied),
            )
        };
        below[index] = parts.into_iter().map(evaluations).collect();
    }

    let max_of =
        |parts: &BTreeMap<_, EvaluationCounts>| parts.values().map(|evaluations| evaluations.direct).max().unwrap_or(0);
    Some(below.iter().map(max_of).collect())
}
