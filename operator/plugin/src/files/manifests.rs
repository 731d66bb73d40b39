//! Reads manifests with kubectl's own parser, so that ambiguous YAML such as `no` or `0755` is interpreted exactly as
//! `kubectl apply` would.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use confman_formats::find_wrapper;
use serde_json::Value;

use crate::failure::{Failure, FailureKind};
use crate::files::read_file_or_stdin;

const API_VERSION_PREFIX: &[u8] = b"confman.io/v1";

/// Reads the Confman objects in these files and directories; `-` is standard input. Other manifests are skipped.
pub(crate) fn read_objects(paths: &[PathBuf]) -> Result<Vec<Value>, Failure> {
    let mut objects = Vec::new();
    for file in list_files(paths)? {
        let bytes = read_file_or_stdin(&file, u64::MAX)?;
        // Drop zero bytes so that the search also works in UTF-16 files.
        let without_nuls: Vec<u8> = bytes.iter().copied().filter(|byte| *byte != 0).collect();
        if without_nuls
            .windows(API_VERSION_PREFIX.len())
            .any(|window| window == API_VERSION_PREFIX)
        {
            let parsed = parse_with_kubectl(&bytes).map_err(|error| {
                let wrapper = find_wrapper(&String::from_utf8_lossy(&without_nuls), None);
                let cause = wrapper.map_or_else(|| error.to_string(), |wrapper| wrapper.to_string());
                FailureKind::Usage.with_message(format!("{}: {cause}", file.display()))
            })?;
            objects.extend(parsed);
        }
    }
    objects.retain(|object| {
        object["apiVersion"]
            .as_str()
            .is_some_and(|version| version.as_bytes().starts_with(API_VERSION_PREFIX))
    });
    Ok(objects)
}

/// Lists the given files, and the YAML and JSON files below the given directories.
pub(crate) fn list_files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        collect_files(path, &mut files)
            .map_err(|error| FailureKind::Usage.with_message(format!("cannot read {}: {error}", path.display())))?;
    }
    Ok(files)
}

fn collect_files(path: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    let mut entries = path.read_dir()?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let path = entry.path();
        let is_manifest = path
            .extension()
            .is_some_and(|it| ["yaml", "yml", "json"].iter().any(|known| it == *known));
        let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        if !is_hidden && (is_manifest || entry.file_type()?.is_dir()) {
            collect_files(&path, files)?;
        }
    }
    Ok(())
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
