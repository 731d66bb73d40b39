//! Counts one node's instructions and allocations for each operation, with callgrind. Unlike times, the counts hardly
//! depend on the machine's other work. They cover all of the node's threads, but not the kernel.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, ValueEnum};

use super::application::{self, get_request};
use super::clients::{fill, open_clients, open_publishers};
use super::drive::{Client, Plan, drive};
use super::http::Operation;
use super::options::{LoadOptions, MAX_OPERATIONS, Target};
use super::report::{median, table};
use super::{etcd, wrapper};
use crate::harness::nodes::{self, LocalNodes};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_launcher::processes::workspace_binary;

const CLIENTS: usize = 16;
const KEYS: u64 = 300;
/// The namespace whose view `application::fill` fills.
const APP: &str = "/shop/team/app";
/// Reads are cheap, so it takes more of them to outweigh the node's timers.
const READS_PER_WRITE: u32 = 10;
/// Limit for one batch of operations; a node is about 50 times slower under callgrind.
const TIMEOUT: Duration = Duration::from_mins(20);
/// Counting is off at first, so that the node starts within the usual timeouts.
const LAUNCH: &str = "exec valgrind --tool=callgrind --trace-children=yes --instr-atstart=no \
                      --callgrind-out-file=\"${0%/*}/callgrind.out\"";
/// The functions through which Rust code allocates, as opposed to growing an allocation. They are mimalloc's, in C, so
/// LTO does not inline them as it does `__rust_alloc`. The embedded C++ databases call `malloc` and `new` instead.
const ALLOCATOR_ENTRIES: [&str; 2] = ["mi_malloc_aligned", "mi_zalloc_aligned"];

/// The cost of one operation.
#[derive(Clone, Copy)]
struct Cost {
    instructions: f64,
    /// `None` if the profile does not name the allocator, as that of a stripped binary.
    allocations: Option<f64>,
}

#[derive(Clone, Debug, Args)]
pub struct InstructionOptions {
    /// The `confman-node` binaries to compare. Default: the one next to this program.
    binaries: Vec<PathBuf>,
    /// What to measure.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "write,publish,read,consul-key,consul-view"
    )]
    operations: Vec<Scenario>,
    /// Number of counted writes of each kind; there are ten times as many reads.
    #[arg(long, default_value_t = 480, value_parser = clap::value_parser!(u32).range(16..=10_000))]
    count: u32,
    /// Number of rounds; each round measures every binary in turn.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10))]
    rounds: u32,
    /// Directory that gets the last round's profiles, for `callgrind_annotate`: OPERATION.N.callgrind for binary N.
    #[arg(long)]
    keep: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Scenario {
    /// Direct writes, validated by a schema.
    Write,
    /// Submit, approve and publish.
    Publish,
    /// Stale reads of one key.
    Read,
    /// Reads of one key through Consul's protocol.
    ConsulKey,
    /// Reads of a cached view of 300 keys through Consul's protocol.
    ConsulView,
}

impl Scenario {
    fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Publish => "publish",
            Self::Read => "read",
            Self::ConsulKey => "consul-key",
            Self::ConsulView => "consul-view",
        }
    }
}

/// Measures each binary in turn, on a new node in every round, and returns a table of the medians.
pub async fn measure(options: &InstructionOptions, dir: &Path) -> anyhow::Result<String> {
    let found = Command::new("valgrind").arg("--version").output();
    found.context("run valgrind, which this benchmark needs")?;
    let mut binaries = options.binaries.clone();
    if binaries.is_empty() {
        binaries.push(workspace_binary("confman-node")?);
    }
    if let Some(keep) = &options.keep {
        std::fs::create_dir_all(keep).with_context(|| format!("create {}", keep.display()))?;
    }
    let mut samples = BTreeMap::<(Scenario, usize), Vec<Cost>>::new();
    for (index, binary) in (0..options.rounds).flat_map(|_| binaries.iter().enumerate()) {
        let counts = Box::pin(measure_binary(options, binary, index + 1, dir)).await;
        for (scenario, count) in counts.with_context(|| format!("measure {}", binary.display()))? {
            samples.entry((scenario, index)).or_default().push(count);
        }
    }
    let count = |key: (Scenario, usize)| median(samples.get(&key)?.iter().map(|cost| cost.instructions));
    let rows = samples.iter().filter_map(|(&(scenario, index), costs)| {
        let (own, first) = (count((scenario, index))?, count((scenario, 0))?);
        let allocations = median(costs.iter().filter_map(|cost| cost.allocations));
        Some(vec![
            scenario.name().to_owned(),
            binaries[index].display().to_string(),
            format!("{own:.0}"),
            format!("{:.3}×", own / first),
            allocations.map_or_else(|| "n/a".to_owned(), |allocations| format!("{allocations:.1}")),
        ])
    });
    let head = [
        "Operation",
        "Binary",
        "Instructions each",
        "Against the first binary",
        "Allocations each",
    ];
    Ok(format!(
        "One node under callgrind, {CLIENTS} clients, {} writes or {} reads for each line.\n\n{}",
        options.count,
        options.count * READS_PER_WRITE,
        table(&head, &rows.collect::<Vec<_>>())
    ))
}

/// Returns the cost per operation of each scenario. `number` names the profiles that are kept.
async fn measure_binary(
    options: &InstructionOptions,
    binary: &Path,
    number: usize,
    dir: &Path,
) -> anyhow::Result<Vec<(Scenario, Cost)>> {
    let dir = tempfile::tempdir_in(dir).context("create a directory for a round")?;
    let issuer = TokenIssuer::new();
    let node = nodes::Options {
        program: wrapper::write(binary, dir.path(), LAUNCH)?,
        folder: dir.path().to_owned(),
        nodes: 1,
        identity: issuer.identity()?,
    };
    let load = LoadOptions {
        clients: Vec::new(),
        seconds: TIMEOUT.as_secs(),
        rounds: 1,
        value_bytes: 256,
        keys: 100,
        nodes: 1,
        rate: None,
        etcd: etcd::default_binary(),
    };
    let cluster = LocalNodes::start(&node).await?;
    let target = Target::local(&cluster, &issuer);
    fill(&load, load.keys, &target).await?;
    application::fill(&cluster, "/shop", KEYS).await?;
    let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
    let pid = cluster.processes()[0].id();
    control(pid, "--instr=on")?;

    let mut counts = Vec::new();
    for (run, &scenario) in (1..).zip(&options.operations) {
        let operations = match scenario {
            Scenario::Write | Scenario::Publish => options.count,
            Scenario::Read | Scenario::ConsulKey | Scenario::ConsulView => options.count * READS_PER_WRITE,
        };
        let (first, counted) = (run * MAX_OPERATIONS, u64::from(operations));
        let warmed = run_scenario(scenario, &load, &target, &tokens, first, counted / 4).await;
        warmed.with_context(|| format!("warm up {}", scenario.name()))?;
        control(pid, "--zero")?;
        let done = run_scenario(scenario, &load, &target, &tokens, first + counted, counted).await;
        done.with_context(|| format!("run {}", scenario.name()))?;
        control(pid, "--dump")?;
        // Callgrind numbers its dumps from 1.
        let dump = dir.path().join(format!("callgrind.out.{run}"));
        let profile = std::fs::read(&dump).context("read callgrind's profile")?;
        let text = String::from_utf8_lossy(&profile);
        let cost = Cost {
            instructions: total_instructions(&text).context("the profile has no total")? / f64::from(operations),
            allocations: total_allocations(&text).map(|total| total / f64::from(operations)),
        };
        counts.push((scenario, cost));
        if let Some(keep) = &options.keep {
            let file = keep.join(format!("{}.{number}.callgrind", scenario.name()));
            std::fs::write(&file, &profile).with_context(|| format!("write {}", file.display()))?;
        }
    }
    cluster.stop()?;
    Ok(counts)
}

async fn run_scenario(
    scenario: Scenario,
    load: &LoadOptions,
    target: &Target<'_>,
    tokens: &[String; 2],
    first_sequence: u64,
    operations: u64,
) -> anyhow::Result<()> {
    let path = match scenario {
        Scenario::Write => {
            let writers = open_clients(target, CLIENTS, load.work(Operation::Put)).await?;
            return run_operations(writers, first_sequence, operations).await;
        }
        Scenario::Publish => {
            let publishers = open_publishers(load, target, tokens, CLIENTS).await?;
            return run_operations(publishers, first_sequence, operations).await;
        }
        Scenario::Read => {
            let readers = open_clients(target, CLIENTS, load.work(Operation::GetStale)).await?;
            return run_operations(readers, first_sequence, operations).await;
        }
        Scenario::ConsulKey => format!("/v1/kv{APP}/{}", super::key(KEYS - 1, KEYS)),
        Scenario::ConsulView => format!("/v1/kv{APP}/?recurse"),
    };
    let requests: Arc<[String]> = [get_request(&path, target.api_key, "accept: */*")].into();
    let readers = application::open_readers(&target.http[0], &requests, CLIENTS).await?;
    run_operations(readers, first_sequence, operations).await
}

async fn run_operations<C: Client>(clients: Vec<C>, first_sequence: u64, operations: u64) -> anyhow::Result<()> {
    let plan = Plan::fixed_count(CLIENTS, operations, TIMEOUT);
    let done = drive(plan, clients, first_sequence)
        .await?
        .without_failures()?
        .operations;
    anyhow::ensure!(done == operations, "only {done} of {operations} operations ran in time");
    Ok(())
}

/// Returns once callgrind has carried out the command.
fn control(pid: u32, option: &str) -> anyhow::Result<()> {
    let output = Command::new("callgrind_control")
        .arg(option)
        .arg(pid.to_string())
        .output();
    let output = output.context("run callgrind_control")?;
    // Its exit status is 0 even if it finds no such process.
    let (stdout, stderr) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    anyhow::ensure!(stdout.contains("OK."), "callgrind_control {option}: {stdout}{stderr}");
    Ok(())
}

fn total_instructions(profile: &str) -> Option<f64> {
    let totals = profile.lines().rev().find_map(|line| line.strip_prefix("totals:"))?;
    totals.trim().parse().ok()
}

/// Adds up the calls of [`ALLOCATOR_ENTRIES`]. Returns `None` if there are none.
fn total_allocations(profile: &str) -> Option<f64> {
    let mut allocator_ids = BTreeSet::new();
    let (mut calls_allocator, mut total) = (false, None);
    for (field, value) in profile.lines().filter_map(|line| line.split_once('=')) {
        match field {
            "fn" | "cfn" => {
                let (id, name) = split_function(value);
                if ALLOCATOR_ENTRIES.contains(&name) {
                    allocator_ids.insert(id);
                }
                calls_allocator = allocator_ids.contains(id);
            }
            // The line before names the called function.
            "calls" if calls_allocator => {
                let calls: f64 = value.split(' ').next()?.parse().ok()?;
                *total.get_or_insert(0.0) += calls;
            }
            _ => {}
        }
    }
    total
}

/// Returns the ID and name of a function. Callgrind writes `(ID) NAME` at first and then only `(ID)`, or always `NAME`
/// under `--compress-strings=no`. It appends `'CALLER` under `--separate-callers`.
fn split_function(text: &str) -> (&str, &str) {
    let compressed = text.strip_prefix('(').and_then(|rest| rest.split_once(')'));
    let (id, name) = compressed.unwrap_or((text, text));
    (id, name.split('\'').next().unwrap_or(name).trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_comes_from_the_totals_line() {
        let total = total_instructions("events: Ir\nsummary: 7\n\nfn=(1) main\n0 9\n\ntotals: 5000000000\n");
        assert_eq!(total.map(|total| total.to_string()).as_deref(), Some("5000000000"));
        assert!(total_instructions("events: Ir\n").is_none());
    }

    #[test]
    fn allocations_are_the_calls_of_the_allocator() {
        let count = |profile: &str| total_allocations(profile).map(|total| total.to_string());
        let compressed = "fn=(1) mi_malloc_aligned\ncfn=(2) mi_malloc_aligned_at\ncalls=100 0\n0 9\n\
                          fn=(3) read\ncfn=(1)\ncalls=5 0\n0 9\ncfn=(4) mi_zalloc_aligned\ncalls=2 0\n0 9\n\
                          fn=(5) write\ncfn=(4)\ncalls=1 0\n0 9\ncfn=(3)\ncalls=100 0\n0 9\n";
        assert_eq!(count(compressed).as_deref(), Some("8"));

        let with_callers = "fn=read'main\ncfn=mi_malloc_aligned'read'main\ncalls=3 0\n0 9\n\
                            cfn=mi_find_page'mi_malloc_aligned'read\ncalls=100 0\n0 9\n";
        assert_eq!(count(with_callers).as_deref(), Some("3"));
        assert_eq!(count("fn=(1) main\ncfn=(2) 0x0000000000401000\ncalls=3 0\n0 9\n"), None);
    }
}
