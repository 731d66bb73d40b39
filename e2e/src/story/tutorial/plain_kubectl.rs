//! Runs the README and the tutorial, and checks their outcome independently of the output that they quote.

use anyhow::Context as _;

use super::page;
use crate::story::DemoContext;

const KINDS: &str = "confmanclusters,confignamespaces,configsets,publishrequests";

pub(super) fn follow_readme(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    for heading in ["Install", "Publish a value"] {
        page::run_section(demo, ("README.md", heading))?;
    }
    let read = demo.run_as_admin(&["-n", "default", "logs", "checkout"])?;
    anyhow::ensure!(
        read.split_whitespace().eq(["{", "\"rate-limit\":", "1000", "}"]),
        "the pod read {read:?}"
    );
    Ok("a pod read the approved value".to_owned())
}

pub(super) fn follow_tutorial(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    page::run_page(demo, "docs/tutorial.md")?;
    // The nodes refuse an object in its status, which fails no command.
    demo.run_as_admin(&["wait", "--for=condition=Ready", KINDS, "--all", "--all-namespaces"])?;

    let log = demo.run_as_admin(&["-n", "gateway", "logs", "deployment/api-gateway"])?;
    let values = log.split_whitespace();
    let mut limits: Vec<_> = values.filter_map(|value| value.strip_prefix("rate-limit=")).collect();
    limits.dedup();
    anyhow::ensure!(limits == ["1000", "2000", "1000"], "the watcher saw {limits:?}");
    Ok("one container saw the first value, the next one and the rollback".to_owned())
}

pub(super) fn verify_export(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let export = std::fs::read(demo.dir.join("audit.jsonl")).context("read the tutorial's export")?;
    let report = confman_audit_verifier::verify(export.as_slice(), None)?;
    anyhow::ensure!(report.exit_code() == 0, "{report:#?}");
    anyhow::ensure!(report.judged >= 2, "the approved values are missing: {report:#?}");
    anyhow::ensure!(
        report.unreviewed_requests == 1,
        "only the rollback is unreviewed: {report:#?}"
    );
    Ok(format!("the chain of {} events is intact", report.events))
}
