//! `validate` must refuse what kubectl and a real API server refuse under server-side apply, and accept the rest.

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::service::{WITHOUT_POLICIES, WITHOUT_WEBHOOK};
use k8s_openapi::api::core::v1::Namespace;
use kube::Api;
use serde_json::{Value, json};

use super::agreement::parse;
use super::{Checkout, object, set};
use crate::terminal::Terminal;

/// Builds an object from a line of `api_server.txt`.
fn manifest(name: &str, case: &str) -> String {
    let (part, text) = case.split_once(' ').expect("a part and its text");
    let text = text.replace(r"\n", "\n").replace(r"\t", "\t");
    let text = text
        .replace("LONG", &"a".repeat(63))
        .replace("HUGE", &"a".repeat(256 * 1024));
    let target = "namespaceRef: {name: a}";
    let (kind, spec) = match part {
        "value" => ("ConfigSet", format!("\n  {target}\n  values:\n    {text}")),
        "metadata" => ("ConfigSet", format!("{{{target}}}")),
        "ConfigNamespace" => (part, format!("{{clusterRef: {{name: {name}}}, path: /a, {text}}}")),
        "ConfmanCluster" => (part, format!("{{rootAdmins: ['group:a'], {text}}}")),
        _ => (part, format!("{{{target}, {text}}}")),
    };
    let metadata = if part == "metadata" {
        text.as_str()
    } else {
        "name: NAME"
    };
    let metadata = metadata.replace("NAME", name);
    format!("apiVersion: confman.io/v1alpha1\nkind: {kind}\nmetadata: {{{metadata}}}\nspec: {spec}\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn validate_agrees_with_server_side_apply() {
    let namespace = "validate-api-server";
    let labels = json!({WITHOUT_WEBHOOK: "true", WITHOUT_POLICIES: "true"});
    let namespaces = Api::<Namespace>::all(kubernetes::client("admin").await);
    namespaces
        .must_create(json!({"metadata": {"name": namespace, "labels": labels}}))
        .await;

    let checkout = Checkout::new();
    let lines = include_str!("api_server.txt")
        .lines()
        .filter(|line| !line.starts_with('#'));
    let mut cases = Vec::new();
    for (index, line) in lines.enumerate() {
        let (verdict, case) = line.split_once(' ').expect("a verdict and a case");
        let name = format!("case{index:03}");
        checkout.write(&format!("c/{name}.yaml"), manifest(&name, case));
        cases.push((name, case, verdict == "accept"));
    }
    let (applied, _) = Terminal::new(namespace, String::new()).capture(&format!(
        "kubectl --context admin apply --server-side --dry-run=server -o name -f '{}/c'",
        checkout.0.path().display()
    ));
    let report = parse(&checkout.run("-f c -o json").0);
    let findings = report["findings"].as_array().expect("a list of findings");
    for (name, case, is_valid) in cases {
        assert_eq!(
            applied.contains(&format!(".confman.io/{name}")),
            is_valid,
            "{name}: {case}\n{applied}"
        );
        let file = format!("c/{name}.yaml");
        let error = findings
            .iter()
            .find(|finding| finding["file"] == file && finding["severity"] == "error");
        assert_eq!(error.is_none(), is_valid, "{case}: {error:?}");
    }
}

#[test]
fn refusals_of_kubernetes_have_their_line_and_remedy() {
    let checkout = Checkout::new();
    checkout.write("c.yaml", set("a", &[]) + &set("b", &["port: 80\n\t"]));
    let parts = [
        "c.yaml:7: error: ConfigSet a: spec.values: server-side apply refuses null",
        "c.yaml:17: error: kubectl cannot read",
        "replace the tab",
    ];
    checkout.check("-f c.yaml", 3, &parts);
}

#[test]
fn metadata_of_logins_and_referenced_config_maps_is_checked() {
    let checkout = Checkout::new();
    let spec = json!({"projections": [{"configMapName": "web", "format": "keys"}]});
    checkout.write("c.yaml", super::namespace("/shop", spec));
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap"});
    let spec = json!({"clusterRef": {"name": "demo"}, "publicKey": "A".repeat(44)});
    let login = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanLogin", "spec": spec});
    for (template, name, label, code) in [
        (&map, "web", json!("a"), 0),
        (&map, "web", json!("a b"), 3),
        (&map, "web", json!(1), 3),
        (&map, "unrelated", json!("a b"), 0),
        (&login, "ada", json!("a"), 0),
        (&login, "ada", json!("a b"), 3),
    ] {
        let mut labelled = template.clone();
        labelled["metadata"] = json!({"name": name, "labels": {"team": label}});
        checkout.write("o.json", labelled.to_string());
        let screen = checkout.check("-f c.yaml -f o.json", code, &[]);
        assert_eq!(screen.contains("metadata.labels.team"), code == 3, "{screen}");
        checkout.check("-f c.yaml -f o.json --base o.json", 0, &[]);
    }
}

#[test]
fn retyped_values_and_keys_get_a_warning() {
    let checkout = Checkout::new();
    let values = [
        "account: 0888123",
        "release: 1.10",
        "country: NO",
        "flags: {on: 1}",
        "kept: ['1.10', 1.5, -3, True, 0.000001]",
    ];
    checkout.write("c.yaml", set("shop", &values) + "  prune: yes\n");
    let parts = [
        ":8: warning:",
        ":9: warning:",
        ":10: warning:",
        ":11: warning:",
        "4 warnings",
    ];
    let screen = checkout.check("-f c.yaml", 0, &parts);
    assert!(!screen.contains("888123"), "{screen}");
}

#[test]
fn transition_rules_compare_a_cluster_with_the_base() {
    let checkout = Checkout::new();
    let cluster = |storage: Value| {
        object(
            "ConfmanCluster",
            "demo",
            &json!({"rootAdmins": ["group:a"], "storage": storage}),
        )
    };
    checkout.write("base.yaml", cluster(json!({})));
    for (storage, code, part) in [
        (json!({"size": "11G"}), 0, "0 errors"),
        (json!({"size": "10G"}), 0, "volumes cannot shrink below"),
        (json!({"storageClassName": "fast"}), 3, "immutable after bootstrap"),
    ] {
        checkout.write("c.yaml", cluster(storage));
        checkout.check("-f c.yaml --base base.yaml", code, &[part]);
    }
}
