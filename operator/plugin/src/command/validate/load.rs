//! Reads the Confman objects and `ConfigMap`s of some files. Unlike `diff -f`, it does not run kubectl, which reads the
//! kubeconfig, gives no lines and takes a process for each file.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use confman_formats::config_set::objects::{Object, split_documents};
use confman_formats::{DecodeError, decode, guess_charset};

use super::admit::Admission;
use super::finding::{Finding, STDIN, Severity};
use super::manifest::{Content, Kind, Manifest, ObjectId, Revision};
use crate::failure::Failure;
use crate::files::manifests::list_files;
use crate::files::read_file_or_stdin;

/// Reads `paths`. An object without a Kubernetes namespace is in `default_namespace`.
pub(super) fn read(paths: &[PathBuf], default_namespace: &str) -> Result<Revision, Failure> {
    let mut loader = Loader {
        default_namespace,
        revision: Revision::default(),
    };
    let mut seen = BTreeSet::new();
    for path in list_files(paths)? {
        let path = path.strip_prefix(".").unwrap_or(&path);
        if seen.insert(path.to_owned()) {
            let file = if path == Path::new("-") {
                STDIN.to_owned()
            } else {
                path.display().to_string()
            };
            loader.add_file(&file, &read_file_or_stdin(path, u64::MAX)?);
        }
    }
    let mut admission = Admission::default();
    for manifest in loader.revision.manifests.values_mut() {
        admission.admit(manifest)?;
    }
    Ok(loader.revision)
}

struct Loader<'a> {
    default_namespace: &'a str,
    revision: Revision,
}

impl Loader<'_> {
    fn add_file(&mut self, file: &str, bytes: &[u8]) {
        let text = match decode(bytes, None) {
            Ok(decoded) if !decoded.text.contains('\0') => decoded.text,
            Err(DecodeError::Malformed { line, .. }) => return self.add_undecodable(file, line, bytes),
            Ok(_) | Err(DecodeError::UnknownCharset(_)) => return self.add_undecodable(file, 1, bytes),
        };
        for document in split_documents(&text) {
            match super::kubernetes::read_objects(&document) {
                Ok(objects) => {
                    for object in objects {
                        self.add_object(file, object);
                    }
                }
                Err(error) if has_our_api_version(document.text) => self.add_error(file, error.line, error.message),
                // Other tools' files need not be YAML at all.
                Err(_) => {}
            }
        }
    }

    fn add_undecodable(&mut self, file: &str, line: usize, bytes: &[u8]) {
        if has_our_api_version(&String::from_utf8_lossy(bytes).replace('\0', "")) {
            let guess = guess_charset(bytes).map(|charset| format!(" from {charset}"));
            self.add_error(
                file,
                line,
                format!("the file is not UTF-8 text; convert it{}", guess.unwrap_or_default()),
            );
        }
    }

    fn add_object(&mut self, file: &str, object: Object) {
        let api_version = object.json["apiVersion"].as_str().unwrap_or_default();
        let kind = object.json["kind"].as_str().unwrap_or_default();
        let is_ours = api_version.starts_with("confman");
        match kind.parse::<Kind>() {
            Ok(Kind::ConfigMap) if api_version == "v1" => {
                let id = self.id_of(Kind::ConfigMap, &object);
                self.revision.config_maps.insert(id, object);
            }
            // Another API group may use the same kind. Without any group, `apiVersion` is missing or wrong.
            Ok(kind) if kind != Kind::ConfigMap && (is_ours || !api_version.contains('/')) => {
                self.add_manifest(file, kind, object);
            }
            Ok(_) | Err(_) if is_ours && kind != "ConfmanLogin" => {
                let message = "kind: it must be ConfigSet, ConfigNamespace, PublishRequest or ConfmanCluster";
                self.add_error(file, object.line("/kind", None), message.to_owned());
            }
            Ok(_) | Err(_) => {}
        }
    }

    fn add_manifest(&mut self, file: &str, kind: Kind, object: Object) {
        let manifest = Manifest {
            id: self.id_of(kind, &object),
            file: file.to_owned(),
            object,
            content: Content::Invalid,
            findings: Vec::new(),
        };
        let problem = if manifest.id.name.is_empty() {
            "metadata.name is missing, or is not text".to_owned()
        } else if let Some(first) = self.revision.manifests.get(&manifest.id) {
            format!(
                "it is also defined at {}:{}; remove one, or check the output of `kustomize build` for each overlay",
                first.file,
                first.object.line("/metadata/name", None)
            )
        } else {
            self.revision.manifests.insert(manifest.id.clone(), manifest);
            return;
        };
        self.revision
            .findings
            .push(manifest.at(Severity::Error, "/metadata/name", problem));
    }

    fn id_of(&self, kind: Kind, object: &Object) -> ObjectId {
        let metadata = &object.json["metadata"];
        let namespace = metadata["namespace"].as_str().filter(|namespace| !namespace.is_empty());
        ObjectId {
            kind,
            namespace: namespace.unwrap_or(self.default_namespace).to_owned(),
            name: metadata["name"].as_str().unwrap_or_default().to_owned(),
        }
    }

    fn add_error(&mut self, file: &str, line: usize, message: String) {
        self.revision
            .findings
            .push(Finding::in_file(Severity::Error, file, line, message));
    }
}

fn has_our_api_version(text: &str) -> bool {
    text.lines()
        .any(|line| line.contains("apiVersion") && line.contains("confman.io/"))
}
