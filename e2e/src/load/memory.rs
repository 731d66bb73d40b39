//! Measures peak memory while many clients write maximum-size values and one client keeps reading.

use std::path::Path;
use std::time::Duration;

use super::cgroup::Cgroup;
use super::compare::max_memory_kib;
use super::drive::{Plan, drive};
use super::http::{ConfmanClient, Operation, RequestGenerator};
use super::{Workload, application};
use crate::harness::nodes::{LocalNodes, Options};

const WRITERS: usize = 64;
const PLAN: Plan = Plan {
    clients: WRITERS,
    warm_up: Duration::ZERO,
    duration: Duration::from_secs(15),
    most_operations: 20_000,
    rate: None,
};

/// 64 clients write 1 MiB values for 15 s, spread over `nodes` nodes; a single node may run under a cgroup limit.
pub async fn measure(dir: &Path, nodes: usize, limit_mib: Option<u64>) -> anyhow::Result<String> {
    let mut options = Options::new(dir, nodes)?;
    let cgroup = limit_mib.map(Cgroup::new).transpose()?;
    if let Some(cgroup) = &cgroup {
        options.program = cgroup.wrap(&options.program, dir)?;
    }
    let mut cluster = LocalNodes::start(&options).await?;
    application::fill(&cluster, "/shop", 3).await?;
    let calls = |namespace, operation, keys| {
        let work = Workload {
            operation,
            keys,
            value_bytes: 1 << 20,
        };
        RequestGenerator::new(&cluster.api_key, namespace, work)
    };
    let mut writers = Vec::new();
    for address in cluster.http.iter().cycle().take(WRITERS) {
        writers.push(ConfmanClient::open(address, calls("/", Operation::Put, 1_000)).await?);
    }
    let reader = ConfmanClient::open(&cluster.http[0], calls("/shop", Operation::GetStale, 1)).await?;
    let reading = Plan {
        clients: 1,
        rate: Some(100),
        ..PLAN
    };
    let (written, read) = tokio::join!(drive(PLAN, writers, 0), drive(reading, vec![reader], 0));
    cluster.expect_running()?;
    let (written, read) = (written?, read?);
    let peak = max_memory_kib(cluster.processes(), |memory| memory.peak_kib) >> 10;
    let limit = limit_mib.map_or_default(|mib| format!(", {mib} MiB cgroup"));
    let failure = written.first_failure.as_ref();
    let first = failure.map_or_default(|why| format!(" (first: {why})"));
    Ok(format!(
        "| {WRITERS} writers of 1 MiB, cluster of {nodes}{limit} | {:.0} writes/s, {} refused{first}; reads: p99 {} ms, {} failed | {peak} MiB |\n",
        written.per_second(),
        written.failures,
        read.latency_us.value_at_quantile(0.99) / 1000,
        read.failures,
    ))
}
