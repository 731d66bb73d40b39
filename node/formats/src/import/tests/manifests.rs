//! Tests the import of what `kubectl get` prints.

use serde_json::{Value, json};

use super::{findings, import_file, values};

fn object(kind: &str, name: &str, key: &str) -> Value {
    json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "data": {key: name}})
}

fn list(items: &[Value]) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": items})
}

#[test]
fn list_imports_its_only_config_map() {
    let printed = list(&[
        object("ConfigMap", "kube-root-ca.crt", "ca.crt"),
        object("ConfigMap", "web", "POOL"),
        object("Secret", "db", "URL"),
    ]);
    for text in [printed.to_string(), serde_yaml::to_string(&printed).expect("YAML")] {
        for query in ["", "format=configmap"] {
            assert_eq!(values("-", &text, query), json!({"POOL": "web"}));
            assert_eq!(findings("-", &text, query), ["warning 0"]);
        }
        assert!(import_file("-", &text, "document=3").has_errors());
        assert_eq!(values("-", &text, "key=all")["all"], printed);
    }
    let reply = json!({"apiVersion": "v1", "kind": "ConfigMapList", "items": [{"data": {"POOL": "5"}}]});
    assert_eq!(values("-", reply.to_string(), ""), json!({"POOL": "5"}));
    assert_eq!(findings("-", list(&[]).to_string(), ""), ["error 1"]);
}

#[test]
fn several_config_maps_are_chosen_by_number() {
    let items = [("web", "A"), ("worker", "B"), ("cron", "A")].map(|(name, key)| object("ConfigMap", name, key));
    let text = list(&items).to_string();
    assert_eq!(findings("-", &text, ""), ["error 1 document"]);
    assert!(
        import_file("-", &text, "").messages[0]
            .text
            .contains("2 (ConfigMap worker)")
    );
    assert_eq!(values("-", &text, "document=1,2"), json!({"A": "web", "B": "worker"}));
    assert_eq!(findings("-", &text, "document=1,3"), ["error 1 duplicates"]);
    assert_eq!(findings("-", &text, "document=4"), ["error 0"]);
    assert_eq!(
        findings("a.yaml", format!("{text}\n---\na: 1"), "document=1"),
        ["error 1"]
    );
}

#[test]
fn values_that_kubernetes_retypes_are_reported() {
    let entries = "    account: 0888123\n    release: 1.10\n    country: NO\n";
    let set =
        format!("apiVersion: confman.io/v1alpha1\nkind: ConfigSet\nmetadata: {{name: a}}\nspec:\n  values:\n{entries}");
    let expected = [
        "warning 1 format",
        "warning 8 booleans",
        "error 6 numbers",
        "error 7 numbers",
    ];
    assert_eq!(findings("-", set, ""), expected);
    let map = format!("apiVersion: v1\nkind: ConfigMap\ndata:\n{entries}");
    assert_eq!(findings("-", &map, ""), ["warning 4", "warning 5", "warning 6"]);
    assert_eq!(
        values("-", &map, ""),
        json!({"account": "0888123", "release": "1.10", "country": "NO"})
    );
}
