//! Converts the schema of a CRD to a strict JSON Schema, for editors and kubeconform. Like the API server with strict
//! field validation, it refuses unknown fields. CEL rules have no equivalent, and are left out.

use serde_json::{Value, json};

/// Editors support this draft best.
const DRAFT: &str = "http://json-schema.org/draft-07/schema#";

pub(crate) fn from_crd_schema(api_version: &str, kind: &str, mut schema: Value) -> Value {
    // A CRD leaves these three fields to the API server.
    schema["properties"]["apiVersion"] = json!({"type": "string", "enum": [api_version]});
    schema["properties"]["kind"] = json!({"type": "string", "enum": [kind]});
    schema["properties"]["metadata"] = object_meta();
    let required = schema["required"].as_array_mut().expect("spec is required");
    required.extend(["apiVersion", "kind", "metadata"].map(Value::from));
    convert(&mut schema);
    schema["$schema"] = json!(DRAFT);
    schema
}

fn object_meta() -> Value {
    let text = json!({"type": "string"});
    let integer = json!({"type": "integer"});
    let map = json!({"type": "object", "additionalProperties": {"type": "string", "nullable": true}});
    let objects = json!({"type": "array", "items": {"type": "object"}});
    let mut metadata = json!({"type": "object", "properties": {
        "annotations": map,
        "creationTimestamp": text,
        "deletionGracePeriodSeconds": integer,
        "deletionTimestamp": text,
        "finalizers": {"type": "array", "items": text},
        "generateName": text,
        "generation": integer,
        "labels": map,
        "managedFields": objects,
        "name": {"type": "string", "maxLength": 253, "pattern": "^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"},
        "namespace": text,
        "ownerReferences": objects,
        "resourceVersion": text,
        "selfLink": text,
        "uid": text,
    }});
    for field in metadata["properties"]
        .as_object_mut()
        .expect("it has fields")
        .values_mut()
    {
        field["nullable"] = json!(true);
    }
    metadata
}

fn convert(schema: &mut Value) {
    convert_children(schema);
    if schema["properties"].is_object() && schema["x-kubernetes-preserve-unknown-fields"] != true {
        schema["additionalProperties"] = json!(false);
    }
    if schema["x-kubernetes-int-or-string"] == true {
        schema["type"] = json!(["integer", "string"]);
    }
    if schema["x-kubernetes-list-type"] == "set" {
        schema["uniqueItems"] = json!(true);
    }
    let is_integer = schema["type"] == "integer";
    // Server-side apply does not drop `null`. A default replaces it, and an enum refuses it even if it is nullable.
    if let Some(choices) = schema.get_mut("enum").and_then(Value::as_array_mut) {
        choices.retain(|choice| !choice.is_null());
    }
    let is_accepted = if schema["nullable"] == true {
        schema["enum"].is_null()
    } else {
        !schema["default"].is_null()
    };
    if is_accepted {
        allow_null(schema);
    }
    let keywords = schema.as_object_mut().expect("a schema is an object");
    keywords.retain(|keyword, _| keyword != "nullable" && !keyword.starts_with("x-kubernetes-"));
    if is_integer {
        // JSON Schema has no formats such as `int64`.
        keywords.remove("format");
    }
    for keyword in ["allOf", "anyOf", "oneOf", "not", "exclusiveMinimum", "exclusiveMaximum"] {
        assert!(!keywords.contains_key(keyword), "{keyword} needs a conversion");
    }
}

fn convert_children(schema: &mut Value) {
    let properties = schema.get_mut("properties").and_then(Value::as_object_mut);
    for field in properties.into_iter().flat_map(serde_json::Map::values_mut) {
        convert(field);
    }
    for keyword in ["items", "additionalProperties"] {
        if let Some(child) = schema.get_mut(keyword).filter(|child| child.is_object()) {
            convert(child);
        }
    }
}

fn allow_null(schema: &mut Value) {
    if schema["type"].is_string() {
        schema["type"] = json!([schema["type"]]);
    }
    for (keyword, null) in [("type", json!("null")), ("enum", Value::Null)] {
        if let Some(choices) = schema.get_mut(keyword).and_then(Value::as_array_mut)
            && !choices.contains(&null)
        {
            choices.push(null);
        }
    }
}
