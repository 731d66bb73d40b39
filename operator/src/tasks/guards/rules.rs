//! Checks that the CRDs still have the validation rules that protect specs and reviews from tampering. The remaining
//! rules only catch mistakes and may differ between versions, so they are ignored, as are added rules and reworded
//! messages.

use serde_json::Value;

const RULES_FIELD: &str = "x-kubernetes-validations";

/// Returns the path and message of the first security rule of `installed` that a served version of `found` lacks.
pub(super) fn first_missing_rule(installed: &Value, found: &Value) -> Option<String> {
    let schema = |version: &Value| version["schema"]["openAPIV3Schema"].clone();
    let versions = |crd: &Value| crd["spec"]["versions"].as_array().cloned().unwrap_or_default();
    // Each installed CRD has exactly one version.
    let expected = versions(installed).first().map(schema)?;
    let mut served = versions(found).into_iter().filter(|version| version["served"] == true);
    served.find_map(|version| {
        // Without the status subresource, a write to the main resource could change reviews and bypass the policies on
        // that subresource.
        let has_status = version["subresources"]["status"].is_object();
        let no_status = || (!has_status).then(|| ".subresources: status is a subresource".to_owned());
        let missing = missing_rule_in_schema(&expected, &schema(&version)).or_else(no_status)?;
        Some(format!("{}{missing}", version["name"].as_str().unwrap_or_default()))
    })
}

fn missing_rule_in_schema(installed: &Value, found: &Value) -> Option<String> {
    match installed {
        Value::Object(members) => members.iter().find_map(|(name, installed)| {
            let found = found.get(name).unwrap_or(&Value::Null);
            let Some(rules) = installed.as_array().filter(|_| name == RULES_FIELD) else {
                return missing_rule_in_schema(installed, found).map(|path| format!(".{name}{path}"));
            };
            let is_missing = |rule: &&Value| {
                is_security_rule(rule) && !found.as_array().is_some_and(|found| contains_rule(found, rule))
            };
            let rule = rules.iter().find(is_missing)?;
            Some(format!(": {}", rule["message"].as_str().unwrap_or_default()))
        }),
        Value::Array(items) => items.iter().enumerate().find_map(|(index, installed)| {
            let found = found.get(index).unwrap_or(&Value::Null);
            missing_rule_in_schema(installed, found).map(|path| format!("[{index}]{path}"))
        }),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

/// Whether `rule` protects against tampering, which is assumed if it refers to `oldSelf` or to the reviews.
fn is_security_rule(rule: &Value) -> bool {
    let text = rule["rule"].as_str().unwrap_or_default();
    text.contains("oldSelf") || text.contains("reviews")
}

/// Whether `rules` has one with the same expression and `optionalOldSelf` as `expected`.
fn contains_rule(rules: &[Value], expected: &Value) -> bool {
    let same = |rule: &Value| {
        ["rule", "optionalOldSelf"]
            .iter()
            .all(|member| rule.get(member) == expected.get(member))
    };
    rules.iter().any(same)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn crd_with_rules(rules: &Value) -> Value {
        let schema = json!({"properties": {"spec": {"type": "object", RULES_FIELD: rules}}});
        json!({"spec": {"versions": [{"name": "v1", "served": true, "schema": {"openAPIV3Schema": schema},
            "subresources": {"status": {}}}]}})
    }

    #[test]
    fn rules_may_be_added_or_reworded_but_not_changed() {
        let installed = crd_with_rules(&json!([
            {"rule": "self == oldSelf", "message": "spec is immutable"},
            {"rule": "has(self.a) != has(self.b)", "message": "a or b"},
        ]));
        let missing_rule = |rules: Value| first_missing_rule(&installed, &crd_with_rules(&rules));
        assert_eq!(
            missing_rule(json!([{"rule": "size(self) < 9"}, {"rule": "self == oldSelf", "message": "no"}])),
            None
        );
        let expected = Some("v1.properties.spec: spec is immutable".to_owned());
        for rules in [
            json!([]),
            json!([{"rule": "true", "message": "spec is immutable"}]),
            json!([{"rule": "self == oldSelf", "optionalOldSelf": true}]),
        ] {
            assert_eq!(missing_rule(rules.clone()), expected, "{rules}");
        }
    }

    #[test]
    fn every_served_version_must_have_rules() {
        let installed = crd_with_rules(&json!([{"rule": "self == oldSelf", "message": "spec is immutable"}]));
        let mut found = installed.clone();
        let versions = found["spec"]["versions"].as_array_mut().expect("versions");
        versions.push(json!({"name": "v2", "served": true, "schema": {"openAPIV3Schema": {}}}));
        assert!(first_missing_rule(&installed, &found).is_some_and(|lacks| lacks.starts_with("v2")));
        found["spec"]["versions"][1]["served"] = json!(false);
        assert_eq!(first_missing_rule(&installed, &found), None);
        found["spec"]["versions"][0]["subresources"] = json!({});
        assert!(first_missing_rule(&installed, &found).is_some_and(|lacks| lacks.starts_with("v1.subresources")));
    }
}
