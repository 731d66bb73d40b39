//! Demo step: deletes the leader's pod while the reader pod keeps reading.

use std::time::Instant;

use anyhow::Context as _;
use serde_json::Value;

use super::install::await_leader;
use super::reading::reader_stats;
use super::{CLUSTER, DemoContext, NAMESPACE};
use crate::harness::console::{PollResult, format_duration};
use crate::harness::kubectl::{check_condition, text_at};

/// Deletes the leader's pod, and checks that every read succeeds, another node takes over, and the pod returns.
pub(super) fn delete_leader(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let old = demo.leader.clone();
    let pod = demo.kubectl.get(NAMESPACE, "pod", &old)?;
    let uid = text_at(&pod.context("the leader's pod is not there")?, "/metadata/uid").to_owned();
    let deleted = Instant::now();
    demo.run_as_admin(&["delete", "pod", &old, "--wait=false"])?;

    let new_leader = await_leader(demo, Some(&old))?;
    let elected = deleted.elapsed();
    demo.wait_for("pod", &old, |pod| Ok(check_replaced(pod, &uid)))?;
    demo.await_condition("confmancluster", CLUSTER, "Ready")?;
    demo.leader = new_leader;
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    Ok(format!(
        "{} is the new leader (seen after {}); all {reads} reads succeeded",
        demo.leader,
        format_duration(elected)
    ))
}

fn check_replaced(pod: &Value, old_uid: &str) -> PollResult<()> {
    if text_at(pod, "/metadata/uid") == old_uid {
        return PollResult::NotYet("the old pod is ending".to_owned());
    }
    check_condition(pod, "Ready")
}
