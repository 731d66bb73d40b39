//! Renders a request's diff for reviewers. The status holds only the start of a long diff, so the full diff is computed
//! here from the request and its base value, or fetched from the nodes.
//!
//! If a key has an unsettled change or is inherited, its base value alone does not give the diff, so the nodes must
//! compute it.

use std::fmt::Write as _;

use confman_api::config::ConfigValueView;
use confman_api::diff::{BinaryView, DiffView};
use confman_api::ids::{ConfigKey, NamespacePath, RequestId};
use confman_api::publish_request::{GovernanceChange, ImpactView, KeyChange, PublishRequestView};
use confman_api::rollout_settings::SAFEGUARDS_LABEL;
use confman_api::text::is_file;
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_translate as translate;
use confman_translate::{changes, inheritance};
use kube::ResourceExt as _;
use serde_json::json;
use serde_json::value::RawValue;

use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, parse_value};
use crate::failure::{Failure, FailureKind};
use crate::output::table::WARNING;
use crate::output::to_yaml_file;
use crate::request::{DigestCheck, colorize_diff, erasure, format_effective_changes, is_final, verify_digest};
use crate::text::{sanitize, shown_path};

/// The diff of a publish request, as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestDiff {
    /// A unified diff. Secrets are masked by the cluster.
    pub(crate) text: String,
    /// One line for each key whose old or new effective value is inherited, and for each unsettled change of a key.
    pub(crate) effective: Vec<String>,
    /// If the diff is incomplete, the reason why the rest is unavailable.
    pub(crate) truncation_reason: Option<String>,
}

impl RequestDiff {
    /// Returns the full diff if it can be obtained, otherwise the truncated one from the status.
    pub(crate) async fn load(connection: &Connection, object: &PublishRequest) -> Self {
        let shown = Self::from_status(object);
        if is_final(object) || !(changes::is_truncated(&shown.text) || inheritance::is_truncated(&shown.effective)) {
            return shown;
        }
        match load_full_diff(connection, object).await {
            Ok(whole) => whole,
            Err(failure) => Self {
                truncation_reason: Some(failure.message),
                ..shown
            },
        }
    }

    /// Returns the diff in the status. Until the status has one, shows the requested values as additions.
    pub(crate) fn from_status(object: &PublishRequest) -> Self {
        let diff = object.status.as_ref().and_then(|status| status.diff.clone());
        let requested = || {
            let spec = translate::request_spec(&object.spec).ok()?;
            let key_diff = |change: KeyChange| {
                let heading = if spec.is_change_set() {
                    format!(" /{}\n", change.key.shown())
                } else {
                    String::new()
                };
                heading + &changes::render_between(None, change.value.as_ref())
            };
            Some(spec.changes().map(key_diff).collect::<String>())
        };
        Self {
            text: diff.or_else(requested).unwrap_or_default(),
            effective: status_effective_lines(object).to_vec(),
            truncation_reason: None,
        }
    }

    /// Returns the diff that the nodes computed; empty if they sent none.
    pub(crate) fn from_response(request: &PublishRequestView) -> Self {
        let diff = request.review.as_ref().and_then(|review| review.diff.as_ref());
        // The plan of an open erasure says the same in words.
        let diff = diff.filter(|_| request.state.is_final() || erasure::body_of(request).is_none());
        Self {
            text: diff.map_or_default(changes::render_full) + &format_review_settings(request),
            effective: inheritance::effective_lines(request),
            truncation_reason: None,
        }
    }

    /// Returns the diff that undoing this change would apply.
    pub(crate) fn inverse(self) -> Self {
        Self {
            text: format!("The request in reverse:\n{}", changes::invert(&self.text)),
            effective: Vec::new(),
            ..self
        }
    }

    pub(crate) fn render(&self) -> String {
        let missing = self.truncation_reason.as_ref();
        let missing = missing.map(|why| format!("{WARNING}The rest cannot be shown: {}{WARNING:#}\n", sanitize(why)));
        colorize_diff(&self.text) + &format_effective_changes(&self.effective) + &missing.unwrap_or_default()
    }
}

pub(crate) fn status_effective_lines(object: &PublishRequest) -> &[String] {
    object.status.as_ref().map_or(&[], |status| &status.effective)
}

async fn load_full_diff(connection: &Connection, object: &PublishRequest) -> Result<RequestDiff, Failure> {
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    let checked = verify_digest(object, &namespace)?;
    let spec = translate::request_spec(&object.spec)
        .map_err(|error| FailureKind::Integrity.with_message(error.to_string()))?;
    if spec.is_change_set() || !status_effective_lines(object).is_empty() {
        return full_diff_from_nodes(connection, object, &namespace).await;
    }
    let (DigestCheck::SingleKey(base), None) = (checked, spec.draft) else {
        return Err(FailureKind::Rejected.with_message("the value is in the cluster and not in the request"));
    };
    let before = match base {
        0 => None,
        version => {
            let found = fetch_version(connection, &namespace, &spec.key, version).await?;
            if found.expires_at.is_some() {
                return full_diff_from_nodes(connection, object, &namespace).await;
            }
            Some(parse_value(found.value.get(), found.value_type)?)
        }
    };
    Ok(RequestDiff {
        text: changes::render_between(before.as_ref(), spec.value.as_ref()),
        effective: Vec::new(),
        truncation_reason: None,
    })
}

async fn fetch_request(
    connection: &Connection,
    object: &PublishRequest,
    namespace: &ConfigNamespace,
) -> Result<Option<PublishRequestView>, Failure> {
    let id = RequestId::parse(&object.uid().unwrap_or_default())
        .map_err(|error| FailureKind::Runtime.with_message(error.to_string()))?;
    let nodes = NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref)).await?;
    let found = nodes.client.get_publish_request(&id).await;
    found.map_err(|error| nodes.to_failure("read the request", &error))
}

/// Fetches the full diff of a change set, or of a change to an inherited or unsettled value. Only the nodes can compute
/// those diffs.
async fn full_diff_from_nodes(
    connection: &Connection,
    object: &PublishRequest,
    namespace: &ConfigNamespace,
) -> Result<RequestDiff, Failure> {
    let found = fetch_request(connection, object, namespace).await?;
    let claimed_digest = object.status.as_ref().and_then(|status| status.digest.clone());
    let found = found.filter(|found| Some(found.digest.to_string()) == claimed_digest);
    let effective = found.as_ref().map_or_default(inheritance::effective_lines);
    match found.and_then(|found| found.review?.diff) {
        Some(diff) if !diff.truncated => Ok(RequestDiff {
            text: changes::render_full(&diff),
            effective,
            truncation_reason: None,
        }),
        Some(_) if object.spec.keys().count() == 1 => {
            Err(FailureKind::Rejected.with_message("the value changes in too many places"))
        }
        Some(_) => Err(FailureKind::Rejected
            .with_message("one of its values changes in too many places; submit that key on its own")),
        None => {
            Err(FailureKind::NotFound
                .with_message("the nodes do not show it: it is outdated, or you hold no role there"))
        }
    }
}

async fn fetch_version(
    connection: &Connection,
    namespace: &ConfigNamespace,
    key: &ConfigKey,
    version: u64,
) -> Result<ConfigValueView, Failure> {
    let unreadable =
        |error: &dyn std::error::Error| FailureKind::Runtime.with_message(format!("the value cannot be read: {error}"));
    let path = NamespacePath::parse(&namespace.spec.path).map_err(|error| unreadable(&error))?;
    let nodes = NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref)).await?;
    let what = format!("read version {version} of {}", shown_path(&path, key));
    // The key may have become a secret since the request was made. A diff masks that, and a read by version does not.
    let diff = nodes.client.diff_versions(&path, key, (Some(0), Some(version))).await;
    if diff
        .map_err(|error| nodes.to_failure(&what, &error))?
        .is_some_and(|it| it.diff.masked)
    {
        return Err(FailureKind::Rejected.with_message("the value that it replaces is a secret"));
    }
    let found = nodes.client.get_value_at_version(&path, key, version).await;
    let found = found.map_err(|error| nodes.to_failure(&what, &error))?;
    found.ok_or_else(|| {
        FailureKind::NotFound.with_message(format!("cannot {what}: it has no value, or you hold no role there"))
    })
}

/// Lists the descendant namespaces that inherit a change; empty if there are none.
pub(crate) fn format_impact(impact: &ImpactView) -> String {
    let mut names: Vec<_> = impact.namespaces.iter().map(ToString::to_string).collect();
    names.extend((impact.hidden > 0).then(|| format!("{} that you may not see", impact.hidden)));
    names.join(", ")
}

/// Formats a structured diff as one block per changed JSON pointer, with the old and new value.
pub(crate) fn format_unified(diff: &DiffView) -> String {
    let mut text = String::new();
    for entry in &diff.entries {
        let (op, pointer) = (&entry.op, &entry.pointer);
        if !pointer.is_empty() {
            // Writing to a string does not fail.
            let _ = writeln!(text, "@ {pointer}");
        }
        let [old, new] =
            [&entry.before, &entry.after].map(|side| ConfigValue::from_json_text(side.as_ref()?.get()).ok());
        let has_binary = entry.before_binary.or(entry.after_binary).is_some();
        let mut texts = old.iter().chain(&new).filter_map(ConfigValue::json_string);
        // Text and a secret reference can look the same, which the other renderer explains.
        let look_equal = old.is_some() && old == new;
        if look_equal || (!has_binary && texts.any(|text| is_file(text.as_bytes()))) {
            text += &changes::render_between(old.as_ref(), new.as_ref());
            continue;
        }
        let before = format_side(entry.before.as_deref(), entry.before_binary);
        let after = format_side(entry.after.as_deref(), entry.after_binary);
        let is_json_text = pointer.strip_prefix("/labels/") == Some(&SAFEGUARDS_LABEL.replace('/', "~1"));
        for (sign, side) in [('-', &before), ('+', &after)] {
            if let Some(side) = side {
                let unquoted = is_json_text.then(|| unquote_json(side)).flatten();
                let side = unquoted.as_ref().unwrap_or(side);
                let _ = writeln!(text, "{sign}{side}");
            }
        }
        if before.is_none() && after.is_none() {
            let _ = writeln!(text, "{op}, not shown: the value is a secret");
        }
    }
    if diff.truncated {
        text += "… and more\n";
    }
    if diff.entries.is_empty() {
        text += "Nothing changed.\n";
    }
    text
}

/// Shows the whole new value of each changed setting that decides whose approvals count. A diff such as
/// `approvers/1/count` does not say which rule it weakens.
pub(crate) fn format_review_settings(request: &PublishRequestView) -> String {
    const WORKFLOW: &[&str] = &["/governance/workflow/approvers", "/governance/workflow/pullRequests"];
    let (after, pointers) = match &request.governance {
        Some(GovernanceChange::Settings(change)) => (json!(change.settings), WORKFLOW),
        Some(GovernanceChange::Identity(identity)) => (json!(identity), &["/forges"][..]),
        Some(GovernanceChange::Cluster(change)) => (json!(change.governance), &["/identity/forges"][..]),
        Some(GovernanceChange::Entry { .. } | GovernanceChange::StampKey(_) | GovernanceChange::Erasure(_)) | None => {
            return String::new();
        }
    };
    let diff = request.review.as_ref().and_then(|review| review.diff.as_ref());
    let is_partly_shown = |pointer: &&&str| {
        let is_inside = |entry: &str| entry.strip_prefix(**pointer).is_some_and(|rest| rest.starts_with('/'));
        diff.is_some_and(|diff| diff.truncated || diff.entries.iter().any(|entry| is_inside(&entry.pointer)))
    };
    let format = |pointer: &&str| {
        let yaml = to_yaml_file(after.pointer(pointer)?).ok()?;
        let lines = yaml.lines().map(|line| format!("   {line}\n"));
        Some(format!(" {pointer} becomes:\n{}", lines.collect::<Vec<_>>().concat()))
    };
    pointers.iter().filter(is_partly_shown).filter_map(format).collect()
}

/// Returns the object that the JSON string `text` holds, on one line and without a second level of escapes.
fn unquote_json(text: &str) -> Option<String> {
    let inner: serde_json::Value = serde_json::from_str(&serde_json::from_str::<String>(text).ok()?).ok()?;
    inner.is_object().then(|| inner.to_string())
}

fn format_side(json: Option<&RawValue>, binary: Option<BinaryView>) -> Option<String> {
    let bytes = || binary.map(|binary| format!("{} bytes, {}", binary.size, binary.digest));
    json.map(|json| json.get().to_owned()).or_else(bytes)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn safeguards_are_shown_without_escapes() {
        let entry = json!({"op": "add", "path": "/labels/confman.io~1safeguards", "value": r#"{"bake":"1m"}"#});
        let diff = json!({"truncated": false, "masked": false, "entries": [entry]});
        let diff: DiffView = serde_json::from_str(&diff.to_string()).expect("a diff");
        assert!(format_unified(&diff).ends_with("\n+{\"bake\":\"1m\"}\n"));
    }

    #[test]
    fn unified_diff_shows_pointer_and_both_sides() {
        let diff = json!({"truncated": true, "masked": false, "entries": [
            {"op": "replace", "path": "/limit", "before": 1, "value": null},
            {"op": "add", "path": "/note", "value": "two\nlines"},
            {"op": "replace", "path": "/password"}]});
        let diff: DiffView = serde_json::from_str(&diff.to_string()).expect("a diff");
        insta::assert_snapshot!(format_unified(&diff));
    }
}
