//! What random histories do not reach: deleted sets, moves without a safe order, and hotfixes during a wait.

use confman_crds::ConfigSet;
use confman_operator_testing::api::{ApiExt as _, assert_contains, conditions};
use confman_operator_testing::wait::eventually;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::history::reason;
use super::repository::Repository;
use crate::cluster::Cluster;

impl Repository {
    async fn sync_set(&self, set: &str, values: Value) {
        self.apply(set, json!({"values": values})).await;
    }

    /// Waits until `set` has a condition with the reason `wanted`.
    async fn wait_for(&self, set: &str, wanted: &str) -> (ConfigSet, String) {
        eventually(&format!("{set} is {wanted}"), async || {
            let mut sets = self.list_sets().await.into_iter();
            let found = sets.find(|it| it.name_any() == self.name(set)).expect("the set");
            let condition = conditions(&found)
                .into_iter()
                .find(|it| it.reason == wanted && !reason(&found).is_empty());
            condition.map(|it| (found.clone(), it.message)).ok_or(found.status)
        })
        .await
    }

    async fn approve(&self, set: &str) {
        let (waiting, _) = self.wait_for(set, "WaitingForReviews").await;
        let request = waiting.status.and_then(|status| status.request).expect("a request");
        assert!(self.review(&request, "Approve").await);
        self.wait_for(set, "Published").await;
    }

    async fn publish(&self, set: &str, values: Value) {
        self.sync_set(set, values).await;
        self.approve(set).await;
    }

    async fn read(&self, place: &str) -> Value {
        json!(self.views().await[place])
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_set_keeps_its_values_until_a_set_of_its_name_prunes_them() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("top", json!({"db": 1})).await;
    git.publish("top2", json!({"debug": 1})).await;
    assert!(git.request("hotfix", "top", json!({"key": "quota", "value": 1})).await);

    git.delete("top2").await;
    let (_, message) = git.wait_for("top", "SetDeleted").await;
    assert_contains(&message, "ConfigSet git-top2 was deleted: debug.");
    git.publish("top", json!({"db": 2})).await;
    assert_eq!(git.read("top").await, json!({"db": 2, "debug": 1, "quota": 1}));

    git.publish("top2", json!({})).await;
    assert_eq!(git.read("top").await, json!({"db": 2, "quota": 1}));
}

#[tokio::test(flavor = "multi_thread")]
async fn swap_between_levels_has_no_safe_order_until_one_key_is_kept() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("top", json!({"down": 1})).await;
    git.publish("eu", json!({"up": 1})).await;

    git.sync_set("top", json!({"up": 1})).await;
    git.sync_set("eu", json!({"down": 1})).await;
    assert_contains(&git.wait_for("top", "NoSafeOrder").await.1, "down (in git-eu)");
    assert_contains(&git.wait_for("eu", "NoSafeOrder").await.1, "up (in git-top)");

    git.publish("eu", json!({"down": 1, "up": 1})).await;
    git.approve("top").await;
    assert_eq!(git.read("eu").await, json!({"down": 1, "up": 1}));
    assert_eq!(git.read("top").await, json!({"up": 1}));
}

#[tokio::test(flavor = "multi_thread")]
async fn late_supplier_replaces_the_open_request_and_a_hotfix_stops_the_next() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("eu", json!({"db": 1, "rate": 1})).await;
    git.sync_set("eu", json!({"rate": 1})).await;
    let (early, _) = git.wait_for("eu", "WaitingForReviews").await;

    git.sync_set("top", json!({"db": 1})).await;
    let (waiting, message) = git.wait_for("eu", "WaitingForKeys").await;
    assert_contains(&message, "db (in git-top)");
    assert_eq!(waiting.spec.edit.expect("an edit").requested_by.username, "ada");
    let request = early.status.and_then(|status| status.request).expect("a request");
    assert!(!git.review(&request, "Approve").await);

    assert!(git.request("hotfix", "eu", json!({"key": "rate", "value": 9})).await);
    git.approve("top").await;
    let (outdated, message) = git.wait_for("eu", "Outdated").await;
    assert_contains(&message, "while this edit waited: rate.");
    assert_eq!(git.read("eu").await, json!({"db": 1, "rate": 9}));

    git.resubmit(&outdated).await;
    git.approve("eu").await;
    assert_eq!(git.read("eu").await, json!({"db": 1, "rate": 1}));
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_does_not_overtake_a_later_commit_that_keeps_the_key() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("eu", json!({"db": 1})).await;
    git.sync_set("eu", json!({})).await;
    let (early, _) = git.wait_for("eu", "WaitingForReviews").await;
    let request = early.status.and_then(|status| status.request).expect("a request");

    let commit_and_approve = async {
        git.sync_set("top", json!({"db": 2})).await;
        assert!(git.review(&request, "Approve").await);
    };
    cluster.without_operator(commit_and_approve).await;
    git.wait_for("eu", "WaitingForKeys").await;
    assert_eq!(git.read("eu").await, json!({"db": 1}));

    git.approve("top").await;
    git.approve("eu").await;
    assert_eq!(git.read("eu").await, json!({"db": 2}));
}

#[tokio::test(flavor = "multi_thread")]
async fn key_that_was_deleted_and_set_by_hand_is_not_taken_over() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("top", json!({"db": 1, "debug": 1, "token": 1})).await;
    git.delete("top").await;
    assert!(
        git.request("clear", "top", json!({"key": "token", "operation": "Delete"}))
            .await
    );
    assert!(git.request("by-hand", "top", json!({"key": "token", "value": 2})).await);

    git.publish("top", json!({"db": 1})).await;
    assert_eq!(git.read("top").await, json!({"db": 1, "token": 2}));
}

#[tokio::test(flavor = "multi_thread")]
async fn undone_deletion_is_requested_again_by_a_resubmit() {
    let cluster = Cluster::serving().await;
    let git = Repository::new(&cluster, "git".to_owned()).await;
    git.publish("top", json!({"db": 1, "debug": 1})).await;
    git.apply("top", json!({"values": {"db": 1}, "undoWindow": "1h"})).await;
    git.approve("top").await;

    let (published, _) = git.wait_for("top", "Published").await;
    let request = published.status.and_then(|status| status.request).expect("a request");
    let digest = git
        .requests
        .must_get(&request)
        .await
        .status
        .and_then(|status| status.digest);
    let undo = json!({"reviewer": "ada", "decision": "Undo", "reviewedDigest": digest});
    git.requests.add_review(&request, undo).await.expect("ada may undo");
    let (undone, _) = git.wait_for("top", "Undone").await;
    assert_eq!(git.read("top").await, json!({"db": 1, "debug": 1}));

    git.resubmit(&undone).await;
    git.approve("top").await;
    assert_eq!(git.read("top").await, json!({"db": 1}));
}
