//! Measures what unsettled changes cost: each scenario compares a light case with a heavy one, on a new node each.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::Serialize;

use super::backlog::{Backlog, Work};
use super::bystander::{Bystander, Span, p99};
use super::cpu_clock::CpuReading;
use super::session::{Session, VIEWER};
use crate::harness::nodes::{LocalNodes, Options};
use crate::harness::people::{AUTHOR, TokenIssuer};
use crate::load::compare::max_memory_kib;
use crate::load::pages::median;
use crate::load::report;

/// The two nodes take turns, because a shared machine's speed drifts.
const ROUNDS: usize = 5;
const ROUND_TIME: Duration = Duration::from_millis(150);
/// How long the unrelated client writes to each node.
const BYSTANDER_TIME: Duration = Duration::from_secs(2);

pub(super) const SCENARIOS: [Scenario; 11] = [
    Scenario::tenfold("read-rollout-40", Work::ReadRollout, 4),
    Scenario::tenfold("read-rollout-60", Work::ReadRollout, 6),
    Scenario::tenfold("abort", Work::Abort, 4),
    Scenario::tenfold("start-another", Work::StartAnother, 4),
    Scenario::tenfold("list-activations", Work::ListActivations, 5),
    Scenario::tenfold("now-activations", Work::NowWithActivations, 5),
    Scenario::tenfold("end-activations", Work::EndActivations, 5),
    Scenario::tenfold("write-temporary", Work::WriteAmongTemporary, 10),
    Scenario::tenfold("now-temporary", Work::NowWithTemporary, 10),
    // A publisher is offered to promote a queued change, and to undo a running one.
    Scenario::now_against_viewer("now-queued", false),
    Scenario::now_against_viewer("now-running", true),
];

#[derive(Clone, Copy)]
pub(super) struct Scenario {
    pub(super) name: &'static str,
    light: (Work, usize),
    heavy: (Work, usize),
}

/// Each pair has the light case first.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Comparison {
    name: &'static str,
    cpu_ms: [f64; 2],
    latency_ms: [f64; 2],
    /// The light case's node is idle meanwhile.
    unrelated_write_p99_ms: [f64; 2],
    unrelated_writes: [usize; 2],
    peak_memory_kib: [u64; 2],
}

impl Scenario {
    const fn tenfold(name: &'static str, work: Work, size: usize) -> Self {
        Self {
            name,
            light: (work, size),
            heavy: (work, size * 10),
        }
    }

    const fn now_against_viewer(name: &'static str, is_running: bool) -> Self {
        Self {
            name,
            light: (
                Work::NowWithRollouts {
                    user: VIEWER,
                    is_running,
                },
                100,
            ),
            heavy: (
                Work::NowWithRollouts {
                    user: AUTHOR,
                    is_running,
                },
                100,
            ),
        }
    }

    pub(super) async fn measure(&self, binary: &Path, dir: &Path) -> anyhow::Result<Comparison> {
        let dir = tempfile::tempdir_in(dir).context("create a folder for the nodes")?;
        let mut light = Box::pin(Case::start(self.light, binary, &dir.path().join("light"))).await?;
        let mut heavy = Box::pin(Case::start(self.heavy, binary, &dir.path().join("heavy"))).await?;
        let mut runs = [Runs::default(), Runs::default()];
        for _ in 0..ROUNDS {
            light.repeat(ROUND_TIME, &mut runs[0]).await?;
            heavy.repeat(ROUND_TIME, &mut runs[1]).await?;
        }
        let peak_memory_kib = [light.peak_memory_kib(), heavy.peak_memory_kib()];

        // These writes come last, so that they count towards neither CPU time nor memory.
        let idle = light.write_while_idle().await?;
        let busy = heavy.write_while_busy().await?;
        let interval = median(idle.clone());
        Ok(Comparison {
            name: self.name,
            latency_ms: runs.each_ref().map(Runs::median_latency).map(millis),
            cpu_ms: runs.map(|case| millis(median(case.cpu_times))),
            unrelated_write_p99_ms: [p99(&idle, interval)?, p99(&busy, interval)?].map(millis),
            unrelated_writes: [idle.len(), busy.len()],
            peak_memory_kib,
        })
    }
}

#[derive(Default)]
struct Runs {
    cpu_times: Vec<Duration>,
    spans: Vec<Span>,
}

impl Runs {
    fn median_latency(&self) -> Duration {
        median(
            self.spans
                .iter()
                .map(|span| span.end.duration_since(span.start))
                .collect(),
        )
    }
}

/// A node with a backlog.
struct Case {
    node: LocalNodes,
    issuer: TokenIssuer,
    backlog: Backlog,
}

impl Case {
    async fn start((work, size): (Work, usize), binary: &Path, dir: &Path) -> anyhow::Result<Self> {
        let issuer = TokenIssuer::new();
        let options = Options {
            program: binary.to_owned(),
            folder: dir.to_owned(),
            nodes: 1,
            identity: issuer.identity()?,
        };
        let node = LocalNodes::start(&options).await?;
        let session = Session::open(&node.http[0], &issuer).await?;
        let backlog = Backlog::create(session, work, size).await;
        let backlog = backlog.with_context(|| format!("set up {work:?} at size {size}"))?;
        Ok(Self { node, issuer, backlog })
    }

    /// Does the work at least once, and adds each measurement to `runs`.
    async fn repeat(&mut self, time: Duration, runs: &mut Runs) -> anyhow::Result<()> {
        // The node may have closed the connection during the other node's turn.
        self.backlog.session = Session::open(&self.node.http[0], &self.issuer).await?;
        let process = &self.node.processes()[0];
        let deadline = Instant::now() + time;
        loop {
            let before = CpuReading::take(process)?;
            let started = Instant::now();
            let answer = self.backlog.perform().await?;
            runs.spans.push(started..Instant::now());
            runs.cpu_times.push(CpuReading::take(process)?.since(&before));
            self.backlog.check_and_reset(&answer).await?;
            if Instant::now() >= deadline {
                return Ok(());
            }
        }
    }

    fn peak_memory_kib(&self) -> u64 {
        max_memory_kib(self.node.processes(), |memory| memory.peak_kib)
    }

    async fn write_while_idle(&self) -> anyhow::Result<Vec<Duration>> {
        let bystander = Bystander::start(&self.node).await?;
        let started = Instant::now();
        tokio::time::sleep(BYSTANDER_TIME).await;
        let period = started..Instant::now();
        bystander.stop(&[period]).await
    }

    async fn write_while_busy(&mut self) -> anyhow::Result<Vec<Duration>> {
        let bystander = Bystander::start(&self.node).await?;
        let mut runs = Runs::default();
        self.repeat(BYSTANDER_TIME, &mut runs).await?;
        bystander
            .stop(&runs.spans)
            .await
            .context("write in an unrelated namespace")
    }
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

pub(super) fn to_markdown(comparisons: &[Comparison]) -> String {
    if comparisons.is_empty() {
        return String::new();
    }
    let pair = |[light, heavy]: [f64; 2]| format!("{light:.2}; {heavy:.2} ({:.1}×)", heavy / light);
    let mut rows = Vec::new();
    for comparison in comparisons {
        rows.push(vec![
            comparison.name.to_owned(),
            pair(comparison.cpu_ms),
            pair(comparison.latency_ms),
            pair(comparison.unrelated_write_p99_ms),
            comparison.unrelated_writes.map(|count| count.to_string()).join("; "),
            comparison
                .peak_memory_kib
                .map(|kib| (kib / 1024).to_string())
                .join("; "),
        ]);
    }
    let head = [
        "Scenario",
        "CPU ms",
        "Latency ms",
        "Unrelated write, p99 ms",
        "Unrelated writes",
        "Peak MiB",
    ];
    format!(
        "\nThe light case; the heavy case. Medians over {ROUNDS} alternating rounds.\n\
         Unrelated writes: on an idle node; during the heavy case.\n\n{}",
        report::table(&head, &rows)
    )
}
