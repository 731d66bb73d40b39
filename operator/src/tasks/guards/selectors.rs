//! Tolerates the namespace exclusions that managed platforms add to webhooks. GKE Autopilot, for example, excludes its
//! own namespaces, with no opt-out.

use std::collections::BTreeSet;

use serde_json::Value;

/// The only label by which a namespace may be excluded. The API server sets it, so the excluded set is fixed. With any
/// other label, a user who may label a namespace could take it out of the webhook's scope and back.
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// Removes from each webhook of `configuration` the requirements that only exclude namespaces by name, and returns those names.
pub(super) fn take_excluded_namespaces(configuration: &mut Value) -> BTreeSet<String> {
    let mut excluded = BTreeSet::new();
    let webhooks = configuration.get_mut("webhooks").and_then(Value::as_array_mut);
    for webhook in webhooks.into_iter().flatten() {
        let Some(selector) = webhook.get_mut("namespaceSelector").and_then(Value::as_object_mut) else {
            continue;
        };
        let Some(requirements) = selector.get_mut("matchExpressions").and_then(Value::as_array_mut) else {
            continue;
        };
        let is_exclusion = |found: &mut Value| found["key"] == NAME_LABEL && found["operator"] == "NotIn";
        for exclusion in requirements.extract_if(.., is_exclusion) {
            let names = exclusion["values"].as_array().into_iter().flatten();
            excluded.extend(names.filter_map(Value::as_str).map(str::to_owned));
        }
        if requirements.is_empty() {
            selector.remove("matchExpressions");
        }
    }
    excluded
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::compare::first_difference;
    use super::*;

    #[test]
    fn only_exclusions_by_name_are_accepted() {
        let installed = json!({"webhooks": [{"name": "a"}]});
        let compared = |selector: Value| {
            let mut found = json!({"webhooks": [{"name": "a", "namespaceSelector": selector}]});
            let excluded = take_excluded_namespaces(&mut found);
            first_difference(&installed, &found).map_or(Ok(Vec::from_iter(excluded)), Err)
        };
        let requirement = |key, operator| json!({"key": key, "operator": operator, "values": ["kube-system"]});
        let autopilot = requirement(NAME_LABEL, "NotIn");
        assert_eq!(compared(json!({})), Ok(vec![]));
        assert_eq!(
            compared(json!({"matchExpressions": [autopilot]})),
            Ok(vec!["kube-system".to_owned()])
        );
        for selector in [
            json!({"matchExpressions": [requirement(NAME_LABEL, "In")]}),
            json!({"matchExpressions": [autopilot, requirement("team", "NotIn")]}),
            json!({"matchExpressions": [autopilot], "matchLabels": {"team": "a"}}),
        ] {
            assert_eq!(compared(selector), Err("webhooks[0].namespaceSelector".to_owned()));
        }
    }
}
