//! What a pod sees.

use anyhow::Context as _;
use serde_json::Value;

use super::{CLUSTER, KEY, PATH, PATIENCE, Stage};
use crate::harness::console::Look;
use crate::harness::kubectl::text_at;

/// The pod that reads in a loop; its manifest is beside this file.
pub(super) const POD: &str = "reader";
const MANIFEST: &str = "e2e/src/story/reader.yaml";

/// A pod reads the value; it goes on reading until the end of the story. One of an earlier run has counted other things.
pub(super) fn read_from_pod(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    stage.kubectl.quiet(&["delete", "pod", POD, "--ignore-not-found"])?;
    stage
        .kubectl
        .briefly(stage.console, &["apply", "-f", &stage.manifest(MANIFEST)?])?;
    stage.await_condition("pod", POD, "Ready")?;
    let url = format!("http://{CLUSTER}:8080/api/v1/config{PATH}/{KEY}");
    let document = get(stage, &url)?;
    let (value, version) = stage.published.last().context("nothing was published")?;
    anyhow::ensure!(text_at(&document, "/value") == value, "the pod reads {document}");
    anyhow::ensure!(
        document.pointer("/version").and_then(Value::as_u64) == Some(*version),
        "the pod reads {document}"
    );
    Ok(format!("the pod reads {value:?}, version {version}"))
}

/// One GET from inside the reader's pod, with the API key that its Secret gave it.
fn get(stage: &Stage<'_>, url: &str) -> anyhow::Result<Value> {
    let printed = stage.admin(&["exec", POD, "--", "/reader", "get", url])?;
    serde_json::from_str(&printed).context("the answer is not JSON")
}

/// What the loop has counted so far: the last line of the pod's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Counted {
    pub(super) reads: u64,
    pub(super) failures: u64,
    pub(super) longest_gap_ms: u64,
}

impl Counted {
    /// How many reads there were after `before`.
    ///
    /// # Errors
    /// When one of them was not answered, or there was none.
    pub(super) fn answered_since(self, before: Self) -> anyhow::Result<u64> {
        let (reads, failures) = (self.reads - before.reads, self.failures - before.failures);
        anyhow::ensure!(
            reads > 0 && failures == 0,
            "meanwhile {reads} reads were answered and {failures} were not; the longest gap was {} ms",
            self.longest_gap_ms
        );
        Ok(reads)
    }
}

/// Reads the loop's count; waits for its first line.
pub(super) fn counted(stage: &Stage<'_>) -> anyhow::Result<Counted> {
    stage.console.wait_for("the reader", PATIENCE, || {
        let log = stage.kubectl.quiet(&["logs", POD, "--tail=1"])?;
        Ok(parse(&log).map_or_else(|| Look::NotYet(format!("it logged {log:?}")), Look::Found))
    })
}

/// Waits until the loop has seen `value`.
pub(super) fn await_value(stage: &Stage<'_>, value: &str) -> anyhow::Result<()> {
    let seen = format!("value={value}");
    stage.console.wait_for("the reader", PATIENCE, || {
        let log = stage.kubectl.quiet(&["logs", POD, "--tail=1"])?;
        Ok(if log.contains(&seen) {
            Look::Found(())
        } else {
            Look::NotYet(log.trim().to_owned())
        })
    })
}

fn parse(line: &str) -> Option<Counted> {
    let field = |name: &str| {
        let fields = line.split_whitespace().filter_map(|field| field.split_once('='));
        fields
            .filter(|(known, _)| *known == name)
            .find_map(|(_, value)| value.parse().ok())
    };
    Some(Counted {
        reads: field("reads")?,
        failures: field("failures")?,
        longest_gap_ms: field("longest-gap-ms")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_readers_line_is_understood() {
        let counted = parse("reads=120 failures=2 longest-gap-ms=350 value=2024-01-01\n");
        assert_eq!(
            counted,
            Some(Counted {
                reads: 120,
                failures: 2,
                longest_gap_ms: 350
            })
        );
        assert_eq!(parse("listening"), None);
    }
}
