//! Starts the demo's reader pod and inspects what it reads.

use anyhow::Context as _;
use serde_json::Value;

use super::{DemoContext, KEY, PATH, STEP_TIMEOUT};
use crate::harness::console::PollResult;
use crate::harness::images::copy_manifest;
use crate::harness::kubectl::text_at;

/// The pod that reads in a loop; its manifest is next to this file.
pub(super) const POD: &str = "reader";
const MANIFEST: &str = "e2e/src/story/reader.yaml";
/// The server in that manifest.
const TLS_SERVER: &str = "https://demo:8443";
const PLAIN_SERVER: &str = "http://demo:8080";

/// Starts the reader pod, which keeps reading until the demo ends, and checks its value. Replaces a pod from an earlier
/// run, whose counters would be stale.
pub(super) fn read_from_pod(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.kubectl
        .run_silently(&["delete", "pod", POD, "--ignore-not-found"])?;
    let server = if demo.reads_plain_http {
        PLAIN_SERVER
    } else {
        TLS_SERVER
    };
    let mut replacements = demo.replacements.clone();
    replacements.push((TLS_SERVER.to_owned(), server.to_owned()));
    demo.apply(&copy_manifest(MANIFEST, &demo.dir, &replacements)?)?;
    demo.await_condition("pod", POD, "Ready")?;
    let url = format!("{server}/api/v1/config{PATH}/{KEY}");
    let document = get_from_pod(demo, &url)?;
    let (value, version) = demo.published.last().context("nothing was published")?;
    anyhow::ensure!(text_at(&document, "/value") == value, "the pod reads {document}");
    anyhow::ensure!(
        document["version"].as_u64() == Some(*version),
        "the pod reads {document}"
    );
    if !demo.reads_plain_http {
        let plain = url.replacen(TLS_SERVER, PLAIN_SERVER, 1);
        let answer = demo
            .kubectl
            .run_silently(&["exec", POD, "--", "/reader", "get", &plain]);
        anyhow::ensure!(answer.is_err(), "a new cluster serves plain HTTP");
    }
    Ok(format!("the pod reads {value:?}, version {version}, from {server}"))
}

/// Sends one `GET` from inside the reader pod, with the API key from its Secret.
fn get_from_pod(demo: &DemoContext<'_>, url: &str) -> anyhow::Result<Value> {
    let printed = demo.run_as_admin(&["exec", POD, "--", "/reader", "get", url])?;
    serde_json::from_str(&printed).context("the answer is not JSON")
}

/// The reader pod's counters, from the last line of its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReaderStats {
    pub(super) reads: u64,
    pub(super) failures: u64,
    pub(super) longest_gap_ms: u64,
    last_error: String,
}

impl ReaderStats {
    /// Returns the number of reads since `before`.
    ///
    /// # Errors
    /// If any of them failed, or there were none.
    pub(super) fn successful_reads_since(&self, before: &Self) -> anyhow::Result<u64> {
        let (reads, failures) = (self.reads - before.reads, self.failures - before.failures);
        anyhow::ensure!(
            reads > 0 && failures == 0,
            "meanwhile {reads} reads were answered and {failures} were not; the longest gap was {} ms, and the last error {}",
            self.longest_gap_ms,
            self.last_error
        );
        Ok(reads)
    }
}

pub(super) fn reader_stats(demo: &DemoContext<'_>) -> anyhow::Result<ReaderStats> {
    stats_of_pod(demo, POD)
}

pub(super) fn stats_of_pod(demo: &DemoContext<'_>, pod: &str) -> anyhow::Result<ReaderStats> {
    demo.console.wait_for("the reader", STEP_TIMEOUT, || {
        let log = demo.kubectl.run_silently(&["logs", pod, "--tail=1"])?;
        Ok(parse_stats(&log).map_or_else(|| PollResult::NotYet(format!("it logged {log:?}")), PollResult::Found))
    })
}

pub(super) fn await_value(demo: &DemoContext<'_>, value: &str) -> anyhow::Result<()> {
    let seen = format!("value={value}");
    demo.console.wait_for("the reader", STEP_TIMEOUT, || {
        let log = demo.kubectl.run_silently(&["logs", POD, "--tail=1"])?;
        Ok(PollResult::found_if(log.contains(&seen), log.trim()))
    })
}

fn parse_stats(line: &str) -> Option<ReaderStats> {
    let (counters, last_error) = line.split_once(" last-error=")?;
    let field = |name: &str| {
        let fields = counters.split_whitespace().filter_map(|field| field.split_once('='));
        fields
            .filter(|(key, _)| *key == name)
            .find_map(|(_, value)| value.parse().ok())
    };
    Some(ReaderStats {
        reads: field("reads")?,
        failures: field("failures")?,
        longest_gap_ms: field("longest-gap-ms")?,
        last_error: last_error.trim_end().to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reader_log_line_is_parsed() {
        let stats = parse_stats("reads=120 failures=2 longest-gap-ms=350 value=2024-01-01 last-error=\"status 404\"\n");
        let expected = ReaderStats {
            reads: 120,
            failures: 2,
            longest_gap_ms: 350,
            last_error: "\"status 404\"".to_owned(),
        };
        assert_eq!(stats, Some(expected));
        assert_eq!(parse_stats("listening"), None);
    }
}
