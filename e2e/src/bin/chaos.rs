//! `chaos`: runs a cluster of real nodes under load and injected faults, and checks its consistency guarantees.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Parser, ValueEnum as _};
use confman_e2e::chaos::fault::FaultKind;
use confman_e2e::chaos::mutations::{expect_mutation_caught, run_all_mutations};
use confman_e2e::chaos::run::{Plan, run};
use confman_e2e::chaos::sandbox;
use tokio::signal::unix::{SignalKind, signal};

/// Needs root. Runs in its own Linux namespaces, which are removed on exit.
#[derive(Debug, Parser)]
struct Arguments {
    /// Seed that reproduces the faults and operations, as far as timing allows. Default: random.
    #[arg(long)]
    seed: Option<u64>,
    /// Number of nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(3..=7))]
    nodes: u8,
    /// Number of clients that read and write.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=64))]
    clients: u8,
    /// Minimum duration of fault injection; it continues until every kind has run often enough.
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=86_400))]
    seconds: u64,
    /// Minimum number of injections of each kind of fault.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    rounds: u32,
    /// Kinds of faults to inject. Default: all.
    #[arg(long, value_delimiter = ',')]
    kinds: Vec<FaultKind>,
    /// Inject every other fault during a slow link, a slow disk or clock skew.
    #[arg(long)]
    pairs: bool,
    /// Build the nodes with each storage and node patch of e2e/mutations in turn, and fail unless each is caught.
    #[arg(long)]
    mistakes: bool,
    /// Fail unless the run catches this mutation, which the nodes must have been built with; `make mutation-tests` does that.
    #[arg(long)]
    mistake: Option<String>,
    /// Keep the node logs and the history even if the run passes.
    #[arg(long)]
    keep_logs: bool,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    if sandbox::is_inside() {
        return runtime.block_on(run_until_signal(arguments));
    }
    if arguments.mistakes {
        let binary = std::env::current_exe().context("find this program")?;
        return runtime.block_on(run_all_mutations(&binary, arguments.seed.unwrap_or(1)));
    }
    // Must run on the main thread: the child process is killed when the thread that spawned it exits.
    let status = runtime.block_on(sandbox::enter())?;
    std::process::exit(status);
}

async fn run_until_signal(arguments: Arguments) -> anyhow::Result<()> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::select! {
        result = run_chaos(arguments) => result,
        _ = interrupt.recv() => anyhow::bail!("interrupted"),
        _ = terminate.recv() => anyhow::bail!("terminated"),
    }
}

async fn run_chaos(arguments: Arguments) -> anyhow::Result<()> {
    let mut seed = [0; 8];
    seed.copy_from_slice(&uuid::Uuid::new_v4().as_bytes()[..8]);
    let seed = arguments.seed.unwrap_or(u64::from_le_bytes(seed) >> 32);
    let kinds = if arguments.kinds.is_empty() {
        FaultKind::value_variants().to_vec()
    } else {
        arguments.kinds
    };
    let plan = Plan {
        seed,
        nodes: usize::from(arguments.nodes),
        clients: usize::from(arguments.clients),
        kinds,
        duration: Duration::from_secs(arguments.seconds),
        rounds: arguments.rounds,
        in_pairs: arguments.pairs,
        mistake: None,
        keeps_logs: arguments.keep_logs,
        say: print_line,
    };
    print_line(&format!("seed {seed}, {} nodes", plan.nodes));
    // Use the home directory's disk: on some systems the temporary directory is in memory.
    let home = std::env::var_os("HOME").map(PathBuf::from).context("HOME is not set")?;
    let dir = home.join(".cache/confman/chaos");
    if let Some(mutation) = &arguments.mistake {
        return expect_mutation_caught(mutation, plan, &dir).await;
    }
    let report = run(&plan, &dir).await;
    let report = report.with_context(|| format!("the run with seed {seed} did not end"))?;
    print_line(&report.to_string());
    report.ensure_passed().with_context(|| format!("seed {seed}"))
}

#[expect(clippy::print_stdout, reason = "the report is the tool's output")]
fn print_line(text: &str) {
    println!("{text}");
}
