//! What the leader reports about a forge's teams and the repository's ID, and the pins that those must match.
//!
//! A repository or team can be renamed or deleted, and someone else can then take its name. So a namespace pins the
//! numeric ID that it first sees for each name, in its `UsedPullRequests`. A later `Directory` with another ID for that
//! name is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::identity::Forge;
use crate::namespace::{ConfigNamespace, UsedPullRequests};
use crate::principal::{Actor, Principal};
use crate::publish_request::PublishRequest;
use crate::reviewers::can_review;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Directory {
    pub repository_id: u64,
    /// The teams that the forge's settings map, by their names there. One that is left out has no members.
    pub teams: BTreeMap<String, Team>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Team {
    pub id: u64,
    /// The IDs of its members. Accounts that have nothing to do with the request may be left out.
    pub members: BTreeSet<i64>,
}

/// What a request's namespace has to do with the teams of its forge, by their names.
#[derive(Debug, Default)]
pub struct TeamUse {
    /// The teams whose group may review the request.
    pub reviewing: BTreeSet<String>,
    /// The teams whose ID the namespace has pinned.
    pub pinned: BTreeSet<String>,
}

impl TeamUse {
    #[must_use]
    pub fn of(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], forge: &Forge) -> Self {
        let mut used = Self::default();
        for (name, group) in &forge.teams {
            // No account has this ID, so only the group can give it a role.
            let member = Actor {
                groups: BTreeSet::from([group.clone()]),
                ..Actor::new(forge.login(0))
            };
            if can_review(request, lineage, &member) {
                used.reviewing.insert(name.clone());
            }
        }
        if let Some(namespace) = lineage.first() {
            used.pinned.extend(namespace.used_pull_requests().team_ids.into_keys());
        }
        used
    }
}

impl Directory {
    /// The groups that `login` belongs to through teams.
    pub(crate) fn groups_of(&self, forge: &Forge, login: &Principal) -> BTreeSet<Principal> {
        let has_member = |team: &Team| login.name.parse::<i64>().is_ok_and(|id| team.members.contains(&id));
        let teams = forge
            .teams
            .iter()
            .filter(|(name, _)| self.teams.get(*name).is_some_and(has_member));
        teams.map(|(_, group)| group.clone()).collect()
    }

    /// Returns the `UsedPullRequests` of `namespace` with the IDs that are new to it, or says which ID has changed.
    pub(crate) fn pin(&self, namespace: &ConfigNamespace, forge: &Forge) -> Result<UsedPullRequests, String> {
        let mut used = namespace.used_pull_requests();
        if namespace
            .pinned_repository_id()
            .is_some_and(|id| id != self.repository_id)
        {
            return Err("the repository has another ID than the pinned one; correct workflow.pullRequests".to_owned());
        }
        used.repository_id = Some(self.repository_id);
        used.team_ids.retain(|name, _| forge.teams.contains_key(name));
        for (name, team) in &self.teams {
            let pinned = *used.team_ids.entry(name.clone()).or_insert(team.id);
            if pinned != team.id {
                return Err(format!(
                    "team {name} has ID {}, but had {pinned} when this namespace first used it; if it is the team that you \
                     mean, rename it and map the new name in identity.forges, or turn workflow.pullRequests off and on",
                    team.id
                ));
            }
        }
        Ok(used)
    }
}
