//! Measures the latency that users see: from an approval with `kubectl patch` to reading the new value over HTTP.

use std::io::Write as _;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::ids::{ConfigKey, NamespacePath};

use super::install::reader_api_key;
use super::publish::{approval_arguments, await_digest, request_manifest, review_patch};
use super::{APPROVER, CLUSTER, DemoContext, KEY, NAMESPACE, PATH, REQUESTER, STEP_TIMEOUT};
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;
use confman_launcher::processes::Process;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// Publishes `count` changes and measures each, from starting `kubectl patch` to reading the value over HTTP.
pub fn measure_approval_to_read(demo: &DemoContext<'_>, count: usize) -> anyhow::Result<Vec<Duration>> {
    let dir = tempfile::tempdir().context("make room for a log")?;
    let mut forward = demo
        .kubectl
        .command(None, &["port-forward", &format!("service/{CLUSTER}"), ":8443"]);
    let mut forward = Process::start("port-forward", &mut forward, dir.path())?;
    let url = demo.console.wait_for("the forwarded port", STEP_TIMEOUT, || {
        forward.expect_running()?;
        let log = std::fs::read_to_string(dir.path().join("port-forward.log")).unwrap_or_default();
        let port = log.split("127.0.0.1:").nth(1).and_then(|rest| rest.split(' ').next());
        Ok(port.map_or(PollResult::NotYet(String::new()), |port| {
            PollResult::Found(format!("https://localhost:{port}"))
        }))
    })?;
    let ca = demo.kubectl.get(NAMESPACE, "configmap", "demo-server-ca")?;
    let ca = ca.context("the cluster publishes no CA")?;
    let client = Client::new(&ClientOptions {
        endpoints: vec![url],
        credential: Credential::ApiKey(reader_api_key(demo)?),
        ca_pem: Some(text_at(&ca, "/data/ca.crt").as_bytes().to_vec()),
        timeout: READ_TIMEOUT,
    })?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    (0..count)
        .map(|number| runtime.block_on(Box::pin(measure_one(demo, number, &client))))
        .collect()
}

async fn measure_one(demo: &DemoContext<'_>, number: usize, client: &Client) -> anyhow::Result<Duration> {
    let name = demo.request_name(&format!("measured-{number}"));
    let value = format!("measured-{number}-{name}");
    submit_quietly(demo, &request_manifest(&name, &value, "Measure the way"))?;
    let patch = review_patch(APPROVER, &await_digest(demo, &name)?, "measured");
    let (namespace, key) = (NamespacePath::parse(PATH)?, ConfigKey::parse(KEY)?);
    let expected = serde_json::to_string(&value)?;
    // Connect before the clock starts.
    Box::pin(client.get_value(&namespace, &key)).await?;
    let started = Instant::now();
    let mut approval = demo
        .kubectl
        .command(Some(APPROVER), &approval_arguments(&name, &patch))
        .stdout(Stdio::null())
        .spawn()?;
    loop {
        let found = Box::pin(client.get_value(&namespace, &key)).await?;
        if found.is_some_and(|found| found.value.get() == expected) {
            break;
        }
        anyhow::ensure!(
            started.elapsed() < READ_TIMEOUT,
            "not read within {} s",
            READ_TIMEOUT.as_secs()
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let elapsed = started.elapsed();
    let status = approval.wait().context("wait for kubectl")?;
    anyhow::ensure!(status.success(), "kubectl patch failed");
    Ok(elapsed)
}

fn submit_quietly(demo: &DemoContext<'_>, manifest: &str) -> anyhow::Result<()> {
    let mut command = demo.kubectl.command(Some(REQUESTER), &["apply", "-f", "-"]);
    command.stdin(Stdio::piped()).stdout(Stdio::null());
    let mut child = command.spawn().context("run kubectl")?;
    let mut input = child.stdin.take().context("kubectl has no input")?;
    input.write_all(manifest.as_bytes()).context("write the manifest")?;
    drop(input);
    let status = child.wait().context("wait for kubectl")?;
    anyhow::ensure!(status.success(), "kubectl apply failed");
    Ok(())
}

/// Zero if `durations` is empty.
pub fn median(durations: &[Duration]) -> Duration {
    let mut sorted = durations.to_vec();
    sorted.sort_unstable();
    sorted.get(sorted.len() / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn median_returns_middle_or_zero() {
        let durations = [9, 1, 5].map(Duration::from_secs);
        assert_eq!(median(&durations), Duration::from_secs(5));
        assert_eq!(median(&[]), Duration::ZERO);
    }
}
