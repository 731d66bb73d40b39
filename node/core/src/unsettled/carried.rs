//! Tells whether a value carries part of an earlier change, as the next edit of a file usually does.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{History, Layer, Stack, Unsettled};
use crate::ids::{ConfigKey, NamespacePath};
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
        let mut carried = Vec::new();
        if value.map(ConfigValue::digest) == stack.settled.digest {
            return Ok(carried);
        }
        let load = |layer: &Layer| {
            let version = self.view.version(namespace, key, layer.number)?;
            Ok(count_parts(version.and_then(|version| version.value).as_ref()))
        };
        let later = count_parts(value);
        let mut before = load(&stack.settled)?;
        for (layer, change) in stack.unsettled.iter().rev() {
            let after = load(layer)?;
            if after == later || carries(&before, &after, &later) {
                carried.push(change.as_ref());
            }
            before = after;
        }
        Ok(carried)
    }
}

/// How often a value has each line or member.
type Parts = BTreeMap<String, usize>;

/// Returns whether `later` keeps any line or member that the change from `before` to `after` added, or lacks one that it
/// removed without adding any.
fn carries(before: &Parts, after: &Parts, later: &Parts) -> bool {
    let count = |parts: &Parts, part: &str| parts.get(part).copied().unwrap_or(0);
    let mut added = after
        .keys()
        .filter(|part| count(after, part) > count(before, part))
        .peekable();
    if added.peek().is_some() {
        return added.any(|part| count(later, part) > count(before, part));
    }
    let mut removed = before.keys().filter(|part| count(after, part) < count(before, part));
    removed.any(|part| count(later, part) < count(before, part))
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
