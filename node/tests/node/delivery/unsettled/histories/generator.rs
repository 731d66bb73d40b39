//! Chooses the commands of a history. Most concern one key, so that the changes overlap.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::Rng as _;
use proptest::test_runner::{RngAlgorithm, TestRng};

use super::command::{Action, Command, Edit, FILE, FORBIDDEN, GUARDED, KEYS, Kind, SECRET, SECRET_PREFIX};
use super::world::{Listed, World};
use crate::delivery::unsettled::site::{LEVELS, PARENT, PROD, REGION};

pub(super) struct Generator {
    random: TestRng,
    focus: &'static str,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        let random = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
        let mut generator = Self { random, focus: FILE };
        generator.focus = generator.pick(&["mode", "mode", GUARDED, GUARDED, GUARDED, "host", FILE, SECRET]);
        generator
    }

    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.random.next_u32() as usize % limit
    }

    pub(super) fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    fn key(&mut self) -> &'static str {
        if self.below(4) == 0 {
            self.pick(&KEYS)
        } else {
            self.focus
        }
    }

    /// Chooses the command of `step`. A move takes one of `actions` on one of `listed`.
    pub(super) fn command(
        &mut self,
        world: &World,
        step: usize,
        listed: &BTreeSet<Listed>,
        actions: &[Action],
    ) -> Command {
        // A long freeze would leave little to test.
        if let Some(level) = world.frozen.iter().position(|is_frozen| *is_frozen)
            && self.below(3) == 0
        {
            return Command::Freeze { level, is_on: false };
        }
        let mut standing: Vec<usize> = world.changes.keys().rev().copied().collect();
        standing.retain(|earlier| *earlier > 0 && !world.changes[earlier].has_ended);
        standing.truncate(3);
        match self.below(20) {
            0..6 if !listed.is_empty() => self.rollout_move(world, listed, actions),
            6..9 if !standing.is_empty() => Command::Undo(self.pick(&standing)),
            9..12 => self.setting(world),
            _ => {
                let kind = self.pick(&[
                    Kind::Permanent,
                    Kind::Permanent,
                    Kind::Urgent,
                    Kind::Temporary,
                    Kind::Switch,
                ]);
                let level = self.pick(&[PARENT, PARENT, PARENT, PROD, PROD, REGION]);
                Command::Publish(self.edit(world, step, level, kind))
            }
        }
    }

    fn rollout_move(&mut self, world: &World, listed: &BTreeSet<Listed>, actions: &[Action]) -> Command {
        let listed: Vec<Listed> = listed.iter().copied().collect();
        let mut chosen = self.pick(&listed);
        // Usually only the highest rollout that lists a change can move it.
        if self.below(4) != 0 {
            chosen = *listed
                .iter()
                .find(|other| other.step == chosen.step)
                .expect("the change is listed");
        }
        let mut action = self.pick(actions);
        if world.changes[&chosen.step].edit.kind == Kind::Switch {
            // Histories end a switch by an undo.
            if action == Action::Abort {
                action = Action::Deliver;
            }
        } else if chosen.has_failed && self.below(2) == 0 {
            action = Action::Retry;
        }
        Command::Move {
            level: chosen.level,
            action,
            step: chosen.step,
        }
    }

    fn setting(&mut self, world: &World) -> Command {
        let level = self.pick(&LEVELS);
        match self.below(6) {
            0 | 1 => Command::Freeze {
                level,
                is_on: !world.frozen[level],
            },
            2 => Command::Rollout {
                level,
                is_on: !world.staged[level],
            },
            3 => Command::Inherit(!world.inherits),
            _ => {
                let key = self.pick(&[self.focus, "mode", GUARDED]);
                let is_final = world.finals.get(key).is_some_and(|(_, is_on)| *is_on);
                Command::Final { key, is_on: !is_final }
            }
        }
    }

    pub(super) fn edit(&mut self, world: &World, step: usize, level: usize, kind: Kind) -> Edit {
        let mut keys = vec![self.key()];
        if self.below(3) == 0 {
            keys.push(self.pick(&["host", "port", "mode", FILE, SECRET]));
        }
        let mut values = BTreeMap::new();
        for key in keys {
            values.insert(key, self.value(world, step, level, key));
        }
        Edit { level, kind, values }
    }

    fn value(&mut self, world: &World, step: usize, level: usize, key: &str) -> Option<String> {
        let current = world
            .edits(level, key)
            .into_iter()
            .next()
            .and_then(|edit| edit.value(key));
        if current.is_some() && self.below(if level == PARENT { 8 } else { 3 }) == 0 {
            return None;
        }
        Some(match key {
            FILE => self.edit_one_line(current.unwrap_or("a=none\nb=none\nc=none\n"), step),
            SECRET => format!("{SECRET_PREFIX}v{step}"),
            _ if level == PARENT && self.below(4) == 0 => format!("v{step}{FORBIDDEN}"),
            _ => format!("v{step}"),
        })
    }

    fn edit_one_line(&mut self, text: &str, step: usize) -> String {
        let lines: Vec<&str> = text.lines().collect();
        let line = self.pick(&lines);
        let (name, _) = line.split_once('=').expect("each line is a setting");
        text.replace(line, &format!("{name}=v{step}"))
    }
}
