//! The marks that the descendants of one namespace put on its keys.
//!
//! The root may have thousands of them. Each key's answer is therefore remembered as a count of the schemas that mark
//! it, and a changed binding only adds to these counts or subtracts from them.
//!
//! A schema *marks* a key by declaring it encrypted or sensitive. If the schema of `/shop/eu` marks `password`, the
//! value that it inherits from `/shop` is a secret in `/shop` too. An *answer* is the remembered result for one key.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::schema::KeyRules;
use confman_core::schema_changes::SchemaChanges;
use confman_core::snapshot::{NamespaceMap, Snapshot, descendant_prefix};
use confman_schema::SecretMarks;
use parking_lot::{RwLock, RwLockUpgradableReadGuard};

/// The approximate memory of one remembered answer, without its key.
const ANSWER_BYTES: usize = 64;

/// Revisions come from one sequence, so that the newest among several namespaces tells whether any has changed.
static NEXT_REVISION: AtomicU64 = AtomicU64::new(1);

pub(crate) struct DescendantMarks {
    state: RwLock<State>,
    answer_bytes: Arc<AtomicUsize>,
}

/// The marks of all bindings at and below `root` that matter to the owner.
pub(super) struct SubtreeMarks {
    pub(super) root: NamespacePath,
    pub(super) marks: Vec<(NamespacePath, Arc<SecretMarks>)>,
}

#[derive(Default)]
struct State {
    /// The log index of the last change of a schema that is included, if the snapshot has named it.
    index: Option<u64>,
    /// Otherwise identifies the namespaces, without keeping them in memory.
    namespaces: Weak<NamespaceMap>,
    by_path: BTreeMap<NamespacePath, Digest>,
    /// Each distinct schema's marks, with the number of its bindings.
    distinct: BTreeMap<Digest, (Arc<SecretMarks>, usize)>,
    answers: BTreeMap<Box<str>, Tally>,
    /// The memory of `answers`.
    bytes: usize,
    /// Changes whenever one of the `answers` does, or is forgotten.
    revision: u64,
}

/// How many distinct schemas mark a key.
#[derive(Clone, Copy, Default)]
struct Tally {
    encrypted: i32,
    sensitive: i32,
}

impl Tally {
    fn count(&mut self, key: &str, marks: &SecretMarks, weight: i32) {
        let rules = marks.key_rules(key);
        self.encrypted += weight * i32::from(rules.encrypted);
        self.sensitive += weight * i32::from(rules.sensitive);
    }

    fn to_rules(self) -> KeyRules {
        KeyRules {
            encrypted: self.encrypted > 0,
            sensitive: self.sensitive > 0,
            ..KeyRules::default()
        }
    }
}

impl DescendantMarks {
    /// The memory of the remembered answers is added to `answer_bytes`.
    pub(super) fn new(answer_bytes: Arc<AtomicUsize>) -> Self {
        let state = State {
            revision: NEXT_REVISION.fetch_add(1, Ordering::Relaxed),
            ..State::default()
        };
        Self {
            state: RwLock::new(state),
            answer_bytes,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.state.read().distinct.is_empty()
    }

    pub(super) fn revision(&self) -> u64 {
        self.state.read().revision
    }

    pub(super) fn key_rules(&self, key: &str) -> KeyRules {
        let state = self.state.read();
        if let Some(known) = state.answers.get(key) {
            return known.to_rules();
        } else if state.distinct.is_empty() {
            return KeyRules::default();
        }
        drop(state);

        // Lookups of known keys go on while this one counts.
        let state = self.state.upgradable_read();
        let mut tally = Tally::default();
        for (marks, _) in state.distinct.values() {
            tally.count(key, marks, 1);
        }
        let mut state = RwLockUpgradableReadGuard::upgrade(state);
        if state.answers.insert(key.into(), tally).is_none() {
            let bytes = ANSWER_BYTES + key.len();
            state.bytes += bytes;
            self.answer_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
        tally.to_rules()
    }

    /// Forgets all answers if they take more than `max_bytes`. Returns the memory of those that remain.
    pub(super) fn forget_answers_above(&self, max_bytes: usize) -> usize {
        let mut state = self.state.write();
        if state.bytes > max_bytes {
            state.answers.clear();
            state.bytes = 0;
            // A change to a forgotten answer would go unnoticed, so no view that was rendered with one may stay cached.
            state.revision = NEXT_REVISION.fetch_add(1, Ordering::Relaxed);
        }
        state.bytes
    }

    /// Lists the subtrees of `owner` whose marks may differ in `view`. `None` if no update is needed.
    pub(super) fn outdated_subtrees<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
    ) -> Option<BTreeSet<NamespacePath>> {
        let state = self.state.read();
        if state.includes(view) {
            return None;
        }
        let known = view.schema_changes().zip(state.index);
        Some(match known.and_then(|(changes, index)| changes.since(index)) {
            Some(changed) => changed.filter(|path| path.is_below(owner)).cloned().collect(),
            None => BTreeSet::from([owner.clone()]),
        })
    }

    /// Replaces the marks of `subtrees` by those that were loaded from `view`, unless they are newer already.
    pub(super) fn update<V: Snapshot>(&self, view: &V, subtrees: Vec<SubtreeMarks>) {
        let mut state = self.state.write();
        if state.includes(view) {
            return;
        }
        state.index = view.schema_changes().map(SchemaChanges::last_index);
        state.namespaces = Arc::downgrade(view.namespaces());

        let mut gains = BTreeMap::new();
        for subtree in subtrees {
            state.replace_subtree(subtree, &mut gains);
        }
        state.recount(gains);
    }
}

/// For each schema, its marks and the number of bindings that it has gained, which may be negative.
type Gains = BTreeMap<Digest, (Arc<SecretMarks>, isize)>;

impl State {
    fn includes<V: Snapshot>(&self, view: &V) -> bool {
        match view.schema_changes() {
            Some(changes) => self.index >= Some(changes.last_index()),
            None => self.namespaces.as_ptr() == Arc::as_ptr(view.namespaces()),
        }
    }

    fn replace_subtree(&mut self, subtree: SubtreeMarks, gains: &mut Gains) {
        let SubtreeMarks { root, marks } = subtree;
        let prefix = descendant_prefix(&root);
        let later = self
            .by_path
            .range::<str, _>((Bound::Excluded(&*prefix), Bound::Unbounded));
        let below = later.map(|(path, _)| path.clone());
        let mut replaced: Vec<_> = below.take_while(|path| path.is_below(&root)).collect();
        replaced.push(root);

        for id in replaced.iter().filter_map(|path| self.by_path.remove(path)) {
            if let Some((_, gain)) = gains.get_mut(&id) {
                *gain -= 1;
            } else if let Some((marks, _)) = self.distinct.get(&id) {
                gains.insert(id, (Arc::clone(marks), -1));
            }
        }
        for (path, marks) in marks {
            self.by_path.insert(path, marks.id());
            gains.entry(marks.id()).or_insert((marks, 0)).1 += 1;
        }
    }

    /// Updates the answers for each schema that has got its first binding or lost its last.
    fn recount(&mut self, gains: Gains) {
        let was_empty = self.distinct.is_empty();
        let mut weighted = Vec::new();
        for (id, (marks, gain)) in gains {
            let before = self.distinct.remove(&id).map_or(0, |(_, bindings)| bindings);
            let after = before.saturating_add_signed(gain);
            if after > 0 {
                self.distinct.insert(id, (Arc::clone(&marks), after));
            }
            if (before == 0) != (after == 0) {
                weighted.push((marks, if after == 0 { -1 } else { 1 }));
            }
        }
        if weighted.is_empty() {
            return;
        }

        // While there were no marks, `key_rules` answered without remembering the key. The loop cannot tell whether
        // such an answer has changed, so assume that one has.
        let mut has_changed = was_empty;
        for (key, tally) in &mut self.answers {
            let before = tally.to_rules();
            for (marks, weight) in &weighted {
                tally.count(key, marks, *weight);
            }
            has_changed |= tally.to_rules() != before;
        }
        if has_changed {
            self.revision = NEXT_REVISION.fetch_add(1, Ordering::Relaxed);
        }
    }
}
