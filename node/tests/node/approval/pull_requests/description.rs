//! GitHub's `OpenAPI` description, which completes and checks every reply of the stand-in.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use jsonschema::Validator;
use parking_lot::Mutex;
use serde_json::{Value, json};

static DESCRIPTION: LazyLock<Value> = LazyLock::new(|| {
    let path = std::env::var("GITHUB_OPENAPI").expect("run these tests with `make github`");
    serde_json::from_slice(&std::fs::read(path).expect("the description is there")).expect("it is JSON")
});

/// The schema of each operation and status that has been used.
static SCHEMAS: Mutex<BTreeMap<String, Arc<(Value, Validator)>>> = Mutex::new(BTreeMap::new());

/// Reads the description now, so that the first reply is not late.
pub(super) fn load() {
    LazyLock::force(&DESCRIPTION);
}

#[derive(Clone, Copy)]
pub(super) struct Operation(&'static Value);

impl Operation {
    pub(super) fn find(method: &str, template: &str) -> Result<Self, String> {
        let operation = DESCRIPTION["paths"][template].get(method.to_lowercase());
        operation.map(Self).ok_or(format!("GitHub has no {method} {template}"))
    }

    pub(super) fn has_parameter(self, name: &str) -> bool {
        let mut parameters = self.0["parameters"].as_array().into_iter().flatten().map(follow);
        parameters.any(|parameter| parameter["name"] == name && parameter["in"] == "query")
    }

    /// Adds the required members that `body` lacks, and validates the result.
    pub(super) fn complete(self, status: u16, mut body: Value) -> Result<Value, String> {
        let name = format!("{} {status}", self.0["operationId"]);
        let compile = || {
            let schema = match self.0["responses"].get(status.to_string()) {
                Some(response) => to_json_schema(&follow(response)["content"]["application/json"]["schema"]),
                // Failures of authentication, rate limits and the server are not listed for each operation.
                None => to_json_schema(&DESCRIPTION["components"]["schemas"]["basic-error"]),
            };
            let options = jsonschema::draft4::options().should_validate_formats(true);
            let validator = options.build(&schema).expect("a valid schema");
            Arc::new((schema, validator))
        };
        let compiled = Arc::clone(SCHEMAS.lock().entry(name.clone()).or_insert_with(compile));
        fill(&compiled.0, &mut body).map_err(|member| format!("{name} has no member {member}"))?;
        let result = compiled.1.validate(&body);
        result.map_err(|error| format!("{name} at {}: {error}", error.instance_path()))?;
        Ok(body)
    }
}

fn follow(value: &'static Value) -> &'static Value {
    let target = value["$ref"].as_str().and_then(|it| DESCRIPTION.pointer(&it[1..]));
    target.unwrap_or(value)
}

/// Inlines references, and spells out `nullable`, which JSON Schema does not have.
fn to_json_schema(schema: &'static Value) -> Value {
    match follow(schema) {
        Value::Array(items) => items.iter().map(to_json_schema).collect(),
        Value::Object(members) => {
            let converted = members.iter().map(|(name, it)| (name, to_json_schema(it))).collect();
            if members.get("nullable") == Some(&Value::Bool(true)) {
                json!({"anyOf": [converted, {"type": "null"}]})
            } else {
                converted
            }
        }
        scalar @ (Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_)) => scalar.clone(),
    }
}

/// Follows the first of several alternatives. The error is a member that `schema` does not describe.
fn fill(schema: &Value, value: &mut Value) -> Result<(), String> {
    if let Some(first) = schema["anyOf"].get(0).or(schema["oneOf"].get(0)) {
        return fill(first, value);
    }
    if let Some(items) = value.as_array_mut() {
        return items.iter_mut().try_for_each(|item| fill(&schema["items"], item));
    }
    let Some(members) = value.as_object_mut() else {
        return Ok(());
    };
    let required = schema["required"].as_array().into_iter().flatten();
    for name in required.filter_map(Value::as_str) {
        let property = &schema["properties"][name];
        members.entry(name).or_insert_with(|| placeholder(property));
    }
    let mut members = members.iter_mut();
    members.try_for_each(|(name, member)| fill(schema["properties"].get(name).ok_or(name)?, member))
}

fn placeholder(schema: &Value) -> Value {
    match (schema["type"].as_str(), schema["format"].as_str()) {
        _ if schema["enum"].is_array() => schema["enum"][0].clone(),
        (Some("string"), Some("date-time")) => json!("2020-01-01T00:00:00Z"),
        (Some("string"), _) => json!("https://github.example.com/"),
        (Some("integer" | "number"), _) => json!(0),
        (Some("boolean"), _) => json!(false),
        (Some("array"), _) => json!([]),
        (Some("object"), _) => json!({}),
        _ => Value::Null,
    }
}

#[test]
#[ignore = "needs GitHub's API description; run `make github`"]
fn reply_outside_the_description_is_refused() {
    let reviews = Operation::find("GET", "/repos/{owner}/{repo}/pulls/{pull_number}/reviews").expect("described");
    for (review, is_valid) in [
        (json!({"commit_id": null}), true),
        (json!({"state": null}), false),
        (json!({"user": {"id": "1"}}), false),
        (json!({"submitted_at": "today"}), false),
        (json!({"dismissed": true}), false),
    ] {
        assert_eq!(reviews.complete(200, json!([review])).is_ok(), is_valid, "{review}");
    }
}
