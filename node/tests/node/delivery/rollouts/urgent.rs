//! Urgent and expiring changes in a rollout.

use confman_api::rollout::{RolloutChangeState, RolloutStep};
use confman_launcher::timer::ahead_of_timer;
use serde_json::{Value, json};

use super::{Staged, fail};
use crate::delivery::temporary::{wait_for, with_options};

async fn publish_urgently(staged: &Staged) {
    let body = with_options(json!({"level": "debug"}), json!({"urgent": true}));
    staged.tree.publish_body(&staged.path, body).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn urgent_change_overtakes_stage_without_carrying_its_change() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    publish_urgently(&staged).await;
    assert_eq!(staged.served("level").await, [json!("debug"), Value::Null]);
    staged.step(RolloutStep::Advance).await;
    assert_eq!(staged.served("level").await, ["debug", "debug"]);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn baking_change_stays_while_urgent_one_passes_or_fails() {
    for (step, level) in [(RolloutStep::Advance, json!("debug")), (fail(), Value::Null)] {
        let staged = Staged::new(json!({})).await;
        staged.start(json!({"colour": "red"})).await;
        staged.step(RolloutStep::Advance).await;
        publish_urgently(&staged).await;
        assert_eq!(staged.served("colour").await, ["red", "red"]);
        staged.step(step).await;
        assert_eq!(staged.served("colour").await, ["red", "red"]);
        assert_eq!(staged.served("level").await, [level.clone(), level]);
        assert_eq!(staged.state().await.view.changes[0].state, RolloutChangeState::Baking);
        staged.step(RolloutStep::Advance).await;
        assert_eq!(staged.state().await.view.attempt, None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_value_ends_for_readers_although_its_replacement_is_held() {
    let (staged, temporary) = ahead_of_timer(5, async |timer| {
        let staged = Staged::new(json!({})).await;
        let body = with_options(json!({"colour": "red"}), json!({"expiresAfter": timer.start()}));
        let temporary = staged.tree.publish_body(&staged.path, body).await;
        staged.step(RolloutStep::Start).await;
        staged.finish().await;
        staged.start(json!({"colour": "green"})).await;
        staged.step(fail()).await;
        (staged, temporary)
    })
    .await;
    wait_for(&staged.tree, &temporary, "/undone").await;
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn blame_fails_the_overtaken_change_and_spares_the_urgent_one() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    staged.step(RolloutStep::Advance).await;
    publish_urgently(&staged).await;
    let changes = [staged.state().await.view.changes[0].index].into();
    let cause = "pod web-3 crashes".to_owned();
    staged.step(RolloutStep::Blame { changes, cause }).await;
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(staged.served("level").await, [json!("debug"), Value::Null]);
    assert_eq!(staged.state().await.view.changes[0].state, RolloutChangeState::Failed);
}

#[tokio::test(flavor = "multi_thread")]
async fn requeued_change_leaves_its_canary_and_can_start_again() {
    for is_urgent in [false, true] {
        let staged = Staged::new(json!({})).await;
        if is_urgent {
            publish_urgently(&staged).await;
        } else {
            staged.start(json!({"level": "debug"})).await;
        }
        let cause = "the image is new".to_owned();
        staged.step(RolloutStep::Requeue { cause }).await;
        assert_eq!(staged.served("level").await, [Value::Null, Value::Null]);
        assert_eq!(staged.state().await.starts_urgent, is_urgent);
        staged.step(RolloutStep::Start).await;
        assert_eq!(staged.served("level").await, [json!("debug"), Value::Null]);
    }
}
