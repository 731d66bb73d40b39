//! One chaos run: starts a cluster and its clients, injects faults one at a time, then checks every guarantee.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::availability::{self, FaultSpan};
use super::clients::Clients;
use super::cluster::Cluster;
use super::fault::{FaultKind, FaultTally};
use super::history::{Operation, Outcome, Recorder};
use super::injector::FaultInjector;
use super::monitor::Monitor;
use super::oracle::{CheckResult, Violation, ViolationKind, check_history};
use super::publishers::Publishers;
use super::random::Random;
use super::watchers::{self, Watchers};
use super::{final_state, replicas};

/// Extra rounds for the fault kinds that have had no effect yet.
const MAX_EXTRA_ROUNDS: usize = 4;
const MAX_PRINTED_VIOLATIONS: usize = 20;

#[derive(Clone, Debug)]
pub struct Plan {
    /// Reproduces the same faults and operations, as far as timing allows.
    pub seed: u64,
    pub nodes: usize,
    pub clients: usize,
    pub kinds: Vec<FaultKind>,
    /// Minimum duration of fault injection.
    pub duration: Duration,
    /// Minimum number of injections of each kind.
    pub rounds: u32,
    /// Whether a background fault may be active during another fault.
    pub in_pairs: bool,
    /// The mutation that the nodes were built with, if any; the run is then expected to fail.
    pub mistake: Option<&'static str>,
    /// Whether to keep the logs and the history even if the run passes.
    pub keeps_logs: bool,
    /// Prints a progress line.
    pub say: fn(&str),
}

#[derive(Clone, Debug)]
pub struct Report {
    seed: u64,
    elapsed: Duration,
    operations: Vec<Operation>,
    tally: FaultTally,
    spans: Vec<FaultSpan>,
    terms: usize,
    watch_resumes: usize,
    published: usize,
    versions: usize,
    check_result: CheckResult,
}

/// Runs `plan` with data and logs under `dir`. The logs and the history are kept if the run fails.
pub async fn run(plan: &Plan, dir: &Path) -> anyhow::Result<Report> {
    std::fs::create_dir_all(dir).context("create the folder of the run")?;
    let data = tempfile::tempdir_in(dir).context("create the folder of the data")?;
    let logs = tempfile::tempdir_in(dir).context("create the folder of the logs")?;
    let result = run_and_check(plan, data.path(), logs.path()).await;
    if let Ok(report) = &result {
        let lines = report.operations.iter().map(|operation| format!("{operation}\n"));
        std::fs::write(logs.path().join("history"), lines.collect::<String>()).context("write the history")?;
    }
    // A run with a mutation is expected to fail.
    let is_expected = plan.mistake.is_some() || result.as_ref().is_ok_and(|report| report.ensure_passed().is_ok());
    if is_expected && !plan.keeps_logs {
        return result;
    }
    let log_dir: PathBuf = logs.keep();
    (plan.say)(&format!("the logs are in {}", log_dir.display()));
    result
}

async fn run_and_check(plan: &Plan, data: &Path, logs: &Path) -> anyhow::Result<Report> {
    let started = Instant::now();
    let random = Random::new(plan.seed);
    let mut cluster = Cluster::launch(plan.nodes, data, logs).await?;
    let monitor = Monitor::start(&cluster);
    let watchers = Watchers::start(&cluster, &random).await?;
    let recorder = Recorder::start();
    let clients = Clients::start(&cluster, plan.clients, &recorder, &random);
    let publishers = Publishers::start(&cluster, &random).await?;
    let mut injector = FaultInjector {
        cluster: &mut cluster,
        recorder: recorder.clone(),
        monitor: &monitor,
        random: random.fork(10_000),
        in_pairs: plan.in_pairs,
        tally: FaultTally::new(&plan.kinds),
        spans: Vec::new(),
        violations: Vec::new(),
        say: plan.say,
    };
    inject_faults(plan, &mut injector).await?;
    injector.heal().await?;
    let (tally, spans) = (injector.tally.clone(), injector.spans.clone());
    let mut violations = std::mem::take(&mut injector.violations);
    clients.stop().await?;
    let published = publishers.stop().await?;
    let operations = recorder.operations();

    let (leader, _) = cluster.leader().await?;
    let (final_state, new_violations) =
        final_state::read(&cluster.http_addresses()[leader], cluster.api_key(), &published).await?;
    violations.extend(new_violations);
    let mut check_result = check_history(&operations, &final_state);
    let changes = final_state.values().flatten();
    let newest = changes.map(|change| change.index).max().unwrap_or(0);
    let events = watchers.wait_for_index(newest).await;
    violations.extend(events.iter().flat_map(|events| watchers::check(events, &final_state)));
    violations.extend(check_restarts(&mut cluster).await?);
    check_result.violations.extend(violations);
    Ok(Report {
        seed: plan.seed,
        elapsed: started.elapsed(),
        operations,
        tally,
        spans,
        terms: monitor.count(),
        watch_resumes: events.iter().map(|events| events.resumed).sum(),
        published: published.len(),
        versions: final_state.values().map(Vec::len).sum(),
        check_result,
    })
}

/// Injects faults until the plan is fulfilled, then retries the ineffective kinds a limited number of times.
async fn inject_faults(plan: &Plan, injector: &mut FaultInjector<'_>) -> anyhow::Result<()> {
    let end = Instant::now() + plan.duration;
    let (mut rounds, mut extra_rounds) = (0, 0);
    loop {
        let is_over = Instant::now() >= end && rounds >= plan.rounds;
        rounds += 1;
        let mut pending = if is_over {
            injector.tally.ineffective_kinds()
        } else {
            plan.kinds.clone()
        };
        extra_rounds += usize::from(is_over);
        if pending.is_empty() || extra_rounds > MAX_EXTRA_ROUNDS {
            return Ok(());
        }
        injector.random.shuffle(&mut pending);
        for kind in pending {
            injector.inject_and_recover(kind).await?;
        }
    }
}

/// Checks that the replicas are equal and unchanged by a restart: the log determines the state, and nothing is applied
/// twice.
async fn check_restarts(cluster: &mut Cluster) -> anyhow::Result<Vec<Violation>> {
    let (before, mut violations) = replicas::read(cluster).await?;
    // Killed nodes rebuild their state from the log; gracefully stopped ones find it on disk.
    for is_killed in [true, false] {
        if is_killed {
            for node in cluster.node_indices() {
                cluster.kill(node);
            }
        } else {
            cluster.stop()?;
        }
        for node in cluster.node_indices() {
            cluster.start_node(node)?;
        }
        cluster.wait_ready().await?;
        let (after, new_violations) = replicas::read(cluster).await?;
        violations.extend(new_violations);
        if after != before {
            let [old, new] = [&before, &after].map(|replicas| replicas.first().map(|replica| &replica.head));
            let evidence = format!("before it ended at {old:?}, after it at {new:?}");
            violations.push(Violation::new(ViolationKind::RestartChangedState, evidence));
        }
    }
    Ok(violations)
}

impl Report {
    /// Fails if a guarantee was violated, or if the run did not exercise something that it is meant to test.
    pub fn ensure_passed(&self) -> anyhow::Result<()> {
        let broken = self.check_result.violations.len();
        anyhow::ensure!(broken == 0, "{broken} violations");
        let ineffective = self.tally.ineffective_kinds();
        anyhow::ensure!(
            ineffective.is_empty(),
            "without effect, so that nothing is known: {ineffective:?}"
        );
        let CheckResult { ordered, undecided, .. } = self.check_result;
        let total = ordered + undecided;
        anyhow::ensure!(ordered > undecided, "{undecided} of {total} histories are undecided");
        anyhow::ensure!(self.watch_resumes > 0, "no watch went on after a break");
        anyhow::ensure!(self.published > 0, "nothing was published that people had approved");
        let (repeated, answered) = self.retry_counts();
        anyhow::ensure!(
            repeated == 0 || answered > 0,
            "no write that was sent again was answered"
        );
        // Only writes and reads must occur. The other outcomes depend on faults, whose effects were checked above.
        for (what, count) in self.outcome_counts().into_iter().take(2) {
            anyhow::ensure!(count > 0, "nothing was {what}");
        }
        Ok(())
    }

    pub(crate) fn violation_kinds(&self) -> BTreeSet<ViolationKind> {
        let violations = self.check_result.violations.iter();
        violations.map(|violation| violation.broken).collect()
    }

    fn failure_reasons(&self) -> BTreeMap<&str, usize> {
        let mut reasons = BTreeMap::new();
        for operation in &self.operations {
            if let Outcome::Refused(reason) | Outcome::Unknown(reason) = &operation.outcome {
                *reasons.entry(reason.as_str()).or_default() += 1;
            }
        }
        reasons
    }

    /// Returns the number of retried writes, and how many of those then got a definite response.
    fn retry_counts(&self) -> (usize, usize) {
        let repeated = || self.operations.iter().filter(|operation| operation.repeats > 0);
        let answered = repeated().filter(|operation| !operation.is_unknown());
        (repeated().count(), answered.count())
    }

    fn outcome_counts(&self) -> [(&'static str, usize); 5] {
        let count = |predicate: fn(&Outcome) -> bool| {
            let outcomes = self.operations.iter().map(|operation| &operation.outcome);
            outcomes.filter(|outcome| predicate(outcome)).count()
        };
        let unexpected = count(|outcome| matches!(outcome, Outcome::Mismatch | Outcome::Absent));
        [
            ("written", count(|outcome| matches!(outcome, Outcome::Written { .. }))),
            ("seen", count(|outcome| matches!(outcome, Outcome::Seen { .. }))),
            ("not as expected", unexpected),
            ("refused", count(|outcome| matches!(outcome, Outcome::Refused(_)))),
            ("unknown", count(|outcome| matches!(outcome, Outcome::Unknown(_)))),
        ]
    }
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "seed {}, {:.0} s", self.seed, self.elapsed.as_secs_f64())?;
        writeln!(formatter, "{} faults:\n{}", self.tally.total_injections(), self.tally)?;
        let outcomes = self.outcome_counts().map(|(what, count)| format!("{count} {what}"));
        let total = self.operations.len();
        writeln!(formatter, "{total} operations: {}", outcomes.join(", "))?;
        let reasons = self.failure_reasons();
        let reasons = reasons.iter().map(|(reason, count)| format!("{count} {reason}"));
        let reasons = reasons.collect::<Vec<_>>().join(", ");
        writeln!(formatter, "refused or unknown: {reasons}")?;
        let (repeated, answered) = self.retry_counts();
        writeln!(
            formatter,
            "{repeated} writes were sent again, {answered} of them were answered then"
        )?;
        writeln!(
            formatter,
            "{} versions, {} requests published, {} terms with a leader, watches went on {} times, {} histories put in order, {} undecided",
            self.versions,
            self.published,
            self.terms,
            self.watch_resumes,
            self.check_result.ordered,
            self.check_result.undecided
        )?;
        write!(formatter, "{}", availability::render(&self.operations, &self.spans))?;
        writeln!(formatter, "{} violations", self.check_result.violations.len())?;
        for violation in self.check_result.violations.iter().take(MAX_PRINTED_VIOLATIONS) {
            writeln!(formatter, "  {violation}")?;
        }
        Ok(())
    }
}
