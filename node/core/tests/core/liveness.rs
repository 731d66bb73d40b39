//! Random histories in which people leave, settings change, and namespaces are deleted and created again. After each
//! step, the people who are left must be able to remove every obstacle and publish a change in every namespace.
//!
//! A history is a scenario, which a failure prints.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use confman_core::cluster::NEWEST_VERSION;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_testing::builders::seconds;
use confman_testing::seeds::{seeded_rng, seeds};
use proptest::prelude::RngExt as _;
use proptest::test_runner::TestRng;
use serde_json::{Value, json};

use crate::scenario::ScenarioRunner;

const SEEDS: u64 = 40;
const STEPS: usize = 60;
const PATHS: [&str; 4] = ["/", "/a", "/a/b", "/a/b/c"];
const PEOPLE: [&str; 6] = ["root", "ruth", "rex", "ann", "bob", "kim"];
/// All but the last are spellings of the setting that approver rules name.
const KEYS: [&str; 4] = ["db.url", "DB.URL", "Db:Url", "rate"];
const RECOVERY_SECONDS: i64 = 3 * 24 * 3600;

#[derive(Clone)]
struct History {
    runner: ScenarioRunner,
    /// The people who have not left. Those who have may keep their roles.
    present: Vec<&'static str>,
    script: String,
}

impl History {
    fn run(&mut self, line: &str) -> String {
        let result = self.runner.execute_line(line);
        writeln!(self.script, "{line} => {result} {}", self.runner.refusal).expect("a string grows");
        result
    }

    fn ensure(&self, condition: bool, what: &str) {
        assert!(condition, "{}\n{what}", self.script);
    }

    fn setting(&mut self, path: &str, field: &str) -> Value {
        serde_json::from_str(&self.runner.execute_line(&format!("setting {path} {field}"))).expect("JSON")
    }

    fn holders(&mut self, path: &str, role: &str) -> Vec<String> {
        serde_json::from_value(self.setting(path, &format!("roles.{role}"))).unwrap_or_default()
    }

    fn present_root_admins(&mut self) -> Vec<&'static str> {
        let admins = self.holders("/", "admin");
        let present = self.present.iter().copied();
        present
            .filter(|name| admins.contains(&format!("user:{name}")))
            .collect()
    }

    fn paths(&self) -> Vec<&'static str> {
        let exists = |path: &&str| self.runner.world.namespace(path).is_some();
        PATHS.into_iter().filter(exists).collect()
    }

    fn open_requests(&self) -> Vec<PublishRequest> {
        let requests = self.runner.world.state.requests();
        requests.filter(|it| !it.state.is_final()).cloned().collect()
    }

    /// Runs `line`, and has everyone who is present approve and publish the request that it opens.
    fn push_through(&mut self, line: &str) {
        let mut result = self.run(&format!("{line} called=last"));
        self.ensure(!result.starts_with("refused"), "the way out is refused");
        let is_done = |result: &str| ["declared", "Published"].iter().any(|it| result.starts_with(it));
        for verb in ["approves", "publishes"] {
            for name in self.present.clone() {
                if !is_done(&result) {
                    result = self.run(&format!("{name} {verb} last http"));
                }
            }
        }
        self.ensure(is_done(&result), "the way out is not approved");
    }

    /// Takes the documented way out. Returns whether that needed access to a node.
    fn check_way_out(mut self, value: usize) -> bool {
        let needs_recovery = self.present_root_admins().len() < 2;
        if needs_recovery {
            self.present.extend(["zoe", "zed"]);
            self.run("node recovers zoe,zed called=last");
            let now = (self.runner.world.now.as_millis() - seconds(0).as_millis()) / 1000;
            self.run(&format!("at {} leader triggers last", now + RECOVERY_SECONDS));
        }
        let admins = self.present_root_admins();
        self.ensure(admins.len() >= 2, "the recovery has failed");
        for path in self.paths() {
            self.push_through(&format!("{} patches {path} workflow={{}} freeze=null", admins[0]));
        }
        for path in self.paths() {
            let path = path.trim_end_matches('/');
            self.push_through(&format!("{} asks {path}/db.url value={value}", admins[0]));
        }
        needs_recovery
    }
}

struct Generator {
    history: History,
    random: TestRng,
    counts: BTreeMap<String, usize>,
}

impl Generator {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())].clone()
    }

    fn step(&mut self, number: usize) {
        let (path, someone) = (self.pick(&self.history.paths()), self.pick(&PEOPLE));
        let admins = self.history.present_root_admins();
        let who = self.pick(&self.history.present.clone());
        let admin = if admins.is_empty() { who } else { self.pick(&admins) };
        let open = self.history.open_requests();
        let (kind, line) = match self.random.random_range(0..100) {
            0..2 if self.history.present.len() > 1 => return self.history.present.retain(|name| *name != who),
            0..10 => return self.revoke(admin, path),
            10..20 => {
                let role = self.pick(&["publisher", "admin"]);
                let mut holders = self.history.holders(path, role);
                holders.push(format!("user:{someone}"));
                (
                    "grant",
                    format!("{admin} patches {path} roles.{role}={}", json!(holders)),
                )
            }
            20..26 => return self.freeze(admin, path),
            26..42 => {
                let rule = json!([{"keys": ["db.*"], "subjects": [format!("user:{someone}")]}]);
                let change = self
                    .pick(&[
                        &format!("workflow.approvers={rule}"),
                        &format!("workflow.approvers={rule} workflow.protectInherited=true"),
                        "workflow.minApprovers=2",
                        "workflow.minApprovers=9",
                        "workflow.publish=manual",
                        "workflow={}",
                        "freeze=null",
                        "inherit=false",
                    ])
                    .to_owned();
                ("settings", format!("{admin} patches {path} {change}"))
            }
            42..47 => (
                "delete",
                format!("{admin} removes {}", self.history.paths().pop().expect("/ exists")),
            ),
            47..52 => {
                let missing = PATHS.get(self.history.paths().len()).unwrap_or(&PATHS[3]);
                (
                    "create",
                    format!("{admin} makes {missing} {}", self.pick(&["", "alone"])),
                )
            }
            _ if open.is_empty() || self.random.random_ratio(1, 4) => {
                let (path, key) = (self.pick(&["", "/a", "/a/b"]), self.pick(&KEYS));
                ("submit", format!("{admin} asks {path}/{key} value={number}"))
            }
            _ => {
                let request = self.pick(&open[open.len().saturating_sub(3)..]);
                return self.decide(who, someone, &request);
            }
        };
        self.run(kind, &line);
    }

    fn run(&mut self, kind: &str, line: &str) -> String {
        let result = self.history.run(line);
        let outcome = result.split(' ').next().unwrap_or_default();
        *self.counts.entry(format!("{kind}: {outcome}")).or_default() += 1;
        result
    }

    /// Revokes a role while granting another. Only one of the last two root admins may keep theirs.
    fn revoke(&mut self, admin: &str, path: &str) {
        let role = self.pick(&["publisher", "admin"]);
        let mut holders = self.history.holders(path, role);
        let is_protected = path == "/" && role == "admin" && holders.len() <= 2;
        if holders.is_empty() || !self.history.present_root_admins().contains(&admin) {
            return;
        }
        let leaver = holders.swap_remove(self.random.random_range(0..holders.len()));
        let grant = self.pick(&["", "roles.viewer=[\"user:vic\"]"]);
        self.run(
            "revoke",
            &format!("{admin} patches {path} roles.{role}={} {grant}", json!(holders)),
        );
        let is_kept = self.history.holders(path, role).contains(&leaver);
        self.history.ensure(is_kept == is_protected, "the revocation is wrong");
    }

    fn freeze(&mut self, admin: &str, path: &str) {
        if !self.history.present_root_admins().contains(&admin) {
            return;
        }
        let grants = |history: &History| {
            let open = history.open_requests().into_iter();
            let grants = open.filter(|it| {
                it.reason()
                    .is_some_and(|it| it.starts_with("user:") && !it.contains(';'))
            });
            grants.map(|it| it.id).collect::<BTreeSet<_>>()
        };
        let before = grants(&self.history);
        let result = self.run("freeze", &format!("{admin} patches {path} freeze={{}}"));
        self.history
            .ensure(result.starts_with("declared"), "the freeze does not apply");
        self.history
            .ensure(before == grants(&self.history), "the freeze has closed a grant");
        *self.counts.entry("a grant survives a freeze".to_owned()).or_default() += before.len();
    }

    fn decide(&mut self, who: &str, someone: &str, request: &PublishRequest) {
        let id = &request.id;
        let (kind, line) = match (self.random.random_range(0..10), request.state) {
            (0, _) => {
                let approver = request.approvers().next().map_or(someone, |it| it.name.as_str());
                ("dismiss", format!("{who} dismisses {id} of={approver}"))
            }
            (1..5, RequestState::Approved) => ("trigger", format!("leader triggers {id}")),
            (_, RequestState::Approved) => ("publish", format!("{who} publishes {id} http")),
            _ => ("approve", format!("{who} approves {id} http")),
        };
        let is_published = self.run(kind, &line).starts_with("Published");
        if is_published && request.key().is_some_and(|key| key.as_str() != "rate") && request.spec().is_some() {
            let request = self
                .history
                .runner
                .world
                .request(id.as_str())
                .expect("the request exists");
            let approvers: Vec<_> = request.approvers().map(|it| json!([it])).collect();
            for path in PATHS
                .into_iter()
                .filter(|it| request.namespace.as_str().starts_with(it))
            {
                let named = self.history.setting(path, "workflow.approvers.0.subjects");
                let is_met = named.is_null() || approvers.contains(&named);
                self.history.ensure(is_met, "a spelling has avoided a rule");
                *self.counts.entry("a rule is met".to_owned()).or_default() += usize::from(!named.is_null());
            }
        }
    }
}

#[test]
fn people_who_are_left_can_always_publish_or_remove_obstacle() {
    // A cluster stays at an older version until its upgrade is finished. Those before 4 have dead ends.
    for version in [4, 5, NEWEST_VERSION] {
        check_histories(version);
    }
}

fn check_histories(version: u16) {
    let mut counts = BTreeMap::new();
    // The first seeds are known to reach every case below, which as many others may not.
    let chosen = seeds("CONFMAN_LIVENESS_SEEDS", SEEDS).filter(|seed| *seed >= SEEDS);
    for seed in chosen.chain(0..SEEDS) {
        let mut history = History {
            runner: ScenarioRunner::at_version(version),
            present: PEOPLE.to_vec(),
            script: String::new(),
        };
        for line in [
            "operator initialises c1 admins=root,ruth,rex channels=http,kubernetes",
            "root makes /a publisher=bob admin=ann",
            "root makes /a/b publisher=kim",
            "root makes /a/b/c",
        ] {
            history.run(line);
        }
        let random = seeded_rng(seed);
        let mut generator = Generator {
            history,
            random,
            counts,
        };
        for number in 0..STEPS {
            generator.step(number);
            let recovered = generator.history.clone().check_way_out(STEPS + number);
            *generator
                .counts
                .entry("root admins are recovered".to_owned())
                .or_default() += usize::from(recovered);
        }
        counts = generator.counts;
    }
    for case in [
        "root admins are recovered",
        "a rule is met",
        "a grant survives a freeze",
        "revoke: declared",
        "revoke: pending",
        "delete: deleted",
        "delete: pending",
        "create: pending",
        "dismiss: PendingReview",
        "trigger: PendingReview",
    ] {
        assert!(counts.get(case).is_some_and(|count| *count > 0), "{case}: {counts:#?}");
    }
}
