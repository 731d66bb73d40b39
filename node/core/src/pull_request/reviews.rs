//! Decides which reviews of a merged pull request count as approvals, and who wrote it.
//!
//! An approval counts if it is the account's latest review, was given before the merge and for the change that was
//! merged, and comes from a person who may review the request and did not contribute to it. An account is a person
//! through an alias or a mapped team. For a team member without an alias, the person is the login itself.
//!
//! `is_by_content` is set from cluster version 4 on. The writers are then only those who wrote the change to the
//! manifest. Before, they were whoever opened the pull request or pushed to it.
//!
//! A login is an account on the forge, `user:FORGE/NUMERIC_ID`, and an alias maps it to a person. Authors are those who
//! pushed, and before cluster version 4 also the opener. Contributors are the authors and the accounts that the commits
//! name; their approvals do not count. A namesake is a name that differs from another only in spelling.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::directory::Directory;
use super::facts::{ForgeReview, ForgeUser, MergedPullRequest, ReviewDecision, Writers};
use crate::identity::{Forge, Identity, NonPersonReason};
use crate::ids::ConfigKey;
use crate::namespace::ConfigNamespace;
use crate::principal::{Actor, Principal};
use crate::publish_request::{CoveringPullRequest, ForgeApproval, PublishRequest, PullRequestRecord, Step};
use crate::review_rules::PullRequestSource;
use crate::reviewers::{can_review, find_person_without_account};
use crate::stored_text::{self, StoredText};
use crate::text::{is_invisible, truncate};

const MAX_NOTES: usize = 16;
/// The most accounts that a pull request may have in each capacity, which bounds the audit event.
const MAX_ACCOUNTS: usize = 100;

/// The settings under which the pull requests behind `request` are evaluated.
pub(crate) struct ReviewContext<'a> {
    pub(crate) request: &'a PublishRequest,
    pub(crate) lineage: &'a [Arc<ConfigNamespace>],
    pub(crate) identity: &'a Identity,
    pub(crate) source: &'a PullRequestSource,
    pub(crate) forge: &'a Forge,
    pub(crate) directory: Option<&'a Directory>,
    /// Whether the cluster version takes names that differ only in spelling for one person.
    pub(crate) refuses_namesakes: bool,
}

impl ReviewContext<'_> {
    /// Builds the evidence of `pull`, which accounts for `keys`. The error says why it proves nothing.
    pub(crate) fn evaluate(
        &self,
        pull: &MergedPullRequest,
        keys: BTreeSet<ConfigKey>,
    ) -> Result<CoveringPullRequest, String> {
        let number = pull.number;
        // Without knowing who wrote the change, nothing shows that an approver is somebody else.
        let pushers = pull
            .pushers
            .as_ref()
            .filter(|it| !(pull.is_by_content && it.is_empty()));
        let pushers = pushers.ok_or_else(|| {
            format!(
                "the forge does not say who pushed to pull request {number}; that needs a branch of the repository, \
                 not a fork, with its whole activity visible"
            )
        })?;

        let is_commit = |id: &String| matches!(id.len(), 40 | 64) && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        if !is_commit(&pull.commit) || !is_commit(&pull.merge_commit) {
            return Err(format!("pull request {number} has an invalid commit ID"));
        }
        // The reviews are oldest first, so each account's last one stays in the map.
        let latest: BTreeMap<i64, &ForgeReview> = pull.reviews.iter().map(|review| (review.user.id, review)).collect();
        if pushers.len().max(pull.committers.len()).max(latest.len()) > MAX_ACCOUNTS {
            return Err(format!(
                "more than {MAX_ACCOUNTS} accounts took part in pull request {number}"
            ));
        }

        let opener = (!pull.is_by_content).then_some(&pull.author);
        let authors = || opener.into_iter().chain(pushers);
        let contributors = self.names_of(authors().chain(&pull.committers));
        let unknown_author = authors().find_map(|user| {
            let reason = self.map_person(user, pull.is_by_content).err()?;
            Some(stored_text::author_unknown(&display_name(user), &reason))
        });
        let has_human_author = unknown_author.is_none();

        let (mut approvals, mut notes) = (Vec::<ForgeApproval>::new(), Vec::from_iter(unknown_author));
        for review in latest.into_values() {
            match self.to_approval(pull, review, &contributors) {
                Ok(approval) if approvals.iter().any(|other| other.principal == approval.principal) => {}
                Ok(approval) => approvals.push(approval),
                Err(reason) => notes.push(stored_text::review_not_counted(&display_name(&review.user), &reason)),
            }
        }

        // If the approvals do not suffice, the notes say what could help.
        // A human author takes the place of the extra approval that a machine's request needs. `principal == login`
        // marks a team member without an alias, whose approval cannot be added to those given in Confman.
        let is_short = approvals.len() + usize::from(has_human_author) < usize::from(self.request.required_approvals);
        let unaliased = approvals.iter().filter(|it| is_short && it.principal == it.login);
        notes.extend(unaliased.map(|it| stored_text::approver_lacks_alias(&it.login)));
        // Leave room for the advice that may follow.
        notes.truncate(MAX_NOTES - usize::from(pull.is_by_content));
        if pull.is_by_content && approvals.is_empty() && (!has_human_author || pushers.len() > 1) {
            notes.extend(describe_way_out(self.identity, &self.forge.name, &contributors));
        }

        // `writers` stays empty before cluster version 4, which is how later counts tell the two kinds of evidence
        // apart.
        let writers = pushers.iter().filter(|_| pull.is_by_content);
        let writers: BTreeSet<_> = writers.map(|user| self.forge.login(user.id)).collect();
        let logins = writers.iter().chain(approvals.iter().map(|it| &it.login));
        let mut members: BTreeMap<_, _> = logins.map(|it| (it.clone(), self.team_groups(it))).collect();
        members.retain(|_, groups| !groups.is_empty());

        let record = PullRequestRecord {
            forge: self.forge.name.clone(),
            repository: self.source.repository.clone(),
            repository_id: self.directory.map_or(self.source.repository_id, |it| it.repository_id),
            number,
            url: self.forge.pull_request_url(&self.source.repository, number),
            commit: pull.commit.clone(),
            merge_commit: pull.merge_commit.clone(),
            merged_at: pull.merged_at,
            contributors,
            has_human_author,
            approvals,
        };
        Ok(CoveringPullRequest {
            record,
            keys,
            notes: notes.into_iter().map(String::from).collect(),
            writers,
            members,
        })
    }

    /// Returns the contributors among `found`, and the logins of its pushers if they are all of the writers, and people.
    pub(crate) fn evaluate_writers(&self, found: &Writers) -> (BTreeSet<Principal>, BTreeSet<Principal>) {
        let accounts = || found.pushers.iter().chain(&found.named);
        let is_established = found.is_complete
            && accounts().count() <= MAX_ACCOUNTS
            && found.pushers.iter().all(|user| self.map_person(user, true).is_ok());
        let logins = found
            .pushers
            .iter()
            .filter(|_| is_established)
            .map(|user| self.forge.login(user.id));
        (self.names_of(accounts().take(MAX_ACCOUNTS)), logins.collect())
    }

    /// The logins of `users`, and the people that those map to. Someone who has approved in Confman under another spelling
    /// is included, so that their approval stops counting.
    fn names_of<'u>(&self, users: impl Iterator<Item = &'u ForgeUser>) -> BTreeSet<Principal> {
        let logins = users.map(|user| self.forge.login(user.id));
        let mut names: BTreeSet<_> = logins
            .flat_map(|login| [self.identity.resolve_person(&login), login])
            .collect();

        let approvers = self.request.approvals().map(|step| &step.actor);
        let is_writer =
            |name: &&Principal| self.refuses_namesakes && self.identity.find_namesake(name, &names).is_some();
        let respelt: Vec<_> = approvers.filter(is_writer).cloned().collect();
        names.extend(respelt);
        names
    }

    /// Whether `login` may be someone who wrote or approved the change under another spelling. Of two accounts that approve
    /// `pull`, the one whose ID sorts first counts.
    fn has_namesake(&self, pull: &MergedPullRequest, login: &Principal, writers: &BTreeSet<Principal>) -> bool {
        let approvals = pull.reviews.iter().filter(|it| it.decision == ReviewDecision::Approved);
        let accounts: Vec<_> = approvals.map(|it| self.forge.login(it.user.id)).collect();
        let earlier = accounts.iter().filter(|other| *other < login);
        let in_confman = self.request.approvals().flat_map(Step::actor_and_login);
        let others = writers.iter().chain(&self.request.contributors).chain(in_confman);
        self.identity.find_namesake(login, others.chain(earlier)).is_some()
    }

    /// Converts an account's latest review. The error completes a sentence that starts with the account's name.
    fn to_approval(
        &self,
        pull: &MergedPullRequest,
        review: &ForgeReview,
        contributors: &BTreeSet<Principal>,
    ) -> Result<ForgeApproval, StoredText> {
        match review.decision {
            ReviewDecision::Approved => {}
            ReviewDecision::ChangesRequested => Err(stored_text::requested_changes())?,
            ReviewDecision::Dismissed => Err(stored_text::review_dismissed())?,
        }
        if review.submitted_at > pull.merged_at {
            Err(stored_text::approved_after_merge())?;
        }
        if Some(review.submitted_at) <= pull.retargeted_at {
            Err(stored_text::approved_before_retargeting())?;
        }
        if review.change.ok_or_else(stored_text::approved_unknown_content)? != pull.change.digest() {
            Err(stored_text::approved_other_content())?;
        }

        // Nobody may approve a change that they contributed to, on the forge or in Confman.
        let login = self.forge.login(review.user.id);
        if contributors.contains(&self.identity.resolve_person(&login)) {
            Err(stored_text::wrote_pull_request())?;
        }
        let actor = self.map_person(&review.user, pull.is_by_content)?;
        let person = &actor.principal;
        let mut others = self.request.contributors.iter();
        if others.any(|other| self.identity.resolve_person(other) == *person) {
            Err(stored_text::is_contributor(person))?;
        }

        if self.refuses_namesakes && self.has_namesake(pull, &login, contributors) {
            Err(stored_text::has_namesake(person))?;
        }
        // An account without an alias could belong to any contributor whose own account on the forge is not known.
        if *person == login
            && let Some(other) = find_person_without_account(self.request, self.identity, &self.forge.name)
        {
            Err(stored_text::may_be_contributor(other))?;
        }

        // One person may have several accounts, and their objection from any of them stands.
        let is_later_objection = |other: &ForgeReview| {
            other.decision == ReviewDecision::ChangesRequested
                && other.submitted_at > review.submitted_at
                && self.identity.resolve_person(&self.forge.login(other.user.id)) == *person
        };
        if pull.reviews.iter().any(is_later_objection) {
            Err(stored_text::requested_changes_later())?;
        }

        if !can_review(self.request, self.lineage, &actor) {
            Err(stored_text::is_no_publisher(person, &self.request.namespace))?;
        }

        Ok(ForgeApproval {
            principal: actor.principal,
            login,
            groups: actor.groups,
        })
    }

    fn team_groups(&self, login: &Principal) -> BTreeSet<Principal> {
        self.directory.map_or_default(|it| it.groups_of(self.forge, login))
    }

    /// Maps an account to a person by alias or team. The error completes a sentence that starts with its name.
    ///
    /// `may_declare_bots` only selects the wording of the error for an account without an alias.
    fn map_person(&self, user: &ForgeUser, may_declare_bots: bool) -> Result<Actor, StoredText> {
        if user.is_bot || self.forge.declares_bot(&user.name) {
            Err(stored_text::is_bot())?;
        }
        let login = self.forge.login(user.id);
        let (person, mut groups) = (self.identity.aliases.get(&login), self.team_groups(&login));
        if person.is_none() && !groups.is_empty() {
            // A team vouches for a bare ID, which the patterns would find ambiguous.
            if let Err(NonPersonReason::Excluded(_)) = self.identity.check_person(&login, &groups) {
                Err(stored_text::is_excluded())?;
            }
            return Ok(Actor {
                groups,
                ..Actor::new(login)
            });
        }
        let person = person.ok_or_else(|| {
            if !self.forge.teams.is_empty() {
                stored_text::is_in_no_team()
            } else if may_declare_bots {
                stored_text::lacks_alias_or_is_bot(&login)
            } else {
                stored_text::lacks_alias(&login)
            }
        })?;
        groups.extend(self.forge.groups_of(person));
        let checked = self.identity.check_person(&login, &groups);
        checked.map_err(|_| stored_text::is_no_person(person))?;
        Ok(Actor {
            groups,
            ..Actor::new(person.clone())
        })
    }
}

/// Tells a team how to get the change approved when its own people wrote it. `None` if no known person is among the
/// `contributors`.
pub(crate) fn describe_way_out(
    identity: &Identity,
    forge: &str,
    contributors: &BTreeSet<Principal>,
) -> Option<StoredText> {
    let people = contributors
        .iter()
        .filter(|name| name.realm != forge && identity.may_be_human(name));
    let people: Vec<_> = people.collect();
    (!people.is_empty()).then(|| stored_text::way_out_for_writers(&people))
}

fn display_name(user: &ForgeUser) -> String {
    truncate(
        &user
            .name
            .replace(|letter: char| letter.is_control() || is_invisible(letter), ""),
        64,
    )
}
