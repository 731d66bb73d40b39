//! Invalid objects are reported in a condition that names the field and limit, and do not affect other objects.

use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_condition, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::world::{CLUSTER, World, request_spec};

#[tokio::test(flavor = "multi_thread")]
async fn cluster_reports_missing_keys_and_secrets() {
    let mut world = World::empty(1).await;
    world.restart_operator_as("one").await;
    world
        .create_cluster(json!({"auth": {"apiKeysSecretRef": {"name": "nobody-made-it"}}}))
        .await;
    let forming = world.wait_cluster("Reconciling", "True").await;
    assert_condition(&forming, "StampKeysMissing", "confman-stamp-keys");
    world.write_keys().await;
    world.start_nodes().await;
    let stalled = world.wait_cluster("Stalled", "True").await;
    let conditions = stalled.status.unwrap_or_default().conditions;
    let missing = conditions.iter().find(|it| it.reason == "ApiKeysSecretMissing");
    let named = "spec.auth.apiKeysSecretRef.name: there is no Secret nobody-made-it";
    assert!(
        missing.is_some_and(|found| found.message.starts_with(named)),
        "{conditions:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_operator_rbac_is_reported_then_recovers() {
    let mut world = World::without_host_role(1).await;
    world.write_keys().await;
    world.restart_operator_as("one").await;
    world.create_cluster(json!({})).await;
    let stalled = world.wait_cluster("Stalled", "True").await;
    let command = format!(
        "kubectl -n {0} create rolebinding confman-cluster-host --clusterrole=confman-cluster-host --serviceaccount={0}:confman-operator",
        world.namespace
    );
    assert_condition(&stalled, "Forbidden", &command);
    crate::rbac::grant_host_role(&world.client, &world.namespace).await;
    world.start_nodes().await;
    world.wait_cluster("Ready", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_object_with_same_name_is_untouched() {
    let mut world = World::empty(1).await;
    world.write_keys().await;
    let service = json!({"metadata": {"name": CLUSTER, "labels": {"whose": "somebody-elses"}},
        "spec": {"ports": [{"port": 80}]}});
    let services = world.api::<Service>();
    services.must_create(service).await;
    world.restart_operator_as("one").await;
    world.create_cluster(json!({})).await;
    let stalled = world.wait_cluster("Stalled", "True").await;
    assert_condition(&stalled, "NameTaken", "Service demo");
    let left = services.get(CLUSTER).await.expect("it is still there");
    assert_eq!(left.labels().get("whose").map(String::as_str), Some("somebody-elses"));
    assert_eq!(left.spec.and_then(|spec| Some(spec.ports?.first()?.port)), Some(80));
    services.must_delete(CLUSTER).await;
    world.start_nodes().await;
    world.wait_cluster("Ready", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_reports_missing_cluster_or_stamp() {
    let world = World::serving(1).await;
    let stamped = world.create_namespace("stamped", "/teams/stamped", "mallory").await;
    let mut bare = ConfigNamespace::new("bare", stamped.spec.clone());
    bare.spec.path = "/teams/bare".to_owned();
    let mut again = ConfigNamespace::new("again", stamped.spec.clone());
    again.spec.path = "/teams/again".to_owned();
    again
        .annotations_mut()
        .insert(confman_crds::GOVERNANCE_STAMP_ANNOTATION.to_owned(), "again".to_owned());
    let mut lost = stamped;
    lost.metadata = kube::api::ObjectMeta {
        name: Some("lost".to_owned()),
        annotations: lost.metadata.annotations,
        ..kube::api::ObjectMeta::default()
    };
    lost.spec.cluster_ref.name = "nowhere".to_owned();
    for object in [&bare, &again, &lost] {
        world.api::<ConfigNamespace>().must_create(object).await;
    }
    for (name, type_, reason, advice) in [
        ("stamped", "Stalled", "Forbidden", ""),
        ("bare", "Stalled", "NotStamped", "governance-stamp=again --overwrite"),
        ("again", "Stalled", "InvalidStamp", "again confman.io/governance-stamp-"),
        ("lost", "Reconciling", "ClusterMissing", ""),
    ] {
        assert_condition(&world.wait_namespace(name, type_).await, reason, advice);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_rejected_by_nodes_reports_field() {
    let world = World::serving(1).await;
    let remote = r#"{"$ref": "https://schemas.invalid/schema.json"}"#;
    for (name, path, overrides, reason, expected) in [
        ("taken", "/teams/payments", json!({}), "PathClaimed", "payments"),
        (
            "remote",
            "/teams/a",
            json!({"schema": {"inline": remote}}),
            "InvalidField",
            "schema",
        ),
        (
            "cyclic",
            "/teams/a",
            json!({"schema": {"inline": r##"{"$ref": "#"}"##}}),
            "InvalidField",
            "schema",
        ),
        (
            "gone",
            "/teams/b",
            json!({"schema": {"ref": {"path": "/teams", "revision": 7}}}),
            "SchemaNotFound",
            "/teams",
        ),
        (
            "loose",
            "/teams/c",
            json!({"workflow": {"requireApproval": false}}),
            "BelowFloor",
            "workflow.requireApproval",
        ),
    ] {
        world.create_namespace_with(name, path, "platform", overrides).await;
        let stalled = world.wait_namespace(name, "Stalled").await;
        assert_condition(&stalled, reason, expected);
        let status = stalled.status.unwrap_or_default();
        assert_eq!(status.revision, None, "nothing is partly applied");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_path_colliding_with_key_is_rejected() {
    let world = World::serving(1).await;
    world.publish("first", "v1").await;
    world
        .create_namespace("clash", "/teams/payments/api-version", "platform")
        .await;
    let stalled = world.wait_namespace("clash", "Stalled").await;
    assert_condition(&stalled, "NameTaken", "is taken");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_request_spec_condition_names_field() {
    let world = World::serving(1).await;
    let by = |spec: &_, name| world.stamper.requester("any", &world.namespace, name, spec, "ada");
    let [mut two, mut number, mut key] = ["v1"; 3].map(request_spec);
    two.value = Some(json!(1));
    (number.text, number.json) = (None, Some("1e400".to_owned()));
    key.key = " key".to_owned();
    for (name, mut spec, expected) in [
        ("two", two, "spec.text: give exactly one of "),
        ("number", number, "spec.json: "),
        ("key", key, r#"spec.key: the key " key" begins or ends with a space"#),
    ] {
        spec.requested_by = Some(by(&request_spec("v1"), name));
        let stored = world.create_raw_request(name, spec).await;
        stored.expect("the CRD cannot check it");
        let message = world.wait_reason(name, "InvalidSpec").await;
        assert!(message.starts_with(expected), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_object_does_not_block_others() {
    let world = World::serving(1).await;
    let deep = format!("{}1{}", r#"{"a":"#.repeat(200), "}".repeat(200));
    let body = format!(
        r#"{{"apiVersion":"confman.io/v1alpha1","kind":"PublishRequest","metadata":{{"name":"deep"}},
        "spec":{{"namespaceRef":{{"name":"payments"}},"key":"k","operation":"Put","value":{deep}}}}}"#
    );
    let namespace = &world.namespace;
    let path = format!("/apis/confman.io/v1alpha1/namespaces/{namespace}/publishrequests");
    let request = http::Request::post(path.as_str())
        .header("content-type", "application/json")
        .body(body.into_bytes());
    let stored = world.client.request_text(request.expect("a request")).await;
    stored.expect("without admission it is stored");
    assert!(
        world.api::<PublishRequest>().get("deep").await.is_err(),
        "it cannot be read"
    );
    world.submit_pending("good", "v2").await;
    eventually("the deep one is reported", async || {
        let path = format!("{path}/deep");
        let request = http::Request::get(path).body(Vec::new()).expect("a request");
        let text = world.client.request_text(request).await.expect("it is there");
        ensure(text.contains("\"reason\":\"Unreadable\""), Value::String(text))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_affinity_is_reported_and_valid_one_applied() {
    let world = World::with_operator(1).await;
    let on_disks = |values: &[&str]| {
        let disk = json!({"key": "disk", "operator": "In", "values": values});
        json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
            "nodeSelectorTerms": [{"matchExpressions": [disk]}]}}})
    };
    world
        .create_cluster(json!({"placement": {"affinity": on_disks(&[])}}))
        .await;
    let message = world.wait_cluster_reason("Invalid").await;
    assert_contains(&message, "affinity.nodeAffinity");
    assert_contains(&message, "values");

    let good = json!({"spec": {"placement": {"affinity": on_disks(&["fast"])}}});
    let api = world.api::<ConfmanCluster>();
    let corrected = api.merge(CLUSTER, &good).await;
    corrected.expect("it can be changed");
    eventually("the pods have it", async || {
        let set = world.api::<StatefulSet>().find(CLUSTER).await;
        let pod = set.and_then(|set| set.spec?.template.spec);
        let found = json!(pod.and_then(|pod| pod.affinity));
        ensure(found["nodeAffinity"] == on_disks(&["fast"])["nodeAffinity"], found)
    })
    .await;
}
