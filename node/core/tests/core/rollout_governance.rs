//! Tests that rollout settings are governed: an admin changes them, and weakening them needs a second admin.

use confman_core::namespace::NamespaceSettings;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, DeclareNamespace, FailedRollout, UndoRollout};
use confman_core::rollout_settings::{RolloutSettings, SAFEGUARDS_LABEL};
use confman_testing::builders::{path, result_label, settings, spec, workflow};
use confman_testing::world::World;
use serde_json::{Value, json};

use crate::governance::payments;

fn stages(checks: &Value) -> Value {
    let health = json!({"workloads": ["Deployment shop"], "checks": checks});
    json!({"rollouts": {"shop": {"stages": [{"name": "canary", "configMap": "shop", "health": health}]}}})
}

fn checks() -> Value {
    json!({"errors": {"query": "x".repeat(1000), "threshold": {"max": 1}}})
}

fn settings_with(rollout_settings: Option<&Value>) -> NamespaceSettings {
    let label = rollout_settings.map(|json| (SAFEGUARDS_LABEL.to_owned(), json.to_string()));
    NamespaceSettings {
        labels: label.into_iter().collect(),
        ..settings(payments(None))
    }
}

fn declaration(world: &World, by: &str, rollout_settings: Option<&Value>) -> DeclareNamespace {
    world.declaration_with_settings(by, "/payments", "payments", settings_with(rollout_settings))
}

fn in_force(world: &World) -> RolloutSettings {
    world
        .namespace("/payments")
        .expect("it exists")
        .settings
        .rollout_settings()
}

#[test]
fn adding_check_is_immediate_but_removal_needs_approval() {
    let mut world = World::new();
    let (plain, checked) = (stages(&json!({})), stages(&checks()));
    let declare =
        |world: &mut World, by, rollout_settings| world.apply_declaration(&declaration(world, by, rollout_settings));
    assert_eq!(result_label(&declare(&mut world, "root", Some(&plain))), "ok");
    for rollout_settings in [Some(&checked), None] {
        assert_eq!(result_label(&declare(&mut world, "bob", rollout_settings)), "Forbidden");
    }
    let added = declare(&mut world, "ann", Some(&checked));
    assert!(matches!(added, Ok(Outcome::NamespaceDeclared { .. })), "{added:?}");
    let Ok(Outcome::GovernancePending { request_id, .. }) = declare(&mut world, "ann", None) else {
        unreachable!("removing a rollout loosens governance")
    };
    assert!(in_force(&world).is_bound_by_stamp());
    let request = world.request(request_id.as_str()).expect("it is open");
    assert_eq!(request.reason(), Some("the rollout of shop is removed"));
    world.approve("root", request_id.as_str()).expect("it counts");
    assert!(in_force(&world).is_empty());
}

#[test]
fn existing_stamp_may_only_record_plain_stages_once() {
    let mut world = World::new();
    let stored = declaration(&world, "root", None);
    world.apply_declaration(&stored).expect("it is declared");
    let mut again = |rollout_settings: Option<&Value>| {
        let command = DeclareNamespace {
            settings: settings_with(rollout_settings),
            ..stored.clone()
        };
        result_label(&world.apply_declaration(&command))
    };
    assert_eq!(again(Some(&stages(&checks()))), "InvalidStamp");
    assert_eq!(again(Some(&json!({"watch": {"health": {}}}))), "InvalidStamp");
    assert_eq!(again(Some(&json!({"rollouts": 1}))), "InvalidField");
    assert_eq!(again(Some(&stages(&json!({})))), "ok");
    assert_eq!(again(None), "StaleGovernanceStamp");
}

#[test]
fn watch_allows_operator_undo_without_viewer_role() {
    for (watch, expected) in [(json!({"watch": {"health": {}}}), "ok"), (json!({}), "UndoUnavailable")] {
        let mut world = World::new();
        let declared = declaration(&world, "root", Some(&watch));
        world.apply_declaration(&declared).expect("it is declared");
        let mut change = spec("payments", "rate", "1");
        (change.options.undo_window, change.options.auto_undo) = ("1h".to_owned().try_into().ok(), true);
        world.submit_spec("ada", "r1", change).expect("it is submitted");
        world.approve("bob", "r1").expect("it is published");
        let request = world.request("r1").expect("it exists");
        let undo = UndoRollout {
            request_id: request.id,
            rollout: FailedRollout {
                namespace: path("/payments"),
                digest: request.digest,
                cause: "watch failed".to_owned(),
            },
            verdict: None,
        };
        assert_eq!(result_label(&world.apply(Command::UndoRollout(undo))), expected);
    }
}

#[test]
fn safeguards_label_is_ungoverned_before_version_3() {
    let mut world = World::created_at(2, workflow(1));
    for rollout_settings in [Some(&stages(&json!({}))), Some(&json!(1)), None] {
        let declared = world.apply_declaration(&declaration(&world, "root", rollout_settings));
        let is_declared = matches!(declared, Ok(Outcome::NamespaceDeclared { .. }));
        assert!(is_declared, "{declared:?}");
    }
}
