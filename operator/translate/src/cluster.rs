//! Converts a `ConfmanCluster` spec to the state machine's cluster-wide governance. The content that a cluster's
//! governance stamp covers is built only here.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_api::internal::{ClusterGovernance, Delegations};
use confman_api::namespace::{HistoryRetention, OmittedFields, Workflow};
use confman_api::ownership::{UNPROVEN_ADMINS_RISK, are_two_people, find_namesakes, find_unstable_owner};
use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::{ConfmanClusterSpec, Delegation};

use super::identity::convert_identity;
use super::namespace::{convert_retention, convert_workflow};
use super::subject::parse_subject;
use super::{FieldError, parse_subjects};

/// Returns the governance of an update, in which the owner is only a root admin.
pub fn cluster_governance(spec: &ConfmanClusterSpec) -> Result<ClusterGovernance, FieldError> {
    let root_admins = parse_subjects("spec.rootAdmins", &spec.root_admins)?;
    Ok(ClusterGovernance {
        root_admins: root_admins.into_iter().chain(parse_owner(spec)?).collect(),
        identity: convert_identity("spec.identity", spec.identity.as_ref())?,
        delegations: convert_delegations(&spec.delegations)?,
    })
}

/// Returns the governance that a new cluster starts with. Only this can give a cluster an owner.
pub fn initial_governance(spec: &ConfmanClusterSpec) -> Result<ClusterGovernance, FieldError> {
    let mut governance = cluster_governance(spec)?;
    governance.identity.owner = parse_owner(spec)?;
    Ok(governance)
}

/// Refuses an owner whom the nodes would not appoint. With existing data or two people, `spec.owner` appoints nobody.
pub fn check_new_owner(spec: &ConfmanClusterSpec) -> Result<(), FieldError> {
    if spec.restore_from.is_some() || spec.adopt_cluster_id.is_some() || names_two_people(spec) {
        return Ok(());
    }
    // The cluster's status reports a subject that cannot be parsed.
    let owner = parse_owner(spec).ok().flatten();
    match owner.as_ref().and_then(find_unstable_owner) {
        Some(detail) => Err(FieldError::new("spec.owner", detail)),
        None => Ok(()),
    }
}

/// Says what a restore may do to review. Only the nodes can read the backup, so this goes by the spec.
pub fn restore_warning(spec: &ConfmanClusterSpec) -> Option<String> {
    spec.restore_from.as_ref()?;
    Some(if names_two_people(spec) {
        format!(
            "if the backup has an owner, or fewer than two of its root admins remain, spec.rootAdmins take over at \
             once, with review on. {UNPROVEN_ADMINS_RISK}"
        )
    } else {
        "if the backup has an owner, the restore brings them back, and review is off. To prevent that, list two \
         people in spec.rootAdmins before you restore"
            .to_owned()
    })
}

/// Returns whether the root admins of `spec` could review each other's changes.
pub fn names_two_people(spec: &ConfmanClusterSpec) -> bool {
    cluster_governance(spec).is_ok_and(|it| are_two_people(&it.root_admins, &it.identity.with_defaults()))
}

fn parse_owner(spec: &ConfmanClusterSpec) -> Result<Option<Principal>, FieldError> {
    let Some(text) = &spec.owner else {
        return Ok(None);
    };
    let owner = parse_subject("spec.owner", text)?;
    if owner.kind != PrincipalKind::User {
        let detail = "the owner is one user, as in user:ada; list other subjects in spec.rootAdmins";
        return Err(FieldError::new("spec.owner", detail));
    }
    Ok(Some(owner))
}

/// Returns a warning if review is on and fewer than two root admins can count as people.
pub fn admins_warning(governance: &ClusterGovernance) -> Option<String> {
    let (root_admins, identity) = (&governance.root_admins, &governance.identity);
    if let Some(namesakes) = find_namesakes(root_admins, identity) {
        return Some(format!("spec.rootAdmins: {namesakes}"));
    }
    if identity.owner.is_some() || are_two_people(root_admins, identity) {
        return None;
    }
    let example = identity
        .explain_non_person(root_admins)
        .map(|reason| format!(". {reason}"));
    Some(format!(
        "fewer than two of spec.rootAdmins count as people, but changing rootAdmins, identity or delegations needs the approval \
         of a second one{}",
        example.unwrap_or_default()
    ))
}

/// Returns the cluster defaults: the workflow of `/` and the history retention.
pub fn cluster_defaults(spec: &ConfmanClusterSpec) -> Result<(Workflow, Option<HistoryRetention>), FieldError> {
    let Some(defaults) = &spec.defaults else {
        return Ok((Workflow::REVIEWED, None));
    };
    let given = defaults.workflow.as_ref();
    if given.is_some_and(|given| !given.approvers.is_empty() || given.pull_requests.is_some()) {
        let detail =
            "approvers and pullRequests cannot be cluster defaults; set them in spec.workflow of a ConfigNamespace";
        return Err(FieldError::new("spec.defaults.workflow", detail));
    }
    // Even values that agree with the owner are refused: a rebuild from this spec would apply them after review is on.
    if spec.owner.is_some() && given.is_some_and(|given| given.sets_require_approval() || given.sets_min_approvers()) {
        let detail = "spec.owner decides requireApproval and minApprovers of /; remove them, or remove spec.owner";
        return Err(FieldError::new("spec.defaults.workflow", detail));
    }
    let workflow = given.map(|given| convert_workflow("spec.defaults.workflow", given));
    let given = defaults.history_retention.as_ref();
    let retention = given.map(|given| convert_retention("spec.defaults.historyRetention", given));
    let workflow = workflow.transpose()?.unwrap_or(Workflow::REVIEWED);
    // `/` has nothing to inherit.
    let omitted = OmittedFields::None;
    Ok((Workflow { omitted, ..workflow }, retention.transpose()?))
}

fn convert_delegations(given: &[Delegation]) -> Result<Delegations, FieldError> {
    let convert_one = |(index, delegation): (usize, &Delegation)| {
        let parse = |(position, path): (usize, &String)| {
            let field = format!("spec.delegations[{index}].paths[{position}]");
            NamespacePath::parse(path).map_err(|error| FieldError::new(&field, error))
        };
        let paths = delegation.paths.iter().enumerate().map(parse);
        let paths = paths.collect::<Result<BTreeSet<_>, _>>()?;
        Ok((delegation.kubernetes_namespace.clone(), paths))
    };
    given.iter().enumerate().map(convert_one).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn spec(fields: Value) -> ConfmanClusterSpec {
        serde_json::from_value(fields).expect("a spec")
    }

    #[test]
    fn owner_is_root_admin_and_turns_review_off_only_at_bootstrap() {
        let owned = spec(json!({"owner": "user:system:admin"}));
        let initial = initial_governance(&owned).expect("governance");
        assert_eq!(initial.identity.owner, Some(Principal::user("system:admin")));
        assert_eq!(admins_warning(&initial), None);
        let listed = spec(json!({"rootAdmins": ["user:system:admin"]}));
        assert_eq!(cluster_governance(&owned), cluster_governance(&listed));
        let wrong = cluster_governance(&spec(json!({"owner": "group:admins"}))).expect_err("a group");
        assert!(wrong.to_string().starts_with("spec.owner: "), "{wrong}");
    }

    #[test]
    fn generated_session_name_is_refused_only_if_it_would_become_the_owner() {
        let owner = "user:kubernetes/arn:aws:sts::1:assumed-role/Dev/botocore-session-1798900000";
        let refusal = check_new_owner(&spec(json!({"owner": owner}))).expect_err("a name that expires");
        assert!(refusal.detail.contains("set role_session_name"), "{refusal}");
        for fields in [
            json!({"owner": "user:kubernetes/arn:aws:sts::1:assumed-role/Dev/ada"}),
            json!({"owner": owner, "rootAdmins": ["user:ada", "user:bob"]}),
            json!({"owner": owner, "adoptClusterId": "c1"}),
            json!({"owner": owner, "restoreFrom": {"source": {"url": "s3://old"}}}),
        ] {
            assert!(check_new_owner(&spec(fields.clone())).is_ok(), "{fields}");
        }
    }

    #[test]
    fn defaults_cannot_set_approvals_beside_an_owner() {
        for (workflow, is_valid) in [
            (json!({"warnings": "deny"}), true),
            (json!({"requireApproval": true}), false),
            (json!({"minApprovers": 1}), false),
            (json!({"requireApproval": false, "minApprovers": 0}), false),
        ] {
            let owned = spec(json!({"owner": "user:ada", "defaults": {"workflow": workflow}}));
            assert_eq!(cluster_defaults(&owned).is_ok(), is_valid, "{workflow}");
        }
    }

    #[test]
    fn eks_sessions_count_as_their_people() {
        let session =
            |role_and_name| format!("user:kubernetes/arn:aws:sts::1:assumed-role/AWSReservedSSO_{role_and_name}");
        for (second, warns) in [("Admin_1/ben", false), ("Dev_1/ann", true)] {
            let admins = [session("Admin_1/ann"), session(second)];
            let governance = cluster_governance(&spec(json!({"rootAdmins": admins, "identity": {"preset": "EKS"}})));
            assert_eq!(
                admins_warning(&governance.expect("governance")).is_some(),
                warns,
                "{second}"
            );
        }
    }

    #[test]
    fn invalid_delegation_path_error_names_its_index() {
        let given = |path: &str| {
            convert_delegations(&[Delegation {
                kubernetes_namespace: "payments".to_owned(),
                paths: vec!["/teams/payments".to_owned(), path.to_owned()],
            }])
        };
        let wrong = given("teams").expect_err("an invalid path").to_string();
        assert!(wrong.starts_with("spec.delegations[0].paths[1]: "), "{wrong}");
        let good = given("/shared").expect("both are paths");
        let path = NamespacePath::parse("/shared/flags").expect("a path");
        assert!(good.allows("payments", &path) && !good.allows("orders", &path));
    }
}
