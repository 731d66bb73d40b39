//! Starts the demo's reader pod and inspects what it reads.

use anyhow::Context as _;
use serde_json::Value;

use super::{CLUSTER, DemoContext, KEY, PATH, STEP_TIMEOUT};
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;

/// The pod that reads in a loop; its manifest is next to this file.
pub(super) const POD: &str = "reader";
const MANIFEST: &str = "e2e/src/story/reader.yaml";

/// Starts the reader pod, which keeps reading until the demo ends, and checks its value. Replaces a pod from an earlier
/// run, whose counters would be stale.
pub(super) fn read_from_pod(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.kubectl
        .run_silently(&["delete", "pod", POD, "--ignore-not-found"])?;
    demo.apply(&demo.prepare_manifest(MANIFEST)?)?;
    demo.await_condition("pod", POD, "Ready")?;
    let url = format!("http://{CLUSTER}:8080/api/v1/config{PATH}/{KEY}");
    let document = get_from_pod(demo, &url)?;
    let (value, version) = demo.published.last().context("nothing was published")?;
    anyhow::ensure!(text_at(&document, "/value") == value, "the pod reads {document}");
    anyhow::ensure!(
        document["version"].as_u64() == Some(*version),
        "the pod reads {document}"
    );
    Ok(format!("the pod reads {value:?}, version {version}"))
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
