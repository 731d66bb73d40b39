//! Converts a `ConfmanCluster` spec to the state machine's cluster-wide governance. The content that a cluster's
//! governance stamp covers is built only here.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_api::internal::{ClusterGovernance, Delegations};
use confman_api::namespace::{HistoryRetention, OmittedFields, Workflow};
use confman_api::principal::PrincipalKind;
use confman_crds::{ConfmanClusterSpec, Delegation};

use super::identity::convert_identity;
use super::namespace::{convert_retention, convert_workflow};
use super::{FieldError, parse_subjects};

pub fn cluster_governance(spec: &ConfmanClusterSpec) -> Result<ClusterGovernance, FieldError> {
    let root_admins = parse_subjects("spec.rootAdmins", &spec.root_admins)?;
    Ok(ClusterGovernance {
        root_admins: root_admins.into_iter().collect(),
        identity: convert_identity("spec.identity", spec.identity.as_ref())?,
        delegations: convert_delegations(&spec.delegations)?,
    })
}

/// Returns a warning if fewer than two root admins can count as people. A group is assumed to have enough members.
pub fn admins_warning(governance: &ClusterGovernance) -> Option<String> {
    let (root_admins, identity) = (&governance.root_admins, &governance.identity);
    let people = root_admins.iter().filter(|admin| identity.may_be_human(admin));
    let people: BTreeSet<_> = people.map(|admin| identity.resolve_person(admin)).collect();
    if people.len() >= 2 || root_admins.iter().any(|admin| admin.kind == PrincipalKind::Group) {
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
    use super::*;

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
