//! Runs scenario files: text scripts of user actions and their expected results.
//!
//! ```text
//! at 10 ada submits r1 to=payments key=rate value=1000
//!   => PendingReview [request.submitted]
//! ```
//! An action line gives the time in seconds since bootstrap, the user, a verb, its target and options. The next line is
//! the expected result: the outcome with its audit events in brackets or `(unchanged)`, or `refused` and the reason.
//!
//! `live PATH KEY`, `version PATH KEY NUMBER`, `draft PATH KEY`, `counted ID`, `noted ID`, `status ID`,
//! `setting PATH FIELD`, `needs PATH`, `obstacles PATH`, `inbox USER`, `would ID USER`, `expiry PATH KEY`,
//! `failure ID`, `values ID`, `copies TEXT`, `commented ACTION`, `hooks PATH` and `deliveries` query the state.
//! A user is `ada`, or `ada+staff` with groups; over HTTP it can be any subject.
//! `called=ID` names a request made over HTTP, `repeat=KEY` sets an idempotency key, `seconded` has ruth approve a
//! loosening, and `#` starts a comment.
//!
//! A table of cases is shorter in this form:
//!
//! ```text
//! case A reviewer without the role does not count
//!   ada merges rate=2 reviews=eve; key:flux syncs r1; leader verifies r1 => PendingReview *
//! ```
//! Each `case` starts from the state before the first one. An action without a time comes 10 seconds after the last,
//! and one without a result must be accepted. In a result, `*` matches any text, and a refusal may be followed by
//! `: MESSAGE`. `define WORD TEXT` replaces the word throughout the file.
//!
//! A scenario runs once for each cluster version, up to the newest. `initialises` creates the cluster at that version, and
//! `raises 4` raises it to that version, but at least to 4. A scenario about an upgrade starts at a fixed version, such
//! as `version=3`, and says why. A line that starts with `before 5:` or `from 5:` runs only at those cluster versions.
//!
//! `ledger PATH` lists the states of a rollout's changes, and `good PATH KEY` gives the value in its last good view.
//! `baseline PATH KEY VERSION` names the last good version up to that one.

mod git;
mod http;
mod rollout;
mod step;
mod sweep;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use confman_core::apply::Transition;
use confman_core::audit;
use confman_core::cluster::{FIRST_VERSION, NEWEST_VERSION};
use confman_core::digest::Digest;
use confman_core::idempotency::Idempotency;
use confman_core::identity::glob_matches;
use confman_core::ids::Timestamp;
use confman_core::namespace::{effective_workflow, iter_lineage};
use confman_core::obstacles::find_obstacles;
use confman_core::outcome::Outcome;
use confman_core::proposal::Command;
use confman_core::reviewers::{assess_approval, is_waiting_for};
use confman_core::state::StateView as _;
use confman_core::sweep::Sweep;
use confman_core::value::ConfigValue;
use confman_core::webhook::Delivery;
use confman_testing::builders::{action_name, caller, key, path, reason, request_id, seconds, user};
use confman_testing::forge::Branch;
use confman_testing::world::{World, lineage};
use step::Step;

const QUERIES: [&str; 12] = [
    "baseline",
    "good",
    "expiry",
    "live",
    "version",
    "draft",
    "counted",
    "noted",
    "deliveries",
    "status",
    "setting",
    "would",
];

/// Runs a scenario for each cluster version, the newest first. Fails with the first unexpected result of each case.
pub(crate) fn run(name: &str, text: &str) -> Result<(), String> {
    for version in (FIRST_VERSION..=NEWEST_VERSION).rev() {
        run_at(version, name, text).map_err(|failures| format!("{failures} (cluster version {version})"))?;
    }
    Ok(())
}

/// Runs a scenario for the newest cluster version, and returns the final world.
pub(crate) fn run_to_world(name: &str, text: &str) -> Result<World, String> {
    run_at(NEWEST_VERSION, name, text)
}

pub(crate) fn run_at(version: u16, name: &str, text: &str) -> Result<World, String> {
    let mut text = text.to_owned();
    while let Some((_, rest)) = text.split_once("\ndefine ") {
        let definition = rest.lines().next().and_then(|line| line.split_once(' '));
        let (word, meaning) = definition.expect("a word and its meaning");
        text = text.replacen("\ndefine ", "\n# ", 1).replace(word, meaning);
    }
    let lines = (1..).zip(text.lines().map(str::trim));
    let lines: Vec<_> = lines
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        .collect();
    let mut parts = lines.split(|(_, line)| line.starts_with("case "));
    let mut runner = ScenarioRunner::at_version(version);
    runner.run_lines(name, parts.next().unwrap_or_default())?;
    let failures: Vec<_> = parts
        .filter_map(|case| runner.clone().run_lines(name, case).err())
        .collect();
    failures
        .is_empty()
        .then_some(runner.world)
        .ok_or_else(|| failures.join("\n"))
}

#[derive(Clone)]
pub(crate) struct ScenarioRunner {
    pub(crate) world: World,
    /// The cluster version under test.
    version: u16,
    branch: Branch,
    /// Request IDs by the names that the scenario gives them.
    names: BTreeMap<String, String>,
    /// The message of the last rejection.
    pub(crate) refusal: String,
}

impl ScenarioRunner {
    pub(crate) fn new() -> Self {
        Self::at_version(NEWEST_VERSION)
    }

    pub(crate) fn at_version(version: u16) -> Self {
        Self {
            world: World::empty(),
            version,
            branch: Branch::default(),
            names: BTreeMap::new(),
            refusal: String::new(),
        }
    }

    fn run_lines(&mut self, name: &str, lines: &[(usize, &str)]) -> Result<(), String> {
        assert!(
            lines.iter().any(|(_, line)| line.contains("=>")),
            "{name} expects nothing"
        );
        let mut lines = lines.iter().peekable();
        while let Some((number, line)) = lines.next() {
            let below = lines.next_if(|(_, next)| next.starts_with("=>"));
            let line = format!("{line} {}", below.map_or("", |(_, next)| next));
            let Some(line) = self.for_cluster_version(&line) else {
                continue;
            };
            let (steps, expected) = line
                .split_once("=>")
                .map_or((line, None), |(it, end)| (it, Some(end.trim())));
            let mut steps = steps.split("; ").peekable();
            while let Some(step) = steps.next() {
                let result = self.execute_line(step);
                let with_message = format!("{result}: {}", self.refusal);
                let is_refused = result.starts_with("refused ");
                let is_expected = expected
                    .filter(|_| steps.peek().is_none())
                    .map_or(!is_refused, |expected| {
                        glob_matches(expected, result.trim_end())
                            || (is_refused && glob_matches(expected, &with_message))
                    });
                if !is_expected {
                    let result = if is_refused { with_message } else { result };
                    let expected = expected.unwrap_or("accepted");
                    return Err(format!("{name}:{number}: {step}\n  => {result}, not {expected}"));
                }
            }
        }
        audit::verify(self.world.state.audit(), &self.world.audit_head())
            .map_err(|error| format!("{name}: the audit log is invalid: {error:?}"))
    }

    /// Returns `line` without its condition on the cluster version, or `None` if that is not met.
    fn for_cluster_version<'l>(&self, line: &'l str) -> Option<&'l str> {
        let Some((condition, rest)) = line.split_once(": ") else {
            return Some(line);
        };
        let has_reached = |version: &str| self.world.cluster().version >= version.parse().expect("a cluster version");
        match condition.split_once(' ') {
            Some(("before", version)) => (!has_reached(version)).then_some(rest),
            Some(("from", version)) => has_reached(version).then_some(rest),
            Some(_) | None => Some(line),
        }
    }

    /// Executes `steps`, separated by `; `, and returns the result of the last. None before it may be refused.
    pub(crate) fn play(&mut self, steps: &str) -> String {
        let mut result = String::new();
        for step in steps.split("; ") {
            assert!(!result.starts_with("refused"), "before {step}: {result}");
            result = self.execute_line(step);
        }
        result
    }

    pub(crate) fn execute_line(&mut self, line: &str) -> String {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["at", time, who, verb, target, options @ ..] => {
                self.world.now = seconds(time.parse().expect("a number of seconds"));
                self.execute_action(who, verb, target, options)
            }
            [who, verb, target, options @ ..] if !QUERIES.contains(who) => {
                self.world.now = Timestamp::from_millis(self.world.now.as_millis() + 10_000);
                self.execute_action(who, verb, target, options)
            }
            ["inbox", who] => {
                let (identity, state) = (&self.world.cluster().identity, &self.world.state);
                let waiting = self.names.iter().filter(|(_, id)| {
                    let request = self.world.request(id).expect("the request exists");
                    is_waiting_for(&request, &lineage(state, &request.namespace), identity, &caller(who))
                });
                format!(
                    "[{}]",
                    waiting.map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(" ")
                )
            }
            ["ledger", at] => rollout::describe_ledger(&self.world, at),
            ["baseline", at, name, base] => rollout::describe_baseline(&self.world, at, name, base),
            ["good", at, name] => describe_value(rollout::last_good_value(&self.world, at, name).as_ref()),
            query => execute_query(&self.world, query, |name| self.id(name)),
        }
    }

    pub(crate) fn elapsed_seconds(&self) -> i64 {
        (self.world.now.as_millis() - seconds(0).as_millis()) / 1000
    }

    fn id(&self, name: &str) -> String {
        self.names.get(name).cloned().unwrap_or_else(|| name.to_owned())
    }

    fn execute_action(&mut self, who: &str, verb: &str, target: &str, options: &[&str]) -> String {
        let target = self.id(target);
        if verb == "sweeps" {
            let erasure = (target != "retention").then(|| Sweep::Erasure(request_id(&target)));
            return format!("kept {}", self.world.sweep(&erasure.unwrap_or(Sweep::Retention)));
        }
        let (request_options, options): (Vec<&str>, Vec<&str>) = options
            .iter()
            .partition(|option| option.starts_with("called=") || option.starts_with("repeat="));
        let request_option = |name: &str| request_options.iter().find_map(|option| option.strip_prefix(name));
        let options: Vec<String> = options
            .into_iter()
            .map(|option| match option.split_once('=') {
                Some((option @ ("again" | "digest-of" | "request"), name)) => format!("{option}={}", self.id(name)),
                Some(_) | None => option.to_owned(),
            })
            .collect();
        let options: Vec<&str> = options.iter().map(String::as_str).collect();
        let idempotency = request_option("repeat=").map(|name| Idempotency {
            key: Digest::of(format!("{who} {name}").as_bytes()),
            fingerprint: Digest::of(format!("{who} {verb} {target} {options:?}").as_bytes()),
        });
        let step = Step::new(self.version, who, &target, &options);
        let is_seconded = step.has("seconded");
        let command = self.build_command(&step, verb);
        assert_eq!(step.remaining_options(), BTreeMap::new(), "no such options");
        let Some(command) = command else {
            return "committed".to_owned();
        };
        let applied = self.world.propose_idempotent(command, idempotency);
        self.refusal = applied.result.as_ref().err().map_or_default(ToString::to_string);
        let name = request_option("called=").or((verb == "syncs").then_some(target.as_str()));
        if let (Some(name), Some(id)) = (name, request_of(&applied)) {
            self.names.insert(name.to_owned(), id);
        }
        if is_seconded && applied.result.is_ok() {
            return match request_of(&applied) {
                Some(id) => self.execute_action("ruth", "approves", &id, &["http"]),
                None => "refused to second what is no loosening".to_owned(),
            };
        }
        format_result(&applied, &self.world.last_events())
    }

    /// Returns `None` after an action that changes only the branch.
    fn build_command(&mut self, step: &Step<'_>, verb: &str) -> Option<Command> {
        match verb {
            "merges" => step.merge(&mut self.branch, self.world.now),
            "pushes" => self.branch.files = step.edit_files(&self.branch.files),
            _ => {
                let command = step.git_command(&self.world, &self.branch, verb);
                let command = command.or_else(|| step.sweep_command(&self.world, verb));
                let command = command.or_else(|| step.rollout_command(&self.world, verb));
                return Some(command.unwrap_or_else(|| step.command(&self.world, verb)));
            }
        }
        None
    }
}

fn request_of(applied: &Transition) -> Option<String> {
    match &applied.result {
        Ok(Outcome::Request(request)) => Some(request.id.to_string()),
        Ok(Outcome::GovernancePending { request_id, .. }) => Some(request_id.to_string()),
        Ok(_) | Err(_) => None,
    }
}

fn describe_value(value: Option<&ConfigValue>) -> String {
    match value {
        None => "deleted".to_owned(),
        Some(value) if value.is_erased() => "erased".to_owned(),
        Some(value) => value.to_json_text(),
    }
}

fn execute_query(world: &World, query: &[&str], id: impl Fn(&str) -> String) -> String {
    let shown = |version: confman_core::entry::Version| {
        format!("{} version {}", describe_value(version.value.as_ref()), version.number)
    };
    match query {
        ["live", namespace, name] => world
            .live_version(namespace, name)
            .map_or_else(|| "nothing".to_owned(), shown),
        ["version", namespace, name, number] => {
            let number = number.parse().expect("a number");
            let version = world.state.version(&path(namespace), &key(name), number);
            let version = version.expect("memory is always readable");
            version.map_or_else(|| "gone".to_owned(), shown)
        }
        ["draft", namespace, name] => {
            let draft = world.state.draft(&path(namespace), &key(name));
            let Some(draft) = draft.expect("memory is always readable") else {
                return "nothing".to_owned();
            };
            let people: Vec<String> = draft.contributors.iter().map(ToString::to_string).collect();
            format!("{} by {}", draft.value.to_json_text(), people.join(" "))
        }
        ["counted", name] => {
            let request = world.request(&id(name)).expect("the request exists");
            let approvers: Vec<String> = request.approvers().map(|approver| approver.name.to_string()).collect();
            let (count, required) = (approvers.len(), request.required_approvals);
            format!("{count} of {required}: {}", approvers.join(" "))
        }
        ["noted", name] => {
            let request = world.request(&id(name)).expect("the request exists");
            let note = request.steps.last().and_then(|step| step.comment.clone());
            note.unwrap_or_default()
        }
        ["expiry", namespace, name] => {
            let expiry = world.live_version(namespace, name).and_then(|version| version.expiry);
            expiry.map_or_else(
                || "never".to_owned(),
                |it| {
                    let second = (it.at.as_millis() - seconds(0).as_millis()) / 1000;
                    format!("at {second} to version {}", it.returns_to)
                },
            )
        }
        ["failure", name] => {
            let request = world.request(&id(name)).expect("the request exists");
            request.failure().unwrap_or("none").to_owned()
        }
        ["status", name] => git::describe_status(world, &world.request(&id(name)).expect("the request exists")),
        ["setting", "identity", field] => serde_json::json!(world.cluster().identity)[field].to_string(),
        ["setting", at, field] => {
            let governance = world.namespace(at).map(|it| serde_json::json!(it.settings.governance));
            let pointer = format!("/{}", field.replace('.', "/"));
            let found = governance.as_ref().and_then(|it| it.pointer(&pointer));
            found.map_or_else(|| "null".to_owned(), ToString::to_string)
        }
        ["hooks", at] => {
            let namespace = world.namespace(at).expect("the namespace exists");
            namespace.settings.webhooks.len().to_string()
        }
        ["needs", at] => {
            let workflow = effective_workflow(iter_lineage(&lineage(&world.state, &path(at))));
            (u8::from(workflow.require_approval) * workflow.min_approvers).to_string()
        }
        ["obstacles", at] => {
            let obstacles = find_obstacles(&lineage(&world.state, &path(at)), &world.cluster().identity);
            format!(
                "[{}]",
                obstacles.iter().map(|it| it.field).collect::<Vec<_>>().join(" ")
            )
        }
        ["would", name, who] => {
            let request = world.request(&id(name)).expect("the request exists");
            let lineage = lineage(&world.state, &request.namespace);
            let own = assess_approval(&request, &lineage, &world.cluster().identity, &caller(who), &[]);
            let verb = if own.would_count { "count" } else { "not count" };
            format!("{verb}, leaving {}", own.missing_after)
        }
        ["deliveries"] => {
            let label = |it: &Delivery| format!("{}:{}@{}", it.event.payload_type(), it.target, it.namespace);
            world.state.deliveries().map(label).collect::<Vec<_>>().join(" ")
        }
        other => execute_sweep_query(world, other, id),
    }
}

fn execute_sweep_query(world: &World, query: &[&str], id: impl Fn(&str) -> String) -> String {
    match query {
        ["values", name] => {
            let request = world.request(&id(name)).expect("the request exists");
            let values: Vec<String> = request.changes().map(|it| describe_value(it.value)).collect();
            values.join(" ")
        }
        ["copies", text] => sweep::describe_copies(world, text),
        ["commented", action] => {
            let event = world.state.audit().iter().rfind(|it| action_name(it.action) == *action);
            event.and_then(|it| it.comment.clone()).unwrap_or_default()
        }
        other => unreachable!("unknown query: {other:?}"),
    }
}

fn format_result(applied: &Transition, events: &[audit::AuditAction]) -> String {
    let mut text = match &applied.result {
        Err(rejection) => return format!("refused {}", reason(rejection)),
        Ok(Outcome::ClusterInitialised { cluster_id }) => format!("initialised {cluster_id}"),
        Ok(Outcome::StampKeyRetired { key_id }) => format!("retired {key_id}"),
        Ok(Outcome::StampKeyRegistered { key_id }) => format!("registered {key_id}"),
        Ok(Outcome::NamespaceDeclared { path, revision: _ }) => format!("declared {path}"),
        Ok(Outcome::NamespaceReleased { path }) => format!("released {path}"),
        Ok(Outcome::NamespaceDeleted { path }) => format!("deleted {path}"),
        Ok(Outcome::GovernancePending { .. }) => "pending".to_owned(),
        Ok(Outcome::DraftWritten { .. }) => "drafted".to_owned(),
        Ok(Outcome::CommentAdded(comment)) => format!("comment {}", comment.number),
        Ok(Outcome::DraftDeleted) => "draft gone".to_owned(),
        Ok(Outcome::EntryDescribed) => "described".to_owned(),
        Ok(Outcome::SchemaDeleted) => "deleted".to_owned(),
        Ok(Outcome::SchemaStored { path, revision }) => format!("stored {path} {revision}"),
        Ok(Outcome::IdentitySet) => "identity set".to_owned(),
        Ok(Outcome::ClusterGoverned) => "cluster governed".to_owned(),
        Ok(Outcome::ApiKeyIssued { name }) => format!("issued {name}"),
        Ok(Outcome::ApiKeyRevoked { name }) => format!("revoked {name}"),
        Ok(Outcome::DeliveryRecorded) => "delivery recorded".to_owned(),
        Ok(Outcome::DeployRecorded) => "deploy recorded".to_owned(),
        Ok(Outcome::ManualChangeRecorded) => "manual change recorded".to_owned(),
        Ok(Outcome::ManagedKeysRecorded) => "keys recorded".to_owned(),
        Ok(Outcome::RotationNoted) => "rotation noted".to_owned(),
        Ok(Outcome::ClusterRecovered { cluster_id }) => format!("recovered {cluster_id}"),
        Ok(Outcome::RolloutMoved { .. }) => "moved".to_owned(),
        Ok(Outcome::Swept { .. } | Outcome::ErasurePlanned(_)) => "swept".to_owned(),
        Ok(Outcome::TimeReset { is_done }) => format!("time reset {is_done}"),
        Ok(Outcome::ReplicasCompared) => "compared".to_owned(),
        Ok(Outcome::ClusterVersionRaised { version }) => format!("cluster version {version}"),
        Ok(Outcome::EntryWritten { version, .. }) => format!("written {version}"),
        Ok(Outcome::Request(request)) => match request.published_version {
            Some(version) => format!("{} {version}", request.state),
            None => request.state.to_string(),
        },
    };
    if events.is_empty() {
        text.push_str(" (unchanged)");
    } else {
        let names: Vec<String> = events.iter().map(|action| action_name(*action)).collect();
        write!(text, " [{}]", names.join(" ")).expect("a String grows as needed");
    }
    text
}

/// Scenario users need no setup; naming one creates it.
#[test]
fn scenario_user_syntax_parses_groups() {
    assert_eq!(user("ada+staff").groups, ["staff"]);
    assert!(matches!(World::new().state.cluster(), Ok(Some(_))));
}
