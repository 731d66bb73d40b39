//! Tells the identity settings which cluster version they apply at.
//!
//! The *strict* rules are those of [`Feature::OnlyPeopleApprove`]: a client certificate is a machine unless a rule names
//! it, a cluster without a preset has the `Generic` one, and the case pairs of single languages are one name.
//!
//! Only root admins can change the settings. So if those rules could leave too few of them, the raise keeps the
//! affected ones: the earlier rules judge them until the settings no longer demote them.

use std::collections::BTreeSet;

use super::{CERTIFICATE_REALM, Identity};
use crate::cluster_version::Feature;
use crate::principal::{Principal, PrincipalKind};

/// What the cluster record adds to its identity settings. The default has the newest rules.
///
/// This is no setting, so JSON, digests and comparisons ignore it. Settings from a proposal or a stored request
/// lack it, and must pass through [`Identity::in_place_of`] before they judge anyone.
#[derive(Clone, Debug)]
pub struct VersionRules {
    pub cluster_version: u16,
    /// The root admins, users or groups, to whom the strict rules do not apply yet.
    pub kept_admins: BTreeSet<Principal>,
}

impl Default for VersionRules {
    fn default() -> Self {
        Self {
            cluster_version: u16::MAX,
            kept_admins: BTreeSet::new(),
        }
    }
}

impl PartialEq for VersionRules {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for VersionRules {}

impl Identity {
    /// These settings under the rules of `cluster_version`, without kept admins.
    #[must_use]
    pub fn at_version(mut self, cluster_version: u16) -> Self {
        self.rules = VersionRules {
            cluster_version,
            kept_admins: BTreeSet::new(),
        };
        self
    }

    /// These settings as they apply once they replace `current`. An admin stays kept only if they still need that.
    pub(crate) fn in_place_of(&self, current: &Self) -> Self {
        let mut next = self.clone().at_version(current.rules.cluster_version);
        if !current.rules.kept_admins.is_empty() {
            next.rules.kept_admins = self.find_demoted(&current.rules.kept_admins);
        }
        next
    }

    pub(crate) fn has_strict_rules(&self) -> bool {
        Feature::OnlyPeopleApprove.is_in(self.rules.cluster_version)
    }

    /// Returns whether `login`, a member of `groups`, is among the kept admins.
    pub(super) fn is_kept(&self, login: &Principal, groups: &BTreeSet<Principal>) -> bool {
        let mut kept = self.rules.kept_admins.iter();
        kept.any(|admin| admin == login || groups.contains(admin) || *admin == *self.person_of(login))
    }

    /// The `subjects` that the strict rules may cost their say: people who become machines, groups that may have such
    /// members, and names that become one person.
    pub fn find_demoted(&self, subjects: &BTreeSet<Principal>) -> BTreeSet<Principal> {
        let version = Feature::OnlyPeopleApprove.version();
        let [before, after] = [version - 1, version].map(|version| self.clone().at_version(version));
        let becomes_machine = |login: &Principal, groups: &BTreeSet<Principal>| {
            before.check_person(login, groups).is_ok() && after.check_person(login, groups).is_err()
        };

        let mut demoted = BTreeSet::new();
        for subject in subjects {
            if subject.kind == PrincipalKind::Group {
                let member = Principal {
                    kind: PrincipalKind::User,
                    realm: subject.realm.clone(),
                    name: "anyone".into(),
                };
                let loses_members = self.preset.is_none()
                    || (subject.realm == CERTIFICATE_REALM && becomes_machine(&member, &[subject.clone()].into()));
                demoted.extend(loses_members.then(|| subject.clone()));
                continue;
            }

            let aliased = self.aliases.iter().filter(|(_, person)| *person == subject);
            let logins: Vec<&Principal> = aliased.map(|(login, _)| login).chain([subject]).collect();
            if logins.iter().any(|login| becomes_machine(login, &BTreeSet::new())) {
                demoted.insert(subject.clone());
            }

            // Every new case pair has a letter outside ASCII.
            if logins.iter().all(|login| login.name.is_ascii()) {
                continue;
            }
            for other in subjects {
                if after.may_be_same_person(subject, other) && !before.may_be_same_person(subject, other) {
                    demoted.extend([subject.clone(), other.clone()]);
                }
            }
        }
        demoted
    }
}
