//! The steps in which people act, each with `kubectl confman` and their own credentials.

use anyhow::Context as _;
use serde_json::Value;

use super::reading::await_value;
use super::{APPROVER, CONFIG_NAMESPACE, PLACE, REQUESTER, Stage, plugin};
use crate::harness::kubectl::text_at;

/// Someone who may ask everywhere and approve nowhere.
const EDITOR: &str = "cleo";
/// What the first change publishes.
const FIRST: &str = "2024-01-01";
/// What the last one publishes: another value than the first, so that the story can be played again.
const LAST: &str = "2026-01-01";

/// ada asks; her own approval is refused, with the reason.
pub(super) fn ask(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    stage.open = plugin::submit(stage, REQUESTER, (PLACE, FIRST), "Move to the API of 2024")?;
    let refusal = plugin::refused(stage, REQUESTER, &stage.open)?;
    anyhow::ensure!(refusal.contains("their own"), "refused for another reason: {refusal}");
    Ok("refused, and nothing has changed: the request waits for somebody else".to_owned())
}

/// Whoever may only ask is refused; bob approves.
pub(super) fn approve(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    plugin::refused(stage, EDITOR, &stage.open)?;
    stage
        .kubectl
        .run(stage.console, Some(APPROVER), &["confman", "whoami"])?;
    let waiting = ["confman", "review"];
    let listed = stage.kubectl.run(stage.console, Some(APPROVER), &waiting)?;
    anyhow::ensure!(
        listed.contains(&stage.open),
        "{} does not wait for {APPROVER}",
        stage.open
    );
    let version = plugin::approve(stage, APPROVER, &stage.open)?;
    stage.publish(FIRST, version)?;
    Ok(format!("published as version {version}"))
}

/// Back to the first version, which becomes a new one.
pub(super) fn roll_back(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    stage
        .kubectl
        .run(stage.console, Some(REQUESTER), &["confman", "history", PLACE])?;
    let (value, version) = stage.published.first().cloned().context("nothing was published")?;
    let to = format!("--to-version={version}");
    let back = [
        "confman",
        "rollback",
        PLACE,
        &to,
        "--reason",
        "The provider is not ready",
    ];
    let request = plugin::requested(&stage.kubectl.run(stage.console, Some(REQUESTER), &back)?)?;
    let version = plugin::approve(stage, APPROVER, &request)?;
    let live = stage
        .kubectl
        .run(stage.console, Some(APPROVER), &["confman", "get", PLACE])?;
    anyhow::ensure!(live.trim() == value, "{live:?} is live instead of {value:?}");
    stage.publish(&value, version)?;
    Ok(format!("{value} is live again, as version {version}"))
}

/// One more change, which the pod reads; then everything that happened to the key.
pub(super) fn audit(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let request = plugin::submit(stage, REQUESTER, (PLACE, LAST), "Now the provider is ready")?;
    let version = plugin::approve(stage, APPROVER, &request)?;
    stage.publish(LAST, version)?;
    await_value(stage, LAST)?;
    stage.admin(&["confman", "audit", PLACE])?;
    let printed = stage.kubectl.quiet(&["confman", "audit", PLACE, "-o", "json"])?;
    let trail: Value = serde_json::from_str(&printed).context("read the audit trail")?;
    let events: Vec<_> = trail["items"].as_array().into_iter().flatten().rev().collect();
    for (value, version) in &stage.published {
        let is_it = |event: &&&Value| event.pointer("/change/newVersion").and_then(Value::as_u64) == Some(*version);
        let published = events.iter().find(is_it);
        let request = published.with_context(|| format!("no event says that version {version}, {value}, went live"))?;
        let request = text_at(request, "/workflow/requestId");
        let of_it = events
            .iter()
            .filter(|event| text_at(event, "/workflow/requestId") == request);
        let actions: Vec<_> = of_it.map(|event| text_at(event, "/action")).collect();
        let expected = ["request.submitted", "request.approved"];
        anyhow::ensure!(
            actions.starts_with(&expected) && actions.len() == 3,
            "version {version} has the events {actions:?}"
        );
    }
    let verified = stage.admin(&["confman", "audit", CONFIG_NAMESPACE, "--verify"])?;
    anyhow::ensure!(verified.contains("is intact"), "{verified}");
    Ok(format!(
        "the pod reads {LAST}, and nothing was altered, dropped or moved"
    ))
}
