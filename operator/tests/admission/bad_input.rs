//! Checks that every CRD field rejects invalid values with an error that names the field. The cases are generated from
//! the CRD schemas, so new fields are covered automatically. Contradictory specs and immutable fields have their own
//! tables.

use confman_api::webhook::Network;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{DIGEST, World, expect_denial, valid_request_spec};
use kube::CustomResourceExt;
use serde_json::{Value, json};

/// A spec with one invalid value, and the field that the error must name.
struct Case {
    field: String,
    spec: Value,
}

/// Embeds a field's value in a complete spec.
type Embed<'a> = &'a dyn Fn(Value) -> Value;

/// Generates a case for every constraint of `schema`, at `field` and below.
fn collect_cases(schema: &Value, field: &str, embed: Embed<'_>, cases: &mut Vec<Case>) {
    let mut add = |field: &str, spec| {
        let field = field.to_owned();
        cases.push(Case { field, spec });
    };
    for wrong in invalid_values(schema) {
        add(field, embed(wrong));
    }
    for name in string_items(&schema["required"]) {
        let mut object = minimal_value(schema, "");
        object.as_object_mut().expect("an object").remove(name);
        add(name, embed(object));
    }
    if let Some(max_items) = schema["maxItems"].as_u64() {
        let items = (0..=max_items).map(|number| unique_item(&schema["items"], number));
        add(field, embed(items.collect()));
    }
    for (name, below) in schema["properties"].as_object().into_iter().flatten() {
        let embed_below = |value| {
            let mut object = minimal_value(schema, "");
            object[name] = value;
            embed(object)
        };
        collect_cases(below, &format!("{field}.{name}"), &embed_below, cases);
    }
    if schema["items"].is_object() {
        let embed_item = |value: Value| embed(json!([value]));
        collect_cases(&schema["items"], &format!("{field}[0]"), &embed_item, cases);
    }
    if schema["additionalProperties"].is_object() {
        let below = &schema["additionalProperties"];
        // The path of a list's item includes the key of the map.
        let key = if below["type"] == "array" { ".a" } else { "" };
        collect_cases(
            below,
            &format!("{field}{key}"),
            &|value| embed(json!({"a": value})),
            cases,
        );
    }
}

fn string_items(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Returns values that each violate one constraint of `schema`.
fn invalid_values(schema: &Value) -> Vec<Value> {
    let mut wrong = match schema["type"].as_str() {
        Some("string") => vec![json!(5)],
        Some(_) => vec![json!("text")],
        None => Vec::new(),
    };
    let number = |limit: &str| schema[limit].as_i64();
    wrong.extend(number("minimum").map(|min| json!(min - 1)));
    wrong.extend(number("maximum").map(|max| json!(max + 1)));
    let length = |limit: &str| schema[limit].as_u64().and_then(|length| usize::try_from(length).ok());
    wrong.extend(length("minLength").filter(|min| *min > 0).map(|_| json!("")));
    wrong.extend(length("maxLength").map(|max| json!("a".repeat(max + 1))));
    wrong.extend(schema["pattern"].as_str().map(|_| json!("# no such thing #")));
    wrong.extend(schema["enum"].as_array().map(|_| json!("Nonsense")));
    wrong
}

/// Returns the smallest value that `schema` allows for the field `name`.
fn minimal_value(schema: &Value, name: &str) -> Value {
    match schema["type"].as_str() {
        Some("object") => {
            let required = string_items(&schema["required"]);
            let fields = required.map(|name| (name.to_owned(), minimal_value(&schema["properties"][name], name)));
            let mut object = Value::Object(fields.collect());
            // A check needs one of two fields, and so does a watch.
            let optional = &schema["properties"];
            if optional["max"].is_object() {
                object["max"] = json!(1);
            } else if optional["checks"].is_object() && object["workloads"].is_null() {
                object["workloads"] = json!([minimal_value(&optional["workloads"]["items"], "")]);
            }
            object
        }
        Some("array") => {
            let fewest = 0..schema["minItems"].as_u64().unwrap_or(0);
            fewest.map(|_| minimal_value(&schema["items"], name)).collect()
        }
        Some("integer") => json!(schema["minimum"].as_i64().unwrap_or(1)),
        Some("boolean") => json!(false),
        Some(_) | None => match (schema["enum"].get(0), name) {
            (Some(first), _) => first.clone(),
            (None, "digest") => json!(DIGEST),
            (None, "url") => json!("https://hooks.example.org/"),
            (None, "repository") => json!("acme/config"),
            (None, "subject" | "subjects") => json!("group:dba"),
            (None, _) => json!("a"),
        },
    }
}

/// Returns a list item made unique by `number`.
fn unique_item(schema: &Value, number: u64) -> Value {
    let mut item = minimal_value(schema, "");
    if let Some(fields) = item.as_object_mut() {
        for (name, value) in fields {
            if value == "a" {
                *value = json!(format!("{name}{number}").to_lowercase());
            }
        }
    } else if schema["enum"].is_null() {
        item = json!(format!("user:a{number}"));
    }
    item
}

/// Tries every invalid value in the spec of `K`. `valid` returns the valid base spec for a given field.
async fn assert_invalid_fields_denied<K: CustomResourceExt>(world: &World, user: &str, valid: impl Fn(&str) -> Value) {
    let crd = serde_json::to_value(K::crd()).expect("a definition is JSON");
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let mut cases = Vec::new();
    for (name, below) in schema["properties"].as_object().expect("fields") {
        // Other tests cover who may write the requester stamp.
        if name == "requestedBy" {
            continue;
        }
        let embed = |value| {
            let mut spec = valid(name);
            spec[name] = value;
            spec
        };
        collect_cases(below, &format!("spec.{name}"), &embed, &mut cases);
    }
    for name in string_items(&schema["required"]) {
        let mut spec = valid(name);
        spec.as_object_mut().expect("fields").remove(name);
        let field = name.to_owned();
        cases.push(Case { field, spec });
    }
    assert!(cases.len() > 30, "the definition was understood: {} cases", cases.len());
    let plural = crd["spec"]["names"]["plural"].as_str().expect("a name");
    let mut wrong = Vec::new();
    for Case { field, spec } in cases {
        let text = json!({"metadata": {"name": "wrong"}, "spec": spec}).to_string();
        let message = match world.post(user, plural, text, "dryRun=All").await {
            Err(kube::Error::Api(status)) => status.message.clone(),
            other => format!("{other:?}"),
        };
        // The state machine states one limit for a list and its items.
        let list_limit = format!("{}: it must be", field.trim_end_matches("[0]"));
        if !(message.contains(&field) || message.contains(&list_limit)) || message.starts_with("Ok(") {
            let spec: String = spec.to_string().chars().take(400).collect();
            wrong.push(format!("{field}: {message:.400}\n  {spec}"));
        }
    }
    assert!(wrong.is_empty(), "not denied by name:\n{}", wrong.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_config_namespace_field_rejects_invalid_values() {
    let world = World::new().await;
    let valid = json!({"clusterRef": {"name": "demo"}, "path": "/teams/wrong"});
    assert_invalid_fields_denied::<ConfigNamespace>(&world, "platform", |_| valid.clone()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_publish_request_field_rejects_invalid_values() {
    let world = World::new().await;
    assert_invalid_fields_denied::<PublishRequest>(&world, "ada", |field| {
        let mut valid = valid_request_spec();
        match field {
            "value" | "json" | "binary" | "secretRef" | "draft" => {
                drop(valid.as_object_mut().expect("fields").remove("text"));
            }
            "changes" => valid = json!({"namespaceRef": {"name": "payments"}}),
            "toVersion" => {
                valid.as_object_mut().expect("fields").remove("text");
                valid["operation"] = json!("Rollback");
            }
            _ => {}
        }
        valid
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_cluster_field_rejects_invalid_values() {
    let world = World::empty().await;
    assert_invalid_fields_denied::<ConfmanCluster>(&world, "platform", |_| cluster_spec()).await;
}

fn cluster_spec() -> Value {
    json!({"replicas": 1, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform"]})
}

#[tokio::test(flavor = "multi_thread")]
async fn contradictory_specs_are_denied_with_advice() {
    let world = World::new().await;
    let hook = |url: &str, headers: Value| json!({"webhooks": [{"name": "deploy", "url": url, "secretRef": {"name": "hook"}, "headers": headers}]});
    let schema = |name: &str, value: Value| json!({"schema": {name: value, "inline": "{}"}});
    let config_map_ref = json!({"name": "schemas", "key": "schema.json", "digest": DIGEST});

    let clusters = [
        (json!({"replicas": 2}), "an even number tolerates no more failures"),
        (
            json!({"metadata": {"labels": {"app.kubernetes.io/name": "mine"}}}),
            "are the operator's own",
        ),
    ];
    let namespaces = [
        (
            json!({"clusterRef": {"name": "nowhere"}}),
            "there is no ConfmanCluster nowhere",
        ),
        (
            schema("configMapRef", config_map_ref),
            "exactly one of inline, ref and configMapRef",
        ),
        (
            schema("ref", json!({"path": "/a", "revision": 1})),
            "exactly one of inline, ref and configMapRef",
        ),
        (
            hook("https://10.0.0.1/", json!({})),
            "spec.webhooks[0].url: 10.0.0.1 is not a public address",
        ),
        (
            hook("https://[::1]/", json!({})),
            "spec.webhooks[0].url: ::1 is not a public address",
        ),
        (hook("https://169.254.169.254/", json!({})), "is not a public address"),
        (
            hook("https://localhost/", json!({})),
            "localhost is not a public address",
        ),
        (
            hook("https://example.org/", json!({"Connection": "close"})),
            "spec.webhooks[0].headers: the header \"Connection\" is refused: it belongs to the connection",
        ),
        (
            hook("https://example.org/", json!({"Webhook-Signature": "v1,a"})),
            "only Confman writes headers that begin with webhook-",
        ),
        (
            hook("https://example.org/", json!({"Authorization": "Bearer hunter2"})),
            "write {secret} in its place",
        ),
    ];
    let requests = [
        (json!({"toVersion": 1}), "goes back to no version"),
        (json!({"operation": "Delete"}), "publishes no value of yours"),
        (
            json!({"operation": "Rollback", "text": null}),
            "needs the version to go back to",
        ),
    ];
    for (plural, valid, cases) in [
        ("confmanclusters", cluster_spec(), &clusters[..]),
        ("confignamespaces", World::payments_spec(), &namespaces[..]),
        ("publishrequests", valid_request_spec(), &requests[..]),
    ] {
        for (overrides, expected) in cases {
            let spec = with_overrides(valid.clone(), overrides.clone());
            let message = expect_denial(world.create("platform", plural, "wrong", spec.clone()).await);
            assert!(message.contains(expected), "{spec}: {message}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_to_immutable_fields_are_denied_with_advice() {
    let world = World::new().await;
    let clusters = world.api::<ConfmanCluster>("platform").await;
    let until_bootstrap = json!({"storage": {"size": "5Gi", "storageClassName": "fats"},
        "defaults": {"workflow": {"requireApproval": true, "minApprovers": 2}},
        "restoreFrom": {"source": {"url": "s3://backups/typo"}}});
    let corrected = json!({"storage": {"size": "3Gi", "storageClassName": "fast"}, "defaults": null,
        "restoreFrom": {"source": {"url": "s3://backups/confman"}}});
    for change in [until_bootstrap, corrected] {
        let changed = clusters.merge("demo", &json!({"spec": change})).await;
        changed.expect("there is no cluster yet");
    }

    let bootstrapped = json!({"status": {"clusterId": "demo-1"}});
    let operator = world.operator_api::<ConfmanCluster>().await;
    let result = operator.merge_status("demo", &bootstrapped).await;
    result.expect("the operator may");
    for (change, expected) in [
        (json!({"replicas": 4}), "an even number tolerates no more failures"),
        (json!({"storage": {"size": "1Gi"}}), "volumes cannot shrink"),
        (
            json!({"storage": {"size": "20Gi", "storageClassName": "faster"}}),
            "back the cluster up",
        ),
        (
            json!({"storage": {"storageClassName": null}}),
            "storage.storageClassName",
        ),
        (json!({"restoreFrom": null}), "spec.restoreFrom is immutable"),
        (
            json!({"defaults": {"workflow": {"minApprovers": 2}}}),
            "spec.defaults is immutable",
        ),
        (
            json!({"raft": {"heartbeatMilliseconds": 300}}),
            "raft.electionTimeoutMilliseconds (default 400)",
        ),
        (
            json!({"placement": {"affinity": {"podAntiAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {}}]}}}}),
            "topologyKey",
        ),
    ] {
        let message = expect_denial(clusters.merge("demo", &json!({"spec": change})).await);
        assert!(message.contains(expected), "{change}: {message}");
    }
    let namespaces = world.api::<ConfigNamespace>("platform").await;
    for (change, expected) in [
        (json!({"path": "/teams/other"}), "path is immutable"),
        (json!({"clusterRef": {"name": "other"}}), "clusterRef"),
        (
            json!({"workflow": {"approvers": [{"keys": ["db.*"], "subjects": ["user:bob"], "count": 2}]}}),
            "spec.workflow.approvers[0].count: it must be at most the number of users",
        ),
    ] {
        let message = expect_denial(namespaces.merge("payments", &json!({"spec": change})).await);
        assert!(message.contains(expected), "{change}: {message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_allowlist_validation_matches_node_parser() {
    let world = World::empty().await;
    for text in [
        "10.96.0.10/32",
        "10.96.0.0/12",
        "0.0.0.0/0",
        "fd00::/8",
        "FD00:0::/8",
        "2001:db8::a00:1/128",
        "10.96.0.10",
        "10.96.0.10/12",
        "010.0.0.0/8",
        "10.0.0.0/08",
        "10.0.0.0/+8",
        "10.0.0.0/33",
        "10.0.0.0/8,fd00::/8",
        " 10.0.0.0/8",
        "fd00::1/8",
        "fe80::%eth0/10",
        "::ffff:10.0.0.0/104",
        "receiver.shop.svc",
    ] {
        let spec = with_overrides(cluster_spec(), json!({"webhooks": {"allow": [text]}}));
        let object = json!({"metadata": {"name": "wrong"}, "spec": spec}).to_string();
        let created = world.post("platform", "confmanclusters", object, "dryRun=All").await;
        if text.parse::<Network>().is_ok() {
            assert!(created.is_ok(), "{text:?} is a network: {created:?}");
        } else {
            let message = expect_denial(created);
            assert!(
                message.contains("spec.webhooks.allow") && message.contains("networks such as 10.96.0.0/12"),
                "{text:?}: {message}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_network_settings_are_denied() {
    let world = World::empty().await;
    let post = async |network: Value| {
        let object = json!({"metadata": {"name": "proxied"}, "spec": with_overrides(cluster_spec(), json!({"network": network}))});
        world
            .post("platform", "confmanclusters", object.to_string(), "dryRun=All")
            .await
    };
    let proxy = json!({"url": "http://[fd00::1]:3128", "noProxy": [".corp.example", "fd00::/8"],
        "webhookHosts": ["hooks.example", "*.flows.example"]});
    let created = post(json!({"trustedProxies": ["10.0.8.0/24"], "egressProxy": proxy})).await;
    assert!(created.is_ok(), "{created:?}");
    let message = expect_denial(post(json!({"trustedProxies": ["10.0.8.1/24"]})).await);
    assert!(message.contains("spec.network.trustedProxies"), "{message}");
    for (field, value) in [
        ("url", json!("http://ada:secret@proxy:3128")),
        ("url", json!("http://proxy:99999")),
        ("url", json!("socks5://proxy")),
        ("noProxy", json!(["a.example,b.example"])),
        ("webhookHosts", json!(["*"])),
        ("webhookHosts", json!(["10.0.0.1"])),
    ] {
        let message =
            expect_denial(post(json!({"egressProxy": with_overrides(proxy.clone(), json!({field: value}))})).await);
        assert!(
            message.contains(&format!("spec.network.egressProxy.{field}")),
            "{message}"
        );
    }
}

/// Returns `spec` with the fields of `overrides` replaced; null removes a field.
fn with_overrides(mut spec: Value, overrides: Value) -> Value {
    let fields = spec.as_object_mut().expect("fields");
    if let Value::Object(overrides) = overrides {
        fields.extend(overrides);
    }
    fields.retain(|_, value| !value.is_null());
    spec
}
