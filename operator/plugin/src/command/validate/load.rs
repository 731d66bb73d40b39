//! Reads the Confman objects and `ConfigMap`s of some files. Unlike `diff -f`, it does not run kubectl, which reads the
//! kubeconfig and gives no lines.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use confman_formats::config_set::objects::{Object, split_documents};
use confman_formats::{DecodeError, decode};

use super::admit::Admission;
use super::finding::{Finding, STDIN, Severity};
use super::foreign;
use super::manifest::{Content, Kind, Manifest, ObjectId, Revision};
use crate::failure::Failure;
use crate::files::search::{list_files, mentions_our_api, read_manifests};

/// Reads `paths`. An object without a Kubernetes namespace is in `default_namespace`.
pub(super) fn read(paths: &[PathBuf], default_namespace: &str) -> Result<Revision, Failure> {
    let mut loader = Loader {
        default_namespace,
        revision: Revision::default(),
        files: BTreeMap::new(),
        objects: 0,
        new_config_maps: BTreeSet::new(),
    };
    let mut inputs = Vec::new();
    for path in paths {
        inputs.push((path, loader.add_path(path, paths)?));
    }
    let mut admission = Admission::default();
    let mut referenced = BTreeSet::<ObjectId>::new();
    for manifest in loader.revision.manifests.values_mut() {
        admission.admit(manifest)?;
        referenced.extend(manifest.schema_config_map());
        referenced.extend(manifest.projected_config_maps());
    }
    for id in &referenced {
        if let Some(map) = loader.revision.config_maps.get_mut(id) {
            admission.admit(map)?;
        }
    }
    // A chart or overlay that renders no Confman object often has other ConfigMaps.
    for (path, found) in inputs {
        if !found.has_object_or_finding && found.config_maps.is_disjoint(&referenced) {
            loader.revision.empty_paths.push(shown_name(path));
        }
    }
    Ok(loader.revision)
}

/// What a file or a directory has led to.
#[derive(Clone, Default)]
struct Found {
    has_object_or_finding: bool,
    config_maps: BTreeSet<ObjectId>,
}

struct Loader<'a> {
    default_namespace: &'a str,
    revision: Revision,
    files: BTreeMap<String, Found>,
    /// The number of Confman objects read so far.
    objects: usize,
    /// The `ConfigMap`s of the file that is being read.
    new_config_maps: BTreeSet<ObjectId>,
}

impl Loader<'_> {
    fn add_path(&mut self, path: &Path, all_paths: &[PathBuf]) -> Result<Found, Failure> {
        let listing = list_files(path, all_paths)?;
        let mut found = Found {
            has_object_or_finding: !listing.skipped.is_empty(),
            config_maps: BTreeSet::new(),
        };
        for (skipped, reason) in listing.skipped {
            self.add_skipped(&shown_name(&skipped), 1, reason);
        }
        for file in &listing.files {
            let in_file = self.read_once(file)?;
            found.has_object_or_finding |= in_file.has_object_or_finding;
            found.config_maps.extend(in_file.config_maps);
        }
        Ok(found)
    }

    fn read_once(&mut self, path: &Path) -> Result<Found, Failure> {
        let file = shown_name(path);
        if let Some(found) = self.files.get(&file) {
            return Ok(found.clone());
        }
        let before = self.objects + self.revision.findings.len();
        self.add_file(&file, &read_manifests(path)?);
        let found = Found {
            has_object_or_finding: self.objects + self.revision.findings.len() > before,
            config_maps: std::mem::take(&mut self.new_config_maps),
        };
        self.files.insert(file, found.clone());
        Ok(found)
    }

    fn add_file(&mut self, file: &str, bytes: &[u8]) {
        let text = match decode(bytes, None) {
            Ok(decoded) if !decoded.text.contains('\0') => decoded.text,
            Err(DecodeError::Malformed { line, .. }) => return self.add_undecodable(file, line, bytes),
            Ok(_) | Err(DecodeError::UnknownCharset(_)) => return self.add_undecodable(file, 1, bytes),
        };
        self.revision.findings.extend(foreign::unrendered(file, &text));
        for document in split_documents(&text) {
            if !foreign::is_worth_parsing(document.text) {
                continue;
            }
            match super::kubernetes::read_objects(&document) {
                Ok(objects) => {
                    for object in objects {
                        self.add_object(file, object);
                    }
                }
                Err(error) if has_our_api_version(document.text) => self.add_error(file, error.line, error.message),
                Err(error) if foreign::has_our_kind(document.text) => {
                    self.add_skipped(file, error.line, format!("it is not checked: {}", error.message));
                }
                // Other tools' files need not be YAML at all.
                Err(_) => {}
            }
        }
    }

    fn add_undecodable(&mut self, file: &str, line: usize, bytes: &[u8]) {
        if mentions_our_api(bytes).unwrap_or(true)
            && has_our_api_version(&String::from_utf8_lossy(bytes).replace('\0', ""))
        {
            self.add_error(file, line, "the file is not UTF-8 text; save it as UTF-8".to_owned());
        }
    }

    fn add_object(&mut self, file: &str, object: Object) {
        let api_version = object.json["apiVersion"].as_str().unwrap_or_default();
        let kind = object.json["kind"].as_str().unwrap_or_default();
        let is_ours = api_version.starts_with("confman");
        match kind.parse::<Kind>() {
            Ok(Kind::ConfigMap) if api_version == "v1" => {
                let map = self.new_manifest(file, Kind::ConfigMap, object);
                self.new_config_maps.insert(map.id.clone());
                self.revision.config_maps.insert(map.id.clone(), map);
            }
            // Another API group may use the same kind. Without any group, `apiVersion` is missing or wrong.
            Ok(kind) if kind != Kind::ConfigMap && (is_ours || !api_version.contains('/')) => {
                self.add_manifest(file, kind, object);
                self.objects += 1;
            }
            Ok(_) | Err(_) if is_ours => {
                let message = "kind: it must be ConfigSet, ConfigNamespace, PublishRequest or ConfmanCluster";
                self.add_error(file, object.line("/kind", None), message.to_owned());
            }
            Ok(_) | Err(_) => self.revision.findings.extend(foreign::unchecked_object(file, &object)),
        }
    }

    fn new_manifest(&self, file: &str, kind: Kind, object: Object) -> Manifest {
        Manifest {
            id: self.id_of(kind, &object),
            file: file.to_owned(),
            object,
            content: Content::Invalid,
            findings: Vec::new(),
        }
    }

    fn add_manifest(&mut self, file: &str, kind: Kind, object: Object) {
        let manifest = self.new_manifest(file, kind, object);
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

    fn add_skipped(&mut self, file: &str, line: usize, message: String) {
        self.revision
            .findings
            .push(Finding::in_file(Severity::Skipped, file, line, message));
    }

    fn add_error(&mut self, file: &str, line: usize, message: String) {
        self.revision
            .findings
            .push(Finding::in_file(Severity::Error, file, line, message));
    }
}

fn shown_name(path: &Path) -> String {
    if path == Path::new("-") {
        return STDIN.to_owned();
    }
    let relative = path.strip_prefix(".").ok().filter(|rest| !rest.as_os_str().is_empty());
    // Collecting the components drops repeated slashes, so that a file has one name.
    let normalized: PathBuf = relative.unwrap_or(path).components().collect();
    normalized.display().to_string()
}

fn has_our_api_version(text: &str) -> bool {
    text.lines()
        .any(|line| line.contains("apiVersion") && line.contains("confman.io/"))
}
