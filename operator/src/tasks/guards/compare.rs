//! Compares an object from the install manifest with the stored one, ignoring defaults that the API server fills in.

use serde_json::{Map, Value};

/// Fields that are not compared: identity, status, and the webhook's address and CA, which admission and the
/// installation set. Ignoring the address is safe: a webhook elsewhere cannot sign stamps, and the admission policies
/// check what it writes.
const IGNORED_FIELDS: [&str; 5] = ["apiVersion", "kind", "metadata", "status", "clientConfig"];
/// Field values that the API server fills in by default.
const SERVER_DEFAULTS: [(&str, &str); 2] = [("matchPolicy", "Equivalent"), ("scope", "*")];

/// Returns the path of the first difference, such as `spec.validations[2].expression`.
pub(super) fn first_difference(installed: &Value, found: &Value) -> Option<String> {
    let path = difference_path(installed, found)?;
    Some(path.trim_start_matches('.').to_owned())
}

fn difference_path(installed: &Value, found: &Value) -> Option<String> {
    match (installed, found) {
        (Value::Object(installed), Value::Object(found)) => {
            let mut names: Vec<_> = significant_fields(installed).chain(significant_fields(found)).collect();
            names.sort_unstable();
            names.dedup();
            names.into_iter().find_map(|name| {
                let [installed, found] = [installed, found].map(|object| object.get(name).unwrap_or(&Value::Null));
                let path = difference_path(installed, found)?;
                Some(format!(".{name}{path}"))
            })
        }
        (Value::Array(installed), Value::Array(found)) if installed.len() == found.len() => {
            let mut pairs = installed.iter().zip(found).enumerate();
            pairs.find_map(|(index, (installed, found))| {
                Some(format!("[{index}]{}", difference_path(installed, found)?))
            })
        }
        (installed, found) => (installed != found).then(String::new),
    }
}

/// Returns the names of the fields that are not ignored, empty or at their default.
fn significant_fields(object: &Map<String, Value>) -> impl Iterator<Item = &str> {
    let is_default = |name: &str, value: &Value| {
        let is_server_default = SERVER_DEFAULTS
            .iter()
            .any(|(field, default_value)| *field == name && value == default_value);
        is_server_default || is_empty(value)
    };
    object
        .iter()
        .filter(move |(name, value)| !IGNORED_FIELDS.contains(&name.as_str()) && !is_default(name, value))
        .map(|(name, _)| name.as_str())
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(members) => members.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn defaults_are_ignored_and_other_changes_detected() {
        let installed = json!({"kind": "P", "metadata": {"name": "a"}, "spec": {"failurePolicy": "Fail",
            "matchConstraints": {"resourceRules": [{"resources": ["x"]}]}, "validations": [{"expression": "1"}]}});
        let mut stored = installed.clone();
        stored["metadata"]["uid"] = json!("u");
        stored["spec"]["matchConstraints"]["matchPolicy"] = json!("Equivalent");
        stored["spec"]["matchConstraints"]["objectSelector"] = json!({});
        assert_eq!(first_difference(&installed, &stored), None);
        let changed = |change: fn(&mut Value)| {
            let mut found = stored.clone();
            change(&mut found["spec"]);
            first_difference(&installed, &found)
        };
        for (change, path) in [
            (
                (|spec| spec["failurePolicy"] = json!("Ignore")) as fn(&mut Value),
                "spec.failurePolicy",
            ),
            (
                |spec| spec["validations"][0]["expression"] = json!("2"),
                "spec.validations[0].expression",
            ),
            (|spec| spec["validations"] = json!([]), "spec.validations"),
            (
                |spec| spec["matchConditions"] = json!([{"name": "never"}]),
                "spec.matchConditions",
            ),
            (
                |spec| spec["matchConstraints"]["objectSelector"] = json!({"matchLabels": {"a": "b"}}),
                "spec.matchConstraints.objectSelector",
            ),
            (
                |spec| spec["matchConstraints"]["matchPolicy"] = json!("Exact"),
                "spec.matchConstraints.matchPolicy",
            ),
        ] {
            assert_eq!(changed(change).as_deref(), Some(path));
        }
    }
}
