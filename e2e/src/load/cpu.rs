//! Compares builds of the node by CPU time per operation, which varies less than throughput on a shared machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, ValueEnum};

use super::clients::{fill, fill_etcd, open_clients, open_etcd_clients, open_http2_clients, open_publishers};
use super::compare::max_memory_kib;
use super::drive::{Client, Plan, drive};
use super::etcd::LocalEtcd;
use super::http::Operation;
use super::options::{LoadOptions, MAX_OPERATIONS, Target};
use super::report::{median_ratio, table};
use crate::harness::nodes::{self, LocalNodes};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_launcher::processes::Process;

#[derive(Clone, Debug, Args)]
pub struct CpuOptions {
    /// The `confman-node` binaries to compare, built with the same settings.
    #[arg(required = true)]
    binaries: Vec<PathBuf>,
    /// What to measure.
    #[arg(long, value_delimiter = ',', default_value = "read,write,publish")]
    operations: Vec<Scenario>,
    /// Also measures etcd's writes, and compares the binaries with them instead of with the first binary. Peak memory is
    /// comparable only with `--operations write`.
    #[arg(long)]
    against_etcd: bool,
    #[command(flatten)]
    load: LoadOptions,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Scenario {
    /// Stale reads over HTTP/1.
    Read,
    /// Linearizable reads over HTTP/2.
    LinearizableRead,
    /// Direct writes over HTTP/2.
    Write,
    /// Submit, approve and publish.
    Publish,
}

struct Sample {
    cpu_micros: f64,
    per_second: f64,
    peak_kib: u64,
}

/// The samples of each round, by scenario, number of clients and binary.
type Samples<'a> = BTreeMap<(Scenario, usize, &'a Path), Vec<Sample>>;

const DEFAULT_CLIENTS: &[u16] = &[256];

/// Measures each binary in turn, on a new cluster in every round, and returns a table of the median rounds.
pub async fn measure(options: &CpuOptions, dir: &Path) -> anyhow::Result<String> {
    let mut samples = Samples::new();
    let new_dir = || tempfile::tempdir_in(dir).context("create a directory for a round");
    for _ in 0..options.load.rounds {
        for binary in &options.binaries {
            measure_node(options, binary, new_dir()?.path(), &mut samples).await?;
        }
        if options.against_etcd {
            measure_etcd(&options.load, new_dir()?.path(), &mut samples).await?;
        }
    }
    let etcd = options.against_etcd.then_some(&options.load.etcd);
    let baseline = etcd.or(options.binaries.first()).context("no binary to measure")?;
    Ok(to_markdown(&samples, baseline))
}

async fn measure_node<'a>(
    options: &CpuOptions,
    binary: &'a Path,
    dir: &Path,
    samples: &mut Samples<'a>,
) -> anyhow::Result<()> {
    let (load, issuer) = (&options.load, TokenIssuer::new());
    let cluster_options = nodes::Options {
        program: binary.to_owned(),
        folder: dir.to_owned(),
        nodes: usize::from(load.nodes),
        identity: issuer.identity()?,
    };
    let cluster = LocalNodes::start(&cluster_options).await?;
    let target = Target::local(&cluster, &issuer);
    fill(load, load.keys, &target).await?;
    let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
    for (run, clients) in (1..).zip(load.client_counts(DEFAULT_CLIENTS)) {
        for &scenario in &options.operations {
            let (plan, first) = (load.plan(clients), run * MAX_OPERATIONS);
            let sample = match scenario {
                Scenario::Read => {
                    let clients = open_clients(&target, clients, load.work(Operation::GetStale)).await?;
                    take_sample(plan, clients, first, target.processes).await
                }
                Scenario::LinearizableRead => {
                    let work = load.work(Operation::GetLinearizable);
                    let clients = open_http2_clients(&target, clients, work).await?;
                    take_sample(plan, clients, first, target.processes).await
                }
                Scenario::Write => {
                    let clients = open_http2_clients(&target, clients, load.work(Operation::Put)).await?;
                    take_sample(plan, clients, first, target.processes).await
                }
                Scenario::Publish => {
                    let clients = open_publishers(load, &target, &tokens, clients).await?;
                    take_sample(plan, clients, first, target.processes).await
                }
            };
            let sample = sample.with_context(|| format!("{scenario:?} with {}", binary.display()))?;
            samples.entry((scenario, clients, binary)).or_default().push(sample);
        }
    }
    cluster.stop()
}

async fn measure_etcd<'a>(load: &'a LoadOptions, dir: &Path, samples: &mut Samples<'a>) -> anyhow::Result<()> {
    let cluster = LocalEtcd::start(&load.etcd, dir, usize::from(load.nodes)).await?;
    fill_etcd(load, &cluster).await?;
    for (run, clients) in (1..).zip(load.client_counts(DEFAULT_CLIENTS)) {
        let opened = open_etcd_clients(&cluster, clients, load.work(Operation::Put));
        let sample = take_sample(load.plan(clients), opened, run * MAX_OPERATIONS, cluster.processes()).await;
        let rounds = samples.entry((Scenario::Write, clients, &load.etcd)).or_default();
        rounds.push(sample.context("write to etcd")?);
    }
    Ok(())
}

fn to_markdown(samples: &Samples<'_>, baseline: &Path) -> String {
    let cpu_times = |rounds: &Vec<Sample>| -> Vec<f64> { rounds.iter().map(|round| round.cpu_micros).collect() };
    let rows = samples.iter().filter_map(|(&(scenario, clients, binary), rounds)| {
        let compared = samples.get(&(scenario, clients, baseline));
        let ratio = compared.and_then(|compared| median_ratio(&cpu_times(rounds), &cpu_times(compared)));
        let mut sorted: Vec<&Sample> = rounds.iter().collect();
        sorted.sort_by(|one, other| one.cpu_micros.total_cmp(&other.cpu_micros));
        let median = sorted.get(sorted.len() / 2)?;
        Some(vec![
            format!("{scenario:?}"),
            clients.to_string(),
            binary.display().to_string(),
            format!("{:.1}", median.cpu_micros),
            format!("{:.1}–{:.1}", sorted.first()?.cpu_micros, sorted.last()?.cpu_micros),
            ratio.map_or_else(String::new, |ratio| format!("{ratio:.2}×")),
            format!("{:.0}", median.per_second),
            (median.peak_kib / 1024).to_string(),
        ])
    });
    let head = [
        "Operation",
        "Clients",
        "Binary",
        "CPU µs, all nodes",
        "Range",
        "CPU ratio",
        "per second",
        "Peak MiB",
    ];
    table(&head, &rows.collect::<Vec<_>>())
}

async fn take_sample<C: Client>(plan: Plan, clients: Vec<C>, first: u64, nodes: &[Process]) -> anyhow::Result<Sample> {
    let cpu_time = || nodes.iter().map(Process::cpu_time).sum::<Duration>();
    let before = cpu_time();
    // A warm-up would use CPU time for operations that are not counted.
    let plan = Plan {
        warm_up: Duration::ZERO,
        ..plan
    };
    let measured = drive(plan, clients, first).await?.without_failures()?;
    let operations = f64::from(u32::try_from(measured.operations)?);
    Ok(Sample {
        cpu_micros: cpu_time().saturating_sub(before).as_secs_f64() * 1e6 / operations,
        per_second: measured.per_second(),
        peak_kib: max_memory_kib(nodes, |memory| memory.peak_kib),
    })
}
