//! The approvals that a recursive deletion needs: those of deleting each namespace's values, and then the namespace.
//!
//! Reviewers differ between namespaces, so what one of them needs is stated as an approver rule that names its reviewers
//! or its admins. One approval then counts for every rule that names its giver.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use super::protection::{is_protected, required_approvals};
use super::spring_may_merge;
use crate::access::Action;
use crate::cluster::ClusterRecord;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, approver_rules, inheritance_chain, iter_lineage};
use crate::obstacles::authorized_subjects;
use crate::principal::{Principal, PrincipalKind};
use crate::publish_request::{PublishRequest, RequiredRule};
use crate::review_rules::ApproverRule;
use crate::reviewers::is_submitted_by_machine;
use crate::state::StateView;

type Lineage = [Arc<ConfigNamespace>];

impl PublishRequest {
    /// Raises the requirements of a recursive deletion to what its namespaces need now. Other requests stay as they are.
    pub fn raise_subtree_requirements<V: StateView>(&mut self, view: &V) -> Result<(), V::Error> {
        let Some(subtree) = self.subtree() else {
            return Ok(());
        };
        let namespaces = subtree.namespaces.iter();
        let key_counts: Vec<_> = namespaces.map(|it| (it.path.clone(), it.keys.len())).collect();
        let Some(cluster) = view.cluster()? else {
            return Ok(());
        };

        self.requirements.rules.clear();
        let mut values = Values {
            view,
            keys: BTreeMap::new(),
            matches: BTreeMap::new(),
        };
        for (path, key_count) in &key_counts {
            if view.list_keys(path, *key_count)?.len() < *key_count {
                values.keys.insert(path.clone(), None);
            }
            let lineage = load_lineage(view, path)?;
            if lineage.first().is_some_and(|own| own.path == *path) {
                self.require_value_approvals(path, &lineage, &cluster, &mut values)?;
                self.require_admins(&lineage, &cluster);
            }
        }

        if !self.requirements.rules.is_empty() {
            self.requirements.any_spelling = true;
            // A rule's subjects need not be admins.
            self.inheritance.get_or_insert_default().counts_publishers = true;
        }
        Ok(())
    }

    /// Requires what a change of the values at `path` would. The inherited ones count if the namespace protects them.
    fn require_value_approvals<V: StateView>(
        &mut self,
        path: &NamespacePath,
        lineage: &Lineage,
        cluster: &ClusterRecord,
        values: &mut Values<'_, V>,
    ) -> Result<(), V::Error> {
        let layers = if is_protected(lineage, cluster) {
            lineage.len()
        } else {
            1
        };
        let mut sources = Vec::new();
        for source in inheritance_chain(iter_lineage(lineage)).take(layers) {
            if values.keys.contains_key(&source.path) || !values.view.list_keys(&source.path, 1)?.is_empty() {
                sources.push(&source.path);
            }
        }
        if sources.is_empty() {
            return Ok(());
        }

        let needed = required_approvals(lineage);
        let count = needed + u8::from(needed > 0 && is_submitted_by_machine(self, &cluster.identity));
        // An admin of each namespace approves anyway, unless the cluster's owner asks.
        if count > u8::from(!cluster.identity.is_owner(&self.requested_by)) {
            self.required_approvals = self.required_approvals.max(count);
            let reviewers = rule_for_role(path, lineage, Action::Review, count, cluster);
            self.requirements.add(reviewers);
        }

        for (owner, rule) in approver_rules(lineage) {
            if values.any_matches(&sources, rule)? {
                // Those who may review where a descendant sets the rule need no role in the request's namespace.
                let position = lineage.iter().position(|it| it.path == *owner);
                let position = position.filter(|_| owner.is_below(&self.namespace));
                let below = position.and_then(|at| lineage.get(at..)).unwrap_or_default();
                let reviewers = authorized_subjects(below, rule.required_action());
                self.requirements.add(RequiredRule::new(owner, rule, reviewers));
            }
        }
        Ok(())
    }

    /// Requires the admins of the descendant that starts `lineage`, if the roles from above do not apply in it. With
    /// `inheritRoles: false`, a root admin also takes the place of its parent's admin.
    fn require_admins(&mut self, lineage: &Lineage, cluster: &ClusterRecord) {
        let Some(own) = lineage.first().filter(|own| own.path != self.namespace) else {
            return;
        };
        let (governance, identity) = (&own.settings.governance, &cluster.identity);
        let root = lineage.last().map_or_default(std::slice::from_ref);
        let is_root_admin = || authorized_subjects(root, Action::Govern).contains(&&self.requested_by);
        let governs_alone = identity.is_owner(&self.requested_by) || (identity.owner.is_some() && is_root_admin());
        if governance.gets_roles_from_above() || governs_alone {
            return;
        }

        let count = 1 + u8::from(is_submitted_by_machine(self, identity));
        let admins = rule_for_role(&own.path, lineage, Action::Govern, count, cluster);
        self.requirements.add(admins);
        if !governance.inherit_roles {
            let root_admins = rule_for_role(&own.path, root, Action::Govern, 1, cluster);
            self.requirements.add(root_admins);
        }
    }
}

/// A rule that `count` people meet who may perform `action` at `path`.
fn rule_for_role(
    path: &NamespacePath,
    lineage: &Lineage,
    action: Action,
    count: u8,
    cluster: &ClusterRecord,
) -> RequiredRule {
    let mut people = authorized_subjects(lineage, action);
    people.retain(|it: &&Principal| it.kind == PrincipalKind::Group || cluster.identity.may_be_human(it));
    let rule = ApproverRule {
        keys: vec!["*".to_owned()],
        subjects: people.iter().copied().cloned().collect(),
        count,
        machines: false,
    };
    RequiredRule::new(path, &rule, people)
}

fn load_lineage<V: StateView>(view: &V, path: &NamespacePath) -> Result<Vec<Arc<ConfigNamespace>>, V::Error> {
    let mut lineage = Vec::new();
    for ancestor in path.self_and_ancestors() {
        lineage.extend(view.namespace(&ancestor)?);
    }
    Ok(lineage)
}

/// Matches approver rules against the values of namespaces, each of which it reads once.
struct Values<'v, V> {
    view: &'v V,
    /// The namespaces that are known to have values. `None` for one with an object, a Spring file or a deleted key that
    /// can return. Apply parses no values, so every rule may match there.
    keys: BTreeMap<NamespacePath, Option<Vec<ConfigKey>>>,
    matches: BTreeMap<(NamespacePath, ApproverRule), bool>,
}

impl<V: StateView> Values<'_, V> {
    fn any_matches(&mut self, sources: &[&NamespacePath], rule: &ApproverRule) -> Result<bool, V::Error> {
        for &path in sources {
            let keys = match self.keys.entry(path.clone()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(list_plain_keys(self.view, path)?),
            };
            let find = || {
                keys.as_ref()
                    .is_none_or(|keys| keys.iter().any(|key| rule.matches_setting(key, true)))
            };
            if *self.matches.entry((path.clone(), rule.clone())).or_insert_with(find) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Lists the live keys at `path`, or returns `None` if a value has settings inside.
fn list_plain_keys<V: StateView>(view: &V, path: &NamespacePath) -> Result<Option<Vec<ConfigKey>>, V::Error> {
    let keys = view.list_keys(path, usize::MAX)?;
    for key in &keys {
        let number = view.live_head(path, key)?.map_or(0, |live| live.number);
        let value = view.version(path, key, number)?.and_then(|it| it.value);
        if value.is_some_and(|value| spring_may_merge(key, &value)) {
            return Ok(None);
        }
    }
    Ok(Some(keys))
}
