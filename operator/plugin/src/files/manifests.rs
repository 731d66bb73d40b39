//! Reads manifests with kubectl's own parser, so that ambiguous YAML such as `no` or `0755` is interpreted exactly as
//! `kubectl apply` would.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use confman_formats::find_wrapper;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

use crate::failure::{Failure, FailureKind};
use crate::files::read_error;
use crate::files::search::{API_VERSION_PREFIX, list_files, mentions_our_api, read_manifests};
use crate::output::print_notice;
use crate::text::sanitize;

/// A file that may have objects of interest.
struct Source {
    file: PathBuf,
    bytes: Vec<u8>,
    /// `None` if kubectl must read it alone.
    syntax: Option<Syntax>,
    /// Whether it must parse. A directory may also hold the templates of a chart.
    is_required: bool,
}

/// kubectl chooses the encoding and the parser by the start of its input, so only files of one syntax can be joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Syntax {
    Yaml,
    Json,
}

impl Syntax {
    fn of(bytes: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(bytes).ok()?.trim_start();
        if text.starts_with('{') {
            return serde_json::from_str::<IgnoredAny>(text).is_ok().then_some(Self::Json);
        }
        (!text.starts_with('\u{feff}')).then_some(Self::Yaml)
    }
}

/// Reads the Confman objects and `ConfigMap`s in these files and directories; `-` is standard input. Other manifests are
/// skipped.
pub(crate) fn read_objects(paths: &[PathBuf]) -> Result<Vec<Value>, Failure> {
    let mut sources = Vec::new();
    for file in list_all(paths)? {
        let bytes = read_manifests(&file)?;
        let is_ours = mentions_our_api(bytes.as_slice()).map_err(|error| read_error(&file, &error))?;
        if is_ours || to_text(&bytes).contains("ConfigMap") {
            sources.push(Source {
                is_required: is_ours || paths.contains(&file),
                syntax: Syntax::of(&bytes),
                file,
                bytes,
            });
        }
    }

    let mut objects = Vec::new();
    for alike in sources.chunk_by(|a, b| a.syntax.is_some() && a.syntax == b.syntax) {
        objects.extend(parse_together(alike)?);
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

/// Parses files of one syntax with one kubectl. If that fails, each half is tried, down to the file that is at fault.
fn parse_together(sources: &[Source]) -> Result<Vec<Value>, Failure> {
    let error = match parse_with_kubectl(&join(sources)) {
        Ok(objects) => return Ok(objects),
        Err(error) => error,
    };
    let [source] = sources else {
        let (first, second) = sources.split_at(sources.len() / 2);
        let mut objects = parse_together(first)?;
        objects.extend(parse_together(second)?);
        return Ok(objects);
    };

    let (file, text) = (source.file.display(), to_text(&source.bytes));
    let cause = find_wrapper(&text, None).map_or_else(|| error.to_string(), |wrapper| wrapper.to_string());
    if source.is_required {
        return Err(FailureKind::Usage.with_message(format!("{file}: {cause}")));
    }
    print_notice(&sanitize(&format!("warning: {file}: skipped: {cause}")));
    Ok(Vec::new())
}

fn join(sources: &[Source]) -> Vec<u8> {
    let mut joined = Vec::<u8>::new();
    for source in sources {
        if !joined.is_empty() && source.syntax == Some(Syntax::Yaml) {
            // A blank line would become part of a block scalar that ends the previous file.
            let separator = if joined.ends_with(b"\n") { "---\n" } else { "\n---\n" };
            joined.extend_from_slice(separator.as_bytes());
        }
        joined.extend_from_slice(&source.bytes);
    }
    joined
}

/// Returns text that is good enough to search, also of UTF-16.
fn to_text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).replace('\0', "")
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_that_would_change_how_others_are_read_is_not_joined() {
        assert_eq!(Syntax::of(b"# a comment\nkind: ConfigSet"), Some(Syntax::Yaml));
        assert_eq!(Syntax::of(b" {\"kind\": \"ConfigSet\"}\n"), Some(Syntax::Json));
        for alone in [
            &b"{kind: ConfigSet}"[..],
            b"{\"kind\":",
            b"\xef\xbb\xbfkind: ConfigSet",
            b"\xff\xfek\0",
        ] {
            assert!(Syntax::of(alone).is_none(), "{alone:?}");
        }
    }
}
