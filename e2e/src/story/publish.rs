//! Submits and approves a request with plain `kubectl`, without the plugin.

use anyhow::Context as _;
use serde_json::{Value, json};

use super::{APPROVER, CONFIG_NAMESPACE, DemoContext, KEY, NAMESPACE, REQUESTER};
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;

const KIND: &str = "publishrequest";
const VALUE: &str = "2025-06-30";

/// ada applies a `PublishRequest`; bob adds his approval to its status.
pub(super) fn publish_with_kubectl(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let name = demo.request_name("by-hand");
    let manifest = request_manifest(&name, VALUE, "Move to the API of 2025");
    let path = demo.dir.join("request.yaml").display().to_string();
    std::fs::write(&path, &manifest).with_context(|| format!("write {path}"))?;
    demo.console.output(&manifest);
    demo.run_as(REQUESTER, &["apply", "-f", &path])?;
    let review_json = review_patch(APPROVER, &await_digest(demo, &name)?, "Checked with the provider");
    demo.run_as(APPROVER, &approval_arguments(&name, &review_json))?;
    let object = demo.wait_for(KIND, &name, check_published)?;
    demo.run_as_admin(&["get", KIND, &name])?;
    let requester = text_at(&object, "/spec/requestedBy/username");
    anyhow::ensure!(requester == REQUESTER, "admission wrote {requester:?} as the requester");
    let version = object.pointer("/status/publishedVersion").and_then(Value::as_u64);
    let version = version.context("it has no version")?;
    demo.record_published(VALUE, version)?;
    Ok(format!("published as version {version}"))
}

/// Returns `Found` once the request is published.
///
/// # Errors
/// If the request ended in another state.
pub(super) fn check_published(object: &Value) -> anyhow::Result<PollResult<Value>> {
    let state = text_at(object, "/status/state");
    let has_ended = matches!(state, "Rejected" | "Withdrawn" | "Superseded");
    anyhow::ensure!(!has_ended, "the request is {state}");
    Ok(PollResult::found_if(state == "Published", format!("state {state}")).map(|()| object.clone()))
}

/// Waits until the cluster has accepted the request, and returns its digest.
pub(super) fn await_digest(demo: &DemoContext<'_>, name: &str) -> anyhow::Result<String> {
    demo.wait_for(KIND, name, |object| {
        Ok(match text_at(object, "/status/digest") {
            "" => PollResult::NotYet("not accepted by the cluster yet".to_owned()),
            digest => PollResult::Found(digest.to_owned()),
        })
    })
}

pub(super) fn request_manifest(name: &str, value: &str, reason: &str) -> String {
    format!(
        "\
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata:
  name: {name}
  namespace: {NAMESPACE}
spec:
  namespaceRef:
    name: {CONFIG_NAMESPACE}
  key: {KEY}
  operation: Put
  text: \"{value}\"
  reason: {reason}
"
    )
}

/// The JSON patch (RFC 6902) that appends an approval to `status.reviews`.
pub(super) fn review_patch(reviewer: &str, digest: &str, comment: &str) -> String {
    let entry = json!({"reviewer": reviewer, "decision": "Approve", "reviewedDigest": digest, "comment": comment});
    json!([{"op": "add", "path": "/status/reviews/-", "value": entry}]).to_string()
}

pub(super) fn approval_arguments<'a>(name: &'a str, patch: &'a str) -> [&'a str; 7] {
    ["patch", KIND, name, "--subresource=status", "--type=json", "-p", patch]
}
