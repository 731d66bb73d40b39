//! Tests that rollout rules are validated, and that the API has them only as fields.

use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_core::namespace::{NamespaceSettings, SettingsDocument};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::rollout_settings::{InvalidRolloutSettings, SAFEGUARDS_LABEL};
use confman_testing::builders::{put_namespace_command, settings, workflow};
use confman_testing::world::World;
use serde_json::{Value, json};

use crate::governance::payments;

fn labelled(label: &Value) -> NamespaceSettings {
    let mut labelled = settings(payments(None));
    labelled
        .labels
        .insert(SAFEGUARDS_LABEL.to_owned(), format!("{label:#}"));
    labelled
}

fn put(world: &mut World, settings: NamespaceSettings) -> Result<Outcome, Rejection> {
    world.apply(put_namespace_command("root", "/payments", settings))
}

fn stage(name: &str) -> Value {
    json!({"rollout": {"stages": [{"name": name}]}})
}

fn invalid_labels() -> Vec<(Value, &'static str)> {
    let stages = |stages: Value| json!({"rollout": {"stages": stages}});
    let pods = |pods: Value| stages(json!([{"name": "a", "pods": pods}]));
    vec![
        (json!({"stages": [{"name": "a"}]}), "labels"),
        (stages(json!([])), "rollout.stages"),
        (stages(json!([{"name": "a"}, {"name": "a"}])), "rollout.stages[1].name"),
        (stage(""), "rollout.stages[0].name"),
        (stage("a\nb"), "rollout.stages[0].name"),
        (pods(json!({"number": 0})), "rollout.stages[0].pods"),
        (pods(json!({"percent": 0})), "rollout.stages[0].pods"),
        (pods(json!({"percent": 101})), "rollout.stages[0].pods"),
        (json!({"watch": {"health": {"check": {}}}}), "watch.health.check"),
        (json!({"rollouts": {"shop": {"stages": []}}}), "rollouts.shop.stages"),
    ]
}

#[test]
fn invalid_rules_are_rejected_with_their_field() {
    let mut world = World::new();
    for (label, expected) in invalid_labels() {
        let declaration = world.declaration_with_settings("root", "/payments", "payments", labelled(&label));
        for result in [world.apply_declaration(&declaration), put(&mut world, labelled(&label))] {
            let names_field = matches!(&result, Err(Rejection::InvalidField { field, .. }) if field == expected);
            assert!(names_field, "{label}: {result:?}");
        }
    }
}

#[test]
fn stored_invalid_rules_do_not_block_other_updates() {
    for (label, _) in invalid_labels() {
        // Only a cluster from before the validation can have stored them.
        let mut world = World::created_at(Feature::StagedReads.version(), workflow(1));
        put(&mut world, labelled(&label)).expect("the old rule accepts it");
        world.raise_version(NEWEST_VERSION);
        let mut document = json!(SettingsDocument::from(&labelled(&label)));
        document["description"] = json!("Cards");
        let mut settings = requested(document).expect("settings");
        settings.keep_rollout_text(&labelled(&label));
        let result = put(&mut world, settings);
        assert!(
            matches!(result, Ok(Outcome::NamespaceDeclared { .. })),
            "{label}: {result:?}"
        );
    }
}

fn requested(document: Value) -> Result<NamespaceSettings, InvalidRolloutSettings> {
    let document: SettingsDocument = serde_json::from_value(document).expect("a document");
    document.into_requested()
}

#[test]
fn request_has_rollout_settings_only_as_fields() {
    let mut document = json!({"governance": {}, "rollout": stage("canary")["rollout"]});
    let settings = requested(document.clone()).expect("settings");
    assert_eq!(
        settings.rollout_settings(),
        labelled(&stage("canary")).rollout_settings()
    );

    document["labels"] = json!(labelled(&stage("canary")).labels);
    assert_eq!(
        requested(document).expect_err("it has the label").field.as_str(),
        "labels"
    );
}

#[test]
fn safeguards_follow_a_label_that_changes_after_use() {
    let mut edited = labelled(&stage("old"));
    let before = edited.rollout_settings();
    edited.labels = labelled(&stage("new")).labels;
    assert_ne!(edited.rollout_settings(), before);
}
