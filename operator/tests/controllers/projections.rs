//! Projections: `ConfigMap`s follow the published values, and manual edits are reverted.
//!
//! Every wait ends well before the operator's resync of five minutes, so only its change stream can satisfy one.

use confman_api::internal::Decision;
use confman_crds::ConfigNamespace;
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use crate::world::{World, request_for, request_spec};

pub(crate) async fn wait_data(world: &World, name: &str, file: &str, text: &str) -> ConfigMap {
    eventually(&format!("{name} holds {text}"), async || {
        let map = world.api::<ConfigMap>().find(name).await;
        let data = map.clone().and_then(|map| map.data).unwrap_or_default();
        let is_there = data.get(file).is_some_and(|found| found.contains(text));
        map.filter(|_| is_there).ok_or(data)
    })
    .await
}

async fn wait_projected(world: &World, reason: &str) -> String {
    world.wait_namespace_reason("payments", "Projected", reason).await
}

#[tokio::test(flavor = "multi_thread")]
async fn config_map_follows_published_values_and_reverts_edits() {
    let world = World::bootstrapped(1, json!({})).await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "keys"},
        {"configMapName": "whole", "format": "json", "effective": true}]});
    world.create_payments(projections).await;
    wait_projected(&world, "Projected").await;
    world.publish("first", "v1").await;
    let files = wait_data(&world, "files", "api-version", "v1").await;
    wait_data(&world, "whole", "config.json", r#""api-version": "v1""#).await;
    let revision: u64 = files.annotations()["confman.io/revision"].parse().expect("a log index");
    assert!(revision > 0 && files.annotations()["confman.io/digest"].starts_with("sha256:"));

    // A manual edit, even one that only adds a key, is reverted and reported.
    let maps = world.api::<ConfigMap>();
    let edit = json!({"data": {"api-version": "evil", "more": "x"}});
    let edited = maps.merge("files", &edit).await;
    edited.expect("anybody with the right may");
    let restored = wait_data(&world, "files", "api-version", "v1").await;
    assert_eq!(restored.data.unwrap_or_default().len(), 1);
    maps.must_delete("files").await;
    wait_data(&world, "files", "api-version", "v1").await;
    eventually("an Event reports the edit", async || {
        let events = world.events().await.into_iter();
        let reasons: Vec<_> = events.filter_map(|event| event.reason).collect();
        ensure(reasons.iter().any(|reason| reason == "EditUndone"), reasons)
    })
    .await;

    // A projection that is removed from the spec is deleted.
    let fewer = json!({"spec": {"projections": [{"configMapName": "files", "format": "keys"}]}});
    let namespaces = world.api::<ConfigNamespace>();
    let patched = namespaces.merge("payments", &fewer).await;
    patched.expect("it can be changed");
    maps.wait_gone("whole").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn config_map_keeps_updating_while_namespace_edit_is_rejected() {
    let world = World::bootstrapped(1, json!({})).await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "keys"}]});
    world.create_payments(projections).await;
    wait_projected(&world, "Projected").await;
    let rejected_edit = json!({"owner": "mallory", "projections": [{"configMapName": "other", "format": "json"}]});
    world.change_namespace("payments", "mallory", rejected_edit).await;
    world.wait_namespace("payments", "Stalled").await;
    world.publish("first", "v1").await;
    wait_data(&world, "files", "api-version", "v1").await;
    let other = world.api::<ConfigMap>().get_opt("other").await;
    assert_eq!(other.expect("it can be read"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn unrenderable_key_warns_without_blocking_others() {
    let lenient = json!({"defaults": {"workflow": {"warnings": "warn"}}});
    let world = World::bootstrapped(1, lenient).await;
    let projections = json!({"projections": [{"configMapName": "shell", "format": "dotenv"},
        {"configMapName": "docker", "format": "dotenv", "dialect": "docker", "fileName": ".env"},
        {"configMapName": "java", "format": "properties", "fileName": "application.properties"}]});
    world.create_payments(projections).await;
    wait_projected(&world, "Projected").await;
    world.submit("uid", "ada", request_for("UID")).await;
    world.wait_state("uid", "PendingReview").await;
    world.decide("uid", "bob", Decision::Approve).await;
    world.wait_state("uid", "Published").await;
    let warnings = world.request("uid").await.status.expect("a status").warnings;
    let is_reported = matches!(&warnings[..], [only] if only.message.contains("the dotenv projection of /"));
    assert!(is_reported, "{warnings:?}");
    world.publish("later", "v 1").await;
    wait_data(&world, "shell", "config.env", "api_version='v 1'\n").await;
    wait_data(&world, "docker", ".env", "UID=v1\napi_version=v 1\n").await;
    wait_data(&world, "java", "application.properties", "api-version=v 1\n").await;
    let message = wait_projected(&world, "NotRenderable").await;
    assert_contains(&message, "ConfigMap shell is up to date, but lacks UID");

    let deny = json!({"workflow": {"warnings": "deny"}});
    world.change_namespace("payments", "platform", deny).await;
    let is_observed =
        |it: &ConfigNamespace| it.status.as_ref().and_then(|it| it.observed_generation) == it.metadata.generation;
    world.api().wait_until("payments", "declared", is_observed).await;
    world.submit("ifs", "ada", request_for("IFS")).await;
    let message = world.wait_reason("ifs", "WarningsDenied").await;
    let warnings = world.request("ifs").await.status.expect("a status").warnings;
    assert!(message.contains("IFS") && warnings.len() == 1, "{message} {warnings:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_config_map_is_never_adopted() {
    let world = World::bootstrapped(1, json!({})).await;
    let own = json!({"metadata": {"name": "files"}, "data": {"mine": "1"}});
    let own: ConfigMap = serde_json::from_value(own).expect("a ConfigMap");
    let maps = world.api::<ConfigMap>();
    maps.must_create(&own).await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "keys"}]});
    world.create_payments(projections).await;
    let message = wait_projected(&world, "NameTaken").await;
    assert_contains(&message, "ConfigMap files");
    world.wait_namespace("payments", "Stalled").await;
    let left = maps.must_get("files").await;
    assert_eq!((left.data, left.metadata.annotations), (own.data, None));
    maps.must_delete("files").await;
    wait_projected(&world, "Projected").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removing_projections_keeps_used_and_adopted_config_maps() {
    let world = World::bootstrapped(1, json!({})).await;
    let maps = world.api::<ConfigMap>();
    let consent = json!({"confman.io/adopt": "payments"});
    maps.must_create(json!({"metadata": {"name": "adopted", "annotations": consent}, "data": {"api-version": "v1"}}))
        .await;
    let pod = json!({"restartPolicy": "Never", "containers": [{"name": "a", "image": "a", "envFrom": [{"configMapRef": {"name": "nightly"}}]}]});
    let spec = json!({"schedule": "@daily", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": pod}}}});
    world
        .api::<CronJob>()
        .must_create(json!({"metadata": {"name": "report"}, "spec": spec}))
        .await;
    let projections = ["adopted", "nightly", "unused"].map(|name| json!({"configMapName": name, "format": "keys"}));
    world.create_payments(json!({"projections": projections})).await;
    wait_projected(&world, "AdoptionPending").await;
    world.publish("first", "v1").await;
    wait_projected(&world, "Projected").await;
    world.publish("second", "v2").await;
    wait_data(&world, "nightly", "api-version", "v2").await;

    // No admission runs here, so the operator repairs the edit and reports it.
    let edited = maps.merge("adopted", &json!({"data": {"api-version": "v3"}})).await;
    edited.expect("a deploy passes");
    let message = world.wait_namespace_reason("payments", "Drifted", "EditIgnored").await;
    assert_contains(&message, "import payments --from-configmap adopted");

    world
        .change_namespace("payments", "platform", json!({"projections": []}))
        .await;
    maps.wait_gone("unused").await;
    maps.wait_gone("adopted-adoption").await;
    wait_data(&world, "nightly", "api-version", "v2").await;
    let released = wait_data(&world, "adopted", "api-version", "v2").await;
    assert!(
        released.annotations().keys().eq(["confman.io/adopt"]) && released.labels().is_empty(),
        "{released:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_projection_is_reported_not_truncated() {
    let world = World::bootstrapped(1, json!({})).await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "keys"}]});
    world.create_payments(projections).await;
    world.publish("first", "v1").await;
    wait_data(&world, "files", "api-version", "v1").await;
    let large = "x".repeat(120_000);
    for number in 0..9 {
        let mut spec = request_spec(&large);
        spec.key = format!("large-{number}");
        let name = spec.key.clone();
        world.submit(&name, "ada", spec).await;
        world.wait_state(&name, "PendingReview").await;
        world.decide(&name, "bob", Decision::Approve).await;
    }
    let message = wait_projected(&world, "TooLarge").await;
    assert_contains(&message, "1048576 bytes");
    let left = world.api::<ConfigMap>().must_get("files").await;
    let data = left.data.unwrap_or_default();
    assert!(
        data.values().all(|text| text == "v1" || text.len() == large.len()),
        "whole values only"
    );
    assert!(data.len() < 10, "not all of them fit");
}

#[tokio::test(flavor = "multi_thread")]
async fn http_changes_appear_promptly_in_kubernetes() {
    let both = json!({"defaults": {"workflow": {"channels": ["kubernetes", "http"]}}});
    let world = World::bootstrapped(1, both).await;
    let roles = json!({"roles": {"editor": ["key:reader", "user:ada"], "publisher": ["user:bob"]}});
    world.declare_payments(roles).await;
    world.submit_pending("by-object", "v1").await;

    // A request without an object appears as a count in the status, and its requester in an Event.
    let http = world.reader(1);
    let submit = async |key: String| {
        let body = json!({"namespace": "/teams/payments", "key": key, "value": "blue"});
        let body = serde_json::from_value(body).expect("a request");
        http.open_request(&body).await.expect("an editor may ask");
    };
    // The operator starts watching shortly after the namespace is declared. Earlier requests are counted, but get no
    // Event.
    let (mut polls, mut open) = (0, 1);
    eventually("the actor is named", async || {
        if polls % 40 == 0 {
            submit(format!("colour-{open}")).await;
            open += 1;
        }
        polls += 1;
        let events = world.events().await.into_iter();
        let notes: Vec<_> = events.filter_map(|event| event.note).collect();
        let found = notes
            .iter()
            .any(|note| note.starts_with("key:reader asked for a change of colour"));
        if found { Ok(()) } else { Err(notes) }
    })
    .await;
    submit("size".to_owned()).await;
    eventually("every request is counted", async || {
        let object = world.api::<ConfigNamespace>().must_get("payments").await;
        let status = object.status.unwrap_or_default();
        ensure(status.pending_requests == Some(open + 1), status)
    })
    .await;

    // A review that bypassed the object still appears in its status.
    let object = world.request("by-object").await;
    let client = world.operator_client().await;
    let relayed = world.stamper.approval_command(&object, "bob");
    client.review(&relayed).await.expect("bob may approve");
    world.wait_state("by-object", "Published").await;
}
