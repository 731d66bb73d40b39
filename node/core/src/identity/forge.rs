//! Forges: the Git hosts whose pull request reviews may count as approvals.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::principal::{Principal, PrincipalKind};

/// A Git host that the nodes ask about pull requests. It authenticates reviewers, so it is trusted like an issuer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Forge {
    /// Also the realm of its accounts: an alias maps `user:NAME/NUMERIC_ID` to a person.
    pub name: String,
    #[serde(rename = "type")]
    pub kind: ForgeKind,
    /// The https URL of the web interface, without a trailing slash.
    pub url: String,
    /// PEM CA certificates. `None` uses the public roots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_pem: Option<String>,
    /// The members of each group, for roles and approver rules. A review on a forge carries no groups of its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<Principal, BTreeSet<Principal>>,
    /// The names of accounts that are never people, even with an alias.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub bots: BTreeSet<String>,
    /// Maps `ORG/TEAM` to a group. The team's members are people without an alias, and belong to that group.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub teams: BTreeMap<String, Principal>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    /// github.com, GitHub Enterprise Cloud and GitHub Enterprise Server.
    Github,
    /// Gitea and Forgejo.
    Gitea,
}

impl Forge {
    /// The login of the account with this numeric ID. Account names are not used, since they can change hands.
    pub(crate) fn login(&self, id: i64) -> Principal {
        Principal {
            kind: PrincipalKind::User,
            realm: self.name.as_str().into(),
            name: id.to_string().into(),
        }
    }

    /// Forges ignore case in the names of accounts.
    pub(crate) fn declares_bot(&self, name: &str) -> bool {
        self.bots.iter().any(|bot| bot.eq_ignore_ascii_case(name))
    }

    /// Whether any setting needs [`crate::cluster_version::Feature::Contribution`].
    pub(crate) fn classifies_accounts(&self) -> bool {
        !self.bots.is_empty() || !self.teams.is_empty()
    }

    pub(crate) fn groups_of(&self, person: &Principal) -> BTreeSet<Principal> {
        let groups = self.groups.iter().filter(|(_, members)| members.contains(person));
        groups.map(|(group, _)| group.clone()).collect()
    }

    pub(crate) fn pull_request_url(&self, repository: &str, number: u32) -> String {
        let segment = match self.kind {
            ForgeKind::Github => "pull",
            ForgeKind::Gitea => "pulls",
        };
        format!("{}/{repository}/{segment}/{number}", self.url)
    }
}
