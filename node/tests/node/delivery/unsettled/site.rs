//! Fixture with three levels of inheritance, each of which can have a rollout.
//!
//! The people are those of [`Tree`]. `key:reader` is every rollout's canary, and `key:stranger` another application.

use std::sync::{Arc, Weak};

use confman_api::client::{ClientError, OperatorClient};
use confman_api::rollout::{MoveRollout, RolloutState, RolloutStep};
use serde_json::{Map, Value, json};
use tokio::sync::Mutex;

use crate::access::identity::{TokenIssuer, bootstrap_with_admins};
use crate::compatibility::released::released_node;
use crate::delivery::rollouts::{parse, roles};
use crate::delivery::temporary::{activate, with_options};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpResponse};
use crate::inheritance::tree::{Tree, let_ada_read_secrets, merged, reviewed, undoable, users, warnings};

pub(super) const PARENT: usize = 0;
pub(super) const PROD: usize = 1;
pub(super) const REGION: usize = 2;
pub(super) const LEVELS: [usize; 3] = [PARENT, PROD, REGION];

/// Reviewers approve in this order, so Pia, the DBA, is asked only if a rule needs her.
const REVIEWERS: [&str; 6] = ["pat", "pam", "pia", "bob", "amy", "abe"];

static SHARED_NODE: Mutex<Weak<(TokenIssuer, Cluster)>> = Mutex::const_new(Weak::new());

pub(super) type Values = Map<String, Value>;
/// The body of an accepted command, or the problem with which it was refused.
pub(super) type Answer = Result<Value, Value>;

pub(super) async fn shared_node() -> Arc<(TokenIssuer, Cluster)> {
    let mut shared = SHARED_NODE.lock().await;
    if let Some(node) = shared.upgrade() {
        return node;
    }
    let mut cluster = Cluster::prepare(Settings::nodes(1).direct_writes());
    let is_released = std::env::var_os("CONFMAN_RELEASED").is_some();
    if is_released {
        cluster.set_binary_and_env(&released_node().0, "CONFMAN_LOG", "info");
    }
    cluster.start_node(0);
    let tokens = TokenIssuer::new();
    let cluster = Box::pin(bootstrap_with_admins(&tokens, cluster)).await;
    if !is_released {
        Box::pin(let_ada_read_secrets(&tokens, &cluster)).await;
    }
    let node = Arc::new((tokens, cluster));
    *shared = Arc::downgrade(&node);
    node
}

pub(super) struct Site {
    pub(super) tree: Tree,
    pub(super) operator: OperatorClient,
    pub(super) paths: [String; 3],
}

impl Site {
    /// Creates the three namespaces, without values or rollouts. The parent needs one approval.
    pub(super) async fn new(parent: Value, prod: Value) -> Self {
        let governance = merged(merged(roles(), reviewed(1)), parent);
        let tree = Tree::parent_on(shared_node().await, governance).await;
        let paths = [tree.parent.clone(), tree.child.clone(), format!("{}/eu", tree.child)];
        tree.create(&paths[PROD], prod).await.assert_status(200);
        tree.create(&paths[REGION], json!({})).await.assert_status(200);
        let operator = tree.cluster().operator_client(0);
        Self { tree, operator, paths }
    }

    /// Gives the parent `values`, and no rollout.
    pub(super) async fn with_values(values: Value) -> Self {
        let site = Self::new(json!({}), json!({})).await;
        site.publish(PARENT, values).await;
        site
    }

    /// Gives the parent settled `values`, then `governance` and a rollout.
    pub(super) async fn staged(values: Value, governance: Value) -> Self {
        let site = Self::with_values(values).await;
        site.govern(PARENT, governance).await.expect("the rules apply");
        site.add_rollout(PARENT).await;
        site
    }

    /// Replaces some governance fields, and keeps the rollout.
    pub(super) async fn govern(&self, level: usize, fields: Value) -> Answer {
        let mut settings = self.tree.namespace(&self.paths[level]).await["settings"].take();
        settings["governance"] = merged(settings["governance"].take(), fields);
        self.put_settings(level, settings).await
    }

    pub(super) async fn add_rollout(&self, level: usize) {
        self.set_rollout(level, true).await.expect("the rollout is added");
    }

    /// Adds or removes the rollout.
    pub(super) async fn set_rollout(&self, level: usize, is_on: bool) -> Answer {
        let current = self.tree.namespace(&self.paths[level]).await;
        let mut settings = json!({"governance": current["settings"]["governance"]});
        if is_on {
            let stage = json!({"name": "canary", "readers": ["key:reader"], "soak": "0s"});
            settings["rollout"] = json!({"stages": [stage], "bake": "0s"});
        }
        self.put_settings(level, settings).await
    }

    pub(super) async fn put_settings(&self, level: usize, settings: Value) -> Answer {
        let path = format!("/namespaces{}", self.paths[level]);
        let response = self.tree.user("ada").put(&path, settings).await;
        self.approve_governance(&response).await
    }

    pub(super) async fn approve_governance(&self, response: &HttpResponse) -> Answer {
        if response.status != 202 {
            return answer(response);
        }
        let request = self.tree.pending_request(response).await;
        self.approve_as(request, &["bob", "amy", "pia", "abe"]).await
    }

    /// Submits `body`, and returns the request as its reviewers see it.
    pub(super) async fn submit(&self, level: usize, body: Value) -> Answer {
        let request = answer(&self.tree.submit(&self.paths[level], body).await)?;
        Ok(self.tree.read(&request).await)
    }

    pub(super) async fn open(&self, level: usize, body: Value) -> Value {
        self.tree.open(&self.paths[level], body).await
    }

    /// Gives `request` as few approvals as the node demands.
    pub(super) async fn approve(&self, request: Value) -> Answer {
        self.approve_as(request, &REVIEWERS).await
    }

    async fn approve_as(&self, mut request: Value, names: &[&str]) -> Answer {
        for name in names {
            if request["state"] == "PendingReview" {
                request = answer(&self.tree.decide(name, &request, "approve").await)?;
            }
        }
        Ok(request)
    }

    pub(super) async fn try_publish(&self, level: usize, body: Value) -> Answer {
        let request = self.submit(level, body).await?;
        self.approve(request).await
    }

    pub(super) async fn publish(&self, level: usize, values: Value) -> Value {
        self.publish_body(level, undoable(values)).await
    }

    pub(super) async fn publish_body(&self, level: usize, body: Value) -> Value {
        self.tree.publish_body(&self.paths[level], body).await
    }

    /// Publishes `values`, gives them to the canary, and aborts them.
    pub(super) async fn publish_and_abort(&self, level: usize, values: Value) -> Value {
        let request = self.publish(level, values).await;
        self.decide(level, "promote", &request).await;
        self.decide(level, "abort", &request).await;
        request
    }

    /// Publishes `body`, and takes it through the rollout of `level`.
    pub(super) async fn publish_and_deliver(&self, level: usize, body: Value) -> Value {
        let request = self.publish_body(level, body).await;
        self.deliver(level, &request).await;
        request
    }

    pub(super) async fn standby(&self, level: usize, values: Value) -> Value {
        let body = with_options(values, json!({"standby": "switch"}));
        self.try_publish(level, body)
            .await
            .expect("the standby change is approved")
    }

    pub(super) async fn try_activate(&self, standby: &Value) -> Answer {
        answer(&activate(&self.tree, "pat", standby, json!({})).await)
    }

    pub(super) async fn activate(&self, standby: &Value) -> Value {
        self.try_activate(standby)
            .await
            .expect("the standby change is activated")
    }

    pub(super) async fn try_undo(&self, request: &Value) -> Answer {
        answer(&self.tree.decide("pat", request, "undo").await)
    }

    pub(super) async fn undo(&self, request: &Value) {
        self.try_undo(request).await.expect("the change ends");
    }

    pub(super) async fn post_decision(&self, name: &str, level: usize, body: &Value) -> Answer {
        let path = format!("/rollouts{}", self.paths[level]);
        answer(&self.tree.user(name).post(&path, body).await)
    }

    /// Promotes, aborts or retries `request`, with a second publisher if the node asks for one.
    pub(super) async fn try_decide(&self, level: usize, action: &str, request: &Value) -> Answer {
        let body = json!({"action": action, "request": request["id"]});
        let rollout = self.post_decision("pat", level, &body).await?;
        if action != "abort" && rollout["promotedBy"].is_string() {
            return self.post_decision("pam", level, &body).await;
        }
        Ok(rollout)
    }

    pub(super) async fn decide(&self, level: usize, action: &str, request: &Value) {
        self.try_decide(level, action, request).await.expect(action);
    }

    /// Promotes `request` until the rollout of `level` has finished with it.
    pub(super) async fn try_deliver(&self, level: usize, request: &Value) -> Answer {
        for _ in 0..8 {
            if self.state(level, request).await.is_null() {
                return Ok(Value::Null);
            }
            self.try_decide(level, "promote", request).await?;
        }
        Err(json!({"detail": "every promotion is accepted, but the change never finishes"}))
    }

    pub(super) async fn deliver(&self, level: usize, request: &Value) {
        self.try_deliver(level, request).await.expect("the change is delivered");
    }

    /// Lists the changes that the namespace's own rollout has not finished with.
    pub(super) async fn unfinished(&self, level: usize) -> Vec<Value> {
        let path = &self.paths[level];
        let rollout = self.tree.user("pat").get(&format!("/rollouts{path}")).await.json();
        if rollout["namespace"] != path.as_str() {
            return Vec::new();
        }
        items(&rollout["changes"]).to_vec()
    }

    /// Returns the state of `request` in a rollout, or JSON null if that does not list it.
    pub(super) async fn state(&self, level: usize, request: &Value) -> Value {
        let changes = self.unfinished(level).await;
        let found = changes.iter().find(|change| change["requestId"] == request["id"]);
        found.map_or(Value::Null, |change| change["state"].clone())
    }

    pub(super) async fn operator_state(&self, level: usize) -> RolloutState {
        let path = parse(&self.paths[level]);
        let state = Box::pin(self.operator.get_rollout(&path)).await;
        state.expect("the rollout is read").expect("there is a rollout")
    }

    /// Moves a rollout as the operator does.
    pub(super) async fn operate(&self, level: usize, step: RolloutStep) -> Result<(), ClientError> {
        let command = MoveRollout {
            namespace: parse(&self.paths[level]),
            revision: self.operator_state(level).await.view.revision,
            step,
            batch: None,
        };
        Box::pin(self.operator.move_rollout(&command)).await.map(drop)
    }

    /// Takes the operator's next step in a healthy rollout, and returns whether there was one.
    pub(super) async fn advance(&self, level: usize) -> bool {
        let state = self.operator_state(level).await;
        (state.can_start && self.operate(level, RolloutStep::Start).await.is_ok())
            || (state.view.attempt.is_some() && self.operate(level, RolloutStep::Advance).await.is_ok())
    }

    /// Lets the operator deliver everything that it can start.
    pub(super) async fn deliver_all(&self, level: usize) {
        while self.advance(level).await {}
    }

    /// Reads `request` as Pat, who is on call.
    pub(super) async fn on_screen(&self, request: &Value) -> Value {
        self.tree.user("pat").get(&request_path(request)).await.json()
    }

    /// Takes an `action` that the node has offered to Pat, with the other people that it needs. Returns what Pat is shown.
    pub(super) async fn take(&self, action: &Value) -> Answer {
        let request = self.on_screen(&json!({"id": action["request"]})).await;
        let level = self
            .paths
            .iter()
            .position(|path| action["namespace"] == path.as_str())
            .expect("one of the namespaces");
        match action["action"].as_str().expect("an action") {
            "undo" => self.try_undo(&request).await,
            "deactivate" => answer(&activate(&self.tree, "pat", &request, json!({"end": true})).await),
            "revert" => {
                let body = json!({"namespace": action["namespace"], "reverts": request["id"], "urgent": action["urgent"] == true});
                let revert = answer(&self.tree.user("pat").post("/publish-requests", body).await)?;
                let shown = self.on_screen(&revert).await;
                self.approve_as(revert, &REVIEWERS[1..]).await?;
                Ok(shown)
            }
            decision => self.try_decide(level, decision, &request).await,
        }
    }

    /// Runs the command that `refusal` names. If that is refused in turn, the way out of that refusal comes first.
    pub(super) async fn follow(&self, refusal: &Value) {
        let mut refusals = vec![refusal.clone()];
        for _ in 0..32 {
            let Some(last) = refusals.last() else {
                return;
            };
            let words = named_command(last);
            assert!(
                !words.is_empty(),
                "law 6: the way out ends in a dead end: {refusals:#?}"
            );
            match self.run_command(&words).await {
                Ok(_) => drop(refusals.pop()),
                Err(next) => refusals.push(next),
            }
        }
        assert!(refusals.is_empty(), "law 6: the way out leads in a circle: {refusal}");
    }

    /// Runs `undo ID`, or `rollout ACTION PATH --request ID`. A change that starts is promoted to the end.
    async fn run_command(&self, words: &[String]) -> Answer {
        let request = self.tree.read(&json!({"id": words.last()})).await;
        if words[0] == "undo" {
            return self.try_undo(&request).await;
        }
        let level = self.paths.iter().position(|path| *path == words[2]);
        let level = level.expect("the command names one of the namespaces");
        let rollout = self.try_decide(level, &words[1], &request).await?;
        if words[1] == "abort" {
            return Ok(rollout);
        }
        self.try_deliver(level, &request).await
    }

    async fn view(&self, reader: &ApiClient, level: usize) -> Values {
        let page = reader.get(&format!("/effective{}", self.paths[level])).await;
        page.assert_status(200);
        let mut values = Values::new();
        for item in items(&page.json()["items"]) {
            values.insert(item["key"].as_str().expect("a key").to_owned(), item["value"].clone());
        }
        values
    }

    /// Returns what people get.
    pub(super) async fn published(&self, level: usize) -> Values {
        self.view(&self.tree.user("ada"), level).await
    }

    /// Returns what the canary and the other application get.
    pub(super) async fn views(&self, level: usize) -> [Values; 2] {
        let canary = self.tree.cluster().api(0);
        let other = canary.with_key(&self.tree.cluster().stranger_key);
        [self.view(&canary, level).await, self.view(&other, level).await]
    }

    /// Returns the values of `key` that the canary and the other application get in production.
    pub(super) async fn served(&self, key: &str) -> [Value; 2] {
        self.views(PROD)
            .await
            .map(|mut view| view.remove(key).unwrap_or_default())
    }
}

#[track_caller]
fn answer(response: &HttpResponse) -> Answer {
    assert!(response.status < 500, "{}", response.text);
    if response.status < 300 {
        Ok(response.json())
    } else {
        Err(response.json())
    }
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or_default(Vec::as_slice)
}

pub(super) fn temporary(values: Value) -> Value {
    with_options(values, json!({"expiresAfter": "1h"}))
}

pub(super) fn urgent(values: Value) -> Value {
    merged(undoable(values), json!({"urgent": true}))
}

/// Requires two approvals, and Pia's for the keys of the database.
pub(super) fn with_dba() -> Value {
    json!({"workflow": {"minApprovers": 2, "approvers": [{"keys": ["db.*"], "subjects": users(&["pia"])}]}})
}

pub(super) fn auto_undo() -> Value {
    json!({"workflow": {"minApprovers": 1, "autoUndo": true}})
}

/// Returns the arguments of the first plugin command that `refusal` quotes.
pub(super) fn named_command(refusal: &Value) -> Vec<String> {
    let text = refusal.to_string();
    let command = text.split('`').find_map(|part| part.strip_prefix("kubectl confman "));
    command
        .unwrap_or_default()
        .split_whitespace()
        .map(str::to_owned)
        .collect()
}

/// Returns whether `refusal` quotes a command that acts on `request`.
pub(super) fn names(refusal: &Value, request: &Value) -> bool {
    named_command(refusal).iter().any(|word| request["id"] == word.as_str())
}

/// Asserts that a command was refused because of `request`, and returns the refusal.
#[track_caller]
pub(super) fn refused_for(answer: Answer, request: &Value) -> Value {
    let refusal = answer.expect_err("the command is refused");
    assert!(
        names(&refusal, request),
        "no command settles {}: {refusal}",
        request["id"]
    );
    refusal
}

#[track_caller]
pub(super) fn assert_warns(request: &Value, code: &str) {
    assert!(warnings(request).contains(&code), "no warning {code}: {request}");
}

/// Returns whether the diff of `request` has `value` on its old side.
pub(super) fn diff_replaces(request: &Value, value: &Value) -> bool {
    items(&request["review"]["diff"]["entries"])
        .iter()
        .any(|entry| entry["before"] == *value)
}

/// Returns the first action that takes `request` back, or else one that takes its values out of another change.
pub(super) fn way_back(request: &Value) -> Option<&Value> {
    let of_carriers = items(&request["delivery"]["carriers"])
        .iter()
        .map(|carrier| &carrier["action"]);
    let mut offered = items(&request["actions"]).iter().chain(of_carriers);
    offered.find(|action| {
        matches!(
            action["action"].as_str(),
            Some("undo" | "deactivate" | "abort" | "revert")
        )
    })
}
