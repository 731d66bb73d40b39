//! Runs a random history on a `World`, whose log then has every attempted command.

use confman_core::access::Role;
use confman_core::digest::Digest;
use confman_core::idempotency::Idempotency;
use confman_core::namespace::{Governance, Workflow};
use confman_core::outcome::Outcome;
use confman_core::principal::Actor;
use confman_core::proposal::{Command, DeclareNamespace, DeleteDraft, Precondition, ReleaseNamespace, SubmitRequest};
use confman_core::publish_request::{Decision, RequestState};
use confman_core::stamp::{Signed, Statement};
use confman_core::state::StateView as _;

use crate::acts::{History, HistoryAction, KEYS, NAMESPACES, PEOPLE, SUBJECTS, StampValidity};
use crate::builders::{
    KEY, caller, claim, cluster_id, governance, http_review_command, nonce, path, put_namespace_command,
    register_key_command, request_id, seconds, settings, sign, signing_key, stamp_key, stamped_review_command, subject,
};
use crate::calls::{http_command, prefer_live_key, put_or_delete_spec, second_change};
use crate::versions::Versions;
use crate::world::{World, changes_governed_state};

struct HistoryRunner {
    world: World,
    seconds: i64,
    /// Id of the key that genuine stamps are signed with.
    key: String,
    submitted: Vec<SubmitRequest>,
    request_ids: Vec<String>,
}

/// Plays `history` on a new cluster at the newest cluster version.
pub fn play(history: &History) -> World {
    play_at(history, Versions::NEWEST)
}

pub fn play_at(history: &History, versions: Versions) -> World {
    play_with(history, versions, |_, _| {})
}

/// Like `play_at`, but calls `before` ahead of each action, with its number.
pub fn play_with(history: &History, versions: Versions, mut before: impl FnMut(&mut World, usize)) -> World {
    let mut runner = HistoryRunner {
        world: World::created_at(versions.created, history.floor),
        seconds: 0,
        key: KEY.to_owned(),
        submitted: Vec::new(),
        request_ids: Vec::new(),
    };
    runner.create_namespaces(history.below);
    if versions.current > versions.created {
        runner.world.raise_version(versions.current);
    }
    for (number, action) in history.actions.iter().enumerate() {
        runner.seconds += 1;
        runner.world.now = seconds(runner.seconds);
        before(&mut runner.world, number);
        runner.perform(action);
    }
    runner.world
}

impl HistoryRunner {
    fn create_namespaces(&mut self, below: Option<Workflow>) {
        let roles: &[(Role, &[&str])] = &[
            (
                Role::Editor,
                &["ada", "eve", "group:developers", "serviceaccount:ci/bot"],
            ),
            (
                Role::Publisher,
                &["bob", "carol", "dan", "group:reviewers", "user:kubernetes-admin"],
            ),
            (Role::Admin, &["ann"]),
        ];
        let alone = Governance {
            inherit: false,
            ..governance(&[
                (Role::Editor, &["eve", "serviceaccount:ci/bot"]),
                (Role::Publisher, &["bob", "carol", "serviceaccount:ci/bot"]),
            ])
        };
        let below = Governance {
            workflow: below,
            ..governance(&[(Role::Editor, &["zoe"])])
        };
        for ((at, object), governance) in NAMESPACES.into_iter().zip([governance(roles), below, alone]) {
            // A workflow below the floor is rejected, and the namespace is then missing.
            let _: Result<_, _> = self.world.declare("root", at, object, governance);
        }
        let web = put_namespace_command("root", "/web", settings(governance(roles)));
        self.world.apply(web).expect("a namespace over HTTP");
    }

    /// ID of the request that is `which` positions before the latest.
    fn id(&self, which: usize) -> String {
        let at = self.request_ids.len().checked_sub(which + 1);
        at.map_or_else(|| "r0".to_owned(), |at| self.request_ids[at].clone())
    }

    /// Like `id`, but prefers requests that await a manual publish.
    fn id_of_approved(&self, which: usize) -> String {
        let waits = |id: &&String| {
            let request = self.world.request(id);
            request.is_some_and(|request| request.state == RequestState::Approved)
        };
        let waiting: Vec<&String> = self.request_ids.iter().rev().filter(waits).collect();
        let at = waiting.len().checked_sub(1).map(|last| which.min(last));
        at.map_or_else(|| self.id(which), |at| waiting[at].clone())
    }

    fn new_id(&self) -> String {
        format!("r{}", self.world.log.len())
    }

    fn stamp<S: Statement>(&self, statement: S, stamp: StampValidity) -> Signed<S> {
        match stamp {
            StampValidity::Genuine | StampValidity::OtherCluster => sign(statement, &self.key),
            StampValidity::Forged => Signed::sign(statement, &self.key, &signing_key("mallory")),
            StampValidity::Unknown => sign(statement, "nobodys"),
        }
    }

    fn perform(&mut self, action: &HistoryAction) {
        let command = match action {
            HistoryAction::Draft { .. }
            | HistoryAction::Open { .. }
            | HistoryAction::RollBack { .. }
            | HistoryAction::AddAlias { .. }
            | HistoryAction::Write { .. }
            | HistoryAction::Delete { .. }
            | HistoryAction::Describe { .. } => http_command(&self.world, action),
            HistoryAction::Submit { .. } => self.submit(action),
            HistoryAction::Replay { which } => self.replay(*which),
            HistoryAction::Review { .. } => Some(self.review(action)),
            HistoryAction::Discard { who, which } => {
                self.discard(*who, *which);
                None
            }
            HistoryAction::ObjectDeleted { which } => {
                let _: Result<_, _> = self.world.object_deleted(&self.id(*which));
                None
            }
            HistoryAction::RevokeRoles {
                who,
                namespace,
                subject: gone,
            } => self.redeclare(*who, *namespace, |governance| {
                for subjects in governance.roles.values_mut() {
                    subjects.remove(&subject(SUBJECTS[*gone]));
                }
            }),
            HistoryAction::GrantPublisher {
                who,
                namespace,
                subject: new,
            } => self.redeclare(*who, *namespace, |governance| {
                let publishers = governance.roles.entry(Role::Publisher).or_default();
                publishers.insert(subject(SUBJECTS[*new]));
            }),
            HistoryAction::SetWorkflow {
                who,
                namespace,
                workflow,
                approved: _,
            } => self.redeclare(*who, *namespace, |governance| governance.workflow = *workflow),
            HistoryAction::Release { namespace } => Some(Command::ReleaseNamespace(ReleaseNamespace {
                path: path(NAMESPACES[*namespace].0),
                claim: claim(NAMESPACES[*namespace].1),
                grace: None,
            })),
            HistoryAction::RotateStampKey => Some(self.rotate()),
            HistoryAction::Wait { seconds } => {
                // A new leader's clock may be behind.
                self.seconds = (self.seconds + seconds).max(0);
                self.world.term += 1;
                None
            }
        };
        if let Some(command) = command {
            self.propose(action, command);
        }
    }

    fn propose(&mut self, action: &HistoryAction, command: Command) {
        // HTTP commands get an idempotency key, so that repeating one has no effect.
        let is_http = command.clone().caller_mut().is_some();
        let name = Digest::of(self.new_id().as_bytes());
        let idempotency = is_http.then_some(Idempotency {
            key: name,
            fingerprint: name,
        });
        let applied = self.world.propose_validated(command.clone(), idempotency);
        let gets_approval = matches!(
            action,
            HistoryAction::AddAlias { .. }
                | HistoryAction::Describe { .. }
                | HistoryAction::SetWorkflow { approved: true, .. }
        );
        if let (true, Ok(Outcome::GovernancePending { request_id, .. })) = (gets_approval, &applied.result) {
            self.approve_as_second_admin(request_id.as_str());
        }
        let (Ok(Outcome::Request(request)), true) = (&applied.result, changes_governed_state(&applied)) else {
            return;
        };
        let id = request.id.to_string();
        if !self.request_ids.contains(&id) {
            self.request_ids.push(id);
        }
        if let Command::SubmitRequest(submission) = command {
            self.submitted.push(submission);
        }
    }

    fn approve_as_second_admin(&mut self, id: &str) {
        let statement = self.world.review_statement("ruth", id, Decision::Approve);
        self.world
            .propose_validated(http_review_command(id, caller("ruth"), &statement), None);
    }

    fn submit(&self, action: &HistoryAction) -> Option<Command> {
        let HistoryAction::Submit {
            who,
            at,
            value,
            expecting,
            on_behalf_of,
            stamp,
        } = action
        else {
            return None;
        };
        let at = value.map_or_else(|| prefer_live_key(&self.world, *at), |_| *at);
        let mut wanted = put_or_delete_spec(NAMESPACES[at.0].1, KEYS[at.1], *value);
        wanted.expected_version = *expecting;
        wanted.more.extend(second_change(*who, at.1, *value));
        let name_of = |who: &usize| PEOPLE[*who].split('+').next().map(str::to_owned);
        wanted.on_behalf_of = on_behalf_of.iter().filter_map(name_of).collect();
        let id = self.new_id();
        let mut statement = self.world.requester_statement(PEOPLE[*who], &id, &wanted);
        // Few names, so that the same object comes again.
        statement.name = value.map_or_else(|| "object-gone".to_owned(), |value| format!("object-{value}"));
        statement.nonce = nonce(&id);
        if matches!(stamp, StampValidity::OtherCluster) {
            statement.cluster_id = cluster_id("c2");
        }
        let command = SubmitRequest {
            request_id: request_id(&id),
            spec: wanted,
            requester: self.stamp(statement, *stamp),
            verdict: None,
        };
        Some(Command::SubmitRequest(command))
    }

    fn discard(&mut self, who: usize, which: usize) {
        let id = self.id(which);
        let request = self.world.request(&id);
        let Some((key, namespace)) = request.and_then(|it| Some((it.key()?.clone(), it.namespace))) else {
            return;
        };
        let draft = self.world.state.draft(&namespace, &key);
        let discarded = self.world.apply(Command::DeleteDraft(DeleteDraft {
            actor: caller(PEOPLE[who]),
            namespace,
            key,
            expected: Precondition::Any,
        }));
        if let (Some(draft), Ok(_)) = (draft.expect("memory is always readable"), discarded) {
            let statement = self.world.review_statement("nobody", &id, Decision::Approve);
            self.world
                .propose(http_review_command(&id, Actor::new(draft.author), &statement));
        }
    }

    fn replay(&self, which: usize) -> Option<Command> {
        let at = self.submitted.len().checked_sub(which + 1)?;
        Some(Command::SubmitRequest(SubmitRequest {
            request_id: request_id(&self.new_id()),
            ..self.submitted[at].clone()
        }))
    }

    fn review(&self, action: &HistoryAction) -> Command {
        let HistoryAction::Review {
            who,
            which,
            decision,
            stamp,
            digest_of,
            http,
        } = action
        else {
            unreachable!("not a review: {action:?}");
        };
        let id = match decision {
            Decision::Publish => self.id_of_approved(*which),
            Decision::Approve | Decision::Reject | Decision::Withdraw | Decision::Undo => self.id(*which),
        };
        let mut statement = self.world.review_statement(PEOPLE[*who], &id, *decision);
        if let Some(other) = digest_of {
            let other = self.world.request(&self.id(*other));
            statement.digest = other.map_or(Digest::ZERO, |other| other.digest);
        }
        if *http {
            return http_review_command(&id, caller(PEOPLE[*who]), &statement);
        }
        if matches!(stamp, StampValidity::OtherCluster) {
            statement.cluster_id = cluster_id("c2");
        }
        stamped_review_command(&id, self.stamp(statement, *stamp))
    }

    /// Redeclares the current governance with one change, as `who`. An index past the last namespace means `/`.
    fn redeclare(&self, who: usize, namespace: usize, change: impl FnOnce(&mut Governance)) -> Option<Command> {
        let (at, object) = NAMESPACES.get(namespace).copied().unwrap_or(("/", "root"));
        let mut governance = self.world.namespace(at)?.settings.governance.clone();
        change(&mut governance);
        let statement = self.world.governance_statement(PEOPLE[who], at, object, &governance);
        Some(Command::DeclareNamespace(DeclareNamespace {
            claim: claim(object),
            path: path(at),
            governance: sign(statement, &self.key),
            settings: settings(governance),
        }))
    }

    fn rotate(&mut self) -> Command {
        let next = format!("k{}", self.world.log.len());
        let command = register_key_command(stamp_key(&next, seconds(self.seconds + 3600)), &self.key);
        self.key = next;
        command
    }
}
