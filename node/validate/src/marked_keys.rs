//! Finds the keys of a namespace that schemas mark as secret: its own schemas, and those of the descendants that
//! inherit from it.
//!
//! Reads need the answer, so they use each binding's small [`SecretMarks`] instead of its compiled schema.

mod descendants;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_core::causes::with_causes;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{inheritance_chain, schema_lineage};
use confman_core::schema::KeyRules;
use confman_core::snapshot::{Snapshot, descendant_namespaces, iter_ancestry};
use confman_schema::SecretMarks;
use parking_lot::RwLock;

use self::descendants::{DescendantMarks, SubtreeMarks};
use super::binding_summaries::OnMiss;
use super::{ValidationError, Validator};

/// How many keys of each namespace are looked up ahead of the first read.
const MAX_PRELOADED_KEYS: usize = 1_000;

/// The keys of one namespace that the current schemas mark as secret.
#[derive(Clone)]
pub struct MarkedKeys {
    /// The marks of the namespace's own and inherited schemas. `None` stands for all keys.
    pub(super) own: Option<Vec<Arc<SecretMarks>>>,
    pub(super) descendants: Option<Arc<DescendantMarks>>,
}

impl MarkedKeys {
    /// Marks all keys if their marks could not be loaded.
    pub fn loaded_or_all<E: std::error::Error + 'static>(loaded: Result<Self, ValidationError<E>>) -> Self {
        loaded.unwrap_or_else(|error| {
            if !matches!(error, ValidationError::TakesLong) {
                tracing::error!(error = with_causes(&error), "it is not known which keys are secret");
            }
            Self {
                own: None,
                descendants: None,
            }
        })
    }

    pub fn contains(&self, key: &ConfigKey) -> bool {
        self.key_rules(key.as_str()).is_masked()
    }

    /// `version` must belong to the same namespace.
    pub fn is_secret(&self, version: &Version) -> bool {
        version.is_secret() || self.contains(&version.key)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.own.as_ref().is_some_and(Vec::is_empty) && self.descendants.as_ref().is_none_or(|it| it.is_empty())
    }

    /// Returns whether `key` is `encrypted` or `sensitive`.
    pub(super) fn key_rules(&self, key: &str) -> KeyRules {
        let Some(own) = &self.own else {
            return KeyRules {
                sensitive: true,
                ..KeyRules::default()
            };
        };
        let from_below = self.descendants.as_ref().map(|marks| marks.key_rules(key));
        let rules = own.iter().map(|marks| marks.key_rules(key));
        rules.fold(from_below.unwrap_or_default(), KeyRules::merge)
    }
}

#[derive(Default)]
pub(super) struct MarksCache {
    /// Has only namespaces with descendants.
    by_owner: RwLock<HashMap<NamespacePath, Arc<DescendantMarks>>>,
    /// The memory of the answers that `by_owner` remembers.
    answer_bytes: Arc<AtomicUsize>,
}

impl Validator {
    /// Returns the marked keys of `owner`. It compiles the schemas whose marks are not known yet.
    pub fn marked_keys_in<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
    ) -> Result<MarkedKeys, ValidationError<V::Error>> {
        self.find_marked_keys(view, owner, OnMiss::Load)
    }

    /// Like [`Self::marked_keys_in`], but returns `None` rather than load anything.
    pub fn cached_marked_keys<V: Snapshot>(&self, view: &V, owner: &NamespacePath) -> Option<MarkedKeys> {
        self.find_marked_keys(view, owner, OnMiss::GiveUp).ok()
    }

    /// Returns a number that grows whenever a key in the effective view of `path` may have become or ceased to be
    /// secret through a descendant's schema, which the revision of that view does not tell. It covers only the keys
    /// that were looked up, as rendering the view does.
    pub fn secrecy_revision<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
    ) -> Result<u64, ValidationError<V::Error>> {
        self.find_secrecy_revision(view, path, OnMiss::Load)
    }

    /// Like [`Self::secrecy_revision`], but returns `None` rather than load anything.
    pub fn cached_secrecy_revision<V: Snapshot>(&self, view: &V, path: &NamespacePath) -> Option<u64> {
        self.find_secrecy_revision(view, path, OnMiss::GiveUp).ok()
    }

    /// Loads the marks of the descendants of `owner` and looks up its keys, so that no read has to.
    pub fn preload_marks<V: Snapshot>(&self, view: &V, owner: &NamespacePath) -> Result<(), ValidationError<V::Error>> {
        let marks = self.descendant_marks(view, owner, OnMiss::Load)?;
        let has_room = self.marks.answer_bytes.load(Ordering::Relaxed) < self.max_answer_bytes() / 2;
        if let Some(marks) = marks.filter(|marks| has_room && !marks.is_empty()) {
            for key in view.live_keys(owner, "", MAX_PRELOADED_KEYS)? {
                marks.key_rules(key.as_str());
            }
        }
        Ok(())
    }

    fn find_secrecy_revision<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        on_miss: OnMiss,
    ) -> Result<u64, ValidationError<V::Error>> {
        let mut newest = 0;
        for layer in inheritance_chain(iter_ancestry(view.namespaces(), path)) {
            let marks = self.descendant_marks(view, &layer.path, on_miss)?;
            newest = newest.max(marks.map_or(0, |marks| marks.revision()));
        }
        Ok(newest)
    }

    fn find_marked_keys<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
        on_miss: OnMiss,
    ) -> Result<MarkedKeys, ValidationError<V::Error>> {
        let mut own = Vec::new();
        for namespace in schema_lineage(iter_ancestry(view.namespaces(), owner)) {
            own.extend(self.binding_summary(view, namespace, on_miss)?.marks);
        }
        Ok(MarkedKeys {
            own: Some(own),
            descendants: self.descendant_marks(view, owner, on_miss)?,
        })
    }

    /// Returns the marks of the descendants of `owner`, at least as new as `view`. `None` if it has never had any.
    fn descendant_marks<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
        on_miss: OnMiss,
    ) -> Result<Option<Arc<DescendantMarks>>, ValidationError<V::Error>> {
        self.forget_answers_if_full();
        let known = self.marks.by_owner.read().get(owner).cloned();
        let marks = match known {
            Some(known) => known,
            None if descendant_namespaces(view.namespaces(), owner).next().is_none() => return Ok(None),
            None => {
                let create = || Arc::new(DescendantMarks::new(Arc::clone(&self.marks.answer_bytes)));
                let (mut by_owner, existing) = (self.marks.by_owner.write(), view.namespaces());
                if by_owner.len() > 2 * existing.len() {
                    by_owner.retain(|path, _| existing.contains_key(path));
                }
                Arc::clone(by_owner.entry(owner.clone()).or_insert_with(create))
            }
        };

        let Some(outdated) = marks.outdated_subtrees(view, owner) else {
            return Ok(Some(marks));
        };
        let mut subtrees = Vec::new();
        for root in outdated {
            on_miss.require_loading()?;
            subtrees.push(self.load_subtree(view, owner, root)?);
        }
        marks.update(view, subtrees);
        Ok(Some(marks))
    }

    /// Loads the marks of the namespaces at and below `root` that inherit from `owner`.
    fn load_subtree<V: Snapshot>(
        &self,
        view: &V,
        owner: &NamespacePath,
        root: NamespacePath,
    ) -> Result<SubtreeMarks, ValidationError<V::Error>> {
        let namespaces = view.namespaces();
        let inherits_from_owner = |path: &NamespacePath| {
            let mut between = iter_ancestry(namespaces, path).take_while(|it| it.path.is_below(owner));
            path != owner && between.all(|it| it.settings.governance.inherit)
        };

        let mut marks = Vec::new();
        let own = namespaces.get_key_value(&root).into_iter();
        for (path, namespace) in own.chain(descendant_namespaces(namespaces, &root)) {
            if namespace.settings.governance.schema.is_some() && inherits_from_owner(path) {
                let found = self.binding_summary(view, namespace, OnMiss::Load)?.marks;
                marks.extend(found.map(|found| (path.clone(), found)));
            }
        }
        Ok(SubtreeMarks { root, marks })
    }

    const fn max_answer_bytes(&self) -> usize {
        self.limits.schema_bytes / 4
    }

    /// The root's answers stay if they leave room for others, since every view depends on them and they cost most.
    fn forget_answers_if_full(&self) {
        if self.marks.answer_bytes.load(Ordering::Relaxed) <= self.max_answer_bytes() {
            return;
        }
        let mut by_owner = self.marks.by_owner.write();
        by_owner.retain(|owner, _| owner.is_root());
        let root = by_owner.values().next();
        let kept = root.map_or(0, |marks| marks.forget_answers_above(self.max_answer_bytes() / 2));
        self.marks.answer_bytes.store(kept, Ordering::Relaxed);
    }
}
