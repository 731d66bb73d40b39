//! The lifecycle scenario: an upgrade, a leader crash, node drains, a lost volume, a backup, and a restore after total
//! loss.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;

use super::day_two::{await_members, pod_uids};
use super::install::{
    await_leader, await_ready, install_charts, load_images, node_image, prepare_samples, test_installation,
};
use super::reading::{await_value, reader_stats};
use super::rollout::{self, CANARY, CHECKOUT};
use super::{
    CLUSTER, DemoContext, NAMESPACE, OPERATOR_LOGS, QUALIFIED_KEY, ROLLOUT_STATUS, STEP_TIMEOUT, SYSTEM_NAMESPACE, Step,
};
use crate::harness::console::PollResult;
use crate::harness::kubectl::{check_condition, condition, text_at};

/// The longest acceptable gap between successful reads after the leader is killed.
const MAX_READ_GAP: Duration = Duration::from_secs(5);
/// Where every node mounts the claim for backups.
const BACKUP_DIR: &str = "/backups";

const CLUSTER_STATUS: &str = "kubectl describe confmancluster demo";
const PODS: &str = "kubectl get pods,persistentvolumeclaims -o wide";
const RESTORE_LOGS: &str = "kubectl logs demo-0 --all-containers --tail=50";

/// These run after the whole demo on a release.
pub(super) const STEPS: &[Step] = &[
    Step {
        title: "Operator and nodes are upgraded to this build; every read over plain HTTP succeeds",
        why: "Nodes restart one at a time, the leader last, and only while all others are healthy.",
        run: upgrade,
        diagnostics: &[CLUSTER_STATUS, ROLLOUT_STATUS, OPERATOR_LOGS, PODS],
    },
    Step {
        title: "The leader is killed without a graceful shutdown",
        why: "No acknowledged write is lost, because a quorum has it on disk.",
        run: kill_leader,
        diagnostics: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "Two Kubernetes nodes are drained at once",
        why: "Only one pod may be evicted: the second is needed for a quorum until the first is back.",
        run: drain,
        diagnostics: &["kubectl get poddisruptionbudgets", PODS],
    },
    Step {
        title: "A volume is lost",
        why: "The node rejoins empty, as a new member; its old identity never votes again.",
        run: lose_volume,
        diagnostics: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "A backup is taken",
        why: "The leader takes backups on a schedule; each one is either complete or absent.",
        run: back_up,
        diagnostics: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "The cluster is deleted with all its volumes, and restored as a new one",
        why: "Values, versions and the audit trail are restored, and the hash chain still verifies.",
        run: restore,
        diagnostics: &[CLUSTER_STATUS, PODS, RESTORE_LOGS],
    },
];

fn kill_leader(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let killed = await_leader(demo, None)?;
    demo.run_as_admin(&["delete", "pod", &killed, "--grace-period=0", "--force"])?;
    let next = await_leader(demo, Some(&killed))?;
    await_members(demo, 3)?;
    let after = reader_stats(demo)?;
    anyhow::ensure!(
        u128::from(after.longest_gap_ms) < MAX_READ_GAP.as_millis(),
        "for {} ms nothing could be read",
        after.longest_gap_ms
    );
    Ok(format!(
        "{next} is the new leader; of {} reads {} had to be retried, and none waited longer than {} ms",
        after.reads - before.reads,
        after.failures - before.failures,
        after.longest_gap_ms
    ))
}

fn drain(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let (console, kubectl) = (demo.console, &demo.kubectl);
    let pod = kubectl.get(NAMESPACE, "pod", "demo-0")?.context("no such pod")?;
    let kubernetes_node = text_at(&pod, "/spec/nodeName");
    // There is only one Kubernetes node, so each drain selects one of its pods.
    let [first, second] =
        [0, 1].map(|ordinal| format!("--pod-selector=statefulset.kubernetes.io/pod-name={CLUSTER}-{ordinal}"));
    let drain = ["drain", kubernetes_node, "--delete-emptydir-data"];
    demo.run_as_admin(&[&drain[..], &[&first, "--timeout=2m"]].concat())?;
    let rejection =
        kubectl.run_expecting_rejection(console, None, &[&drain[..], &[&second, "--timeout=3s"]].concat())?;
    anyhow::ensure!(rejection.contains("disruption budget"), "{rejection}");
    demo.run_as_admin(&["uncordon", kubernetes_node])?;
    demo.await_condition("pod", "demo-0", "Ready")?;
    await_members(demo, 3)?;
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    Ok(format!(
        "the second pod was not evicted, and all {reads} reads succeeded"
    ))
}

fn lose_volume(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let leader = await_leader(demo, None)?;
    let mut names = (0..3).map(|ordinal| format!("{CLUSTER}-{ordinal}"));
    let follower = names.find(|name| *name != leader).context("there is no follower")?;
    let before = member_id(demo, &follower)?;
    let claim = format!("data-{follower}");
    demo.run_as_admin(&["delete", "persistentvolumeclaim", &claim, "--wait=false"])?;
    demo.run_as_admin(&["delete", "pod", &follower])?;
    demo.wait_for("confmancluster", CLUSTER, |object| {
        Ok(match find_member_id(object, &follower) {
            Some(id) if id != before => check_condition(object, "Ready"),
            _ => PollResult::NotYet(format!("{follower} is no new member yet")),
        })
    })?;
    await_members(demo, 3)?;
    Ok(format!("{follower} rejoined as a new member and caught up"))
}

/// Upgrades the charts to this build, and waits until a new operator leads.
pub(super) fn upgrade_operator(demo: &mut DemoContext<'_>) -> anyhow::Result<()> {
    let old = demo
        .kubectl
        .run_silently(&["-n", SYSTEM_NAMESPACE, "get", "pods", "-o", "name"])?;
    demo.released.take().context("the story was not played on a release")?;
    load_images(demo)?;
    install_charts(demo)?;
    let lease = (SYSTEM_NAMESPACE, "lease", "confman-operator");
    demo.kubectl.wait_for(demo.console, lease, STEP_TIMEOUT, |lease| {
        let is_new = !old.contains(text_at(lease, "/spec/holderIdentity"));
        Ok(PollResult::found_if(is_new, "no new operator leads"))
    })
}

/// Checks that a projection's rollout, which the release started, outlasts the upgrade of the operator and the nodes.
/// Neither step restarts a workload again.
fn upgrade(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let request = rollout::start_good_rollout(demo)?;
    // A paused workload stalls the rollout for as long as the upgrade takes.
    demo.run_as_admin(&["rollout", "pause", "deployment", CHECKOUT])?;
    let canary = generation(demo, CANARY)?;
    let upgraded = upgrade_operator_and_nodes(demo)?;
    demo.run_as_admin(&["rollout", "resume", "deployment", CHECKOUT])?;
    rollout::await_all_stages(demo, "publishrequest", &request)?;
    rollout::await_all_stages(demo, "configset", CHECKOUT)?;
    let main = generation(demo, CHECKOUT)?;
    demo.await_condition("confignamespace", CHECKOUT, "Delivered")?;
    demo.await_condition("publishrequest", &request, "Delivered")?;
    for (name, before) in [(CANARY, canary), (CHECKOUT, main)] {
        anyhow::ensure!(generation(demo, name)? == before, "{name} was restarted again");
        let log = demo.run_as_admin(&["logs", &format!("deployment/{name}")])?;
        anyhow::ensure!(log.trim() == "workers=4", "{name} runs with {log}");
    }
    Ok(upgraded)
}

fn generation(demo: &DemoContext<'_>, deployment: &str) -> anyhow::Result<String> {
    demo.run_as_admin(&["get", "deployment", deployment, "-o", "jsonpath={.metadata.generation}"])
}

pub(super) fn cluster_version(demo: &DemoContext<'_>) -> anyhow::Result<u64> {
    let cluster = demo.kubectl.get(NAMESPACE, "confmancluster", CLUSTER)?;
    let version = cluster.and_then(|cluster| cluster["status"]["clusterVersion"].as_u64());
    version.context("the status has no cluster version")
}

fn upgrade_operator_and_nodes(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let old = pod_uids(demo, 3)?;
    let version = cluster_version(demo)?;
    upgrade_operator(demo)?;
    await_members(demo, 3)?;
    test_installation(demo)?;
    let kept = pod_uids(demo, 3)?;
    anyhow::ensure!(kept == old, "a node restarted because the operator was upgraded");
    let next = node_image(demo)?;
    demo.patch_cluster(&format!(r#"{{"spec": {{"image": "{next}"}}}}"#))?;
    await_members(demo, 3)?;
    let new = pod_uids(demo, 3)?;
    let is_replaced = old.iter().zip(&new).all(|(old, new)| old != new);
    anyhow::ensure!(is_replaced, "a pod was not replaced");
    let is_kept = cluster_version(demo)? == version;
    anyhow::ensure!(is_kept, "the cluster version rose within the rollback window");
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    Ok(format!("every node runs {next}; all {reads} reads succeeded"))
}

fn back_up(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.run_as_admin(&["apply", "-f", "e2e/src/story/backups.yaml"])?;
    let backup = format!(r#"{{"spec": {{"backup": {{"destination": {}}}}}}}"#, backup_location());
    demo.patch_cluster(&backup)?;
    demo.await_condition("confmancluster", CLUSTER, "BackupSucceeded")?;
    await_members(demo, 3)?;
    let object = demo.kubectl.get(NAMESPACE, "confmancluster", CLUSTER)?;
    let object = object.context("the cluster is gone")?;
    let backup_condition = condition(&object, "BackupSucceeded").context("the condition is missing")?;
    Ok(text_at(backup_condition, "/message").to_owned())
}

fn restore(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (value, version) = demo.published.last().cloned().context("nothing was published")?;
    let payments = demo.kubectl.get(NAMESPACE, "confignamespace", "payments")?;
    let is_effective = payments.is_some_and(|it| it["status"]["projections"][0]["effective"] == true);
    let everything = "configsets,publishrequests,confignamespaces,confmanclusters";
    demo.run_as_admin(&["delete", everything, "--all"])?;
    let selector = "app.kubernetes.io/name=confman";
    demo.run_as_admin(&["delete", "persistentvolumeclaims", "-l", selector])?;
    // With these Secrets, the operator would recover the previous cluster's identity.
    let secrets = ["delete", "secret", "demo-ca", "demo-courier", "--ignore-not-found"];
    demo.run_as_admin(&secrets)?;
    // Simulate another Kubernetes cluster, whose admission signs stamps with a different key.
    for step in [
        "delete secret confman-stamp-keys",
        "rollout restart deployment confman-admission",
        "rollout status deployment confman-admission --timeout=2m",
    ] {
        let words: Vec<_> = ["-n", "confman-system"].into_iter().chain(step.split(' ')).collect();
        demo.run_as_admin(&words)?;
    }

    // Apply the samples again, with `restoreFrom` added. This new cluster also gets `keepPlainHttp`.
    let restore_from = format!("  restoreFrom:\n    source: {}\n", backup_location());
    let samples = prepare_samples(demo, &restore_from)?;
    if !is_effective {
        // The upgrade step for a projection that a release has made without inherited values.
        let manifest = format!("{samples}/payments.yaml");
        let text = std::fs::read_to_string(&manifest)?;
        std::fs::write(
            &manifest,
            text.replace("format: json\n", "format: json\n      effective: false\n"),
        )?;
    }
    demo.apply(&samples)?;
    await_ready(demo)?;

    await_value(demo, &value)?;
    let history = demo.run_as_admin(&["confman", "history", QUALIFIED_KEY])?;
    let is_live = history.contains(&format!("{version} (live)"));
    anyhow::ensure!(is_live, "version {version} is not live");
    let verified = demo.run_as_admin(&["confman", "audit", "payments", "--verify"])?;
    anyhow::ensure!(verified.contains("is intact"), "{verified}");
    Ok(format!("the pod reads {value} again, still version {version}"))
}

/// JSON for the spec.
fn backup_location() -> String {
    format!(r#"{{"url": "file://{BACKUP_DIR}", "claimName": "backups"}}"#)
}

fn member_id(demo: &DemoContext<'_>, name: &str) -> anyhow::Result<String> {
    let cluster = demo.kubectl.get(NAMESPACE, "confmancluster", CLUSTER)?;
    let id = cluster.as_ref().and_then(|cluster| find_member_id(cluster, name));
    id.with_context(|| format!("{name} is no member"))
}

/// Stable for the lifetime of the member's volume.
fn find_member_id(cluster: &Value, name: &str) -> Option<String> {
    let members = cluster.pointer("/status/members")?.as_array()?;
    let member = members.iter().find(|member| text_at(member, "/name") == name)?;
    Some(text_at(member, "/id").to_owned())
}
