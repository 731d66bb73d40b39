//! Tests the JSON Schemas in `crds/schemas` with the real kubeconform, which reads no other schema.

use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::helm::{CONFMAN_CHART, Helm};
use confman_e2e::harness::kubectl::text_at;
use confman_e2e::harness::repository_root;
use confman_e2e::story::SYSTEM_NAMESPACE;
use serde_json::{Value, json};

const SCHEMA_LOCATION: &str = "crds/schemas/{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json";

/// Checks all `manifests` in one run, and returns the result for each.
fn run_kubeconform(manifests: &[String]) -> anyhow::Result<Vec<Value>> {
    let dir = tempfile::tempdir()?;
    for (index, manifest) in manifests.iter().enumerate() {
        std::fs::write(dir.path().join(format!("{index:04}.yaml")), manifest)?;
    }
    let output = Command::new(repository_root().join("e2e/build/tool"))
        .current_dir(repository_root())
        .args(["kubeconform", "-strict", "-verbose", "-output", "json"])
        .args(["-schema-location", SCHEMA_LOCATION])
        .arg(dir.path())
        .output()?;
    let report: Value = serde_json::from_slice(&output.stdout).with_context(|| format!("{output:?}"))?;
    let mut results = report["resources"].as_array().cloned().unwrap_or_default();
    assert_eq!(results.len(), manifests.len(), "{report:#}");
    results.sort_by_key(|result| result["filename"].to_string());
    Ok(results)
}

/// Returns the documents in `yaml` that are Confman's objects, each after a comment that names its `source`.
fn manifests_in_yaml(source: &str, yaml: &str) -> Vec<String> {
    yaml.split("\n---\n")
        .filter(|document| document.lines().any(|line| line.starts_with("apiVersion: confman.io/")))
        // A review is applied to the status, so it is no whole object.
        .filter(|document| document.contains("\nspec:") || !document.contains("reviewedDigest"))
        .map(|document| format!("# {source}\n{document}\n"))
        .collect()
}

/// Finds the manifests in code blocks, also as a here-document or a command's output. Helm templates are left out.
fn manifests_in_markdown(source: &str, page: &str) -> Vec<String> {
    let mut manifests = Vec::new();
    for block in page.split("\n```").filter(|block| !block.starts_with("gotemplate")) {
        let lines: Vec<_> = block
            .lines()
            .skip_while(|line| !line.starts_with("apiVersion: "))
            .take_while(|line| *line != "EOF" && !line.starts_with("$ "))
            .collect();
        manifests.extend(manifests_in_yaml(source, &lines.join("\n")));
    }
    manifests
}

#[test]
fn kubeconform_accepts_every_example() -> anyhow::Result<()> {
    let template = ["template", "confman", CONFMAN_CHART, "--namespace", SYSTEM_NAMESPACE];
    let values = ["--values", "e2e/testdata/everything.yaml"];
    let rendered = Helm::default().run_silently(&[&template[..], &values[..]].concat())?;
    let mut manifests = manifests_in_yaml("the chart", &rendered);
    for file in confman_tidy::tracked_files(&repository_root())? {
        let is_example = ["manifests/", "docs/", "e2e/src/"]
            .iter()
            .any(|dir| file.path.starts_with(dir));
        if file.has_extension("md") {
            manifests.extend(manifests_in_markdown(&file.path, &file.text));
        } else if is_example && file.has_extension("yaml") {
            manifests.extend(manifests_in_yaml(&file.path, &file.text));
        }
    }
    for source in ["# the chart", "# manifests/", "# docs/"] {
        let is_found = manifests.iter().any(|manifest| manifest.starts_with(source));
        assert!(is_found, "no example starts with {source}");
    }
    for (manifest, result) in manifests.iter().zip(run_kubeconform(&manifests)?) {
        assert_eq!(result["status"], "statusValid", "{manifest}\n{result:#}");
    }
    Ok(())
}

/// Returns a valid manifest of `kind`, with the field at the dotted `path` then set to `value`.
fn manifest_with(kind: &str, path: &str, value: &Value) -> String {
    let spec = match kind {
        "ConfmanCluster" => json!({"rootAdmins": ["user:ada", "user:bob"]}),
        "ConfigNamespace" => json!({"clusterRef": {"name": "demo"}, "path": "/shop"}),
        _ => json!({"namespaceRef": {"name": "shop"}}),
    };
    let mut object =
        json!({"apiVersion": "confman.io/v1alpha1", "kind": kind, "metadata": {"name": "a"}, "spec": spec});
    let mut field = &mut object;
    for name in path.split('.') {
        field = &mut field[name];
    }
    field.clone_from(value);
    object.to_string()
}

#[test]
fn kubeconform_refuses_only_misspelt_and_mistyped_fields() -> anyhow::Result<()> {
    let cases = [
        ("ConfigSet", "spec.values", json!({"any": {"name": [1]}}), true),
        ("ConfigSet", "spec.valeus", json!({}), false),
        ("ConfigSet", "spec.values", json!(null), false),
        ("ConfigSet", "spec.reason", json!(null), true),
        ("ConfigSet", "spec.namespaceRef", json!(null), false),
        ("ConfigSet", "metadata.labels", json!({"team": "shop"}), true),
        ("ConfigSet", "metadata.lables", json!({"team": "shop"}), false),
        ("ConfigSet", "values", json!({}), false),
        ("PublishRequest", "spec.value", json!([{"any": null}]), true),
        (
            "PublishRequest",
            "spec.changes",
            json!([{"key": "a", "text": ""}]),
            true,
        ),
        (
            "PublishRequest",
            "spec.changes",
            json!([{"key": "a", "txet": ""}]),
            false,
        ),
        ("ConfigNamespace", "spec.workflow.warnings", json!(null), false),
        ("ConfigNamespace", "spec.workflow.warnings", json!("denny"), false),
        ("ConfigNamespace", "spec.workflow.minAprovers", json!(2), false),
        ("ConfmanCluster", "spec.resources.limits.cpu", json!(2), true),
        ("ConfmanCluster", "spec.resources.limits.cpu", json!("500m"), true),
        ("ConfmanCluster", "spec.resources.limits.cpu", json!(true), false),
    ];
    let manifests = cases
        .each_ref()
        .map(|(kind, path, value, _)| manifest_with(kind, path, value));
    for ((_, path, value, is_valid), result) in cases.into_iter().zip(run_kubeconform(&manifests)?) {
        let expected = if is_valid { "statusValid" } else { "statusInvalid" };
        assert_eq!(result["status"], expected, "{path}: {value}: {result:#}");
        let field = path.rsplit('.').next().unwrap_or(path);
        assert!(is_valid || text_at(&result, "/msg").contains(field), "{result:#}");
    }
    Ok(())
}
