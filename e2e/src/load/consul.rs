//! Compares one node with one Consul server, through Consul's KV protocol: reads of one key, and long polls.

mod agent;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use tokio::task::JoinSet;

use self::agent::LocalConsul;
use super::application::{self, VALUE_BYTES, get_request};
use super::drive::{Client as _, Plan, drive};
use super::http::ensure_success;
use super::pods;
use super::report::{median, table};
use crate::harness::http::Connection;
use crate::harness::nodes::{LocalNodes, Options};

const CLIENTS: usize = 64;
const KEYS: u64 = 300;
/// The prefix of the keys, which is the namespace that `application::fill` returns.
const PREFIX: &str = "shop/team/app/";
/// The write that ends the long polls. Its key is one of the namespace's own, not an inherited one.
const CHANGE: u64 = 987_654_299;
const HEADERS: &str = "accept: */*\r\naccept-encoding: identity";
/// How often a client polls again after its wait has expired.
const MAX_POLLS: usize = 10;
/// One client in this many searches its reply for the new value. If all did, that would take as long as the replies.
const VERIFY_EVERY: usize = 100;
/// The name and the decimal places of each figure of a round.
const ROWS: [(&str, usize); 5] = [
    ("Reads of one key, per second", 0),
    ("KiB for each long poll of 300 keys", 1),
    ("KiB for each long poll of one key", 1),
    ("Seconds from a write until all long polls of 300 keys are answered", 3),
    ("Seconds from a write until all long polls of one key are answered", 3),
];

#[derive(Clone, Debug, Args)]
pub struct ConsulOptions {
    /// Number of long polls, each on its own connection.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(1..=12_000))]
    count: u16,
    /// Duration of each measurement of reads, in seconds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=120))]
    seconds: u64,
    /// Number of rounds; each round measures both systems in turn.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=10))]
    rounds: u32,
    /// Consul's binary.
    #[arg(long, env = "CONSUL", default_value = "consul")]
    consul: PathBuf,
    /// Measures only Confman, and needs no Consul.
    #[arg(long)]
    confman_only: bool,
}

/// Measures both systems in alternating rounds, with data under `dir`, and returns a table of the medians.
pub async fn measure(options: &ConsulOptions, dir: &Path) -> anyhow::Result<String> {
    let peer = if options.confman_only {
        String::new()
    } else {
        let version = agent::version(&options.consul)?;
        format!(" {version} runs as one server with ACLs on, and its readers send a token.")
    };
    let (mut confman, mut consul) = (Vec::new(), Vec::new());
    for _ in 0..options.rounds {
        let round = Box::pin(measure_round(options, None, dir)).await;
        confman.push(round.context("measure Confman")?);
        if !options.confman_only {
            let round = Box::pin(measure_round(options, Some(options.consul.as_path()), dir)).await;
            consul.push(round.context("measure Consul")?);
        }
    }
    let mut rows = Vec::new();
    for (index, (name, places)) in ROWS.into_iter().enumerate() {
        let [ours, theirs] = [&confman, &consul].map(|rounds| median(rounds.iter().map(|round| round[index])));
        let cell = |figure: Option<f64>| figure.map_or_else(String::new, |figure| format!("{figure:.places$}"));
        let ratio = ours.zip(theirs).map(|(ours, theirs)| format!("{:.2}×", ours / theirs));
        rows.push(vec![
            name.to_owned(),
            cell(ours),
            cell(theirs),
            ratio.unwrap_or_default(),
        ]);
    }
    Ok(format!(
        "Confman runs as one node, and its readers send an API key.{peer}\n\
         {CLIENTS} readers for {} s, or {} long polls; no compression; medians of {} rounds.\n\n{}",
        options.seconds,
        options.count,
        options.rounds,
        table(&["Work", "Confman", "Consul", "Confman / Consul"], &rows)
    ))
}

/// Returns the figures of [`ROWS`] for the binary `consul`, or else for Confman. Each load gets a new server, because
/// memory that an earlier load has freed would hide what the long polls need.
async fn measure_round(options: &ConsulOptions, consul: Option<&Path>, dir: &Path) -> anyhow::Result<[f64; 5]> {
    let dir = tempfile::tempdir_in(dir).context("create a directory for a round")?;
    let key = format!("/v1/kv/{PREFIX}{}", super::key(CHANGE, KEYS));
    let view = format!("/v1/kv/{PREFIX}?recurse");

    let server = Box::pin(Server::start(consul, &dir.path().join("reads"))).await?;
    let reads = measure_reads(&server, &key, options.seconds).await?;
    server.stop()?;

    let server = Box::pin(Server::start(consul, &dir.path().join("view"))).await?;
    let (view_kib, view_seconds) = measure_long_polls(&server, &view, options.count).await?;
    server.stop()?;

    let server = Box::pin(Server::start(consul, &dir.path().join("key"))).await?;
    let (key_kib, key_seconds) = measure_long_polls(&server, &key, options.count).await?;
    server.stop()?;
    Ok([reads, view_kib, key_kib, view_seconds, key_seconds])
}

async fn measure_reads(server: &Server, path: &str, seconds: u64) -> anyhow::Result<f64> {
    let requests: Arc<[String]> = [server.request(path)].into();
    let readers = application::open_readers(server.address(), &requests, CLIENTS).await?;
    let plan = Plan {
        warm_up: Duration::from_secs(1),
        ..Plan::fixed_count(CLIENTS, 100_000_000, Duration::from_secs(seconds))
    };
    Ok(drive(plan, readers, 0).await?.without_failures()?.per_second())
}

/// Has `count` clients read `path` and then wait for a change, as Consul's clients do. Returns the growth of the
/// server's resident memory in KiB per client, and the seconds from the start of a write until the last reply.
async fn measure_long_polls(server: &Server, path: &str, count: u16) -> anyhow::Result<(f64, f64)> {
    let read = server.request(path);
    let index = read_index(&mut Connection::open(server.address()).await?, &read).await?;
    let separator = if path.contains('?') { '&' } else { '?' };
    let poll = server.request(&format!("{path}{separator}index={index}&wait=60s"));
    let new_value = STANDARD.encode(super::value(CHANGE, VALUE_BYTES));

    let before_kib = server.resident_kib();
    let mut polls = JoinSet::new();
    for client in 0..usize::from(count) {
        let mut connection = pods::connect(client, server.address()).await?;
        read_index(&mut connection, &read).await?;
        let expected = client.is_multiple_of(VERIFY_EVERY).then(|| new_value.clone());
        polls.spawn(wait_for_change(connection, poll.clone(), index, expected));
    }
    // Lets the last polls arrive.
    tokio::time::sleep(Duration::from_secs(1)).await;
    if let Some(ended) = polls.try_join_next() {
        ended?.context("a long poll failed while waiting")?;
        anyhow::bail!("a long poll was answered before the write");
    }
    let grown_kib = u32::try_from(server.resident_kib().saturating_sub(before_kib))?;

    let started = server.write_change().await?;
    let (elapsed, errors) = pods::wait_for_pods(polls, started).await?;
    if let Some(first) = errors.first() {
        anyhow::bail!("{} long polls failed, first: {first:#}", errors.len());
    }
    Ok((f64::from(grown_kib) / f64::from(count), elapsed.as_secs_f64()))
}

/// Returns when the change arrived, and the connection, so that closing it does not delay the other clients.
async fn wait_for_change(
    mut connection: Connection,
    poll: String,
    index: u64,
    expected: Option<String>,
) -> anyhow::Result<(Instant, Connection)> {
    for _ in 0..MAX_POLLS {
        let (status, body) = connection.send(poll.as_bytes()).await?;
        ensure_success(status, body)?;
        let is_complete = expected
            .as_deref()
            .is_none_or(|value| String::from_utf8_lossy(body).contains(value));
        if consul_index(&connection)? > index {
            anyhow::ensure!(is_complete, "the reply lacks the new value");
            return Ok((Instant::now(), connection));
        }
    }
    anyhow::bail!("no change after {MAX_POLLS} polls")
}

async fn read_index(connection: &mut Connection, request: &str) -> anyhow::Result<u64> {
    let response = tokio::time::timeout(Duration::from_mins(1), connection.send(request.as_bytes())).await;
    let (status, body) = response.context("a read got no answer")??;
    ensure_success(status, body)?;
    consul_index(connection)
}

fn consul_index(connection: &Connection) -> anyhow::Result<u64> {
    let index = connection.header("x-consul-index").context("the reply has no index")?;
    index.parse().context("the index is no number")
}

/// Either system, with the same keys and values under [`PREFIX`].
enum Server {
    Confman(LocalNodes),
    Consul(LocalConsul),
}

impl Server {
    /// Starts the binary `consul`, or else Confman.
    async fn start(consul: Option<&Path>, dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
        let Some(binary) = consul else {
            let nodes = LocalNodes::start(&Options::new(dir, 1)?).await?;
            application::fill(&nodes, "/shop", KEYS).await?;
            return Ok(Self::Confman(nodes));
        };
        // Only the readers share an address; each long poll has its own.
        let consul = LocalConsul::start(binary, dir, PREFIX, CLIENTS * 8).await?;
        let mut connection = Connection::open(&consul.address).await?;
        for sequence in 0..KEYS {
            write_to_consul(&consul, &mut connection, sequence).await?;
        }
        Ok(Self::Consul(consul))
    }

    fn address(&self) -> &str {
        match self {
            Self::Confman(nodes) => &nodes.http[0],
            Self::Consul(consul) => &consul.address,
        }
    }

    fn request(&self, path: &str) -> String {
        let token = match self {
            Self::Confman(nodes) => &nodes.watch_keys[0],
            Self::Consul(consul) => &consul.reader_token,
        };
        get_request(path, token, HEADERS)
    }

    fn resident_kib(&self) -> u64 {
        match self {
            Self::Confman(nodes) => nodes.processes()[0].memory().now_kib,
            Self::Consul(consul) => consul.process.memory().now_kib,
        }
    }

    /// Makes the write [`CHANGE`], and returns when it was sent.
    async fn write_change(&self) -> anyhow::Result<Instant> {
        match self {
            Self::Confman(nodes) => {
                let mut writer = application::open_writer(nodes, &format!("/{PREFIX}"), KEYS).await?;
                let started = Instant::now();
                writer.call(CHANGE).await?;
                Ok(started)
            }
            Self::Consul(consul) => {
                let mut connection = Connection::open(&consul.address).await?;
                let started = Instant::now();
                write_to_consul(consul, &mut connection, CHANGE).await?;
                Ok(started)
            }
        }
    }

    fn stop(self) -> anyhow::Result<()> {
        match self {
            Self::Confman(nodes) => nodes.stop(),
            Self::Consul(_) => Ok(()),
        }
    }
}

async fn write_to_consul(consul: &LocalConsul, connection: &mut Connection, sequence: u64) -> anyhow::Result<()> {
    let key = format!("{PREFIX}{}", super::key(sequence, KEYS));
    consul
        .write(connection, &key, &super::value(sequence, VALUE_BYTES))
        .await
}
