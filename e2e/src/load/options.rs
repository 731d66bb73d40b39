//! The parameters of a benchmark run, and the nodes that it runs against.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::drive::Plan;
use super::http::Operation;
use super::{Workload, etcd};
use crate::harness::nodes::LocalNodes;
use crate::harness::people::TokenIssuer;
use confman_launcher::processes::Process;

const WARM_UP: Duration = Duration::from_secs(1);
pub(super) const MAX_OPERATIONS: u64 = 5_000_000;
/// Number of clients that write every key once before the measurement.
pub(super) const FILL_CLIENTS: usize = 256;

/// The parameters of a benchmark run.
#[derive(Clone, Debug, Args)]
pub struct LoadOptions {
    /// Client counts to measure. Default: a list that depends on the operation.
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub clients: Vec<u16>,
    /// Duration of each measurement, in seconds.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=120))]
    pub seconds: u64,
    /// Number of rounds; each round measures every system in turn.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=10))]
    pub rounds: u32,
    /// Size of a value, in bytes.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u32).range(16..=1_048_576))]
    pub value_bytes: u32,
    /// Number of keys.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub keys: u64,
    /// Number of nodes in each cluster.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub nodes: u8,
    /// Operations to start per second, regardless of responses. Default: each client waits for its previous response.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub rate: Option<u32>,
    /// Path of the etcd binary.
    #[arg(long, default_value_os_t = etcd::default_binary())]
    pub etcd: PathBuf,
}

impl fmt::Display for LoadOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} nodes, {} keys, values of {} bytes; medians of {} rounds of {} s for each line.",
            self.nodes, self.keys, self.value_bytes, self.rounds, self.seconds
        )
    }
}

impl LoadOptions {
    pub(super) fn work(&self, operation: Operation) -> Workload {
        Workload {
            operation,
            keys: self.keys,
            value_bytes: usize::try_from(self.value_bytes).unwrap_or(usize::MAX),
        }
    }

    pub(super) fn plan(&self, clients: usize) -> Plan {
        Plan {
            clients,
            warm_up: WARM_UP,
            duration: Duration::from_secs(self.seconds),
            most_operations: MAX_OPERATIONS,
            rate: self.rate,
        }
    }

    pub(super) fn client_counts(&self, default_clients: &'static [u16]) -> impl Iterator<Item = usize> {
        let chosen: &[u16] = if self.clients.is_empty() {
            default_clients
        } else {
            &self.clients
        };
        chosen.iter().copied().map(usize::from)
    }
}

/// The plan for filling a cluster with `writes` values.
pub(super) fn fill_plan(writes: u64) -> Plan {
    Plan::fixed_count(FILL_CLIENTS, writes, Duration::from_hours(2))
}

/// The running nodes to benchmark, and the credentials for them.
pub struct Target<'a> {
    /// `host:port` of each public HTTP port.
    pub http: &'a [String],
    /// An API key of an admin of `/`.
    pub api_key: &'a str,
    /// The issuer for the author's and reviewer's tokens; `None` if the nodes do not trust it.
    pub people: Option<&'a TokenIssuer>,
    /// The node processes, for memory figures; empty if the tool did not start them.
    pub processes: &'a [Process],
}

impl<'a> Target<'a> {
    pub(super) fn local(cluster: &'a LocalNodes, issuer: &'a TokenIssuer) -> Self {
        Self {
            http: &cluster.http,
            api_key: &cluster.api_key,
            people: Some(issuer),
            processes: cluster.processes(),
        }
    }
}
