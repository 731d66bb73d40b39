//! The parts of a CRD that JSON Schema cannot express: the keys of lists, and CEL rules.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, ConfmanLogin, PublishRequest};
use kube::CustomResourceExt;
use serde_json::{Value, json};

use super::cel;
use crate::command::validate::finding::{Finding, Severity};
use crate::command::validate::manifest::{Kind, Manifest, escape_token};

/// Only the live cluster says how large its volumes are, and so whether a smaller size takes back an edit.
const VOLUME_SIZE_FIELD: &str = "status.storageSize";

fn schema_of(kind: Kind) -> &'static Value {
    static CLUSTER: LazyLock<Value> = LazyLock::new(derive_schema::<ConfmanCluster>);
    static NAMESPACE: LazyLock<Value> = LazyLock::new(derive_schema::<ConfigNamespace>);
    static SET: LazyLock<Value> = LazyLock::new(derive_schema::<ConfigSet>);
    static REQUEST: LazyLock<Value> = LazyLock::new(derive_schema::<PublishRequest>);
    static LOGIN: LazyLock<Value> = LazyLock::new(derive_schema::<ConfmanLogin>);
    match kind {
        Kind::ConfmanCluster => &CLUSTER,
        Kind::ConfigNamespace => &NAMESPACE,
        Kind::ConfigSet => &SET,
        Kind::PublishRequest => &REQUEST,
        Kind::ConfmanLogin => &LOGIN,
        Kind::ConfigMap => &Value::Null,
    }
}

fn derive_schema<K: CustomResourceExt>() -> Value {
    let mut crd = json!(K::crd());
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].take()
}

pub(super) fn check_create(manifest: &Manifest) -> Vec<Finding> {
    let object = as_stored(manifest);
    let mut findings = unknown_status_fields(manifest);
    for field in list_fields(schema_of(manifest.id.kind), &object, String::new()) {
        findings.extend(duplicate_entries(manifest, &field));
        // The rules assume valid types, and admission has already reported some of them.
        if !manifest.has_errors() {
            findings.extend(broken_rules(manifest, &field, None));
        }
    }
    findings
}

/// Checks the transition rules, which compare an object with its previous version.
pub(in crate::command::validate) fn check_update(before: &Manifest, manifest: &Manifest) -> Vec<Finding> {
    let mut findings = Vec::new();
    if before.has_errors() || manifest.has_errors() || before.spec() == manifest.spec() {
        return findings;
    }
    let mut old_object = as_stored(before);
    // The base counts as applied, so its cluster has bootstrapped.
    old_object["status"] = json!({"clusterId": ""});
    let object = as_stored(manifest);
    for field in list_fields(schema_of(manifest.id.kind), &object, String::new()) {
        if let Some(old) = old_object.pointer(&field.pointer) {
            findings.extend(broken_rules(manifest, &field, Some(old)));
        }
    }
    findings
}

/// Returns the object as CEL rules see it.
fn as_stored(manifest: &Manifest) -> Value {
    let mut spec = manifest.spec().clone();
    normalize(&schema_of(manifest.id.kind)["properties"]["spec"], &mut spec);
    json!({"metadata": {"name": manifest.id.name}, "spec": spec})
}

/// Drops null fields, fills in defaults, and sorts the lists whose order does not count.
fn normalize(schema: &Value, value: &mut Value) {
    if let Value::Array(items) = value {
        for item in &mut *items {
            normalize(&schema["items"], item);
        }
        if schema["x-kubernetes-list-type"] == "set" {
            items.sort_by_cached_key(Value::to_string);
        }
    } else if let Value::Object(members) = value {
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            let given = members.remove(name).filter(|member| !member.is_null());
            if let Some(mut member) = given.or_else(|| property.get("default").cloned()) {
                normalize(property, &mut member);
                members.insert(name.clone(), member);
            }
        }
    }
}

struct Field<'a> {
    pointer: String,
    schema: &'a Value,
    value: &'a Value,
}

/// Lists `value` and everything in it that `schema` describes.
fn list_fields<'a>(schema: &'a Value, value: &'a Value, pointer: String) -> Vec<Field<'a>> {
    let mut fields = Vec::new();
    if !schema.is_object() {
        return fields;
    }
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        fields.extend(list_fields(&schema["items"], item, format!("{pointer}/{index}")));
    }
    for (name, member) in value.as_object().into_iter().flatten() {
        let property = schema["properties"]
            .get(name)
            .unwrap_or(&schema["additionalProperties"]);
        fields.extend(list_fields(
            property,
            member,
            format!("{pointer}/{}", escape_token(name)),
        ));
    }
    fields.push(Field { pointer, schema, value });
    fields
}

/// The API server discards the status of an applied object, but only after it has looked for unknown fields.
fn unknown_status_fields(manifest: &Manifest) -> Vec<Finding> {
    let schema = &schema_of(manifest.id.kind)["properties"]["status"];
    let mut findings = Vec::new();
    for field in list_fields(schema, &manifest.object.json["status"], "/status".to_owned()) {
        let (Some(known), Some(members)) = (field.schema["properties"].as_object(), field.value.as_object()) else {
            continue;
        };
        for name in members.keys().filter(|name| !known.contains_key(name.as_str())) {
            let pointer = format!("{}/{}", field.pointer, escape_token(name));
            findings.push(manifest.at_field(Severity::Error, &pointer, "unknown field; remove the status"));
        }
    }
    findings
}

fn duplicate_entries(manifest: &Manifest, field: &Field<'_>) -> Vec<Finding> {
    let Some(keys) = field.schema["x-kubernetes-list-map-keys"].as_array() else {
        return Vec::new();
    };
    let keys: Vec<_> = keys.iter().filter_map(Value::as_str).collect();
    let mut seen = BTreeSet::new();
    let mut findings = Vec::new();
    for (index, item) in field.value.as_array().into_iter().flatten().enumerate() {
        let identity: Vec<_> = keys.iter().map(|key| item[*key].to_string()).collect();
        if !seen.insert(identity) {
            let message = format!("duplicate entry; give each its own {}", keys.join(" and "));
            findings.push(manifest.at_field(Severity::Error, &format!("{}/{index}", field.pointer), &message));
        }
    }
    findings
}

/// Evaluates the transition rules of `field` if there is an `old` value, and otherwise the rest.
fn broken_rules(manifest: &Manifest, field: &Field<'_>, old: Option<&Value>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for validation in field.schema["x-kubernetes-validations"]
        .as_array()
        .into_iter()
        .flatten()
    {
        let rule = validation["rule"].as_str().unwrap_or_default();
        if rule.contains("oldSelf") != old.is_some() {
            continue;
        }
        let message = validation["message"].as_str().unwrap_or(rule);
        match cel::holds(rule, field.value, old) {
            Some(true) => {}
            Some(false) if !rule.contains(VOLUME_SIZE_FIELD) => {
                findings.push(manifest.at(Severity::Error, &field.pointer, message));
            }
            Some(false) | None => {
                let message = format!("only the API server can check this rule: {message}");
                findings.push(manifest.at(Severity::Unknown, &field.pointer, message));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_of_the_crds_is_supported() {
        let kinds = [
            Kind::ConfmanCluster,
            Kind::ConfigNamespace,
            Kind::ConfigSet,
            Kind::PublishRequest,
            Kind::ConfmanLogin,
        ];
        let mut pending = kinds.map(schema_of).to_vec();
        let mut count = 0;
        while let Some(schema) = pending.pop() {
            for validation in schema["x-kubernetes-validations"].as_array().into_iter().flatten() {
                let rule = validation["rule"].as_str().expect("a rule is text");
                assert!(cel::syntax::parse(rule).is_some(), "validate cannot evaluate {rule}");
                count += 1;
            }
            let members = schema.as_object().into_iter().flatten();
            pending.extend(
                members
                    .filter(|(name, _)| name.as_str() != "status")
                    .map(|(_, member)| member),
            );
        }
        assert!(count > 0);
    }
}
