//! Before cluster version 10, names who will stop counting as a person, and which namespaces will become protected.

use std::collections::BTreeSet;

use confman_api::access::Role;
use confman_api::cluster_version::Feature;
use confman_api::internal::{ClusterGovernance, Identity};
use confman_api::namespaces::NamespaceView;
use confman_api::ownership::admins_to_keep;
use confman_api::principal::Principal;
use confman_crds::ConfmanCluster;
use confman_translate::cluster_governance;

use super::finding::{Finding, find_condition};
use super::inheritance::find_newly_protected;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::optional::{answer_or_warn, or_warn};
use crate::text::comma_separated;

const VERSION: u16 = Feature::OnlyPeopleApprove.version();

/// Looks only at the namespaces that the caller may read.
pub(super) async fn check(nodes: Option<&NodeConnection>, cluster: &ConfmanCluster) -> Vec<Finding> {
    let version = cluster.status.as_ref().and_then(|status| status.cluster_version);
    let is_before = version.is_some_and(|version| version < i32::from(VERSION));
    let (Some(nodes), Ok(mut governance)) = (nodes.filter(|_| is_before), cluster_governance(&cluster.spec)) else {
        return Vec::new();
    };

    // Only root admins can read the settings in force.
    let lacks_preset = find_condition(cluster, "IdentityRules").is_some_and(|it| it.reason == "LegacyRules");
    let identity = Box::pin(nodes.client.get_identity()).await;
    if let Some(identity) = answer_or_warn("findings on the identity settings", identity) {
        governance.identity = identity;
    } else if !lacks_preset {
        governance.identity = governance.identity.with_defaults();
    }

    let namespaces = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    let namespaces = namespaces.map_err(|error| nodes.to_failure("list the config namespaces", &error));
    let namespaces = or_warn("findings on cluster version 10", namespaces).unwrap_or_default();
    let findings = check_people(&governance, &namespaces).into_iter();
    findings.chain(check_protection(&namespaces)).collect()
}

fn check_people(governance: &ClusterGovernance, namespaces: &[NamespaceView]) -> Option<Finding> {
    let (admins, identity) = (&governance.root_admins, &governance.identity);
    let roles = namespaces.iter().flat_map(|it| &it.settings.governance.roles);
    let writing = roles.filter(|(role, _)| matches!(role, Role::Editor | Role::Publisher | Role::Admin));
    let subjects: BTreeSet<Principal> = writing.flat_map(|(_, it)| it).chain(admins).cloned().collect();

    let demoted = identity.find_demoted(&subjects);
    if demoted.is_empty() {
        return None;
    }
    let kept = admins_to_keep(admins, identity);
    let losing: Vec<&Principal> = demoted.difference(&kept).collect();

    let mut lines = vec![format!(
        "from cluster version {VERSION}, client certificates, cloud robots and AWS sessions are machines unless a rule \
         names them, and names such as İpek and ipek are one person. A machine cannot approve, and its requests \
         need one more approval"
    )];
    if !losing.is_empty() {
        lines.push(format!(
            "This affects, or may affect members of: {}",
            comma_separated(&losing)
        ));
    }
    if !kept.is_empty() {
        lines.push(format!(
            "These root admins stay people, so that they can decide: {}",
            comma_separated(&kept)
        ));
    }
    Some(Finding::warning("future-people", lines.join("\n")).with_fix(describe_fix(identity)))
}

fn describe_fix(identity: &Identity) -> &'static str {
    if identity.preset.is_some() {
        "add the people to spec.identity.humans.include, beside \"user:*\". Give two people with such names \
         an alias each"
    } else {
        "set spec.identity.preset for your platform, and add people with client certificates to humans.include"
    }
}

fn check_protection(namespaces: &[NamespaceView]) -> Option<Finding> {
    let paths = find_newly_protected(namespaces);
    (!paths.is_empty()).then(|| {
        let message = format!(
            "from cluster version {VERSION}, a change in an ancestor needs the approvals of these namespaces if it \
             reaches them, and waits for their freezes, so direct writes there may be refused: {}",
            comma_separated(&paths)
        );
        let fix = "submit such changes as requests, or set workflow.protectInherited: false in those namespaces now";
        Finding::warning("future-protection", message).with_fix(fix)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn message(admins: &[&str], include: &[&str]) -> Option<String> {
        let identity = json!({"preset": "Generic", "humans": {"include": include}});
        let governance = ClusterGovernance {
            root_admins: serde_json::from_value(json!(admins)).expect("subjects"),
            identity: serde_json::from_value(identity).expect("an identity"),
            delegations: std::iter::empty().collect(),
        };
        let finding = json!(check_people(&governance, &[])?);
        finding["message"].as_str().map(str::to_owned)
    }

    #[test]
    fn certificates_without_a_rule_are_named_as_losing_or_kept() {
        let losing = message(&["user:ada", "user:bob", "user:mtls/ci"], &["user:*"]).expect("a warning");
        assert!(losing.ends_with("members of: user:mtls/ci"), "{losing}");
        let kept = message(&["user:ada", "user:mtls/bob"], &["user:*"]).expect("a warning");
        assert!(kept.ends_with("can decide: user:mtls/bob"), "{kept}");
        assert_eq!(
            message(&["user:ada", "user:mtls/bob"], &["user:*", "user:mtls/*"]),
            None
        );
    }
}
