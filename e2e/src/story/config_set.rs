//! Publishes the first values from a `ConfigSet` manifest.

use super::{APPROVER, REQUESTER, Stage};
use crate::harness::console::Look;
use crate::harness::kubectl::{condition, is_true, text_at};

const KIND: &str = "configset";
const NAME: &str = "payments";
const MANIFEST: &str = "manifests/samples/values/payments.yaml";

/// ada applies the sample, and bob approves all of its keys at once.
pub(super) fn publish(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    if stage.runs_first_release() {
        return Ok("skipped: release 0.1.0 has no ConfigSet".to_owned());
    }
    let (console, kubectl) = (stage.console, &stage.kubectl);
    // One from an earlier run may have drifted, and applying it unchanged would request nothing.
    kubectl.quiet(&["delete", KIND, NAME, "--ignore-not-found"])?;
    kubectl.run(console, Some(REQUESTER), &["apply", "-f", MANIFEST])?;
    let request = stage.wait_for(KIND, NAME, |set| {
        Ok(if condition(set, "Approved").is_some() {
            Look::Found(Some(text_at(set, "/status/request").to_owned()))
        } else {
            // Values that are still live from an earlier run need no request.
            is_true(set, "Ready").map(|()| None)
        })
    })?;
    if let Some(request) = request {
        let line = kubectl.typed(Some(APPROVER), &["confman", "approve", &request]);
        kubectl.agree(console, &line)?;
        stage.await_condition(KIND, NAME, "Ready")?;
    }
    stage.admin(&["get", KIND, NAME])?;
    let live = stage.admin(&["confman", "get", "payments/provider-timeout"])?;
    anyhow::ensure!(live.trim() == "30s", "{live:?} is live instead of 30s");
    Ok("three keys are live, and the ConfigSet is ready".to_owned())
}
