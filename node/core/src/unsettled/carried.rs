//! Tells whether a value carries part of an earlier change, as the next edit of a file usually does.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{History, Stack, Unsettled};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::state::StateView;
use crate::value::ConfigValue;

impl<V: StateView> History<'_, V> {
    /// Lists the unsettled changes in the `stack` of a key that `value` carries in whole or in part. The settled value
    /// carries none, so returning to it is always possible.
    pub fn carried_changes<'s>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<&'s Unsettled>, V::Error> {
        let shares = self.carried_shares(namespace, key, stack, value)?.into_iter();
        let carried = shares.filter(|(_, share)| *share != Carried::Nothing);
        Ok(carried.map(|(change, _)| change).collect())
    }

    /// Tells how much `value` carries of each unsettled change in `stack`, oldest first.
    pub(crate) fn carried_shares<'s>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<(&'s Unsettled, Carried)>, V::Error> {
        if value.map(ConfigValue::digest) == stack.settled.digest {
            let changes = stack.unsettled.iter().rev();
            return Ok(changes.map(|(_, change)| (change.as_ref(), Carried::Nothing)).collect());
        }
        let tells_fixes_apart = self.view.has(Feature::LastingFailures)?;
        let mut settled = self.value(namespace, key, stack.settled.number)?;
        if settled.is_none() && tells_fixes_apart {
            settled = self.inherited_value(namespace, key)?;
        }
        let later = count_parts(value);
        let mut before = count_parts(settled.as_ref());
        let mut shares = Vec::new();
        for (layer, unsettled) in stack.unsettled.iter().rev() {
            let after = count_parts(self.value(namespace, key, layer.number)?.as_ref());
            let change = if tells_fixes_apart {
                ValueChange::from_settings(&before, &after)
            } else {
                ValueChange::from_parts(&before, &after)
            };
            let share = if after == later {
                Carried::All
            } else {
                change.share_of(&later)
            };
            shares.push((unsettled.as_ref(), share));
            before = after;
        }
        Ok(shares)
    }

    /// Loads the value of version `number`; `None` for a deletion, or if retention has dropped it.
    pub fn value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<ConfigValue>, V::Error> {
        Ok(self
            .view
            .version(namespace, key, number)?
            .and_then(|version| version.value))
    }

    /// Loads the published value that `namespace` would inherit, unless it is a secret. A new override usually starts as
    /// a copy of it.
    pub(super) fn inherited_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<ConfigValue>, V::Error> {
        let mut lineage = Vec::new();
        for path in namespace.self_and_ancestors() {
            lineage.extend(self.view.namespace(&path)?);
        }
        for ancestor in inheritance_chain(iter_lineage(&lineage)).skip(1) {
            if let Some(live) = self.view.live_head(&ancestor.path, key)? {
                let version = self.view.version(&ancestor.path, key, live.number)?;
                return Ok(version
                    .filter(|version| !version.is_secret())
                    .and_then(|version| version.value));
            }
        }
        Ok(None)
    }
}

/// How often a value has each line or member.
type Parts = BTreeMap<String, usize>;

/// How much of an earlier change a value has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Carried {
    Nothing,
    Part,
    All,
}

/// The lines or members that a change added to a value or, if it added none, those that it removed.
pub struct ValueChange {
    /// How often the value had each of them before.
    parts: Parts,
    /// `Greater` if they were added, and `Less` if they were removed.
    direction: Ordering,
    /// The settings that it removed altogether. A value that sets one again, to anything, does not carry its removal.
    unset: BTreeSet<String>,
}

impl ValueChange {
    /// `None` stands for a key without a value.
    pub fn between(before: Option<&ConfigValue>, after: Option<&ConfigValue>) -> Self {
        Self::from_settings(&count_parts(before), &count_parts(after))
    }

    pub fn carried_by(&self, later: Option<&ConfigValue>) -> Carried {
        self.share_of(&count_parts(later))
    }

    /// Leaves out the lines or members that `other` carries.
    #[must_use]
    pub fn beyond(mut self, other: Option<&ConfigValue>) -> Self {
        let carried: BTreeSet<_> = self.parts_in(&count_parts(other)).into_iter().cloned().collect();
        self.parts.retain(|part, _| !carried.contains(part));
        self
    }

    /// Like [`Self::from_parts`], but tells a fix from a repeat.
    fn from_settings(before: &Parts, after: &Parts) -> Self {
        let mut change = Self::from_parts(before, after);
        change.ignore_structure();
        if change.direction == Ordering::Less {
            let remaining: BTreeSet<_> = setting_names(after).collect();
            let removed = setting_names(&change.parts).filter(|name| !remaining.contains(name));
            change.unset = removed.map(str::to_owned).collect();
        }
        change
    }

    fn from_parts(before: &Parts, after: &Parts) -> Self {
        let has_added = after.iter().any(|(part, times)| *times > count(before, part));
        let direction = if has_added { Ordering::Greater } else { Ordering::Less };
        let candidates = if has_added { after } else { before };
        let mut parts = Parts::new();
        for part in candidates.keys() {
            if count(after, part).cmp(&count(before, part)) == direction {
                parts.insert(part.clone(), count(before, part));
            }
        }
        Self {
            parts,
            direction,
            unset: BTreeSet::new(),
        }
    }

    /// A fix keeps the headings, brackets and comments around the setting that it corrects. They count only in a change
    /// that has nothing else.
    fn ignore_structure(&mut self) {
        if !self.parts.keys().all(|part| is_structure(part)) {
            self.parts.retain(|part, _| !is_structure(part));
        }
    }

    /// Lists the parts whose addition or removal `later` carries.
    fn parts_in(&self, later: &Parts) -> Vec<&String> {
        let set_again: BTreeSet<_> = setting_names(later).filter(|name| self.unset.contains(*name)).collect();
        let mut carried = Vec::new();
        for (part, before) in &self.parts {
            let is_set_again = setting_name(part).is_some_and(|name| set_again.contains(name));
            if !is_set_again && count(later, part).cmp(before) == self.direction {
                carried.push(part);
            }
        }
        carried
    }

    fn share_of(&self, later: &Parts) -> Carried {
        match self.parts_in(later).len() {
            0 => Carried::Nothing,
            kept if kept < self.parts.len() => Carried::Part,
            _ => Carried::All,
        }
    }
}

fn count(parts: &Parts, part: &str) -> usize {
    parts.get(part).copied().unwrap_or(0)
}

/// Returns the path of a member, or what a line has before its `:` or `=`.
fn setting_name(part: &str) -> Option<&str> {
    let (name, _) = part.strip_prefix(':').unwrap_or(part).split_once([':', '='])?;
    Some(name.trim_end())
}

fn setting_names(parts: &Parts) -> impl Iterator<Item = &str> {
    parts.keys().map(String::as_str).filter_map(setting_name)
}

/// Returns whether `part` is a line of a text that sets nothing by itself.
fn is_structure(part: &str) -> bool {
    let Some(line) = part.strip_prefix(':').map(str::trim) else {
        return false;
    };
    let is_section = line.starts_with('[') && line.ends_with(']');
    let is_comment = line.starts_with('#') || line.starts_with("//");
    is_section
        || is_comment
        || line.ends_with([':', '{', '['])
        || !line.bytes().any(|byte| byte.is_ascii_alphanumeric())
}

/// Counts the lines of a text, or the members of a JSON value. An encrypted or binary value is a single part.
fn count_parts(value: Option<&ConfigValue>) -> Parts {
    let Some(value) = value else {
        return BTreeMap::from([("deleted".to_owned(), 1)]);
    };
    let mut parts = BTreeMap::new();
    match serde_json::from_str(&value.to_json_text()) {
        Ok(json) if !value.is_encrypted() => add_parts(&json, "", &mut parts),
        Ok(_) | Err(_) => parts.extend([(value.digest().to_string(), 1)]),
    }
    parts
}

fn add_parts(value: &Value, path: &str, parts: &mut Parts) {
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                add_parts(member, &format!("{path}/{name}"), parts);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| add_parts(item, path, parts)),
        Value::String(text) => {
            let empty = Some("").filter(|_| text.trim().is_empty());
            for line in text
                .lines()
                .map(str::trim_end)
                .filter(|line| !line.is_empty())
                .chain(empty)
            {
                *parts.entry(format!("{path}:{line}")).or_default() += 1;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => *parts.entry(format!("{path}={value}")).or_default() += 1,
    }
}
