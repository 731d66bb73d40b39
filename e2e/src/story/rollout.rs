//! Demo step: a bad value crashes the canary, and is undone before it reaches the main Deployment.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::Value;

use super::govern::await_new_namespace;
use super::{APPROVER, DemoContext, NAMESPACE, REQUESTER};
use crate::harness::console::{PollResult, format_duration};
use crate::harness::images;
use crate::harness::kubectl::{check_condition, condition, text_at};

/// Name of the `ConfigNamespace`, its `ConfigSet`, the main Deployment and its `ConfigMap`.
pub(super) const CHECKOUT: &str = "checkout";
pub(super) const CANARY: &str = "checkout-canary";
const VALUES_MANIFEST: &str = "e2e/src/story/checkout-values.yaml";
const SERVICE_MANIFEST: &str = "e2e/src/story/checkout.yaml";
/// The longest acceptable time from the approval to the undo.
const MAX_UNDO_TIME: Duration = Duration::from_mins(1);

pub(super) fn crash_canary(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    deploy(demo)?;
    let before = main_stage_version(demo)?;
    // A `ConfigSet` from an earlier run has drifted, and applying it unchanged would create no request.
    let earlier = ["delete", "configset", CHECKOUT, "--ignore-not-found"];
    demo.kubectl.run_silently(&earlier)?;
    let request = apply_config_set(demo, CHECKOUT, VALUES_MANIFEST)?;
    let approved = approve(demo, &request)?;
    let elapsed = await_timely_undo(demo, &request, CANARY, approved)?;
    demo.await_condition("configset", CHECKOUT, "Drifted")?;
    demo.run_as_admin(&["get", "configset", CHECKOUT])?;
    anyhow::ensure!(main_stage_version(demo)? == before, "the main Deployment was touched");
    Ok(format!(
        "undone {} after the approval; the main Deployment and its ConfigMap were not changed",
        format_duration(elapsed)
    ))
}

/// Publishes a good value, and waits until it soaks in the canary. Returns the name of its request.
pub(super) fn start_good_rollout(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    demo.await_condition("confignamespace", CHECKOUT, "Delivered")?;
    let request = submit_value(demo, CHECKOUT, "WORKERS: 4")?;
    approve(demo, &request)?;
    await_delivery_reason(demo, "Soaking")?;
    Ok(request)
}

/// Publishes a change that waits for the running one. It adds a key, because overwriting one would not queue.
pub(super) fn queue_change(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let request = submit_value(demo, CHECKOUT, "WORKERS: 4\n    COLOUR: red")?;
    approve(demo, &request)?;
    await_delivery_reason(demo, "Queued")
}

fn await_delivery_reason(demo: &DemoContext<'_>, reason: &str) -> anyhow::Result<()> {
    demo.wait_for("configset", CHECKOUT, |set| {
        Ok(match condition(set, "Delivered") {
            Some(found) if found["reason"] == reason => PollResult::Found(()),
            other => PollResult::NotYet(format!("{other:?}")),
        })
    })
}

/// Publishes a good value, and waits until it is in a bake of ten minutes.
pub(super) fn start_long_bake(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let mut replacements = demo.replacements.clone();
    replacements.push(("bake: 5s".to_owned(), "bake: 10m".to_owned()));
    demo.apply(&images::copy_manifest(SERVICE_MANIFEST, &demo.dir, &replacements)?)?;
    demo.await_condition("confignamespace", CHECKOUT, "Ready")?;
    let request = start_good_rollout(demo)?;
    await_all_stages(demo, "publishrequest", &request)?;
    await_all_stages(demo, "configset", CHECKOUT)
}

/// Waits until every stage has passed. The rollout may still be in its bake.
pub(super) fn await_all_stages(demo: &DemoContext<'_>, kind: &str, name: &str) -> anyhow::Result<()> {
    demo.wait_for(kind, name, |object| {
        Ok(match condition(object, "Delivered") {
            Some(delivered) if delivered["reason"] == "Baking" => PollResult::Found(()),
            _ => check_condition(object, "Delivered"),
        })
    })
}

pub(super) fn deploy(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    demo.apply(&demo.prepare_manifest(SERVICE_MANIFEST)?)?;
    await_new_namespace(demo, CHECKOUT)?;
    for name in [CANARY, CHECKOUT] {
        demo.await_condition("deployment", name, "Available")?;
    }
    Ok(())
}

/// The main Deployment's generation and its `ConfigMap`'s resource version, which any write would change.
pub(super) fn main_stage_version(demo: &DemoContext<'_>) -> anyhow::Result<(Value, Value)> {
    let field = |kind, field: &str| {
        let object = demo.kubectl.get(NAMESPACE, kind, CHECKOUT)?;
        anyhow::Ok(object.with_context(|| format!("{kind} {CHECKOUT} is gone"))?["metadata"][field].clone())
    };
    let generation = field("deployment", "generation")?;
    Ok((generation, field("configmap", "resourceVersion")?))
}

/// Runs as ada. Returns the name of the request.
fn apply_config_set(demo: &DemoContext<'_>, name: &str, manifest: &str) -> anyhow::Result<String> {
    demo.run_as(REQUESTER, &["apply", "-f", manifest])?;
    demo.wait_for("configset", name, |set| {
        let is_current = set["status"]["observedGeneration"] == set["metadata"]["generation"];
        Ok(match text_at(set, "/status/requestState") {
            "PendingReview" if is_current => PollResult::Found(text_at(set, "/status/request").to_owned()),
            other => PollResult::NotYet(format!("its request is {other:?}")),
        })
    })
}

pub(super) fn submit_value(demo: &DemoContext<'_>, name: &str, value: &str) -> anyhow::Result<String> {
    let replacements = [
        ("WORKERS: 500".to_owned(), value.to_owned()),
        ("\n  name: checkout\n".to_owned(), format!("\n  name: {name}\n")),
    ];
    let manifest = images::copy_manifest(VALUES_MANIFEST, &demo.dir, &replacements)?;
    apply_config_set(demo, name, &manifest)
}

/// Approves the request as bob, and returns the time just before the approval.
pub(super) fn approve(demo: &DemoContext<'_>, request: &str) -> anyhow::Result<Instant> {
    let started = Instant::now();
    demo.approve_as(APPROVER, request)?;
    Ok(started)
}

/// Like `await_undone`, but fails if the undo takes longer than `MAX_UNDO_TIME`. Returns the time since `approved`.
pub(super) fn await_timely_undo(
    demo: &DemoContext<'_>,
    request: &str,
    workload: &str,
    approved: Instant,
) -> anyhow::Result<Duration> {
    let cause = await_undone(demo, request, workload)?;
    let elapsed = approved.elapsed();
    let took = format_duration(elapsed);
    anyhow::ensure!(elapsed < MAX_UNDO_TIME, "the undo took {took}: {cause}");
    Ok(elapsed)
}

/// Waits until `request` is undone because `workload` crashed, and returns the reported cause.
pub(super) fn await_undone(demo: &DemoContext<'_>, request: &str, workload: &str) -> anyhow::Result<String> {
    let cause = demo.wait_for("publishrequest", request, |object| {
        let delivered = condition(object, "Delivered").filter(|found| found["reason"] == "Undone");
        Ok(match (delivered, check_condition(object, "Delivered")) {
            (Some(undone), _) => PollResult::Found(text_at(undone, "/message").to_owned()),
            (None, PollResult::Found(())) => anyhow::bail!("the bad value was delivered"),
            (None, PollResult::NotYet(status)) => PollResult::NotYet(status),
        })
    })?;
    demo.console.note(&cause);
    let is_explained = cause.contains(&format!("{workload}: pod {workload}-")) && cause.contains("crash-looping");
    anyhow::ensure!(is_explained, "the cause does not name the pod: {cause}");
    Ok(cause)
}
