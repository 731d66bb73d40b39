//! Histories of one namespace that takes approvals from pull requests: the actions, a proptest strategy for them, and
//! the world that performs them.

use confman_core::access::Role;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_core::identity::Identity;
use confman_core::ids::{Period, Timestamp};
use confman_core::namespace::Governance;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, ReportPullRequestCheck, SetIdentity};
use confman_core::publish_request::{Decision, PullRequestCheck};
use confman_core::review_rules::{ApproverRule, PullRequestSource};
use proptest::prelude::*;
use proptest::sample::select;

use crate::builders::{
    caller, governance, http_review_command, put_namespace_command, request_id, settings, subject, workflow,
};
use crate::forge::{Branch, Files, forge_identity, source, writers};
use crate::world::World;

const NAMESPACE: &str = "/payments";
const KEYS: [&str; 2] = ["rate", "db.host"];
pub const MACHINE: &str = "key:flux";

/// What to add to the value of each key, modulo 3.
pub type Edit = [u8; 2];

pub fn edited(values: [u8; 2], edit: Edit) -> [u8; 2] {
    [0, 1].map(|key| (values[key] + edit[key]) % 3)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Policy {
    pub min_approvers: u8,
    pub min_native_approvals: u8,
}

/// The publishers are ada, bob, carol and dan, and eve is an editor. A number is a request, counted back from the latest.
#[derive(Clone, Copy, Debug)]
pub enum GitAction {
    /// Merges a pull request with this author and these approvers.
    Merge(&'static str, &'static [&'static str], Edit),
    Push(Edit),
    /// Requests the files at the tip of the branch.
    Sync(&'static str),
    /// ada requests a change of the live values, whatever the branch has.
    Ask(Edit),
    /// The leader verifies the request, or else reports why it could not.
    Verify(usize),
    Approve(&'static str, usize),
    Reject(usize),
    Undo(usize),
    /// Requires carol's approval for the second key.
    AddRule,
    /// Revokes or restores bob's role.
    ToggleRole,
    /// Turns `workflow.pullRequests` off or on.
    ToggleSource,
}

#[derive(Clone)]
pub struct GitWorld {
    pub world: World,
    policy: Policy,
    branch: Branch,
    request_ids: Vec<String>,
    /// Whether contribution is by content. Ada then makes the direct pushes.
    is_by_content: bool,
    last_writer: Option<&'static str>,
}

impl GitWorld {
    /// Both keys start as 0, on the branch and in version 1.
    pub fn new(policy: Policy) -> Self {
        Self::created_at(NEWEST_VERSION, policy)
    }

    pub fn created_at(version: u16, policy: Policy) -> Self {
        let mut git = Self {
            world: World::created_at(version, workflow(1)),
            policy,
            branch: Branch::default(),
            request_ids: Vec::new(),
            is_by_content: version >= Feature::Contribution.version(),
            last_writer: None,
        };
        let identity = Identity {
            preset: git.world.cluster().identity.preset,
            ..forge_identity()
        };
        let actor = caller("root");
        git.govern(Command::SetIdentity(SetIdentity { actor, identity }));
        let payments = Governance {
            workflow: Some(workflow(policy.min_approvers)),
            ..governance(&[
                (Role::Editor, &[MACHINE, "eve"]),
                (Role::Publisher, &["ada", "bob", "carol", "dan"]),
            ])
        };
        git.govern(put_namespace_command("root", NAMESPACE, settings(payments)));
        git.branch.files.options.request.undo_window = Some(Period::from_secs(3600));
        git.branch.files = git.files_with([0, 0]);
        git.perform(GitAction::Sync("ada"));
        git.perform(GitAction::Approve("bob", 0));
        git.perform(GitAction::Approve("carol", 0));
        git.perform(GitAction::ToggleSource);
        git.request_ids.clear();
        git
    }

    /// The version and the value of each key.
    pub fn live(&self) -> [(u64, u8); 2] {
        KEYS.map(|key| {
            let version = self.world.live_version(NAMESPACE, key).expect("a live key");
            let text = version.value.expect("a value").to_json_text();
            (version.number, text.parse().expect("a number"))
        })
    }

    /// Performs `action` one second after the last. Returns whether it appended an audit event.
    pub fn perform(&mut self, action: GitAction) -> bool {
        self.world.now = Timestamp::from_millis(self.world.now.as_millis() + 1000);
        let events = self.world.audit_head().count;
        let tip = KEYS.map(|key| self.branch.files.values[key]);
        match action {
            GitAction::Merge(author, approvers, edit) => {
                let files = self.files_with(edited(tip, edit));
                self.branch
                    .merge(files, author, approvers, self.world.now)
                    .is_by_content = self.is_by_content;
                self.last_writer = Some(author);
            }
            GitAction::Push(edit) => {
                (self.branch.files, self.last_writer) = (self.files_with(edited(tip, edit)), Some("ada"));
            }
            GitAction::Sync(who) => self.submit(who, tip),
            GitAction::Ask(edit) => self.submit("ada", edited(self.live().map(|(_, value)| value), edit)),
            GitAction::Verify(which) => self.verify(which),
            GitAction::Approve(who, which) => self.review(who, which, Decision::Approve),
            GitAction::Reject(which) => self.review("carol", which, Decision::Reject),
            GitAction::Undo(which) => self.review("carol", which, Decision::Undo),
            GitAction::AddRule => self.change_settings(|governance| {
                governance.review_rules.approvers = vec![ApproverRule {
                    keys: vec!["db.*".to_owned()],
                    subjects: [subject("carol")].into(),
                    count: 1,
                    machines: false,
                }];
            }),
            GitAction::ToggleRole => self.change_settings(|governance| {
                let publishers = governance.roles.entry(Role::Publisher).or_default();
                if !publishers.remove(&subject("bob")) {
                    publishers.insert(subject("bob"));
                }
            }),
            GitAction::ToggleSource => {
                let source = PullRequestSource {
                    min_native_approvals: self.policy.min_native_approvals,
                    ..source()
                };
                self.change_settings(|governance| {
                    let current = &mut governance.review_rules.pull_requests;
                    *current = current.is_none().then_some(source);
                });
            }
        }
        self.world.audit_head().count > events
    }

    fn files_with(&self, values: [u8; 2]) -> Files {
        Files {
            values: KEYS.map(str::to_owned).into_iter().zip(values).collect(),
            options: self.branch.files.options,
        }
    }

    fn id(&self, which: usize) -> Option<String> {
        self.request_ids.iter().rev().nth(which).cloned()
    }

    fn submit(&mut self, who: &str, values: [u8; 2]) {
        let command = self.files_with(values).to_request(&self.world, who, NAMESPACE);
        match self.world.apply(Command::OpenRequest(command)) {
            Ok(Outcome::Request(request)) => self.request_ids.push(request.id.to_string()),
            other => unreachable!("{who} may submit: {other:?}"),
        }
    }

    fn verify(&mut self, which: usize) {
        let Some(id) = self.id(which) else { return };
        let result = self.world.apply(self.branch.verify_command(&self.world, &id));
        if let Err(Rejection::NotCoveredByPullRequests { detail }) = result {
            let report = Command::ReportPullRequestCheck(ReportPullRequestCheck {
                request_id: request_id(&id),
                check: PullRequestCheck::NotCovered(detail),
                writers: self
                    .last_writer
                    .filter(|_| self.is_by_content)
                    .map(|name| writers(&[name])),
            });
            self.world.apply(report).expect("a report");
        }
    }

    fn review(&mut self, who: &str, which: usize, decision: Decision) {
        let Some(id) = self.id(which) else { return };
        let statement = self.world.review_statement(who, &id, decision);
        self.world.propose(http_review_command(&id, caller(who), &statement));
    }

    fn change_settings(&mut self, change: impl FnOnce(&mut Governance)) {
        let mut settings = self.world.namespace(NAMESPACE).expect("it exists").settings.clone();
        change(&mut settings.governance);
        self.govern(put_namespace_command("root", NAMESPACE, settings));
    }

    /// Applies `command`, with ruth's approval if it is a loosening.
    fn govern(&mut self, command: Command) {
        if let Outcome::GovernancePending { request_id, .. } = self.world.apply(command).expect("root may govern") {
            let id = request_id.as_str();
            let statement = self.world.review_statement("ruth", id, Decision::Approve);
            let approval = http_review_command(id, caller("ruth"), &statement);
            self.world.apply(approval).expect("ruth may approve");
        }
    }
}

/// A policy, and the actions to perform under it.
pub fn any_git_history() -> impl Strategy<Value = (Policy, Vec<GitAction>)> {
    const APPROVERS: &[&[&str]] = &[
        &[],
        &["ada"],
        &["bob"],
        &["carol"],
        &["eve", "guest"],
        &["bob", "carol"],
        &["carol", "dan"],
        &["ada", "bob", "carol", "dan"],
    ];
    let edit = || select(vec![[1, 0], [2, 0], [0, 1], [0, 2], [1, 1], [2, 1]]);
    let which = || prop_oneof![4 => Just(0), 1 => 0..4_usize];
    let merge = (select(vec!["ada", "bob", "eve", "guest"]), select(APPROVERS), edit());
    let approval = (select(vec!["ada", "bob", "carol", "dan", "eve"]), which());
    // Several actions often come together, so that histories build on published requests.
    let steps = prop_oneof![
        10 => merge.prop_map(|(author, approvers, edit)| vec![GitAction::Merge(author, approvers, edit)]),
        1 => edit().prop_map(|edit| vec![GitAction::Push(edit)]),
        10 => select(vec![MACHINE, MACHINE, "ada"]).prop_map(|who| vec![GitAction::Sync(who), GitAction::Verify(0)]),
        1 => Just(vec![GitAction::Sync(MACHINE)]),
        1 => edit().prop_map(|edit| vec![GitAction::Ask(edit)]),
        3 => which().prop_map(|which| vec![GitAction::Verify(which)]),
        8 => approval.prop_map(|(who, which)| vec![GitAction::Approve(who, which)]),
        3 => Just(["dan", "carol", "bob"].map(|who| GitAction::Approve(who, 0)).to_vec()),
        1 => which().prop_map(|which| vec![GitAction::Reject(which)]),
        1 => which().prop_map(|which| vec![GitAction::Undo(which)]),
        2 => select(vec![GitAction::AddRule, GitAction::ToggleRole, GitAction::ToggleSource]).prop_map(|it| vec![it]),
    ];
    let policy = (select(vec![1, 1, 2]), select(vec![0, 0, 0, 1]));
    let policy = policy.prop_map(|(min_approvers, min_native_approvals)| Policy {
        min_approvers,
        min_native_approvals,
    });
    (policy, prop::collection::vec(steps, 10..40).prop_map(|it| it.concat()))
}
