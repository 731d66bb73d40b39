//! Reads manifests with kubectl's own parser, so that ambiguous YAML such as `no` or `0755` is interpreted exactly as
//! `kubectl apply` would.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use confman_formats::find_wrapper;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Map, Value, json};

use crate::failure::{Failure, FailureKind};
use crate::files::read_error;
use crate::files::search::{API_VERSION_PREFIX, list_files, mentions_our_api, read_manifests};
use crate::output::print_notice;
use crate::text::sanitize;

/// Reads the Confman objects and `ConfigMap`s in these files and directories; `-` is standard input. Other manifests are
/// skipped.
pub(crate) fn read_objects(paths: &[PathBuf]) -> Result<Vec<Value>, Failure> {
    let mut objects = Vec::new();
    for file in list_all(paths)? {
        let bytes = read_manifests(&file)?;
        let text = String::from_utf8_lossy(&bytes).replace('\0', "");
        let is_ours = mentions_our_api(bytes.as_slice()).map_err(|error| read_error(&file, &error))?;
        if !is_ours && !text.contains("ConfigMap") {
            continue;
        }
        match parse_with_kubectl(&bytes) {
            Ok(parsed) => objects.extend(parsed),
            Err(error) => {
                let cause = find_wrapper(&text, None).map_or_else(|| error.to_string(), |wrapper| wrapper.to_string());
                if is_ours || paths.contains(&file) {
                    return Err(FailureKind::Usage.with_message(format!("{}: {cause}", file.display())));
                }
                // A directory may also hold the templates of a chart.
                print_notice(&sanitize(&format!("warning: {}: skipped: {cause}", file.display())));
            }
        }
    }
    objects.retain(|object| {
        let version = object["apiVersion"].as_str().unwrap_or_default();
        version.starts_with(API_VERSION_PREFIX) || (version == "v1" && object["kind"] == "ConfigMap")
    });
    Ok(objects)
}

/// Returns the namespace that a manifest names. Charts often render an empty one.
pub(crate) fn namespace_of(object: &Value) -> Option<&str> {
    object["metadata"]["namespace"].as_str().filter(|name| !name.is_empty())
}

/// Reads the content of a `ConfigMap` manifest. An entry without a value is empty, as for the API server.
pub(crate) fn to_config_map(object: &Value) -> Result<ConfigMap, Failure> {
    let name = &object["metadata"]["name"];
    let mut content = json!({"metadata": {"name": name}});
    for field in ["data", "binaryData"] {
        content[field] = object[field].clone();
        let values = content[field].as_object_mut().into_iter().flat_map(Map::values_mut);
        for value in values.filter(|value| value.is_null()) {
            *value = json!("");
        }
    }
    serde_json::from_value(content).map_err(|error| {
        FailureKind::Usage.with_message(format!(
            "ConfigMap {name}: {error}.\nQuote the values of data, and use base64 in binaryData"
        ))
    })
}

/// Names the entries that were added, changed or removed.
pub(crate) fn changed_files<'m>(before: &'m ConfigMap, after: &'m ConfigMap) -> BTreeSet<&'m str> {
    let [before, after] = [before, after].map(adoption::entries);
    let files = before.keys().chain(after.keys()).copied();
    files.filter(|file| before.get(file) != after.get(file)).collect()
}

/// Lists the files of all `paths`, and warns of the entries that it skips.
fn list_all(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        let listing = list_files(path, paths)?;
        for (skipped, reason) in listing.skipped {
            print_notice(&sanitize(&format!("warning: {}: {reason}", skipped.display())));
        }
        files.extend(listing.files);
    }
    Ok(files)
}

/// Parses manifests by running an empty `kubectl patch --local`, which prints each object as JSON without a cluster.
fn parse_with_kubectl(bytes: &[u8]) -> io::Result<Vec<Value>> {
    let mut child = Command::new(std::env::var_os("KUBECTL_PATH").unwrap_or_else(|| "kubectl".into()))
        .args([
            "patch",
            "--local",
            "--type=merge",
            "--patch={}",
            "--output=json",
            "--filename=-",
        ])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| io::Error::other(format!("kubectl reads manifests, and cannot be run: {error}")))?;
    let input = child.stdin.take();
    let output = std::thread::scope(|scope| {
        // If kubectl stops reading, its exit status says why.
        scope.spawn(|| input.map(|mut input| input.write_all(bytes)));
        child.wait_with_output()
    })?;
    if !output.status.success() {
        return Err(io::Error::other(
            String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        ));
    }
    let documents = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    Ok(documents.collect::<Result<_, _>>()?)
}
