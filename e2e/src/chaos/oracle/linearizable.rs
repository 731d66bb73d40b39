//! Linearizability checker for one key: searches for an order of the operations that explains every response and
//! respects real time. Uses the Wing and Gong algorithm with Lowe's memoization: each state is tried once per set of
//! linearized operations.

use std::collections::HashSet;

use super::super::history::{Action, Operation, Outcome};

const MAX_SEARCH_STEPS: usize = 2_000_000;

/// The model of a key: its latest version number, and its live value if it has one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct State<'h> {
    version: u64,
    live: Option<&'h str>,
}

/// Returns whether a valid order exists, or `None` if the search hits its step limit. Ignores stale reads and rejected
/// operations.
pub(super) fn is_linearizable(operations: &[&Operation]) -> Option<bool> {
    let mut operations = operations.to_vec();
    operations.retain(|operation| constrains_order(operation));
    // Try operations with an unknown outcome last: power cuts leave many, and each one doubles the search space.
    operations.sort_by_key(|operation| operation.is_unknown());
    let required: usize = operations.iter().filter(|operation| !operation.is_unknown()).count();
    let mut linearized = OperationSet::new(operations.len());
    let mut visited: HashSet<(OperationSet, State<'_>)> = HashSet::new();
    let mut path: Vec<(usize, State<'_>)> = Vec::new();
    let (mut state, mut from, mut steps) = (State::default(), 0, 0);
    loop {
        let certain = path.iter().filter(|(number, _)| !operations[*number].is_unknown());
        if certain.count() == required {
            return Some(true);
        }
        steps += 1;
        if steps > MAX_SEARCH_STEPS {
            return None;
        }
        let Some((number, after)) = next_candidate(&operations, &linearized, state, from) else {
            let Some((number, before)) = path.pop() else {
                return Some(false);
            };
            linearized.toggle(number);
            (state, from) = (before, number + 1);
            continue;
        };
        linearized.toggle(number);
        if visited.insert((linearized.clone(), after)) {
            path.push((number, state));
            (state, from) = (after, 0);
        } else {
            linearized.toggle(number);
            from = number + 1;
        }
    }
}

fn constrains_order(operation: &Operation) -> bool {
    match (&operation.action, &operation.outcome) {
        (Action::ReadStale, _) | (_, Outcome::Refused(_)) | (Action::Read, Outcome::Unknown(_)) => false,
        (Action::Put(..) | Action::Delete(_) | Action::Read, _) => true,
    }
}

/// Finds the first operation, from index `from` on, that can be linearized next: it was invoked before every other
/// remaining one completed, and its response is valid in `state`.
fn next_candidate<'h>(
    operations: &[&'h Operation],
    linearized: &OperationSet,
    state: State<'h>,
    from: usize,
) -> Option<(usize, State<'h>)> {
    let remaining = || {
        operations
            .iter()
            .enumerate()
            .filter(|(number, _)| !linearized.contains(*number))
    };
    let certain = remaining().filter(|(_, operation)| !operation.is_unknown());
    let bound = certain.map(|(_, operation)| operation.completed).min()?;
    let mut candidates = remaining().filter(|(number, operation)| *number >= from && operation.invoked <= bound);
    candidates.find_map(|(number, operation)| Some((number, apply(operation, state)?)))
}

/// Returns the state after `operation`, or `None` if its response is invalid in `state` or it is a no-op with an
/// unknown outcome.
fn apply<'h>(operation: &'h Operation, state: State<'h>) -> Option<State<'h>> {
    let is_live =
        |expected: &Option<u64>| expected.is_none_or(|expected| state.live.is_some() && expected == state.version);
    let (expected, value) = match &operation.action {
        Action::Put(value, expected) => (expected, Some(value.as_str())),
        Action::Delete(expected) => (expected, None),
        Action::Read | Action::ReadStale => {
            let Outcome::Seen { live, .. } = &operation.outcome else {
                return None;
            };
            let seen = live.as_ref().map(|live| (live.version, live.value.as_str()));
            return (seen == state.live.map(|value| (state.version, value))).then_some(state);
        }
    };
    let changes = is_live(expected) && (value.is_some() || state.live.is_some());
    match &operation.outcome {
        Outcome::Written { version, .. } if changes && *version == state.version + 1 => {}
        Outcome::Unknown(_) if changes => {}
        Outcome::Mismatch => return (!is_live(expected)).then_some(state),
        Outcome::Absent => return (value.is_none() && state.live.is_none()).then_some(state),
        Outcome::Written { .. } | Outcome::Unknown(_) | Outcome::Seen { .. } | Outcome::Refused(_) => return None,
    }
    Some(State {
        version: state.version + 1,
        live: value,
    })
}

/// A bit set of operation indices.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct OperationSet(Vec<u64>);

impl OperationSet {
    fn new(count: usize) -> Self {
        Self(vec![0; count.div_ceil(64)])
    }

    fn contains(&self, number: usize) -> bool {
        self.0[number / 64] >> (number % 64) & 1 == 1
    }

    fn toggle(&mut self, number: usize) {
        self.0[number / 64] ^= 1 << (number % 64);
    }
}
