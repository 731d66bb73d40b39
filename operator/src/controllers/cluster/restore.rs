//! Events that say what a restore does to review. Admission warns too, but a tool such as Argo CD shows no warnings,
//! and admission may not run yet when the chart creates the cluster.

use confman_crds::{ConfmanCluster, ConfmanClusterStatus, REVIEW_OFF};

use crate::runtime::conditions;
use crate::runtime::context::EventSpec;

/// Warns at a restore's first reconcile, and again once `status` shows that it has brought an owner back.
pub(super) fn review_event(cluster: &ConfmanCluster, status: &ConfmanClusterStatus) -> Option<EventSpec> {
    let warning = confman_translate::restore_warning(&cluster.spec)?;
    let Some(old) = cluster.status.as_ref().filter(|old| !old.conditions.is_empty()) else {
        return Some(EventSpec::warning("CheckRootAdmins", "Restore".to_owned(), warning));
    };
    let review_off = conditions::find(&status.conditions, REVIEW_OFF, "True")?;
    let note = format!(
        "the restore has brought back the backup's owner; {}",
        review_off.message
    );
    let is_new = !conditions::is_true(&old.conditions, REVIEW_OFF);
    is_new.then(|| EventSpec::warning("OwnerRestored", "Restore".to_owned(), note))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn note(restore_from: &Value, old: &Value, new: &Value) -> Option<String> {
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
            "metadata": {"name": "demo"}, "status": old,
            "spec": {"image": "node", "rootAdmins": ["user:ada", "user:bob"], "restoreFrom": restore_from}});
        let cluster: ConfmanCluster = serde_json::from_value(cluster).expect("a cluster");
        let status: ConfmanClusterStatus = serde_json::from_value(new.clone()).expect("a status");
        review_event(&cluster, &status).map(|event| event.note)
    }

    #[test]
    fn restore_reports_its_risk_and_a_returning_owner_once() {
        let backup = json!({"source": {"url": "s3://old"}});
        let status_with = |condition: &str| {
            json!({"conditions": [{"type": condition, "status": "True", "reason": "Any",
                "message": "user:ada owns it", "lastTransitionTime": "2027-01-01T00:00:00Z"}]})
        };
        let (forming, owned) = (status_with("Reconciling"), status_with(REVIEW_OFF));
        let first = note(&backup, &Value::Null, &forming).expect("a warning");
        assert!(first.ends_with("and three days"), "{first}");
        assert_eq!(note(&backup, &forming, &forming), None);
        let restored = note(&backup, &forming, &owned).expect("a warning");
        assert!(restored.ends_with("backup's owner; user:ada owns it"), "{restored}");
        assert_eq!(note(&backup, &owned, &owned), None);
        assert_eq!(note(&Value::Null, &forming, &owned), None);
    }
}
