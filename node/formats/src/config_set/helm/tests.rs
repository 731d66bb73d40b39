//! Tests reading Helm values files against what real Helm makes of them.

use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use crate::config_set::render;

#[derive(Debug, Deserialize)]
struct Case {
    files: Vec<String>,
    spec: Option<Value>,
    refused: Option<String>,
}

/// Each file is named by its index.
fn render_texts(texts: &[impl AsRef<str>], keys: &[&str]) -> Result<Manifest, String> {
    let files = ["0", "1", "2", "3", "4"]
        .into_iter()
        .zip(texts)
        .map(|(path, text)| ManifestFile {
            path,
            content: Some(text.as_ref().as_bytes()),
        });
    let keys: Vec<_> = keys.iter().map(|key| (*key).to_owned()).collect();
    render_helm_values(&files.collect::<Vec<_>>(), &keys).map_err(|error| error.to_string())
}

fn manifest_with(spec: &Value) -> Manifest {
    let text = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "spec": spec}).to_string();
    let (path, content) = ("set.yaml", Some(text.as_bytes()));
    render(&[ManifestFile { path, content }], None).expect("a valid spec")
}

#[test]
fn values_files_render_as_in_helm_or_are_refused() {
    let cases: Vec<Case> = serde_yaml::from_str(include_str!("../../../testdata/helm-values.yaml")).expect("cases");
    for case in &cases {
        let result = render_texts(&case.files, &["confman", "values"]);
        if let Some(spec) = &case.spec {
            assert_eq!(result, Ok(manifest_with(spec)), "{case:?}");
        } else {
            let start = case.refused.as_deref().expect("a spec or a refusal");
            let is_expected = |error: &String| error.starts_with(start) && !error.contains("hunter2");
            assert!(result.as_ref().is_err_and(is_expected), "{case:?}: {result:?}");
        }
    }
}

#[test]
fn only_path_ending_in_dot_values_reads_the_rest_of_the_spec() {
    let text = "prune: false\nvalues: {a: 1}\nshop.eu: {prune: false, config: {a: 2}, values: {a: 3}}\n";
    for (keys, spec) in [
        (&["values"][..], json!({"values": {"a": 1}})),
        (&["shop.eu", "config"][..], json!({"values": {"a": 2}})),
        (&["shop.eu", "values"][..], json!({"values": {"a": 3}, "prune": false})),
        (&["shop", "eu"][..], json!({"prune": false})),
    ] {
        assert_eq!(render_texts(&[text], keys), Ok(manifest_with(&spec)), "{keys:?}");
    }
}

#[test]
fn absent_files_define_no_values() {
    let (path, content) = ("values.yaml", None);
    let manifest = render_helm_values(&[ManifestFile { path, content }], &["config".to_owned()]);
    assert_eq!(manifest, Ok(Manifest::default()));
}

#[test]
fn last_line_that_helm_4_drops_is_refused() {
    let text = format!("config:\n  a: {}", "x".repeat(4096 - "  a: ".len()));
    let error = render_texts(&[&text], &["config"]).expect_err("dropped");
    assert!(error.starts_with("0, line 2: Helm 3 and Helm 4"), "{error}");
    assert!(render_texts(&[text + "\n"], &["config"]).is_ok());
}
