//! Sets up the application of a case as a team would: with an ordinary workload and `kubectl confman onboard`.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::case::{Case, GOOD, is_condition_true, is_serving};
use super::manifests::{self, CONSUL_IMAGE, CONTAINER, KEY, POD_SPEC, set_fields};
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;
use crate::harness::repository_root;
use crate::story::DemoContext;
use crate::story::govern::OTHER_ADMIN;
use crate::story::rollout_variants::kill;
use confman_launcher::processes::find_pids;

pub(super) const WAIT_TIMEOUT: Duration = Duration::from_mins(2);
/// How many pods a workload has when it is onboarded. Each is started twice, so cases that need more scale up later.
pub(super) const FIRST_REPLICAS: usize = 2;
const SPRING_IMAGE: &str = "localhost/spring-application:dev";

/// How an application gets its values.
#[derive(Clone, Copy)]
pub(super) enum Client {
    /// A long poll with Consul's Go client.
    Consul,
    /// One read at start-up with Spring Cloud Config's client.
    Spring,
    /// `envFrom`.
    Environment,
}

pub(super) struct Workload<'a> {
    pub(super) kind: &'a str,
    pub(super) name: &'a str,
    pub(super) client: Client,
}

impl<'a> Workload<'a> {
    pub(super) fn deployment(name: &'a str, client: Client) -> Self {
        Self {
            kind: "Deployment",
            name,
            client,
        }
    }

    /// Starts the workload without Confman, onboards it with the flags in `timing`, and waits for its new pods.
    pub(super) fn onboard(&self, case: &Case<'_>, timing: &[&str]) -> anyhow::Result<()> {
        let target = format!("{}/{}", self.kind.to_lowercase(), self.name);
        case.apply(&self.objects(case.name))?;
        self.await_rolling_update(case, &target)?;
        let form: &[&str] = match self.client {
            Client::Consul => &["--reader"],
            Client::Spring => &["--reader", "--restart"],
            Client::Environment => &[],
        };
        run_onboard(case, &[&[target.as_str()][..], form, timing].concat())?;
        self.await_rolling_update(case, &target)?;
        case.wait_until("a rollout", "confignamespace", case.name, |object| {
            let covers_all = object["status"]["watchProgress"]["rollout"]["coversAll"] == true;
            covers_all && is_condition_true(object, "Ready")
        })?;
        case.log(&format!("onboarded {target}"));
        Ok(())
    }

    fn await_rolling_update(&self, case: &Case<'_>, target: &str) -> anyhow::Result<()> {
        case.kubectl(&["rollout", "status", target, "--timeout=2m"])?;
        case.wait("the old pods to end", || {
            let pods = case.pods(self.name);
            let is_settled = pods.len() == FIRST_REPLICAS && pods.iter().all(|pod| is_serving(pod));
            Ok(PollResult::found_if(is_settled, format!("{} pods", pods.len())))
        })
    }

    /// The workload, its account, and the `ConfigMap` that the team has used so far.
    fn objects(&self, case: &str) -> [Value; 3] {
        let container = match self.client {
            Client::Consul => json!({"image": CONSUL_IMAGE, "args": ["-folder", format!("teams/{case}/")]}),
            Client::Spring => json!({
                "image": SPRING_IMAGE,
                "command": ["/jre/bin/java", "@options", "Application"],
                "args": [format!("--spring.application.name={case}")],
                "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 10},
            }),
            Client::Environment => {
                json!({"image": CONSUL_IMAGE, "args": null, "envFrom": [{"configMapRef": {"name": self.name}}]})
            }
        };
        let mut workload = manifests::deployment(case, self.name);
        workload["kind"] = json!(self.kind);
        workload["spec"]["replicas"] = json!(FIRST_REPLICAS);
        if self.kind == "StatefulSet" {
            workload["spec"]["serviceName"] = json!(self.name);
        }
        // Without this label, Prometheus spends no time on the pods.
        set_fields(&mut workload, "/spec/template/metadata/labels", json!({"app": null}));
        set_fields(&mut workload, POD_SPEC, json!({"serviceAccountName": self.name}));
        set_fields(&mut workload, CONTAINER, container);
        let metadata = json!({"name": self.name});
        [
            json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}),
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {KEY: GOOD}}),
            workload,
        ]
    }

    pub(super) fn scale(&self, case: &Case<'_>, replicas: usize) -> anyhow::Result<()> {
        let replicas = format!("--replicas={replicas}");
        case.kubectl(&["scale", self.kind, self.name, &replicas]).map(drop)
    }

    /// Kills the application in `pod`, which has never restarted, and waits until the kubelet has started it again.
    pub(super) fn restart_container(&self, case: &Case<'_>, pod: &Value) -> anyhow::Result<()> {
        let program = match self.client {
            Client::Consul | Client::Environment => "/application",
            Client::Spring => "/jre/bin/java",
        };
        let name = text_at(pod, "/metadata/name");
        let uid = pod["metadata"]["uid"].as_str().context("the pod has no UID")?;
        let ids = find_pids(program, &format!("pod{uid}"))?;
        anyhow::ensure!(!ids.is_empty(), "no application runs in {name}");
        kill(case.demo, &ids)?;
        let is_back = |pod: &Value| has_restarted(pod) && is_serving(pod);
        case.wait_until("a new container", "pod", name, is_back).map(drop)
    }
}

pub(super) fn has_restarted(pod: &Value) -> bool {
    pod["status"]["containerStatuses"][0]["restartCount"].as_u64() > Some(0)
}

/// Onboards a team that has no `ConfigMap` to move, and publishes its first value.
pub(super) fn onboard_team(case: &Case<'_>) -> anyhow::Result<()> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    run_onboard(case, &[])?;
    case.publish_with_defaults(GOOD)?;
    let is_ready = |set: &Value| is_condition_true(set, "Ready");
    case.wait_until("the first value", "configset", case.name, is_ready)
        .map(drop)
}

/// Runs `onboard --apply`. If that prints a command for a second admin, that admin runs it.
fn run_onboard(case: &Case<'_>, arguments: &[&str]) -> anyhow::Result<()> {
    let path = format!("/teams/{}", case.name);
    let mut command = vec!["confman", "onboard", path.as_str()];
    command.extend_from_slice(arguments);
    command.extend(["--reviewers", "reviewers", "--apply", "--timeout", "2m"]);
    let mut printed = case.kubectl(&command)?;
    case.log(&printed);
    if let Some(approval) = printed.lines().find(|line| line.ends_with(" --approve")) {
        let line = format!("{} --timeout 2m --context {OTHER_ADMIN}", approval.trim());
        printed = case.demo.kubectl.run_confirming_prompts(case.demo.console, &line)?;
    }
    anyhow::ensure!(
        printed.contains("is onboarded"),
        "the onboarding is not finished: {printed}"
    );
    Ok(())
}

/// Builds `e2e/spring/Application.java` and loads its image.
pub(super) fn load_spring_image(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let output = Command::new(repository_root().join("e2e/suites/spring-image")).output();
    let output = output.context("run spring-image")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "build the application: {}", stderr.trim());
    let directory = String::from_utf8_lossy(&output.stdout);
    demo.kubernetes
        .load_image(demo.console, SPRING_IMAGE, Path::new(directory.trim()))
}
