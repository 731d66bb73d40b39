//! Creating a `PublishRequest`: admission records the requester, and denies invalid input with the field and its limit.

use confman_api::publish_request::spec_digest;
use confman_crds::PublishRequest;
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::world::{World, assert_denied, expect_denial, valid_request_spec};
use confman_translate as translate;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn requester_is_stamped_and_signed() {
    let world = World::new().await;
    let created = world.submit("ada", "first").await;
    let by = created.spec.requested_by.as_ref().expect("it is stamped");
    assert_eq!(by.username, "ada");
    let stamp = translate::requester_stamp(by, &world.namespace, "first").expect("a stamp");
    world.must_sign("publishrequests", "first", &stamp).await;
    let expected = spec_digest(&translate::request_spec(&created.spec).expect("a valid spec"));
    assert_eq!(stamp.statement.spec_digest, expected);
    let status = created.status.expect("the CRD defaults the status");
    assert!(status.reviews.is_empty() && status.digest.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_requester_or_stamp_is_denied() {
    let world = World::new().await;
    let mut forged = valid_request_spec();
    forged["requestedBy"] = json!({"username": "bob"});
    let result = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_denied(result, "spec.requestedBy: it names bob, but you are ada");
    forged["requestedBy"] = json!({"username": "ada", "signature": "AAAA"});
    let result = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_denied(result, "stamps are written by admission only");
    forged["requestedBy"] = json!({"username": "ada"});
    let created = world.create("ada", "publishrequests", "named", forged).await;
    let created = created.expect("her own name is stamped");
    assert_ne!(created["spec"]["requestedBy"]["signature"], "");
    let result = world
        .create("mallory", "publishrequests", "no-right", valid_request_spec())
        .await;
    assert_denied(result, "mallory");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_request_is_not_signed() {
    let world = World::new().await;
    let text = json!({"metadata": {"name": "dry"}, "spec": valid_request_spec()}).to_string();
    let result = world.post("ada", "publishrequests", text, "dryRun=All").await;
    let shown = result.expect("it is shown");
    let shown: PublishRequest = serde_json::from_value(shown).expect("a request");
    let by = shown.spec.requested_by.expect("the requester is shown");
    let stamp = translate::requester_stamp(&by, &world.namespace, "dry").expect("the shape of a stamp");
    let result = world.sign("publishrequests", "dry", &stamp).await;
    result.expect_err("a dry run is not signed");
    assert!(world.api::<PublishRequest>("admin").await.find("dry").await.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_allows_missing_referenced_objects() {
    let world = World::empty().await;
    let namespace = json!({"metadata": {"name": "new"}, "spec": World::payments_spec()}).to_string();
    let mut new_spec = valid_request_spec();
    new_spec["namespaceRef"]["name"] = json!("new");
    let request = json!({"metadata": {"name": "first"}, "spec": new_spec}).to_string();
    for (user, plural, text) in [
        ("platform", "confignamespaces", namespace),
        ("ada", "publishrequests", request),
    ] {
        let tried = world.post(user, plural, text.clone(), "dryRun=All").await;
        tried.expect("what it names may come with it");
        assert_denied(world.post(user, plural, text, "").await, "create it first");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_may_precede_its_config_namespace_unless_the_cluster_is_ambiguous() {
    let world = World::new().await;
    let early = |kind: &str, name: &str, mut spec: serde_json::Value| {
        spec["namespaceRef"] = json!({"name": "later"});
        json!({"apiVersion": "confman.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}).to_string()
    };
    for (kind, plural, spec) in [
        ("PublishRequest", "publishrequests", valid_request_spec()),
        ("ConfigSet", "configsets", json!({"values": {"a": 1}})),
    ] {
        let warnings = world
            .create_with_warnings(
                "ada",
                &format!("{plural}?fieldManager=kubectl"),
                early(kind, "early", spec),
            )
            .await;
        assert!(warnings.contains("no ConfigNamespace later yet"), "{warnings}");
    }
    let second = json!({"rootAdmins": ["user:ada", "user:bob"]});
    let created = world.create("admin", "confmanclusters", "second", second).await;
    created.expect("a second cluster");
    let mut spec = valid_request_spec();
    spec["namespaceRef"]["name"] = json!("later");
    let text = json!({"metadata": {"name": "ambiguous"}, "spec": spec}).to_string();
    let ambiguous = world.post("ada", "publishrequests", text, "fieldManager=kubectl").await;
    assert_denied(ambiguous, "create it first");
}

#[tokio::test(flavor = "multi_thread")]
async fn deeply_nested_value_is_denied_and_listing_works() {
    let world = World::new().await;
    let object = |name: &str, open: &str, close: &str, levels: usize| {
        format!(
            r#"{{"metadata":{{"name":"{name}"}},"spec":{{"namespaceRef":{{"name":"payments"}},"key":"k","operation":"Put","value":{}1{}}}}}"#,
            open.repeat(levels),
            close.repeat(levels)
        )
    };
    for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
        let deep = object("deep", open, close, 200);
        let result = world.post("ada", "publishrequests", deep, "").await;
        assert_denied(result, "spec.value: it is nested 200 levels deep, the limit is 32");
        let deepest = object("deepest", open, close, 10_000);
        expect_denial(world.post("ada", "publishrequests", deepest, "").await);
        let allowed = object(if open == "[" { "lists" } else { "maps" }, open, close, 32);
        let result = world.post("ada", "publishrequests", allowed, "").await;
        result.expect("32 levels are allowed");
    }
    let mut text = valid_request_spec();
    text.as_object_mut().expect("fields").remove("text");
    text["json"] = json!("[".repeat(10_000));
    let result = world.create("ada", "publishrequests", "deep-text", text).await;
    assert_denied(result, "spec.json: it is nested 10000 levels deep");
    let api = world.api::<PublishRequest>("admin").await;
    let listed = api.list(&ListParams::default()).await;
    assert_eq!(listed.expect("the kind can be listed").items.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_value_is_denied_with_limit() {
    let world = World::new().await;
    let spec_with = |form: &str, value: Value| {
        let mut spec = valid_request_spec();
        spec.as_object_mut().expect("fields").remove("text");
        spec[form] = value;
        spec
    };
    let large = "x".repeat(1_048_577);
    for (form, value) in [
        ("text", json!(large)),
        ("value", json!(large)),
        ("json", json!(format!("\"{large}\""))),
    ] {
        let spec = spec_with(form, value);
        let message = expect_denial(world.create("ada", "publishrequests", "large", spec).await);
        assert!(
            message.contains(&format!("spec.{form}: ")) && message.contains("1048576"),
            "{message}"
        );
    }
    let largest = spec_with("text", json!("x".repeat(1_048_576)));
    let result = world.create("ada", "publishrequests", "most", largest).await;
    result.expect("the most that is allowed");
}

#[tokio::test(flavor = "multi_thread")]
async fn possibly_rounded_number_produces_warning() {
    let world = World::new().await;
    let warned = async |name: &str, form: &str, value: &str| {
        let body = format!(
            r#"{{"apiVersion":"confman.io/v1alpha1","kind":"PublishRequest","metadata":{{"name":"{name}"}},
            "spec":{{"namespaceRef":{{"name":"payments"}},"key":"k","operation":"Put","{form}":{value}}}}}"#
        );
        world.create_with_warnings("ada", "publishrequests", body).await
    };
    let warning = warned("rounded", "value", r#"{"id": 18446744073709551617}"#).await;
    assert_contains(&warning, "spec.value: it has a number over 9007199254740992");
    assert_eq!(warned("exact", "value", r#"{"id": 9007199254740992}"#).await, "");
    assert_eq!(warned("text", "json", r#""18014398509481984""#).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_request_error_names_field() {
    let world = World::new().await;
    let cases = [
        (json!({"key": " key"}), "spec.key"),
        (
            json!({"value": 1}),
            "exactly one of value, json, text, binary, secretRef and draft",
        ),
        (
            json!({"text": null}),
            "one of value, json, text, binary, secretRef and draft",
        ),
        (json!({"text": null, "json": "1e400"}), "spec.json"),
        (json!({"text": null, "json": "{\"a\":1,\"a\":2}"}), "spec.json"),
        (json!({"text": null, "json": "\"\\ud800\""}), "spec.json"),
        (json!({"text": null, "binary": "no base64!"}), "spec.binary"),
        (
            json!({"text": null, "secretRef": "open-sesame"}),
            "spec.secretRef: a secret reference begins with vault://",
        ),
        (
            json!({"text": 5}),
            "spec.text: invalid type: integer `5`, expected a string",
        ),
        (json!({"operation": "Erase"}), "spec.operation"),
        (json!({"expectedVersion": -1}), "spec.expectedVersion"),
        (
            json!({"reason": "x".repeat(2049)}),
            "spec.reason: it has 2049 bytes, the limit is 2048",
        ),
        (
            json!({"namespaceRef": {"name": "nowhere"}}),
            "spec.namespaceRef.name: there is no ConfigNamespace nowhere",
        ),
    ];
    for (change, named) in cases {
        let mut wrong = valid_request_spec();
        for (field, value) in change.as_object().expect("fields") {
            wrong[field] = value.clone();
        }
        let message = expect_denial(world.create("ada", "publishrequests", "wrong", wrong).await);
        assert!(message.contains(named), "{change}: {message}");
    }
    let generated = json!({"metadata": {"generateName": "some-"}, "spec": valid_request_spec()}).to_string();
    let result = world.post("ada", "publishrequests", generated, "").await;
    assert_denied(result, "metadata.generateName");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_spec_is_immutable_but_can_be_reapplied() {
    let world = World::new().await;
    let created = world.submit("ada", "kept").await;
    let api = world.api::<PublishRequest>("ada").await;
    let edit = json!({"spec": {"text": "evil"}});
    assert_denied(api.merge("kept", &edit).await, "spec is immutable");
    let steal = json!({"spec": {"requestedBy": {"username": "cleo"}}});
    expect_denial(api.merge("kept", &steal).await);
    let again = Patch::Apply(json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest",
        "metadata": {"name": "kept"}, "spec": valid_request_spec()}));
    let api = world.api::<PublishRequest>("cleo").await;
    let applied = api.patch("kept", &PatchParams::apply("gitops").force(), &again).await;
    assert_eq!(applied.expect("the manifest has not changed").spec, created.spec);
}

#[tokio::test(flavor = "multi_thread")]
async fn value_that_leaves_no_room_for_the_status_is_refused() {
    let world = World::new().await;
    // Kubernetes escapes the angle brackets, and could just store this.
    let markup = format!("{}{}", "<a>".repeat(52_000), "x".repeat(885_900));
    let reference = json!({"name": "payments"});
    let request = json!({"namespaceRef": reference, "key": "routes", "text": markup});
    let set = json!({"namespaceRef": reference, "values": {"routes": markup}});
    for (plural, spec) in [("publishrequests", request), ("configsets", set)] {
        assert_denied(world.create("ada", plural, "routes", spec).await.map(drop), "--draft");
    }
    let plain = json!({"namespaceRef": reference, "key": "routes", "text": "x".repeat(1 << 20)});
    let created = world.create("ada", "publishrequests", "plain", plain).await;
    created.expect("a value of the documented size fits");
}
