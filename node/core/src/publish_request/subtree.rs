//! What a recursive deletion ends, as its reviewers see it. The request's digest covers all of it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::namespace::{Claim, RoleAssignments, TemporaryRole};

/// A namespace with everything below it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Subtree {
    /// In path order, so each comes before its descendants.
    pub namespaces: Vec<SubtreeNamespace>,
    /// The scope of each API key that is not revoked yet, by its name.
    pub api_keys: BTreeMap<String, NamespacePath>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SubtreeNamespace {
    pub path: NamespacePath,
    /// Its own live keys, and the deleted ones that a reader still has or will have again.
    pub keys: BTreeSet<ConfigKey>,
    pub drafts: BTreeSet<ConfigKey>,
    /// Its open requests, including standby changes.
    pub requests: BTreeSet<RequestId>,
    pub roles: RoleAssignments,
    pub temporary_roles: BTreeSet<TemporaryRole>,
    /// The names of its webhooks.
    pub webhooks: BTreeSet<String>,
    pub has_schema: bool,
    /// Whether its rollout has changes that it has not finished with.
    pub has_unfinished_rollout: bool,
    /// The `ConfigNamespace` that claims it.
    pub managed_by: Option<Claim>,
    /// Log index of the last change to its values.
    pub content_revision: u64,
    /// Digest of its governance without the roles, whether permanent or temporary.
    pub rules_digest: Digest,
}

impl Subtree {
    pub const MAX_NAMESPACES: usize = 200;
    /// The most keys, drafts, open requests and API keys together.
    pub const MAX_ITEMS: usize = 5000;

    pub fn digest(&self) -> Digest {
        Digest::of_canonical(self)
    }

    /// Returns whether `current` has nothing that this does not show. It may have less: Git can prune the objects during
    /// the review, which ends their claims, roles, webhooks and requests.
    pub(crate) fn covers(&self, current: &Self) -> bool {
        let shown: BTreeMap<_, _> = self.namespaces.iter().map(|it| (&it.path, it)).collect();
        let is_covered = |now: &SubtreeNamespace| shown.get(&now.path).is_some_and(|it| it.covers(now));
        current.namespaces.iter().all(is_covered) && current.api_keys.keys().all(|it| self.api_keys.contains_key(it))
    }
}

impl SubtreeNamespace {
    fn covers(&self, current: &Self) -> bool {
        let mut roles = current.roles.iter().filter(|(_, subjects)| !subjects.is_empty());
        (self.content_revision, self.rules_digest) == (current.content_revision, current.rules_digest)
            && current.keys.is_subset(&self.keys)
            && current.temporary_roles.is_subset(&self.temporary_roles)
            && current.drafts.is_subset(&self.drafts)
            && current.requests.is_subset(&self.requests)
            && current.webhooks.is_subset(&self.webhooks)
            && roles.all(|(role, subjects)| self.roles.get(role).is_some_and(|shown| subjects.is_subset(shown)))
            && (current.managed_by.is_none() || current.managed_by == self.managed_by)
    }
}
