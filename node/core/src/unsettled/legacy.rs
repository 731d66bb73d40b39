//! Before cluster version 7, a change was the lines that it added, wherever they stood. Only replay needs this rule.
//!
//! A value is counted as parts. A line of text is `PATH:LINE`, and any other JSON scalar is `PATH=VALUE`, as in
//! `/db/pool=10`. The path of a plain text is empty, so its parts start with a colon. A later value carries a change as
//! far as it has the parts that the change added. The current rule is in the module `places`.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{Carried, History, Stack, Unsettled};
use crate::cluster_version::Feature;
use crate::entry::VersionFailure;
use crate::ids::{ConfigKey, NamespacePath};
use crate::state::StateView;
use crate::value::ConfigValue;

impl<V: StateView> History<'_, V> {
    pub(super) fn legacy_shares<'s>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<(&'s Unsettled, Carried)>, V::Error> {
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

    /// Returns what the failed version changed, or `None` if that is secret or no longer stored.
    pub(crate) fn failed_change(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        failure: &VersionFailure,
    ) -> Result<Option<ValueChange>, V::Error> {
        let sides = self.failed_sides(namespace, key, failure)?;
        Ok(sides.map(|[before, after]| ValueChange::between(before.as_ref(), after.as_ref())))
    }
}

/// How often a value has each line or member.
type Parts = BTreeMap<String, usize>;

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

    pub(crate) fn carried_by(&self, later: Option<&ConfigValue>) -> Carried {
        self.share_of(&count_parts(later))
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
            let empty = text.trim().is_empty().then_some("");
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
