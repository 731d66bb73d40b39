//! The upgrade of a cluster that is too old for a rolling update: its nodes serve readers under the new operator, and
//! restart together once `spec.image` is set.

use anyhow::Context as _;
use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_launcher::processes::workspace_binary;
use serde_json::Value;

use super::day_two::{await_members, pod_uids};
use super::install::{await_ready, node_image, test_installation};
use super::lifecycle::{cluster_version, upgrade_operator};
use super::reading::{self, reader_stats};
use super::{
    CLUSTER, CLUSTER_STATUS, CONFIG_NAMESPACE, DemoContext, NAMESPACE, NODE_LOGS, OPERATOR_LOGS, PODS, READER_LOGS,
    REQUESTS, Step, config_set, people, publish, shell,
};
use crate::harness::console::PollResult;
use crate::harness::kubectl::{condition, text_at};

/// The projection of the samples' config namespace.
const CONFIG_MAP: &str = "payments-config";

/// These run after the demo's setup on a release.
pub(super) const STEPS: &[Step] = &[
    Step {
        title: "Values are published on the old release, and a pod reads one over plain HTTP",
        why: "They must outlast the upgrade, with their versions and their audit trail.",
        run: publish_values,
        diagnostics: &[REQUESTS, OPERATOR_LOGS, NODE_LOGS, PODS],
    },
    Step {
        title: "The operator is upgraded; the old nodes keep serving, and the status names the next step",
        why: "The operator changes nothing in a cluster that is too old for it.",
        run: upgrade_only_operator,
        diagnostics: &[CLUSTER_STATUS, OPERATOR_LOGS, READER_LOGS, PODS],
    },
    Step {
        title: "spec.image is set; the nodes start cold, with all values",
        why: "One pod tries the image, and the others follow at once. The nodes then raise the cluster version.",
        run: start_cold,
        diagnostics: &[CLUSTER_STATUS, OPERATOR_LOGS, NODE_LOGS, PODS],
    },
    Step {
        title: "The next change goes live, and the audit trail is verified",
        why: "The hash chain continues across the upgrade.",
        run: publish_change,
        diagnostics: &[REQUESTS, CLUSTER_STATUS, OPERATOR_LOGS, NODE_LOGS],
    },
];

fn publish_values(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    config_set::publish(demo)?;
    publish::publish_with_kubectl(demo)?;
    await_projection(demo)?;
    reading::read_from_pod(demo)
}

fn upgrade_only_operator(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (before, pods, files) = (reader_stats(demo)?, pod_uids(demo, 3)?, await_projection(demo)?);
    let template = pod_template(demo)?;
    upgrade_operator(demo)?;
    let message = await_too_old(demo, "confmancluster", CLUSTER)?;
    anyhow::ensure!(message.contains("Take a backup, then set spec.image"), "{message}");
    await_too_old(demo, "confignamespace", CONFIG_NAMESPACE)?;

    anyhow::ensure!(pod_uids(demo, 3)? == pods, "a node has restarted");
    anyhow::ensure!(pod_template(demo)? == template, "the pod template has changed");
    anyhow::ensure!(await_projection(demo)? == files, "the ConfigMap has changed");
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    Ok(format!("all {reads} reads succeeded; the status says: {message}"))
}

fn start_cold(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (image, files) = (node_image(demo)?, await_projection(demo)?);
    demo.patch_cluster(&format!(r#"{{"spec": {{"image": "{image}"}}}}"#))?;
    await_members(demo, 3)?;
    let version = cluster_version(demo)?;
    anyhow::ensure!(version >= u64::from(MIN_SERVING_VERSION), "it is at version {version}");
    for ordinal in 0..3 {
        demo.await_condition("pod", &format!("{CLUSTER}-{ordinal}"), "Ready")?;
    }
    await_ready(demo)?;
    demo.await_condition("configset", CONFIG_NAMESPACE, "Ready")?;
    test_installation(demo)?;

    shell::link_plugin(demo.kubernetes, &workspace_binary("kubectl-confman")?)?;
    let live = demo.run_as_admin(&["confman", "get", "payments/provider-timeout"])?;
    anyhow::ensure!(live.trim() == "30s", "{live:?} is live instead of 30s");
    anyhow::ensure!(await_projection(demo)? == files, "the ConfigMap has changed");
    let gap = reader_stats(demo)?.longest_gap_ms;
    let read = reading::read_from_pod(demo)?;
    Ok(format!(
        "at cluster version {version}, {read}; reads stopped for {gap} ms"
    ))
}

fn publish_change(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let summary = people::audit(demo)?;
    await_projection(demo)?;
    Ok(summary)
}

/// Waits until an object is not ready because of the cluster version, and returns the message.
fn await_too_old(demo: &DemoContext<'_>, kind: &str, name: &str) -> anyhow::Result<String> {
    demo.wait_for(kind, name, |object| {
        Ok(match condition(object, "Ready") {
            Some(ready) if ready["status"] == "False" && ready["reason"] == "ClusterVersionTooOld" => {
                PollResult::Found(text_at(ready, "/message").to_owned())
            }
            other => PollResult::NotYet(format!("{other:?}")),
        })
    })
}

/// Waits until the `ConfigMap` has the last published value, and returns its files.
fn await_projection(demo: &DemoContext<'_>) -> anyhow::Result<Value> {
    let (value, _) = demo.published.last().context("nothing was published")?;
    demo.wait_for("configmap", CONFIG_MAP, |map| {
        let files = map["data"].to_string();
        Ok(PollResult::found_if(files.contains(value.as_str()), files).map(|()| map["data"].clone()))
    })
}

fn pod_template(demo: &DemoContext<'_>) -> anyhow::Result<Value> {
    let set = demo.kubectl.get(NAMESPACE, "statefulset", CLUSTER)?;
    Ok(set.context("the StatefulSet is gone")?["spec"]["template"].clone())
}
