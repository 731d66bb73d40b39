//! How the subschemas of a document hang together: no endless circles, and every rule of a key where it surely holds.

use std::collections::BTreeSet;

use confman_core::schema::KeyRules;

use super::confman;
use super::error::{SchemaError, SchemaErrorKind};
use super::subschemas::{Edge, SchemaGraph};
use super::vocabulary::Applies;

/// Longest chain of subschemas that judge the same value; bounds the stack.
const MAX_CHAIN_LENGTH: usize = 64;

/// The subschemas in the order in which they apply each other to the same value.
pub(super) struct Order {
    /// Those that others apply come first.
    pub(super) leaves_first: Vec<usize>,
    pub(super) longest_chain: usize,
}

/// Orders the subschemas; refuses references that loop without consuming any of the value.
pub(super) fn topological_order(graph: &SchemaGraph<'_>) -> Result<Order, SchemaError> {
    let count = graph.subschemas.len();
    let mut waits_for = vec![0_usize; count];
    let mut appliers = vec![Vec::new(); count];
    for (index, subschema) in graph.subschemas.iter().enumerate() {
        for target in subschema.in_place_targets() {
            waits_for[index] += 1;
            appliers[target].push(index);
        }
    }
    let mut order: Vec<usize> = (0..count).filter(|index| waits_for[*index] == 0).collect();
    let mut chain = vec![1_usize; count];
    let mut position = 0;
    while let Some(&done) = order.get(position) {
        position += 1;
        for &applier in &appliers[done] {
            chain[applier] = chain[applier].max(chain[done] + 1);
            if chain[applier] > MAX_CHAIN_LENGTH {
                let what = "subschemas in a chain that validates the same value";
                let pointer = graph.subschemas[applier].pointer.as_str();
                return Err(SchemaError::too_many(pointer, what, MAX_CHAIN_LENGTH));
            }
            waits_for[applier] -= 1;
            if waits_for[applier] == 0 {
                order.push(applier);
            }
        }
    }
    match (0..count).find(|index| waits_for[*index] > 0) {
        Some(stuck) => Err(cycle_error(graph, &waits_for, stuck)),
        None => Ok(Order {
            leaves_first: order,
            longest_chain: chain.into_iter().max().unwrap_or(0),
        }),
    }
}

/// Follows the circle that keeps `stuck` waiting until it closes.
fn cycle_error(graph: &SchemaGraph<'_>, waits_for: &[usize], stuck: usize) -> SchemaError {
    let mut seen = BTreeSet::new();
    let mut current = stuck;
    while seen.insert(current) {
        let mut applied = graph.subschemas[current].in_place_targets();
        current = applied.find(|target| waits_for[*target] > 0).unwrap_or(current);
    }
    SchemaError::new(graph.subschemas[current].pointer.as_str(), SchemaErrorKind::Endless)
}

/// Which keywords of ours are refused, and why.
type Restriction = (fn(&str) -> bool, &'static str);

/// What a subschema judges when it is reached from the top.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    /// The namespace.
    Namespace,
    /// The namespace, if some condition holds.
    ConditionalNamespace,
    /// A key, always.
    Key,
    /// A key, if some condition holds.
    ConditionalKey,
    /// Something inside the value of a key, or a name.
    Nested,
    /// Nothing: the draft ignores a keyword on the way to it.
    Ignored,
}

impl Scope {
    fn follow(self, edge: &Edge<'_>) -> Self {
        if edge.is_ignored || self == Self::Ignored {
            return Self::Ignored;
        }
        let at_key = |unconditional, conditional| match self {
            Self::Namespace => unconditional,
            Self::ConditionalNamespace => conditional,
            Self::Key | Self::ConditionalKey | Self::Nested | Self::Ignored => Self::Nested,
        };
        match edge.applies {
            Applies::Always => self,
            Applies::Sometimes => match self {
                Self::Namespace | Self::ConditionalNamespace => Self::ConditionalNamespace,
                Self::Key | Self::ConditionalKey => Self::ConditionalKey,
                Self::Nested | Self::Ignored => self,
            },
            Applies::Property(_) | Applies::Matching(_) | Applies::Additional => {
                at_key(Self::Key, Self::ConditionalKey)
            }
            Applies::Unevaluated => at_key(Self::ConditionalKey, Self::ConditionalKey),
            Applies::Names | Applies::Item(_) | Applies::Items => Self::Nested,
        }
    }

    /// Which keywords of ours must not stand here, and why.
    fn restriction(self) -> Option<Restriction> {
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

/// Refuses what would not do what it says where it is applied: a reference to nowhere, or a misplaced keyword of ours.
pub(super) fn check_placement(graph: &SchemaGraph<'_>) -> Result<(), SchemaError> {
    let mut seen = BTreeSet::from([(0, Scope::Namespace)]);
    let mut pending = vec![(0, Scope::Namespace)];
    while let Some((index, scope)) = pending.pop() {
        let subschema = &graph.subschemas[index];
        if let Some(error) = subschema.unresolved.as_ref().filter(|_| scope != Scope::Ignored) {
            return Err(error.clone());
        }
        // The other keywords of ours are not the validator's, and hold beside `$ref` in every draft.
        let beside_reference: Option<Restriction> = subschema.is_bare_reference().then_some((
            |name| name == confman::ALLOWED_VALUES,
            "would be ignored next to $ref in this draft: put the $ref in allOf",
        ));
        for (is_forbidden, why) in scope.restriction().into_iter().chain(beside_reference) {
            if let Some(keyword) = subschema
                .json
                .as_object()
                .and_then(|members| confman::find(members, is_forbidden))
            {
                let keyword = keyword.to_owned();
                let pointer = format!("{}/{keyword}", subschema.pointer);
                return Err(SchemaError::new(pointer, SchemaErrorKind::Misplaced { keyword, why }));
            }
        }
        for edge in &subschema.edges {
            let next = (edge.target, scope.follow(edge));
            if seen.insert(next) {
                pending.push(next);
            }
        }
    }
    Ok(())
}

/// The subschemas that the one at `index` always applies to the same value.
fn always_applied(graph: &SchemaGraph<'_>, index: usize) -> impl Iterator<Item = usize> {
    let edges = graph.subschemas[index].edges.iter();
    let always = edges.filter(|edge| edge.applies == Applies::Always && !edge.is_ignored);
    always.map(|edge| edge.target)
}

/// The rules of each subschema and of all that it always applies.
pub(super) fn effective_rules(graph: &SchemaGraph<'_>, leaves_first: &[usize]) -> Vec<KeyRules> {
    let mut rules = vec![KeyRules::default(); graph.subschemas.len()];
    for &index in leaves_first {
        let applied = always_applied(graph, index).map(|target| rules[target].clone());
        rules[index] = applied.fold(graph.subschemas[index].rules.clone(), KeyRules::and);
    }
    rules
}

/// The root and all that it always applies: everything that surely judges the namespace.
pub(super) fn root_subschemas(graph: &SchemaGraph<'_>) -> BTreeSet<usize> {
    let mut seen = BTreeSet::from([0]);
    let mut pending = vec![0];
    while let Some(index) = pending.pop() {
        pending.extend(always_applied(graph, index).filter(|target| seen.insert(*target)));
    }
    seen
}
