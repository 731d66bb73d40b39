//! Demo step: three teams inherit a shared value, and one overrides it.

use super::{APPROVER, DemoContext, plugin};

/// Publishes a value for all teams and an override for the shop, and checks that payments inherits.
pub(super) fn inherit(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let shared = ("teams/log-level", "info");
    submit_and_approve(demo, "cleo", "dan", shared, "Less noise everywhere")?;
    submit_and_approve(demo, "bob", "ada", ("shop/log-level", "debug"), "Debug a problem")?;
    demo.run_as(APPROVER, &["confman", "get", "payments"])?;
    for (key, expected) in [("payments/log-level", "info"), ("shop/log-level", "debug")] {
        let seen = demo.run_as_admin(&["confman", "get", key])?;
        anyhow::ensure!(seen.trim() == expected, "{key} is {seen:?} instead of {expected:?}");
    }
    Ok("payments inherits the shared value, and the shop overrides it".to_owned())
}

/// Submits a change and has it approved, unless an earlier run already published the value.
fn submit_and_approve(
    demo: &DemoContext<'_>,
    requester: &str,
    approver: &str,
    change: (&str, &str),
    reason: &str,
) -> anyhow::Result<()> {
    let request = plugin::submit(demo, requester, change, reason)?;
    let object = demo.kubectl.get(super::NAMESPACE, "publishrequest", &request)?;
    if object.is_some_and(|object| object["status"]["state"] == "Published") {
        return Ok(());
    }
    plugin::approve(demo, approver, &request).map(drop)
}
