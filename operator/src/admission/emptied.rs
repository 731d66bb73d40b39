//! Repairs the maps that server-side apply has emptied.
//!
//! If a manifest changes `flags: {x: true}` to `flags: {}`, the API server removes the last member and leaves `null`.

use confman_api::json::pointer_token;
use kube::core::admission::Operation;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::review::{AdmissionRequest, PatchOp};

/// Below this, an empty object is a value of its own. Elsewhere in a spec, `null` has always meant no field, as in
/// `freeze: null`. If the manifest has `{}` there, the next apply stores that.
const VALUES_POINTER: &str = "/spec/values/";

/// An object without the `null`s that replace maps of its stored spec.
pub(super) struct Repaired {
    pub(super) object: Box<RawValue>,
    pub(super) patch: Vec<PatchOp>,
    pub(super) warnings: Vec<String>,
}

/// Returns `None` if the object needs no repair, or cannot be parsed.
pub(super) fn repair(request: &AdmissionRequest<'_>) -> Option<Repaired> {
    let is_update = request.operation == Operation::Update && request.sub_resource.is_empty();
    let raw = request.object.filter(|raw| is_update && raw.get().contains("null"))?;
    let mut object: Value = serde_json::from_str(raw.get()).ok()?;
    let stored: Value = serde_json::from_str(request.old_object?.get()).ok()?;

    let mut emptied = Vec::new();
    let spec = object.get_mut("spec")?.as_object_mut()?;
    repair_members("/spec", stored.get("spec")?, spec, &mut emptied);
    if emptied.is_empty() {
        return None;
    }

    let (mut patch, mut warnings) = (Vec::new(), Vec::new());
    for pointer in emptied {
        if let Some(escaped) = pointer.strip_prefix(VALUES_POINTER) {
            // A manifest that has a `null` there looks the same.
            let key = escaped.replace("~1", "/").replace("~0", "~");
            warnings.push(format!(
                "spec.values: {key} is now an empty object; for a null, use spec.jsonValues"
            ));
            patch.push(PatchOp::set(pointer, json!({})));
        } else {
            patch.push(PatchOp::remove(pointer));
        }
    }
    Some(Repaired {
        object: to_raw_value(&object).ok()?,
        patch,
        warnings,
    })
}

/// Repairs the `members` of the map at `parent`, and adds the JSON pointer of each repaired one to `emptied`.
fn repair_members(parent: &str, stored: &Value, members: &mut Map<String, Value>, emptied: &mut Vec<String>) {
    members.retain(|name, value| {
        let Some(before) = stored.get(name).filter(|before| before.is_object()) else {
            return true;
        };
        let pointer = format!("{parent}{}", pointer_token(name));
        if let Value::Object(inner) = value {
            repair_members(&pointer, before, inner, emptied);
        } else if value.is_null() {
            *value = json!({});
            let is_value = pointer.starts_with(VALUES_POINTER);
            emptied.push(pointer);
            return is_value;
        }
        true
    });
}
