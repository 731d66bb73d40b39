//! Checks that a namespace's rules can be met, and that a change in an ancestor cannot bypass its approvals or freeze.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::NamespacePath;
use confman_api::namespace::{Workflow, WorkflowSettings};
use confman_api::namespaces::{EffectiveSettingsView, NamespaceView};
use serde_json::json;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::output::suggestion::shell_quote;

pub(super) const CHECK_NAME: &str = "protect-inherited";
const MAX_WARNINGS: usize = 10;

/// The namespaces that the caller may read, with their effective settings.
type ReadableNamespaces<'a> = BTreeMap<&'a NamespacePath, (&'a NamespaceView, &'a EffectiveSettingsView)>;

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let (folders, deploys) = tokio::join!(
        Box::pin(super::folders::check(nodes, namespaces)),
        Box::pin(super::deploys::check(nodes, namespaces)),
    );
    let mut findings = check_namespaces(namespaces);
    findings.extend(unmeetable_rules(namespaces).chain(folders).chain(deploys));
    findings
}

fn unmeetable_rules(namespaces: &[NamespaceView]) -> impl Iterator<Item = Finding> {
    let warnings = namespaces
        .iter()
        .flat_map(|view| &view.effective)
        .flat_map(|it| &it.warnings);
    warnings
        .take(MAX_WARNINGS)
        .map(|warning| Finding::from_node_warning("approvers", &warning.message))
}

fn with_effective_settings(namespaces: &[NamespaceView]) -> ReadableNamespaces<'_> {
    let readable = namespaces
        .iter()
        .filter_map(|view| Some((&view.path, (view, view.effective.as_ref()?))));
    readable.collect()
}

fn check_namespaces(namespaces: &[NamespaceView]) -> Vec<Finding> {
    let readable = with_effective_settings(namespaces);
    if readable.is_empty() {
        return vec![Finding::skipped(CHECK_NAME, "you cannot read any config namespace")];
    }
    let mut findings = check_unprotected(&readable);
    if findings.is_empty() {
        let message = "approvals and freezes cover inherited values in the namespaces that you can read";
        findings.push(Finding::ok(CHECK_NAME, message));
    }
    findings
}

/// Warns about each namespace whose rules an inherited value could bypass. Skips the descendants of a reported
/// namespace, since its fix covers them too.
fn check_unprotected(readable: &ReadableNamespaces<'_>) -> Vec<Finding> {
    let (mut paths, mut findings) = (BTreeSet::<&str>::new(), Vec::new());
    for (path, (view, effective)) in readable {
        if effective.protect_inherited == Some(true) || path.self_and_ancestor_strs().any(|it| paths.contains(it)) {
            continue;
        }
        if let Some(gap) = protection_gap(view, effective, readable) {
            paths.insert(path.as_str());
            let message = format!("{path} {gap}; workflow.protectInherited is off");
            findings.push(Finding::warning(CHECK_NAME, message).with_fix(fix_command(view)));
        }
    }
    if findings.len() > MAX_WARNINGS {
        let message = format!("the same applies to {} more namespaces", findings.len() - MAX_WARNINGS);
        findings.truncate(MAX_WARNINGS);
        let fix = "set workflow.protectInherited to true at a common ancestor";
        findings.push(Finding::warning(CHECK_NAME, message).with_fix(fix));
    }
    findings
}

/// Describes a rule (freeze or approval count) that the namespace has and one of its ancestors lacks.
fn protection_gap(
    view: &NamespaceView,
    effective: &EffectiveSettingsView,
    readable: &ReadableNamespaces<'_>,
) -> Option<String> {
    let needed = required_approvals(effective.workflow);
    let needs = format!("needs {needed} approval{}", if needed == 1 { "" } else { "s" });
    effective.inherits_from.iter().find_map(|ancestor| {
        let freeze = effective.freeze.as_ref();
        let above = readable.get(ancestor).map(|(_, above)| above);
        if freeze.is_some_and(|it| it.namespace.is_below(ancestor)) && above.is_none_or(|it| it.freeze.is_none()) {
            return Some(format!("is frozen, but inherits from {ancestor}, which is not"));
        }
        match above.map(|above| required_approvals(above.workflow)) {
            Some(fewer) => {
                (fewer < needed).then(|| format!("{needs}, but inherits from {ancestor}, which needs {fewer}"))
            }
            None => (needed > 0 && view.settings.governance.workflow.is_some())
                .then(|| format!("{needs}, but inherits from {ancestor}, whose rules you cannot read")),
        }
    })
}

fn required_approvals(workflow: Workflow) -> u8 {
    if workflow.require_approval {
        workflow.min_approvers
    } else {
        0
    }
}

/// Returns the kubectl command or HTTP request that enables the protection and leaves other rules unchanged.
fn fix_command(view: &NamespaceView) -> String {
    let own = view.settings.governance.workflow;
    let mut workflow = match (own, &view.managed_by) {
        (None, _) | (Some(_), Some(_)) => json!({}),
        (Some(_), None) => json!(WorkflowSettings::join(
            own,
            view.settings.governance.review_rules.clone()
        )),
    };
    workflow["protectInherited"] = json!(true);
    let body = json!({"workflow": workflow});
    match &view.managed_by {
        Some(claim) => format!(
            "kubectl -n {} patch confignamespace {} --type merge -p {}",
            shell_quote(&claim.kubernetes_namespace),
            shell_quote(&claim.name),
            shell_quote(&json!({"spec": body}).to_string())
        ),
        None => format!(
            "as an admin of {0}, PUT /api/v1/namespaces{0}:workflow with {body}",
            view.path
        ),
    }
}

#[cfg(test)]
mod tests {
    use confman_api::namespace::Governance;
    use serde_json::Value;

    use super::*;

    /// Builds a namespace that inherits from `/` and needs `approvals`. `overrides` patches its effective settings.
    fn namespace(path: &str, approvals: u8, overrides: &Value) -> NamespaceView {
        let workflow = json!({"requireApproval": true, "minApprovers": approvals});
        let ancestors = if path == "/" { json!([]) } else { json!(["/"]) };
        let mut view = json!({"path": path, "settings": {"governance": Governance::inherited()}, "revision": 1,
            "createdAt": "2026-01-02T03:04:05.000Z", "createdBy": "user:ada", "updatedAt": "2026-01-02T03:04:05.000Z",
            "updatedBy": "user:ada", "effective": {"workflow": workflow, "inheritsFrom": ancestors, "protectInherited": false}});
        view["settings"]["governance"]["workflow"] = workflow;
        for (name, value) in overrides.as_object().expect("an object") {
            view["effective"][name] = value.clone();
        }
        serde_json::from_value(view).expect("a namespace")
    }

    fn messages(namespaces: &[NamespaceView]) -> Vec<String> {
        let message = |finding| json!(finding)["message"].as_str().expect("text").to_owned();
        check_namespaces(namespaces).into_iter().map(message).collect()
    }

    #[test]
    fn upgraded_cluster_warns_for_stricter_namespaces() {
        let off = json!({});
        let found = messages(&[
            namespace("/", 1, &off),
            namespace("/cut", 2, &json!({"inheritsFrom": []})),
            namespace("/frozen", 1, &json!({"freeze": {"namespace": "/frozen"}})),
            namespace("/protected", 2, &json!({"protectInherited": true})),
            namespace("/same", 1, &off),
            namespace("/strict", 2, &off),
            namespace("/strict/eu", 2, &off),
        ]);
        let starts = [
            "/frozen is frozen, but inherits from /, which is not",
            "/strict needs 2 approvals, but inherits from /, which needs 1",
        ];
        assert_eq!(found.len(), starts.len(), "{found:?}");
        assert!(
            found.iter().zip(starts).all(|(found, start)| found.starts_with(start)),
            "{found:?}"
        );
    }

    #[test]
    fn unreadable_ancestor_warns() {
        let found = messages(&[namespace("/strict", 2, &json!({}))]);
        assert!(found[0].contains("whose rules you cannot read"), "{found:?}");
    }
}
