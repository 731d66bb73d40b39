//! Records the Kubernetes objects of a release, and checks that the current CRDs store its custom resources unchanged.

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubectl::Kubectl;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::release::{Release, released_binaries};
use confman_e2e::story;
use serde_json::{Value, json};

use crate::go_tests::{Suite, run_on_new_clusters};

const NAMESPACE: &str = "recorded";

/// Checks that the installed CRDs accept each recorded spec and status without pruning or defaulting a field. Admission
/// must not be installed.
pub(crate) fn expect_resources_to_be_stored_unchanged(kubectl: &Kubectl, release: Release) -> anyhow::Result<()> {
    let recorded = release.resources()?;
    if recorded.is_empty() {
        return Ok(());
    }
    kubectl.run_silently(&["create", "namespace", NAMESPACE])?;
    let mut objects = recorded.clone();
    for object in &mut objects {
        // Drop the owner references, whose UIDs belong to another cluster.
        let metadata = &object["metadata"];
        object["metadata"] = json!({"name": metadata["name"], "annotations": metadata["annotations"]});
    }
    let mut objects = send(kubectl, &["create"], &objects)?;
    for (object, recorded) in objects.iter_mut().zip(&recorded) {
        object["status"] = recorded["status"].clone();
    }
    let stored = send(kubectl, &["replace", "--subresource=status"], &objects)?;
    assert_eq!(stored.len(), recorded.len());
    for (stored, recorded) in stored.iter().zip(&recorded) {
        for part in ["spec", "status"] {
            assert_eq!(stored[part], recorded[part], "release {}", release.version);
        }
    }
    Ok(())
}

/// Runs a `kubectl` command on `objects`, and returns them as the API server stored them.
fn send(kubectl: &Kubectl, command: &[&str], objects: &[Value]) -> anyhow::Result<Vec<Value>> {
    let file = tempfile::NamedTempFile::new()?;
    let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
    std::fs::write(&file, list.to_string())?;
    let path = file.path().to_str().context("the path is not UTF-8")?;
    let options = ["-n", NAMESPACE, "--validate=strict", "-o", "json", "-f", path];
    let printed = kubectl.run_silently(&[command, &options].concat())?;
    let stored = serde_json::Deserializer::from_str(&printed).into_iter();
    Ok(stored.collect::<Result<_, _>>()?)
}

#[test]
#[ignore = "replaces the recording; needs the released binaries and real pods"]
fn record_released_resources() -> anyhow::Result<()> {
    let binaries = released_binaries()?;
    let path = Release::of_binaries(&binaries)?.file("resources.json");
    let name = format!("confman-record-{}", std::process::id());
    Kubernetes::with_temporary_cluster(&Console::default(), &name, Origin::Local, |console, kubernetes| {
        let resources = story::record_resources(console, kubernetes, binaries)?;
        Ok(std::fs::write(path, serde_json::to_string_pretty(&resources)? + "\n")?)
    })
}

#[test]
#[ignore = "replaces the recording; needs the released binaries and real pods"]
fn record_released_deploys() -> anyhow::Result<()> {
    // Without them, this build would be installed.
    released_binaries()?;
    run_on_new_clusters(&[Suite {
        name: "deploys",
        arguments: &["-parallel=2", "./cases"],
        tests: "^TestRecord",
    }])
}
