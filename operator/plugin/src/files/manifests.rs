//! Reads manifests with kubectl's own parser, so that ambiguous YAML such as `no` or `0755` is interpreted exactly as
//! `kubectl apply` would.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use confman_formats::find_wrapper;
use serde_json::Value;

use crate::failure::{Failure, FailureKind};
use crate::files::read_error;
use crate::files::search::{API_VERSION_PREFIX, list_files, mentions_our_api, read_manifests};
use crate::output::print_notice;
use crate::text::sanitize;

/// Reads the Confman objects in these files and directories; `-` is standard input. Other manifests are skipped.
pub(crate) fn read_objects(paths: &[PathBuf]) -> Result<Vec<Value>, Failure> {
    let mut objects = Vec::new();
    for file in list_all(paths)? {
        let bytes = read_manifests(&file)?;
        if mentions_our_api(bytes.as_slice()).map_err(|error| read_error(&file, &error))? {
            let parsed = parse_with_kubectl(&bytes).map_err(|error| {
                let wrapper = find_wrapper(&String::from_utf8_lossy(&bytes).replace('\0', ""), None);
                let cause = wrapper.map_or_else(|| error.to_string(), |wrapper| wrapper.to_string());
                FailureKind::Usage.with_message(format!("{}: {cause}", file.display()))
            })?;
            objects.extend(parsed);
        }
    }
    objects.retain(|object| {
        object["apiVersion"]
            .as_str()
            .is_some_and(|version| version.starts_with(API_VERSION_PREFIX))
    });
    Ok(objects)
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
