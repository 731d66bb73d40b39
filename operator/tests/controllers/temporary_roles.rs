//! `spec.temporaryRoles` and `spec.inheritRoles` of a `ConfigNamespace`.

use serde_json::json;

use crate::world::World;

#[tokio::test(flavor = "multi_thread")]
async fn object_with_an_ended_role_is_ready_and_names_it() {
    let world = World::bootstrapped(1, json!({})).await;
    // The first would need a second admin if it had not ended.
    let grants = json!([
        {"role": "secretReader", "subject": "user:carl", "until": "2020-01-15T00:00:00.000Z"},
        {"role": "editor", "subject": "user:dana", "until": "2999-01-15T00:00:00.000Z"},
    ]);
    let spec = json!({"inheritRoles": false, "temporaryRoles": grants});
    world.declare_payments(spec).await;

    let message = world.wait_namespace_reason("payments", "Ready", "Declared").await;
    assert!(message.contains("role of user:carl ended at 2020-01-15"), "{message}");
    assert!(!message.contains("user:dana"), "{message}");

    let namespaces = world.node_namespaces().await;
    let stored = namespaces.iter().find(|it| it.path.as_str() == "/teams/payments");
    let governance = &stored.expect("the path is declared").settings.governance;
    assert_eq!(json!(governance.temporary_roles), grants);
    assert!(governance.inherit && !governance.inherit_roles);
}
