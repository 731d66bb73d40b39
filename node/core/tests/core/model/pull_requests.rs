//! Checks approval through pull requests and approver rules, for every short sequence of steps and for long random ones.
//!
//! An independent oracle predicts the live values after each action, so a request that is wrongly held back fails too.
//! It knows only the order of events, and replays pull requests forwards where the real rules trace them backwards.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_testing::git_history::{GitAction, GitWorld, MACHINE, Policy, any_git_history, edited};
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;

use super::depth;

const KEYS: [usize; 2] = [0, 1];
const RULED_KEY: usize = 1;

type People = BTreeSet<&'static str>;
/// For each pull request behind a request: the keys that it answers for, and its approvers who were publishers then.
type Evidence = BTreeMap<usize, (BTreeSet<usize>, People)>;

#[derive(Clone, Hash)]
struct PullRequest {
    author: &'static str,
    approvers: &'static [&'static str],
    before: [u8; 2],
    after: [u8; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Stage {
    Open,
    Published,
    Closed,
}

#[derive(Clone, Hash)]
struct Request {
    by_machine: bool,
    values: [u8; 2],
    base: [(u64, u8); 2],
    /// `Oracle::standing` at the submission.
    standing: [Option<usize>; 2],
    contributors: People,
    /// Those who wrote the change in Git, if pull requests do not cover it.
    writers: People,
    /// Whether the writers replace a machine's extra approval.
    has_known_writers: bool,
    was_published_under_rule: bool,
    approvers: People,
    evidence: Evidence,
    stage: Stage,
}

impl Request {
    fn changed_keys(&self) -> impl Iterator<Item = usize> {
        KEYS.into_iter().filter(|key| self.values[*key] != self.base[*key].1)
    }
}

#[derive(Clone, Hash)]
struct Oracle {
    version: u16,
    policy: Policy,
    has_rule: bool,
    has_source: bool,
    publishers: People,
    tip: [u8; 2],
    pulls: Vec<PullRequest>,
    /// How many of `pulls` no longer count.
    expired: usize,
    /// For each key, how many of `pulls` precede its last write outside Git.
    overwritten: [usize; 2],
    requests: Vec<Request>,
    live: [(u64, u8); 2],
    /// For each key, the last request that changed it and was not undone.
    standing: [Option<usize>; 2],
    last_writer: Option<&'static str>,
    /// For each rejected key and value, how many of `pulls` precede the rejection.
    rejected: BTreeMap<(usize, u8), usize>,
}

impl Oracle {
    fn new(version: u16, policy: Policy) -> Self {
        Self {
            version,
            policy,
            has_rule: false,
            has_source: true,
            publishers: ["ada", "bob", "carol", "dan"].into(),
            tip: [0, 0],
            pulls: Vec::new(),
            expired: 0,
            overwritten: [0, 0],
            requests: Vec::new(),
            live: [(1, 0); 2],
            standing: [None; 2],
            last_writer: None,
            rejected: BTreeMap::new(),
        }
    }

    /// `is_audited` tells only whether a rejection came before a stale request was closed.
    fn step(&mut self, action: GitAction, is_audited: bool) {
        let count = self.requests.len();
        let find = |which: usize| count.checked_sub(which + 1);
        match action {
            GitAction::Merge(author, approvers, edit) => {
                let (before, after) = (self.tip, edited(self.tip, edit));
                (self.tip, self.last_writer) = (after, Some(author));
                self.pulls.push(PullRequest {
                    author,
                    approvers,
                    before,
                    after,
                });
            }
            GitAction::Push(edit) => (self.tip, self.last_writer) = (edited(self.tip, edit), Some("ada")),
            GitAction::Sync(who) => self.submit(who, self.tip),
            GitAction::Ask(edit) => self.submit("ada", edited(self.live.map(|(_, value)| value), edit)),
            GitAction::Verify(which) => find(which).into_iter().for_each(|at| self.verify(at)),
            GitAction::Approve(who, which) => find(which).into_iter().for_each(|at| self.approve(who, at)),
            GitAction::Reject(which) => {
                if let Some(at) = find(which).filter(|_| is_audited) {
                    self.reject(at);
                }
            }
            GitAction::Undo(which) => find(which).into_iter().for_each(|at| self.undo(at)),
            GitAction::AddRule => self.has_rule = true,
            GitAction::ToggleRole => self.publishers = &self.publishers ^ &People::from(["bob"]),
            GitAction::ToggleSource => (self.has_source, self.expired) = (!self.has_source, self.pulls.len()),
        }
    }

    fn submit(&mut self, who: &'static str, values: [u8; 2]) {
        let is_live = values == self.live.map(|(_, value)| value);
        self.requests.push(Request {
            by_machine: who == MACHINE,
            values,
            base: self.live,
            standing: self.standing,
            contributors: [who].into(),
            writers: People::new(),
            has_known_writers: false,
            was_published_under_rule: false,
            approvers: People::new(),
            evidence: Evidence::new(),
            stage: if is_live { Stage::Closed } else { Stage::Open },
        });
    }

    fn authors(&self, request: &Request) -> People {
        request.evidence.keys().map(|at| self.pulls[*at].author).collect()
    }

    /// From version 4, a rejection uses up only the pull requests that set one of its values.
    fn reject(&mut self, at: usize) {
        let request = &mut self.requests[at];
        request.stage = Stage::Closed;
        if self.version < 4 {
            self.expired = self.pulls.len();
        } else {
            for key in request.changed_keys() {
                self.rejected.insert((key, request.values[key]), self.pulls.len());
            }
        }
    }

    /// From version 4, a writer who requests the change in their own name lets the other writers approve it.
    fn barred_writers(&self, request: &Request) -> People {
        let writers = &self.authors(request) | &request.writers;
        if self.version < 4 || writers.is_disjoint(&request.contributors) {
            writers
        } else {
            People::new()
        }
    }

    /// The publishers whose approval in Confman counts for all of `request`.
    fn eligible(&self, request: &Request) -> People {
        &(&self.publishers - &request.contributors) - &self.barred_writers(request)
    }

    /// From version 4, an approval in Confman counts for each pull request that its giver did not write.
    fn eligible_for(&self, request: &Request, pull: usize) -> People {
        if self.version < 4 {
            return self.eligible(request);
        }
        &(&self.publishers - &request.contributors)
            - &(&self.barred_writers(request) & &People::from([self.pulls[pull].author]))
    }

    fn has_later_version(&self, request: &Request) -> bool {
        request.changed_keys().any(|key| request.base[key] != self.live[key])
    }

    /// From version 5, a change that was undone outdates only a request that relies on Git.
    fn is_outdated(&self, request: &Request) -> bool {
        if request.base == self.live {
            return false;
        }
        let relies_on_git =
            self.drops_extra_approval(request) || (!request.evidence.is_empty() && !self.is_approved_natively(request));
        let is_used_up = request.evidence.keys().any(|at| *at < self.expired);
        self.version < 5
            || request.standing != self.standing
            || (relies_on_git && (is_used_up || self.has_later_version(request)))
    }

    fn approve(&mut self, who: &'static str, at: usize) {
        let request = &self.requests[at];
        let counts_for = |pull: &usize| self.eligible_for(request, *pull).contains(who);
        let counts = self.eligible(request).contains(who) || request.evidence.keys().any(counts_for);
        if request.stage != Stage::Open || !counts || (request.approvers.contains(who) && !self.is_approved(request)) {
            return;
        }
        if self.is_outdated(request) {
            self.requests[at].stage = Stage::Closed;
        } else {
            self.requests[at].approvers.insert(who);
            self.publish_if_approved(at);
        }
    }

    fn verify(&mut self, at: usize) {
        let mut request = self.requests[at].clone();
        if request.stage != Stage::Open {
            return;
        }
        let evidence = self.find_evidence(&request).filter(|_| self.has_source);
        let is_covered = evidence.is_some();
        if let Some(evidence) = evidence {
            (request.evidence, request.writers, request.has_known_writers) = (evidence, People::new(), false);
        } else if !self.has_source {
            let authors = self.authors(&request);
            if self.version < 4 {
                request.contributors.extend(authors);
            } else {
                request.writers.extend(authors);
            }
            request.evidence.clear();
        } else if let Some(writer) = self.last_writer
            && self.version >= 4
            && request.evidence.is_empty()
        {
            request.writers.insert(writer);
            request.has_known_writers = writer != "guest" && !self.has_later_version(&request);
        }
        self.requests[at] = request;
        if is_covered {
            self.publish_if_approved(at);
        }
    }

    /// The pull requests from `first` on that change `key`.
    fn changing(&self, key: usize, first: usize) -> Vec<usize> {
        let changes = |at: &usize| self.pulls[*at].before[key] != self.pulls[*at].after[key];
        (first..self.pulls.len()).filter(changes).collect()
    }

    fn find_evidence(&self, request: &Request) -> Option<Evidence> {
        (request.values == self.tip && !self.is_outdated(request)).then_some(())?;
        let mut needed = BTreeSet::<(usize, usize)>::new();
        for key in request.changed_keys() {
            let replay =
                |value: u8, at: &usize| (self.pulls[*at].before[key] == value).then(|| self.pulls[*at].after[key]);
            let firsts = self.expired.max(self.overwritten[key])..self.pulls.len();
            let mut chains = firsts.rev().map(|first| self.changing(key, first));
            let chain = chains.find(|chain| chain.iter().try_fold(self.live[key].1, replay) == Some(self.tip[key]))?;
            needed.extend(chain.into_iter().map(|at| (at, key)));
        }
        // Whatever else a needed pull request changed must still be there, unless a later one replaced it.
        for at in 0..self.pulls.len() {
            let pull = &self.pulls[at];
            let is_replaced = |key: &usize| pull.after[*key] != pull.before[*key] && pull.after[*key] != self.tip[*key];
            let is_needed = needed.iter().any(|(other, _)| *other == at);
            for key in KEYS.into_iter().filter(is_replaced).filter(|_| is_needed) {
                let last = self.changing(key, at).pop();
                needed.insert((last.filter(|last| self.pulls[*last].after[key] == self.tip[key])?, key));
            }
        }
        let mut evidence = Evidence::new();
        for (at, key) in needed {
            let pull = &self.pulls[at];
            let is_rejected = |key: usize| {
                pull.before[key] != pull.after[key] && self.rejected.get(&(key, pull.after[key])) > Some(&at)
            };
            if KEYS.into_iter().any(is_rejected) {
                return None;
            }
            let approvers = pull.approvers.iter().copied();
            let approvers = approvers.filter(|who| *who != pull.author && self.publishers.contains(who));
            let (keys, _) = evidence.entry(at).or_insert((BTreeSet::new(), approvers.collect()));
            keys.insert(key);
        }
        Some(evidence)
    }

    fn drops_extra_approval(&self, request: &Request) -> bool {
        self.has_source && request.by_machine && request.has_known_writers
    }

    fn are_enough(&self, request: &Request, people: &People, has_ruled_key: bool, has_human_author: bool) -> bool {
        let needs_carol = self.has_rule && has_ruled_key && request.changed_keys().any(|key| key == RULED_KEY);
        people.len() >= usize::from(self.policy.min_approvers) + usize::from(request.by_machine && !has_human_author)
            && (!needs_carol || people.contains("carol"))
    }

    fn is_approved_natively(&self, request: &Request) -> bool {
        let native = &request.approvers & &self.eligible(request);
        self.are_enough(request, &native, true, self.drops_extra_approval(request))
    }

    fn is_approved(&self, request: &Request) -> bool {
        let each_has_enough = request.evidence.iter().all(|(at, (keys, approvers))| {
            let native = &request.approvers & &self.eligible_for(request, *at);
            let people = &(&(approvers & &self.publishers) - &request.contributors) | &native;
            let has_human_author = self.pulls[*at].author != "guest";
            native.len() >= usize::from(self.policy.min_native_approvals)
                && self.are_enough(request, &people, keys.contains(&RULED_KEY), has_human_author)
        });
        self.is_approved_natively(request) || (self.has_source && !request.evidence.is_empty() && each_has_enough)
    }

    fn publish_if_approved(&mut self, at: usize) {
        let request = &self.requests[at];
        if self.is_outdated(request) || !self.is_approved(request) {
            return;
        }
        let last = request.evidence.keys().last();
        self.expired = self.expired.max(last.map_or(0, |last| last + 1));
        for key in request.changed_keys() {
            self.live[key] = (self.live[key].0 + 1, request.values[key]);
            self.standing[key] = Some(at);
            self.overwritten[key] = if last.is_some() { 0 } else { self.pulls.len() };
        }
        self.requests[at].stage = Stage::Published;
        self.requests[at].was_published_under_rule = self.has_rule;
    }

    /// From version 4, a rule that was added since stops an undo, unless approvals in Confman meet it.
    fn rule_stops_undo(&self, request: &Request) -> bool {
        let is_met = request.was_published_under_rule || request.approvers.contains("carol");
        self.version >= 4 && self.has_rule && !is_met && request.changed_keys().any(|key| key == RULED_KEY)
    }

    fn undo(&mut self, at: usize) {
        let request = &self.requests[at];
        let is_latest = |key: usize| {
            self.standing[key] == Some(at) && (self.version >= 5 || self.live[key].0 == request.base[key].0 + 1)
        };
        if request.stage == Stage::Published && request.changed_keys().all(is_latest) && !self.rule_stops_undo(request)
        {
            for key in request.changed_keys() {
                self.live[key] = (self.live[key].0 + 1, request.base[key].1);
                self.standing[key] = request.standing[key];
                self.overwritten[key] = self.pulls.len();
            }
            self.requests[at].stage = Stage::Closed;
        }
    }

    /// The steps to try next. The last step of a sequence is one that may publish.
    fn steps(&self, is_last: bool) -> Vec<Vec<GitAction>> {
        let mut actions = Vec::new();
        for which in 0..self.requests.len() {
            actions.push(GitAction::Verify(which));
            actions.extend(["ada", "bob", "carol"].map(|who| GitAction::Approve(who, which)));
            actions.extend([GitAction::Reject(which), GitAction::Undo(which)]);
        }
        if !is_last {
            let reviews: [(&str, &[&str]); 4] = [
                ("ada", &["bob"]),
                ("bob", &["ada"]),
                ("ada", &["ada"]),
                ("guest", &["carol"]),
            ];
            for (author, approvers) in reviews.into_iter().filter(|_| self.pulls.len() < 2) {
                actions.extend([[1, 0], [1, 1], [0, 2]].map(|edit| GitAction::Merge(author, approvers, edit)));
            }
            actions.extend([
                GitAction::Push([1, 0]),
                GitAction::Push([0, 2]),
                GitAction::Sync(MACHINE),
            ]);
            actions.extend([GitAction::AddRule, GitAction::ToggleRole, GitAction::ToggleSource]);
        }
        let syncs = [MACHINE, "ada"].map(|who| vec![GitAction::Sync(who), GitAction::Verify(0)]);
        actions.into_iter().map(|action| vec![action]).chain(syncs).collect()
    }
}

/// The real rules and the oracle, after the same actions.
#[derive(Clone)]
struct Run {
    real: GitWorld,
    oracle: Oracle,
    actions: Vec<GitAction>,
}

impl Run {
    fn new(version: u16, policy: Policy) -> Self {
        Self {
            real: GitWorld::created_at(version, policy),
            oracle: Oracle::new(version, policy),
            actions: Vec::new(),
        }
    }

    fn after(mut self, actions: &[GitAction]) -> Self {
        for action in actions {
            self.actions.push(*action);
            self.oracle.step(*action, self.real.perform(*action));
            let (policy, actions) = (self.oracle.policy, &self.actions);
            assert_eq!(self.real.live(), self.oracle.live, "{policy:?}, after {actions:?}");
        }
        self
    }

    /// How many requests were published on at least `count` pull requests.
    fn published_on(&self, count: usize) -> usize {
        let published = self.oracle.requests.iter().filter(|it| it.stage == Stage::Published);
        published.filter(|it| it.evidence.len() >= count).count()
    }

    /// Tries every sequence of `left` more steps, and returns how many published on pull requests. `seen` has the
    /// most steps that were left in each state so far.
    fn explore(&self, left: usize, seen: &mut BTreeMap<u64, usize>) -> usize {
        let fingerprint = BuildHasherDefault::<DefaultHasher>::default().hash_one(&self.oracle);
        if left == 0 || seen.get(&fingerprint) >= Some(&left) {
            return self.published_on(1);
        }
        seen.insert(fingerprint, left);
        let steps = self.oracle.steps(left == 1).into_iter();
        steps
            .map(|step| self.clone().after(&step).explore(left - 1, seen))
            .sum()
    }
}

fn check_all_orders(min_native_approvals: u8) {
    let policy = Policy {
        min_approvers: 1,
        min_native_approvals,
    };
    let mut seen = BTreeMap::new();
    let published = Run::new(NEWEST_VERSION, policy).explore(depth() - 2, &mut seen);
    eprintln!("{} states", seen.len());
    assert!(published > 0, "the model is too small");
}

#[test]
fn no_command_order_publishes_unreviewed_commits() {
    check_all_orders(0);
}

#[test]
fn no_command_order_publishes_without_native_approvals() {
    check_all_orders(1);
}

/// The histories are the same on every run.
fn check_random_histories(version: u16) {
    let (mut runner, strategy) = (TestRunner::deterministic(), any_git_history());
    let (mut on_one, mut on_several) = (0, 0);
    for _ in 0..(5..depth()).fold(300, |histories, _| histories * 100) {
        let (policy, actions) = strategy.new_tree(&mut runner).expect("a history").current();
        let run = Run::new(version, policy).after(&actions);
        on_one += run.published_on(1);
        on_several += run.published_on(2);
    }
    assert!(
        on_one > 200 && on_several > 50,
        "only {on_one} and {on_several} published"
    );
}

#[test]
fn random_histories_publish_exactly_what_was_approved() {
    check_random_histories(NEWEST_VERSION);
    // Logs from before contribution by content must still replay.
    check_random_histories(Feature::ReviewRules.version());
}
