//! Checks the guide's audit log with the independent verifier, the plugin and the node.

use std::process::Command;

use anyhow::Context as _;
use serde_json::Value;

use crate::harness::console::PollResult;
use crate::harness::kubectl::shell_quote;
use crate::story::{DemoContext, REQUESTER, STEP_TIMEOUT};
use confman_launcher::processes::{Process, workspace_binary};

pub(super) fn verify(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let export = export(demo)?;
    let report = confman_audit_verifier::verify(export.as_slice(), None)?;
    anyhow::ensure!(report.exit_code() == 0 && report.hidden == 0, "{report:#?}");
    let count = report.unreviewed_requests;
    anyhow::ensure!(count > 0, "the owner's requests are not counted: {report:#?}");
    anyhow::ensure!(report.unreviewed > 0, "the deploy is not counted: {report:#?}");
    anyhow::ensure!(report.judged >= 2, "Ada's two requests are not counted: {report:#?}");

    let summary = demo.run_as_admin(&["confman", "audit", "/", "--verify", "-o", "json"])?;
    let summary: Value = serde_json::from_str(&summary).context("read what the plugin printed")?;
    anyhow::ensure!(
        summary["unreviewedRequests"] == count,
        "the independent verifier counts {count}"
    );

    let file = demo.dir.join("audit.jsonl");
    std::fs::write(&file, export).context("save the export")?;
    let [node, file] = [workspace_binary("confman-node")?, file].map(|path| shell_quote(&path.display().to_string()));
    demo.kubectl
        .run_confirming_prompts(demo.console, &format!("{node} audit verify {file}"))?;
    Ok(format!("the log is intact, with {count} unreviewed requests"))
}

/// The cluster has no API key, so this reads through `kubectl confman ui`, with the link that it prints.
fn export(demo: &DemoContext<'_>) -> anyhow::Result<Vec<u8>> {
    let arguments = ["confman", "ui", "--no-browser"];
    demo.console
        .command(&demo.kubectl.format_command(Some(REQUESTER), &arguments));
    let mut ui = Process::start("ui", &mut demo.kubectl.command(Some(REQUESTER), &arguments), &demo.dir)?;
    let (origin, token) = demo.console.wait_for("the console", STEP_TIMEOUT, || {
        ui.expect_running()?;
        let printed = std::fs::read_to_string(ui.log())?;
        Ok(match printed.lines().find_map(|line| line.split_once("/ui/#token=")) {
            Some((origin, token)) => PollResult::Found((origin.to_owned(), token.to_owned())),
            None => PollResult::NotYet("it has printed no link".to_owned()),
        })
    })?;
    let output = Command::new("curl")
        .args(["-fsS", "--noproxy", "127.0.0.1", "--max-time", "60"])
        .args(["-H", "Accept: application/x-ndjson", "--oauth2-bearer", &token])
        .arg(format!("{origin}/api/v1/audit"))
        .output()
        .context("run curl")?;
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(output.stdout)
}
