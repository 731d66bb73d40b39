//! The demo steps in which users act, each with `kubectl confman` and their own credentials.

use anyhow::Context as _;
use serde_json::Value;

use super::reading::await_value;
use super::{APPROVER, CONFIG_NAMESPACE, DemoContext, QUALIFIED_KEY, REQUESTER, plugin};
use crate::harness::kubectl::text_at;

/// A user who may submit requests everywhere but approve none.
const EDITOR: &str = "cleo";
const FIRST_VALUE: &str = "2024-01-01";
/// Differs from the first value, so that the demo can run again.
const LAST_VALUE: &str = "2026-01-01";

/// ada submits a change; her own approval is rejected, with the reason.
pub(super) fn submit(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.open = plugin::submit(demo, REQUESTER, (QUALIFIED_KEY, FIRST_VALUE), "Move to the API of 2024")?;
    let rejection = plugin::expect_approval_rejected(demo, REQUESTER, &demo.open)?;
    let is_self_approval = rejection.contains("their own");
    anyhow::ensure!(is_self_approval, "refused for another reason: {rejection}");
    Ok("her approval was rejected; the request still needs another reviewer".to_owned())
}

/// An editor's approval is rejected; bob approves.
pub(super) fn approve(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    plugin::expect_approval_rejected(demo, EDITOR, &demo.open)?;
    demo.run_as(APPROVER, &["confman", "whoami"])?;
    let (request, listed) = (&demo.open, demo.run_as(APPROVER, &["confman", "review"])?);
    anyhow::ensure!(listed.contains(request), "{request} does not wait for {APPROVER}");
    let version = plugin::approve(demo, APPROVER, request)?;
    demo.record_published(FIRST_VALUE, version)?;
    Ok(format!("published as version {version}"))
}

/// Rolls back to the first version, which is published as a new version.
pub(super) fn roll_back(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.run_as(REQUESTER, &["confman", "history", QUALIFIED_KEY])?;
    let (value, version) = demo.published.first().cloned().context("nothing was published")?;
    let (to, reason) = (format!("--to-version={version}"), "The provider is not ready");
    let rollback = ["confman", "rollback", QUALIFIED_KEY, &to, "--reason", reason];
    let request = plugin::parse_request_name(&demo.run_as(REQUESTER, &rollback)?)?;
    let version = plugin::approve(demo, APPROVER, &request)?;
    let live = demo.run_as(APPROVER, &["confman", "get", QUALIFIED_KEY])?;
    anyhow::ensure!(live.trim() == value, "{live:?} is live instead of {value:?}");
    demo.record_published(&value, version)?;
    Ok(format!("{value} is live again, as version {version}"))
}

/// Publishes one more change, waits until the pod reads it, and checks the key's audit trail.
pub(super) fn audit(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let change = (QUALIFIED_KEY, LAST_VALUE);
    let request = plugin::submit(demo, REQUESTER, change, "Now the provider is ready")?;
    let version = plugin::approve(demo, APPROVER, &request)?;
    demo.record_published(LAST_VALUE, version)?;
    await_value(demo, LAST_VALUE)?;
    demo.run_as_admin(&["confman", "audit", QUALIFIED_KEY])?;
    let printed = demo
        .kubectl
        .run_silently(&["confman", "audit", QUALIFIED_KEY, "-o", "json"])?;
    let trail: Value = serde_json::from_str(&printed).context("read the audit trail")?;
    let events: Vec<_> = trail["items"].as_array().into_iter().flatten().rev().collect();
    for (value, version) in &demo.published {
        let is_for_version =
            |event: &&&Value| event.pointer("/change/newVersion").and_then(Value::as_u64) == Some(*version);
        let published = events.iter().find(is_for_version);
        let request = published.with_context(|| format!("no event says that version {version}, {value}, went live"))?;
        let request = text_at(request, "/workflow/requestId");
        let request_events = events
            .iter()
            .filter(|event| text_at(event, "/workflow/requestId") == request);
        let actions: Vec<_> = request_events.map(|event| text_at(event, "/action")).collect();
        let expected = ["request.submitted", "request.approved"];
        anyhow::ensure!(
            actions.starts_with(&expected) && actions.len() == 3,
            "version {version} has the events {actions:?}"
        );
    }
    let verified = demo.run_as_admin(&["confman", "audit", CONFIG_NAMESPACE, "--verify"])?;
    anyhow::ensure!(verified.contains("is intact"), "{verified}");
    Ok(format!("the pod reads {LAST_VALUE}, and the audit trail is intact"))
}
