//! Rollouts to every kind of workload, while the operator is killed and more is published.

use std::process::Command;
use std::time::Instant;

use anyhow::Context as _;
use serde_json::Value;

use super::rollout::{CANARY, CHECKOUT, approve, await_undo, await_undone, change, deploy, main_stage};
use super::{
    CONFIG_SETS, NAMESPACE, OPERATOR_LOGS, PATIENCE, PODS, REQUESTER, ROLLOUT_STATUS, SYSTEM, Stage, Step, plugin,
};
use crate::harness::console::{Look, seconds};
use crate::harness::kubectl::{is_true, text_at};
use crate::harness::processes::ids_of;

const LOOK_AT: &[&str] = &[ROLLOUT_STATUS, CONFIG_SETS, OPERATOR_LOGS, PODS];
const QUEUE: &str = "checkout-queue";
const WORKLOADS: [(&str, &str); 4] = [
    ("deployment", CANARY),
    ("deployment", CHECKOUT),
    ("statefulset", QUEUE),
    ("daemonset", "checkout-agent"),
];

/// The steps of `make rollouts`, after a cluster serves.
pub const ROLLOUTS: &[Step] = &[
    Step {
        title: "A Deployment, a StatefulSet and a DaemonSet follow a canary",
        why: "Naming a workload in a stage does not restart it.",
        run: deploy_all,
        look_at: LOOK_AT,
    },
    Step {
        title: "A good value is delivered while the operator is killed in each stage",
        why: "Each workload is restarted once, however often the operator starts.",
        run: deliver,
        look_at: LOOK_AT,
    },
    Step {
        title: "A bad value is undone, with the operator killed at each step",
        why: "All progress is in Kubernetes objects, so the next leader goes on from there.",
        run: kill_at_each_step,
        look_at: LOOK_AT,
    },
    Step {
        title: "A second change is published while a bad one is in the canary",
        why: "It waits for its turn, and is not blamed for the crash.",
        run: publish_meanwhile,
        look_at: LOOK_AT,
    },
    Step {
        title: "A value passes the canary and crashes the StatefulSet",
        why: "The undo reaches every workload, although a StatefulSet waits for its crashed pod.",
        run: crash_the_stateful_set,
        look_at: LOOK_AT,
    },
];

fn deploy_all(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    deploy(stage)?;
    let more = stage.manifest("e2e/src/story/checkout-more.yaml")?;
    stage.admin(&["apply", "-f", &more])?;
    let add = |kind, name| {
        let path = "/spec/projections/0/rollout/stages/1/workloads/-";
        serde_json::json!({"op": "add", "path": path, "value": {"kind": kind, "name": name}})
    };
    let patch = Value::from([add("StatefulSet", QUEUE), add("DaemonSet", "checkout-agent")]).to_string();
    stage.admin(&["patch", "confignamespace", CHECKOUT, "--type=json", "-p", &patch])?;
    for (kind, name) in WORKLOADS {
        stage.admin(&["rollout", "status", kind, name, "--timeout=5m"])?;
    }
    await_workers(stage, 1)?;
    expect_restarts(stage, [1; 4], [0; 4])?;
    Ok("four workloads run, and none was restarted".to_owned())
}

fn deliver(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = generations(stage)?;
    let request = change(stage, CHECKOUT, "WORKERS: 4")?;
    approve(stage, &request)?;
    for place in [0, 1] {
        await_generation(stage, place, before[place] + 1)?;
        kill_operator(stage)?;
    }
    stage.await_condition("publishrequest", &request, "Delivered")?;
    stage.await_condition("configset", CHECKOUT, "Delivered")?;
    stage.admin(&["get", "configset", CHECKOUT, "-o", "jsonpath={.status.delivery}"])?;
    // A request that changes nothing is delivered already.
    let same = plugin::submit(stage, REQUESTER, ("checkout/WORKERS", "4"), "The same again")?;
    stage.await_condition("publishrequest", &same, "Delivered")?;
    await_workers(stage, 4)?;
    expect_restarts(stage, before, [1; 4])?;
    Ok("every pod has the value, after one restart of each workload".to_owned())
}

fn kill_at_each_step(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    /// Gets the generation of the canary before the change.
    type Moment = fn(&Stage<'_>, u64) -> anyhow::Result<()>;
    let moments: [(&str, Moment); 4] = [
        ("at the publish", |_, _| Ok(())),
        ("at the restart", |stage, before| await_generation(stage, 0, before + 1)),
        ("at the first crash", |stage, _| await_first_crash(stage)),
        ("at the return to the old value", |stage, before| {
            await_generation(stage, 0, before + 2)
        }),
    ];
    let mut times = Vec::new();
    for (workers, (moment, wait)) in (501..).zip(moments) {
        let (before, main) = (generations(stage)?, main_stage(stage)?);
        let request = change(stage, CHECKOUT, &format!("WORKERS: {workers}"))?;
        let approved = approve(stage, &request)?;
        wait(stage, before[0])?;
        kill_operator(stage)?;
        let took = await_undo(stage, &request, CANARY, approved)?;
        times.push(format!("{moment}: {}", seconds(took)));
        let set = stage.await_condition("configset", CHECKOUT, "Drifted")?;
        await_workers(stage, 4)?;
        let now = stage.await_condition("configset", CHECKOUT, "Drifted")?;
        anyhow::ensure!(
            [set, now].iter().all(|set| text_at(set, "/status/request") == request),
            "the ConfigSet has asked again by itself"
        );
        anyhow::ensure!(main_stage(stage)? == main, "the main Deployment was touched");
        expect_restarts(stage, before, [2, 0, 0, 0])?;
    }
    Ok(format!("undone each time; killed {}", times.join(", ")))
}

fn publish_meanwhile(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let (before, main) = (generations(stage)?, main_stage(stage)?);
    let bad = change(stage, CHECKOUT, "WORKERS: 600")?;
    let innocent = change(stage, "checkout-looks", "COLOUR: green")?;
    let approved = approve(stage, &bad)?;
    await_generation(stage, 0, before[0] + 1)?;
    approve(stage, &innocent)?;
    let took = await_undo(stage, &bad, CANARY, approved)?;
    anyhow::ensure!(main_stage(stage)? == main, "the main Deployment was touched");
    stage.await_condition("publishrequest", &innocent, "Delivered")?;
    await_workers(stage, 4)?;
    let after = generations(stage)?;
    anyhow::ensure!(
        after[1] == before[1] + 1,
        "generations went from {before:?} to {after:?}"
    );
    Ok(format!(
        "the first was undone after {}, and the second delivered",
        seconds(took)
    ))
}

fn crash_the_stateful_set(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = generations(stage)?;
    let request = change(stage, CHECKOUT, "WORKERS: 80")?;
    approve(stage, &request)?;
    await_undone(stage, &request, QUEUE)?;
    let undone = Instant::now();
    await_workers(stage, 4)?;
    expect_restarts(stage, before, [2; 4])?;
    Ok(format!(
        "every pod had the old value {} after the undo",
        seconds(undone.elapsed())
    ))
}

/// Ends every replica with SIGKILL, so that the next leader has to wait for the lease.
fn kill_operator(stage: &Stage<'_>) -> anyhow::Result<()> {
    let ids = ids_of("/confman-operator run", &format!("{}/", stage.kubernetes.name))?;
    anyhow::ensure!(!ids.is_empty(), "no operator runs");
    let ids: Vec<_> = ids.iter().map(u32::to_string).collect();
    stage.console.command(&format!("kill -s KILL {}", ids.join(" ")));
    let status = Command::new("kill").args(["-s", "KILL"]).args(&ids).status();
    anyhow::ensure!(status.context("run kill")?.success(), "the operator takes no signal");
    // New pods, or the kubelet's back-off would grow with each kill.
    let pods = "app.kubernetes.io/name=confman-operator";
    let delete = ["-n", SYSTEM, "delete", "pods", "-l", pods, "--wait=false"];
    stage.kubectl.quiet(&delete).map(drop)
}

fn await_first_crash(stage: &Stage<'_>) -> anyhow::Result<()> {
    stage.console.wait_for("the canary", PATIENCE, || {
        let codes = "jsonpath={.items[*].status.containerStatuses[*]..exitCode}";
        let codes = stage
            .kubectl
            .quiet(&["get", "pods", "-l", "track=canary", "-o", codes])?;
        let has_crashed = codes.split_whitespace().any(|code| code == "1");
        Ok(if has_crashed {
            Look::Found(())
        } else {
            Look::NotYet("it runs".to_owned())
        })
    })
}

/// Waits until restarts have raised the generation of the workload at `index` of [`WORKLOADS`] to `generation`.
fn await_generation(stage: &Stage<'_>, index: usize, generation: u64) -> anyhow::Result<()> {
    let (kind, name) = WORKLOADS[index];
    stage.wait_for(kind, name, |workload| {
        Ok(match workload["metadata"]["generation"].as_u64() {
            Some(now) if now >= generation => Look::Found(()),
            other => Look::NotYet(format!("its generation is {other:?}")),
        })
    })
}

/// Waits until every pod says that it has started `workers`, and the rollout is over.
fn await_workers(stage: &Stage<'_>, workers: u32) -> anyhow::Result<()> {
    stage.console.wait_for("the pods", PATIENCE, || {
        let namespace = stage.kubectl.get(NAMESPACE, "confignamespace", CHECKOUT)?;
        // A container that has not started has no log yet.
        let logs = stage.kubectl.quiet(&["logs", "-l", "app=checkout", "--tail=1"]);
        let logs = logs.unwrap_or_else(|error| error.to_string());
        Ok(if logs == format!("workers={workers}\n").repeat(5) {
            is_true(&namespace.unwrap_or_default(), "Delivered")
        } else {
            Look::NotYet(logs.replace('\n', " "))
        })
    })
}

fn generations(stage: &Stage<'_>) -> anyhow::Result<[u64; 4]> {
    let mut generations = [0; 4];
    for (generation, (kind, name)) in generations.iter_mut().zip(WORKLOADS) {
        let object = stage.kubectl.get(NAMESPACE, kind, name)?.unwrap_or_default();
        *generation = object["metadata"]["generation"]
            .as_u64()
            .context("a workload is gone")?;
    }
    Ok(generations)
}

fn expect_restarts(stage: &Stage<'_>, before: [u64; 4], expected: [u64; 4]) -> anyhow::Result<()> {
    let after = generations(stage)?;
    let restarts: [u64; 4] = std::array::from_fn(|place| after[place] - before[place]);
    anyhow::ensure!(restarts == expected, "{WORKLOADS:?} were restarted {restarts:?} times");
    Ok(())
}
