//! Warns whoever deletes a `ConfigNamespace` while a change is being rolled out. The deletion goes ahead whatever
//! happens here.

use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;

use super::review::{AdmissionRequest, Denial, Mutation, parse, require_object};
use crate::rollout_phase::ledger_progress;

pub(super) fn on_delete(request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let stored: ConfigNamespace = parse(require_object(request.old_object)?)?;
    Ok(Mutation {
        patch: Vec::new(),
        warning: rollout_warning(&stored),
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
    fn deletion_warns_of_a_rollout_only_while_it_runs() {
        assert_eq!(warning(false), None);
        assert!(warning(true).is_some_and(|text| text.contains("Canary pods return")));
    }
}
