//! A scenario's actions on the Git branch, and the commands that follow from it.

use confman_core::digest::Digest;
use confman_core::effect::{Edit, Effect};
use confman_core::identity::Identity;
use confman_core::ids::Timestamp;
use confman_core::proposal::{Command, ReportPullRequestCheck, SetIdentity};
use confman_core::publish_request::{Evidence, PublishRequest, PullRequestCheck};
use confman_core::pull_request::{Directory, ManifestOptions, ReviewDecision, Team, Writers};
use confman_core::reviewers::count_approvals;
use confman_testing::builders::{caller, request_id};
use confman_testing::forge::{Branch, Files, account, forge_identity, writers};
use confman_testing::verdicts::verdict_on_views;
use confman_testing::world::{World, lineage};

use super::step::Step;

impl Step<'_> {
    /// Applies the target `KEY=VALUE,KEY=delete` to `files`. With `terms`, the step's options replace those of the files.
    pub(super) fn edit_files(&self, files: &Files) -> Files {
        let mut files = files.clone();
        for (name, value) in self.target.split(',').filter_map(|edit| edit.split_once('=')) {
            files.values.remove(name);
            files
                .values
                .extend(value.parse::<u8>().map(|value| (name.to_owned(), value)));
        }
        if self.has("terms") {
            files.options = ManifestOptions {
                request: self.options(),
                prune: self.has("prune"),
            };
        }
        files
    }

    /// Merges a pull request. `reviews=bob,carol:dismissed` lists its reviews, which are approvals unless qualified.
    pub(super) fn merge(&self, branch: &mut Branch, now: Timestamp) {
        let reviews = self.list("reviews").into_iter();
        let reviews = reviews.map(|review| review.split_once(':').unwrap_or((review, "")));
        let (reviewers, kinds): (Vec<_>, Vec<_>) = reviews.unzip();
        let pull = branch.merge(self.edit_files(&branch.files), self.who, &reviewers, now);
        for (review, kind) in pull.reviews.iter_mut().zip(kinds) {
            match kind {
                "" => {}
                "objects" => review.decision = ReviewDecision::ChangesRequested,
                "dismissed" => review.decision = ReviewDecision::Dismissed,
                "outdated" => review.change = Some(Digest::ZERO),
                "unreadable" => review.change = None,
                "late" => review.submitted_at = Timestamp::from_millis(now.as_millis() + 1),
                "then-retargeted" => pull.retargeted_at = Some(review.submitted_at),
                other => unreachable!("unknown kind of review: {other}"),
            }
        }
        pull.committers.extend(self.list("committers").into_iter().map(account));
        let pushers = self.list("pushers").into_iter().map(account);
        pull.pushers.get_or_insert_default().extend(pushers);
        pull.is_by_content = self.has("by-content");
        if let Some(opener) = self.option("opener") {
            pull.author = account(opener);
        }
        pull.pushers.take_if(|_| self.has("fork"));
        if self.has("in-future") {
            pull.merged_at = Timestamp::from_millis(now.as_millis() + 3_600_000);
        }
        if let Some(commit) = self.option("commit") {
            commit.clone_into(&mut pull.commit);
        }
    }

    /// The command for `verb`, or `None` if it has nothing to do with Git.
    pub(super) fn git_command(&self, world: &World, branch: &Branch, verb: &str) -> Option<Command> {
        Some(match verb {
            "connects" => Command::SetIdentity(SetIdentity {
                actor: caller(self.who),
                identity: Identity {
                    preset: world.cluster().identity.preset,
                    ..forge_identity()
                },
            }),
            "syncs" => {
                let mut command = branch
                    .files
                    .to_request(world, self.who, self.option_or("in", "/payments"));
                command.spec.on_behalf_of = self.list("for").into_iter().map(str::to_owned).collect();
                if self.has("secret") {
                    let plain = command.spec.value.take().expect("a value");
                    let digest = plain.digest();
                    command.spec.value = plain.with_envelope(vec![1], "k1", digest).ok();
                }
                if self.has("viewed") {
                    let changes: Vec<_> = command.spec.changes().collect();
                    let edit = Edit::Values(changes.iter().map(|it| (&it.key, it.value.as_ref())).collect());
                    let effect = Effect::compute(&world.state, &lineage(&world.state, &command.namespace), &edit);
                    command.verdict = Some(verdict_on_views(world, effect));
                }
                Command::OpenRequest(command)
            }
            "verifies" => {
                let mut branch = branch.clone();
                if self.has("reversed") {
                    branch.pull_requests.reverse();
                }
                let mut command = branch.to_verification(world, self.target);
                command.verdict = self.request_verdict(world);
                command.directory = self.option("members").map(|names| {
                    let members = names.split(',').map(|name| account(name).id).collect();
                    let id = self.number("team-id").unwrap_or(1);
                    Directory {
                        repository_id: self.number("repository-id").unwrap_or(7),
                        teams: [("acme/leads".to_owned(), Team { id, members })].into(),
                    }
                });
                match self.option("other") {
                    Some("source") => command.source = Digest::ZERO,
                    Some(_) => command.digest = Digest::ZERO,
                    None => {}
                }
                Command::VerifyPullRequests(command)
            }
            "reports" => Command::ReportPullRequestCheck(ReportPullRequestCheck {
                request_id: request_id(self.target),
                writers: self.option("writers").map(|names| Writers {
                    is_complete: !self.has("partly"),
                    ..writers(&names.split(',').collect::<Vec<_>>())
                }),
                check: match self.option("saying") {
                    Some("why") => PullRequestCheck::NotCovered(branch.explain(world, self.target)),
                    Some("evidence") => PullRequestCheck::Verified(Evidence {
                        source: Digest::ZERO,
                        pull_requests: Vec::new(),
                        teams_read_at: None,
                    }),
                    Some("too-much") => {
                        PullRequestCheck::NotCovered("x".repeat(PullRequestCheck::MAX_MESSAGE_BYTES + 1))
                    }
                    text => PullRequestCheck::ForgeUnavailable(text.unwrap_or("down").to_owned()),
                },
            }),
            _ => return None,
        })
    }
}

/// What a reviewer is told about `request`: its state, the approvals that count, what is missing, and why.
pub(super) fn describe_status(world: &World, request: &PublishRequest) -> String {
    let lineage = lineage(&world.state, &request.namespace);
    let approvals = count_approvals(request, &lineage, &world.cluster().identity);
    let (count, required) = (approvals.approvers.len(), approvals.required);
    let mut parts = vec![format!("{} with {count} of {required}", request.state)];
    let unmet = approvals.unmet_rules.iter();
    parts.extend(unmet.map(|unmet| format!("needs {}", unmet.required.rule)));
    parts.extend((approvals.missing_native > 0).then(|| format!("needs {} in Confman", approvals.missing_native)));
    match request.pull_request_check.as_deref() {
        Some(PullRequestCheck::Verified(evidence)) => {
            for pull in &evidence.pull_requests {
                let approvers = pull.record.approvals.iter().map(|it| format!(" {}", it.principal.name));
                parts.push(format!(
                    "#{}{}",
                    pull.record.number,
                    approvers.collect::<Vec<_>>().concat()
                ));
                parts.extend(pull.notes.iter().cloned());
            }
        }
        Some(PullRequestCheck::NotCovered(why) | PullRequestCheck::ForgeUnavailable(why)) => parts.push(why.clone()),
        Some(PullRequestCheck::Attributed(known)) => parts.push(known.message.clone()),
        None => {}
    }
    parts.join("; ")
}
