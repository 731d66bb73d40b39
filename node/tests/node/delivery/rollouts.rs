//! Tests staged delivery. The tests move the rollout as the operator does; `make rollouts` has real pods.

mod decisions;
mod delivery;
mod dry_runs;
mod folders;
mod histories;
mod joined;
mod last_good;
mod observations;
mod outcomes;
mod reads;
mod restarts;
mod sentinels;
mod settings;
mod undo;
mod urgent;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::rollout::{MoveRollout, RolloutState, RolloutStep};
use confman_core::ids::NamespacePath;
use serde_json::{Value, json};

use crate::harness::http::{ApiClient, HttpResponse};
use crate::inheritance::tree::{Tree, merged, users};

/// A [`Tree`] with a rollout in one namespace. `key:reader` is the canary, and `key:stranger` another application.
struct Staged {
    tree: Tree,
    /// The namespace that has the rollout.
    path: String,
    operator: OperatorClient,
}

pub(crate) fn roles() -> Value {
    let (admin, publisher) = (users(&["amy", "abe"]), users(&["pat", "pam", "pia"]));
    let viewer = ["key:reader", "key:stranger"];
    json!({"roles": {"admin": admin, "publisher": publisher, "editor": users(&["eve"]), "viewer": viewer}})
}

fn canary_stage() -> Value {
    json!([{"name": "canary", "readers": ["key:reader"], "soak": "1h"}])
}

/// Gives `path` a rollout with `stages`, and returns the response.
async fn set_stages(tree: &Tree, path: &str, stages: Value) -> HttpResponse {
    let mut settings = tree.namespace(path).await["settings"].take();
    settings["rollout"] = json!({"stages": stages, "bake": "1h"});
    tree.user("ada").put(&format!("/namespaces{path}"), settings).await
}

impl Staged {
    /// The parent has the rollout, and `colour` is blue.
    async fn new(governance: Value) -> Self {
        let tree = Tree::new(merged(roles(), governance), json!({})).await;
        tree.publish(&tree.parent, json!({"colour": "blue"})).await;
        let path = tree.parent.clone();
        Self::enable(tree, path, canary_stage()).await
    }

    async fn enable(tree: Tree, path: String, stages: Value) -> Self {
        tree.approve_if_pending(set_stages(&tree, &path, stages).await).await;
        let operator = tree.cluster().operator_client(0);
        Self { tree, path, operator }
    }

    fn canary(&self) -> ApiClient {
        self.tree.cluster().api(0)
    }

    fn other(&self) -> ApiClient {
        self.canary().with_key(&self.tree.cluster().stranger_key)
    }

    /// The values of `key` that the canary and the other application get in the child.
    async fn served(&self, key: &str) -> [Value; 2] {
        let path = format!("/effective{}/{key}", self.tree.child);
        let value = |response: HttpResponse| response.json()["value"].take();
        [self.canary().get(&path).await, self.other().get(&path).await].map(value)
    }

    async fn state_of(&self, path: &str) -> RolloutState {
        let state = self.operator.get_rollout(&parse(path)).await.expect("it is read");
        state.expect("there is a rollout")
    }

    async fn state(&self) -> RolloutState {
        self.state_of(&self.path).await
    }

    async fn try_step_in(&self, path: &str, step: RolloutStep) -> Result<(), ClientError> {
        let command = MoveRollout {
            namespace: parse(path),
            revision: self.state_of(path).await.view.revision,
            step,
            batch: None,
        };
        self.operator.move_rollout(&command).await.map(drop)
    }

    async fn step(&self, step: RolloutStep) {
        self.try_step_in(&self.path, step).await.expect("it moves");
    }

    async fn start(&self, values: Value) -> Value {
        let request = self.tree.publish(&self.path, values).await;
        self.step(RolloutStep::Start).await;
        request
    }

    /// Passes the stage and the bake.
    async fn finish(&self) {
        self.step(RolloutStep::Advance).await;
        self.step(RolloutStep::Advance).await;
    }

    async fn decide(&self, name: &str, body: Value) -> HttpResponse {
        self.tree
            .user(name)
            .post(&format!("/rollouts{}", self.path), body)
            .await
    }
}

pub(crate) fn parse(path: &str) -> NamespacePath {
    NamespacePath::parse(path).expect("a path")
}

pub(crate) fn fail() -> RolloutStep {
    let cause = "pod web-0 crashes".to_owned();
    RolloutStep::Fail { cause }
}

#[track_caller]
fn assert_refused<T>(result: Result<T, ClientError>, part: &str) {
    let message = result.err().expect("it is refused").to_string();
    assert!(message.contains(part), "{message}");
}
