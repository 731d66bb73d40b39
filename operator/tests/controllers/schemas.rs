//! A stored or `ConfigMap` schema is pinned when it is bound, and stays in effect until another one is bound.

use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use confman_api::internal::Governance;
use confman_api::namespace::SchemaBinding;
use confman_crds::ConfigNamespace;
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;
use serde_json::value::RawValue;

use crate::world::World;

const NUMBERS_SCHEMA: &str = concat!(
    "\u{feff}",
    r#"{"$schema": "http://json-schema.org/draft-07/schema#", "additionalProperties": {"type": "number"}}"#
);
const PERMISSIVE_SCHEMA: &str = "{}";

fn digest(text: &str) -> String {
    Digest::of(text.as_bytes()).to_string()
}

async fn applied_governance(world: &World) -> Option<Governance> {
    let mut known = world.node_namespaces().await.into_iter();
    let found = known.find(|known| known.path.as_str() == "/teams/payments");
    found.map(|found| found.settings.governance)
}

async fn wait_reason(world: &World, name: &str, reason: &str) -> String {
    world.api::<ConfigNamespace>().wait_reason(name, reason).await
}

#[tokio::test(flavor = "multi_thread")]
async fn config_map_schema_is_pinned_by_stamped_digest() {
    let world = World::bootstrapped(1, json!({})).await;
    let schema = |text: &str| json!({"schema": {"configMapRef": {"name": "schemas", "key": "payments.json", "digest": digest(text)}}});
    world.create_payments(schema(NUMBERS_SCHEMA)).await;
    let message = wait_reason(&world, "payments", "SchemaMissing").await;
    assert_contains(&message, "no ConfigMap schemas with an entry payments.json");
    assert!(applied_governance(&world).await.is_none(), "nothing is partly applied");

    let maps = world.api::<ConfigMap>();
    let map = json!({"metadata": {"name": "schemas"}, "data": {"payments.json": NUMBERS_SCHEMA}});

    maps.must_create(map).await;
    world.wait_namespace("payments", "Ready").await;
    let bound = Some(SchemaBinding::Inline(NUMBERS_SCHEMA.to_owned()));
    assert_eq!(applied_governance(&world).await.expect("it is declared").schema, bound);
    world.create_request("text", "ada", "no number").await;
    world.wait_reason("text", "ValidationFailed").await;
    world.wait_namespace("payments", "SchemaValid").await;

    // Editing the ConfigMap alone does not change the schema.
    let laxer = json!({"data": {"payments.json": PERMISSIVE_SCHEMA}});
    maps.merge("schemas", &laxer).await.expect("it can be changed");
    let message = wait_reason(&world, "payments", "SchemaChanged").await;
    assert!(
        message.contains("-o go-template='{{index .data \"payments.json\"}}' | sha256sum"),
        "{message}"
    );
    assert_eq!(applied_governance(&world).await.expect("it stays").schema, bound);

    // As with any schema change, one admin requests it and another must approve.
    world
        .change_namespace("payments", "platform", schema(PERMISSIVE_SCHEMA))
        .await;
    let waiting = world.wait_namespace("payments", "GovernancePending").await;
    let pending = waiting.status.unwrap_or_default();
    let loosens = pending.governance.expect("it is shown").loosens;
    assert_contains(&loosens, "schema");
    assert_eq!(applied_governance(&world).await.expect("it stays").schema, bound);
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_schema_is_pinned_to_one_revision() {
    let admins = json!({"rootAdmins": ["user:platform", "key:reader"]});
    let world = World::bootstrapped(1, admins).await;
    let teams = NamespacePath::parse("/teams").expect("a path");
    let http = world.http_client();
    let store = async |text: &str| {
        let schema = RawValue::from_string(text.trim_start_matches('\u{feff}').to_owned()).expect("JSON");
        let written = http.write_schema(&teams, &schema, None).await;
        written.expect("an admin of / may").revision
    };
    assert_eq!(store(NUMBERS_SCHEMA).await, 1);
    let schema = json!({"schema": {"ref": {"path": "/teams", "revision": 1}}});
    world.declare_payments(schema).await;
    assert_eq!(store(PERMISSIVE_SCHEMA).await, 2);
    world.create_request("text", "ada", "no number").await;
    world.wait_reason("text", "ValidationFailed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn published_values_violating_schema_are_reported() {
    let world = World::bootstrapped(1, json!({})).await;
    let schema = json!({"schema": {"inline": r#"{"required": ["region"]}"#}});
    world.create_payments(schema).await;
    let message = wait_reason(&world, "payments", "ValuesBreakSchema").await;
    assert_contains(&message, "region");
}
