//! Names the settings that a change touched.

use std::collections::BTreeSet;

use confman_api::diff::SettingsDiffView;
use confman_api::rollout_settings::SAFEGUARDS_LABEL;
use serde_json::Value;

use crate::text::comma_separated;

/// How many levels of a setting's name are shown, as in `governance.roles.editor`.
const NAME_DEPTH: usize = 3;

/// Returns a text such as `(settings: freeze.until, rollout.bake)`.
pub(super) fn summarize(diff: Option<&SettingsDiffView>) -> String {
    let names = diff.map(|diff| changed_names(&parse(diff.before.get()), &parse(diff.after.get()), NAME_DEPTH));
    match names.filter(|names| !names.is_empty()) {
        Some(names) => format!("(settings: {})", comma_separated(names)),
        None => "(settings)".to_owned(),
    }
}

/// Parses one side of a change, and moves the rollout rules out of the label that stores them.
fn parse(text: &str) -> Value {
    let mut settings: Value = serde_json::from_str(text).unwrap_or_default();
    let labels = settings.get_mut("labels").and_then(Value::as_object_mut);
    let label = labels.and_then(|labels| labels.remove(SAFEGUARDS_LABEL));
    if let Some(Value::String(label)) = label
        && let Ok(Value::Object(rules)) = serde_json::from_str::<Value>(&label)
        && let Some(members) = settings.as_object_mut()
    {
        members.retain(|name, value| name != "labels" || member_names(value).next().is_some());
        members.extend(rules);
    }
    settings
}

fn member_names(value: &Value) -> impl Iterator<Item = &String> {
    value.as_object().into_iter().flat_map(serde_json::Map::keys)
}

fn changed_names(before: &Value, after: &Value, depth: usize) -> Vec<String> {
    let mut changed = Vec::new();
    let names: BTreeSet<_> = member_names(before).chain(member_names(after)).collect();
    for name in names {
        let (old, new) = (&before[name], &after[name]);
        if depth == 0 || old == new {
            continue;
        }
        let members = changed_names(old, new, depth - 1);
        if members.is_empty() {
            changed.push(name.clone());
        }
        changed.extend(members.iter().map(|member| format!("{name}.{member}")));
    }
    changed
}
