//! The actions of a rollout case: deploying its application, publishing values, and waiting for conditions.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::CaseFn;
use super::manifests::{self, Application, CASE_LABEL, KEY, WORKLOAD_LABEL};
use super::prometheus::Prometheus;
use crate::harness::console::{PollResult, format_duration};
use crate::harness::kubectl::{check_condition, condition, text_at};
use crate::harness::watcher::Watcher;
use crate::story::govern::OTHER_ADMIN;
use crate::story::{DemoContext, NAMESPACE, STEP_TIMEOUT, SYSTEM_NAMESPACE, last_lines, publish};

/// The editor and the publisher of `/teams`.
pub(super) const EDITOR: &str = "cleo";
pub(super) const PUBLISHER: &str = "dan";
/// The mode with which an application is deployed, and a second healthy one.
pub(super) const GOOD: &str = "healthy";
pub(super) const ALSO_GOOD: &str = "healthy too";
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct Case<'a> {
    /// The case's name, which its `ConfigNamespace`, `ConfigSet`, main workload and main `ConfigMap` share.
    pub(super) name: &'static str,
    /// Name of the canary workload and its `ConfigMap`.
    pub(super) canary: String,
    pub(super) demo: &'a DemoContext<'a>,
    pub(super) watcher: &'a Watcher,
    pub(super) prometheus: &'a Prometheus<'a>,
    started: Instant,
    /// The limit of each wait.
    timeout: Duration,
}

/// An approved `PublishRequest`.
pub(super) struct Change {
    pub(super) request: String,
    pub(super) approved: Timestamp,
}

impl Change {
    pub(super) fn time_since_approval(&self) -> String {
        format_duration(Timestamp::now().duration_since(self.approved).unsigned_abs())
    }
}

impl<'a> Case<'a> {
    pub(super) fn new(
        name: &'static str,
        demo: &'a DemoContext<'a>,
        watcher: &'a Watcher,
        prometheus: &'a Prometheus<'a>,
    ) -> Self {
        Self {
            name,
            canary: manifests::canary_name(name),
            demo,
            watcher,
            prometheus,
            started: Instant::now(),
            timeout: STEP_TIMEOUT,
        }
    }

    /// The same case, with another limit for each wait.
    pub(super) fn with_timeout(&self, timeout: Duration) -> Self {
        Self {
            canary: self.canary.clone(),
            timeout,
            ..*self
        }
    }

    /// Also removes the case's workloads.
    pub(super) fn run(&self, run: CaseFn) -> anyhow::Result<(String, Duration)> {
        let result = run(self);
        let elapsed = self.started.elapsed();
        match &result {
            Ok(result) => self.log(&format!("ok: {result}")),
            Err(error) => self.log(&format!("FAILED: {error:#}\n{}", self.diagnostics())),
        }
        let selector = format!("{CASE_LABEL}={}", self.name);
        let removed = self.kubectl(&["delete", "deployments,statefulsets", "-l", &selector, "--wait=false"]);
        result.and_then(|result| removed.map(|_| (result, elapsed)))
    }

    pub(super) fn log(&self, text: &str) {
        let prefix = format!("[{} {} s]", self.name, self.started.elapsed().as_secs());
        for line in text.lines() {
            self.demo.console.note(&format!("{prefix} {line}"));
        }
    }

    pub(super) fn kubectl(&self, arguments: &[&str]) -> anyhow::Result<String> {
        self.demo.kubectl.run_silently(arguments)
    }

    pub(super) fn kubectl_as(&self, user: &str, arguments: &[&str]) -> anyhow::Result<String> {
        self.kubectl(&[arguments, &["--context", user]].concat())
    }

    pub(super) fn apply(&self, objects: &[Value]) -> anyhow::Result<()> {
        if objects.is_empty() {
            return Ok(());
        }
        apply(self.demo, None, objects)
    }

    /// Polls `check` until it returns `Found`. `check` should read from the watcher, or otherwise be cheap.
    pub(super) fn wait<T>(
        &self,
        what: &str,
        mut check: impl FnMut() -> anyhow::Result<PollResult<T>>,
    ) -> anyhow::Result<T> {
        let started = Instant::now();
        loop {
            self.watcher.ensure_running()?;
            match check()? {
                PollResult::Found(found) => return Ok(found),
                PollResult::NotYet(status) => anyhow::ensure!(
                    started.elapsed() < self.timeout,
                    "waited {} for {what}; last seen: {status}",
                    format_duration(self.timeout)
                ),
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    pub(super) fn wait_until(
        &self,
        what: &str,
        kind: &'static str,
        name: &str,
        predicate: impl Fn(&Value) -> bool,
    ) -> anyhow::Result<Arc<Value>> {
        self.wait(&format!("{what} ({kind} {name})"), || {
            let object = self.watcher.get(kind, name);
            Ok(if predicate(&object) {
                PollResult::Found(object)
            } else {
                PollResult::NotYet(describe_conditions(&object))
            })
        })
    }

    pub(super) fn deploy(&self, application: &Application) -> anyhow::Result<()> {
        self.deploy_with(application, GOOD)
    }

    /// Publishes `mode` before the namespace has a rollout, so that there is no first rollout to wait for.
    pub(super) fn deploy_with(&self, application: &Application, mode: &str) -> anyhow::Result<()> {
        let mut plain = json!({});
        if let Some(projections) = application.spec.get("projections") {
            plain["projections"] = json!([{"configMapName": projections[0]["configMapName"], "format": "keys"}]);
        }
        self.apply_namespace(&plain)?;
        self.publish(mode, false)?;
        self.wait_until("the first value", "configset", self.name, |set| {
            is_condition_true(set, "Ready")
        })?;
        self.apply_namespace(&application.spec)?;
        if application.spec.get("projections").is_some() {
            self.await_config_map(&self.canary, mode)?;
            self.await_config_map(self.name, mode)?;
        }
        self.apply(&application.workloads)?;
        for workload in &application.workloads {
            self.await_pods(text_at(workload, "/metadata/name"), mode)?;
        }
        self.wait_until("an idle namespace", "confignamespace", self.name, |object| {
            is_condition_true(object, "Ready")
                && (condition(object, "Delivered").is_none() || is_condition_true(object, "Delivered"))
        })?;
        self.log("deployed");
        Ok(())
    }

    /// Applies the `ConfigNamespace` with the fields in `spec`, and waits until they take effect.
    pub(super) fn apply_namespace(&self, spec: &Value) -> anyhow::Result<()> {
        self.apply(&[manifests::config_namespace(self.name, spec)])?;
        let generation = self.generation("confignamespace")?;
        let object = self.wait_until("a decision", "confignamespace", self.name, |object| {
            let is_decided = is_condition_true(object, "Ready") || is_condition_true(object, "GovernancePending");
            object["status"]["observedGeneration"] == generation && is_decided
        })?;
        if is_condition_true(&object, "GovernancePending") {
            // A first projection makes the operator a viewer, and a workflow can allow an undo. Adding a rollout, a
            // watch or a check needs no approval.
            let loosens = text_at(&object, "/status/governance/loosens");
            anyhow::ensure!(
                loosens.ends_with("confman-courier becomes viewer") || spec.get("workflow").is_some(),
                "unexpected loosening: {loosens}"
            );
            self.approve_governance(&object)?;
        }
        Ok(())
    }

    /// Approves the pending change of the `ConfigNamespace` as the second admin, and waits until it takes effect.
    pub(super) fn approve_governance(&self, object: &Value) -> anyhow::Result<()> {
        let review = publish::review_patch(OTHER_ADMIN, text_at(object, "/status/governance/digest"), "Agreed");
        let patch = ["patch", "confignamespace", self.name, "--subresource=status"];
        let arguments = [&patch[..], &["--type=json", "-p", review.as_str()]].concat();
        self.kubectl_as(OTHER_ADMIN, &arguments)?;
        let is_applied =
            |object: &Value| is_condition_true(object, "Ready") && !is_condition_true(object, "GovernancePending");
        self.wait_until("the approved spec", "confignamespace", self.name, is_applied)
            .map(drop)
    }

    /// Queries the API server, because the watcher may lag behind a write.
    pub(super) fn generation(&self, kind: &str) -> anyhow::Result<Value> {
        let object = self.demo.kubectl.get(NAMESPACE, kind, self.name)?;
        Ok(object.with_context(|| format!("the {kind} is gone"))?["metadata"]["generation"].take())
    }

    /// Sets `mode` in the `ConfigSet` as the editor, and returns the request once it awaits review.
    pub(super) fn submit(&self, mode: &str, auto_undo: bool) -> anyhow::Result<Arc<Value>> {
        self.submit_manifest(manifests::config_set(self.name, mode, auto_undo))
    }

    fn submit_manifest(&self, manifest: Value) -> anyhow::Result<Arc<Value>> {
        apply(self.demo, Some(EDITOR), &[manifest])?;
        let generation = self.generation("configset")?;
        let set = self.wait_until("a pending request", "configset", self.name, |set| {
            set["status"]["observedGeneration"] == generation && set["status"]["requestState"] == "PendingReview"
        })?;
        let has_digest = |request: &Value| request["status"]["digest"].is_string();
        let name = text_at(&set, "/status/request");
        self.wait_until("a digest", "publishrequest", name, has_digest)
    }

    /// Submits `mode`, and has the publisher approve it.
    pub(super) fn publish(&self, mode: &str, auto_undo: bool) -> anyhow::Result<Change> {
        let request = self.submit(mode, auto_undo)?;
        self.approve(&request, mode, &[])
    }

    /// Like `publish`, but the request sets neither `autoUndo` nor `undoWindow`.
    pub(super) fn publish_with_defaults(&self, mode: &str) -> anyhow::Result<Change> {
        let request = self.submit_manifest(manifests::config_set_with_defaults(self.name, mode))?;
        self.approve(&request, mode, &[])
    }

    /// Like `publish`, for a value that replaces a change whose rollout has not finished.
    pub(super) fn replace_unfinished(&self, mode: &str) -> anyhow::Result<Change> {
        let request = self.submit(mode, true)?;
        self.approve(&request, mode, &["ReplacesUnfinished"])
    }

    fn approve(&self, request: &Value, mode: &str, expected_warnings: &[&str]) -> anyhow::Result<Change> {
        let warnings = &request["status"]["warnings"];
        let listed = warnings.as_array().into_iter().flatten();
        let codes: Vec<_> = listed.map(|warning| text_at(warning, "/code")).collect();
        anyhow::ensure!(
            codes == expected_warnings,
            "expected the warnings {expected_warnings:?}, but got {warnings}"
        );
        let name = text_at(request, "/metadata/name");
        let review = publish::review_patch(PUBLISHER, text_at(request, "/status/digest"), "Looks fine");
        let approved = Timestamp::now();
        self.kubectl_as(PUBLISHER, &publish::approval_arguments(name, &review))?;
        self.log(&format!("approved {mode:?}"));
        Ok(Change {
            request: name.to_owned(),
            approved,
        })
    }

    /// Includes terminating pods.
    pub(super) fn pods(&self, workload: &str) -> Vec<Arc<Value>> {
        self.watcher.list("pod", WORKLOAD_LABEL, workload)
    }

    pub(super) fn http_get(&self, pod: &Value, path: &str) -> anyhow::Result<String> {
        let name = text_at(pod, "/metadata/name");
        let url = format!("/api/v1/namespaces/{NAMESPACE}/pods/{name}:8080/proxy{path}");
        self.kubectl(&["get", "--raw", &url])
    }

    /// The objects of the case, the history of its conditions, and what the operator logged about it.
    fn diagnostics(&self) -> String {
        let namespace = self.watcher.get("confignamespace", self.name);
        let set = self.watcher.get("configset", self.name);
        let request = text_at(&set, "/status/request");
        let mut parts = vec![format!("confignamespace status: {}", namespace["status"])];
        for (kind, name) in [
            ("confignamespace", self.name),
            ("configset", self.name),
            ("publishrequest", request),
        ] {
            let versions = self.watcher.history(kind, name);
            let mut history: Vec<_> = versions.iter().map(|object| describe_conditions(object)).collect();
            history.dedup();
            let recent = last_lines(&history.join("\n"), 12);
            parts.push(format!("conditions of {kind} {name}:\n{recent}"));
        }
        for command in [
            "get pods".to_owned(),
            "get events --sort-by=.lastTimestamp".to_owned(),
            format!("-n {SYSTEM_NAMESPACE} logs -l app.kubernetes.io/name=confman-operator --tail=-1"),
        ] {
            let output = self.kubectl(&command.split(' ').collect::<Vec<_>>());
            let output = output.unwrap_or_else(|error| format!("{}: {error:#}", self.name));
            let lines: Vec<_> = output.lines().filter(|line| line.contains(self.name)).collect();
            parts.push(format!("kubectl {command}:\n{}", last_lines(&lines.join("\n"), 12)));
        }
        parts.join("\n")
    }

    pub(super) fn await_config_map(&self, name: &str, mode: &str) -> anyhow::Result<()> {
        self.wait_until(&format!("{KEY}={mode}"), "configmap", name, |map| {
            map["data"][KEY] == mode
        })
        .map(drop)
    }

    /// Waits until a workload has exactly its desired replicas, all ready and reporting `mode`.
    pub(super) fn await_pods(&self, workload: &str, mode: &str) -> anyhow::Result<()> {
        self.wait(&format!("the pods of {workload} to run {mode:?}"), || {
            let owners = ["deployment", "statefulset"].map(|kind| self.watcher.get(kind, workload));
            let replicas = owners.iter().find_map(|owner| owner["spec"]["replicas"].as_u64());
            let pods = self.pods(workload);
            let ready = pods.iter().filter(|pod| is_serving(pod)).count();
            if ready < pods.len() || replicas != Some(ready as u64) {
                return Ok(PollResult::NotYet(format!("{ready} of {} pods are ready", pods.len())));
            }
            for pod in &pods {
                let found = self.http_get(pod, "/mode").unwrap_or_else(|error| error.to_string());
                if found != mode {
                    // Back off: each request starts a `kubectl` process.
                    std::thread::sleep(Duration::from_secs(2));
                    return Ok(PollResult::NotYet(found));
                }
            }
            Ok(PollResult::Found(()))
        })
    }
}

/// Whether a pod is ready and not terminating.
pub(super) fn is_serving(pod: &Value) -> bool {
    let is_ready = condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True");
    is_ready && pod["metadata"]["deletionTimestamp"].is_null()
}

/// Whether the condition `kind` is true for the object's current generation.
pub(super) fn is_condition_true(object: &Value, kind: &str) -> bool {
    matches!(check_condition(object, kind), PollResult::Found(()))
}

fn describe_conditions(object: &Value) -> String {
    let shown = ["Ready", "Stalled", "GovernancePending", "Delivered"]
        .into_iter()
        .filter_map(|kind| {
            let found = condition(object, kind)?;
            let [status, reason, message] = ["/status", "/reason", "/message"].map(|field| text_at(found, field));
            Some(format!("{kind}={status} {reason} ({message})"))
        });
    shown.collect::<Vec<_>>().join("; ")
}

/// Substitutes the names of this run's images.
pub(super) fn manifest_file(demo: &DemoContext<'_>, objects: &[Value]) -> anyhow::Result<tempfile::NamedTempFile> {
    let mut text = objects.iter().map(Value::to_string).collect::<Vec<_>>().join("\n");
    for (old, new) in &demo.replacements {
        text = text.replace(old, new);
    }
    let file = tempfile::NamedTempFile::new_in(&demo.dir).context("create a manifest")?;
    std::fs::write(&file, text).context("write a manifest")?;
    Ok(file)
}

/// `None` applies as the admin.
pub(super) fn apply(demo: &DemoContext<'_>, user: Option<&str>, objects: &[Value]) -> anyhow::Result<()> {
    let file = manifest_file(demo, objects)?;
    let path = file.path().display().to_string();
    let mut arguments = vec!["apply", "-f", &path];
    arguments.extend(user.into_iter().flat_map(|user| ["--context", user]));
    demo.kubectl.run_silently(&arguments).map(drop)
}
