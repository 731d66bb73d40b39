//! Rollouts to every kind of workload, with operator kills and concurrent changes.

use std::process::Command;
use std::time::Instant;

use anyhow::Context as _;
use serde_json::Value;

use super::rollout::{
    CANARY, CHECKOUT, approve, await_timely_undo, await_undone, deploy, main_stage_version, submit_value,
};
use super::{
    CONFIG_SETS, DemoContext, NAMESPACE, OPERATOR_LOGS, PODS, REQUESTER, ROLLOUT_STATUS, STEP_TIMEOUT,
    SYSTEM_NAMESPACE, Step, plugin,
};
use crate::harness::console::{PollResult, format_duration};
use crate::harness::kubectl::{check_condition, text_at};
use confman_launcher::processes::find_pids;

const DIAGNOSTICS: &[&str] = &[ROLLOUT_STATUS, CONFIG_SETS, OPERATOR_LOGS, PODS];
const QUEUE: &str = "checkout-queue";
const WORKLOADS: [(&str, &str); 4] = [
    ("deployment", CANARY),
    ("deployment", CHECKOUT),
    ("statefulset", QUEUE),
    ("daemonset", "checkout-agent"),
];

/// The `operator-kills` steps of `make rollouts`; they need a serving cluster.
pub(crate) const OPERATOR_KILL_STEPS: &[Step] = &[
    Step {
        title: "A Deployment, a StatefulSet and a DaemonSet follow a canary",
        why: "Naming a workload in a stage does not restart it.",
        run: deploy_all,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "A good value is delivered while the operator is killed in each stage",
        why: "Each workload is restarted once, however often the operator starts.",
        run: deliver,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "A bad value is undone, with the operator killed at each step",
        why: "All progress is in the nodes and in Kubernetes objects, so the next leader resumes from there.",
        run: kill_at_each_step,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "A second change is published while a bad one is in the canary",
        why: "The second change is queued, and the crash is not attributed to it.",
        run: publish_during_bad_rollout,
        diagnostics: DIAGNOSTICS,
    },
    Step {
        title: "A value passes the canary and crashes the StatefulSet",
        why: "The undo reaches every workload, although a StatefulSet waits for its crashed pod.",
        run: crash_stateful_set,
        diagnostics: DIAGNOSTICS,
    },
];

fn deploy_all(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    deploy(demo)?;
    let more = demo.prepare_manifest("e2e/src/story/checkout-more.yaml")?;
    demo.run_as_admin(&["apply", "-f", &more])?;
    let add = |kind, name| {
        let path = "/spec/projections/0/rollout/stages/1/workloads/-";
        serde_json::json!({"op": "add", "path": path, "value": {"kind": kind, "name": name}})
    };
    let patch = Value::from([add("StatefulSet", QUEUE), add("DaemonSet", "checkout-agent")]).to_string();
    demo.run_as_admin(&["patch", "confignamespace", CHECKOUT, "--type=json", "-p", &patch])?;
    for (kind, name) in WORKLOADS {
        demo.run_as_admin(&["rollout", "status", kind, name, "--timeout=5m"])?;
    }
    await_workers(demo, 1)?;
    expect_restarts(demo, [1; 4], [0; 4])?;
    Ok("four workloads run, and none was restarted".to_owned())
}

fn deliver(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = generations(demo)?;
    let request = submit_value(demo, CHECKOUT, "WORKERS: 4")?;
    approve(demo, &request)?;
    for index in [0, 1] {
        await_generation(demo, index, before[index] + 1)?;
        kill_operator(demo)?;
    }
    demo.await_condition("publishrequest", &request, "Delivered")?;
    demo.await_condition("configset", CHECKOUT, "Delivered")?;
    demo.run_as_admin(&["get", "configset", CHECKOUT, "-o", "jsonpath={.status.delivery}"])?;
    // A request that changes nothing is delivered already.
    let same = plugin::submit(demo, REQUESTER, ("checkout/WORKERS", "4"), "The same again")?;
    demo.await_condition("publishrequest", &same, "Delivered")?;
    await_workers(demo, 4)?;
    expect_restarts(demo, before, [1; 4])?;
    Ok("every pod has the value, after one restart of each workload".to_owned())
}

fn kill_at_each_step(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    /// Waits for the moment to kill the operator; the argument is the canary's generation before the change.
    type KillPoint = fn(&DemoContext<'_>, u64) -> anyhow::Result<()>;
    let moments: [(&str, KillPoint); 4] = [
        ("at the publish", |_, _| Ok(())),
        ("at the restart", |demo, before| await_generation(demo, 0, before + 1)),
        ("at the first crash", |demo, _| await_first_crash(demo)),
        ("at the return to the old value", |demo, before| {
            await_generation(demo, 0, before + 2)
        }),
    ];
    let mut times = Vec::new();
    for (workers, (moment, wait)) in (501..).zip(moments) {
        let (before, main) = (generations(demo)?, main_stage_version(demo)?);
        let request = submit_value(demo, CHECKOUT, &format!("WORKERS: {workers}"))?;
        let approved = approve(demo, &request)?;
        wait(demo, before[0])?;
        kill_operator(demo)?;
        let elapsed = await_timely_undo(demo, &request, CANARY, approved)?;
        times.push(format!("{moment}: {}", format_duration(elapsed)));
        let set = demo.await_condition("configset", CHECKOUT, "Drifted")?;
        await_workers(demo, 4)?;
        let now = demo.await_condition("configset", CHECKOUT, "Drifted")?;
        anyhow::ensure!(
            [set, now].iter().all(|set| text_at(set, "/status/request") == request),
            "the ConfigSet has asked again by itself"
        );
        anyhow::ensure!(main_stage_version(demo)? == main, "the main Deployment was touched");
        expect_restarts(demo, before, [2, 0, 0, 0])?;
    }
    Ok(format!("undone each time; killed {}", times.join(", ")))
}

fn publish_during_bad_rollout(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let (before, main) = (generations(demo)?, main_stage_version(demo)?);
    let bad = submit_value(demo, CHECKOUT, "WORKERS: 600")?;
    let unrelated = submit_value(demo, "checkout-looks", "COLOUR: green")?;
    let approved = approve(demo, &bad)?;
    await_generation(demo, 0, before[0] + 1)?;
    approve(demo, &unrelated)?;
    let elapsed = await_timely_undo(demo, &bad, CANARY, approved)?;
    anyhow::ensure!(main_stage_version(demo)? == main, "the main Deployment was touched");
    demo.await_condition("publishrequest", &unrelated, "Delivered")?;
    await_workers(demo, 4)?;
    let after = generations(demo)?;
    anyhow::ensure!(
        after[1] == before[1] + 1,
        "generations went from {before:?} to {after:?}"
    );
    Ok(format!(
        "the first was undone after {}, and the second delivered",
        format_duration(elapsed)
    ))
}

fn crash_stateful_set(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = generations(demo)?;
    let request = submit_value(demo, CHECKOUT, "WORKERS: 80")?;
    approve(demo, &request)?;
    await_undone(demo, &request, QUEUE)?;
    let undone = Instant::now();
    await_workers(demo, 4)?;
    expect_restarts(demo, before, [2; 4])?;
    Ok(format!(
        "every pod had the old value {} after the undo",
        format_duration(undone.elapsed())
    ))
}

/// Kills every operator replica with SIGKILL, so that the next leader has to wait for the lease to expire.
pub(super) fn kill_operator(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let ids = find_pids("/confman-operator run", &format!("{}/", demo.kubernetes.name))?;
    anyhow::ensure!(!ids.is_empty(), "no operator runs");
    kill(demo, &ids)?;
    // Replace the pods; otherwise the kubelet's restart back-off would grow with each kill.
    let pods = "app.kubernetes.io/name=confman-operator";
    let delete = ["-n", SYSTEM_NAMESPACE, "delete", "pods", "-l", pods, "--wait=false"];
    demo.kubectl.run_silently(&delete).map(drop)
}

pub(super) fn kill(demo: &DemoContext<'_>, ids: &[u32]) -> anyhow::Result<()> {
    let ids: Vec<_> = ids.iter().map(u32::to_string).collect();
    demo.console.command(&format!("kill -s KILL {}", ids.join(" ")));
    let status = Command::new("kill").args(["-s", "KILL"]).args(&ids).status();
    anyhow::ensure!(status.context("run kill")?.success(), "cannot kill {ids:?}");
    Ok(())
}

fn await_first_crash(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    demo.console.wait_for("the canary", STEP_TIMEOUT, || {
        let codes = "jsonpath={.items[*].status.containerStatuses[*]..exitCode}";
        let codes = demo
            .kubectl
            .run_silently(&["get", "pods", "-l", "track=canary", "-o", codes])?;
        let has_crashed = codes.split_whitespace().any(|code| code == "1");
        Ok(PollResult::found_if(has_crashed, "it runs"))
    })
}

/// Waits until restarts have raised the generation of the workload at `index` of [`WORKLOADS`] to `generation`.
fn await_generation(demo: &DemoContext<'_>, index: usize, generation: u64) -> anyhow::Result<()> {
    let (kind, name) = WORKLOADS[index];
    demo.wait_for(kind, name, |workload| {
        Ok(match workload["metadata"]["generation"].as_u64() {
            Some(now) if now >= generation => PollResult::Found(()),
            other => PollResult::NotYet(format!("its generation is {other:?}")),
        })
    })
}

/// Waits until every pod logs that it started with `workers` workers, and the rollout is complete.
fn await_workers(demo: &DemoContext<'_>, workers: u32) -> anyhow::Result<()> {
    demo.console.wait_for("the pods", STEP_TIMEOUT, || {
        let namespace = demo.kubectl.get(NAMESPACE, "confignamespace", CHECKOUT)?;
        // A container that has not started has no log yet.
        let logs = demo.kubectl.run_silently(&["logs", "-l", "app=checkout", "--tail=1"]);
        let logs = logs.unwrap_or_else(|error| error.to_string());
        Ok(if logs == format!("workers={workers}\n").repeat(5) {
            check_condition(&namespace.unwrap_or_default(), "Delivered")
        } else {
            PollResult::NotYet(logs.replace('\n', " "))
        })
    })
}

fn generations(demo: &DemoContext<'_>) -> anyhow::Result<[u64; 4]> {
    let mut generations = [0; 4];
    for (generation, (kind, name)) in generations.iter_mut().zip(WORKLOADS) {
        let object = demo.kubectl.get(NAMESPACE, kind, name)?.unwrap_or_default();
        *generation = object["metadata"]["generation"]
            .as_u64()
            .context("a workload is gone")?;
    }
    Ok(generations)
}

fn expect_restarts(demo: &DemoContext<'_>, before: [u64; 4], expected: [u64; 4]) -> anyhow::Result<()> {
    let after = generations(demo)?;
    let restarts: [u64; 4] = std::array::from_fn(|index| after[index] - before[index]);
    anyhow::ensure!(restarts == expected, "{WORKLOADS:?} were restarted {restarts:?} times");
    Ok(())
}
