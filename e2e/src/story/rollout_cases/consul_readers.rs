//! Cases in which the eight pods of one Deployment read with Consul's Go client and one API key, and `spec.rollout`
//! gives each change to one of them first.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::case::{ALSO_GOOD, Case, Change, GOOD};
use super::checks::{self, MAX_UNDO_TIME, await_ratio};
use super::exposure;
use super::manifests::{self, Application, CONSUL_IMAGE};
use crate::harness::console::{PollResult, format_duration};
use crate::harness::kubectl::text_at;
use crate::harness::repository_root;
use crate::story::install::await_leader;
use crate::story::rollout_variants::{kill, kill_operator};
use crate::story::{CLUSTER, DemoContext};
use confman_launcher::processes::find_pids;

const REPLICAS: u32 = 8;
/// The delay leaves time to find the canary and to kill something before the first crash.
const CRASHES: &str = "exit-after 15";
const ERRORS: &str = "errors";
/// Outlasts the detection of either failure.
const LONG_SOAK: &str = "3m";
/// The descendants in the case with an inherited value.
const FIRST_TEAM: &str = "checks-consul-inherited-first";
const OTHER_TEAM: &str = "checks-consul-inherited-other";

/// What is killed once the canary has a bad value.
#[derive(Clone, Copy)]
enum Victim {
    Nobody,
    Canary,
    Leader,
    Operator,
}

/// Where bad values are published, and who reads them.
struct Scenario<'a> {
    source: &'a Case<'a>,
    /// Has the eight pods and their rollout. It is `source` unless the value is inherited.
    team: &'a Case<'a>,
    /// Workloads that must never get the value.
    bystanders: &'a [&'a str],
    /// What the cause contains besides the team's own failure.
    cause: &'a [&'a str],
    victim: Victim,
}

/// Builds `e2e/clients/application` and loads its image.
pub(super) fn load_image(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let directory = tempfile::tempdir().context("create a directory for the application")?;
    let binary = directory.path().join("application");
    let mut build = Command::new(repository_root().join("e2e/build/go"));
    build.current_dir(repository_root().join("e2e/clients"));
    let output = build.args(["build", "-o"]).arg(&binary).arg("./application").output();
    let output = output.context("run Go")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "build the application: {}", stderr.trim());
    demo.kubernetes.load_image(demo.console, CONSUL_IMAGE, &binary)
}

pub(super) fn good_value_reaches_all(case: &Case<'_>) -> anyhow::Result<String> {
    deploy(case, "20s")?;
    let change = case.publish_with_defaults(ALSO_GOOD)?;
    let canary = await_canary(case, ALSO_GOOD, None)?;
    case.await_reason(&change, "Delivered")?;
    let delivered = change.time_since_approval();
    case.await_pods(case.name, ALSO_GOOD)?;
    case.ensure_never(&change, "RolloutBlocked")?;
    for pod in case.pods(case.name) {
        let restarts = &pod["status"]["containerStatuses"][0]["restartCount"];
        anyhow::ensure!(restarts.as_u64() == Some(0), "a pod was restarted: {}", pod["status"]);
    }
    Ok(format!(
        "in {canary} first, and in all {REPLICAS} pods {delivered} after the approval"
    ))
}

pub(super) fn bad_values_are_undone(case: &Case<'_>) -> anyhow::Result<String> {
    undo_own_values(case, Victim::Nobody)
}

pub(super) fn canary_is_killed(case: &Case<'_>) -> anyhow::Result<String> {
    undo_own_values(case, Victim::Canary)
}

pub(super) fn leader_is_killed(case: &Case<'_>) -> anyhow::Result<String> {
    undo_own_values(case, Victim::Leader)
}

pub(super) fn operator_is_killed(case: &Case<'_>) -> anyhow::Result<String> {
    undo_own_values(case, Victim::Operator)
}

/// The case's namespace gives its changes to one of two descendants first, and that one gives them to one pod.
pub(super) fn inherited_values_are_undone(case: &Case<'_>) -> anyhow::Result<String> {
    case.apply_namespace(&json!({}))?;
    case.publish(GOOD, false)?;
    let first_path = format!("/teams/{}/first", case.name);
    let other_path = format!("/teams/{}/other", case.name);
    let spec = json!({"path": first_path, "rollout": rollout(FIRST_TEAM, LONG_SOAK)});
    let team = deploy_descendant(case, FIRST_TEAM, &spec, REPLICAS)?;
    deploy_descendant(case, OTHER_TEAM, &json!({"path": other_path}), 2)?;
    let stage = json!({"name": "first", "namespaces": [first_path], "acceptChecks": true, "soak": "10s"});
    let spec = json!({"rollout": {"bake": "10s", "stages": [stage]}});
    case.apply_namespace(&spec)?;
    enable_auto_undo(case, spec)?;
    await_ratio(case, FIRST_TEAM, "<")?;
    let scenario = Scenario {
        source: case,
        team: &team,
        bystanders: &[OTHER_TEAM],
        cause: &["stage first failed: ", first_path.as_str()],
        victim: Victim::Nobody,
    };
    scenario.run()
}

fn undo_own_values(case: &Case<'_>, victim: Victim) -> anyhow::Result<String> {
    deploy(case, LONG_SOAK)?;
    let scenario = Scenario {
        source: case,
        team: case,
        bystanders: &[],
        cause: &[],
        victim,
    };
    scenario.run()
}

fn rollout(workload: &str, soak: &str) -> Value {
    let stage = json!({
        "name": "canary",
        "workloads": [manifests::workload_reference(workload)],
        "pods": 1,
        "soak": soak,
        "checks": checks::error_check_of_selected_pods(),
    });
    json!({"bake": "10s", "stages": [stage]})
}

fn deploy(case: &Case<'_>, soak: &str) -> anyhow::Result<()> {
    let path = format!("/teams/{}", case.name);
    let application = Application {
        spec: json!({"rollout": rollout(case.name, soak)}),
        workloads: vec![manifests::consul_deployment(case.name, case.name, &path, REPLICAS)],
    };
    case.deploy(&application)?;
    enable_auto_undo(case, application.spec)?;
    await_ratio(case, case.name, "<")
}

/// `spec` has the descendant's path. Its Deployment is removed with those of `case`.
fn deploy_descendant<'a>(case: &Case<'a>, name: &'static str, spec: &Value, replicas: u32) -> anyhow::Result<Case<'a>> {
    let team = Case::new(name, case.demo, case.watcher, case.prometheus);
    team.apply_namespace(spec)?;
    team.apply(&[manifests::consul_deployment(
        case.name,
        name,
        text_at(spec, "/path"),
        replicas,
    )])?;
    team.await_pods(name, GOOD)?;
    Ok(team)
}

fn enable_auto_undo(case: &Case<'_>, mut spec: Value) -> anyhow::Result<()> {
    spec["workflow"] = json!({"autoUndo": true, "defaultUndoWindow": "1h"});
    case.apply_namespace(&spec)
}

/// Waits until the rollout has selected a pod other than `previous`, and that pod has logged `mode`. Returns its name.
fn await_canary(team: &Case<'_>, mode: &str, previous: Option<&str>) -> anyhow::Result<String> {
    let canary = team.wait("a canary", || {
        // Back off: each request starts a `kubectl` process.
        std::thread::sleep(Duration::from_secs(1));
        let printed = team.kubectl(&["confman", "rollout", "status", team.name, "-o", "json"])?;
        let view: Value = serde_json::from_str(&printed).context("parse the rollout's status")?;
        anyhow::ensure!(
            view.pointer("/attempt/pods/1").is_none(),
            "several pods are selected: {view}"
        );
        let name = text_at(&view, "/attempt/pods/0/name");
        Ok(if name.is_empty() || Some(name) == previous {
            PollResult::NotYet(view.to_string())
        } else {
            PollResult::Found(name.to_owned())
        })
    })?;
    team.wait(&format!("{mode:?} in {canary}"), || {
        // A container that has not started has no log yet.
        let log = team
            .kubectl(&["logs", &canary])
            .unwrap_or_else(|error| error.to_string());
        Ok(PollResult::found_if(exposure::has_had(&log, mode), log))
    })?;
    team.log(&format!("{canary} has {mode:?}"));
    Ok(canary)
}

/// Kills the process in the pod `leader` with SIGKILL, so that it cannot hand over. The kubelet restarts it.
pub(super) fn kill_leader(case: &Case<'_>, leader: &str) -> anyhow::Result<()> {
    let pod = case.watcher.get("pod", leader);
    let uid = pod["metadata"]["uid"].as_str().context("the leader has no pod")?;
    let ids = find_pids("/confman-node run", &format!("pod{uid}"))?;
    anyhow::ensure!(!ids.is_empty(), "no node runs in {leader}");
    kill(case.demo, &ids)
}

impl Scenario<'_> {
    fn run(&self) -> anyhow::Result<String> {
        // The errors come last: a check that was failing in the minute before a change is not blamed on it.
        let name = self.team.name;
        let crash = format!("stage canary failed: Deployment {name}: pod {name}-");
        let crashes = self.expect_undo(CRASHES, &[crash.as_str(), "crash-looping"])?;
        let errors = self.expect_undo(ERRORS, &["stage canary failed: check errors is ", "above max"])?;
        Ok(format!(
            "in one pod at a time; undone {crashes} after the first crash, and {errors} after the first breach"
        ))
    }

    /// Publishes `mode`, and expects an undo for the `expected` cause. Returns the time from the evidence to the undo.
    fn expect_undo(&self, mode: &str, expected: &[&str]) -> anyhow::Result<String> {
        self.source.demo.await_condition("confmancluster", CLUSTER, "Ready")?;
        let before = self.pod_names();
        let change = self.source.publish_with_defaults(mode)?;
        let mut logs = BTreeMap::new();
        let mut canaries = vec![await_canary(self.team, mode, None)?];
        let successor = self.kill_victim(&canaries[0], mode, &mut logs)?;
        canaries.extend(successor);
        self.source.await_undone(&change, &[self.cause, expected].concat())?;
        let undone = Timestamp::now();

        self.team.await_pods(self.team.name, GOOD)?;
        for pod in before.into_iter().chain(self.pod_names()) {
            if let Entry::Vacant(entry) = logs.entry(pod) {
                let log = self.team.kubectl(&["logs", entry.key().as_str()])?;
                entry.insert(log);
            }
        }
        exposure::ensure_one_at_a_time(&logs, mode, &canaries)?;
        let canary = canaries.last().context("there was no canary")?;
        let evidence = self.first_evidence(&change, mode, canary, &logs[canary])?;
        let elapsed = Duration::try_from(undone.duration_since(evidence))?;
        let delay = format_duration(elapsed);
        anyhow::ensure!(
            elapsed < MAX_UNDO_TIME,
            "{mode:?} was undone only {delay} after the evidence"
        );
        self.source.log(&format!(
            "{mode:?} was only in {canaries:?}, and undone {delay} after the evidence"
        ));
        Ok(delay)
    }

    /// If the victim is the canary, adds its whole log to `logs` and returns its successor.
    fn kill_victim(
        &self,
        canary: &str,
        mode: &str,
        logs: &mut BTreeMap<String, String>,
    ) -> anyhow::Result<Option<String>> {
        match self.victim {
            Victim::Nobody => Ok(None),
            Victim::Leader => kill_leader(self.team, &await_leader(self.team.demo, None)?).map(|()| None),
            Victim::Operator => kill_operator(self.team.demo).map(|()| None),
            Victim::Canary => {
                self.team.kubectl(&["delete", "pod", canary, "--wait=false"])?;
                // The application drains for some seconds, and the log ends when it stops.
                logs.insert(canary.to_owned(), self.team.kubectl(&["logs", "--follow", canary])?);
                await_canary(self.team, mode, Some(canary)).map(Some)
            }
        }
    }

    /// When the canary first crashed, or Prometheus first recorded its breach.
    fn first_evidence(&self, change: &Change, mode: &str, canary: &str, log: &str) -> anyhow::Result<Timestamp> {
        let evidence = if mode == CRASHES {
            exposure::first_crash(log, change.approved)
        } else {
            let query = checks::breach_query_of_pod(canary);
            self.team.prometheus.first_result(&query, change.approved)?
        };
        evidence.with_context(|| format!("{mode:?} was undone although {canary} did not fail"))
    }

    fn pod_names(&self) -> Vec<String> {
        let workloads = self.bystanders.iter().copied().chain([self.team.name]);
        let pods = workloads.flat_map(|workload| self.team.pods(workload));
        pods.map(|pod| text_at(&pod, "/metadata/name").to_owned()).collect()
    }
}
