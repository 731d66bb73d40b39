//! A bad value reaches a canary, and is undone before the main Deployment sees it.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::Value;

use super::govern::await_new_namespace;
use super::{APPROVER, NAMESPACE, REQUESTER, Stage};
use crate::harness::console::{Look, seconds};
use crate::harness::images;
use crate::harness::kubectl::{condition, is_true, text_at};

/// Name of the `ConfigNamespace`, its `ConfigSet`, the main Deployment and its `ConfigMap`.
pub(super) const CHECKOUT: &str = "checkout";
pub(super) const CANARY: &str = "checkout-canary";
const VALUES: &str = "e2e/src/story/checkout-values.yaml";
const SERVICE: &str = "e2e/src/story/checkout.yaml";
/// From the approval to the undo.
const LIMIT: Duration = Duration::from_mins(1);

pub(super) fn crash_the_canary(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    if stage.runs_first_release() {
        return Ok("skipped: release 0.1.0 has no rollouts".to_owned());
    }
    deploy(stage)?;
    let before = main_stage(stage)?;
    // That of an earlier run has drifted, and applying it unchanged would request nothing.
    let earlier = ["delete", "configset", CHECKOUT, "--ignore-not-found"];
    stage.kubectl.quiet(&earlier)?;
    let request = ask(stage, CHECKOUT, VALUES)?;
    let approved = approve(stage, &request)?;
    let took = await_undo(stage, &request, CANARY, approved)?;
    stage.await_condition("configset", CHECKOUT, "Drifted")?;
    stage.admin(&["get", "configset", CHECKOUT])?;
    anyhow::ensure!(main_stage(stage)? == before, "the main Deployment was touched");
    Ok(format!(
        "undone {} after the approval; the main Deployment and its ConfigMap were not touched",
        seconds(took)
    ))
}

/// Publishes a good value, and waits until it soaks in the canary. Returns the name of its request.
pub(super) fn start(stage: &Stage<'_>) -> anyhow::Result<String> {
    stage.await_condition("confignamespace", CHECKOUT, "Delivered")?;
    let request = change(stage, CHECKOUT, "WORKERS: 4")?;
    approve(stage, &request)?;
    stage.wait_for("configset", CHECKOUT, |set| {
        Ok(match condition(set, "Delivered") {
            Some(found) if found["reason"] == "Soaking" => Look::Found(()),
            other => Look::NotYet(format!("{other:?}")),
        })
    })?;
    Ok(request)
}

/// Applies the service, and waits until it runs.
pub(super) fn deploy(stage: &Stage<'_>) -> anyhow::Result<()> {
    let mut replacements = stage.replacements.clone();
    if matches!(&stage.released, Some((release, _)) if release.version == "0.2.0") {
        // That release's CRD has no such field.
        replacements.push(("        bake: 5s\n".to_owned(), String::new()));
    }
    let manifest = images::copy(SERVICE, &stage.folder, &replacements)?;
    stage.kubectl.briefly(stage.console, &["apply", "-f", &manifest])?;
    await_new_namespace(stage, CHECKOUT)?;
    for name in [CANARY, CHECKOUT] {
        stage.await_condition("deployment", name, "Available")?;
    }
    Ok(())
}

/// What any write to the main Deployment or its `ConfigMap` would change.
pub(super) fn main_stage(stage: &Stage<'_>) -> anyhow::Result<(Value, Value)> {
    let field = |kind, field: &str| {
        let object = stage.kubectl.get(NAMESPACE, kind, CHECKOUT)?;
        anyhow::Ok(object.with_context(|| format!("{kind} {CHECKOUT} is gone"))?["metadata"][field].clone())
    };
    Ok((
        field("deployment", "generation")?,
        field("configmap", "resourceVersion")?,
    ))
}

/// ada applies the `ConfigSet` `name`; gives the name of its request.
fn ask(stage: &Stage<'_>, name: &str, manifest: &str) -> anyhow::Result<String> {
    let apply = ["apply", "-f", manifest];
    stage.kubectl.run(stage.console, Some(REQUESTER), &apply)?;
    stage.wait_for("configset", name, |set| {
        let is_current = set["status"]["observedGeneration"] == set["metadata"]["generation"];
        Ok(match text_at(set, "/status/requestState") {
            "PendingReview" if is_current => Look::Found(text_at(set, "/status/request").to_owned()),
            other => Look::NotYet(format!("its request is {other:?}")),
        })
    })
}

/// ada asks for `value` in the `ConfigSet` `name`; gives the name of its request.
pub(super) fn change(stage: &Stage<'_>, name: &str, value: &str) -> anyhow::Result<String> {
    let replacements = [
        ("WORKERS: 500".to_owned(), value.to_owned()),
        ("\n  name: checkout\n".to_owned(), format!("\n  name: {name}\n")),
    ];
    ask(stage, name, &images::copy(VALUES, &stage.folder, &replacements)?)
}

/// bob approves; gives the time just before.
pub(super) fn approve(stage: &Stage<'_>, request: &str) -> anyhow::Result<Instant> {
    let (line, began) = (
        stage.kubectl.typed(Some(APPROVER), &["confman", "approve", request]),
        Instant::now(),
    );
    stage.kubectl.agree(stage.console, &line)?;
    Ok(began)
}

/// Waits until `request` is undone because `workload` crashed, in time; gives the time since it was `approved`.
pub(super) fn await_undo(
    stage: &Stage<'_>,
    request: &str,
    workload: &str,
    approved: Instant,
) -> anyhow::Result<Duration> {
    let cause = await_undone(stage, request, workload)?;
    let took = approved.elapsed();
    anyhow::ensure!(took < LIMIT, "the undo took {}: {cause}", seconds(took));
    Ok(took)
}

/// The same however long it takes; gives the cause.
pub(super) fn await_undone(stage: &Stage<'_>, request: &str, workload: &str) -> anyhow::Result<String> {
    let cause = stage.wait_for("publishrequest", request, |object| {
        let delivered = condition(object, "Delivered").filter(|found| found["reason"] == "Undone");
        Ok(match (delivered, is_true(object, "Delivered")) {
            (Some(undone), _) => Look::Found(text_at(undone, "/message").to_owned()),
            (None, Look::Found(())) => anyhow::bail!("the bad value was delivered"),
            (None, Look::NotYet(how_far)) => Look::NotYet(how_far),
        })
    })?;
    stage.console.note(&cause);
    let is_explained = cause.contains(&format!("{workload}: pod {workload}-")) && cause.contains("crash-looping");
    anyhow::ensure!(is_explained, "the cause does not name the pod: {cause}");
    Ok(cause)
}
