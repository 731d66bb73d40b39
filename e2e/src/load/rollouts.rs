//! Measures what rollouts cost: for reads of a key whose change is withheld, and for publishes in a parent whose children
//! each have a rollout. No operator runs, so every change stays queued.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::{Args, value_parser};
use serde_json::{Value, json};

use super::application::{self, ServiceAccount, VALUE_BYTES, get_request};
use super::compare::max_memory_kib;
use super::drive::{Client as _, Plan, drive};
use super::http::ensure_success;
use super::namespaces::REVIEWED_NAMESPACE;
use super::publish::PublishClient;
use super::report::{median, table};
use crate::harness::http::{Connection, get, post};
use crate::harness::nodes::{LocalNodes, Options};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_launcher::processes::workspace_binary;

const CLIENTS: usize = 64;
const READ_NAMESPACE: &str = "/shop";
const MEASURES: [&str; 3] = [
    "Reads of a changed key per second",
    "Last submit and approval, ms",
    "Peak MiB after the publishes",
];

/// One figure for each of `MEASURES`.
type Sample = [f64; 3];

#[derive(Clone, Debug, Args)]
pub struct RolloutOptions {
    /// The `confman-node` binaries to compare. Default: the one that was built with this tool.
    binaries: Vec<PathBuf>,
    /// Number of children of the parent.
    #[arg(long, default_value_t = 3_000, value_parser = value_parser!(u16).range(1..=9_000))]
    children: u16,
    /// Number of publishes in the parent.
    #[arg(long, default_value_t = 20, value_parser = value_parser!(u64).range(1..=1_000))]
    publishes: u64,
    /// Number of keys in the namespace that is read. One of them is changed.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u64).range(1..=10_000))]
    keys: u64,
    /// Duration of each round of reads, in seconds.
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(1..=120))]
    seconds: u64,
    /// Number of alternating rounds.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u8).range(1..))]
    rounds: u8,
}

/// Measures each binary without and with rollouts, on new nodes in every round, and returns a table of the medians.
pub async fn measure(options: &RolloutOptions, dir: &Path) -> anyhow::Result<String> {
    let mut binaries = options.binaries.clone();
    if binaries.is_empty() {
        binaries.push(workspace_binary("confman-node")?);
    }
    let mut samples = vec![Vec::<(Sample, Sample)>::new(); binaries.len()];
    for _ in 0..options.rounds {
        for (binary, rounds) in binaries.iter().zip(&mut samples) {
            let round = Box::pin(measure_round(options, binary, dir)).await;
            rounds.push(round.with_context(|| format!("measure {}", binary.display()))?);
        }
    }
    let mut rows = Vec::new();
    for (position, name) in MEASURES.into_iter().enumerate() {
        for (binary, rounds) in binaries.iter().zip(&samples) {
            let plain = median(rounds.iter().map(|(plain, _)| plain[position]));
            let staged = median(rounds.iter().map(|(_, staged)| staged[position]));
            let ratio = median(rounds.iter().map(|(plain, staged)| staged[position] / plain[position]));
            rows.push(vec![
                name.to_owned(),
                binary.display().to_string(),
                format!("{:.1}", plain.unwrap_or_default()),
                format!("{:.1}", staged.unwrap_or_default()),
                format!("{:.2}×", ratio.unwrap_or_default()),
            ]);
        }
    }
    let head = ["Measure", "Binary", "Without rollouts", "With rollouts", "Ratio"];
    Ok(format!(
        "{} publishes in a parent of {} children; medians of {} rounds\n\n{}",
        options.publishes,
        options.children,
        options.rounds,
        table(&head, &rows)
    ))
}

/// Returns the figures without rollouts, and those with them.
async fn measure_round(options: &RolloutOptions, binary: &Path, dir: &Path) -> anyhow::Result<(Sample, Sample)> {
    let dir = tempfile::tempdir_in(dir).context("create a directory for a round")?;
    let issuer = TokenIssuer::new();
    let identity = issuer.identity()?;
    let node = |name: &str| Options {
        program: binary.to_owned(),
        folder: dir.path().join(name),
        nodes: 1,
        identity: identity.clone(),
    };
    let (plain_rate, staged_rate) = measure_reads(options, &node("reads")).await?;
    let (plain_ms, plain_mib) = measure_publishes(options, &node("plain"), &issuer, false).await?;
    let (staged_ms, staged_mib) = measure_publishes(options, &node("staged"), &issuer, true).await?;
    Ok(([plain_rate, plain_ms, plain_mib], [staged_rate, staged_ms, staged_mib]))
}

pub(super) fn canary_rollout() -> Value {
    let stage = json!({"name": "canary", "readers": ["key:canary"], "soak": "1h"});
    json!({"stages": [stage], "bake": "1h"})
}

/// Returns an application's reads of one key per second: without a rollout, and while one withholds a change of that key.
async fn measure_reads(options: &RolloutOptions, node: &Options) -> anyhow::Result<(f64, f64)> {
    let nodes = LocalNodes::start(node).await?;
    let token = ServiceAccount::trusted_by(&nodes).await?.token(0)?;
    application::create_namespaces(&nodes, &[READ_NAMESPACE.to_owned()]).await?;
    let mut writer = application::open_writer(&nodes, READ_NAMESPACE, options.keys).await?;
    for sequence in 0..options.keys {
        writer.call(sequence).await?;
    }
    let path = format!("/api/v1/config{READ_NAMESPACE}/{}", super::key(0, options.keys));
    let request = get_request(&path, &token, "accept: text/plain");
    let plain = read_rate(options, &nodes, &request).await?;

    add_rollout(&nodes).await?;
    let mut writer = application::open_writer(&nodes, READ_NAMESPACE, options.keys).await?;
    // This sequence number wraps around to the first key.
    writer.call(options.keys).await?;
    let staged = read_rate(options, &nodes, &request).await?;
    expect_view(&nodes, &request, Some("held")).await?;
    nodes.stop()?;
    Ok((plain, staged))
}

async fn add_rollout(nodes: &LocalNodes) -> anyhow::Result<()> {
    let path = format!("/api/v1/namespaces{READ_NAMESPACE}");
    let mut namespace = get(&nodes.http[0], &nodes.api_key, &path).await?;
    namespace["settings"]["rollout"] = canary_rollout();
    let credential = format!("x-api-key: {}", nodes.api_key);
    let request = post(&path, &credential, &namespace["settings"]).replacen("POST", "PUT", 1);
    let mut connection = Connection::open(&nodes.http[0]).await?;
    let (status, body) = connection.send(request.as_bytes()).await?;
    ensure_success(status, body).context("add a rollout")
}

async fn read_rate(options: &RolloutOptions, nodes: &LocalNodes, request: &str) -> anyhow::Result<f64> {
    let plan = Plan {
        warm_up: Duration::from_secs(1),
        ..Plan::fixed_count(CLIENTS, 100_000_000, Duration::from_secs(options.seconds))
    };
    let requests: Arc<[String]> = [request.to_owned()].into();
    let readers = application::open_readers(&nodes.http[0], &requests, CLIENTS).await?;
    Ok(drive(plan, readers, 0).await?.without_failures()?.per_second())
}

/// Returns the milliseconds that the last publish took, and the node's peak memory in MiB.
async fn measure_publishes(
    options: &RolloutOptions,
    node: &Options,
    issuer: &TokenIssuer,
    has_rollouts: bool,
) -> anyhow::Result<(f64, f64)> {
    let nodes = LocalNodes::start(node).await?;
    let address = &nodes.http[0];
    super::namespaces::create(address, &nodes.api_key).await?;
    let credential = format!("x-api-key: {}", nodes.api_key);
    let rollout = has_rollouts.then(canary_rollout);
    let settings = json!({"governance": {"inherit": true}, "rollout": rollout});
    let mut connection = Connection::open(address).await?;
    for number in 0..options.children {
        let child = json!({"path": format!("{REVIEWED_NAMESPACE}/{number}"), "settings": settings});
        let request = post("/api/v1/namespaces", &credential, &child);
        let (status, body) = connection.send(request.as_bytes()).await?;
        ensure_success(status, body).with_context(|| format!("create child {number}"))?;
    }

    let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
    let mut publisher = PublishClient::open(address, &tokens, 0, VALUE_BYTES).await?;
    for sequence in 1..options.publishes {
        publisher.call(sequence).await?;
    }
    let started = Instant::now();
    publisher.call(options.publishes).await?;
    let millis = started.elapsed().as_secs_f64() * 1e3;
    let peak_kib = u32::try_from(max_memory_kib(nodes.processes(), |memory| memory.peak_kib))?;

    let path = format!("/api/v1/effective{REVIEWED_NAMESPACE}/0");
    let request = format!("GET {path} HTTP/1.1\r\nhost: confman\r\n{credential}\r\n\r\n");
    expect_view(&nodes, &request, has_rollouts.then_some("held")).await?;
    nodes.stop()?;
    Ok((millis, f64::from(peak_kib) / 1024.0))
}

/// Checks that the benchmark has measured what it claims to.
async fn expect_view(nodes: &LocalNodes, request: &str, expected: Option<&str>) -> anyhow::Result<()> {
    let mut connection = Connection::open(&nodes.http[0]).await?;
    let (status, body) = connection.send(request.as_bytes()).await?;
    ensure_success(status, body)?;
    let view = connection.header("confman-view");
    anyhow::ensure!(view == expected, "the view is {view:?} instead of {expected:?}");
    Ok(())
}
