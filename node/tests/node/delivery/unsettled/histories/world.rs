//! Runs the commands of one history, and records what the node has accepted. It predicts nothing.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::rollout::RolloutStep;
use serde_json::{Value, json};

use super::command::{Action, Command, Edit, FILE, GUARDED, Kind, SECRET};
use crate::delivery::rollouts::{fail, roles};
use crate::delivery::temporary::with_options;
use crate::delivery::unsettled::site::{
    Answer, LEVELS, PARENT, PROD, REGION, Site, Values, items, temporary, urgent, with_dba,
};
use crate::inheritance::tree::{encrypted, frozen, merged, reviewed, schema, undoable, unfrozen};

pub(super) struct Change {
    pub(super) edit: Edit,
    pub(super) request: Value,
    pub(super) has_ended: bool,
}

/// A change that a rollout lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Listed {
    pub(super) level: usize,
    pub(super) step: usize,
    pub(super) has_failed: bool,
}

pub(super) struct World {
    pub(super) site: Site,
    pub(super) changes: BTreeMap<usize, Change>,
    /// Whether production's schema requires `host` beside `port`.
    pub(super) relates_keys: bool,
    pub(super) frozen: [bool; 3],
    pub(super) staged: [bool; 3],
    pub(super) inherits: bool,
    /// The last step that has set `inherit`.
    pub(super) inherit_step: Option<usize>,
    /// For each key whose `final` flag was ever set, the last such step and the flag.
    pub(super) finals: BTreeMap<&'static str, (usize, bool)>,
    /// The last request, as its reviewers saw it.
    pub(super) shown: Value,
    log: Vec<String>,
}

impl World {
    /// Takes steps 0 and 1, which give the parent and production settled values. Then adds a rollout to every level.
    pub(super) async fn new(title: String, relates_keys: bool) -> Self {
        let mut rules = json!({"properties": {}});
        for key in ["mode", GUARDED, "host", "port"] {
            rules["properties"][key] = json!({"pattern": "^v[0-9]+$"});
        }
        if relates_keys {
            rules["dependentRequired"] = json!({"port": ["host"]});
        }
        let site = Site::new(encrypted(SECRET), merged(reviewed(2), schema(rules))).await;
        // The region needs roles and secrets of its own for the times when it inherits none.
        let mut own_roles = roles();
        if std::env::var_os("CONFMAN_RELEASED").is_none() {
            own_roles["roles"]["secretReader"] = json!(["user:corp/ada"]);
        }
        site.govern(REGION, merged(merged(own_roles, with_dba()), encrypted(SECRET)))
            .await
            .expect("the rule applies");
        let mut world = Self {
            site,
            changes: BTreeMap::new(),
            relates_keys,
            frozen: [false; 3],
            staged: [true; 3],
            inherits: true,
            inherit_step: None,
            finals: BTreeMap::new(),
            shown: Value::Null,
            log: vec![format!("{title}; port requires host: {relates_keys}")],
        };
        let parent = vec![
            ("mode", "v0"),
            (GUARDED, "v0"),
            (FILE, "a=v0\nb=v0\nc=v0\n"),
            (SECRET, "swordfish-v0"),
        ];
        for (level, values) in [(PARENT, parent), (PROD, vec![("mode", "v1")])] {
            let values = values
                .into_iter()
                .map(|(key, value)| (key, Some(value.to_owned())))
                .collect();
            let command = Command::Publish(Edit {
                level,
                kind: Kind::Permanent,
                values,
            });
            world
                .run(level, &command)
                .await
                .expect("the first values are published");
        }
        for level in LEVELS {
            world.site.add_rollout(level).await;
        }
        world
    }

    pub(super) fn note(&mut self, text: &str) {
        self.log.push(format!("    {text}"));
    }

    pub(super) async fn run(&mut self, step: usize, command: &Command) -> Answer {
        self.log.push(format!("{step:3} {command:?}"));
        let outcome = Box::pin(self.execute(step, command)).await;
        let summary = match &outcome {
            Ok(body) if body["id"].is_string() => format!(" => {}, approvals: {}", body["id"], approvals(body)),
            Ok(_) => String::new(),
            Err(refusal) => format!(
                " => refused: {}",
                refusal.get("violations").unwrap_or(&refusal["detail"])
            ),
        };
        self.log.last_mut().expect("the step is logged").push_str(&summary);
        outcome
    }

    async fn execute(&mut self, now: usize, command: &Command) -> Answer {
        match command.clone() {
            Command::Publish(edit) => self.publish(now, edit).await,
            Command::Move { level, action, step } => self.move_rollout(level, action, step).await,
            Command::Undo(step) => {
                let change = self.changes.get_mut(&step).expect("the change was published");
                self.site.try_undo(&change.request).await?;
                change.has_ended = true;
                Ok(Value::Null)
            }
            Command::Freeze { level, is_on } => {
                let body = self
                    .site
                    .govern(level, if is_on { frozen() } else { unfrozen() })
                    .await?;
                let body = self.withdraw_if_waiting("ada", body).await?;
                self.frozen[level] = is_on;
                Ok(body)
            }
            Command::Rollout { level, is_on } => {
                let body = self.site.set_rollout(level, is_on).await?;
                let body = self.withdraw_if_waiting("ada", body).await?;
                self.staged[level] = is_on;
                Ok(body)
            }
            Command::Final { key, is_on } => {
                let response = self.site.tree.set_final(key, is_on).await;
                let body = self.site.approve_governance(&response).await?;
                let body = self.withdraw_if_waiting("ada", body).await?;
                self.finals.insert(key, (now, is_on));
                Ok(body)
            }
            Command::Inherit(is_on) => {
                let body = self.site.govern(REGION, json!({"inherit": is_on})).await?;
                let body = self.withdraw_if_waiting("ada", body).await?;
                self.inherits = is_on;
                self.inherit_step = Some(now);
                Ok(body)
            }
        }
    }

    /// Withdraws a request that waits for a freeze. The leader would publish it at a time that no seed determines.
    async fn withdraw_if_waiting(&self, requester: &str, body: Value) -> Answer {
        if body["state"] == "Approved" {
            self.site
                .tree
                .decide(requester, &body, "withdraw")
                .await
                .assert_status(200);
            return Err(json!({"detail": "it waits for a freeze", "isWaiting": true}));
        }
        assert!(body["state"].is_null() || body["state"] == "Published", "{body}");
        Ok(body)
    }

    async fn publish(&mut self, step: usize, edit: Edit) -> Answer {
        let body = match edit.kind {
            Kind::Permanent => undoable(edit.to_json()),
            Kind::Urgent => urgent(edit.to_json()),
            Kind::Temporary => temporary(edit.to_json()),
            Kind::Switch => with_options(edit.to_json(), json!({"standby": format!("switch-{step}")})),
        };
        self.shown = self.site.submit(edit.level, body).await?;
        let approved = self.site.approve(self.shown.clone()).await?;
        let request = if edit.kind == Kind::Switch {
            let activation = self.site.try_activate(&approved).await;
            // The leader would otherwise keep checking the standby changes of every finished history.
            self.site
                .tree
                .decide("eve", &approved, "withdraw")
                .await
                .assert_status(200);
            activation?
        } else {
            self.withdraw_if_waiting("eve", approved).await?
        };
        self.changes.insert(
            step,
            Change {
                edit,
                request: request.clone(),
                has_ended: false,
            },
        );
        Ok(request)
    }

    async fn move_rollout(&self, level: usize, action: Action, step: usize) -> Answer {
        let request = &self.changes[&step].request;
        let moved = match action {
            Action::Promote => return self.site.try_decide(level, "promote", request).await,
            Action::Abort => return self.site.try_decide(level, "abort", request).await,
            Action::Retry => return self.site.try_decide(level, "retry", request).await,
            Action::Deliver => return self.site.try_deliver(level, request).await,
            Action::Start => self.site.operate(level, RolloutStep::Start).await,
            Action::Fail => self.site.operate(level, fail()).await,
        };
        moved
            .map(|()| Value::Null)
            .map_err(|error| json!({"detail": error.to_string()}))
    }

    pub(super) fn step_of(&self, id: &Value) -> Option<usize> {
        let found = self.changes.iter().find(|(_, change)| change.request["id"] == *id);
        found.map(|(step, _)| *step)
    }

    /// Lists the edits of `key` at `level` that have not ended, newest first.
    pub(super) fn edits(&self, level: usize, key: &str) -> Vec<&Edit> {
        let standing = self.changes.values().rev().filter(|change| !change.has_ended);
        let edits = standing.map(|change| &change.edit);
        edits
            .filter(|edit| edit.level == level && edit.values.contains_key(key))
            .collect()
    }

    pub(super) fn changes_after(&self, step: usize) -> impl Iterator<Item = &Change> {
        self.changes.range(step + 1..).map(|(_, change)| change)
    }

    pub(super) async fn listed(&self) -> BTreeSet<Listed> {
        let mut listed = BTreeSet::new();
        for level in LEVELS {
            for change in self.site.unfinished(level).await {
                if let Some(step) = self.step_of(&change["requestId"]) {
                    listed.insert(Listed {
                        level,
                        step,
                        has_failed: change["state"] == "Failed",
                    });
                }
            }
        }
        listed
    }

    /// Returns what the canary and the other application get at each level.
    pub(super) async fn views(&self) -> Vec<[Values; 2]> {
        let mut views = Vec::new();
        for level in LEVELS {
            views.push(self.site.views(level).await);
        }
        views
    }

    pub(super) async fn lift_freezes(&mut self, step: usize) {
        for level in LEVELS {
            if self.frozen[level] {
                self.run(step, &Command::Freeze { level, is_on: false })
                    .await
                    .expect("the freeze is lifted");
            }
        }
    }

    /// Moves every rollout until nothing moves, and returns the refusals that are left.
    pub(super) async fn drain(&mut self, retries: bool) -> Vec<Value> {
        self.note(if retries {
            "everything is retried and promoted"
        } else {
            "everything is promoted"
        });
        let mut refusals = Vec::new();
        for level in LEVELS {
            let mut moves = 0;
            loop {
                if let Err(left) = self.move_any(level, retries).await {
                    refusals.extend(left);
                    break;
                }
                moves += 1;
                assert!(moves < 200, "law 6: the rollout of level {level} never finishes");
            }
        }
        refusals
    }

    /// Makes the first move that the node accepts: that of its own choice, or else one by name.
    async fn move_any(&self, level: usize, retries: bool) -> Result<(), Vec<Value>> {
        let mut moves = Vec::new();
        for change in self.site.unfinished(level).await {
            let id = change["requestId"]
                .as_str()
                .map_or_else(|| format!("write-{}", change["index"]), str::to_owned);
            if change["state"] != "Failed" || change["isActivation"] == true {
                moves.push(("promote", json!({"id": id})));
            } else if retries {
                moves.push(("retry", json!({"id": id})));
            }
        }
        if !moves.is_empty() {
            moves.insert(0, ("promote", Value::Null));
        }
        let mut refusals = Vec::new();
        for (action, request) in moves {
            match self.site.try_decide(level, action, &request).await {
                Ok(_) => return Ok(()),
                Err(mut refusal) => refusals.push(refusal["detail"].take()),
            }
        }
        Err(refusals)
    }

    /// Returns whether a documented rule explains why the change of `step` cannot end.
    pub(super) fn may_refuse_ending(&self, step: usize, refusal: &Value) -> bool {
        let edit = &self.changes[&step].edit;
        let breaks_relation = refusal.to_string().contains("host") && self.relates_keys;
        let was_final = edit.values.keys().any(|key| self.finals.contains_key(key));
        let replaces =
            |later: &Change| !later.has_ended && later.edit.level == edit.level && later.edit.shares_key_with(edit);
        let ends_independently = |later: &Change| edit.kind.expires() && later.edit.kind.expires();
        let is_replaced = self
            .changes_after(step)
            .any(|later| replaces(later) && !ends_independently(later));
        breaks_relation || was_final || is_replaced
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}\n", self.log.join("\n"));
        }
    }
}

pub(super) fn approvals(request: &Value) -> usize {
    items(&request["approvers"]).len()
}
