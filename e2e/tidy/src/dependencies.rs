//! Checks which workspace crates may depend on which. `deny.toml` restricts third-party crates.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use serde::Deserialize;

use super::Finding;

/// Each crate, and the crates of the workspace that it may depend on.
const ALLOWED_DEPENDENCIES: &[(&str, &[&str])] = &[
    ("confman-core", &[]),
    ("confman-api", &["confman-core"]),
    ("confman-console", &[]),
    ("confman-schema", &["confman-api", "confman-core", "confman-formats"]),
    ("confman-formats", &["confman-api", "confman-core"]),
    (
        "confman-validate",
        &["confman-api", "confman-core", "confman-formats", "confman-schema"],
    ),
    ("confman-replication", &["confman-core"]),
    ("confman-store", &["confman-core"]),
    (
        "confman-views",
        &[
            "confman-api",
            "confman-core",
            "confman-formats",
            "confman-store",
            "confman-validate",
        ],
    ),
    ("confman-sim", &["confman-core", "confman-replication"]),
    (
        "confman-node",
        &[
            "confman-api",
            "confman-console",
            "confman-core",
            "confman-formats",
            "confman-replication",
            "confman-schema",
            "confman-store",
            "confman-validate",
            "confman-views",
        ],
    ),
    ("confman-crds", &[]),
    ("confman-translate", &["confman-api", "confman-crds", "confman-formats"]),
    (
        "confman-operator",
        &["confman-api", "confman-crds", "confman-translate"],
    ),
    (
        "kubectl-confman",
        &[
            "confman-api",
            "confman-console",
            "confman-crds",
            "confman-formats",
            "confman-schema",
            "confman-translate",
            "confman-validate",
        ],
    ),
    ("confman-audit-verifier", &[]),
    ("confman-launcher", &[]),
    ("confman-tidy", &[]),
    (
        "confman-e2e",
        &[
            "confman-api",
            "confman-audit-verifier",
            "confman-launcher",
            "confman-tidy",
        ],
    ),
];

/// Crates that the tests of any crate may use, besides test support.
const ALLOWED_IN_TESTS: [&str; 3] = ["confman-api", "confman-core", "confman-launcher"];

/// Test-support crates need no row in [`ALLOWED_DEPENDENCIES`], and may only be dev-dependencies.
fn is_test_support(name: &str) -> bool {
    ["-testing", "-samples", "-fuzz", "-compatibility"]
        .iter()
        .any(|part| name.contains(part))
}

#[derive(Debug, Deserialize)]
pub struct Metadata {
    packages: Vec<Package>,
}

#[derive(Debug, Deserialize)]
struct Package {
    name: String,
    dependencies: Vec<Dependency>,
    targets: Vec<Target>,
}

#[derive(Debug, Deserialize)]
struct Dependency {
    name: String,
    kind: Option<String>,
    optional: bool,
    /// Set for a crate of this repository.
    path: Option<String>,
}

#[derive(Debug, Deserialize)]
struct Target {
    src_path: String,
}

impl Metadata {
    pub fn load(root: &Path) -> anyhow::Result<Self> {
        let output = Command::new("cargo")
            .args(["metadata", "--format-version=1", "--no-deps", "--offline"])
            .current_dir(root)
            .output()
            .context("run cargo metadata")?;
        let errors = String::from_utf8_lossy(&output.stderr);
        anyhow::ensure!(output.status.success(), "cargo metadata failed: {errors}");
        serde_json::from_slice(&output.stdout).context("read what cargo metadata printed")
    }

    /// The root source file of every workspace target, relative to `root`.
    pub fn roots(&self, root: &Path) -> BTreeSet<String> {
        let targets = self.packages.iter().flat_map(|package| &package.targets);
        let relative = targets.filter_map(|target| Path::new(&target.src_path).strip_prefix(root).ok());
        relative.map(|path| path.to_string_lossy().into_owned()).collect()
    }

    /// One line for each direct dependency of each crate of the workspace, sorted.
    pub fn direct_dependencies(&self) -> String {
        let mut lines = BTreeSet::new();
        for package in &self.packages {
            for dependency in &package.dependencies {
                let kind = dependency.kind.as_deref();
                let kind = kind.map_or_default(|kind| format!(" ({kind})"));
                let optional = if dependency.optional { " (optional)" } else { "" };
                lines.insert(format!("{} -> {}{kind}{optional}", package.name, dependency.name));
            }
        }
        lines.into_iter().collect::<Vec<_>>().join("\n")
    }
}

pub fn check(metadata: &Metadata) -> Vec<Finding> {
    let mut findings = Vec::new();
    let packages = metadata.packages.iter();
    for package in packages.filter(|package| !is_test_support(&package.name)) {
        let Some((_, allowed)) = ALLOWED_DEPENDENCIES.iter().find(|(name, _)| *name == package.name) else {
            let text = "has no row in e2e/tidy/src/dependencies.rs";
            findings.push(Finding::new(&package.name, 0, text));
            continue;
        };
        for dependency in &package.dependencies {
            let name = dependency.name.as_str();
            let is_for_tests = dependency.kind.as_deref() == Some("dev");
            let is_allowed_in_tests = is_for_tests && (is_test_support(name) || ALLOWED_IN_TESTS.contains(&name));
            if dependency.path.is_some() && !allowed.contains(&name) && !is_allowed_in_tests {
                findings.push(Finding::new(&package.name, 0, format!("depends on {name}")));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn metadata(name: &str, dependency: &str, kind: Option<&str>) -> Metadata {
        let path = dependency.starts_with("confman-").then_some("..");
        let dependencies = json!([{"name": dependency, "kind": kind, "optional": false, "path": path}]);
        let package = json!({"name": name, "targets": [], "dependencies": dependencies});
        serde_json::from_value(json!({"packages": [package]})).expect("the shape of cargo metadata")
    }

    #[test]
    fn only_listed_dependencies_and_test_support_pass() {
        for (name, dependency, kind, is_allowed) in [
            ("confman-node", "confman-store", None, true),
            ("confman-node", "openraft", None, true),
            ("confman-core", "confman-testing", Some("dev"), true),
            ("confman-core", "confman-testing", None, false),
            ("confman-core", "confman-api", None, false),
            ("kubectl-confman", "confman-operator", None, false),
            ("confman-operator", "confman-node", Some("dev"), false),
        ] {
            let expected = (!is_allowed).then(|| Finding::new(name, 0, format!("depends on {dependency}")));
            assert_eq!(check(&metadata(name, dependency, kind)), Vec::from_iter(expected));
        }
        let unlisted = Finding::new("confman-new", 0, "has no row in e2e/tidy/src/dependencies.rs");
        assert_eq!(check(&metadata("confman-new", "serde", None)), [unlisted]);
    }

    #[test]
    fn direct_dependencies_are_listed_with_kind() {
        let listed = |kind| metadata("confman-core", "insta", kind).direct_dependencies();
        assert_eq!(listed(None), "confman-core -> insta");
        assert_eq!(listed(Some("dev")), "confman-core -> insta (dev)");
    }
}
