//! A run: a cluster under load, faults one after the other, and in the end everything that was promised is looked at.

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

/// How often kinds of faults that had no effect are done again.
const MAX_EXTRA_ROUNDS: usize = 4;
/// Most violations that are shown.
const MAX_PRINTED_VIOLATIONS: usize = 20;

/// What a run does.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Gives the same faults and operations again, as far as times allow.
    pub seed: u64,
    /// Nodes of the cluster: 3 or 5.
    pub nodes: usize,
    /// Clients that read and write.
    pub clients: usize,
    /// Kinds of faults.
    pub kinds: Vec<FaultKind>,
    /// Faults go on for so long,
    pub duration: Duration,
    /// and until every kind was done so often.
    pub rounds: u32,
    /// Whether a fault may be done while another one goes on.
    pub in_pairs: bool,
    /// The mutation that the nodes were built with, if any; the run is then expected to fail.
    pub mistake: Option<&'static str>,
    /// Whether the logs and the history stay there also if nothing was wrong.
    pub keeps_logs: bool,
    /// Says what is done.
    pub say: fn(&str),
}

/// What a run found.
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

/// Runs `plan` with data and logs below `folder`; the logs and the history stay there if
/// anything was wrong.
pub async fn run(plan: &Plan, dir: &Path) -> anyhow::Result<Report> {
    std::fs::create_dir_all(dir).context("create the folder of the run")?;
    let data = tempfile::tempdir_in(dir).context("create the folder of the data")?;
    let logs = tempfile::tempdir_in(dir).context("create the folder of the logs")?;
    let result = run_and_check(plan, data.path(), logs.path()).await;
    if let Ok(report) = &result {
        let lines = report.operations.iter().map(|operation| format!("{operation}\n"));
        std::fs::write(logs.path().join("history"), lines.collect::<String>()).context("write the history")?;
    }
    // Who makes a mistake is expected to fail.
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
    let mut cluster = Cluster::start(plan.nodes, None, (data, logs)).await?;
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
    let newest = final_state
        .values()
        .flatten()
        .map(|change| change.index)
        .max()
        .unwrap_or(0);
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

/// Does faults until the plan is fulfilled. Kinds without effect are done again, but not for ever.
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

/// The replicas are equal, and the same after a restart: the log gives the state, and nothing is applied twice.
async fn check_restarts(cluster: &mut Cluster) -> anyhow::Result<Vec<Violation>> {
    let (before, mut violations) = replicas::read(cluster).await?;
    // Nodes that were killed make their state of the log again; those that were told to stop find it on the disk.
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
            let audit_head =
                |replicas: &[replicas::Replica]| format!("{:?}", replicas.first().map(|replica| &replica.head));
            let evidence = format!(
                "before it ended at {}, after it at {}",
                audit_head(&before),
                audit_head(&after)
            );
            violations.push(Violation::new(ViolationKind::RestartChangedState, evidence));
        }
    }
    Ok(violations)
}

impl Report {
    /// Fails when a promise was broken, or when the run says nothing about something that it is for.
    pub fn ensure_passed(&self) -> anyhow::Result<()> {
        let broken = self.check_result.violations.len();
        anyhow::ensure!(broken == 0, "{broken} violations");
        let ineffective = self.tally.ineffective_kinds();
        anyhow::ensure!(
            ineffective.is_empty(),
            "without effect, so that nothing is known: {ineffective:?}"
        );
        let CheckResult { ordered, undecided, .. } = self.check_result;
        anyhow::ensure!(
            ordered > undecided,
            "{undecided} of {} histories are undecided",
            ordered + undecided
        );
        anyhow::ensure!(self.watch_resumes > 0, "no watch went on after a break");
        anyhow::ensure!(self.published > 0, "nothing was published that people had approved");
        let (repeated, answered) = self.retry_counts();
        anyhow::ensure!(
            repeated == 0 || answered > 0,
            "no write that was sent again was answered"
        );
        // The others come with the faults, and each kind of fault has shown its effect.
        for (what, count) in self.outcome_counts().into_iter().take(2) {
            anyhow::ensure!(count > 0, "nothing was {what}");
        }
        Ok(())
    }

    /// Every promise that was broken.
    pub fn violation_kinds(&self) -> BTreeSet<ViolationKind> {
        let violations = self.check_result.violations.iter();
        violations.map(|violation| violation.broken).collect()
    }

    /// How often operations failed for each reason.
    fn failure_reasons(&self) -> BTreeMap<&str, usize> {
        let mut reasons = BTreeMap::new();
        for operation in &self.operations {
            if let Outcome::Refused(reason) | Outcome::Unknown(reason) = &operation.outcome {
                *reasons.entry(reason.as_str()).or_default() += 1;
            }
        }
        reasons
    }

    /// Writes that were sent again with their idempotency key, and those of them that then were answered.
    fn retry_counts(&self) -> (usize, usize) {
        let repeated = || self.operations.iter().filter(|operation| operation.repeats > 0);
        (
            repeated().count(),
            repeated().filter(|operation| !operation.is_unknown()).count(),
        )
    }

    fn outcome_counts(&self) -> [(&'static str, usize); 5] {
        let count = |predicate: fn(&Outcome) -> bool| {
            let outcomes = self.operations.iter().map(|operation| &operation.outcome);
            outcomes.filter(|outcome| predicate(outcome)).count()
        };
        [
            ("written", count(|outcome| matches!(outcome, Outcome::Written { .. }))),
            ("seen", count(|outcome| matches!(outcome, Outcome::Seen { .. }))),
            (
                "not as expected",
                count(|outcome| matches!(outcome, Outcome::Mismatch | Outcome::Absent)),
            ),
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
        writeln!(
            formatter,
            "{} operations: {}",
            self.operations.len(),
            outcomes.join(", ")
        )?;
        let reasons = self.failure_reasons();
        let reasons = reasons.iter().map(|(reason, count)| format!("{count} {reason}"));
        writeln!(
            formatter,
            "refused or unknown: {}",
            reasons.collect::<Vec<_>>().join(", ")
        )?;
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
