//! Day-2 operations: changes settings and scales the cluster up and down, while a pod reads through the Service.

use anyhow::Context as _;
use serde_json::Value;

use super::reading::reader_stats;
use super::{CLUSTER, DemoContext, NAMESPACE};
use crate::harness::kubectl::text_at;

/// Changes settings, then scales to five nodes and back to three, and checks that every read succeeds.
///
/// # Errors
/// If a change is not applied, a pod is replaced needlessly or not at all, or a read fails.
pub fn reconfigure_during_reads(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let old = pod_uids(demo, 3)?;
    demo.patch_cluster(r#"{"spec": {"limits": {"loginFailures": 20}}}"#)?;
    await_members(demo, 3)?;
    let new = pod_uids(demo, 3)?;
    let is_replaced = old.iter().zip(&new).all(|(old, new)| old != new);
    anyhow::ensure!(is_replaced, "the pods were {old:?} and are {new:?}");
    let replaced = reader_stats(demo)?.successful_reads_since(&before)?;

    for count in [5, 3] {
        let replicas = format!("--replicas={count}");
        demo.run_as_admin(&["scale", "confmancluster", CLUSTER, &replicas])?;
        await_members(demo, count)?;
    }
    let scaled = pod_uids(demo, 3)?;
    anyhow::ensure!(scaled == new, "a pod was replaced because others came and went");
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    Ok(format!(
        "replaced every pod, scaled to five nodes and back to three; all {reads} reads succeeded, {replaced} of them while pods \
         were replaced"
    ))
}

pub(super) fn await_members(demo: &DemoContext<'_>, count: usize) -> anyhow::Result<()> {
    let found = demo.await_condition("confmancluster", CLUSTER, "Ready")?;
    let members = found.pointer("/status/members").and_then(Value::as_array);
    let members = members.map_or(0, Vec::len);
    anyhow::ensure!(members == count, "{members} members instead of {count}");
    Ok(())
}

pub(super) fn pod_uids(demo: &DemoContext<'_>, count: usize) -> anyhow::Result<Vec<String>> {
    let uid = |ordinal| {
        let pod = demo.kubectl.get(NAMESPACE, "pod", &format!("{CLUSTER}-{ordinal}"))?;
        Ok(text_at(&pod.context("a pod is not there")?, "/metadata/uid").to_owned())
    };
    (0..count).map(uid).collect()
}
