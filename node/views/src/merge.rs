//! The three-way merge of values: text by line, and JSON objects by member.

mod change;
pub mod edit;
#[cfg(test)]
mod line_tests;

use std::collections::BTreeMap;

use confman_core::ids::ConfigKey;
use confman_core::json::{Json, JsonNode, pointer_token};
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::merge::{Conflict, FileMerge};
use confman_validate::large_work;

pub(crate) use self::change::ValueEdit;

/// Longer texts are not merged.
pub(crate) const MAX_LINES: usize = 10_000;
const MAX_CONFLICTS: usize = 100;

pub struct Merged {
    /// Where both sides changed the same part, text has conflict markers and JSON has our side.
    pub value: ConfigValue,
    /// JSON Pointers to the first such parts; the empty one for text.
    pub conflicts: Vec<String>,
    /// Why the first conflict in a text is one.
    pub reason: Option<Conflict>,
}

/// Merges two edits of `base`. Returns `None` if they conflict as a whole. The values must not be secrets.
pub fn merge(key: &ConfigKey, base: Option<&ConfigValue>, ours: &ConfigValue, theirs: &ConfigValue) -> Option<Merged> {
    if ours == theirs || base == Some(ours) || base == Some(theirs) {
        let value = if base == Some(ours) { theirs } else { ours };
        return Some(Merged {
            value: value.clone(),
            conflicts: Vec::new(),
            reason: None,
        });
    }
    let sides = [base?, ours, theirs];
    if sides.iter().all(|side| side.value_type() == ValueType::Json) {
        return large_work::run_on(sides, || merge_json(sides));
    }
    let merged = merge_files(key, sides)?;
    let reason = merged.conflicts().next().cloned();
    Some(Merged {
        value: ConfigValue::from_text(&merged.marked_text()).ok()?,
        conflicts: reason.iter().map(|_| String::new()).collect(),
        reason,
    })
}

/// Returns 0 for a value that is not text.
pub(crate) fn count_lines(value: &ConfigValue) -> usize {
    value.json_string().map_or(0, |text| text.lines().count())
}

/// Takes the base, our side and their side. Returns `None` unless they are files that can be merged.
fn merge_files(key: &ConfigKey, sides: [&ConfigValue; 3]) -> Option<FileMerge> {
    if sides.iter().any(|side| side.value_type() != ValueType::String) {
        return None;
    }
    let [base, ours, theirs] = sides.map(ConfigValue::json_string);
    let (base, ours, theirs) = (base?, ours?, theirs?);
    let longest = [&base, &ours, &theirs]
        .map(|text| text.lines().count())
        .into_iter()
        .max()?;
    // Markers around a single line would tell nothing.
    if !(2..=MAX_LINES).contains(&longest) {
        return None;
    }
    Some(large_work::run_on(sides, || {
        FileMerge::new(key.as_str(), &base, &ours, &theirs)
    }))
}

fn merge_json(sides: [&ConfigValue; 3]) -> Option<Merged> {
    let texts = sides.map(ConfigValue::to_json_text);
    let [base, ours, theirs] = texts.each_ref().map(|text| Json::parse(text));
    let mut conflicts = Vec::new();
    let text = merge_member("", [base.as_ref(), ours.as_ref(), theirs.as_ref()], &mut conflicts)?;
    let value = ConfigValue::from_json_text(&text).ok()?;
    Some(Merged {
        value,
        conflicts,
        reason: None,
    })
}

/// Returns the merged JSON text, or `None` if the member is removed. Canonical texts are equal exactly if their values are.
fn merge_member(pointer: &str, sides: [Option<&Json<'_>>; 3], conflicts: &mut Vec<String>) -> Option<String> {
    let [base, ours, theirs] = sides.map(|side| side.map(|json| json.text));
    if base == ours {
        return theirs.map(str::to_owned);
    }
    if base == theirs || ours == theirs {
        return ours.map(str::to_owned);
    }
    let [Some(in_base), Some(in_ours), Some(in_theirs)] = sides.map(members) else {
        if conflicts.len() < MAX_CONFLICTS {
            conflicts.push(pointer.to_owned());
        }
        return ours.map(str::to_owned);
    };
    let names = in_ours
        .keys()
        .chain(in_theirs.keys().filter(|name| !in_ours.contains_key(*name)));
    let mut merged = Vec::new();
    for name in names {
        let sides = [&in_base, &in_ours, &in_theirs].map(|members| members.get(name).copied());
        if let Some(text) = merge_member(&format!("{pointer}{}", pointer_token(name)), sides, conflicts) {
            merged.push(format!("{}:{text}", serde_json::Value::from(*name)));
        }
    }
    Some(format!("{{{}}}", merged.join(",")))
}

fn members<'j, 't>(json: Option<&'j Json<'t>>) -> Option<BTreeMap<&'j str, &'j Json<'t>>> {
    let JsonNode::Object(members) = &json?.node else {
        return None;
    };
    Some(members.iter().map(|(name, value)| (&**name, value)).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn merged(sides: [Value; 3]) -> Option<(Value, Vec<String>)> {
        let [base, ours, theirs] = sides.map(|side| ConfigValue::from_json_text(&side.to_string()).expect("JSON"));
        let merged = merge(&ConfigKey::parse("app").expect("a key"), Some(&base), &ours, &theirs)?;
        Some((
            serde_json::from_str(&merged.value.to_json_text()).expect("JSON"),
            merged.conflicts,
        ))
    }

    #[test]
    fn text_merges_by_line_and_marks_conflicts() {
        let apart = merged([json!("a\r\nb\nc"), json!("A\r\nb\nc"), json!("a\r\nb\nC")]);
        assert_eq!(apart, Some((json!("A\r\nb\nC"), vec![])));
        let same_line = merged([json!("a\nb"), json!("a\n1"), json!("a\n2")]);
        let marked = json!("a\n<<<<<<< ours\n1\n=======\n2\n>>>>>>> theirs");
        assert_eq!(same_line, Some((marked, vec![String::new()])));
    }

    #[test]
    fn objects_merge_by_member_and_keep_our_side_of_a_conflict() {
        let base = json!({"a": {"x": 1, "y": 1}, "gone": 1, "list": [1], "p/q": 1});
        let ours = json!({"a": {"x": 2, "y": 1}, "gone": 1, "list": [1, 2], "new": null});
        let theirs = json!({"a": {"x": 1, "y": 3}, "list": [0, 1], "p/q": 2});
        let value = json!({"a": {"x": 2, "y": 3}, "list": [1, 2], "new": null});
        assert_eq!(
            merged([base, ours, theirs]),
            Some((value, vec!["/list".to_owned(), "/p~1q".to_owned()]))
        );
    }

    #[test]
    fn other_values_merge_only_if_one_side_is_unchanged() {
        assert_eq!(merged([json!(1), json!(1), json!(3)]), Some((json!(3), vec![])));
        assert_eq!(merged([json!(1), json!(2), json!(3)]), None);
        assert_eq!(merged([json!("a"), json!("b"), json!("c")]), None);
        assert_eq!(merged([json!("a\nb"), json!("a\nc"), json!({})]), None);
        assert_eq!(
            merged(["a\n", "b\n", "c\n"].map(|line| json!(line.repeat(MAX_LINES + 1)))),
            None
        );
    }
}
