//! Finds where a pod, or the pod template of a workload, refers to `ConfigMap`s and Secrets.

use std::collections::BTreeSet;

use serde_json::Value;

/// Where a `CronJob`, any other workload and a pod have their pod spec.
const POD_SPECS: [&str; 3] = ["/spec/jobTemplate/spec/template/spec", "/spec/template/spec", "/spec"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    pub name: String,
    /// JSON pointer to the object that holds the name.
    pub pointer: String,
    pub is_optional: bool,
    pub usage: Usage,
    /// The only keys that reach a container, after `items` and `subPath`; `None` if all do.
    pub visible_keys: Option<BTreeSet<String>>,
    /// Whether the kubelet updates it in running containers, which it does for a volume without `subPath`.
    pub is_refreshed: bool,
    /// Whether some container gets it only when it starts: as variables, through `subPath`, or as an init container.
    pub is_read_at_start: bool,
}

impl Reference {
    /// Whether it is in a volume.
    pub fn is_mounted(&self) -> bool {
        self.pointer.contains("/volumes/")
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Usage {
    /// Every key becomes a variable after `prefix`, through entry `position` of the container's `envFrom`.
    AllVariables {
        container: String,
        position: usize,
        prefix: String,
    },
    /// Every key becomes a file.
    AllFiles { volume: String },
    /// Only these keys are used.
    NamedKeys(Vec<String>),
}

pub fn config_maps(workload: &Value) -> Vec<Reference> {
    references(workload, "configMap")
}

pub fn secrets(workload: &Value) -> Vec<Reference> {
    references(workload, "secret")
}

/// `kind` is the prefix that Kubernetes' field names share, as in `configMapRef` and `configMapKeyRef`.
fn references(workload: &Value, kind: &str) -> Vec<Reference> {
    let Some(spec) = POD_SPECS.into_iter().find(|spec| workload.pointer(spec).is_some()) else {
        return Vec::new();
    };
    let object = Object(workload);
    let containers = [object.items(spec, "initContainers"), object.items(spec, "containers")].concat();
    let mut found = Vec::new();
    for container in &containers {
        for (position, source) in object.items(container, "envFrom").into_iter().enumerate() {
            let usage = Usage::AllVariables {
                container: object.text(container, "name").unwrap_or_default(),
                position,
                prefix: object.text(&source, "prefix").unwrap_or_default(),
            };
            found.extend(object.reference(format!("{source}/{kind}Ref"), usage));
        }
        for variable in object.items(container, "env") {
            let pointer = format!("{variable}/valueFrom/{kind}KeyRef");
            let usage = Usage::NamedKeys(Vec::from_iter(object.text(&pointer, "key")));
            found.extend(object.reference(pointer, usage));
        }
    }
    for volume in object.items(spec, "volumes") {
        let name = object.text(&volume, "name").unwrap_or_default();
        for source in object.items(&volume, "projected/sources").into_iter().chain([volume]) {
            found.extend(object.volume_reference(format!("{source}/{kind}"), &name, &containers));
        }
    }
    found
}

/// Reads an object by JSON pointers.
struct Object<'a>(&'a Value);

impl Object<'_> {
    /// Returns the pointers to the items of a list.
    fn items(&self, parent: &str, field: &str) -> Vec<String> {
        let list = format!("{parent}/{field}");
        let length = self.0.pointer(&list).and_then(Value::as_array).map_or(0, Vec::len);
        (0..length).map(|index| format!("{list}/{index}")).collect()
    }

    fn text(&self, parent: &str, field: &str) -> Option<String> {
        let text = self.0.pointer(parent)?.get(field)?.as_str()?;
        (!text.is_empty()).then(|| text.to_owned())
    }

    fn reference(&self, pointer: String, usage: Usage) -> Option<Reference> {
        Some(Reference {
            name: self
                .text(&pointer, "name")
                .or_else(|| self.text(&pointer, "secretName"))?,
            is_optional: self.0.pointer(&format!("{pointer}/optional")) == Some(&Value::Bool(true)),
            visible_keys: match &usage {
                Usage::NamedKeys(keys) => Some(keys.iter().cloned().collect()),
                Usage::AllVariables { .. } | Usage::AllFiles { .. } => None,
            },
            is_refreshed: false,
            is_read_at_start: true,
            pointer,
            usage,
        })
    }

    fn volume_reference(&self, pointer: String, volume: &str, containers: &[String]) -> Option<Reference> {
        let files = self.items(&pointer, "items");
        let usage = if files.is_empty() {
            let volume = volume.to_owned();
            Usage::AllFiles { volume }
        } else {
            Usage::NamedKeys(files.iter().filter_map(|file| self.text(file, "key")).collect())
        };
        let mut reference = self.reference(pointer, usage)?;

        let mut mounts: Vec<_> = containers
            .iter()
            .flat_map(|container| self.items(container, "volumeMounts"))
            .collect();
        mounts.retain(|mount| self.text(mount, "name").as_deref() == Some(volume));
        let is_partial = |mount: &String| {
            self.text(mount, "subPath")
                .or_else(|| self.text(mount, "subPathExpr"))
                .is_some()
        };
        let is_read_once = |mount: &String| is_partial(mount) || self.is_of_init_container(mount);
        // A volume that the template does not mount may be for an injected sidecar.
        reference.is_refreshed = mounts.is_empty() || !mounts.iter().all(is_read_once);
        reference.is_read_at_start = mounts.iter().any(is_read_once);
        let sub_paths: Option<BTreeSet<_>> = mounts.iter().map(|mount| self.path(mount, "subPath")).collect();
        if let Some(sub_paths) = sub_paths.filter(|sub_paths| !sub_paths.is_empty()) {
            reference.visible_keys = Some(self.keys_at(sub_paths, &files));
        }
        Some(reference)
    }

    /// A sidecar does not count, since it keeps running.
    fn is_of_init_container(&self, mount: &str) -> bool {
        let container = mount
            .split_once("/volumeMounts/")
            .map_or(mount, |(container, _)| container);
        container.contains("/initContainers/") && self.text(container, "restartPolicy").as_deref() != Some("Always")
    }

    /// Reads a path within a volume; `None` if it names the whole volume.
    fn path(&self, parent: &str, field: &str) -> Option<String> {
        let text = self.text(parent, field)?;
        let segments: Vec<_> = text
            .split('/')
            .filter(|segment| !matches!(*segment, "" | "."))
            .collect();
        (!segments.is_empty()).then(|| segments.join("/"))
    }

    /// Returns the keys whose files are at or below `sub_paths`. `files` points to the volume's `items`.
    fn keys_at(&self, sub_paths: BTreeSet<String>, files: &[String]) -> BTreeSet<String> {
        if files.is_empty() {
            return sub_paths;
        }
        let is_mounted = |file: &&String| {
            let path = self.path(file, "path").unwrap_or_default();
            sub_paths
                .iter()
                .any(|sub_path| path == *sub_path || path.starts_with(&format!("{sub_path}/")))
        };
        files
            .iter()
            .filter(is_mounted)
            .filter_map(|file| self.text(file, "key"))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn references_are_found_in_pods_workloads_and_cron_jobs() {
        let pod = json!({"spec": {"containers": [{"name": "a", "envFrom": [{"configMapRef": {"name": "all"}}]}],
            "initContainers": [{"name": "b", "env": [{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "one", "key": "a"}}}]}],
            "volumes": [{"name": "c", "configMap": {"name": "files"}},
                {"name": "d", "projected": {"sources": [{"configMap": {"name": "projected"}}]}}]}});
        let workload = json!({"spec": {"template": pod}});
        let cron_job = json!({"spec": {"jobTemplate": workload}});
        for object in [pod, workload, cron_job] {
            let found = config_maps(&object);
            let names: Vec<_> = found
                .iter()
                .map(|it| &object.pointer(&it.pointer).expect("a reference")["name"])
                .collect();
            assert_eq!(names, ["one", "all", "files", "projected"]);
        }
    }

    #[test]
    fn items_and_sub_paths_limit_the_visible_keys() {
        let items = json!([{"key": "a", "path": "conf/a.conf"}, {"key": "b", "path": "conf.b"}]);
        for (items, mounts, visible, is_refreshed) in [
            (&Value::Null, json!([{"name": "v"}]), None, true),
            (&Value::Null, json!([{"name": "v", "subPath": "./a"}]), Some("a"), false),
            (
                &Value::Null,
                json!([{"name": "v", "subPath": "a"}, {"name": "v"}]),
                None,
                true,
            ),
            (
                &Value::Null,
                json!([{"name": "v", "subPathExpr": "$(POD)"}]),
                None,
                false,
            ),
            (
                &items,
                json!([{"name": "v"}, {"name": "other", "subPath": "a"}]),
                Some("a b"),
                true,
            ),
            (&items, json!([{"name": "v", "subPath": "conf"}]), Some("a"), false),
            (&items, json!([{"name": "v", "subPath": "conf.b"}]), Some("b"), false),
        ] {
            let pod = json!({"spec": {"containers": [{"name": "app", "volumeMounts": mounts}],
                "volumes": [{"name": "v", "configMap": {"name": "files", "items": items}}]}});
            let found = config_maps(&pod).remove(0);
            let keys = found.visible_keys.map(|keys| Vec::from_iter(keys).join(" "));
            assert_eq!((keys.as_deref(), found.is_refreshed), (visible, is_refreshed), "{pod}");
        }
    }
}
