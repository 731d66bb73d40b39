//! Checks that the nodes authenticate the caller, and flags settings that weaken two-person approval or logins.

use confman_api::whoami::{CredentialKind, WhoamiView};
use confman_crds::ConfmanCluster;

use super::finding::{Finding, Status, find_condition};
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::objects::ownership;

pub(super) async fn check(nodes: Result<&NodeConnection, &Failure>, cluster: &ConfmanCluster) -> Vec<Finding> {
    let whoami = async { nodes.map_err(Failure::clone)?.whoami().await };
    let mut findings = match whoami.await {
        Ok(view) => check_caller(&view),
        Err(failure) => vec![Finding::from_failure("login", &failure)],
    };
    if let Some(owner) = ownership::owner(cluster) {
        let message = format!("review is off: {}", ownership::describe(owner));
        let fix = format!(
            "once there are two of you, turn it on for good: {}",
            ownership::enable_review_command()
        );
        findings.push(Finding::warning("review-off", message).with_fix(fix));
    }
    findings.extend(check_settings(cluster));
    findings
}

fn check_caller(view: &WhoamiView) -> Vec<Finding> {
    let subject = &view.principal;
    let mut findings = vec![if view.credential == CredentialKind::KubernetesLogin {
        Finding::ok("login", format!("the nodes accept your Kubernetes login as {subject}"))
    } else {
        let message = format!("you read as {subject}, not with your Kubernetes login");
        Finding::warning("login", message)
            .with_fix("unset CONFMAN_API_KEY and CONFMAN_TOKEN, and fix any failure above")
    }];
    findings.extend(view.person.map(|is_person| {
        if view.cluster_owner.as_ref() == Some(subject) {
            return Finding::ok("person", format!("{subject} is the owner"));
        }
        if is_person {
            return Finding::ok("person", format!("{subject} counts as a person"));
        }
        let reason = view.not_a_person_because.as_deref().unwrap_or_default();
        let message = format!("{subject} counts as a machine and cannot approve\n{reason}");
        Finding::warning("person", message)
    }));
    if view.roles.is_empty() {
        let fix = format!("ask an admin to add {subject}, or one of your groups, to spec.roles of a ConfigNamespace");
        findings.push(Finding::warning("roles", format!("{subject} has no Confman role")).with_fix(fix));
    }
    findings
}

fn check_settings(cluster: &ConfmanCluster) -> Vec<Finding> {
    let mut findings = vec![match find_condition(cluster, "IdentityRules") {
        Some(found) if found.status == "True" => Finding::ok("identity-rules", "the cluster's identity rules are safe"),
        Some(found) => Finding::from_condition("identity-rules", Status::Warning, found),
        None => Finding::skipped("identity-rules", "the operator has not reported on the identity rules"),
    }];
    let Some(identity) = &cluster.spec.identity else {
        return findings;
    };
    if identity.anonymous_reads {
        let risk = "anyone who reaches a node reads with the roles of user:anonymous/anonymous";
        findings.push(Finding::warning("anonymous-reads", risk).with_fix("set spec.identity.anonymousReads to false"));
    }
    let with_inline_keys = identity.issuers.iter().filter(|issuer| issuer.jwks.is_some());
    findings.extend(with_inline_keys.map(|issuer| {
        let risk = format!(
            "the keys of issuer {} are pasted, so logins break when it rotates them",
            issuer.url
        );
        Finding::warning("pasted-keys", risk).with_fix("remove jwks from the issuer to use discovery, or set jwksUrl")
    }));
    findings
}
