//! A JSON patch (RFC 6902) of one Kubernetes object, which can be sent, or printed as a `kubectl` command.

use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::Serialize;
use serde_json::{Value, json};

use crate::output::suggestion::shell_quote;

/// Manages what the plugin sets on the objects of a team. Flux removes the fields of every manager whose name begins with
/// `kubectl`, as the default does.
pub(crate) const FIELD_MANAGER: &str = "confman";
const ANNOTATIONS: &str = "/metadata/annotations";

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct JsonPatch {
    pub(crate) resource: ApiResource,
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) operations: Vec<Value>,
    /// `None` for the default, which Confman's own objects keep, so that Git still decides their whole spec.
    pub(crate) field_manager: Option<&'static str>,
    resource_version: Option<String>,
    had_annotations: bool,
}

impl JsonPatch {
    /// Returns `None` if there are no operations.
    pub(crate) fn new<K: Resource<DynamicType = ()>>(object: &K, operations: Vec<Value>) -> Option<Self> {
        Self::for_resource(ApiResource::erase::<K>(&()), object, operations)
    }

    /// Like `new`, for an object whose kind is known only at run time.
    pub(crate) fn for_resource(resource: ApiResource, object: &impl Resource, operations: Vec<Value>) -> Option<Self> {
        (!operations.is_empty()).then(|| Self {
            field_manager: (resource.group != "confman.io").then_some(FIELD_MANAGER),
            resource,
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            operations,
            resource_version: object.resource_version(),
            had_annotations: !object.annotations().is_empty(),
        })
    }

    /// The command may run much later, so its `test` operations guard it rather than the object's version.
    pub(crate) fn command(&self) -> String {
        // The first annotation is added with the whole map, which would replace any that were added meanwhile.
        let adds_map = !self.had_annotations && self.operations.iter().any(|it| it["path"] == ANNOTATIONS);
        let guard = adds_map.then(|| test(ANNOTATIONS, Value::Null));
        let operations: Vec<&Value> = guard.iter().chain(&self.operations).collect();
        format!(
            "kubectl -n {} patch {} {}{} --type json -p {}",
            shell_quote(&self.namespace),
            self.resource.kind.to_lowercase(),
            shell_quote(&self.name),
            self.field_manager
                .map_or_default(|name| format!(" --field-manager {name}")),
            shell_quote(&json!(operations).to_string())
        )
    }

    /// Fails with status 409 if the object has changed since it was read, which makes the `test` operations redundant.
    pub(crate) async fn send(&self, client: &Client, dry_run: bool) -> kube::Result<()> {
        let version = add("/metadata/resourceVersion", &self.resource_version);
        let changes = self.operations.iter().filter(|operation| operation["op"] != "test");
        let operations: Vec<_> = changes.chain([&version]).collect();
        let patch = Patch::Json::<()>(serde_json::from_value(json!(operations)).map_err(kube::Error::SerdeError)?);
        let params = PatchParams {
            dry_run,
            field_manager: self.field_manager.map(str::to_owned),
            ..PatchParams::default()
        };
        let api = Api::<DynamicObject>::namespaced_with(client.clone(), &self.namespace, &self.resource);
        api.patch(&self.name, &params, &patch).await.map(drop)
    }
}

/// Sets a member of an object, or appends to an array if `path` ends in `/-`.
pub(crate) fn add(path: &str, value: impl Serialize) -> Value {
    json!({"op": "add", "path": path, "value": value})
}

/// Makes the patch fail unless `path` holds `value`. A missing member counts as `null`.
pub(crate) fn test(path: &str, value: impl Serialize) -> Value {
    json!({"op": "test", "path": path, "value": value})
}

pub(crate) fn set_annotation(object: &impl Resource, name: &str, value: &str) -> Value {
    if object.annotations().is_empty() {
        return add(ANNOTATIONS, json!({name: value}));
    }
    add(&annotation_path(name), value)
}

pub(crate) fn remove_annotation(name: &str) -> Value {
    json!({"op": "remove", "path": annotation_path(name)})
}

fn annotation_path(name: &str) -> String {
    format!("{ANNOTATIONS}/{}", name.replace('/', "~1"))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;

    use super::*;

    #[test]
    fn printed_patch_keeps_annotations_that_were_added_since() {
        let read = ConfigMap::default();
        let patch = JsonPatch::new(&read, vec![set_annotation(&read, "confman.io/adopt", "shop")]);
        let command = patch.expect("a patch").command();
        let (_, printed) = command.split_once(" -p ").expect("a patch");
        let printed: json_patch::Patch = serde_json::from_str(printed.trim_matches('\'')).expect("JSON");

        let mut changed = json!({"metadata": {"annotations": {"meta.helm.sh/release-name": "shop"}}});
        assert!(json_patch::patch(&mut changed, &printed).is_err(), "{changed}");
    }
}
