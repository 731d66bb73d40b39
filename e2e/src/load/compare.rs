//! Compares Confman with etcd and a bare HTTP server: the same workload and client counts, in alternating rounds.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context as _;

use super::bare;
use super::clients::{fill, fill_etcd, open_clients, open_etcd_clients, open_http2_clients, open_publishers};
use super::drive::{Client, Measurement, Plan, drive};
use super::etcd::LocalEtcd;
use super::http::{ConfmanClient, Operation, RequestGenerator};
use super::namespaces::DIRECT_NAMESPACE;
use super::options::MAX_OPERATIONS;
pub use super::options::{LoadOptions, Target};
use super::report::{self, Memory, Report, Row};
use crate::harness::nodes::{self, LocalNodes};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_launcher::processes::{MemoryUsage, Process};

#[derive(Clone, Copy, Debug)]
pub enum Task {
    /// A single-key operation, its name in the report, and the client counts.
    Each(Operation, &'static str, &'static [u16]),
    /// Like `Each`, with clients that share HTTP/2 connections, as etcd's always do.
    OverHttp2(Operation, &'static str, &'static [u16]),
    /// Publish requests that one user submits and another approves.
    Publish(&'static [u16]),
}

pub const WRITES: Task = Task::Each(Operation::Put, report::PUT, &[1, 64, 256, 1024]);
pub const STALE_READS: Task = Task::Each(Operation::GetStale, "get stale", &[64, 256]);
const HTTP2_WRITES: Task = Task::OverHttp2(Operation::Put, report::PUT, &[1, 64, 256, 1024]);
const REVIEWED_WRITES: Task = Task::Publish(&[256]);
/// The members of [`TASKS`] that write.
pub const WRITE_TASKS: [Task; 3] = [WRITES, HTTP2_WRITES, REVIEWED_WRITES];
/// The main rows of the comparison with etcd, with as many connections to each system.
pub const QUICK_TASKS: [Task; 2] = [
    Task::OverHttp2(Operation::Put, report::PUT, &[1, 256, 1024]),
    Task::OverHttp2(Operation::GetLinearizable, "get linearizable", &[256]),
];
pub const TASKS: [Task; 7] = [
    WRITES,
    HTTP2_WRITES,
    STALE_READS,
    Task::OverHttp2(Operation::GetStale, "get stale", &[64, 256]),
    Task::Each(Operation::GetLinearizable, "get linearizable", &[64, 256]),
    Task::OverHttp2(Operation::GetLinearizable, "get linearizable", &[64, 256]),
    REVIEWED_WRITES,
];

#[derive(Clone, Copy, Debug)]
pub enum System {
    Confman,
    Etcd,
    /// An HTTP server that returns a constant.
    Bare,
}

/// Runs the benchmarks and accumulates their results.
#[derive(Debug)]
pub struct Findings {
    report: Report,
    sequence: u64,
    progress: fn(&str),
}

impl Findings {
    pub fn new(progress: fn(&str)) -> Self {
        Self {
            report: Report::default(),
            sequence: 0,
            progress,
        }
    }

    /// Runs `tasks` on each system in turn, for the rounds of `load`, with data under `dir`.
    pub async fn measure(
        &mut self,
        load: &LoadOptions,
        tasks: &[Task],
        systems: &[System],
        dir: &Path,
    ) -> anyhow::Result<()> {
        for round in 0..load.rounds {
            for system in systems {
                // Removed after each measurement, so that the next system does not get a full disk.
                let dir = tempfile::tempdir_in(dir).context("create a folder for a round")?;
                let measured = match system {
                    System::Confman => self.measure_local_confman(load, tasks, dir.path()).await,
                    System::Etcd => self.measure_etcd(load, tasks, dir.path()).await,
                    System::Bare => self.measure_bare(load, dir.path()).await,
                };
                measured.with_context(|| format!("round {}", round + 1))?;
            }
        }
        Ok(())
    }

    pub fn report(&self) -> &Report {
        &self.report
    }

    async fn measure_local_confman(&mut self, load: &LoadOptions, tasks: &[Task], dir: &Path) -> anyhow::Result<()> {
        let issuer = TokenIssuer::new();
        let options = nodes::Options {
            identity: issuer.identity()?,
            ..nodes::Options::new(dir, usize::from(load.nodes))?
        };
        let cluster = LocalNodes::start(&options).await?;
        let target = Target::local(&cluster, &issuer);
        self.measure_confman(load, tasks, &target).await?;
        cluster.stop()
    }

    pub async fn measure_confman(
        &mut self,
        load: &LoadOptions,
        tasks: &[Task],
        target: &Target<'_>,
    ) -> anyhow::Result<()> {
        let idle_kib = max_memory_kib(target.processes, |memory| memory.now_kib);
        fill(load, load.keys, target).await?;

        // The peak is compared with etcd's, so it is read before the loads that etcd does not get.
        let has_http2 = tasks.iter().any(|task| matches!(task, Task::OverHttp2(..)));
        let is_like_etcd = |task: &Task| !has_http2 || matches!(task, Task::OverHttp2(..));
        let (like_etcd, others): (Vec<Task>, Vec<Task>) = tasks.iter().copied().partition(is_like_etcd);
        self.run_confman_tasks(load, &like_etcd, target).await?;
        self.record_memory(report::CONFMAN, idle_kib, target.processes);
        self.run_confman_tasks(load, &others, target).await
    }

    async fn run_confman_tasks(
        &mut self,
        load: &LoadOptions,
        tasks: &[Task],
        target: &Target<'_>,
    ) -> anyhow::Result<()> {
        for task in tasks.iter().copied() {
            match task {
                Task::Each(operation, name, default_clients) => {
                    for clients in load.client_counts(default_clients) {
                        let opened = open_clients(target, clients, load.work(operation)).await?;
                        self.run(report::CONFMAN, name, load.plan(clients), opened).await?;
                    }
                }
                Task::OverHttp2(operation, name, default_clients) => {
                    for clients in load.client_counts(default_clients) {
                        let opened = open_http2_clients(target, clients, load.work(operation)).await?;
                        self.run(report::CONFMAN_HTTP2, name, load.plan(clients), opened)
                            .await?;
                    }
                }
                Task::Publish(default_clients) => {
                    let Some(issuer) = target.people else {
                        continue;
                    };
                    let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
                    for clients in load.client_counts(default_clients) {
                        let opened = open_publishers(load, target, &tokens, clients).await?;
                        self.run(report::CONFMAN, report::PUBLISH, load.plan(clients), opened)
                            .await?;
                    }
                }
            }
        }
        Ok(())
    }

    async fn measure_etcd(&mut self, load: &LoadOptions, tasks: &[Task], dir: &Path) -> anyhow::Result<()> {
        let cluster = LocalEtcd::start(&load.etcd, dir, usize::from(load.nodes)).await?;
        let idle_kib = max_memory_kib(cluster.processes(), |memory| memory.now_kib);
        fill_etcd(load, &cluster).await?;
        // etcd has one protocol, so tasks that differ only in theirs are measured once.
        let mut measured = BTreeSet::new();
        for task in tasks.iter().copied() {
            let (Task::Each(operation, name, default_clients) | Task::OverHttp2(operation, name, default_clients)) =
                task
            else {
                continue;
            };
            for clients in load.client_counts(default_clients) {
                if measured.insert((name, clients)) {
                    let opened = open_etcd_clients(&cluster, clients, load.work(operation));
                    self.run(report::ETCD, name, load.plan(clients), opened).await?;
                }
            }
        }
        self.record_memory(report::ETCD, idle_kib, cluster.processes());
        Ok(())
    }

    fn record_memory(&mut self, system: &'static str, idle_kib: u64, processes: &[Process]) {
        self.report.record_memory(Memory {
            system,
            idle_kib,
            loaded_kib: max_memory_kib(processes, |memory| memory.peak_kib),
        });
    }

    async fn measure_bare(&mut self, load: &LoadOptions, dir: &Path) -> anyhow::Result<()> {
        let Task::Each(operation, _, default_clients) = STALE_READS else {
            return Ok(());
        };
        let (address, _server) = bare::start(load.work(operation).value_bytes, dir).await?;
        for clients in load.client_counts(default_clients) {
            let mut opened = Vec::new();
            for _ in 0..clients {
                let calls = RequestGenerator::new("", DIRECT_NAMESPACE, load.work(operation));
                opened.push(ConfmanClient::open(&address, calls).await?);
            }
            self.run(report::BARE, "get", load.plan(clients), opened).await?;
        }
        Ok(())
    }

    async fn run<C: Client>(
        &mut self,
        system: &'static str,
        operation: &'static str,
        plan: Plan,
        clients: Vec<C>,
    ) -> anyhow::Result<()> {
        self.sequence += MAX_OPERATIONS;
        let count = plan.clients;
        let measured: Measurement = drive(plan, clients, self.sequence)
            .await
            .with_context(|| format!("{system}: {operation} with {count} clients"))?;
        let speed = measured.per_second();
        (self.progress)(&format!("{system}: {operation} with {count} clients: {speed:.0}/s\n"));
        self.report.add(Row {
            system,
            operation,
            clients: count,
            measured,
        })
    }
}

pub(crate) fn max_memory_kib(processes: &[Process], kib: impl Fn(MemoryUsage) -> u64) -> u64 {
    processes.iter().map(|process| kib(process.memory())).max().unwrap_or(0)
}
