//! Random workflows, schemas and freezes.

use proptest::prelude::RngExt as _;
use serde_json::{Value, json};

use super::super::model::{KEYS, Path};
use super::super::replica::timestamp;
use super::{Generator, MINUTE};
use crate::inheritance::tree::schema;

impl Generator {
    /// Generates a workflow at least as strict as the ancestors'. Deeper namespaces tend to be stricter.
    pub(super) fn workflow(&mut self, path: Path) -> Value {
        let floor = (path != "/").then(|| self.state.policy(self.state.parent(path)));
        let is_reviewed = floor.as_ref().is_some_and(|floor| floor.requires_approval)
            || self.chance(if path.len() > 2 { 70 } else { 15 });
        let min_approvers = floor.map_or(1, |floor| floor.min_approvers);
        let approvers = if is_reviewed { self.pick(&[1, 2, 2, 3]) } else { 1 };
        let mut workflow = json!({"requireApproval": is_reviewed, "minApprovers": min_approvers.max(approvers)});
        if self.chance(20) {
            workflow = json!({});
        }
        for (percent, field, values) in [
            (12, "publish", vec![json!("manual")]),
            (
                50,
                "rollback",
                vec![json!("instant"), json!("instant"), json!("reviewed")],
            ),
            (15, "maxUndoWindow", vec![json!("0s"), json!("1m")]),
            (30, "protectInherited", vec![json!(true), json!(false)]),
        ] {
            if self.chance(percent) {
                workflow[field] = self.pick(&values);
            }
        }
        workflow
    }

    pub(super) fn schema(&mut self) -> Value {
        let mut rules = json!({"properties": {}});
        for _ in 0..self.pick(&[1, 1, 2]) {
            let key = if self.chance(50) { self.key } else { self.pick(&KEYS) };
            match self.random.random_range(0..10) {
                0..2 => rules["properties"][key]["maximum"] = json!(self.pick(&[2, 3, 4])),
                2 => rules["properties"][key]["minimum"] = json!(2),
                3..5 => rules["required"] = json!([key]),
                5..7 => {
                    let other = self.pick(&KEYS.into_iter().filter(|other| *other != key).collect::<Vec<_>>());
                    rules["if"] = json!({"required": [other], "properties": {other: {"minimum": 2}}});
                    rules["then"] = json!({"properties": {key: {"maximum": 2}}});
                }
                7 => rules["properties"][key]["x-confman-immutable"] = json!(true),
                _ => rules["properties"][key]["x-confman-encrypted"] = json!(true),
            }
        }
        schema(rules)
    }

    pub(super) fn freeze(&mut self) -> Value {
        let from = self.now + self.pick(&[0, 0, 0, MINUTE]);
        json!({"from": timestamp(from), "until": timestamp(from + self.pick(&[2, 5, 10]) * MINUTE)})
    }
}
