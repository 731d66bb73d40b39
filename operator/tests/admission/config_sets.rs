//! The operator creates the requests of a `ConfigSet`, and can choose neither their content nor their author.

use confman_crds::{ConfigSet, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{DIGEST, World, assert_denied};
use confman_translate::{self as translate, config_set};
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::{Value, json};

fn config_set_spec() -> Value {
    json!({"namespaceRef": {"name": "payments"}, "values": {"host": "db-1", "port": 5432}})
}

#[tokio::test(flavor = "multi_thread")]
async fn only_complete_last_edit_is_admitted_and_signed() {
    let world = World::new().await;
    let created = world.create("ada", "configsets", "app", config_set_spec()).await;
    let first: ConfigSet = serde_json::from_value(created.expect("ada edits")).expect("a ConfigSet");
    let request = config_set::build_request(&first).expect("it is stamped");
    let (name, operator) = (request.name_any(), world.operator_api::<PublishRequest>().await);
    let post = PostParams::default();

    let (mut part, mut unowned) = (request.clone(), request.clone());
    part.spec.changes.pop();
    assert_denied(operator.create(&post, &part).await, "not the request for the last edit");
    unowned.spec.config_set_ref = None;
    assert_denied(operator.create(&post, &unowned).await, "it names ada");
    let as_dan = world.api::<PublishRequest>("dan").await;
    assert_denied(as_dan.create(&post, &request).await, "only the operator");
    operator.must_create(&request).await;
    let by = request.spec.requested_by.as_ref().expect("a requester");
    let stamp = translate::requester_stamp(by, &world.namespace, &name).expect("a stamp");
    let signed = world.sign("publishrequests", &name, &stamp).await;
    assert_eq!(signed.expect("it is signed").statement.user.username, "ada");

    // A forged or missing edit is replaced by the stored one.
    let sets = world.api::<ConfigSet>("dan").await;
    for edit in [Value::Null, json!({"requestedBy": {"username": "bob"}})] {
        let same = sets.merge("app", &json!({"spec": {"edit": edit}})).await;
        assert_eq!(same.expect("nothing changes").spec.edit, first.spec.edit);
    }
    let second = sets.merge("app", &json!({"spec": {"values": {"port": 1}}})).await;
    let edit = second.expect("dan edits").spec.edit.expect("it is stamped");
    assert_eq!(
        (edit.requested_by.username.as_str(), edit.contributors),
        ("dan", vec!["ada".to_owned()])
    );

    let stale = world.sign("publishrequests", &name, &stamp).await;
    assert!(stale.is_err_and(|why| why.contains("last edit")));
    world
        .set_status(&name, json!({"state": "PendingReview", "digest": DIGEST}))
        .await;
    assert_denied(world.add_review("bob", &name, json!({})).await, "last edit");
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_renews_an_edit_and_changes_nothing_else() {
    let world = World::new().await;
    let mut keeping = config_set_spec();
    keeping["prune"] = json!(false);
    for (name, spec) in [("app", config_set_spec()), ("keeping", keeping)] {
        world.create("ada", "configsets", name, spec).await.expect("ada edits");
    }
    let operator = world.operator_api::<ConfigSet>().await;
    let first = operator.must_get("app").await.spec.edit.expect("it is stamped");
    let renewal = json!({"spec": {"edit": {"renewals": 1, "deletes": ["debug"]}}});

    let as_dan = world.api::<ConfigSet>("dan").await;
    assert_denied(as_dan.merge("app", &renewal).await, "only the operator renews");
    assert_denied(operator.merge("keeping", &renewal).await, "nothing but spec.edit");
    for patch in [
        json!({"spec": {"values": {"port": 1}}}),
        json!({"spec": {"prune": false}}),
        json!({"metadata": {"annotations": {"confman.io/resubmit": "1"}}}),
        json!({"metadata": {"finalizers": ["example.com/keep"]}}),
    ] {
        assert_denied(operator.merge("app", &patch).await, "nothing but spec.edit");
    }

    let renewed = operator.merge("app", &renewal).await.expect("the operator renews");
    let request = config_set::build_request(&renewed).expect("it is stamped");
    assert_eq!(request.spec.keys().collect::<Vec<_>>(), ["host", "port", "debug"]);
    let by = request.spec.requested_by.expect("a requester");
    assert_eq!((by.username.as_str(), &by.time), ("ada", &first.requested_by.time));
    assert_ne!(by.nonce, first.requested_by.nonce);
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_that_admission_has_not_stamped_is_not_renewed() {
    let world = World::new().await;
    let spec = config_set_spec();
    world.create("ada", "configsets", "app", spec).await.expect("ada edits");
    world.bypass_webhook().await;
    let forged = json!({"spec": {"edit": {"requestedBy": {"time": "2020-01-01T00:00:00.000Z"}}}});
    let operator = world.operator_api::<ConfigSet>().await;
    operator.merge("app", &forged).await.expect("no webhook checks it");

    world.enable_webhook().await;
    let renewal = json!({"spec": {"edit": {"renewals": 1}}});
    let (dry_run, patch) = (PatchParams::default().dry_run(), Patch::Merge(&renewal));
    eventually("admission refuses", async || {
        match operator.patch("app", &dry_run, &patch).await {
            Err(error) if error.to_string().contains("not written by admission") => Ok(()),
            other => Err(other.map(drop)),
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_edit_author_is_denied_without_webhook() {
    let world = World::without_webhook().await;
    let mut forged = config_set_spec();
    forged["edit"] = json!({"requestedBy": {"username": "bob"}});
    let result = world.create("ada", "configsets", "app", forged).await;
    assert_denied(result, "spec.edit must name you");
}

#[tokio::test(flavor = "multi_thread")]
async fn config_set_rejects_lossy_values_and_namespace_change() {
    let world = World::new().await;
    let mut lossy = config_set_spec();
    lossy["values"] = json!({"id": 18_014_398_509_481_985_u64, "list": [null]});
    let result = world.create("ada", "configsets", "app", lossy).await;
    assert_denied(result, "use spec.jsonValues; spec.values.list: it has a null");
    let result = world.create("ada", "configsets", "app", config_set_spec()).await;
    result.expect("it is valid");
    let moved = json!({"spec": {"namespaceRef": {"name": "orders"}}});
    let result = world.api::<ConfigSet>("ada").await.merge("app", &moved).await;
    assert_denied(result, "namespaceRef is immutable");
}
