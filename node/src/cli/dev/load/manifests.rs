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
        let count = manifests.len();
        add_path(path, &mut manifests)?;
        anyhow::ensure!(
            manifests.len() > count,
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
            _ => Ok(()),
        };
        added.with_context(|| manifest.place.clone())?;
    }
    Ok(namespaces)
}

/// Adds a file, or the YAML and JSON files below a folder. Hidden entries and links to folders are left out.
fn add_path(path: &Path, manifests: &mut Manifests) -> anyhow::Result<()> {
    if !path.is_dir() {
        return add_file(&read_file(path)?, manifests);
    }
    let entries = path.read_dir().and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.with_context(|| format!("cannot read {}", path.display()))?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let (path, is_hidden) = (entry.path(), entry.file_name().as_encoded_bytes().starts_with(b"."));
        let extension = path.extension().and_then(|extension| extension.to_str());
        let is_manifest = path.is_file() && matches!(extension, Some("yaml" | "yml" | "json"));
        if !is_hidden && (is_manifest || entry.file_type()?.is_dir()) {
            add_path(&path, manifests)?;
        }
    }
    Ok(())
}

fn add_file(file: &File, manifests: &mut Manifests) -> anyhow::Result<()> {
    let name = &file.name;
    let text = match confman_formats::decode(&file.bytes, None) {
        Ok(decoded) => decoded.text,
        Err(_) if String::from_utf8_lossy(&file.bytes).contains(API_GROUP) => anyhow::bail!("{name} is not UTF-8 text"),
        Err(_) => return Ok(()),
    };
    let is_kustomization = Path::new(name).file_stem().is_some_and(|stem| stem == "kustomization");
    anyhow::ensure!(
        !(is_kustomization && text.lines().any(|line| line.starts_with("patches"))),
        "{name} has patches; {RENDER_FIRST}"
    );

    // Other tools' files need not be YAML at all.
    for document in split_documents(&text).iter().filter(|it| it.text.contains(API_GROUP)) {
        let objects = document.objects();
        let objects = objects.map_err(|error| anyhow::anyhow!("{name}:{}: {}", error.line, error.message))?;
        for object in objects {
            let field = |pointer: &str| object.json.pointer(pointer)?.as_str();
            if !field("/apiVersion").is_some_and(|version| version.starts_with(API_GROUP)) {
                continue;
            }
            let id = [field("/kind"), field("/metadata/namespace"), field("/metadata/name")];
            let id = id.map(|part| part.unwrap_or_default().to_owned());
            let place = format!("{name}:{}", object.line("/kind", None));
            if let Some(first) = manifests.get(&id) {
                anyhow::bail!("{place} and {} define the same object; {RENDER_FIRST}", first.place);
            }
            manifests.insert(id, Manifest { object, place });
        }
    }
    Ok(())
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
