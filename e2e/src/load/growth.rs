//! Scaling benchmarks: how node count, value size, key count and history length affect throughput, memory and restart
//! time, and what a backlog of unsettled changes costs.

mod backlog;
mod bystander;
mod cpu_clock;
mod session;
mod unsettled;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Args;
use clap::builder::PossibleValuesParser;
use confman_api::internal::Identity;
use serde_json::json;

use self::unsettled::{Comparison, SCENARIOS};
use super::clients::fill;
use super::compare::{Findings, LoadOptions, Target, Task, max_memory_kib};
use super::etcd;
use super::http::Operation;
use super::{plot, report};
use crate::harness::nodes::{self, LocalNodes};
use confman_launcher::processes::{Process, workspace_binary};

/// The name that selects all of `SCENARIOS`.
const UNSETTLED: &str = "unsettled";
/// Client count of each measurement. Fewer clients would wait for the disk, more for each other.
const CLIENTS: u16 = 64;
/// The size from which each series varies one dimension.
const BASELINE: Size = Size {
    nodes: 3,
    value_bytes: 256,
    keys: 1_000,
    versions: 0,
};
/// Maximum wait for background compaction to finish.
const SETTLE_TIMEOUT: Duration = Duration::from_mins(5);
/// Minimum versions per key in the history measurements.
const VERSIONS_PER_KEY: u64 = 10;
/// Beyond this many keys, a longer history adds versions per key instead.
const MAX_KEYS_WITH_HISTORY: u64 = 100_000;
/// Rounds in which the node with history alternates with a fresh control node, because a shared machine's speed drifts
/// during the fill.
const CONTROLLED_ROUNDS: usize = 4;
const TASKS: [Task; 2] = [
    Task::Each(Operation::Put, "put", &[CLIENTS]),
    Task::Each(Operation::GetStale, "get", &[CLIENTS]),
];

/// The scenarios and sizes to measure.
#[derive(Clone, Debug, Args)]
pub struct GrowthOptions {
    /// The `confman-node` binary. Default: the one next to this program.
    binary: Option<PathBuf>,
    /// Runs only these scenarios; `unsettled` stands for all that are listed after it.
    #[arg(long, value_delimiter = ',', value_parser = scenario_names())]
    only: Vec<String>,
    /// Numbers of nodes.
    #[arg(long, value_delimiter = ',', default_value = "1,3,5", value_parser = clap::value_parser!(u8).range(1..=7))]
    nodes: Vec<u8>,
    /// Sizes of a value in bytes.
    #[arg(long, value_delimiter = ',', default_value = "16,256,4096,65536,1048576", value_parser = clap::value_parser!(u32).range(16..=1_048_576))]
    value_bytes: Vec<u32>,
    /// Numbers of keys.
    #[arg(long, value_delimiter = ',', default_value = "1000,10000,100000,1000000", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    keys: Vec<u64>,
    /// Numbers of versions, each with its audit event, to write to one node before 1,000 keys are measured. They are
    /// spread over at most 100,000 keys, with ten or more each.
    #[arg(long, value_delimiter = ',', default_value = "10000,1000000,10000000", value_parser = clap::value_parser!(u64).range(10_000..=10_000_000))]
    versions: Vec<u64>,
    /// Duration of each measurement of throughput, in seconds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=120))]
    seconds: u64,
}

impl GrowthOptions {
    fn selects(&self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|selected| selected == name)
    }
}

fn scenario_names() -> PossibleValuesParser {
    let mut names = vec!["nodes", "values", "keys", "versions", UNSETTLED];
    names.extend(SCENARIOS.map(|scenario| scenario.name));
    PossibleValuesParser::new(names)
}

#[derive(Clone, Copy, Debug)]
struct Size {
    nodes: u8,
    value_bytes: u32,
    keys: u64,
    /// Number of versions written before the measurement.
    versions: u64,
}

/// Operations per second.
#[derive(Clone, Copy, Debug)]
struct Rates {
    writes: f64,
    reads: f64,
}

impl Rates {
    fn from_findings(findings: &Findings) -> anyhow::Result<Self> {
        let rate = |operation| findings.report().per_second(operation).context("nothing was measured");
        Ok(Self {
            writes: rate("put")?,
            reads: rate("get")?,
        })
    }
}

#[derive(Clone, Debug)]
struct Point {
    size: Size,
    rates: Rates,
    /// Rates of a fresh cluster, measured in alternating rounds; only for sizes with history.
    control: Option<Rates>,
    /// Resident memory of the largest node after the load.
    memory_kib: u64,
    /// Time from restarting a killed node until it is ready.
    restart: Duration,
}

/// The results for sizes that vary in one dimension.
#[derive(Clone, Debug)]
struct Series {
    /// The dimension, as used in file names.
    name: &'static str,
    title: &'static str,
    label: fn(&Size) -> String,
    points: Vec<Point>,
}

/// A series to measure: file name, title, label function and sizes.
type SeriesSpec = (&'static str, &'static str, fn(&Size) -> String, Vec<Size>);

#[derive(Clone, Debug)]
pub struct GrowthReport {
    series: Vec<Series>,
    comparisons: Vec<Comparison>,
    seconds: u64,
}

/// Each size runs on a new cluster.
pub async fn measure(growth: &GrowthOptions, dir: &Path, progress: fn(&str)) -> anyhow::Result<GrowthReport> {
    let binary = growth
        .binary
        .clone()
        .map_or_else(|| workspace_binary("confman-node"), Ok)?;
    let comparisons = measure_unsettled(growth, &binary, dir, progress).await?;
    let nodes = growth.nodes.iter().map(|&nodes| Size { nodes, ..BASELINE });
    let values = growth.value_bytes.iter().map(|&value_bytes| Size {
        value_bytes,
        ..BASELINE
    });
    let keys = growth.keys.iter().map(|&keys| Size { keys, ..BASELINE });
    let versions = growth.versions.iter().map(|&versions| Size {
        versions,
        // Every node stores the whole history anyway, and a single node fills in half the time.
        nodes: 1,
        ..BASELINE
    });
    let all: [SeriesSpec; 4] = [
        ("nodes", "Nodes", |size| size.nodes.to_string(), nodes.collect()),
        (
            "values",
            "Bytes of a value",
            |size| size.value_bytes.to_string(),
            values.collect(),
        ),
        ("keys", "Keys", |size| size.keys.to_string(), keys.collect()),
        (
            "versions",
            "Versions and audit events, one node",
            |size| size.versions.to_string(),
            versions.collect(),
        ),
    ];
    let mut series = Vec::new();
    for (name, title, label, sizes) in all {
        if !growth.selects(name) {
            continue;
        }
        let mut points = Vec::new();
        for size in sizes {
            progress(&format!("{title}: {}\n", label(&size)));
            points.push(measure_one(size, growth.seconds, &binary, dir, progress).await?);
        }
        series.push(Series {
            name,
            title,
            label,
            points,
        });
    }
    Ok(GrowthReport {
        series,
        comparisons,
        seconds: growth.seconds,
    })
}

/// A slow node may time out in one scenario, so the others are still measured and shown before this fails.
async fn measure_unsettled(
    growth: &GrowthOptions,
    binary: &Path,
    dir: &Path,
    progress: fn(&str),
) -> anyhow::Result<Vec<Comparison>> {
    let (mut comparisons, mut failures) = (Vec::new(), Vec::new());
    for scenario in &SCENARIOS {
        if growth.selects(UNSETTLED) || growth.selects(scenario.name) {
            progress(&format!("{}\n", scenario.name));
            match Box::pin(scenario.measure(binary, dir)).await {
                Ok(comparison) => comparisons.push(comparison),
                Err(error) => failures.push(format!("{}: {error:#}", scenario.name)),
            }
        }
    }
    if !failures.is_empty() {
        progress(&unsettled::to_markdown(&comparisons));
        anyhow::bail!("{}", failures.join("\n"));
    }
    Ok(comparisons)
}

async fn measure_one(size: Size, seconds: u64, binary: &Path, dir: &Path, progress: fn(&str)) -> anyhow::Result<Point> {
    let dir = tempfile::tempdir_in(dir).context("create a folder for the nodes")?;
    let options = |name: &str| nodes::Options {
        program: binary.to_owned(),
        folder: dir.path().join(name),
        nodes: usize::from(size.nodes),
        identity: Identity::default(),
    };
    let mut cluster = LocalNodes::start(&options("measured")).await?;
    let load = LoadOptions {
        clients: Vec::new(),
        seconds,
        rounds: 1,
        value_bytes: size.value_bytes,
        keys: size.keys,
        nodes: size.nodes,
        rate: None,
        etcd: etcd::default_binary(),
    };
    let mut findings = Findings::new(progress);
    let mut control = None;
    if size.versions == 0 {
        findings.measure_confman(&load, &TASKS, &target(&cluster)).await?;
    } else {
        let history_load = LoadOptions {
            keys: MAX_KEYS_WITH_HISTORY.min(size.versions / VERSIONS_PER_KEY),
            ..load.clone()
        };
        fill(&history_load, size.versions, &target(&cluster)).await?;
        let (new, mut control_findings) = (LocalNodes::start(&options("control")).await?, Findings::new(progress));
        for _ in 0..CONTROLLED_ROUNDS {
            wait_until_idle(cluster.processes()).await;
            control_findings.measure_confman(&load, &TASKS, &target(&new)).await?;
            wait_until_idle(new.processes()).await;
            findings.measure_confman(&load, &TASKS, &target(&cluster)).await?;
        }
        control = Some(Rates::from_findings(&control_findings)?);
    }
    Ok(Point {
        size,
        rates: Rates::from_findings(&findings)?,
        control,
        memory_kib: max_memory_kib(cluster.processes(), |memory| memory.now_kib),
        restart: cluster.restart(0).await?,
    })
}

fn target(cluster: &LocalNodes) -> Target<'_> {
    Target {
        http: &cluster.http,
        api_key: &cluster.api_key,
        people: None,
        processes: cluster.processes(),
    }
}

/// Waits until the nodes are idle. The database compacts for a while after a bulk fill, unlike in a cluster whose
/// history grew slowly.
pub(super) async fn wait_until_idle(processes: &[Process]) {
    let cpu_time = || processes.iter().map(Process::cpu_time).sum::<Duration>();
    let since = Instant::now();
    let mut before = cpu_time();
    while since.elapsed() < SETTLE_TIMEOUT {
        tokio::time::sleep(Duration::from_secs(2)).await;
        let now = cpu_time();
        if now.saturating_sub(before) < Duration::from_millis(200) {
            return;
        }
        before = now;
    }
}

impl GrowthReport {
    pub fn to_markdown(&self) -> String {
        let comparisons = unsettled::to_markdown(&self.comparisons);
        if self.series.is_empty() {
            return comparisons;
        }
        let about = format!(
            "{CLIENTS} clients, {} s for each figure; where nothing else is said {} nodes, values of {} bytes, {} keys.\n\
             Cost is relative to a new node, over {CONTROLLED_ROUNDS} alternating rounds.\n",
            self.seconds, BASELINE.nodes, BASELINE.value_bytes, BASELINE.keys
        );
        let tables = self.series.iter().map(|series| {
            let cells = |point: &Point| {
                let mut cells = vec![
                    (series.label)(&point.size),
                    format!("{:.0}", point.rates.writes),
                    format!("{:.0}", point.rates.reads),
                    format!("{}", point.memory_kib / 1024),
                    format!("{:.1}", point.restart.as_secs_f64()),
                ];
                if let Some(control) = point.control {
                    cells.push(format!("{:.2}×", control.writes / point.rates.writes));
                    cells.push(format!("{:.2}×", control.reads / point.rates.reads));
                }
                cells
            };
            let mut head = vec![series.title, "Writes/s", "Reads/s", "Memory MiB", "Ready after s"];
            if series.points.iter().any(|point| point.control.is_some()) {
                head.extend(["Write cost", "Read cost"]);
            }
            let rows: Vec<_> = series.points.iter().map(cells).collect();
            format!("\n{}", report::table(&head, &rows))
        });
        about + &tables.collect::<String>() + &comparisons
    }

    /// Writes the tables, the figures as JSON, and one chart per series.
    pub fn write(&self, dir: &Path) -> anyhow::Result<()> {
        let point = |point: &Point| {
            json!({
                "nodes": point.size.nodes,
                "valueBytes": point.size.value_bytes,
                "keys": point.size.keys,
                "versions": point.size.versions,
                "writesPerSecond": point.rates.writes,
                "readsPerSecond": point.rates.reads,
                "controlWritesPerSecond": point.control.map(|control| control.writes),
                "controlReadsPerSecond": point.control.map(|control| control.reads),
                "memoryKib": point.memory_kib,
                "readyAfterSeconds": point.restart.as_secs_f64(),
            })
        };
        let points = self.series.iter().flat_map(|series| &series.points);
        let points: Vec<_> = points.map(point).collect();
        let figures = json!({ "points": points, "unsettled": self.comparisons });
        report::write(dir, "growth", &self.to_markdown(), &figures)?;
        for series in &self.series {
            let axis: Vec<_> = series.points.iter().map(|point| (series.label)(&point.size)).collect();
            let writes = series.points.iter().map(|point| point.rates.writes).collect();
            let reads = series.points.iter().map(|point| point.rates.reads).collect();
            let lines: [plot::Line; 2] = [("writes/s", writes), ("reads/s", reads)];
            let path = dir.join(format!("growth-{}.svg", series.name));
            std::fs::write(&path, plot::chart(series.title, &axis, &lines))
                .with_context(|| format!("write {}", path.display()))?;
        }
        Ok(())
    }
}
