//! Measures the latency that users see: from an approval with `kubectl patch` to reading the new value over HTTP.

use std::io::Write as _;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::install::reader_api_key;
use super::publish::{approval_arguments, await_digest, request_manifest, review_patch};
use super::{APPROVER, CLUSTER, DemoContext, KEY, PATH, REQUESTER, STEP_TIMEOUT};
use crate::harness::console::PollResult;
use crate::harness::http::Connection;
use confman_launcher::processes::Process;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
const READ_TIMEOUT: Duration = Duration::from_mins(1);

/// Publishes `count` changes and measures each, from starting `kubectl patch` to reading the value over HTTP.
pub fn measure_approval_to_read(demo: &DemoContext<'_>, count: usize) -> anyhow::Result<Vec<Duration>> {
    let dir = tempfile::tempdir().context("make room for a log")?;
    let mut forward = demo
        .kubectl
        .command(None, &["port-forward", &format!("service/{CLUSTER}"), ":8080"]);
    let mut forward = Process::start("port-forward", &mut forward, dir.path())?;
    let address = demo.console.wait_for("the forwarded port", STEP_TIMEOUT, || {
        forward.expect_running()?;
        let log = std::fs::read_to_string(dir.path().join("port-forward.log")).unwrap_or_default();
        let port = log.split("127.0.0.1:").nth(1).and_then(|rest| rest.split(' ').next());
        Ok(port.map_or(PollResult::NotYet(String::new()), |port| {
            PollResult::Found(format!("127.0.0.1:{port}"))
        }))
    })?;
    let api_key = reader_api_key(demo)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    (0..count)
        .map(|number| runtime.block_on(measure_one(demo, number, &address, &api_key)))
        .collect()
}

async fn measure_one(demo: &DemoContext<'_>, number: usize, address: &str, api_key: &str) -> anyhow::Result<Duration> {
    let name = demo.request_name(&format!("measured-{number}"));
    let value = format!("measured-{number}-{name}");
    submit_quietly(demo, &request_manifest(&name, &value, "Measure the way"))?;
    let patch = review_patch(APPROVER, &await_digest(demo, &name)?, "measured");
    let mut connection = Connection::open(address).await?;
    let request = format!(
        "GET /api/v1/config{PATH}/{KEY} HTTP/1.1\r\nhost: {CLUSTER}\r\naccept: text/plain\r\nx-api-key: {api_key}\r\n\r\n"
    );
    let started = Instant::now();
    let mut approval = demo
        .kubectl
        .command(Some(APPROVER), &approval_arguments(&name, &patch))
        .stdout(Stdio::null())
        .spawn()?;
    loop {
        let (status, body) = connection.send(request.as_bytes()).await?;
        if status == 200 && body == value.as_bytes() {
            break;
        }
        anyhow::ensure!(
            started.elapsed() < READ_TIMEOUT,
            "not read within {} s: status {status}",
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
