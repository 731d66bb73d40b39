//! Analyses the subschema graph: rejects cycles, and checks that every per-key rule applies unconditionally.
//!
//! A schema validates a namespace as one JSON object, whose members are the keys. A per-key rule is an `x-confman-*`
//! keyword such as `x-confman-sensitive`. It is looked up by the key's name alone, so it may be under `properties`,
//! also through `allOf` or `$ref`, but not under `anyOf` or inside a value.
//!
//! Subschemas are identified by their index in the graph, and 0 is the root. An edge is in place if its target
//! validates the same value, as with `allOf`. Only such edges can make validation loop, since the others descend into
//! the value.

use std::collections::BTreeSet;

use confman_core::schema::KeyRules;

use super::confman;
use super::error::{SchemaError, SchemaErrorKind};
use super::subschemas::{Edge, SchemaGraph};
use super::vocabulary::AppliesTo;

/// Maximum length of a chain of subschemas that validate the same value. Bounds stack use.
const MAX_CHAIN_LENGTH: usize = 64;

/// A topological order of the subschemas, over the edges that apply to the same value.
pub(super) struct TopologicalOrder {
    /// Subschema indexes, ordered so that each subschema comes before those that apply it.
    pub(super) leaves_first: Vec<usize>,
    pub(super) longest_chain: usize,
}

/// Sorts the subschemas topologically. Rejects references that loop without descending into the value.
pub(super) fn topological_order(graph: &SchemaGraph<'_>) -> Result<TopologicalOrder, SchemaError> {
    let count = graph.subschemas.len();
    // This is Kahn's algorithm: a subschema is sorted once all its in-place targets are. Whatever stays unsorted is in
    // a cycle, or leads to one.
    let mut unsorted_targets = vec![0_usize; count];
    let mut parents = vec![Vec::new(); count];
    for (index, subschema) in graph.subschemas.iter().enumerate() {
        for target in subschema.in_place_targets() {
            unsorted_targets[index] += 1;
            parents[target].push(index);
        }
    }
    let mut order: Vec<usize> = (0..count).filter(|index| unsorted_targets[*index] == 0).collect();
    let mut chain_lengths = vec![1_usize; count];
    let mut position = 0;
    while let Some(&sorted) = order.get(position) {
        position += 1;
        for &parent in &parents[sorted] {
            chain_lengths[parent] = chain_lengths[parent].max(chain_lengths[sorted] + 1);
            if chain_lengths[parent] > MAX_CHAIN_LENGTH {
                let what = "subschemas in a chain that validates the same value";
                let pointer = graph.subschemas[parent].pointer.as_str();
                return Err(SchemaError::too_many(pointer, what, MAX_CHAIN_LENGTH));
            }
            unsorted_targets[parent] -= 1;
            if unsorted_targets[parent] == 0 {
                order.push(parent);
            }
        }
    }
    match (0..count).find(|index| unsorted_targets[*index] > 0) {
        Some(stuck) => Err(cycle_error(graph, &unsorted_targets, stuck)),
        None => Ok(TopologicalOrder {
            leaves_first: order,
            longest_chain: chain_lengths.into_iter().max().unwrap_or(0),
        }),
    }
}

/// Builds the error for a cycle, by following unsorted edges from `stuck` until a subschema repeats.
fn cycle_error(graph: &SchemaGraph<'_>, unsorted_targets: &[usize], stuck: usize) -> SchemaError {
    let mut seen = BTreeSet::new();
    let mut current = stuck;
    while seen.insert(current) {
        let mut applied = graph.subschemas[current].in_place_targets();
        current = applied.find(|target| unsorted_targets[*target] > 0).unwrap_or(current);
    }
    SchemaError::new(graph.subschemas[current].pointer.as_str(), SchemaErrorKind::Endless)
}

/// A predicate that selects forbidden `x-confman-*` keywords, and the reason to report.
type KeywordRestriction = (fn(&str) -> bool, &'static str);

/// What a subschema validates when it is reached from the root.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    /// The whole namespace, unconditionally.
    Namespace,
    /// The whole namespace, under a condition.
    ConditionalNamespace,
    /// A key's value, unconditionally.
    Key,
    /// A key's value, under a condition.
    ConditionalKey,
    /// Something nested in a key's value, or a property name.
    Nested,
    /// No value: the subschema is under a keyword that the schema's draft ignores.
    Ignored,
}

impl Scope {
    /// Returns the scope of the target of `edge`, for a subschema in this scope.
    fn follow_edge(self, edge: &Edge<'_>) -> Self {
        if edge.is_ignored || self == Self::Ignored {
            return Self::Ignored;
        }
        let at_key = |unconditional, conditional| match self {
            Self::Namespace => unconditional,
            Self::ConditionalNamespace => conditional,
            Self::Key | Self::ConditionalKey | Self::Nested | Self::Ignored => Self::Nested,
        };
        match edge.applies {
            AppliesTo::SameValue => self,
            AppliesTo::SameValueConditionally => match self {
                Self::Namespace | Self::ConditionalNamespace => Self::ConditionalNamespace,
                Self::Key | Self::ConditionalKey => Self::ConditionalKey,
                Self::Nested | Self::Ignored => self,
            },
            AppliesTo::Property(_) | AppliesTo::MatchingProperties(_) | AppliesTo::AdditionalProperties => {
                at_key(Self::Key, Self::ConditionalKey)
            }
            // Which keys are unevaluated can depend on the values, so this is always conditional.
            AppliesTo::Unevaluated => at_key(Self::ConditionalKey, Self::ConditionalKey),
            AppliesTo::PropertyNames | AppliesTo::Item(_) | AppliesTo::Items => Self::Nested,
        }
    }

    /// Returns which `x-confman-*` keywords are forbidden in this scope, and why.
    fn restriction(self) -> Option<KeywordRestriction> {
        let all_but_allowed_values: fn(&str) -> bool = |name| name != confman::ALLOWED_VALUES;
        match self {
            Self::Key => None,
            Self::Ignored => Some((
                |_| true,
                "would be ignored: it is under a keyword that this draft does not have, or ignores next to $ref",
            )),
            Self::Namespace | Self::ConditionalNamespace => Some((
                |_| true,
                "is at the schema's root: it must be on a key, under properties",
            )),
            Self::ConditionalKey => Some((
                all_but_allowed_values,
                "is under a condition (anyOf, oneOf, not, if, dependencies, dependentSchemas, unevaluatedProperties): it must apply unconditionally",
            )),
            Self::Nested => Some((
                all_but_allowed_values,
                "is inside the value of a key: it must be on the key itself, because a key is governed as a whole",
            )),
        }
    }
}

/// Rejects unresolved references that are in use, and `x-confman-*` keywords where they could not take effect.
pub(super) fn check_placement(graph: &SchemaGraph<'_>) -> Result<(), SchemaError> {
    // References can reach one subschema in several scopes, and it must be valid in each.
    let mut seen = BTreeSet::from([(0, Scope::Namespace)]);
    let mut pending = vec![(0, Scope::Namespace)];
    while let Some((index, scope)) = pending.pop() {
        let subschema = &graph.subschemas[index];
        if let Some(error) = subschema.reference_error.as_ref().filter(|_| scope != Scope::Ignored) {
            return Err(error.clone());
        }
        // Of the `x-confman-*` keywords, the validator evaluates only `x-confman-allowed-values`. The others therefore
        // apply next to `$ref` in every draft.
        let beside_reference: Option<KeywordRestriction> = subschema.ref_overrides_siblings().then_some((
            |name| name == confman::ALLOWED_VALUES,
            "would be ignored next to $ref in this draft: put the $ref in allOf",
        ));
        for (is_forbidden, why) in scope.restriction().into_iter().chain(beside_reference) {
            let members = subschema.json.as_object();
            if let Some(keyword) = members.and_then(|members| confman::find_keyword(members, is_forbidden)) {
                let keyword = keyword.to_owned();
                let pointer = format!("{}/{keyword}", subschema.pointer);
                return Err(SchemaError::new(pointer, SchemaErrorKind::Misplaced { keyword, why }));
            }
        }
        for edge in &subschema.edges {
            let next = (edge.target, scope.follow_edge(edge));
            if seen.insert(next) {
                pending.push(next);
            }
        }
    }
    Ok(())
}

/// Returns the subschemas that the subschema at `index` applies unconditionally to the same value.
pub(super) fn unconditional_targets(graph: &SchemaGraph<'_>, index: usize) -> impl Iterator<Item = usize> {
    let edges = graph.subschemas[index].edges.iter();
    let always = edges.filter(|edge| edge.applies == AppliesTo::SameValue && !edge.is_ignored);
    always.map(|edge| edge.target)
}

/// Returns, for each subschema, its own rules combined with those of the subschemas that it applies unconditionally.
pub(super) fn effective_rules(graph: &SchemaGraph<'_>, leaves_first: &[usize]) -> Vec<KeyRules> {
    let mut rules = vec![KeyRules::default(); graph.subschemas.len()];
    for &index in leaves_first {
        let applied = unconditional_targets(graph, index).map(|target| rules[target].clone());
        rules[index] = applied.fold(graph.subschemas[index].rules.clone(), KeyRules::merge);
    }
    rules
}

/// Returns the root and every subschema that applies unconditionally to the whole namespace.
pub(super) fn root_subschemas(graph: &SchemaGraph<'_>) -> BTreeSet<usize> {
    let mut seen = BTreeSet::from([0]);
    let mut pending = vec![0];
    while let Some(index) = pending.pop() {
        pending.extend(unconditional_targets(graph, index).filter(|target| seen.insert(*target)));
    }
    seen
}

/// Returns the subschemas that validation can reach from the root.
pub(super) fn reachable_subschemas(graph: &SchemaGraph<'_>) -> BTreeSet<usize> {
    let mut seen = BTreeSet::from([0]);
    let mut pending = vec![0];
    while let Some(index) = pending.pop() {
        for edge in &graph.subschemas[index].edges {
            if !edge.is_ignored && seen.insert(edge.target) {
                pending.push(edge.target);
            }
        }
    }
    seen
}
