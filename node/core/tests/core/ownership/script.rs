//! Runs lines of a scenario, and writes them down with their results.

use std::fmt::Write as _;

use confman_core::ids::Timestamp;
use confman_testing::builders::seconds;
use confman_testing::world::World;

use crate::scenario::ScenarioRunner;

#[derive(Clone)]
pub(super) struct Script {
    runner: ScenarioRunner,
    text: String,
}

impl Script {
    pub(super) fn at_version(version: u16) -> Self {
        Self {
            runner: ScenarioRunner::at_version(version),
            text: String::new(),
        }
    }

    pub(super) fn world(&self) -> &World {
        &self.runner.world
    }

    pub(super) fn run(&mut self, line: &str) -> String {
        let result = self.runner.execute_line(line);
        let separator = if self.was_refused() { ": " } else { "" };
        writeln!(self.text, "{line} => {result}{separator}{}", self.runner.refusal).expect("a string grows");
        result
    }

    pub(super) fn was_refused(&self) -> bool {
        !self.runner.refusal.is_empty()
    }

    /// The ID of the request that the last line has opened, if any.
    pub(super) fn opened_request(&self) -> Option<String> {
        let id = format!("pr-{}", self.world().log.len());
        self.world().request(&id).is_some().then_some(id)
    }

    /// A number that no earlier line had.
    pub(super) fn next_number(&self) -> u64 {
        self.world().next_position().index
    }

    pub(super) fn now(&self) -> i64 {
        to_seconds(self.world().now)
    }

    /// The scenario so far, with `comment` as its last line.
    pub(super) fn ending_with(&self, comment: &str) -> String {
        format!("{}# {comment}\n", self.text)
    }
}

/// The seconds since the bootstrap, in which a scenario gives times.
pub(super) fn to_seconds(time: Timestamp) -> i64 {
    (time.as_millis() - seconds(0).as_millis()) / 1000
}
