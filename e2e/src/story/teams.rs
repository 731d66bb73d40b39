//! Three teams: what holds for all of them, and what one of them does otherwise.

use super::{APPROVER, DemoContext, plugin};

/// A value for all teams, another one for the shop; payments inherits.
pub(super) fn inherit(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    submit_and_approve(
        demo,
        "cleo",
        "dan",
        ("teams/log-level", "info"),
        "Less noise everywhere",
    )?;
    submit_and_approve(demo, "bob", "ada", ("shop/log-level", "debug"), "We look for a mistake")?;
    demo.kubectl
        .run(demo.console, Some(APPROVER), &["confman", "get", "payments"])?;
    for (key, expected) in [("payments/log-level", "info"), ("shop/log-level", "debug")] {
        let seen = demo.run_as_admin(&["confman", "get", key])?;
        anyhow::ensure!(seen.trim() == expected, "{key} is {seen:?} instead of {expected:?}");
    }
    Ok("one value for all, and another one where a team has its own".to_owned())
}

/// One person asks, another one approves. Nobody is needed for what an earlier run has published.
fn submit_and_approve(
    demo: &DemoContext<'_>,
    requester: &str,
    approver: &str,
    change: (&str, &str),
    reason: &str,
) -> anyhow::Result<()> {
    let request = plugin::submit(demo, requester, change, reason)?;
    let object = demo.kubectl.get(super::NAMESPACE, "publishrequest", &request)?;
    let state = object
        .as_ref()
        .and_then(|object| object.pointer("/status/state")?.as_str());
    if state == Some("Published") {
        return Ok(());
    }
    plugin::approve(demo, approver, &request).map(drop)
}
