//! The leader's pod goes away while a pod reads.

use std::time::Instant;

use anyhow::Context as _;
use serde_json::Value;

use super::install::await_leader;
use super::reading::counted;
use super::{CLUSTER, NAMESPACE, Stage};
use crate::harness::console::{Look, seconds};
use crate::harness::kubectl::{is_true, text_at};

/// Deletes the leader's pod; every read is answered, another node leads, the pod comes back.
pub(super) fn delete_leader(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = counted(stage)?;
    let old = stage.leader.clone();
    let pod = stage.kubectl.get(NAMESPACE, "pod", &old)?;
    let uid = text_at(&pod.context("the leader's pod is not there")?, "/metadata/uid").to_owned();
    let deleted = Instant::now();
    stage.admin(&["delete", "pod", &old, "--wait=false"])?;

    let leads = await_leader(stage, Some(&old))?;
    let elected = deleted.elapsed();
    stage.wait_for("pod", &old, |pod| Ok(came_back(pod, &uid)))?;
    stage.await_condition("confmancluster", CLUSTER, "Ready")?;
    stage.leader = leads;
    let reads = counted(stage)?.answered_since(before)?;
    Ok(format!(
        "{} leads (seen after {}); meanwhile all {reads} reads were answered",
        stage.leader,
        seconds(elected)
    ))
}

/// Found when a new pod of the same name is ready.
fn came_back(pod: &Value, old_uid: &str) -> Look<()> {
    if text_at(pod, "/metadata/uid") == old_uid {
        return Look::NotYet("the old pod is ending".to_owned());
    }
    is_true(pod, "Ready")
}
