//! A cluster that one person runs. Review is off while [`Identity::owner`] is set, which ends for good once two
//! people have become its root admins.

use std::collections::BTreeSet;

use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::obstacles::{MIN_ROOT_ADMINS, People};
use crate::principal::{Actor, Principal};
use crate::stored_text::{self, StoredText};

/// Returns whether `admins` could review each other's changes. An owner with a shared login does not count.
pub fn are_two_people<'a>(admins: impl IntoIterator<Item = &'a Principal>, identity: &Identity) -> bool {
    People::by_exact_name(&identity.without_owner()).count(admins) >= MIN_ROOT_ADMINS
}

/// The root `admins` who stay people at [`Feature::OnlyPeopleApprove`], although its rules would demote them: all such
/// admins, unless two others can certainly approve each other's changes. A group proves nothing, since it may be empty.
pub fn admins_to_keep(admins: &BTreeSet<Principal>, identity: &Identity) -> BTreeSet<Principal> {
    let strict = identity.clone().at_version(Feature::OnlyPeopleApprove.version());
    let demoted = identity.find_demoted(admins);
    let others: Vec<&Principal> = admins.difference(&demoted).filter(|it| strict.is_human(it)).collect();
    let are_enough = People::new(&strict).count(others.iter().copied()) >= MIN_ROOT_ADMINS;
    if are_enough && strict.check_comparable(&others).is_ok() {
        BTreeSet::new()
    } else {
        demoted
    }
}

/// Explains why root `admins` that seem to be two people may be one, who could never approve their own change.
pub fn find_namesakes(admins: &BTreeSet<Principal>, identity: &Identity) -> Option<String> {
    let identity = &identity.without_owner();
    if !are_two_people(admins, identity) || People::new(identity).count(admins) >= MIN_ROOT_ADMINS {
        return None;
    }
    let mut pairs = admins
        .iter()
        .filter_map(|one| Some((one, identity.find_namesake(one, admins)?)));
    let (one, other) = pairs.next()?;
    Some(format!(
        "{one} and {other} differ only in spelling, and so count as one person; add a second person, or remove one of them"
    ))
}

/// Explains why a cluster with an owner cannot have these root `admins`: they neither leave it to the owner, nor are
/// enough for review.
pub(crate) fn find_conflict(admins: &[&Principal], identity: &Identity) -> Option<StoredText> {
    let owner = identity.owner.as_ref()?;
    if are_two_people(admins.iter().copied(), identity) {
        return None;
    }
    let actor = identity.resolve_actor(&Actor::new(owner.clone()));
    if !actor.subjects().any(|subject| admins.contains(&subject)) {
        return Some(stored_text::owner_must_remain(owner, &actor.principal));
    }
    let others = admins.iter().copied().filter(|admin| !identity.is_owner(admin));
    (People::by_exact_name(identity).count(others) > 0).then(|| stored_text::owner_is_no_person(owner))
}

/// What is at stake when root admins take over without having approved the request that names them.
pub const UNPROVEN_ADMINS_RISK: &str = "Nothing has shown that they can approve: if a name is wrong, the repair takes \
                                        `confman-node recover-admins` and three days";

/// Explains why `owner` would lose the cluster when their credentials are renewed, and how to get a name that lasts.
pub fn find_unstable_owner(owner: &Principal) -> Option<String> {
    crate::identity::has_timestamped_session(&owner.name).then(|| {
        format!(
            "{owner} has a generated AWS session name, which changes when the credentials are renewed; set \
             role_session_name in the AWS profile, and use the name that `kubectl auth whoami` then prints"
        )
    })
}
