//! Turns the promotion of keys that a `ConfigSet` lists into a patch of its manifest. A request would leave the set
//! `Drifted`, and the set's next edit would propose the old value again.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_stored;
use confman_api::value::ConfigValue;
use confman_crds::ConfigSet;
use confman_translate::config_set::desired_values;
use kube::{Resource as _, ResourceExt as _};
use serde_json::{Value, json};

use crate::change::value::to_spec_field;
use crate::failure::{Failure, FailureKind};
use crate::output::{Format, to_yaml_file};
use crate::text::shown_keys;

/// The fields that hold a value in a `PublishRequest`, each with the map that holds it in a `ConfigSet`.
const MAPS: [(&str, &str); 5] = [
    ("text", "values"),
    ("value", "values"),
    ("json", "jsonValues"),
    ("secretRef", "secretRefs"),
    ("binary", "binaryValues"),
];

/// If one of `sets` lists another value for a key of `changes`, prints the patches and fails.
pub(super) fn refuse_drift(
    output: Format,
    sets: &[ConfigSet],
    changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
) -> Result<(), Failure> {
    let (mut patches, mut patched_keys) = (Vec::new(), BTreeSet::new());
    for set in sets {
        let listed = desired_values(&set.spec).unwrap_or_default();
        let before = json!(set.spec);
        let mut after = before.clone();
        for (key, new) in changes {
            if listed.get(key).is_some_and(|value| Some(value) != new.as_ref()) {
                replace_entry(&mut after, key, new.as_ref());
                patched_keys.insert(key);
            }
        }
        if after != before {
            patches.push(
                json!({"apiVersion": ConfigSet::api_version(&()), "kind": ConfigSet::kind(&()),
                "metadata": {"name": set.name_any()}, "spec": merge_patch(&before, &after)}),
            );
        }
    }
    if patches.is_empty() {
        return Ok(());
    }

    let documents: Vec<String> = patches.iter().map(to_yaml_file).collect::<Result<_, _>>()?;
    output.print(&json!({"patches": patches}), || documents.join("---\n"))?;
    let others = if patched_keys.len() < changes.len() {
        ".\nTo promote the other keys, name them after the two namespaces"
    } else {
        ""
    };
    Err(FailureKind::Rejected.with_message(format!(
        "a ConfigSet lists {}, and would show Drifted; nothing was submitted.\nMerge the patch above into its \
         manifest, and apply that{others}",
        shown_keys(patched_keys)
    )))
}

/// Gives `key` a new value in the JSON `spec` of a `ConfigSet`, or removes it. The key keeps its spelling.
fn replace_entry(spec: &mut Value, key: &ConfigKey, value: Option<&ConfigValue>) {
    let mut name = key.to_string();
    for (_, map) in MAPS {
        if let Some(entries) = spec.get_mut(map).and_then(Value::as_object_mut)
            && let Some(written) = entries.keys().find(|it| to_stored(it) == key.as_str()).cloned()
        {
            entries.remove(&written);
            name = written;
        }
    }
    let fields = value.map_or_default(to_spec_field);
    for (field, map) in MAPS {
        if let Some(content) = fields.get(field) {
            spec[map][name.as_str()] = content.clone();
        }
    }
}

/// Returns the JSON merge patch (RFC 7386) from `before` to `after`.
fn merge_patch(before: &Value, after: &Value) -> Value {
    let (Value::Object(old), Value::Object(new)) = (before, after) else {
        return after.clone();
    };
    let removed = old.keys().filter(|name| !new.contains_key(*name));
    let removed = removed.map(|name| (name.clone(), Value::Null));
    let changed = new.iter().filter(|(name, value)| old.get(*name) != Some(*value));
    let changed = changed.map(|(name, value)| (name.clone(), merge_patch(&before[name.as_str()], value)));
    Value::Object(removed.chain(changed).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_removes_old_members_and_moves_a_key_between_maps() {
        let before = json!({"values": {"db/pool": {"min": 1, "max": 5}, "port": 1, "gone": 1, "kept": 1}});
        let mut after = before.clone();
        for (key, json) in [
            ("db/pool", Some(r#"{"max": 8}"#)),
            ("port", Some("null")),
            ("gone", None),
        ] {
            let value = json.map(|text| ConfigValue::from_json_text(text).expect("a value"));
            replace_entry(&mut after, &ConfigKey::parse_typed(key).expect("a key"), value.as_ref());
        }
        let expected = json!({"values": {"db/pool": {"min": null, "max": 8}, "port": null, "gone": null},
            "jsonValues": {"port": "null"}});
        assert_eq!(merge_patch(&before, &after), expected);
    }
}
