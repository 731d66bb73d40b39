//! Checks that admission is enforced, using dry runs and the operator's `AdmissionEnforced` condition. Neither needs
//! permission to read the admission configuration.

use confman_crds::ConfmanCluster;
use kube::api::PostParams;

use super::finding::{Finding, Status, find_condition};
use crate::client::connection::Connection;
use crate::client::login::{self, KubernetesLoginProvider};
use crate::client::user::KubernetesUser;

const REPAIR_HINT: &str = "reapply the chart confman; see docs/operations/installation.md#repairing-admission";

pub(super) async fn check(connection: &Connection, cluster: &ConfmanCluster, user: &KubernetesUser) -> Vec<Finding> {
    let mut findings = probe_with_dry_runs(&KubernetesLoginProvider::new(connection, cluster, user)).await;
    findings.push(match find_condition(cluster, "AdmissionEnforced") {
        Some(found) if found.status == "True" => {
            Finding::ok("guards", "the admission webhook and policies match the chart")
        }
        Some(found) => Finding::from_condition("guards", Status::Failed, found).with_fix(REPAIR_HINT),
        None => Finding::warning(
            "guards",
            "the operator has not reported the AdmissionEnforced condition",
        )
        .with_fix("check that the operator is running, without --unguarded"),
    });
    findings
}

async fn probe_with_dry_runs(provider: &KubernetesLoginProvider) -> Vec<Finding> {
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let mut object = match login::generate_key() {
        Ok(key) => provider.build_object(&key),
        Err(failure) => return vec![Finding::from_failure("webhook", &failure)],
    };

    let not_called =
        || Finding::failed("webhook", "the API server does not call the admission webhook").with_fix(REPAIR_HINT);
    match provider.create(&object, &dry_run).await {
        Ok(admitted) if admitted.spec.user.is_some() => {}
        Ok(_) => return vec![not_called()],
        Err(kube::Error::Api(status)) if status.message.contains("ValidatingAdmissionPolicy") => {
            return vec![not_called()];
        }
        Err(kube::Error::Api(status)) if status.code >= 500 => {
            let fix = "check that Deployment confman-admission has ready pods, and that no firewall or NetworkPolicy keeps the \
                       API server from their webhook port";
            return vec![Finding::failed("webhook", status.message).with_fix(fix)];
        }
        // The other sections report why the caller cannot log in.
        Err(_) => {
            let why = "webhook and policies: you cannot create a ConfmanLogin";
            return vec![Finding::skipped("webhook", why)];
        }
    }

    // Only the admission policy denies a finalizer, so this probe tests the policy rather than the webhook.
    object.metadata.finalizers = Some(vec!["confman.io/doctor".to_owned()]);
    let policies = match provider.create(&object, &dry_run).await {
        Err(kube::Error::Api(status)) if status.message.contains("ValidatingAdmissionPolicy") => {
            Finding::ok("policies", "the API server enforces the admission policies")
        }
        Err(error) => Finding::from_failure("policies", &login::login_failure(&error)),
        Ok(_) => {
            Finding::failed("policies", "the API server does not enforce the admission policies").with_fix(REPAIR_HINT)
        }
    };

    vec![
        Finding::ok("webhook", "the API server reaches the admission webhook"),
        policies,
    ]
}
