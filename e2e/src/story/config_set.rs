//! Publishes the first values from a `ConfigSet` manifest.

use super::{APPROVER, DemoContext, REQUESTER};
use crate::harness::console::PollResult;
use crate::harness::kubectl::{check_condition, condition, text_at};

const KIND: &str = "configset";
const NAME: &str = "payments";
const MANIFEST: &str = "e2e/src/story/samples/values/payments.yaml";

/// ada applies the sample, and bob approves all of its keys at once.
pub(super) fn publish(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    // A `ConfigSet` from an earlier run may have drifted, and applying it unchanged would create no request.
    demo.kubectl
        .run_silently(&["delete", KIND, NAME, "--ignore-not-found"])?;
    demo.run_as(REQUESTER, &["apply", "-f", MANIFEST])?;
    let request = demo.wait_for(KIND, NAME, |set| {
        Ok(if condition(set, "Approved").is_some() {
            PollResult::Found(Some(text_at(set, "/status/request").to_owned()))
        } else {
            // Values that are still live from an earlier run need no request.
            check_condition(set, "Ready").map(|()| None)
        })
    })?;
    if let Some(request) = request {
        demo.approve_as(APPROVER, &request)?;
        demo.await_condition(KIND, NAME, "Ready")?;
    }
    demo.run_as_admin(&["get", KIND, NAME])?;
    let live = demo.run_as_admin(&["confman", "get", "payments/provider-timeout"])?;
    anyhow::ensure!(live.trim() == "30s", "{live:?} is live instead of 30s");
    Ok("three keys are live, and the ConfigSet is ready".to_owned())
}
