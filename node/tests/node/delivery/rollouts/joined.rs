//! One ledger for HTTP readers, the stages of projections and the watch.

use std::collections::BTreeSet;

use confman_api::projection::{ProjectionFormat, ProjectionQuery};
use confman_api::rollout::{MoveRollout, RolloutChangeState, RolloutStep};
use confman_core::namespace::{NamespaceSettings, SettingsDocument};
use confman_core::proposal::{DeclareNamespace, ReleaseNamespace};
use serde_json::{Value, json};

use super::{Staged, assert_refused, canary_stage, fail, parse, roles};
use crate::delivery::temporary::{activate, with_options};
use crate::inheritance::tree::{Tree, merged};

fn config_maps() -> Value {
    let stage =
        |name: &str| json!({"name": name, "configMap": name, "health": {"workloads": [format!("Deployment {name}")]}});
    json!({"rollouts": {"rest": {"stages": [stage("first"), stage("rest")]}}})
}

fn both_kinds() -> Value {
    merged(config_maps(), json!({"rollout": {"stages": canary_stage()}}))
}

/// Creates a parent in which `colour` is blue, and returns the settings of a projected child with these `rollout_settings`.
async fn prepare(rollout_settings: Value) -> (Staged, Value) {
    let mut governance = roles();
    governance["roles"]["admin"] = json!(["user:root", "user:corp/amy", "user:corp/abe"]);
    let tree = Tree::parent(governance.clone()).await;
    governance["workflow"]["channels"] = json!({"kubernetes": true, "http": true});
    tree.govern(&tree.parent, governance).await;
    tree.publish(&tree.parent, json!({"colour": "blue"})).await;
    let settings = json!({
        "governance": {"roles": {"viewer": ["user:system:confman-courier"]}},
        "labels": {"confman.io/safeguards": rollout_settings.to_string(), "confman.io/effective-projections": "keys"},
    });
    let path = tree.child.clone();
    let operator = tree.cluster().operator_client(0);
    (Staged { tree, path, operator }, settings)
}

async fn declare(staged: &Staged, settings: Value) -> DeclareNamespace {
    let settings = serde_json::from_value(settings).expect("settings");
    let object = staged.tree.parent.trim_start_matches('/');
    let command = staged
        .tree
        .cluster()
        .stamper
        .declare_settings(object, &staged.path, settings);
    staged
        .operator
        .declare_namespace(&command)
        .await
        .expect("it is declared");
    command
}

async fn declared(rollout_settings: Value) -> Staged {
    let (staged, settings) = prepare(rollout_settings).await;
    Box::pin(declare(&staged, settings)).await;
    staged
}

async fn render(staged: &Staged, revision: u64, changes: &BTreeSet<u64>) -> Option<String> {
    let query = ProjectionQuery {
        namespace: parse(&staged.path),
        format: ProjectionFormat::Keys,
        effective: true,
        folder: None,
    };
    let projection = staged.operator.get_stage_projection(&query, revision, changes).await;
    Some(projection.expect("it is rendered")?.data["colour"].clone())
}

/// The colours of both stages, of the bake, and of what no running change has reached.
async fn colours(staged: &Staged) -> Vec<String> {
    let state = staged.state().await;
    let mut colours = Vec::new();
    for view in &state.stage_views {
        colours.extend(render(staged, state.view.revision, &view.changes).await);
    }
    colours
}

async fn public_view(staged: &Staged) -> Value {
    staged
        .tree
        .user("pat")
        .get(&format!("/rollouts{}", staged.path))
        .await
        .json()
}

#[tokio::test(flavor = "multi_thread")]
async fn both_kinds_move_together_and_one_abort_stops_them() {
    let staged = declared(both_kinds()).await;
    let idle = staged.state().await.view;
    assert_eq!(idle.stages, ["canary", "rest"]);
    assert!(idle.unstaged.is_empty());
    staged.start(json!({"colour": "red"})).await;
    assert_eq!(render(&staged, idle.revision, &BTreeSet::new()).await, None);
    assert_eq!(colours(&staged).await, ["red", "blue", "blue", "blue"]);
    assert_eq!(staged.served("colour").await, ["red", "blue"]);
    staged.step(RolloutStep::Advance).await;
    assert_eq!(colours(&staged).await, ["red", "red", "blue", "blue"]);
    staged
        .decide("pat", json!({"action": "abort"}))
        .await
        .assert_status(200);
    assert_eq!(colours(&staged).await, ["blue"; 4]);
    assert_eq!(staged.served("colour").await, ["blue"; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn ledger_of_config_maps_leaves_http_readers_alone() {
    let staged = declared(config_maps()).await;
    staged.tree.publish(&staged.tree.parent, json!({"colour": "red"})).await;
    let path = format!("/v1/kv{}/colour?raw", staged.path);
    let before = staged.other().get_from_root(&path).await;
    assert_eq!(colours(&staged).await, ["blue"; 4]);
    for step in [RolloutStep::Start, RolloutStep::Advance, fail()] {
        staged.step(step).await;
        let after = staged.other().get_from_root(&path).await;
        assert_eq!(after.text, "red");
        assert_eq!(after.header("x-consul-index"), before.header("x-consul-index"));
    }
    assert_eq!(public_view(&staged).await["unstaged"], json!(["HTTP readers"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_counts_only_applications_as_readers() {
    for rollout_settings in [config_maps(), both_kinds()] {
        let staged = declared(rollout_settings).await;
        let path = format!("/effective{}", staged.path);
        staged.tree.user("pat").get(&path).await.assert_status(200);
        staged
            .other()
            .get(&path)
            .header("confman-view", "live")
            .await
            .assert_status(200);
        assert!(staged.state().await.view.readers.is_empty());
        staged.other().get(&path).await.assert_status(200);
        assert_eq!(staged.state().await.view.readers.len(), 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_activation_stays_in_the_stage_that_it_reached() {
    let staged = declared(config_maps()).await;
    let body = with_options(json!({"colour": "red"}), json!({"standby": "switch"}));
    let standby = staged.tree.submit_and_approve(&staged.path, body).await;
    activate(&staged.tree, "pat", &standby, json!({}))
        .await
        .assert_status(200);
    staged.step(fail()).await;
    assert_eq!(colours(&staged).await, ["red", "blue", "blue", "blue"]);
    activate(&staged.tree, "pat", &standby, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(colours(&staged).await, ["blue"; 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn watch_withholds_nothing_and_outlives_its_object() {
    let (staged, settings) = prepare(json!({"watch": {"health": {"workloads": ["Deployment web"]}}})).await;
    let DeclareNamespace { path, claim, .. } = Box::pin(declare(&staged, settings)).await;
    staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    let view = staged.state().await.view;
    assert!(view.is_watch && !view.is_orphaned);
    assert_eq!(view.changes[0].state, RolloutChangeState::Queued);
    assert_eq!(public_view(&staged).await["changes"][0]["state"], "Baking");
    staged.step(RolloutStep::Start).await;
    staged
        .decide("pat", json!({"action": "abort"}))
        .await
        .assert_contains("only a watch");
    staged.step(fail()).await;
    assert_eq!(staged.served("colour").await, ["red"; 2]);
    staged
        .operator
        .release_namespace(&ReleaseNamespace {
            path,
            claim,
            grace: None,
        })
        .await
        .expect("it is released");
    assert_eq!(public_view(&staged).await["isOrphaned"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn earlier_settings_are_adopted_unless_a_publish_came_between() {
    let (staged, settings) = prepare(config_maps()).await;
    let stored: NamespaceSettings = serde_json::from_value(settings.clone()).expect("settings");
    let document = json!(SettingsDocument::from(&stored));
    // Without an object, these settings get no ledger, as before cluster version 5.
    let created = staged
        .tree
        .user("ada")
        .put(&format!("/namespaces{}", staged.path), &document);
    created.await.assert_status(200);
    let index = staged.tree.write(&staged.path, "colour", json!("green")).await.index();
    Box::pin(declare(&staged, settings)).await;
    assert_eq!(
        staged
            .operator
            .get_rollout(&parse(&staged.path))
            .await
            .expect("it is read"),
        None
    );
    let adopt = |up_to| MoveRollout {
        namespace: parse(&staged.path),
        revision: 0,
        step: RolloutStep::Adopt { up_to },
        batch: None,
    };
    assert_refused(
        staged.operator.move_rollout(&adopt(index - 1)).await,
        "has changed meanwhile",
    );
    staged
        .operator
        .move_rollout(&adopt(index))
        .await
        .expect("it is adopted");
    staged.start(json!({"colour": "red"})).await;
    staged
        .operator
        .move_rollout(&adopt(index))
        .await
        .expect("a repeat changes nothing");
    assert_eq!(colours(&staged).await, ["red", "green", "green", "green"]);
}
