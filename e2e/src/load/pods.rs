//! Simulates many pods of one `ServiceAccount`, each with its own address and token, that start at once or long-poll
//! for a change.

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::application::{self, ACCEPT_DOTENV, ServiceAccount, VALUE_BYTES, get_request};
use super::compare::max_memory_kib;
use super::drive::Client as _;
use super::http::ensure_success;
use crate::harness::http::{self, Connection};
use crate::harness::nodes::{LocalNodes, Options};

const KEYS: u64 = 300;
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(1);

/// Starts a cluster with the application's values; returns it, the effective view's URL path, and a token per pod.
async fn prepare(dir: &Path, nodes: usize, pods: usize) -> anyhow::Result<(LocalNodes, String, Vec<String>)> {
    let nodes = LocalNodes::start(&Options::new(dir, nodes)?).await?;
    let account = ServiceAccount::trusted_by(&nodes).await?;
    let app = application::fill(&nodes, "/shop", KEYS).await?;
    let tokens = (0..pods).map(|pod| account.token(pod)).collect::<anyhow::Result<_>>()?;
    Ok((nodes, format!("/api/v1/effective{app}"), tokens))
}

/// Connects from the loopback address of pod number `pod`.
pub(super) async fn connect(pod: usize, address: &str) -> anyhow::Result<Connection> {
    let source = Ipv4Addr::from(u32::from(Ipv4Addr::new(127, 1, 0, 1)) + u32::try_from(pod)?);
    Connection::open_from(source.into(), address).await
}

/// Waits for all pods; returns how long after `started` the last one was served, and the errors of those that failed.
pub(super) async fn wait_for_pods(
    pods: JoinSet<anyhow::Result<(Instant, Connection)>>,
    started: Instant,
) -> anyhow::Result<(Duration, Vec<anyhow::Error>)> {
    let results = timeout(RESPONSE_TIMEOUT, pods.join_all())
        .await
        .context("some pods got no answer")?;
    let last = results.iter().flatten().map(|(at, _)| *at).max().unwrap_or(started);
    let errors = results.into_iter().filter_map(Result::err).collect();
    Ok((last.duration_since(started), errors))
}

/// The result of [`wait_for_pods`] as a table cell.
async fn summarise_pods(
    pods: JoinSet<anyhow::Result<(Instant, Connection)>>,
    started: Instant,
) -> anyhow::Result<String> {
    let (elapsed, errors) = wait_for_pods(pods, started).await?;
    let first = errors.first().map(|error| format!(" (first: {error:#})"));
    let (first, seconds) = (first.unwrap_or_default(), elapsed.as_secs_f64());
    Ok(format!("{seconds:.2} s, {} errors{first}", errors.len()))
}

fn peak_mib(nodes: &LocalNodes) -> u64 {
    max_memory_kib(nodes.processes(), |memory| memory.peak_kib) >> 10
}

/// Has `count` pods read their view from `nodes` nodes at once, without retries, and keep their connections open.
/// Returns a table row.
pub async fn measure_startup(dir: &Path, nodes: usize, count: usize) -> anyhow::Result<String> {
    let (cluster, view, tokens) = prepare(dir, nodes, count).await?;
    let term = async || {
        let status = http::get(&cluster.http[0], &cluster.api_key, "/api/v1/admin/status").await?;
        status["term"].as_u64().context("the status has no term")
    };
    let (before, started, mut pods) = (term().await?, Instant::now(), JoinSet::new());
    for (pod, token) in tokens.iter().enumerate() {
        let address = cluster.http[pod % nodes].clone();
        let request = get_request(&view, token, ACCEPT_DOTENV);
        pods.spawn(async move {
            let mut connection = connect(pod, &address).await?;
            let (status, body) = connection.send(request.as_bytes()).await?;
            ensure_success(status, body)?;
            Ok((Instant::now(), connection))
        });
    }
    let outcome = summarise_pods(pods, started).await?;
    let (elections, peak) = (term().await? - before, peak_mib(&cluster));
    cluster.stop()?;
    Ok(format!(
        "| {count} pods start at once, cluster of {nodes} | {outcome}, {elections} elections | {peak} MiB |\n"
    ))
}

/// Has `count` pods long-poll their view on one node, and changes a value. Returns a table row.
pub async fn measure_long_polls(dir: &Path, count: usize) -> anyhow::Result<String> {
    const SEQUENCE: u64 = 987_654_321;
    let (cluster, view, tokens) = prepare(dir, 1, count).await?;
    let mut pods = JoinSet::new();
    for (pod, token) in tokens.iter().enumerate() {
        let mut connection = connect(pod, &cluster.http[0]).await?;
        let request = get_request(&view, token, ACCEPT_DOTENV);
        let (status, body) = connection.send(request.as_bytes()).await?;
        ensure_success(status, body)?;
        let index = connection.header("confman-index").context("the view has no index")?;
        let poll = get_request(&format!("{view}?wait=60s&index={index}"), token, ACCEPT_DOTENV);
        pods.spawn(async move {
            let (status, body) = connection.send(poll.as_bytes()).await?;
            ensure_success(status, body)?;
            let has_new_value = String::from_utf8_lossy(body).contains(&super::value(SEQUENCE, VALUE_BYTES));
            anyhow::ensure!(has_new_value, "the view lacks the new value");
            Ok((Instant::now(), connection))
        });
    }
    // A poll that has not arrived yet returns immediately once it does, which can only make the node look slower.
    let mut writer = application::open_writer(&cluster, "/shop/team/app", KEYS).await?;
    let idle = cluster.processes()[0].memory().now_kib >> 10;
    let started = Instant::now();
    writer.call(SEQUENCE).await?;
    let outcome = summarise_pods(pods, started).await?;
    Ok(format!(
        "| {count} long polls on one node get the new view | {outcome} | {} MiB; {idle} MiB while waiting |\n",
        peak_mib(&cluster)
    ))
}
