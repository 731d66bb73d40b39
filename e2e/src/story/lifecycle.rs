//! What happens to a cluster in years: a machine dies, a volume is lost, versions change, everything is lost and restored.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;

use super::day_two::{await_members, uids};
use super::install::{await_leader, await_ready, install_operator, load_images, node_image};
use super::reading::{await_value, counted};
use super::rollout::{self, CANARY, CHECKOUT};
use super::{CLUSTER, NAMESPACE, PATIENCE, PLACE, SAMPLES, SYSTEM, Stage, Step};
use crate::harness::console::Look;
use crate::harness::kubectl::{condition, is_true, text_at};

/// Longest time in which a reader may have to try again, because the node that it asks has just died.
const LONGEST_GAP: Duration = Duration::from_secs(5);
/// Where backups go, and the claim that every node mounts there.
const BACKUPS: &str = "/backups";

const CLUSTER_STATUS: &str = "kubectl describe confmancluster demo";
const PODS: &str = "kubectl get pods,persistentvolumeclaims -o wide";
const RESTORE_LOGS: &str = "kubectl logs demo-0 --all-containers --tail=50";

/// The scenes, in order, after [`play_released`](super::play_released).
pub const LIFECYCLE: &[Step] = &[
    Step {
        title: "Operator and nodes are upgraded to this build; every read is answered",
        why: "One node at a time, the leader last, and each only while all others are well.",
        run: upgrade,
        look_at: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "The leader dies without a word",
        why: "Nothing that was acknowledged is lost: a majority had it on disk.",
        run: lose_leader,
        look_at: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "Two machines are drained at once",
        why: "Only one pod may go: the other is needed for a majority until the first is back.",
        run: drain,
        look_at: &["kubectl get poddisruptionbudgets", PODS],
    },
    Step {
        title: "A volume is lost",
        why: "Its node comes back empty, as a new member: an old log never votes again.",
        run: lose_volume,
        look_at: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "A backup is taken",
        why: "By the leader, on a schedule, complete or not at all.",
        run: back_up,
        look_at: &[CLUSTER_STATUS, PODS],
    },
    Step {
        title: "The cluster is deleted with all its volumes, and restored as a new one",
        why: "Values, versions and the audit trail are there again, and the chain still verifies.",
        run: restore,
        look_at: &[CLUSTER_STATUS, PODS, RESTORE_LOGS],
    },
];

fn lose_leader(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = counted(stage)?;
    let killed = await_leader(stage, None)?;
    stage.admin(&["delete", "pod", &killed, "--grace-period=0", "--force"])?;
    let next = await_leader(stage, Some(&killed))?;
    await_members(stage, 3)?;
    let after = counted(stage)?;
    anyhow::ensure!(
        u128::from(after.longest_gap_ms) < LONGEST_GAP.as_millis(),
        "for {} ms nothing could be read",
        after.longest_gap_ms
    );
    Ok(format!(
        "{next} leads; of {} reads {} had to be tried again, and none waited longer than {} ms",
        after.reads - before.reads,
        after.failures - before.failures,
        after.longest_gap_ms
    ))
}

fn drain(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = counted(stage)?;
    let (console, kubectl) = (stage.console, &stage.kubectl);
    let pod = kubectl.get(NAMESPACE, "pod", "demo-0")?.context("it is there")?;
    let machine = text_at(&pod, "/spec/nodeName");
    // There is one machine here, so each drain takes one of its pods.
    let [first, second] =
        [0, 1].map(|ordinal| format!("--pod-selector=statefulset.kubernetes.io/pod-name={CLUSTER}-{ordinal}"));
    let drain = ["drain", machine, "--delete-emptydir-data"];
    stage.admin(&[&drain[..], &[&first, "--timeout=2m"]].concat())?;
    let refusal = kubectl.refused(console, None, &[&drain[..], &[&second, "--timeout=3s"]].concat())?;
    anyhow::ensure!(refusal.contains("disruption budget"), "{refusal}");
    stage.admin(&["uncordon", machine])?;
    stage.await_condition("pod", "demo-0", "Ready")?;
    await_members(stage, 3)?;
    let reads = counted(stage)?.answered_since(before)?;
    Ok(format!(
        "the second pod stayed; meanwhile all {reads} reads were answered"
    ))
}

fn lose_volume(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let leader = await_leader(stage, None)?;
    let names = (0..3).map(|ordinal| format!("{CLUSTER}-{ordinal}"));
    let follower = names
        .into_iter()
        .find(|name| *name != leader)
        .context("there is no follower")?;
    let before = member(stage, &follower)?;
    let claim = format!("data-{follower}");
    stage.admin(&["delete", "persistentvolumeclaim", &claim, "--wait=false"])?;
    stage.admin(&["delete", "pod", &follower])?;
    stage.wait_for("confmancluster", CLUSTER, |object| {
        Ok(match id(object, &follower) {
            Some(id) if id != before => is_true(object, "Ready"),
            _ => Look::NotYet(format!("{follower} is no new member yet")),
        })
    })?;
    await_members(stage, 3)?;
    Ok(format!("{follower} is a new member and has everything again"))
}

/// Upgrades the charts to this build, and waits until a new operator leads.
fn upgrade_operator(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    stage.kubectl.variables.retain(|(name, _)| *name != "CONFMAN_API_KEY");
    let old = stage.kubectl.quiet(&["-n", SYSTEM, "get", "pods", "-o", "name"])?;
    stage.released.take().context("the story was not played on a release")?;
    load_images(stage)?;
    install_operator(stage)?;
    stage.kubectl.wait_for(
        stage.console,
        (SYSTEM, "lease", "confman-operator"),
        PATIENCE,
        |lease| {
            let holder = text_at(lease, "/spec/holderIdentity");
            Ok(if old.contains(holder) {
                Look::NotYet("no new operator leads".to_owned())
            } else {
                Look::Found(())
            })
        },
    )?;
    await_members(stage, 3)
}

/// The new operator finishes a rollout that the release began, and does not restart the canary again.
fn upgrade_operator_during_a_rollout(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let canary_generation = ["get", "deployment", CANARY, "-o", "jsonpath={.metadata.generation}"];
    let request = rollout::start(stage)?;
    // A paused workload holds the rollout for as long as the upgrade takes.
    stage.admin(&["rollout", "pause", "deployment", CHECKOUT])?;
    let before = stage.admin(&canary_generation)?;
    upgrade_operator(stage)?;
    stage.admin(&["rollout", "resume", "deployment", CHECKOUT])?;
    await_all_stages(stage, "publishrequest", &request)?;
    await_all_stages(stage, "configset", CHECKOUT)?;
    anyhow::ensure!(
        stage.admin(&canary_generation)? == before,
        "the canary was restarted again"
    );
    Ok(())
}

/// Waits until every stage has passed. A rollout that release 0.2.0 declared then bakes for the default ten minutes.
fn await_all_stages(stage: &Stage<'_>, kind: &str, name: &str) -> anyhow::Result<()> {
    stage.wait_for(kind, name, |object| {
        Ok(match condition(object, "Delivered") {
            Some(delivered) if delivered["reason"] == "Baking" => Look::Found(()),
            _ => is_true(object, "Delivered"),
        })
    })
}

fn upgrade(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = counted(stage)?;
    let old = uids(stage, 3)?;
    if stage.runs_first_release() {
        upgrade_operator(stage)?;
    } else {
        upgrade_operator_during_a_rollout(stage)?;
    }
    anyhow::ensure!(
        uids(stage, 3)? == old,
        "a node restarted because the operator was upgraded"
    );
    let next = node_image(stage)?;
    let image = format!(r#"{{"spec": {{"image": "{next}"}}}}"#);
    let patch = ["patch", "confmancluster", CLUSTER, "--type=merge", "-p", &image];
    stage.admin(&patch)?;
    await_members(stage, 3)?;
    let new = uids(stage, 3)?;
    anyhow::ensure!(
        old.iter().zip(&new).all(|(old, new)| old != new),
        "a pod was not replaced"
    );
    let reads = counted(stage)?.answered_since(before)?;
    Ok(format!(
        "every node runs {next}; meanwhile all {reads} reads were answered"
    ))
}

fn back_up(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    stage.admin(&["apply", "-f", "e2e/src/story/backups.yaml"])?;
    let backup = format!(r#"{{"spec": {{"backup": {{"destination": {}}}}}}}"#, place());
    let patch = ["patch", "confmancluster", CLUSTER, "--type=merge", "-p", &backup];
    stage.admin(&patch)?;
    stage.await_condition("confmancluster", CLUSTER, "BackupSucceeded")?;
    await_members(stage, 3)?;
    let object = stage
        .kubectl
        .get(NAMESPACE, "confmancluster", CLUSTER)?
        .context("it is there")?;
    let said = condition(&object, "BackupSucceeded").context("it has the condition")?;
    Ok(text_at(said, "/message").to_owned())
}

fn restore(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let (value, version) = stage.published.last().cloned().context("nothing was published")?;
    let everything = "configsets,publishrequests,confignamespaces,confmanclusters";
    stage.admin(&["delete", everything, "--all"])?;
    let volumes = [
        "delete",
        "persistentvolumeclaims",
        "-l",
        "app.kubernetes.io/name=confman",
    ];
    stage.admin(&volumes)?;
    // They would let the cluster of before be found again.
    let secrets = ["delete", "secret", "demo-ca", "demo-courier", "--ignore-not-found"];
    stage.admin(&secrets)?;
    // As on another Kubernetes: whoever signed stamps there does not sign here.
    for step in [
        "delete secret confman-stamp-keys",
        "rollout restart deployment confman-admission",
        "rollout status deployment confman-admission --timeout=2m",
    ] {
        let words: Vec<_> = ["-n", "confman-system"].into_iter().chain(step.split(' ')).collect();
        stage.admin(&words)?;
    }

    // The samples again, with one field more.
    let samples = stage.manifest(SAMPLES)?;
    let nodes = format!("{samples}/nodes.yaml");
    let manifest = std::fs::read_to_string(&nodes).with_context(|| format!("read {nodes}"))?;
    let restored = format!("{}\n  restoreFrom:\n    source: {}\n", manifest.trim_end(), place());
    std::fs::write(&nodes, restored).with_context(|| format!("write {nodes}"))?;
    stage.kubectl.briefly(stage.console, &["apply", "-f", &samples])?;
    await_ready(stage)?;

    await_value(stage, &value)?;
    let history = stage.admin(&["confman", "history", PLACE])?;
    anyhow::ensure!(
        history.contains(&format!("{version} (live)")),
        "version {version} is not live"
    );
    let verified = stage.admin(&["confman", "audit", "payments", "--verify"])?;
    anyhow::ensure!(verified.contains("is intact"), "{verified}");
    Ok(format!("the pod reads {value} again, still version {version}"))
}

/// Where backups are, as the spec says it.
fn place() -> String {
    format!(r#"{{"url": "file://{BACKUPS}", "claimName": "backups"}}"#)
}

fn member(stage: &Stage<'_>, name: &str) -> anyhow::Result<String> {
    let cluster = stage.kubectl.get(NAMESPACE, "confmancluster", CLUSTER)?;
    let id = cluster.as_ref().and_then(|cluster| id(cluster, name));
    id.with_context(|| format!("{name} is no member"))
}

/// The id of the member `name`, which it keeps for as long as its volume lives.
fn id(cluster: &Value, name: &str) -> Option<String> {
    let members = cluster.pointer("/status/members")?.as_array()?;
    let member = members.iter().find(|member| text_at(member, "/name") == name)?;
    Some(text_at(member, "/id").to_owned())
}
