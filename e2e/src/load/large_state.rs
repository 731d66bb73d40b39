//! Benchmarks a cluster with a large state under steady writes: how long a snapshot takes, and how long a node that
//! lost its volume needs to catch up and vote again.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::cluster::ClusterStatusView;
use confman_api::internal::MemberRole;

use super::Workload;
use super::drive::{Client, Measurement, Plan, drive};
use super::http::{ConfmanClient, Operation, RequestGenerator};
use crate::harness::http::Connection;
use crate::harness::nodes::{LocalNodes, Options, check_ready};

const VALUE_BYTES: usize = 256 << 10;
const WRITERS: usize = 8;
/// The background load: its number of connections, and its workload.
const CLIENTS: usize = 64;
const WORK: Workload = Workload {
    operation: Operation::Put,
    keys: 1_000,
    value_bytes: 256,
};
/// The background load runs in rounds of this length, and checks between them whether to stop.
const ROUND_DURATION: Duration = Duration::from_secs(2);
const SNAPSHOT_COUNT: usize = 5;
const MAX_SNAPSHOT_TIME: Duration = Duration::from_secs(1);
const MAX_JOIN_TIME: Duration = Duration::from_mins(2);
/// How long to wait for the new member, or for one batch of the fill.
const WAIT_TIMEOUT: Duration = Duration::from_mins(6);

#[derive(Clone, Debug)]
pub struct LargeStateReport {
    state_bytes: u64,
    rate: u32,
    snapshots: Vec<Duration>,
    writes_during_snapshots: Measurement,
    /// Time from starting an empty node until it has caught up and votes.
    join_time: Duration,
    writes_during_join: Measurement,
    /// Number of elections since the state was filled.
    elections: u64,
}

/// Fills three nodes under `dir` with `bytes` of state, and measures under `rate` writes per second.
///
/// # Errors
/// If a node fails, or the new member does not join in time.
pub async fn measure(
    bytes: u64,
    rate: u32,
    dir: &std::path::Path,
    progress: fn(&str),
) -> anyhow::Result<LargeStateReport> {
    let mut nodes = LocalNodes::start(&Options::new(dir, 3)?).await?;
    let started = Instant::now();
    fill(&nodes, bytes).await.context("fill the state")?;
    let before = status(&nodes, 0).await?;
    let (leader, follower) = find_leader_and_follower(&nodes, &before).await?;
    let state_bytes = state_bytes(&before);
    let seconds = started.elapsed().as_secs_f64();
    progress(&format!("{} MiB of state after {seconds:.0} s", state_bytes >> 20));
    let others = nodes.http.iter().enumerate().filter(|(node, _)| *node != follower);
    let survivors: Vec<String> = others.map(|(_, address)| address.clone()).collect();
    let api_key = nodes.api_key.clone();
    let snapshot = async || take_snapshots(&nodes, leader).await;
    let (snapshots, writes_during_snapshots) = with_background_writes(&survivors, &api_key, rate, snapshot).await?;
    progress(&format!("snapshots took {snapshots:.2?}"));
    let join = async || replace_member(&mut nodes, leader, follower).await;
    let (join_time, writes_during_join) = with_background_writes(&survivors, &api_key, rate, join).await?;
    progress(&format!("the new member was complete after {join_time:.1?}"));
    let after = status(&nodes, leader).await?;
    Ok(LargeStateReport {
        state_bytes,
        rate,
        snapshots,
        writes_during_snapshots,
        join_time,
        writes_during_join,
        elections: after.term - before.term,
    })
}

impl LargeStateReport {
    /// Checks the results against the goals.
    ///
    /// # Errors
    /// If a goal was missed; the error names it.
    pub fn check_goals(&self) -> anyhow::Result<()> {
        let slowest = self.snapshots.iter().max().context("no snapshot was taken")?;
        anyhow::ensure!(*slowest <= MAX_SNAPSHOT_TIME, "a snapshot took {slowest:.2?}");
        let join_time = self.join_time;
        anyhow::ensure!(join_time <= MAX_JOIN_TIME, "the new member took {join_time:.1?}");
        anyhow::ensure!(self.elections == 0, "{} elections", self.elections);
        let failed = self.writes_during_snapshots.failures + self.writes_during_join.failures;
        anyhow::ensure!(failed == 0, "{failed} writes failed");
        Ok(())
    }
}

impl fmt::Display for LargeStateReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let writes = |measured: &Measurement| {
            let at = |quantile| Duration::from_micros(measured.latency_us.value_at_quantile(quantile));
            let failure = measured.first_failure.as_ref();
            format!(
                "{:.0} of {} writes/s meanwhile, p50 {:.1?}, p99 {:.1?}, longest {:.1?}, {} failed{}",
                measured.per_second(),
                self.rate,
                at(0.5),
                at(0.99),
                at(1.0),
                measured.failures,
                failure.map_or_else(String::new, |text| format!(" ({text})"))
            )
        };
        writeln!(formatter, "{} MiB of state on each of 3 nodes", self.state_bytes >> 20)?;
        let during_snapshots = writes(&self.writes_during_snapshots);
        writeln!(formatter, "snapshots:  {:.2?}; {during_snapshots}", self.snapshots)?;
        let during_join = writes(&self.writes_during_join);
        writeln!(formatter, "new member: {:.1?}; {during_join}", self.join_time)?;
        writeln!(formatter, "elections:  {}", self.elections)
    }
}

/// A client that writes incompressible values, each to a new key.
struct Filler {
    connection: Connection,
    api_key: String,
}

impl Client for Filler {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let request = format!(
            "PUT /api/v1/config/filler-{sequence} HTTP/1.1\r\nhost: confman\r\nx-api-key: {}\r\ncontent-type: \
             text/plain\r\ncontent-length: {VALUE_BYTES}\r\n\r\n{}",
            self.api_key,
            random_text(sequence)
        );
        let (status, response) = self.connection.send(request.as_bytes()).await?;
        anyhow::ensure!(status == 200, "status {status}: {}", String::from_utf8_lossy(response));
        Ok(())
    }
}

fn random_text(seed: u64) -> String {
    let mut state = seed.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let letters = (0..VALUE_BYTES).map(|_| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        // Printable, and neither a quote nor a backslash.
        char::from(b'0' + u8::try_from(state >> 58).unwrap_or(0) % 43)
    });
    letters.collect()
}

async fn fill(nodes: &LocalNodes, bytes: u64) -> anyhow::Result<()> {
    let mut written = 0;
    while state_bytes(&status(nodes, 0).await?) < bytes {
        let mut clients = Vec::new();
        for number in 0..WRITERS {
            clients.push(Filler {
                connection: Connection::open(&nodes.http[number % nodes.http.len()]).await?,
                api_key: nodes.api_key.clone(),
            });
        }
        let plan = Plan::fixed_count(WRITERS, 128, WAIT_TIMEOUT);
        let filled = drive(plan, clients, written).await?;
        let failure = filled.first_failure.unwrap_or_default();
        anyhow::ensure!(filled.failures == 0, "{} writes failed: {failure}", filled.failures);
        written += plan.most_operations;
    }
    Ok(())
}

/// Runs `work` under the background load, and returns the results of both.
async fn with_background_writes<T>(
    addresses: &[String],
    api_key: &str,
    rate: u32,
    work: impl AsyncFnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, Measurement)> {
    let is_done = AtomicBool::new(false);
    let working = async {
        // Let the writes reach their steady rate first.
        tokio::time::sleep(ROUND_DURATION).await;
        let done = work().await;
        is_done.store(true, Ordering::Relaxed);
        done
    };
    let writing = async {
        let mut total: Option<Measurement> = None;
        let mut sequence = 0;
        while !is_done.load(Ordering::Relaxed) {
            let mut clients = Vec::new();
            for number in 0..CLIENTS {
                let address = &addresses[number % addresses.len()];
                clients.push(ConfmanClient::open(address, RequestGenerator::new(api_key, "/", WORK)).await?);
            }
            let plan = Plan {
                rate: Some(rate),
                ..Plan::fixed_count(CLIENTS, u64::MAX, ROUND_DURATION)
            };
            let round = drive(plan, clients, sequence).await?;
            sequence += round.operations + round.failures;
            match &mut total {
                Some(total) => total.merge(&round)?,
                None => total = Some(round),
            }
        }
        total.context("nothing was written")
    };
    let (done, written) = tokio::join!(working, writing);
    Ok((done?, written?))
}

/// Takes snapshots on the leader, with writes in between, and returns their durations.
async fn take_snapshots(nodes: &LocalNodes, leader: usize) -> anyhow::Result<Vec<Duration>> {
    let mut taken = Vec::new();
    for _ in 0..SNAPSHOT_COUNT {
        tokio::time::sleep(ROUND_DURATION / 2).await;
        let request = format!(
            "POST /api/v1/admin/snapshot HTTP/1.1\r\nhost: confman\r\nx-api-key: {}\r\ncontent-length: 0\r\n\r\n",
            nodes.api_key
        );
        let mut connection = Connection::open(&nodes.http[leader]).await?;
        let started = Instant::now();
        let (status, response) = connection.send(request.as_bytes()).await?;
        let response = String::from_utf8_lossy(response);
        anyhow::ensure!(status == 200, "the snapshot: status {status}: {response}");
        taken.push(started.elapsed());
    }
    Ok(taken)
}

/// Wipes the volume of `node`, and returns the time until it has caught up and votes again.
async fn replace_member(nodes: &mut LocalNodes, leader: usize, node: usize) -> anyhow::Result<Duration> {
    let before = status(nodes, node).await?.node_id;
    nodes.wipe_and_restart(node)?;
    let started = Instant::now();
    loop {
        nodes.expect_running()?;
        let now = status(nodes, leader).await?;
        let voters = now.members.iter().filter(|member| {
            let is_voter = matches!(member.role, MemberRole::Leader | MemberRole::Follower);
            is_voter && member.node_id != before && member.report.is_some()
        });
        if now.members.len() == 3 && voters.count() == 3 && check_ready(&nodes.http[node]).await.is_ok() {
            return Ok(started.elapsed());
        }
        anyhow::ensure!(started.elapsed() < WAIT_TIMEOUT, "the new member is not there: {now:?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn find_leader_and_follower(nodes: &LocalNodes, cluster: &ClusterStatusView) -> anyhow::Result<(usize, usize)> {
    for node in 0..nodes.http.len() {
        if cluster.leader == Some(status(nodes, node).await?.node_id) {
            return Ok((node, (node + 1) % nodes.http.len()));
        }
    }
    anyhow::bail!("nobody leads")
}

/// The smallest state size among the members.
fn state_bytes(cluster: &ClusterStatusView) -> u64 {
    let reports = cluster.members.iter().map(|member| member.report.as_ref());
    let bytes = reports.map(|report| report.map_or(0, |report| report.disk.state_bytes));
    bytes.min().unwrap_or(0)
}

async fn status(nodes: &LocalNodes, node: usize) -> anyhow::Result<ClusterStatusView> {
    let address = &nodes.http[node];
    let response = crate::harness::http::get(address, &nodes.api_key, "/api/v1/admin/status").await?;
    serde_json::from_value(response).context("read the status")
}
