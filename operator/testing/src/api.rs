//! Shorthands for reading, changing and waiting on Kubernetes objects in tests.

use std::fmt::Debug;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::wait::{ensure, eventually};

/// Test helpers for [`Api`]. Methods that do not return a `Result` panic on an API server error.
#[expect(
    async_fn_in_trait,
    reason = "the only implementation is concrete, so callers can infer Send"
)]
pub trait ApiExt<K: Clone + Debug + DeserializeOwned + Serialize> {
    fn api(&self) -> &Api<K>;

    async fn must_get(&self, name: &str) -> K {
        self.api().get(name).await.expect("the object exists")
    }

    async fn find(&self, name: &str) -> Option<K> {
        self.api().get_opt(name).await.expect("it can be read")
    }

    /// Creates `object`, which is a `K` or the JSON of one.
    async fn must_create(&self, object: impl Serialize) -> K {
        let object = serde_json::from_value(json!(object)).expect("an object of this kind");
        let created = self.api().create(&PostParams::default(), &object).await;
        created.expect("the object is created")
    }

    async fn must_delete(&self, name: &str) {
        let deleted = self.api().delete(name, &DeleteParams::default()).await;
        deleted.expect("it can be deleted");
    }

    async fn merge(&self, name: &str, patch: &Value) -> kube::Result<K> {
        let patch = Patch::Merge(patch);
        self.api().patch(name, &PatchParams::default(), &patch).await
    }

    async fn merge_status(&self, name: &str, patch: &Value) -> kube::Result<K> {
        let patch = Patch::Merge(patch);
        self.api().patch_status(name, &PatchParams::default(), &patch).await
    }

    async fn add_review(&self, name: &str, review: Value) -> kube::Result<K> {
        let patch = json_patch(json!([{"op": "add", "path": "/status/reviews/-", "value": review}]));
        self.api().patch_status(name, &PatchParams::default(), &patch).await
    }

    /// Polls an existing object until `predicate` is true. `description` appears in the timeout message.
    async fn wait_until(&self, name: &str, description: &str, predicate: impl Fn(&K) -> bool) -> K {
        eventually(&format!("{name}: {description}"), async || {
            let object = self.must_get(name).await;
            ensure(predicate(&object), json!(object)["status"].to_string()).map(|()| object)
        })
        .await
    }

    /// Waits for a condition that satisfies `predicate`, and returns its message.
    async fn wait_message(&self, name: &str, description: &str, predicate: impl Fn(&Condition) -> bool) -> String {
        let find = |object: &K| conditions(object).into_iter().find(&predicate);
        let object = self
            .wait_until(name, description, |object| find(object).is_some())
            .await;
        find(&object).expect("it was found before").message
    }

    /// Waits for a condition with this reason, and returns its message.
    async fn wait_reason(&self, name: &str, reason: &str) -> String {
        self.wait_message(name, reason, |found| found.reason == reason).await
    }

    async fn wait_condition(&self, name: &str, type_: &str, status: &str) -> K {
        let has_status = |object: &K| has_condition(&conditions(object), type_, status);
        self.wait_until(name, &format!("{type_}={status}"), has_status).await
    }

    async fn wait_gone(&self, name: &str) {
        let is_gone = async || ensure(self.find(name).await.is_none(), "still there");
        eventually(&format!("{name} is gone"), is_gone).await;
    }
}

impl<K: Clone + Debug + DeserializeOwned + Serialize> ApiExt<K> for Api<K> {
    fn api(&self) -> &Self {
        self
    }
}

pub fn json_patch(operations: Value) -> Patch<()> {
    Patch::Json(serde_json::from_value(operations).expect("a JSON patch"))
}

/// Empty if the object has no `status.conditions`.
pub fn conditions(object: &impl Serialize) -> Vec<Condition> {
    let found: Option<_> = serde_json::from_value(json!(object)["status"]["conditions"].take()).expect("conditions");
    found.unwrap_or_default()
}

pub fn has_condition(conditions: &[Condition], type_: &str, status: &str) -> bool {
    conditions
        .iter()
        .any(|found| found.type_ == type_ && found.status == status)
}

/// Asserts that `object` has a condition with this reason whose message contains `fragment`.
#[track_caller]
pub fn assert_condition(object: &impl Serialize, reason: &str, fragment: &str) {
    let conditions = conditions(object);
    let is_match = |found: &Condition| found.reason == reason && found.message.contains(fragment);
    assert!(
        conditions.iter().any(is_match),
        "no {reason} with {fragment:?}: {conditions:?}"
    );
}

#[track_caller]
pub fn assert_contains(text: &str, fragment: &str) {
    assert!(text.contains(fragment), "{fragment:?} is not in: {text}");
}
