//! Piles up one team's unsettled changes, and does repeatable work among them. No operator runs, so only people move
//! rollouts.

use serde_json::{Value, json};

use super::session::{Session, VIEWER, action_path};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use crate::load::application::VALUE_BYTES;
use crate::load::rollouts::canary_rollout;

const TEAM: &str = "/team";
const ROLLOUT: &str = "rollouts/team";
const REQUIRED_KEY: &str = "config/team/name";
const ACTIVATIONS: &str = "publish-requests?state=active&keys=true&limit=100";
/// The same at every size, and enough for each edit to change another line.
const FILE_LINES: usize = 64;

#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    /// One edit of a file is in its canary, and the others are queued behind it.
    ReadRollout,
    Abort,
    /// Promotes another key's change, past the aborted edit and those that need it.
    StartAnother,
    /// One standby change was activated repeatedly.
    ListActivations,
    NowWithActivations,
    EndActivations,
    /// Each of the other keys has a temporary value, and a schema requires this one.
    WriteAmongTemporary,
    NowWithTemporary,
    /// One change of a parent is queued or running in the rollout of each child.
    NowWithRollouts {
        user: &'static str,
        is_running: bool,
    },
}

pub(super) struct Backlog {
    pub(super) session: Session,
    work: Work,
    /// Number of edits, activations, temporary values or children.
    size: usize,
    /// The request of the standby change, if there is one.
    standby: Value,
    values_written: u64,
}

impl Backlog {
    /// Needs a new node.
    pub(super) async fn create(session: Session, work: Work, size: usize) -> anyhow::Result<Self> {
        let mut backlog = Self {
            session,
            work,
            size,
            standby: Value::Null,
            values_written: 0,
        };
        match work {
            Work::ReadRollout | Work::Abort => backlog.queue_edits().await?,
            Work::StartAnother => {
                backlog.queue_edits().await?;
                backlog.decide("abort").await?;
                backlog.publish_key().await?;
            }
            Work::ListActivations | Work::NowWithActivations | Work::EndActivations => {
                backlog.add_activations().await?;
            }
            Work::WriteAmongTemporary | Work::NowWithTemporary => backlog.add_temporary_values().await?,
            Work::NowWithRollouts { is_running, .. } => backlog.roll_out_in_children(is_running).await?,
        }
        Ok(backlog)
    }

    /// Does the measured work once, and returns the node's answer.
    pub(super) async fn perform(&mut self) -> anyhow::Result<Value> {
        match self.work {
            Work::ReadRollout => self.session.get(AUTHOR, ROLLOUT).await,
            Work::Abort => self.decide("abort").await,
            Work::StartAnother => self.decide("promote").await,
            Work::ListActivations => self.session.get(AUTHOR, ACTIVATIONS).await,
            Work::NowWithActivations | Work::NowWithTemporary => self.session.get(AUTHOR, "now").await,
            Work::EndActivations => self.activate(&json!({"end": true})).await,
            Work::WriteAmongTemporary => {
                let value = self.next_value();
                self.session.put(REQUIRED_KEY, &value).await
            }
            Work::NowWithRollouts { user, .. } => self.session.get(user, "now").await,
        }
    }

    /// Checks that [`Self::perform`] did what it claims, and restores what it used up.
    pub(super) async fn check_and_reset(&mut self, answer: &Value) -> anyhow::Result<()> {
        match self.work {
            Work::ReadRollout => self.expect_edits(answer, "RollingOut", None)?,
            Work::Abort => {
                self.expect_edits(answer, "Failed", None)?;
                let retried = self.decide("retry").await?;
                self.expect_edits(&retried, "RollingOut", None)?;
            }
            Work::StartAnother => {
                self.expect_edits(answer, "Failed", Some("RollingOut"))?;
                self.finish_rollout().await?;
                self.publish_key().await?;
            }
            Work::ListActivations => self.expect_activations(answer)?,
            // 0.5.0 shows a row for each activation, and later releases one for the switch.
            Work::NowWithActivations => {
                anyhow::ensure!(answer["items"][0]["kind"] == "switch", "Now shows no switch: {answer}");
            }
            Work::EndActivations => {
                expect_items(&self.session.get(AUTHOR, ACTIVATIONS).await?, 0)?;
                self.activate_repeatedly().await?;
            }
            Work::NowWithRollouts { user, .. } => {
                expect_items(answer, self.size)?;
                let item = &answer["items"][0];
                anyhow::ensure!(
                    item["action"].is_null() == (user == VIEWER),
                    "the {user} gets the wrong action: {item}"
                );
            }
            Work::NowWithTemporary => {
                let item = &answer["items"][0];
                anyhow::ensure!(item["action"]["action"] == "undo", "Now offers no undo: {item}");
            }
            Work::WriteAmongTemporary => {}
        }
        Ok(())
    }

    async fn create_namespace(&mut self, path: &str, governance: Value, has_rollout: bool) -> anyhow::Result<()> {
        let rollout = has_rollout.then(canary_rollout);
        let body = json!({"path": path, "settings": {"governance": governance, "rollout": rollout}});
        self.session.post(AUTHOR, "namespaces", &body).await?;
        Ok(())
    }

    fn next_value(&mut self) -> Value {
        self.values_written += 1;
        Value::String(crate::load::value(self.values_written, VALUE_BYTES))
    }

    async fn publish_key(&mut self) -> anyhow::Result<Value> {
        let value = self.next_value();
        self.session
            .publish(&json!({"namespace": TEAM, "key": "mode", "value": value}))
            .await
    }

    async fn queue_edits(&mut self) -> anyhow::Result<()> {
        self.create_namespace(TEAM, reviewed_governance(), true).await?;
        self.session.publish(&file_after(0)).await?;
        self.finish_rollout().await?;
        self.session.publish(&file_after(1)).await?;
        self.decide("promote").await?;
        for edits in 2..=self.size {
            self.session.publish(&file_after(edits)).await?;
        }
        Ok(())
    }

    async fn decide(&mut self, action: &str) -> anyhow::Result<Value> {
        let decision = json!({"action": action, "comment": "benchmark"});
        self.session.post(REVIEWER, ROLLOUT, &decision).await
    }

    /// Skips the stages and then the bake. Each takes two people.
    async fn finish_rollout(&mut self) -> anyhow::Result<()> {
        for (user, is_full) in [(REVIEWER, true), (AUTHOR, true), (REVIEWER, false), (AUTHOR, false)] {
            let decision = json!({"action": "promote", "full": is_full, "comment": "benchmark"});
            self.session.post(user, ROLLOUT, &decision).await?;
        }
        Ok(())
    }

    /// Checks the states of the first edit, of the queued ones, and of another key's change.
    fn expect_edits(&self, rollout: &Value, first: &str, another: Option<&str>) -> anyhow::Result<()> {
        let mut expected = vec![first];
        expected.resize(self.size, "Queued");
        expected.extend(another);
        let changes = rollout["changes"].as_array().into_iter().flatten();
        let states: Vec<&str> = changes.filter_map(|change| change["state"].as_str()).collect();
        anyhow::ensure!(states == expected, "the changes are {states:?} instead of {expected:?}");
        Ok(())
    }

    async fn add_activations(&mut self) -> anyhow::Result<()> {
        self.create_namespace(TEAM, reviewed_governance(), false).await?;
        self.publish_key().await?;
        let change = json!({"namespace": TEAM, "key": "mode", "value": "off", "standby": "off", "expiresAfter": "1h"});
        self.standby = self.session.publish(&change).await?;
        self.activate_repeatedly().await
    }

    async fn activate(&mut self, body: &Value) -> anyhow::Result<Value> {
        let path = action_path(&self.standby, "activate")?;
        self.session.post(REVIEWER, &path, body).await
    }

    async fn activate_repeatedly(&mut self) -> anyhow::Result<()> {
        for _ in 0..self.size {
            self.activate(&json!({})).await?;
        }
        let listed = self.session.get(AUTHOR, ACTIVATIONS).await?;
        self.expect_activations(&listed)
    }

    /// Activating again extends the one activation. 0.5.0 adds another.
    fn expect_activations(&self, page: &Value) -> anyhow::Result<()> {
        expect_items(page, 1).or_else(|_| expect_items(page, self.size))
    }

    async fn add_temporary_values(&mut self) -> anyhow::Result<()> {
        self.create_namespace(TEAM, json!({"inherit": true}), false).await?;
        self.session.put(REQUIRED_KEY, &json!("first")).await?;
        for number in 0..self.size {
            let key = format!("key-{number}");
            self.session.put(&format!("config{TEAM}/{key}"), &json!(0)).await?;
            let change = json!({"namespace": TEAM, "key": key, "value": 1, "expiresAfter": "1h"});
            self.session.publish(&change).await?;
        }
        expect_items(&self.session.get(AUTHOR, "now").await?, self.size)?;

        let path = format!("namespaces{TEAM}");
        let mut namespace = self.session.get(AUTHOR, &path).await?;
        namespace["settings"]["governance"]["schema"] = json!({"inline": r#"{"required": ["name"]}"#});
        self.session.put(&path, &namespace["settings"]).await?;
        let (status, _) = self.session.send(AUTHOR, "DELETE", REQUIRED_KEY, "").await?;
        anyhow::ensure!(status == 422, "deleting the required key is answered with {status}");
        Ok(())
    }

    async fn create_children(&mut self) -> anyhow::Result<()> {
        self.create_namespace(TEAM, reviewed_governance(), false).await?;
        self.publish_key().await?;
        for number in 1..=self.size {
            self.create_namespace(&format!("{TEAM}/{number}"), json!({"inherit": true}), true)
                .await?;
        }
        Ok(())
    }

    async fn roll_out_in_children(&mut self, is_running: bool) -> anyhow::Result<()> {
        self.create_children().await?;
        let change = json!({"namespace": TEAM, "key": "mode", "value": "new", "undoWindow": "1h"});
        self.session.publish(&change).await?;
        if !is_running {
            return self.expect_in_children("Queued").await;
        }
        let promotion = json!({"action": "promote"});
        for number in 1..=self.size {
            self.session
                .post(REVIEWER, &format!("{ROLLOUT}/{number}"), &promotion)
                .await?;
        }
        self.expect_in_children("RollingOut").await
    }

    async fn expect_in_children(&mut self, state: &str) -> anyhow::Result<()> {
        for number in [1, self.size] {
            let rollout = self.session.get(AUTHOR, &format!("{ROLLOUT}/{number}")).await?;
            anyhow::ensure!(
                rollout["changes"][0]["state"] == state,
                "the change is not {state}: {rollout}"
            );
        }
        Ok(())
    }
}

fn reviewed_governance() -> Value {
    json!({
        "inherit": true,
        "workflow": {"requireApproval": true, "minApprovers": 1},
        "roles": {"viewer": [format!("user:{}/{VIEWER}", TokenIssuer::REALM)]},
    })
}

/// The change that gives a file its text after `edits` edits, each of another line.
fn file_after(edits: usize) -> Value {
    let lines: Vec<_> = (0..FILE_LINES)
        .map(|line| format!("setting-{line} = {}\n", u8::from(line < edits)))
        .collect();
    json!({"namespace": TEAM, "key": "app.conf", "text": lines.concat()})
}

fn expect_items(page: &Value, expected: usize) -> anyhow::Result<()> {
    let count = page["items"].as_array().map_or(0, Vec::len);
    anyhow::ensure!(count == expected, "{count} items are listed instead of {expected}");
    Ok(())
}
