//! The images that the story's pods run, and copies of manifests that name them as another registry does.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use sha2::{Digest as _, Sha256};

pub use crate::compat::harness_images::*;
use crate::harness::repository_root;

/// One image.
#[derive(Clone, Copy, Debug)]
pub struct Image {
    /// The program in it.
    pub program: &'static str,
    /// How the manifests name it.
    pub reference: &'static str,
    /// Variable of the environment that says how `CLUSTER=current` names it.
    pub variable: &'static str,
}

/// All of them.
pub const IMAGES: [Image; 3] = [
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

/// How the charts name the default of `spec.image`.
const DEFAULT_NODE_IMAGE: &str = concat!("localhost/confman-node:", env!("CARGO_PKG_VERSION"));

/// Text in a manifest, and what stands there instead.
pub type Replacement = (String, String);

/// The reference of an image with this very program: another program's is another one, and nothing of it runs by mistake.
pub fn tag_with_digest(reference: &str, binary: &Path) -> anyhow::Result<String> {
    let bytes = fs::read(binary).with_context(|| format!("read {}", binary.display()))?;
    let digest = Sha256::digest(&bytes);
    let short = hex::encode(&digest[..6]);
    Ok(format!("{reference}-{short}"))
}

/// What the manifests say instead of each image's reference.
///
/// # Errors
/// When a variable is not set; the error says how to make and name the image.
pub fn pushed_image_replacements(variable: impl Fn(&str) -> Option<String>) -> anyhow::Result<Vec<Replacement>> {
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

/// How a role's subject names a Kubernetes user. What stands before a slash is a realm, so a name with one says its own.
pub fn role_subject(username: &str) -> String {
    match username
        .strip_prefix("system:serviceaccount:")
        .and_then(|account| account.split_once(':'))
    {
        Some((namespace, name)) => format!("serviceaccount:{namespace}/{name}"),
        None if username.contains('/') => format!("user:kubernetes/{username}"),
        None => format!("user:{username}"),
    }
}

/// Copies the manifest, or folder of manifests, at `path` (from the repository's root) into `folder`, with the replacements.
/// Returns the path of the copy.
pub fn copy_manifest(path: &str, dir: &Path, replacements: &[Replacement]) -> anyhow::Result<String> {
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
        // Like `kubectl apply -f`, this skips subfolders.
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
        assert!(
            error.contains("e2e/kube/image program $CONFMAN_READER_IMAGE"),
            "{error}"
        );
        assert!(!error.contains("CONFMAN_NODE_IMAGE"), "{error}");
    }

    #[test]
    fn copy_replaces_images_and_installing_user() -> anyhow::Result<()> {
        let dir = tempfile::tempdir()?;
        let mut replacements = pushed_image_replacements(|name| Some(format!("here/{name}:1")))?;
        replacements.push((
            "user:admin".to_owned(),
            role_subject("system:serviceaccount:ci:deployer"),
        ));
        let samples = copy_manifest("manifests/samples/", dir.path(), &replacements)?;
        let nodes = fs::read_to_string(Path::new(&samples).join("nodes.yaml"))?;
        assert!(nodes.contains("image: here/CONFMAN_NODE_IMAGE:1"), "{nodes}");
        assert!(nodes.contains("- serviceaccount:ci/deployer"), "{nodes}");
        for file in ["manifests/install.yaml", "e2e/src/story/reader.yaml"] {
            let copied = fs::read_to_string(copy_manifest(file, dir.path(), &replacements)?)?;
            assert!(
                !copied.contains("localhost/"),
                "{file} names an image that no registry has"
            );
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
