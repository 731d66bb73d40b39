//! Runs the guide up to the undo, and learns from the pods, rather than from Confman, how far the typo got.

use std::collections::BTreeSet;

use anyhow::Context as _;

use super::{SHOP, page};
use crate::harness::console::PollResult;
use crate::story::{DemoContext, STEP_TIMEOUT};
use confman_launcher::processes::Process;

const TYPO: &str = "lisen";
const GOOD_ANSWER: &str = "Your cart is empty";

pub(super) fn protect_and_deploy(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    page::run_section(demo, page::RUN_NGINX)?;
    let first = running_containers(demo)?;
    let mut watch = watch_pods(demo)?;
    page::run_section(demo, page::PROTECT)?;
    page::run_section(demo, page::DEPLOY_TYPO)?;

    demo.console.wait_for("only the first containers", STEP_TIMEOUT, || {
        let now = running_containers(demo)?;
        let is_untouched = first.lines().all(|line| now.contains(line));
        anyhow::ensure!(is_untouched, "a pod was restarted.\nBefore:\n{first}After:\n{now}");
        Ok(PollResult::found_if(now == first, now))
    })?;
    let first = pod_names(first.lines());
    for pod in &first {
        let url = format!("/api/v1/namespaces/{SHOP}/pods/{pod}:8080/proxy/");
        let answer = demo.run_as_admin(&["get", "--raw", &url])?;
        anyhow::ensure!(answer.trim() == GOOD_ANSWER, "{pod} answers {answer:?}");
    }
    let files = demo.run_as_admin(&["-n", SHOP, "get", "configmap", "web-files", "-o", "jsonpath={.data}"])?;
    anyhow::ensure!(!files.contains(TYPO), "the next pod would get the typo");

    watch.expect_running()?;
    let statuses = std::fs::read_to_string(watch.log()).context("read the statuses of the pods")?;
    let harmed = pod_names(statuses.lines().filter(|line| line.contains(TYPO)));
    anyhow::ensure!(harmed.len() == 1, "nginx met the typo in {harmed:?}:\n{statuses}");
    Ok(format!(
        "nginx met the typo only in {harmed:?}; {first:?} never restarted"
    ))
}

/// Logs every status of every pod, because the canary lives only for seconds. After a crash, it has nginx's error.
fn watch_pods(demo: &DemoContext<'_>) -> anyhow::Result<Process> {
    let format = r#"jsonpath={.metadata.name} {.status.containerStatuses}{"\n"}"#;
    let watch = ["-n", SHOP, "get", "pods", "--watch", "-o", format];
    Process::start("pods", &mut demo.kubectl.command(None, &watch), &demo.dir)
}

/// Returns a line for each pod, with its name and the ID of its container, which a restart changes.
fn running_containers(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let format = r#"jsonpath={range .items[*]}{.metadata.name} {.status.containerStatuses[*].containerID}{"\n"}{end}"#;
    demo.kubectl.run_silently(&["-n", SHOP, "get", "pods", "-o", format])
}

fn pod_names<'a>(lines: impl Iterator<Item = &'a str>) -> BTreeSet<&'a str> {
    lines.filter_map(|line| line.split_whitespace().next()).collect()
}
