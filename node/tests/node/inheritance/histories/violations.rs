//! A minimal evaluator for the JSON Schema keywords that the random histories use.

use std::collections::BTreeSet;

use serde_json::Value;

use super::model::{KEYS, Key, View};

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Violation {
    Missing(Key),
    OutOfRange { key: Key, value: i64, rule: String },
    PlainSecret { key: Key, value: i64 },
    ImmutableChanged(Key),
}

pub(super) fn new_violations(schema: &Value, before: &View, after: &View) -> Vec<Violation> {
    let known = evaluate(schema, before);
    let new = evaluate(schema, after).into_iter().filter(|it| !known.contains(it));
    let changed = before.iter().filter(|(key, effective)| {
        let is_immutable = schema["properties"][**key]["x-confman-immutable"] == true;
        is_immutable && after.get(*key).map(|now| now.value) != Some(effective.value)
    });
    new.chain(changed.map(|(key, _)| Violation::ImmutableChanged(key)))
        .collect()
}

pub(super) fn violates(schema: &Value, view: &View, key: Key) -> bool {
    evaluate(schema, view).iter().any(|violation| match violation {
        Violation::Missing(found)
        | Violation::OutOfRange { key: found, .. }
        | Violation::PlainSecret { key: found, .. }
        | Violation::ImmutableChanged(found) => *found == key,
    })
}

fn evaluate(schema: &Value, view: &View) -> BTreeSet<Violation> {
    let mut found = BTreeSet::new();
    for key in KEYS {
        let Some(effective) = view.get(key) else {
            if (schema["required"].as_array()).is_some_and(|keys| keys.iter().any(|it| it == key)) {
                found.insert(Violation::Missing(key));
            }
            continue;
        };
        let (rules, value) = (&schema["properties"][key], effective.value);
        let limit = |name: &str| rules[name].as_i64();
        if limit("minimum").is_some_and(|min| value < min) || limit("maximum").is_some_and(|max| value > max) {
            let rule = rules.to_string();
            found.insert(Violation::OutOfRange { key, value, rule });
        }
        if rules["x-confman-encrypted"] == true && !effective.is_encrypted {
            found.insert(Violation::PlainSecret { key, value });
        }
    }
    if schema
        .get("if")
        .is_some_and(|condition| evaluate(condition, view).is_empty())
    {
        found.extend(evaluate(&schema["then"], view));
    }
    found
}
