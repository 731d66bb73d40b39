//! Validates a change of the identity settings, and rejects one that would lock the root admins out.

use std::collections::BTreeSet;

use crate::apply::caller::Caller;
use crate::apply::context::{Context, invalid_field};
use crate::cluster::ClusterGovernance;
use crate::identity::{Identity, Preset};
use crate::outcome::Rejection;
use crate::principal::PrincipalKind;
use crate::state::StateView;

/// Validates `given` and returns the identity settings that take effect if it is approved.
pub(crate) fn resolve_desired<V: StateView>(context: &Context<'_, V>, given: &Identity) -> Result<Identity, Rejection> {
    let cluster = context.cluster()?;
    let (needed, version) = (given.min_cluster_version(), cluster.version);
    if needed > version {
        return Err(Rejection::NewerClusterVersion { needed, version });
    }
    if given.owner.is_some() && given.owner != cluster.identity.owner {
        let detail = "only a new cluster can get an owner; leave the field out";
        return Err(invalid_field("identity.owner", detail));
    }
    let desired = given.resolve_against(&cluster.identity).in_place_of(&cluster.identity);
    desired
        .validate()
        .and_then(|()| desired.check_preset_adoption())
        .map_err(|error| invalid_field("identity", error.to_string()))?;
    Ok(desired)
}

/// Checks that an `admin` who counts as a person today still does under the `desired` settings, so that the admins who
/// request and approve them can also revert them.
pub(crate) fn check_remains_person(current: &Identity, desired: &Identity, admin: &Caller) -> Result<(), Rejection> {
    let (login, groups) = (&admin.login, &admin.actor.groups);
    if desired.preset.is_none() || current.check_person(login, groups).is_err() {
        return Ok(());
    }
    desired.check_person(login, groups).map_err(|reason| {
        let detail =
            format!("{login} would no longer count as a person, which could lock the root admins out: {reason}");
        invalid_field("identity", detail)
    })
}

/// Returns whether `desired` needs no approval, because it only adopts an identity preset that grants no new rights,
/// and the cluster has a single root admin, so nobody else could approve.
pub(crate) fn is_sole_admin_adoption(before: &ClusterGovernance, desired: &Identity) -> bool {
    let current = &before.identity;
    let only_preset = Identity {
        preset: desired.preset,
        ..current.clone()
    };
    let admins = &before.root_admins;
    // The EKS preset grants rights: an AWS session gets the roles of the user that it names. Allow it only if a root
    // admin is such a session, and so has no other choice.
    let is_session = |admin| desired.resolve_person(admin) != current.resolve_person(admin);
    let may_adopt = desired.preset != Some(Preset::Eks) || admins.iter().any(is_session);
    let only_tightens = current.preset.is_none() && may_adopt && *desired == only_preset;
    let people = admins.iter().filter(|admin| current.is_human(admin));
    let people: BTreeSet<_> = people.map(|admin| current.resolve_person(admin)).collect();
    only_tightens && people.len() == 1 && admins.iter().all(|admin| admin.kind != PrincipalKind::Group)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::principal::Principal;

    #[test]
    fn sole_admin_adopts_eks_only_as_identity_center_session() {
        let eks = Identity {
            preset: Some(Preset::Eks),
            ..Identity::default()
        };
        for (admin, expected) in [
            ("arn:aws:sts::1:assumed-role/AWSReservedSSO_Admin_1/ada", true),
            ("arn:aws:sts::1:assumed-role/Dev/ada", false),
            ("ada", false),
        ] {
            let before = ClusterGovernance {
                root_admins: [Principal::user(admin)].into(),
                identity: Identity::default().at_version(9),
                delegations: std::iter::empty().collect(),
            };
            assert_eq!(is_sole_admin_adoption(&before, &eks), expected, "{admin}");
        }
    }
}
