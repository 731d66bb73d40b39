//! Lookups in the indexes that are kept in memory. Each takes time only for what it finds.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::api_key::ApiKeyRecord;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::namespace::SchemaReference;
use confman_core::principal::Actor;
use confman_core::state::StateView as _;

use super::SnapshotView;
use super::listing::Page;
use super::rows::RowSource as _;
use crate::generation::ReadError;

impl SnapshotView<'_> {
    /// Lists the roles that namespaces themselves give `actor` or its groups, in no order. Some may have ended.
    pub fn assigned_roles<'v>(&'v self, actor: &'v Actor) -> impl Iterator<Item = &'v (NamespacePath, Role)> {
        actor.subjects().flat_map(|subject| self.0.indexes().roles.get(subject))
    }

    /// Lists the namespaces with an approver rule that names `actor` or one of its groups, in no order.
    pub fn namespaces_with_rules_naming<'v>(&'v self, actor: &'v Actor) -> impl Iterator<Item = &'v NamespacePath> {
        let rules = &self.0.indexes().approver_rules;
        actor.subjects().flat_map(|subject| rules.get(subject))
    }

    /// Lists the namespaces that are claimed by the `ConfigNamespace` `object`, given as `NAMESPACE/NAME`.
    pub fn claimed_namespaces(&self, object: &str) -> Vec<NamespacePath> {
        self.0.indexes().claims.get(object).cloned().collect()
    }

    /// Lists the stored schemas whose owner is at or below `root`.
    pub fn schemas_in_subtree(&self, root: &NamespacePath) -> Vec<SchemaReference> {
        self.0.indexes().schemas.in_subtree(root)
    }

    /// Like [`Self::list_api_keys`], for only the keys whose scope is at or below one of `roots`.
    pub fn list_api_keys_in_subtrees(
        &self,
        roots: &[NamespacePath],
        after: Option<&str>,
        limit: usize,
        filter: impl Fn(&ApiKeyRecord) -> bool,
    ) -> Result<Page<ApiKeyRecord, String>, ReadError> {
        if roots.iter().any(NamespacePath::is_root) {
            return self.list_api_keys(after, limit, filter);
        }
        let names = roots.iter().flat_map(|root| self.0.indexes().api_keys.in_subtree(root));
        let names: BTreeSet<String> = names.filter(|name| Some(name.as_str()) > after).collect();

        let mut items: Vec<ApiKeyRecord> = Vec::new();
        for name in names {
            if items.len() == limit {
                let next = items.last().map(|last| last.name.clone());
                return Ok(Page { items, next });
            }
            items.extend(self.api_key(&name)?.filter(&filter));
        }
        Ok(Page { items, next: None })
    }

    /// Lists the open standby changes at and below `root`.
    pub fn standby_ids_in_subtree(&self, root: &NamespacePath) -> Vec<RequestId> {
        self.0.indexes().standby_changes.in_subtree(root)
    }

    /// Lists the published requests at and below `root` that have yet to expire. One may be starting or ending this moment.
    pub fn expiring_ids_in_subtree(&self, root: &NamespacePath) -> Vec<RequestId> {
        self.0.find_expiring(|expiring| expiring.in_subtree(root))
    }

    /// Counts the expiring requests that have ended before `now`, or that cannot be taken back.
    pub fn count_overdue_expiries(&self, now: Timestamp) -> usize {
        let times = self.0.indexes().overdue_from.values();
        times.filter(|from| **from < now).count()
    }
}
