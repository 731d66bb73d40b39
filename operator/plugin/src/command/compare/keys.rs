//! Finds the keys whose values differ between any number of effective views.

use std::collections::BTreeSet;

use confman_api::digest::Digest;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_shown;
use confman_api::value::ConfigValue;
use serde_json::{Value, json};

use crate::change::view::EffectiveView;
use crate::client::nodes::parse_value;
use crate::failure::Failure;
use crate::output::print_notice;
use crate::text::{comma_separated, sanitize};

#[derive(Default)]
pub(super) struct Comparison<'a> {
    pub(super) differences: Vec<Difference<'a>>,
    /// The sensitive keys that every cluster has. They count as neither equal nor different.
    pub(super) not_compared: Vec<&'a ConfigKey>,
}

pub(super) struct Difference<'a> {
    pub(super) key: &'a ConfigKey,
    /// Whether any view marks the key as sensitive. Its value is then hidden in all of them.
    pub(super) is_sensitive: bool,
    /// One for each view; `None` where the key has no value. A secret is masked, and has no `ConfigValue`.
    sides: Vec<Option<(&'a EffectiveValueView, Option<ConfigValue>)>>,
}

impl<'a> Comparison<'a> {
    /// Compares `views`. If they come from `several_contexts` and clusters, a sensitive key differs only by being absent.
    pub(super) fn new(views: &[&'a EffectiveView], several_contexts: bool) -> Result<Self, Failure> {
        let skips_sensitive = several_contexts && views.windows(2).any(|pair| !pair[0].is_in_cluster_of(pair[1]));
        let keys: BTreeSet<_> = views.iter().flat_map(|view| view.values.keys()).collect();
        let mut comparison = Self::default();
        for key in keys {
            let parse = |live: &'a EffectiveValueView| {
                let value = (!live.sensitive).then(|| parse_value(live.value.get(), live.value_type));
                value.transpose().map(|it| (live, it))
            };
            let sides = views.iter().map(|view| view.values.get(key).map(parse).transpose());
            let sides = sides.collect::<Result<Vec<_>, _>>()?;
            let is_everywhere = sides.iter().all(Option::is_some);
            let difference = Difference {
                key,
                is_sensitive: sides.iter().flatten().any(|(live, _)| live.sensitive),
                sides,
            };
            if skips_sensitive && difference.is_sensitive && is_everywhere {
                comparison.not_compared.push(key);
            } else if (1..views.len()).any(|side| difference.identity(side) != difference.identity(0)) {
                comparison.differences.push(difference);
            }
        }
        Ok(comparison)
    }

    /// Completes "the same …", without claiming anything about the keys that were not compared.
    pub(super) fn compared_values(&self) -> &'static str {
        if self.not_compared.is_empty() {
            "values"
        } else {
            "non-sensitive values"
        }
    }

    pub(super) fn not_compared_note(&self) -> String {
        match comma_separated(&self.not_compared).as_str() {
            "" => String::new(),
            keys => sanitize(&format!(
                "Sensitive values are not compared between clusters: {}\n",
                to_shown(keys)
            )),
        }
    }
}

impl Difference<'_> {
    pub(super) fn value(&self, side: usize) -> Option<&ConfigValue> {
        self.sides.get(side)?.as_ref()?.1.as_ref()
    }

    /// Identifies the value of `side`, which for a secret only its keyed digest can.
    pub(super) fn identity(&self, side: usize) -> Option<Digest> {
        let (live, value) = self.sides.get(side)?.as_ref()?;
        Some(value.as_ref().map_or(live.digest, ConfigValue::digest))
    }

    pub(super) fn to_json(&self, side: usize) -> Option<Value> {
        let (live, _) = self.sides.get(side)?.as_ref()?;
        let value = (!self.is_sensitive).then_some(&live.value);
        let mut item = json!({"origin": live.origin, "version": live.version, "value": value});
        if let Some(failure) = &live.failure {
            item["failure"] = json!(failure);
        }
        Some(item)
    }
}

/// Warns about two contexts that lead to one namespace, whose equality says nothing about a second cluster.
pub(super) fn warn_if_same_namespace(views: &[(&str, &EffectiveView)]) {
    for (index, (name, view)) in views.iter().enumerate() {
        let mut earlier = views.iter().take(index);
        if let Some((first, _)) = earlier.find(|(_, other)| other.is_in_cluster_of(view) && other.path == view.path) {
            print_notice(&sanitize(&format!(
                "warning: {first} and {name} are in the same cluster"
            )));
        }
    }
}
