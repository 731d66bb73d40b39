//! Tests of the marks of an adopted `ConfigMap`.

use serde_json::json;

use super::*;

fn config_map(annotations: &Value, data: &Value) -> ConfigMap {
    let object =
        json!({"metadata": {"name": "web", "labels": {"app": "web"}, "annotations": annotations}, "data": data});
    serde_json::from_value(object).expect("a ConfigMap")
}

fn publish(map: &mut ConfigMap, data: &Value) {
    map.data = serde_json::from_value(data.clone()).expect("text");
    forget_published_changes(map);
}

/// Replaces `map` as a deployer would, and returns the keys that are reported.
fn deploy(map: &mut ConfigMap, data: &Value) -> Vec<String> {
    let attempted = config_map(&json!({}), data);
    let mut updated = attempted.clone();
    restore(&mut updated, map);
    record_ignored_changes(&mut updated, &attempted);
    assert_eq!(updated.data, map.data);
    assert!(is_adopted(&updated.metadata));
    *map = updated;
    ignored_changes(&map.metadata).into_keys().collect()
}

#[test]
fn only_changes_of_the_manifest_since_adoption_are_reported() {
    let chart = json!({"a": "1", "b": "1", "c": "1"});
    let mut map = config_map(&json!({}), &chart);
    adopt(&mut map, "shop");
    publish(&mut map, &json!({"a": "2", "b": "1", "later": "1"}));
    assert_eq!(deploy(&mut map, &chart), [""; 0]);

    let edited = json!({"a": "3", "c": "1", "new": "1"});
    assert_eq!(deploy(&mut map, &edited), ["a", "b", "new"]);
    assert_eq!(ignored_changes(&map.metadata)["a"].text.as_deref(), Some("3"));
    assert_eq!(deploy(&mut map, &chart), [""; 0]);

    deploy(&mut map, &edited);
    publish(&mut map, &json!({"a": "3", "new": "1"}));
    assert!(ignored_changes(&map.metadata).is_empty());
    publish(&mut map, &json!({"a": "4", "b": "4"}));
    assert_eq!(deploy(&mut map, &edited), [""; 0]);
}

#[test]
fn annotations_stay_within_the_limit_of_kubernetes() {
    let data = |value: &str| {
        json!(
            (0..5000)
                .map(|key| (format!("{key:0>253}"), value))
                .collect::<BTreeMap<_, _>>()
        )
    };
    let mut map = config_map(&json!({}), &data("1"));
    adopt(&mut map, "shop");
    assert!(!deploy(&mut map, &data(&"\u{1}".repeat(200))).is_empty());
    let bytes: usize = map
        .metadata
        .annotations
        .iter()
        .flatten()
        .map(|(_, value)| value.len())
        .sum();
    assert!(bytes < 240 * 1024, "{bytes}");
}

#[test]
fn release_removes_only_what_adoption_has_added() {
    let own = json!({"helm.sh/resource-policy": "keep", "argocd.argoproj.io/sync-options": "Replace=true"});
    let original = config_map(&own, &json!({"a": "1"}));
    let mut map = original.clone();
    adopt(&mut map, "shop");
    let options = annotation(&map.metadata, "argocd.argoproj.io/sync-options");
    assert_eq!(options, Some("Replace=true,Prune=false"));
    release(&mut map.metadata);
    assert_eq!(map, original);
}

#[test]
fn released_config_map_is_not_pruned_by_argo_cd() {
    let mut map = config_map(&json!({"argocd.argoproj.io/tracking-id": "shop"}), &json!({"a": "1"}));
    adopt(&mut map, "shop");
    release(&mut map.metadata);
    assert_eq!(
        annotation(&map.metadata, "argocd.argoproj.io/sync-options"),
        Some("Prune=false")
    );
    assert_eq!(annotation(&map.metadata, "helm.sh/resource-policy"), None);
}

#[test]
fn recreated_config_map_takes_the_first_deploy_for_the_manifest() {
    let mut map = ConfigMap::default();
    adopt(&mut map, "shop");
    publish(&mut map, &json!({"a": "2"}));
    assert_eq!(deploy(&mut map, &json!({"a": "1"})), [""; 0]);
    assert_eq!(deploy(&mut map, &json!({"a": "3"})), ["a"]);
}
