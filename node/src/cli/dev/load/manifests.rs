//! Finds the values that manifests give their readers once every request is approved. Roles, schemas and rollouts are left
//! out; `kubectl confman validate` checks those.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use confman_core::ids::NamespacePath;
use confman_formats::config_set::objects::{Object, split_documents};
use confman_formats::config_set::read_values;
use confman_formats::export::Values;

use super::{File, Namespace, Namespaces, print_notice, read_file};

const API_GROUP: &str = "confman.io/";
const RENDER_FIRST: &str = "if the folder has overlays, render one: kubectl kustomize DIR | confman-node dev --from -";

const VALIDATE: &str = "`kubectl confman validate -f` checks manifests";

/// A Confman object, and its file and line.
struct Manifest {
    object: Object,
    place: String,
}

/// The objects by kind, Kubernetes namespace and name.
type Manifests = BTreeMap<[String; 3], Manifest>;

pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<Namespaces> {
    let mut manifests = Manifests::new();
    for path in paths {
        let count = add_path(path, &mut manifests)?;
        anyhow::ensure!(
            count > 0,
            "{} has no Confman manifest; for a file of values, name its namespace, as in --path /shop",
            path.display()
        );
    }

    let mut namespaces = Namespaces::new();
    for ([kind, kubernetes_namespace, _], manifest) in &manifests {
        let added = match kind.as_str() {
            "ConfigNamespace" => add_namespace(manifest, &mut namespaces),
            "ConfigSet" => add_set(manifest, kubernetes_namespace, &manifests, &mut namespaces),
            "PublishRequest" => {
                let place = &manifest.place;
                print_notice(&format!(
                    "{place}: a PublishRequest is not served; put its values in a ConfigSet"
                ));
                Ok(())
            }
            "ConfmanCluster" => Ok(()),
            _ => Err(anyhow::anyhow!("Confman has no kind {kind:?}; {VALIDATE}")),
        };
        added.with_context(|| manifest.place.clone())?;
    }
    Ok(namespaces)
}

/// Adds a file, or the YAML and JSON files below a folder, and counts their objects. Hidden entries are left out.
fn add_path(path: &Path, manifests: &mut Manifests) -> anyhow::Result<usize> {
    if !path.is_dir() {
        return add_file(&read_file(path)?, manifests);
    }
    let entries = path.read_dir().and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.with_context(|| format!("cannot read {}", path.display()))?;
    entries.retain(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    entries.sort_by_key(std::fs::DirEntry::file_name);

    let mut count = 0;
    for path in entries.iter().map(std::fs::DirEntry::path) {
        let extension = path.extension().and_then(|extension| extension.to_str());
        let is_manifest = path.is_file() && matches!(extension, Some("yaml" | "yml" | "json"));
        if path.is_dir() && path.is_symlink() {
            let name = path.display();
            print_notice(&format!(
                "{name}: a symlink to a directory is not followed; add it with --from"
            ));
        } else if is_manifest || path.is_dir() {
            count += add_path(&path, manifests)?;
        }
    }
    Ok(count)
}

fn add_file(file: &File, manifests: &mut Manifests) -> anyhow::Result<usize> {
    let name = &file.name;
    let text = match confman_formats::decode(&file.bytes, None) {
        Ok(decoded) => decoded.text,
        Err(_) if String::from_utf8_lossy(&file.bytes).contains(API_GROUP) => anyhow::bail!("{name} is not UTF-8 text"),
        Err(_) => return Ok(0),
    };
    if Path::new(name).file_stem().is_some_and(|stem| stem == "kustomization") {
        let has_patches = text.lines().any(|line| line.starts_with("patches"));
        anyhow::ensure!(!has_patches, "{name} has patches; {RENDER_FIRST}");
        print_notice(&format!(
            "{name} is not rendered, so the files of the folder are served; {RENDER_FIRST}"
        ));
    }

    // Other tools' files need not be YAML at all.
    let mut count = 0;
    let documents = split_documents(&text);
    for document in documents
        .iter()
        .filter(|it| it.text.contains(API_GROUP) || has_served_kind(it.text))
    {
        let objects = document.objects();
        for object in objects.map_err(|error| anyhow::anyhow!("{name}:{}: {}", error.line, error.message))? {
            count += usize::from(add_object(name, object, manifests)?);
        }
    }
    Ok(count)
}

fn has_served_kind(text: &str) -> bool {
    text.lines()
        .any(|line| matches!(line.trim_end(), "kind: ConfigSet" | "kind: ConfigNamespace"))
}

/// Returns whether `object` is one of Confman's.
fn add_object(file: &str, object: Object, manifests: &mut Manifests) -> anyhow::Result<bool> {
    let field = |pointer: &str| object.json.pointer(pointer)?.as_str();
    let place = format!("{file}:{}", object.line("/kind", None));
    if !field("/apiVersion").is_some_and(|version| version.starts_with(API_GROUP)) {
        let is_served = matches!(field("/kind"), Some("ConfigSet" | "ConfigNamespace"));
        anyhow::ensure!(
            !(is_served && object.has_confman_fields()),
            "{place}: the apiVersion must be {API_GROUP}v1alpha1"
        );
        return Ok(false);
    }

    let kubernetes_namespace = field("/metadata/namespace").or(Some("default"));
    let id = [field("/kind"), kubernetes_namespace, field("/metadata/name")];
    let id = id.map(|part| part.unwrap_or_default().to_owned());
    if let Some(first) = manifests.get(&id).filter(|first| first.object.json != object.json) {
        anyhow::bail!("{place} and {} define the same object; {RENDER_FIRST}", first.place);
    }
    manifests.insert(id, Manifest { object, place });
    Ok(true)
}

fn path_of(namespace: &Manifest) -> anyhow::Result<NamespacePath> {
    let path = namespace.object.json["spec"]["path"].as_str().unwrap_or_default();
    NamespacePath::parse(path).context("spec.path is not valid")
}

fn add_namespace(manifest: &Manifest, namespaces: &mut Namespaces) -> anyhow::Result<()> {
    let namespace = Namespace {
        inherit: manifest.object.json["spec"]["inherit"] != false,
        values: Values::new(),
    };
    let is_new = namespaces.insert(path_of(manifest)?, namespace).is_none();
    anyhow::ensure!(
        is_new,
        "another ConfigNamespace has this path; serve one cluster's manifests"
    );
    Ok(())
}

/// The kinds are visited in alphabetical order, so `namespaces` is complete.
fn add_set(
    set: &Manifest,
    kubernetes_namespace: &str,
    manifests: &Manifests,
    namespaces: &mut Namespaces,
) -> anyhow::Result<()> {
    let spec = &set.object.json["spec"];
    if !spec["standby"].is_null() || !spec["expiresAfter"].is_null() {
        print_notice(&format!("{}: a standby or temporary change is not served", set.place));
        return Ok(());
    }
    let name = spec["namespaceRef"]["name"].as_str().unwrap_or_default();
    let target = manifests.get(&["ConfigNamespace", kubernetes_namespace, name].map(str::to_owned));
    let missing = || format!("its Kubernetes namespace has no ConfigNamespace {name:?}; add that file with --from");
    let path = path_of(target.with_context(missing)?)?;
    let namespace = namespaces.get_mut(&path).with_context(missing)?;

    let values = read_values(spec).map_err(anyhow::Error::msg)?;
    for (key, value) in values {
        let other = namespace.values.insert(key.clone(), value.clone());
        anyhow::ensure!(
            other.is_none_or(|other| other == value),
            "another ConfigSet gives {} another value; remove it from one",
            key.shown()
        );
    }
    Ok(())
}
