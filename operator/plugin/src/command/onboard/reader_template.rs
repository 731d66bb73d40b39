//! Plans what a pod template needs to read over HTTP: a volume with a token and the CA, and variables that name them.
//!
//! The volume is mounted whole, because the kubelet never updates a `subPath`, and both files are rotated.

use confman_crds::Connection;
use serde_json::{Value, json};

use super::workload::Workload;
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{add, test};

/// The audience that nodes expect in the tokens of their own Kubernetes cluster.
pub(super) const AUDIENCE: &str = "confman";
/// The kubelet renews a token daily, so reads outlast an outage of the Kubernetes API of at least a day.
const TOKEN_SECONDS: u32 = 172_800;
pub(super) const VOLUME: &str = "confman";
const DIRECTORY: &str = "/var/run/confman";
const TOKEN_FILE: &str = "token";
const CA_FILE: &str = "ca.crt";
const URL_VARIABLE: &str = "CONFMAN_URL";
const TOKEN_VARIABLE: &str = "CONFMAN_TOKEN_FILE";
const CA_VARIABLE: &str = "CONFMAN_CA_FILE";
pub(super) const VARIABLES: [&str; 3] = [URL_VARIABLE, TOKEN_VARIABLE, CA_VARIABLE];
const POD: &str = "/spec/template/spec";

/// Returns the operations that the template lacks, for the containers in `chosen`, or all if it is empty. Without
/// `connection` they are incomplete, and serve only to find conflicts before a role is requested.
pub(super) fn operations(
    workload: &Workload,
    chosen: &[String],
    connection: Option<&Connection>,
    notes: &mut Vec<String>,
) -> Result<Vec<Value>, Failure> {
    let pod = &workload.spec()["template"]["spec"];
    let containers = items(&pod["containers"]);
    if let Some(unknown) = chosen.iter().find(|name| find(containers, name).is_none()) {
        return Err(FailureKind::Usage.with_message(format!(
            "{workload} has no container {unknown}.\nLeave out --container to set up all of them"
        )));
    }
    let ca = connection.and_then(|it| it.ca_config_map.as_deref());
    let mut variables = vec![(TOKEN_VARIABLE, format!("{DIRECTORY}/{TOKEN_FILE}"))];
    variables.extend(ca.map(|_| (CA_VARIABLE, format!("{DIRECTORY}/{CA_FILE}"))));
    variables.extend(connection.map(|it| (URL_VARIABLE, it.url.clone())));
    let mut operations = volume(pod, ca).map_err(|why| conflict(workload, &why))?;
    for (index, container) in containers.iter().enumerate() {
        let (path, name) = (format!("{POD}/containers/{index}"), text(&container["name"]));
        if !chosen.is_empty() && !chosen.iter().any(|it| it == name) {
            continue;
        }
        let refuse = |why: String| conflict(workload, &format!("container {name} {why}"));
        let mut changes = mount(container, &path).map_err(refuse)?;
        changes.extend(environment(container, &path, &variables, notes).map_err(refuse)?);
        if !changes.is_empty() {
            operations.push(test(&format!("{path}/name"), name));
            operations.extend(changes);
        }
    }
    Ok(operations)
}

/// A volume that was written by hand keeps its token's lifetime, and gains only the CA.
fn volume(pod: &Value, ca: Option<&str>) -> Result<Vec<Value>, String> {
    let ca_source = |name: &str| json!({"configMap": {"name": name, "items": [{"key": CA_FILE, "path": CA_FILE}]}});
    let Some((index, existing)) = find(items(&pod["volumes"]), VOLUME) else {
        let token = json!({"audience": AUDIENCE, "expirationSeconds": TOKEN_SECONDS, "path": TOKEN_FILE});
        let mut sources = vec![json!({"serviceAccountToken": token})];
        sources.extend(ca.map(ca_source));
        let volume = json!({"name": VOLUME, "projected": {"sources": sources}});
        return Ok(append(pod, POD, "volumes", vec![volume]));
    };
    let sources = items(&existing["projected"]["sources"]);
    let mut tokens = sources.iter().map(|source| &source["serviceAccountToken"]);
    if !tokens.any(|token| token["audience"] == AUDIENCE && token["path"] == TOKEN_FILE) {
        return Err(format!(
            "volume {VOLUME} has no ServiceAccount token for the audience {AUDIENCE} in the file {TOKEN_FILE}"
        ));
    }
    let Some(ca) = ca.filter(|ca| !sources.iter().any(|it| it["configMap"]["name"] == *ca)) else {
        return Ok(Vec::new());
    };
    let path = format!("{POD}/volumes/{index}");
    Ok(vec![
        test(&format!("{path}/name"), VOLUME),
        add(&format!("{path}/projected/sources/-"), ca_source(ca)),
    ])
}

fn mount(container: &Value, path: &str) -> Result<Vec<Value>, String> {
    let mut is_mounted = false;
    for mount in items(&container["volumeMounts"]) {
        let place = text(&mount["mountPath"]).trim_end_matches('/');
        let rest = place.strip_prefix(DIRECTORY);
        let is_whole = mount["subPath"].is_null() && mount["subPathExpr"].is_null();
        if rest == Some("") && mount["name"] == VOLUME && is_whole {
            is_mounted = true;
        } else if rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/')) {
            return Err(format!("mounts another volume or a subPath at {place}"));
        }
    }
    let missing = (!is_mounted).then(|| json!({"name": VOLUME, "mountPath": DIRECTORY, "readOnly": true}));
    Ok(append(container, path, "volumeMounts", Vec::from_iter(missing)))
}

/// The only value that is ever replaced is another address of the same host, which moves a reader to TLS.
fn environment(
    container: &Value,
    path: &str,
    variables: &[(&str, String)],
    notes: &mut Vec<String>,
) -> Result<Vec<Value>, String> {
    let (mut operations, mut missing) = (Vec::new(), Vec::new());
    for (name, value) in variables {
        let Some((index, existing)) = find(items(&container["env"]), name) else {
            missing.push(json!({"name": name, "value": value}));
            continue;
        };
        let old = text(&existing["value"]);
        if old == value.as_str() {
            continue;
        }
        if *name != URL_VARIABLE || host(old) != host(value) {
            return Err(format!("sets {name} to something other than {value}"));
        }
        let (pointer, container) = (format!("{path}/env/{index}/value"), text(&container["name"]));
        operations.extend([test(&pointer, old), add(&pointer, value)]);
        notes.push(format!("{name} of container {container} changes from {old} to {value}"));
    }
    operations.extend(append(container, path, "env", missing));
    Ok(operations)
}

/// Returns `None` unless `url` is a base URL, with nothing after its port.
fn host(url: &str) -> Option<&str> {
    let (_, authority) = url.trim_end_matches('/').split_once("://")?;
    let host = authority.split(':').next().filter(|_| !authority.contains('/'))?;
    Some(host.trim_end_matches(".cluster.local"))
}

/// Returns the operations that add `new` to the list `field` of `parent`, which is at `path`.
fn append(parent: &Value, path: &str, field: &str, new: Vec<Value>) -> Vec<Value> {
    let list = format!("{path}/{field}");
    if parent[field].is_null() && !new.is_empty() {
        return vec![test(&list, Value::Null), add(&list, new)];
    }
    new.into_iter().map(|item| add(&format!("{list}/-"), item)).collect()
}

/// Returns the last item named `name`, since a later variable overrides an earlier one.
fn find<'v>(list: &'v [Value], name: &str) -> Option<(usize, &'v Value)> {
    list.iter().enumerate().rfind(|(_, item)| item["name"] == name)
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or_default(Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn conflict(workload: &Workload, why: &str) -> Failure {
    FailureKind::Rejected.with_message(format!(
        "in {workload}, {why}.\nRename or remove that, then run this again"
    ))
}
