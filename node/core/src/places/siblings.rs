//! Recognises an item or block without a name in another version of its list, so that one insertion does not edit all
//! that follow.
//!
//! For example, if `[A, B]` becomes `[X, A, B]`, then `A` and `B` keep their identities 0 and 1, and `X` gets the
//! unused 2. Items are paired in three rounds: those with equal content, those that share most of their settings, and
//! those that follow the same item.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::naming::Sibling;
use super::place::PathId;
use super::syntax::{Label, Node};

/// A setting that more than this many items share is not used to find similar items. The limit keeps the time linear.
const MAX_ITEMS_WITH_SETTING: usize = 8;

/// Hashes of a node with all that it contains, and of each of its children.
pub(super) struct Fingerprint {
    whole: PathId,
    parts: BTreeSet<PathId>,
}

impl Fingerprint {
    pub(super) fn of_all(nodes: &[Node]) -> Vec<Self> {
        let mut all: Vec<_> = nodes.iter().map(Self::without_children).collect();
        // Children follow their parent, so each is complete before it is added.
        for (index, node) in nodes.iter().enumerate().skip(1).rev() {
            let (child, parent) = (all[index].whole, &mut all[node.parent]);
            parent.whole = parent.whole.followed_by(child);
            parent.parts.insert(child);
        }
        all
    }

    fn without_children(node: &Node) -> Self {
        let name = match &node.label {
            Label::Member(name) | Label::Directive(name) => name,
            Label::Item | Label::Document => "",
        };
        Self {
            whole: PathId::ROOT.join(name).followed_by(PathId::ROOT.join(&node.value)),
            parts: BTreeSet::new(),
        }
    }

    /// Counts the children that both have, if those are most children of either.
    fn resemblance(&self, other: &Self) -> Option<usize> {
        let shared = self.parts.intersection(&other.parts).count();
        (2 * shared > self.parts.len().max(other.parts.len())).then_some(shared)
    }
}

pub(super) struct Candidate<'o> {
    pub(super) sibling: Sibling,
    pub(super) fingerprint: &'o Fingerprint,
}

pub(super) fn need_numbers(group: &[Sibling]) -> bool {
    group.len() > 1 || group.iter().any(|sibling| sibling.is_unnamed_item)
}

/// Returns an identity for each of `own`: that of its counterpart in one of the `known` versions, or a new one. Content
/// decides before position, and position counts only in the first version.
pub(super) fn identify(own: &[Candidate<'_>], known: &[Vec<Candidate<'_>>]) -> Vec<usize> {
    let is_only_block = |group: &[Candidate<'_>]| matches!(group, [only] if !only.sibling.is_unnamed_item);
    if is_only_block(own) && known.iter().all(|group| group.is_empty() || is_only_block(group)) {
        return vec![0];
    }
    let mut pairs = Pairs {
        own,
        identities: vec![None; own.len()],
        taken: BTreeSet::new(),
    };
    for version in known {
        pairs.add_equal(version);
    }
    for version in known {
        pairs.add_similar(version);
    }
    if let Some(version) = known.first() {
        pairs.add_by_position(version);
    }
    let identities = known.iter().flatten().map(|other| other.sibling.identity);
    let mut unused = identities.max().map_or(0, |highest| highest + 1)..;
    let found = pairs.identities.into_iter();
    found
        .filter_map(|identity| identity.or_else(|| unused.next()))
        .collect()
}

struct Pairs<'a, 'o> {
    own: &'a [Candidate<'o>],
    identities: Vec<Option<usize>>,
    taken: BTreeSet<usize>,
}

impl Pairs<'_, '_> {
    /// Does nothing if either side is paired already.
    fn add(&mut self, position: usize, other: &Candidate<'_>) {
        if self.identities[position].is_none() && self.taken.insert(other.sibling.identity) {
            self.identities[position] = Some(other.sibling.identity);
        }
    }

    fn is_free(&self, other: &Candidate<'_>) -> bool {
        !self.taken.contains(&other.sibling.identity)
    }

    fn unpaired_positions(&self) -> Vec<usize> {
        let positions = 0..self.own.len();
        positions
            .filter(|position| self.identities[*position].is_none())
            .collect()
    }

    /// Of several equal items, the one that has not moved comes first.
    fn add_equal(&mut self, version: &[Candidate<'_>]) {
        for (position, (own, other)) in self.own.iter().zip(version).enumerate() {
            if own.fingerprint.whole == other.fingerprint.whole {
                self.add(position, other);
            }
        }
        let mut by_content = BTreeMap::<PathId, VecDeque<&Candidate<'_>>>::new();
        for other in version.iter().filter(|other| self.is_free(other)) {
            by_content.entry(other.fingerprint.whole).or_default().push_back(other);
        }
        for position in self.unpaired_positions() {
            let equal = by_content.get_mut(&self.own[position].fingerprint.whole);
            if let Some(other) = equal.and_then(VecDeque::pop_front) {
                self.add(position, other);
            }
        }
    }

    fn add_similar(&mut self, version: &[Candidate<'_>]) {
        let mut holders = BTreeMap::<PathId, Vec<usize>>::new();
        for (index, other) in version.iter().enumerate().filter(|(_, other)| self.is_free(other)) {
            for part in &other.fingerprint.parts {
                holders.entry(*part).or_default().push(index);
            }
        }
        holders.retain(|_, indexes| indexes.len() <= MAX_ITEMS_WITH_SETTING);
        let mut similar = Vec::new();
        for position in self.unpaired_positions() {
            let own = self.own[position].fingerprint;
            let others: BTreeSet<_> = own
                .parts
                .iter()
                .filter_map(|part| holders.get(part))
                .flatten()
                .collect();
            for &index in others.into_iter().take(MAX_ITEMS_WITH_SETTING) {
                let shared = own.resemblance(version[index].fingerprint);
                similar.extend(shared.map(|shared| (Reverse(shared), position, index)));
            }
        }
        similar.sort_unstable();
        for (_, position, index) in similar {
            self.add(position, &version[index]);
        }
    }

    /// Pairs the items that follow the same item, or come first.
    fn add_by_position(&mut self, version: &[Candidate<'_>]) {
        let previous = std::iter::once(None).chain(version.iter().map(|other| Some(other.sibling.identity)));
        let successors: BTreeMap<_, _> = previous.zip(version).collect();
        let mut previous = None;
        for position in 0..self.own.len() {
            if let Some(other) = successors.get(&previous) {
                self.add(position, other);
            }
            previous = self.identities[position].or(previous);
        }
    }
}
