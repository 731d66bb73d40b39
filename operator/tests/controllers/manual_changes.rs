//! Pauses and hand edits of a `ConfigMap` reach the audit log, once each.

use confman_api::client::{AuditOrder, AuditQuery};
use confman_api::listing::Paging;
use confman_crds::{ConfigNamespace, ManualChanges};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use crate::projections::wait_data;
use crate::reader::payments_key;
use crate::world::World;

async fn patch(world: &World, patch: Value) {
    let patched = world.api::<ConfigMap>().merge("files", &patch).await;
    patched.expect("it can be edited");
}

async fn wait_record(world: &World, what: &str, holds: impl Fn(Option<&ManualChanges>) -> bool) {
    eventually(what, async || {
        let object = world.api::<ConfigNamespace>().must_get("payments").await;
        let record = object.status.and_then(|status| status.manual_changes);
        ensure(holds(record.as_ref()), record)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pause_and_edits_are_audited_once_despite_restart_and_outage() {
    let mut world = World::bootstrapped(1, json!({})).await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "keys"}]});
    world.create_payments(projections).await;
    world.wait_namespace_reason("payments", "Projected", "Projected").await;
    world.publish("first", "v1").await;
    wait_data(&world, "files", "api-version", "v1").await;

    patch(
        &world,
        json!({"metadata": {"annotations": {"confman.io/paused": "true"}}}),
    )
    .await;
    wait_record(&world, "the pause is audited", |it| {
        it.is_some_and(|it| it.unaudited.is_empty())
    })
    .await;

    world.nodes.stop(0);
    patch(&world, json!({"data": {"api-version": "hunter2"}})).await;
    wait_record(&world, "the edit is queued", |it| {
        it.is_some_and(|it| it.unaudited.len() == 1)
    })
    .await;
    world.restart_operator().await;
    patch(
        &world,
        json!({"metadata": {"annotations": {"confman.io/paused": null}}}),
    )
    .await;
    world.nodes.start(0, &world.cluster_id().await);
    wait_data(&world, "files", "api-version", "v1").await;
    wait_record(&world, "the queue is sent", |it| it.is_none()).await;

    // Without a pause, an edit is audited before it is reverted.
    patch(&world, json!({"data": {"api-version": null, "more": "hunter2"}})).await;
    wait_data(&world, "files", "api-version", "v1").await;
    wait_record(&world, "nothing is left", |it| it.is_none()).await;

    let query = AuditQuery {
        exceptions: true,
        ..AuditQuery::default()
    };
    let (client, (path, _), paging) = (world.http_client(), payments_key("api-version"), Paging::default());
    let page = client.list_audit_events_with_detail(&path, &query, AuditOrder::OldestFirst, &paging);
    let events = page.await.expect("a viewer reads the log").items;
    let details = events.iter().map(|it| &it.detail).filter(|it| it.config_map.is_some());
    let found: Vec<_> = details
        .map(|it| (it.exception.as_deref(), it.note.as_deref()))
        .collect();
    let expected = [
        (Some("configmap-paused"), None),
        (Some("hand-edit"), Some("api-version")),
        (Some("configmap-unpaused"), None),
        (Some("hand-edit"), Some("api-version, more")),
    ];
    assert_eq!(found, expected);
    assert!(!json!(events).to_string().contains("hunter2"));
}
