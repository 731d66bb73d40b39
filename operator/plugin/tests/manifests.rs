//! The nodes read a `ConfigSet` from Git, and admission reads it from Kubernetes. This crate is the one that can
//! compare the two.

use std::collections::BTreeMap;

use confman_api::ids::Timestamp;
use confman_crds::ConfigSet;
use confman_formats::config_set::{ManifestFile, read_values, render};
use confman_translate::config_set::{desired_values, implied_request_spec};
use confman_translate::publishing;
use kube::CustomResourceExt as _;
use serde_json::json;

const EVERY_FIELD: &str = r#"
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: shop}
spec:
  namespaceRef: {name: shop}
  values: {text: "1", number: 1.50, flag: true, object: {b: [1e3], a: é}}
  jsonValues: {nothing: "null", spaced: '{"b": 1.0, "a": null}'}
  secretRefs: {key: "vault://payments/stripe#key"}
  binaryValues: {logo: iQA=}
  prune: false
  undoWindow: 90m
  autoUndo: true
  publishAt: 2030-01-31T09:00:00+02:00
"#;

#[test]
fn rendered_manifest_has_the_digests_and_options_of_admission() {
    for text in [
        include_str!("../../../e2e/src/story/samples/values/payments.yaml"),
        include_str!("../../../e2e/src/story/checkout-values.yaml"),
        EVERY_FIELD,
    ] {
        let (path, content) = ("set.yaml", Some(text.as_bytes()));
        let manifest = render(&[ManifestFile { path, content }], None).expect("it renders");
        let spec = serde_yaml::from_str::<ConfigSet>(text).expect("a ConfigSet").spec;
        let values = desired_values(&spec).expect("valid values").into_iter();
        let digests: BTreeMap<_, _> = values.map(|(key, value)| (key, value.digest())).collect();
        let request = implied_request_spec(None, &spec, Timestamp::default());
        let options = publishing::from_request(&request).expect("valid terms");
        assert_eq!(manifest.values, digests);
        assert_eq!(
            (manifest.options.request, manifest.options.prune),
            (options, spec.prunes())
        );
    }
}

#[test]
fn values_are_read_beside_every_field_of_the_crd() {
    let schema = json!(ConfigSet::crd().spec.versions[0].schema);
    let fields = &schema["openAPIV3Schema"]["properties"]["spec"]["properties"];
    for field in fields.as_object().expect("the fields of the spec").keys() {
        read_values(&json!({field: null})).expect(field);
    }
    read_values(&json!({"value": null})).expect_err("a misspelt field");
}
