//! What the pods of a case have really read, according to their logs.
//!
//! A rollout evicts pods, and their logs go with them, so the log of each container is followed from its start.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::Value;

use super::case::{Case, is_serving};
use super::exposure;
use super::manifests::CASE_LABEL;
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;

/// The settings, as the applications log them.
pub(super) const MODE: &str = "mode";
pub(super) const SWITCH: &str = "switch";
const FOLLOW_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct Journal<'a> {
    case: &'a Case<'a>,
    /// Has one file for each pod.
    directory: tempfile::TempDir,
}

/// A `kubectl logs --follow`, which stops on drop.
struct Follower(Child);

impl Drop for Follower {
    fn drop(&mut self) {
        // The process ends by itself with its container.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl<'a> Journal<'a> {
    /// Follows the pods of `case` while `steps` run, and prints their logs if those fail.
    pub(super) fn record(
        case: &'a Case<'a>,
        steps: impl FnOnce(&Self) -> anyhow::Result<String>,
    ) -> anyhow::Result<String> {
        let directory = tempfile::tempdir().context("create a directory for the logs")?;
        let journal = &Self { case, directory };
        let result = std::thread::scope(|scope| -> anyhow::Result<String> {
            let (running, stopped) = mpsc::channel();
            let following = scope.spawn(move || journal.follow_until(&stopped));
            let result = steps(journal);
            drop(running);
            following.join().ok().context("following the logs has panicked")??;
            result
        });
        if result.is_err() {
            for (pod, log) in journal.logs()? {
                let lines: Vec<_> = log.lines().take(20).collect();
                case.log(&format!("log of {pod}: {}", lines.join(" | ")));
            }
        }
        result
    }

    fn follow_until(&self, stopped: &mpsc::Receiver<()>) -> anyhow::Result<()> {
        let mut followers = BTreeMap::<String, Follower>::new();
        while stopped.recv_timeout(FOLLOW_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            for pod in self.case.watcher.list("pod", CASE_LABEL, self.case.name) {
                let container = text_at(&pod, "/status/containerStatuses/0/containerID");
                let needs_follower = match followers.get_mut(container) {
                    Some(follower) => follower.0.try_wait()?.is_some_and(|status| !status.success()),
                    None => !container.is_empty(),
                };
                if needs_follower {
                    followers.insert(container.to_owned(), self.follow(&pod)?);
                }
            }
        }
        Ok(())
    }

    fn follow(&self, pod: &Value) -> anyhow::Result<Follower> {
        let file = File::options().create(true).append(true).open(self.file(pod))?;
        let arguments = ["logs", "--follow", text_at(pod, "/metadata/name")];
        let mut command = self.case.demo.kubectl.command(None, &arguments);
        let process = command.stdout(file).stderr(Stdio::null()).spawn();
        process.map(Follower).context("follow a log")
    }

    /// The name has the UID, because a `StatefulSet` reuses the names of its pods.
    fn file(&self, pod: &Value) -> PathBuf {
        let name = format!("{}_{}", text_at(pod, "/metadata/name"), text_at(pod, "/metadata/uid"));
        self.directory.path().join(name)
    }

    /// Empty until a container of `pod` has started.
    pub(super) fn log(&self, pod: &Value) -> String {
        std::fs::read_to_string(self.file(pod)).unwrap_or_default()
    }

    /// The logs by pod, including the pods that are gone.
    pub(super) fn logs(&self) -> anyhow::Result<BTreeMap<String, String>> {
        let mut logs = BTreeMap::new();
        for entry in std::fs::read_dir(self.directory.path())? {
            let entry = entry?;
            let pod = entry.file_name().to_string_lossy().into_owned();
            logs.insert(pod, std::fs::read_to_string(entry.path())?);
        }
        Ok(logs)
    }

    /// Waits until the case has exactly these numbers of pods with each value of `setting`, all of them ready.
    pub(super) fn await_pods(&self, setting: &str, expected: &[(&str, usize)]) -> anyhow::Result<()> {
        let counts = expected.iter().map(|&(value, count)| (value.to_owned(), count));
        let expected: BTreeMap<_, _> = counts.collect();
        self.case.wait(&format!("pods with the {setting} {expected:?}"), || {
            let mut found = BTreeMap::<String, usize>::new();
            for pod in self.case.watcher.list("pod", CASE_LABEL, self.case.name) {
                let log = self.log(&pod);
                let value = if !is_serving(&pod) {
                    "(not ready)"
                } else if readings(&log, MODE).is_empty() {
                    "(not read)"
                } else {
                    readings(&log, setting).pop_last().map_or("unset", |(_, value)| value)
                };
                *found.entry(value.to_owned()).or_default() += 1;
            }
            Ok(PollResult::found_if(found == expected, format!("{found:?}")))
        })?;
        self.case.log(&format!("pods by {setting}: {expected:?}"));
        Ok(())
    }

    /// Fails unless exactly `count` pods have ever had `mode`.
    pub(super) fn ensure_exposed(&self, mode: &str, count: usize) -> anyhow::Result<()> {
        let mut exposed = Vec::new();
        for (pod, log) in self.logs()? {
            anyhow::ensure!(!log.is_empty(), "{pod} has run, and what it read is unknown");
            if exposure::has_had(&log, mode) {
                exposed.push(pod);
            }
        }
        anyhow::ensure!(
            exposed.len() == count,
            "{mode:?} was meant for {count} pods, but got to {exposed:?}"
        );
        Ok(())
    }
}

/// The values of `setting` in a pod's log, oldest first. A line that a later container repeats counts once.
pub(super) fn readings<'a>(log: &'a str, setting: &str) -> BTreeSet<(Timestamp, &'a str)> {
    let mut found = BTreeSet::new();
    for (time, event) in exposure::events(log) {
        if let Some((name, value)) = event.split_once(' ')
            && name == setting
        {
            found.insert((time, value));
        }
    }
    found
}
