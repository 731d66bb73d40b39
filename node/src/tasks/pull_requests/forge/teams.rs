//! Reads the members of a forge's teams, and shares the readings between checks.
//!
//! Membership only ever adds to what an account may do, so an outdated "member" is dangerous, while an outdated "not a
//! member" only delays an approval. A check therefore needs a fresh reading of each team that has one of the accounts
//! it asks about. A reading that has none of them is reused for `MAX_AGE`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use confman_core::identity::Forge;
use confman_core::pull_request::{Team, TeamUse};

use super::api::Api;
use super::client::DENIED;
use super::dialect::Dialect;
use super::model::Account;
use crate::tasks::pull_requests::error::{CheckError, Result};

/// How long a new member may go unnoticed.
const MAX_AGE: Duration = Duration::from_secs(20);

struct Reading {
    started_at: Instant,
    /// `None` if the forge does not show the team.
    team: Option<Team>,
}

impl Reading {
    fn is_reusable(&self, asked_at: Instant, accounts: &BTreeSet<i64>) -> bool {
        let is_unrelated = self.team.as_ref().is_none_or(|team| team.members.is_disjoint(accounts));
        self.started_at > asked_at || (is_unrelated && asked_at < self.started_at + MAX_AGE)
    }
}

/// Locked while a check reads, so that the checks which wait for it share one reading.
#[derive(Default)]
pub(super) struct TeamReadings(tokio::sync::Mutex<BTreeMap<String, Reading>>);

impl TeamReadings {
    /// Returns the teams that matter to a request, with those of their members that are among `accounts`.
    pub(super) async fn read(
        &self,
        api: &Api<'_>,
        dialect: &dyn Dialect,
        forge: &Forge,
        accounts: &BTreeSet<i64>,
        used: &TeamUse,
    ) -> Result<BTreeMap<String, Team>> {
        let asked_at = Instant::now();
        let mut teams = BTreeMap::new();
        let mut readings = self.0.lock().await;
        readings.retain(|name, _| forge.teams.contains_key(name));
        for name in forge.teams.keys() {
            let is_known = readings
                .get(name)
                .is_some_and(|reading| reading.is_reusable(asked_at, accounts));
            if !is_known {
                let reading = read_team(api, dialect, name).await?;
                readings.insert(name.clone(), reading);
            }
            if let Some(team) = readings.get(name).and_then(|reading| reading.team.as_ref()) {
                let members = &team.members & accounts;
                // A team that vouches for nobody here is reported only to pin its ID.
                if !members.is_empty() || !used.pinned.contains(name) {
                    teams.insert(name.clone(), Team { id: team.id, members });
                }
            } else if used.reviewing.contains(name) {
                let access = api.conventions().team_access;
                return Err(CheckError::unavailable(format!(
                    "does not show team {name}; correct teams in identity.forges, or use credentials with {access}"
                )));
            }
        }
        drop(readings);
        Ok(teams)
    }
}

async fn read_team(api: &Api<'_>, dialect: &dyn Dialect, name: &str) -> Result<Reading> {
    let started_at = Instant::now();
    let (owner, slug) = name.split_once('/').unwrap_or_default();
    let team = match dialect.team(api, owner, slug).await {
        Ok((id, accounts)) => Some(Team {
            id,
            members: accounts
                .iter()
                .map(|account| Account::to_user(Some(account)).id)
                .collect(),
        }),
        Err(error) if error == CheckError::NotFound || error == CheckError::unavailable(DENIED) => {
            tracing::warn!(
                team = name,
                "the forge does not show a team; correct identity.forges or the credentials"
            );
            None
        }
        Err(error) => return Err(error),
    };
    Ok(Reading { started_at, team })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_reading_never_vouches_for_a_member() {
        let start = Instant::now();
        let second = |seconds| start + Duration::from_secs(seconds);
        let reading = Reading {
            started_at: second(1),
            team: Some(Team {
                id: 1,
                members: [7].into(),
            }),
        };
        for (asked_at, account, expected) in [(0, 7, true), (2, 7, false), (20, 8, true), (21, 8, false)] {
            let is_reusable = reading.is_reusable(second(asked_at), &[account].into());
            assert_eq!(is_reusable, expected, "{asked_at} {account}");
        }
    }
}
