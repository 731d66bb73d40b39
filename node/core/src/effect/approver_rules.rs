//! Finds the approver rules that an edit must meet: those of its namespace, and those of the protected views that it
//! changes.
//!
//! An approver rule, an item of `workflow.approvers`, names who must approve changes of the keys that match its
//! patterns. A pattern can also match *inside* an object or file; only the leader parses values, and it reports those
//! patterns in `override_impact`.

use std::collections::{BTreeMap, BTreeSet};

use super::{Effect, KeyEffect, Origin, ViewEffect, spring_may_merge};
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::approver_rules;
use crate::review_rules::ApproverRule;
use crate::setting_name::Spellings;
use crate::state::StateView;

/// An approver rule that matches a setting whose value changes in `view`.
pub(crate) struct MatchedRule<'a> {
    pub(crate) view: &'a ViewEffect,
    /// The namespace that sets the rule.
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) rule: &'a ApproverRule,
}

/// Matches patterns against a fixed list of keys, each pattern only once.
struct KeyMatcher<'a> {
    keys: Vec<&'a ConfigKey>,
    any_spelling: bool,
    /// The spellings of `keys`, once there is a pattern.
    names: Option<Vec<Spellings<'a>>>,
    found: BTreeMap<&'a str, Vec<&'a ConfigKey>>,
}

impl<'a> KeyMatcher<'a> {
    fn new(keys: impl Iterator<Item = &'a ConfigKey>, cluster: &ClusterRecord) -> Self {
        Self {
            keys: keys.collect(),
            any_spelling: cluster.has(Feature::CurrentRules),
            names: None,
            found: BTreeMap::new(),
        }
    }

    fn matching(&mut self, pattern: &'a str) -> &[&'a ConfigKey] {
        let keys = self.keys.iter().copied();
        let of_key = |key: &'a ConfigKey| Spellings::of_name(key.as_str());
        let names = self.names.get_or_insert_with(|| keys.clone().map(of_key).collect());
        self.found.entry(pattern).or_insert_with(|| {
            let pattern = if self.any_spelling {
                Spellings::of_pattern(pattern)
            } else {
                Spellings::literal(pattern)
            };
            let matching = keys.zip(names).filter(|(_, name)| pattern.matches(name));
            matching.map(|(key, _)| key).collect()
        })
    }
}

impl Effect {
    /// The rules of the edited namespace and its ancestors that apply to a write of `keys`.
    pub(crate) fn own_rules<'a>(
        &'a self,
        keys: impl Iterator<Item = &'a ConfigKey>,
        cluster: &ClusterRecord,
    ) -> impl Iterator<Item = MatchedRule<'a>> {
        let has_rules = self.own.rules().next().is_some();
        let mut matcher = KeyMatcher::new(keys.take_while(|_| has_rules), cluster);
        self.own.rules().filter(move |MatchedRule { rule, .. }| {
            let mut patterns = rule.keys.iter();
            patterns.any(|it| !matcher.matching(it).is_empty() || (!self.is_governance && self.matches_inside(it)))
        })
    }

    /// The approver rules that the protected views impose. A rule appears once for each view that it applies to.
    ///
    /// It applies if a pattern matches a key whose value changes in that view, or a changed setting inside a value.
    pub(crate) fn protected_rules<'a>(&'a self, cluster: &'a ClusterRecord) -> impl Iterator<Item = MatchedRule<'a>> {
        // All views have the same edited keys.
        let edited = self
            .own
            .keys()
            .filter(|key| self.is_governance || key.changes_origin() || key.changes_value());
        let mut rules = self.protected_views(cluster).flat_map(ViewEffect::rules).peekable();
        let has_rules = rules.peek().is_some();
        let mut matcher = KeyMatcher::new(edited.map(KeyEffect::key).take_while(|_| has_rules), cluster);
        rules.filter(move |MatchedRule { view, rule, .. }| {
            // A merge or another spelling affects a view without changing the value of any key in it.
            let is_changed =
                |key: &&ConfigKey| self.overrides_reach(view) || view.key(key).is_some_and(KeyEffect::changes_value);
            let mut patterns = rule.keys.iter();
            patterns.any(|it| matcher.matching(it).iter().any(is_changed) || self.matches_inside(it))
        })
    }

    /// The rules that apply to a write of all edited keys, in any view.
    pub(crate) fn all_rules<'a>(&'a self, cluster: &'a ClusterRecord) -> impl Iterator<Item = MatchedRule<'a>> {
        let own = self.own_rules(self.own.keys().map(KeyEffect::key), cluster);
        own.chain(self.protected_rules(cluster))
    }

    fn matches_inside(&self, pattern: &str) -> bool {
        self.override_impact.patterns.contains(pattern)
    }

    /// The patterns of every approver rule in the edited namespace, its ancestors and its inheriting descendants.
    pub fn rule_patterns(&self) -> BTreeSet<&str> {
        let descendants = self.descendants.iter().map(|view| &view.namespace);
        let namespaces = self.own.lineage.iter().chain(descendants);
        let rules = namespaces.flat_map(|it| &it.settings.governance.review_rules.approvers);
        rules.flat_map(|rule| &rule.keys).map(String::as_str).collect()
    }

    /// The keys whose version some view replaces, or that start or stop overriding others. A key may appear repeatedly.
    pub fn replacements(&self) -> impl Iterator<Item = &KeyEffect> {
        let overrides = self.descendants.iter().flat_map(|view| view.overrides.values());
        let is_flipped = |key: &KeyEffect| self.is_governance && self.final_keys().contains(&key.key);
        let keys = self.own.keys().chain(overrides).chain(&self.beneath);
        keys.filter(move |key| key.changes_origin() || is_flipped(key))
    }

    /// The stored versions on either side of [`Self::replacements`], each once.
    ///
    /// `every_layer` is true from cluster version 7 on. Without it, only the first version of a key in each namespace
    /// is listed, which leaves out those that its temporary or failed changes have replaced.
    pub(super) fn stored_values(&self, every_layer: bool) -> impl Iterator<Item = (&ConfigKey, &Origin)> {
        let mut seen = BTreeSet::new();
        let sides = self
            .replacements()
            .flat_map(|it| [(it.key(), it.before()), (it.key(), it.after())]);
        sides
            .filter_map(|(key, origin)| Some((key, origin.filter(|it| !it.is_new())?)))
            .filter(move |(key, origin)| seen.insert((*key, &origin.namespace, every_layer.then_some(origin.version))))
    }

    /// Returns whether an approver rule could match a setting inside an old or new value. Only the leader can tell, by
    /// parsing values.
    pub fn may_match_rules_inside<V: StateView>(&self, view: &V, cluster_version: u16) -> Result<bool, V::Error> {
        if !Feature::CurrentRules.is_in(cluster_version) || self.rule_patterns().is_empty() {
            return Ok(false);
        }
        if self.writes_structured_value {
            return Ok(true);
        }
        for (key, origin) in self.stored_values(Feature::Places.is_in(cluster_version)) {
            let value = view
                .version(&origin.namespace, key, origin.version)?
                .and_then(|it| it.value);
            if value.is_some_and(|value| spring_may_merge(key, &value)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl ViewEffect {
    fn rules(&self) -> impl Iterator<Item = MatchedRule<'_>> {
        approver_rules(&self.lineage).map(|(namespace, rule)| MatchedRule {
            view: self,
            namespace,
            rule,
        })
    }
}
