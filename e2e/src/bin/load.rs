//! `load`: the benchmarks. Compares Confman's throughput with etcd, Consul and a bare HTTP server, on one machine in
//! one run.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Parser, Subcommand};
use confman_e2e::harness::nodes;
use confman_e2e::load::compare::{
    Findings, LoadOptions, QUICK_TASKS, STALE_READS, System, TASKS, Target, Task, WRITE_TASKS, WRITES,
};
use confman_e2e::load::consul::{self, ConsulOptions};
use confman_e2e::load::cpu::{self, CpuOptions};
use confman_e2e::load::growth::{self, GrowthOptions};
use confman_e2e::load::instructions::{self, InstructionOptions};
use confman_e2e::load::large_reads::{self, LargeReadOptions};
use confman_e2e::load::rollouts::{self, RolloutOptions};
use confman_e2e::load::{
    activity, bare, change_sets, limits, memory, pages, pods, report, retention, scratch_dir, views, watches,
};

/// Measures on the loopback address only, unless `confman --url` names another.
#[derive(Debug, Parser)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    /// Directory for the report, as Markdown and JSON; the table is printed either way.
    #[arg(long, global = true)]
    report: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Confman, etcd and a bare HTTP server, in alternating rounds; what `make bench` runs.
    Compare(CompareOptions),
    /// Authenticated stale reads of Confman compared with the bare server, in alternating rounds.
    Reads(LoadOptions),
    /// Writes of Confman and etcd, in alternating rounds.
    Writes(LoadOptions),
    /// Confman alone, on nodes that the tool starts or on a running node.
    Confman {
        #[command(flatten)]
        load: LoadOptions,
        /// `host:port` of a running node (plain HTTP). Default: start local nodes.
        #[arg(long, requires = "api_key_file")]
        url: Option<String>,
        /// File with the API key of an admin of `/`.
        #[arg(long)]
        api_key_file: Option<PathBuf>,
    },
    /// CPU time per operation of several builds of the node, in alternating rounds.
    Cpu(CpuOptions),
    /// Instructions per operation of one node, counted by callgrind. Needs valgrind.
    Instructions(InstructionOptions),
    /// Reads and long polls of Confman and Consul, in alternating rounds. Needs one open file per long poll.
    Consul(ConsulOptions),
    /// Reads of 200 values of 1 MB from a node as shipped, compared with one that keeps freed memory.
    LargeReads(LargeReadOptions),
    /// Reads of a withheld key, and publishes in a parent of many children, with and without rollouts.
    Rollouts(RolloutOptions),
    /// etcd alone.
    Etcd(LoadOptions),
    /// Scaling with the number of nodes, value size, number of keys, history and unsettled changes.
    Growth(GrowthOptions),
    /// Growth with retention on: a node with a history of publish requests, compared with one that has a tenth of them.
    Retention {
        /// Number of requests in the longer history.
        #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1_000..=1_000_000))]
        requests: u32,
        /// Duration of each round of each query, in seconds.
        #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=120))]
        seconds: u64,
    },
    /// Idle watches of one node: memory use, and the latency until a write reaches all of them.
    Watches {
        /// Number of watches.
        #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(1..=16_000))]
        count: u16,
        /// Number of measured writes.
        #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..=100))]
        writes: u16,
    },
    /// A namespace with many keys on one node: the cost of its last pages compared with its first.
    Pages {
        /// Number of keys in the namespace.
        #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(2_200..=100_000))]
        keys: u64,
        /// Page size, in keys.
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..=100))]
        limit: u16,
    },
    /// Change sets of 250, 500 and 1,000 keys: the time from the last approval until they can be read.
    ChangeSets {
        /// Number of nodes.
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
        nodes: u8,
    },
    /// The activity feed and search of one node with 1,000 namespaces and 100,000 keys and audit events.
    Activity,
    /// Effective views of one node, compared with a single-key read, the bare server and etcd's range read.
    Views {
        /// Leaves etcd out.
        #[arg(long)]
        confman_only: bool,
    },
    /// Many pods that start at once, and that all wait for a change. Needs one open file per pod.
    Pods {
        /// Number of pods.
        #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(1..=12_000))]
        count: u16,
    },
    /// Peak memory under 64 writers of 1 MiB.
    Memory {
        /// Number of nodes.
        #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=7))]
        nodes: u8,
        /// Runs a single node in a cgroup with this limit in MiB; needs root.
        #[arg(long, conflicts_with = "nodes", value_parser = clap::value_parser!(u64).range(128..=65_536))]
        cgroup_mib: Option<u64>,
    },
    /// Peak memory of one node under the largest legal inputs. Fails if the node is killed or refuses one.
    Limits {
        /// Runs the node in a cgroup with this limit in MiB; needs root.
        #[arg(long, value_parser = clap::value_parser!(u64).range(128..=65_536))]
        cgroup_mib: Option<u64>,
        /// Runs only the scenarios whose name contains this text.
        #[arg(long, default_value = "")]
        only: String,
    },
    /// Runs the bare HTTP server; started by the other commands.
    #[command(hide = true)]
    Bare {
        #[arg(long)]
        port: u16,
        #[arg(long)]
        body_bytes: usize,
    },
}

#[derive(Debug, Args)]
struct CompareOptions {
    #[command(flatten)]
    load: LoadOptions,
    /// Measures only direct and reviewed writes, against etcd's writes.
    #[arg(long)]
    writes_only: bool,
    /// Measures only writes with 1, 256 and 1,024 clients and linearizable reads with 256, over equal connections.
    #[arg(long, conflicts_with = "writes_only")]
    quick: bool,
}

impl CompareOptions {
    /// Returns the name of the report, and what to measure for it.
    fn into_comparison(self) -> (&'static str, LoadOptions, &'static [Task], &'static [System]) {
        if self.quick {
            return ("quick", self.load, &QUICK_TASKS, &[System::Confman, System::Etcd]);
        }
        if self.writes_only {
            return ("writes", self.load, &WRITE_TASKS, &[System::Confman, System::Etcd]);
        }
        let systems = &[System::Confman, System::Etcd, System::Bare];
        ("comparison", self.load, &TASKS, systems)
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let dir = scratch_dir()?;
    let (name, load, tasks, systems) = match arguments.command {
        // This process is killed by a signal, so it must not hold a directory that needs cleaning up.
        Command::Bare { port, body_bytes } => {
            drop(dir);
            return bare::serve(port, body_bytes).await;
        }
        Command::Compare(options) => options.into_comparison(),
        Command::Reads(load) => ("reads", load, &[STALE_READS][..], &[System::Confman, System::Bare][..]),
        Command::Writes(load) => ("writes", load, &[WRITES][..], &[System::Confman, System::Etcd][..]),
        Command::Confman {
            load,
            url: Some(address),
            api_key_file,
        } => {
            let file = api_key_file.context("--url needs --api-key-file")?;
            let findings = measure_running_node(&load, &address, &file).await?;
            return output_report("confman", &load, &findings, arguments.report.as_deref());
        }
        Command::Confman { load, .. } => ("confman", load, &TASKS[..], &[System::Confman][..]),
        Command::Etcd(load) => ("etcd", load, &TASKS[..], &[System::Etcd][..]),
        Command::Cpu(options) => return cpu::measure(&options, dir.path()).await.map(|table| print(&table)),
        Command::Instructions(options) => {
            return instructions::measure(&options, dir.path())
                .await
                .map(|table| print(&table));
        }
        Command::Consul(options) => return consul::measure(&options, dir.path()).await.map(|table| print(&table)),
        Command::LargeReads(options) => {
            return large_reads::measure(&options, dir.path())
                .await
                .map(|table| print(&table));
        }
        Command::Growth(growth) => {
            let growth_report = growth::measure(&growth, dir.path(), print).await?;
            print(&growth_report.to_markdown());
            return arguments.report.map_or(Ok(()), |report| growth_report.write(&report));
        }
        Command::Retention { requests, seconds } => {
            let measured = Box::pin(retention::measure(dir.path(), requests, seconds, print)).await;
            return measured.map(|tables| print(&tables));
        }
        Command::Watches { count, writes } => {
            let options = nodes::Options::new(dir.path(), 1)?;
            let measured = watches::measure(&options, usize::from(count), usize::from(writes)).await?;
            print(&measured.to_string());
            return Ok(());
        }
        Command::ChangeSets { nodes } => {
            let measured = change_sets::measure(dir.path(), usize::from(nodes)).await?;
            print(&measured.to_string());
            return Ok(());
        }
        Command::Rollouts(options) => return rollouts::measure(&options, dir.path()).await.map(|table| print(&table)),
        Command::Activity => return activity::measure(dir.path()).await.map(|table| print(&table)),
        Command::Views { confman_only } => {
            let measured = views::measure_systems(dir.path(), !confman_only).await;
            return measured.map(|table| print(&table));
        }
        Command::Pods { count } => {
            let (count, dir) = (usize::from(count), dir.path());
            print(&pods::measure_long_polls(&dir.join("follow"), count).await?);
            for nodes in [1, 3] {
                print(&pods::measure_startup(&dir.join(nodes.to_string()), nodes, count).await?);
            }
            return Ok(());
        }
        Command::Memory { nodes, cgroup_mib } => {
            return memory::measure(dir.path(), usize::from(nodes), cgroup_mib)
                .await
                .map(|row| print(&row));
        }
        Command::Limits { cgroup_mib, only } => return limits::measure(dir.path(), cgroup_mib, &only, print).await,
        Command::Pages { keys, limit } => {
            let options = nodes::Options::new(dir.path(), 1)?;
            let measured = pages::measure(&options, keys, usize::from(limit)).await?;
            print(&measured.to_string());
            return Ok(());
        }
    };
    let mut findings = Findings::new(print);
    findings.measure(&load, tasks, systems, dir.path()).await?;
    output_report(name, &load, &findings, arguments.report.as_deref())
}

async fn measure_running_node(load: &LoadOptions, address: &str, api_key_file: &Path) -> anyhow::Result<Findings> {
    let api_key = std::fs::read_to_string(api_key_file).with_context(|| format!("read {}", api_key_file.display()))?;
    let target = Target {
        http: &[address.trim_start_matches("http://").trim_end_matches('/').to_owned()],
        api_key: api_key.trim(),
        people: None,
        processes: &[],
    };
    let mut findings = Findings::new(print);
    findings.measure_confman(load, &TASKS, &target).await?;
    Ok(findings)
}

fn output_report(name: &str, load: &LoadOptions, findings: &Findings, dir: Option<&Path>) -> anyhow::Result<()> {
    let results = findings.report();
    let markdown = format!("{load}\n\n{}", results.to_markdown());
    print(&format!("\n{markdown}"));
    let write = |dir| report::write(dir, name, &markdown, &results.to_json());
    dir.map_or(Ok(()), write)
}

#[expect(clippy::print_stdout, reason = "the table is the tool's output")]
fn print(text: &str) {
    print!("{text}");
}
