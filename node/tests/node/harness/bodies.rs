//! Builders for the paths and JSON bodies that many tests send.

use serde_json::{Value, json};

pub(crate) fn request_path(request: &Value) -> String {
    format!("/publish-requests/{}", request["id"].as_str().expect("an ID"))
}

/// Builds a change set request body from `values`, where null means deletion.
#[expect(clippy::needless_pass_by_value, reason = "callers pass literals")]
pub(crate) fn changes(values: Value) -> Value {
    let changes = values.as_object().expect("an object").iter().map(|(key, value)| {
        if value.is_null() {
            return json!({"key": key, "operation": "Delete"});
        }
        json!({"key": key, "value": value})
    });
    json!({"changes": changes.collect::<Value>()})
}

#[expect(clippy::needless_pass_by_value, reason = "callers pass literals")]
pub(crate) fn schema(schema: Value) -> Value {
    json!({"schema": {"inline": schema.to_string()}})
}
