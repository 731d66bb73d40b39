//! The namespaces whose schema binding or `inherit` has changed lately, so that a cache redoes only their part.

use std::collections::VecDeque;

use crate::ids::NamespacePath;
use crate::namespace::ConfigNamespace;

/// A cache that is further behind starts again.
const MAX_CHANGES: usize = 256;

/// The latest changes, each with the log index at which it became visible. They are not stored.
#[derive(Clone, Debug)]
pub struct SchemaChanges {
    /// Every change after this log index is listed.
    complete_after: u64,
    latest: VecDeque<(u64, NamespacePath)>,
}

impl SchemaChanges {
    /// Starts a list for a state that has applied the entry at `index`.
    pub const fn after(index: u64) -> Self {
        Self {
            complete_after: index,
            latest: VecDeque::new(),
        }
    }

    /// Whether replacing `old` by `new` is such a change. `None` is a namespace that does not exist.
    pub fn is_change(old: Option<&ConfigNamespace>, new: Option<&ConfigNamespace>) -> bool {
        let [old, new] = [old, new].map(|namespace| {
            let governance = namespace.map(|it| &it.settings.governance);
            let binding = governance.and_then(|it| it.schema.as_ref());
            let is_isolated = governance.is_some_and(|it| !it.inherit);
            (binding.zip(namespace.map(|it| it.schema_bound_at)), is_isolated)
        });
        old != new
    }

    pub fn push(&mut self, index: u64, path: NamespacePath) {
        if self.latest.len() == MAX_CHANGES
            && let Some((forgotten, _)) = self.latest.pop_front()
        {
            self.complete_after = forgotten;
        }
        self.latest.push_back((index, path));
    }

    /// A log index after which nothing has changed.
    pub fn last_index(&self) -> u64 {
        self.latest.back().map_or(self.complete_after, |(index, _)| *index)
    }

    /// Lists the changes after the log `index`. `None` if some of them are forgotten.
    pub fn since(&self, index: u64) -> Option<impl Iterator<Item = &NamespacePath>> {
        let later = self.latest.iter().rev().take_while(move |(at, _)| *at > index);
        (index >= self.complete_after).then(|| later.map(|(_, path)| path))
    }
}
