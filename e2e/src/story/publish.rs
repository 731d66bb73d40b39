//! Asking and approving with nothing but `kubectl`.

use anyhow::Context as _;
use serde_json::{Value, json};

use super::{APPROVER, CONFIG_NAMESPACE, KEY, NAMESPACE, REQUESTER, Stage};
use crate::harness::console::Look;
use crate::harness::kubectl::text_at;

const KIND: &str = "publishrequest";
const VALUE: &str = "2025-06-30";

/// ada applies a `PublishRequest`; bob adds his approval to its status.
pub(super) fn by_hand(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let name = stage.request_name("by-hand");
    let manifest = manifest(&name, VALUE, "Move to the API of 2025");
    let path = stage.folder.join("request.yaml").display().to_string();
    std::fs::write(&path, &manifest).with_context(|| format!("write {path}"))?;
    stage.console.output(&manifest);
    let (console, kubectl) = (stage.console, &stage.kubectl);
    kubectl.run(console, Some(REQUESTER), &["apply", "-f", &path])?;
    let approves = review(APPROVER, &digest(stage, &name)?, "Checked with the provider");
    kubectl.run(console, Some(APPROVER), &approval(&name, &approves))?;
    let object = stage.wait_for(KIND, &name, published)?;
    stage.admin(&["get", KIND, &name])?;
    let requester = text_at(&object, "/spec/requestedBy/username");
    anyhow::ensure!(requester == REQUESTER, "admission wrote {requester:?} as the requester");
    let version = object.pointer("/status/publishedVersion").and_then(Value::as_u64);
    let version = version.context("it has no version")?;
    stage.publish(VALUE, version)?;
    Ok(format!("published as version {version}"))
}

/// Found when the request is published.
///
/// # Errors
/// When it has ended otherwise.
pub(super) fn published(object: &Value) -> anyhow::Result<Look<Value>> {
    let state = text_at(object, "/status/state");
    anyhow::ensure!(
        !matches!(state, "Rejected" | "Withdrawn" | "Superseded"),
        "the request is {state}"
    );
    Ok(if state == "Published" {
        Look::Found(object.clone())
    } else {
        Look::NotYet(format!("state {state}"))
    })
}

/// The digest of a request, once the cluster has accepted it.
pub(super) fn digest(stage: &Stage<'_>, name: &str) -> anyhow::Result<String> {
    stage.wait_for(KIND, name, |object| {
        Ok(match text_at(object, "/status/digest") {
            "" => Look::NotYet("not accepted by the cluster yet".to_owned()),
            digest => Look::Found(digest.to_owned()),
        })
    })
}

/// A request for one change of the story's key.
pub(super) fn manifest(name: &str, value: &str, reason: &str) -> String {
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

/// The JSON patch (RFC 6902) that adds an approval to the inbox.
pub(super) fn review(reviewer: &str, digest: &str, comment: &str) -> String {
    let entry = json!({"reviewer": reviewer, "decision": "Approve", "reviewedDigest": digest, "comment": comment});
    json!([{"op": "add", "path": "/status/reviews/-", "value": entry}]).to_string()
}

/// The one-liner that needs no tool of ours.
pub(super) fn approval<'a>(name: &'a str, patch: &'a str) -> [&'a str; 7] {
    ["patch", KIND, name, "--subresource=status", "--type=json", "-p", patch]
}
