//! The container images of the demo, and copies of manifests with the image references replaced for another registry.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use sha2::{Digest as _, Sha256};

use crate::harness::repository_root;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Image {
    /// Name of the binary in the image.
    pub program: &'static str,
    pub reference: &'static str,
    /// The environment variable that gives the reference to use with `CLUSTER=current`.
    pub variable: &'static str,
}

pub(crate) const IMAGES: [Image; 3] = [
    Image {
        program: "confman-node",
        reference: "localhost/confman-node:dev",
        variable: "CONFMAN_NODE_IMAGE",
    },
    Image {
        program: "confman-operator",
        reference: concat!("localhost/confman-operator:", env!("CARGO_PKG_VERSION")),
        variable: "CONFMAN_OPERATOR_IMAGE",
    },
    Image {
        program: "reader",
        reference: "localhost/confman-reader:dev",
        variable: "CONFMAN_READER_IMAGE",
    },
];

/// The charts' default for `spec.image`.
const DEFAULT_NODE_IMAGE: &str = concat!("localhost/confman-node:", env!("CARGO_PKG_VERSION"));

/// A text in a manifest and its replacement.
pub(crate) type Replacement = (String, String);

/// Appends a digest of the binary to `reference`, so that an image of another build never runs by mistake.
pub(crate) fn tag_with_digest(reference: &str, binary: &Path) -> anyhow::Result<String> {
    let bytes = fs::read(binary).with_context(|| format!("read {}", binary.display()))?;
    let digest = Sha256::digest(&bytes);
    let short = hex::encode(&digest[..6]);
    Ok(format!("{reference}-{short}"))
}

/// Maps each default image reference to the pushed one, which `variable` looks up in the environment.
///
/// # Errors
/// If a variable is not set; the error explains how to build and push the image.
pub(crate) fn pushed_image_replacements(variable: impl Fn(&str) -> Option<String>) -> anyhow::Result<Vec<Replacement>> {
    let mut replacements = Vec::new();
    let mut missing = Vec::new();
    for image in IMAGES {
        match variable(image.variable).filter(|reference| !reference.is_empty()) {
            Some(reference) => {
                replacements.push((image.reference.to_owned(), reference.clone()));
                if image.program == "confman-node" {
                    replacements.push((DEFAULT_NODE_IMAGE.to_owned(), reference));
                }
            }
            None => missing.push(push_instructions(image)),
        }
    }
    anyhow::ensure!(
        missing.is_empty(),
        "CLUSTER=current needs images that its nodes can pull. Make each, push it, and name it:\n{}",
        missing.join("\n")
    );
    Ok(replacements)
}

fn push_instructions(image: Image) -> String {
    let Image { program, variable, .. } = image;
    format!(
        "  export {variable}=REGISTRY/{program}:dev\n  \
         e2e/kube/image program ${variable} ~/.cache/confman/target/debug/{program} {program}.tar\n  \
         docker load -i {program}.tar && docker push ${variable}"
    )
}

/// Converts a Kubernetes username to a role subject. A prefix before a slash means a realm, so names with a slash get
/// an explicit one.
pub(crate) fn role_subject(username: &str) -> String {
    let account = username.strip_prefix("system:serviceaccount:");
    match account.and_then(|account| account.split_once(':')) {
        Some((namespace, name)) => format!("serviceaccount:{namespace}/{name}"),
        None if username.contains('/') => format!("user:kubernetes/{username}"),
        None => format!("user:{username}"),
    }
}

/// Copies the manifest or manifest directory at `path` (relative to the repository root) into `dir`, applying
/// `replacements`. Returns the path of the copy.
pub(crate) fn copy_manifest(path: &str, dir: &Path, replacements: &[Replacement]) -> anyhow::Result<String> {
    let original = repository_root().join(path);
    let name = original.file_name().context("a manifest has a name")?;
    let copy = dir.join(name);
    if !original.is_dir() {
        copy_file(&original, &copy, replacements)?;
        return Ok(copy.display().to_string());
    }
    fs::create_dir_all(&copy).with_context(|| format!("make {}", copy.display()))?;
    let entries = fs::read_dir(&original).with_context(|| format!("list {}", original.display()))?;
    for entry in entries {
        let entry = entry.context("list the manifests")?;
        // Like `kubectl apply -f`, this skips subdirectories.
        if entry.path().is_file() {
            copy_file(&entry.path(), &copy.join(entry.file_name()), replacements)?;
        }
    }
    Ok(copy.display().to_string())
}

fn copy_file(from: &Path, to: &Path, replacements: &[Replacement]) -> anyhow::Result<()> {
    let mut text = fs::read_to_string(from).with_context(|| format!("read {}", from.display()))?;
    for (old, new) in replacements {
        text = text.replace(old, new);
    }
    fs::write(to, text).with_context(|| format!("write {}", to.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_image_variable_gives_push_instructions() {
        let only_node = |name: &str| (name == "CONFMAN_NODE_IMAGE").then(|| "here/node:1".to_owned());
        let error = pushed_image_replacements(only_node)
            .expect_err("two are missing")
            .to_string();
        assert!(error.contains("export CONFMAN_OPERATOR_IMAGE="), "{error}");
        let build = "e2e/kube/image program $CONFMAN_READER_IMAGE";
        assert!(error.contains(build), "{error}");
        assert!(!error.contains("CONFMAN_NODE_IMAGE"), "{error}");
    }

    #[test]
    fn copy_replaces_images_and_installing_user() -> anyhow::Result<()> {
        let dir = tempfile::tempdir()?;
        let mut replacements = pushed_image_replacements(|name| Some(format!("here/{name}:1")))?;
        let installer = role_subject("system:serviceaccount:ci:deployer");
        replacements.push(("user:admin".to_owned(), installer));
        let samples = copy_manifest("e2e/src/story/samples/", dir.path(), &replacements)?;
        let nodes = fs::read_to_string(Path::new(&samples).join("nodes.yaml"))?;
        assert!(nodes.contains("image: here/CONFMAN_NODE_IMAGE:1"), "{nodes}");
        assert!(nodes.contains("- serviceaccount:ci/deployer"), "{nodes}");
        for file in ["manifests/install.yaml", "e2e/src/story/reader.yaml"] {
            let copied = fs::read_to_string(copy_manifest(file, dir.path(), &replacements)?)?;
            assert!(!copied.contains("localhost/"), "{file} names a local image");
        }
        Ok(())
    }

    #[test]
    fn subject_maps_users_and_service_accounts() {
        assert_eq!(role_subject("system:admin"), "user:system:admin");
        assert_eq!(role_subject("system:serviceaccount:a:b"), "serviceaccount:a/b");
        assert_eq!(
            role_subject("arn:aws:iam::1:user/ada"),
            "user:kubernetes/arn:aws:iam::1:user/ada"
        );
    }
}
