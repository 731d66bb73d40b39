//! The outcomes that cases wait for and assert.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;

use super::case::{Case, Change, GOOD, is_condition_true};
use crate::harness::console::PollResult;
use crate::harness::kubectl::{condition, text_at};

/// Final reasons of the `Delivered` condition; after one of them, waiting for another reason is pointless.
const FINAL_REASONS: [&str; 5] = ["Delivered", "Untested", "Undone", "Replaced", "CrashLooping"];

/// The fields that any write to a stage's Deployment or `ConfigMap` would change.
#[derive(Debug, PartialEq)]
pub(super) struct StageVersion {
    generation: Value,
    config_map: Value,
}

impl Case<'_> {
    /// Waits until the request's `Delivered` condition has `reason`, and returns its message. Fails at any other outcome.
    pub(super) fn await_reason(&self, change: &Change, reason: &str) -> anyhow::Result<String> {
        self.await_message(change, reason, &[])
    }

    /// Like `await_reason`, but also waits until the message contains all of `expected`: a slow pod start can block a
    /// rollout before the expected cause does.
    fn await_message(&self, change: &Change, reason: &str, expected: &[&str]) -> anyhow::Result<String> {
        let message = self.wait(&format!("{reason} {expected:?}"), || {
            let request = self.watcher.get("publishrequest", &change.request);
            let (found, message) = reason_and_message(&request, "Delivered");
            if found == reason && expected.iter().all(|part| message.contains(part)) {
                return Ok(PollResult::Found(message.to_owned()));
            }
            anyhow::ensure!(
                !FINAL_REASONS.contains(&found),
                "expected {reason}, but got {found}: {message}"
            );
            Ok(PollResult::NotYet(format!("{found}: {message}")))
        })?;
        self.log(&format!("{reason} after {}: {message}", change.time_since_approval()));
        Ok(message)
    }

    /// Waits until the change is undone, and returns the cause, which must contain all of `expected`.
    pub(super) fn await_undone(&self, change: &Change, expected: &[&str]) -> anyhow::Result<String> {
        let cause = self.await_reason(change, "Undone")?;
        ensure_contains("the cause", &cause, expected)?;
        let mut versions = self.watcher.history("publishrequest", &change.request);
        let sets = self.watcher.history("configset", self.name).into_iter();
        versions.extend(sets.filter(|set| set["status"]["request"] == change.request));
        match versions.iter().find(|object| is_condition_true(object, "Delivered")) {
            Some(object) => anyhow::bail!("the {} was once Delivered: {}", object["kind"], object["status"]),
            None => Ok(cause),
        }
    }

    /// Publishes a bad value with `autoUndo`, calls `meanwhile`, and expects the canary to catch it for the `expected` cause.
    pub(super) fn expect_undo_in_canary(
        &self,
        mode: &str,
        expected: &[&str],
        meanwhile: impl FnOnce(&Change) -> anyhow::Result<()>,
    ) -> anyhow::Result<String> {
        let main = self.main_version();
        let change = self.publish(mode, true)?;
        meanwhile(&change)?;
        let pod = format!("pod {}-", self.canary);
        self.await_undone(&change, &[&["stage canary", &pod], expected].concat())?;
        let elapsed = change.time_since_approval();
        self.await_pods(&self.canary, GOOD)?;
        self.ensure_main_untouched(&main)?;
        Ok(format!(
            "undone in the canary {elapsed} after the approval; main untouched"
        ))
    }

    /// Waits until the request, `ConfigSet` and `ConfigNamespace` all show `reason`, with all of `expected` in the
    /// message. Only the request stays `Ready`.
    pub(super) fn await_stalled(&self, change: &Change, reason: &str, expected: &[&str]) -> anyhow::Result<()> {
        self.await_message(change, reason, expected)?;
        for kind in ["configset", "confignamespace"] {
            self.wait_until("Ready=False and Stalled=True", kind, self.name, |object| {
                let reasons_match = ["Delivered", "Ready", "Stalled"]
                    .iter()
                    .all(|kind| reason_and_message(object, kind).0 == reason);
                reasons_match && is_condition_true(object, "Stalled") && !is_condition_true(object, "Ready")
            })?;
        }
        for (kind, name) in self.objects(change) {
            let table = self.kubectl(&["get", kind, name])?;
            ensure_contains("kubectl get", &table, &["DELIVERY", reason])?;
        }
        Ok(())
    }

    /// Fails unless the request keeps `reason` for `time`.
    pub(super) fn ensure_stays(&self, change: &Change, reason: &str, time: Duration) -> anyhow::Result<()> {
        let before = self.watcher.history("publishrequest", &change.request).len();
        std::thread::sleep(time);
        self.watcher.ensure_running()?;
        for request in &self.watcher.history("publishrequest", &change.request)[before - 1..] {
            let (found, message) = reason_and_message(request, "Delivered");
            anyhow::ensure!(found == reason, "{reason} turned into {found}: {message}");
        }
        Ok(())
    }

    /// Waits until both stages run `mode`, and the request, `ConfigSet` and `ConfigNamespace` are healthy.
    pub(super) fn await_delivered(&self, change: &Change, mode: &str) -> anyhow::Result<()> {
        self.await_reason(change, "Delivered")?;
        for (kind, name) in self.objects(change) {
            self.wait_until("Ready and Delivered", kind, name, |object| {
                is_condition_true(object, "Ready")
                    && is_condition_true(object, "Delivered")
                    && !is_condition_true(object, "Stalled")
            })?;
        }
        self.await_pods(&self.canary, mode)?;
        self.await_pods(self.name, mode)
    }

    pub(super) fn ensure_never(&self, change: &Change, reason: &str) -> anyhow::Result<()> {
        for request in self.watcher.history("publishrequest", &change.request) {
            let (found, message) = reason_and_message(&request, "Delivered");
            anyhow::ensure!(found != reason, "the request was once {reason}: {message}");
        }
        Ok(())
    }

    pub(super) fn main_version(&self) -> StageVersion {
        StageVersion {
            generation: self.watcher.get("deployment", self.name)["metadata"]["generation"].clone(),
            config_map: self.watcher.get("configmap", self.name)["metadata"]["resourceVersion"].clone(),
        }
    }

    pub(super) fn ensure_main_untouched(&self, before: &StageVersion) -> anyhow::Result<()> {
        let now = self.main_version();
        anyhow::ensure!(now == *before, "the main stage went from {before:?} to {now:?}");
        Ok(())
    }

    /// Fails unless the comment of an event in the audit log contains `cause`.
    pub(super) fn ensure_audited(&self, cause: &[&str]) -> anyhow::Result<()> {
        let printed = self.kubectl(&["confman", "audit", self.name, "-o", "json"])?;
        let log: Value = serde_json::from_str(&printed).context("parse the audit log")?;
        let events = log["items"].as_array().into_iter().flatten();
        let comments: Vec<_> = events.map(|event| text_at(event, "/comment")).collect();
        let is_audited = comments
            .iter()
            .any(|comment| cause.iter().all(|part| comment.contains(part)));
        anyhow::ensure!(is_audited, "no comment in the audit log has {cause:?}: {comments:?}");
        Ok(())
    }

    fn objects<'b>(&self, change: &'b Change) -> [(&'static str, &'b str); 3] {
        [
            ("publishrequest", &change.request),
            ("configset", self.name),
            ("confignamespace", self.name),
        ]
    }
}

/// Both are empty if the condition is missing.
pub(super) fn reason_and_message<'a>(object: &'a Value, kind: &str) -> (&'a str, &'a str) {
    condition(object, kind).map_or(("", ""), |found| {
        (text_at(found, "/reason"), text_at(found, "/message"))
    })
}

pub(super) fn ensure_contains(what: &str, text: &str, expected: &[&str]) -> anyhow::Result<()> {
    for part in expected {
        anyhow::ensure!(text.contains(part), "{what} lacks {part:?}: {text}");
    }
    Ok(())
}
