//! Warns whoever deletes a `ConfigNamespace` of what stays: its roles, and a change that is being rolled out. The
//! deletion goes ahead whatever happens here.

use confman_crds::{ConfigNamespace, DeletionPolicy};
use confman_translate::text::truncate;
use kube::ResourceExt as _;

use super::review::{AdmissionRequest, Denial, Mutation, parse, require_object};
use crate::rollout_phase::ledger_progress;

/// The API server cuts warnings short once they exceed 4096 characters in all.
const MAX_ROLE_BYTES: usize = 512;

pub(super) fn on_delete(request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let stored: ConfigNamespace = parse(require_object(request.old_object)?)?;
    let warnings: Vec<_> = rollout_warning(&stored)
        .into_iter()
        .chain(access_warning(&stored))
        .collect();
    Ok(Mutation {
        patch: Vec::new(),
        warning: (!warnings.is_empty()).then(|| warnings.join(". ")),
    })
}

fn rollout_warning(stored: &ConfigNamespace) -> Option<String> {
    let progress = ledger_progress(stored.status.as_ref()?)?;
    let pods = if progress.copies.is_empty() {
        "Pods that have it keep it, unmonitored"
    } else {
        "Canary pods return to the shared ConfigMaps"
    };
    let warning = format!(
        "ConfigNamespace {} was rolling out a change, which stays published. {pods}. Create it again to continue",
        stored.name_any()
    );
    progress.changes.iter().any(|change| change.running).then_some(warning)
}

/// Says who keeps access. An object that was never declared has granted none.
fn access_warning(stored: &ConfigNamespace) -> Option<String> {
    let status = stored.status.as_ref().filter(|status| status.revision.is_some())?;
    let (path, roles) = (&stored.spec.path, stored.spec.roles.clone().unwrap_or_default());
    let mut holders = Vec::new();
    for (role, subjects) in [
        ("viewer", &roles.viewer),
        ("editor", &roles.editor),
        ("publisher", &roles.publisher),
        ("admin", &roles.admin),
    ] {
        if !subjects.is_empty() {
            holders.push(format!("{role} {}", truncate(&subjects.join(", "), MAX_ROLE_BYTES)));
        }
    }
    let holders = if status.accepted_generation != stored.metadata.generation {
        format!("those that GET /api/v1/namespaces{path}:roles lists, since the last edit was not accepted")
    } else if holders.is_empty() {
        return None;
    } else {
        holders.join("; ")
    };
    let exception = match status.deletion_policy {
        Some(DeletionPolicy::Delete) => "Unless it is empty and can be deleted without approval, ",
        Some(DeletionPolicy::Retain) | None => "",
    };
    Some(format!(
        "{exception}{path} keeps its values and its roles: {holders}. To revoke them, apply the ConfigNamespace again \
         without spec.roles. Keep it while older backups exist, or a restore brings the roles back"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn warning(is_running: bool) -> Option<String> {
        let change = json!({"revision": 2, "firstRevision": 2, "source": "/shop", "running": is_running});
        let rollout = json!({"revision": 2, "attempt": 1, "failedAttempt": 0, "changes": [change], "copies": ["a"]});
        let progress = json!({"clusterId": "c", "firstRevision": 1, "revision": 2, "deliveredRevision": 1,
            "suspectsAfter": 0, "workloads": [], "rollout": rollout});
        let stored = json!({"metadata": {"name": "shop"}, "status": {"watchProgress": progress},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"}});
        let request = json!({"uid": "u", "resource": {"resource": "confignamespaces"}, "operation": "DELETE",
            "userInfo": {"username": "ada"}, "object": null, "oldObject": stored});
        let text = request.to_string();
        let request = serde_json::from_str(&text).expect("a request");
        on_delete(&request).expect("it is allowed").warning
    }

    #[test]
    fn access_warning_names_only_roles_that_are_in_effect() {
        let warning = |status: serde_json::Value| {
            let stored = json!({"metadata": {"generation": 2}, "status": status,
                "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "roles": {"viewer": ["user:eve"]}}});
            access_warning(&serde_json::from_value(stored).expect("a namespace")).unwrap_or_default()
        };
        assert_eq!(warning(json!({})), "");
        let edited = warning(json!({"revision": 3, "acceptedGeneration": 1}));
        assert!(
            edited.contains("not accepted") && !edited.contains("user:eve"),
            "{edited}"
        );
        let deleted = warning(json!({"revision": 3, "acceptedGeneration": 2, "deletionPolicy": "Delete"}));
        assert!(
            deleted.starts_with("Unless it is empty") && deleted.contains("viewer user:eve"),
            "{deleted}"
        );
    }

    #[test]
    fn deletion_warns_of_a_rollout_only_while_it_runs() {
        assert_eq!(warning(false), None);
        assert!(warning(true).is_some_and(|text| text.contains("Canary pods return")));
    }
}
