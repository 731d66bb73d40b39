//! Builds the operator's moves of a rollout for a scenario, and tells what that rollout withholds.

use confman_core::namespace::iter_lineage;
use confman_core::proposal::{Command, MoveRollout, RolloutStep};
use confman_core::rollout::{Batch, ChangeState, Rollout};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_testing::builders::{key, path};
use confman_testing::world::{World, lineage};

use super::step::Step;

fn load(world: &World, at: &str) -> Rollout {
    let namespace = world.namespace(at).expect("a namespace");
    namespace.active_rollout().expect("a rollout").clone()
}

impl Step<'_> {
    /// The command for `verb`, or `None` if the verb is unknown.
    pub(super) fn rollout_command(&self, world: &World, verb: &str) -> Option<Command> {
        let step = match verb {
            "starts" => RolloutStep::Start,
            "advances" => RolloutStep::Advance,
            "retries" => RolloutStep::Retry,
            "halts" => RolloutStep::Fail {
                cause: "the canary crashes".to_owned(),
            },
            _ => return None,
        };
        let (namespace, rollout) = (path(self.target), load(world, self.target));
        let revision = rollout.revision;
        let batches = rollout.batches(iter_lineage(&lineage(&world.state, &namespace)), false);
        let best = batches.into_iter().next().filter(|_| step == RolloutStep::Start);
        Some(Command::MoveRollout(MoveRollout {
            namespace,
            revision,
            step,
            batch: best.map(|changes| Batch { revision, changes }),
        }))
    }
}

pub(super) fn describe_ledger(world: &World, at: &str) -> String {
    let mut states = Vec::new();
    for change in load(world, at).changes {
        states.push(match change.state {
            ChangeState::Queued => "queued",
            ChangeState::Running => "running",
            ChangeState::Paused => "paused",
            ChangeState::Failed(_) => "failed",
        });
        states.extend((change.first_index < change.index).then_some("(merged)"));
        states.extend(change.kept_by.is_some().then_some("(kept)"));
    }
    format!("[{}]", states.join(" "))
}

/// Names the version with which a change on top of version `base` is compared.
pub(super) fn describe_baseline(world: &World, at: &str, name: &str, base: &str) -> String {
    let layer = History::new(&world.state).last_good_at(&path(at), &key(name), base.parse().expect("a number"));
    format!("version {}", layer.expect("memory is always readable").number)
}

pub(super) fn last_good_value(world: &World, at: &str, name: &str) -> Option<ConfigValue> {
    let Some(number) = load(world, at).earlier_values(|_| false).version(&path(at), &key(name)) else {
        return world.live_version(at, name)?.value;
    };
    let version = world.state.version(&path(at), &key(name), number);
    version.expect("memory is always readable")?.value
}
