//! The outcomes of rollouts in the audit log.

use confman_api::rollout::{RolloutOutcome, RolloutResult, RolloutStep};
use confman_core::ids::{RequestId, Timestamp};
use serde_json::{Value, json};

use super::{Staged, fail};
use crate::approval::attention::attention;

async fn events_of(staged: &Staged, request: &Value) -> Vec<Value> {
    let id = request["id"].as_str().expect("an ID");
    let path = format!("/audit{}?request={id}&order=oldest", staged.path);
    let response = staged.tree.user("ada").get(&path).await;
    response.json()["items"].as_array().expect("items").clone()
}

async fn outcomes_of(staged: &Staged, request: &Value) -> Vec<String> {
    let events = events_of(staged, request).await;
    let comments = events.iter().filter_map(|event| event["comment"].as_str());
    let outcomes = comments.filter(|comment| comment.starts_with("rollout "));
    outcomes.map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn request_filter_finds_each_outcome_of_rollout_to_readers() {
    let staged = Staged::new(json!({})).await;
    let request = staged.start(json!({"colour": "red"})).await;
    staged.step(fail()).await;
    let retry = || staged.decide("pat", json!({"action": "promote", "retry": true}));
    retry().await.assert_status(200);
    let abort = staged.decide("pat", json!({"action": "abort"}));
    abort.await.assert_status(200);
    retry().await.assert_status(200);
    staged.finish().await;
    let found = outcomes_of(&staged, &request).await;
    let expected = [
        ("rollout failed: ", "pod web-0 crashes"),
        ("rollout aborted: ", "by user:corp/pat"),
        ("rollout succeeded: ", "every reader has it"),
    ];
    assert_eq!(found.len(), expected.len(), "{found:?}");
    for (comment, (start, end)) in found.iter().zip(expected) {
        assert!(comment.starts_with(start) && comment.ends_with(end), "{comment}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn author_hears_of_failed_rollout_until_it_succeeds() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    staged.step(fail()).await;
    let found = attention(&staged.tree).await;
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0]["kind"], "rolloutFailed");
    assert!(found[0]["text"].to_string().contains("pod web-0 crashes"), "{found:?}");
    let retry = staged.decide("pat", json!({"action": "promote", "retry": true}));
    retry.await.assert_status(200);
    staged.finish().await;
    assert!(attention(&staged.tree).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn outcome_that_operator_sends_twice_is_recorded_once() {
    let staged = Staged::new(json!({})).await;
    let request = staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    let published = events_of(&staged, &request).await.pop().expect("it is published");
    let index = published["position"]["index"].as_u64().expect("an index");
    let outcome = RolloutOutcome {
        index,
        request_id: request["id"].as_str().and_then(|id| RequestId::parse(id).ok()),
        target: "projection shop".to_owned(),
        result: RolloutResult::Untested,
        detail: "stage canary ran no pod".to_owned(),
        ended_at: Timestamp::from_millis(0),
    };
    staged.step(RolloutStep::Record(outcome.clone())).await;
    staged.step(RolloutStep::Record(outcome)).await;
    let expected = format!(
        "rollout untested: revision {index}, projection shop, at 1970-01-01T00:00:00.000Z: stage canary ran no pod"
    );
    assert_eq!(outcomes_of(&staged, &request).await, [expected]);
}
