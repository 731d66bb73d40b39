//! A rollout that fails without `autoUndo`, and is retried.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::json;

use super::case::{Case, GOOD, is_serving};
use super::manifests::{Application, KEY};
use crate::harness::kubectl::text_at;

/// The value crashes pods until the Service `backend` exists.
const MODE: &str = "needs backend";

pub(super) fn failure_without_undo(case: &Case<'_>) -> anyhow::Result<String> {
    let spec = json!({"replicas": 2, "strategy": {"rollingUpdate": {"maxUnavailable": 0}}});
    case.deploy(&Application::staged(case.name).with_canary_workload("/spec", spec))?;
    let (main, old_pods) = (case.main_version(), case.pods(&case.canary));
    let change = case.publish(MODE, false)?;
    case.await_reason(&change, "RolloutFailed")?;
    let failed = change.time_since_approval();
    case.await_config_map(&case.canary, GOOD)?;

    // The restart with the last good content may have replaced the old pods already.
    let mut pods = case.pods(&case.canary);
    pods.retain(|pod| is_serving(pod));
    let is_old = |name: &str| old_pods.iter().any(|old| text_at(old, "/metadata/name") == name);
    let names = pods.iter().map(|pod| text_at(pod, "/metadata/name"));
    let deleted = names
        .max_by_key(|name| is_old(name))
        .context("the canary has lost every pod")?;
    case.kubectl(&["delete", "pod", deleted, "--ignore-not-found"])?;
    case.await_pods(&case.canary, GOOD)?;
    let canary_pod = format!("pod {}-", case.canary);
    case.await_stalled(&change, "RolloutFailed", &[&canary_pod, "crash-looping"])?;
    let live = case.kubectl(&["confman", "get", &format!("{}/{KEY}", case.name)])?;
    anyhow::ensure!(live.trim() == MODE, "the change was undone without autoUndo: {live}");

    case.kubectl(&["create", "service", "clusterip", "backend", "--tcp=80"])?;
    case.ensure_stays(&change, "RolloutFailed", Duration::from_secs(20))?;
    case.ensure_main_untouched(&main)?;
    case.kubectl(&["annotate", "confignamespace", case.name, "confman.io/retry-rollout=1"])?;
    let retried = change.time_since_approval();
    case.await_delivered(&change, MODE)?;
    let age = if is_old(deleted) { "old" } else { "restarted" };
    Ok(format!(
        "failed {failed} after the approval; a deleted {age} pod came back healthy; retried after {retried}, delivered after {}",
        change.time_since_approval()
    ))
}
