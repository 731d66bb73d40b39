//! Benchmarks growth with retention on: what ten times as many publish requests cost one node in start time, memory,
//! latency and disk.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use confman_api::cluster::ClusterStatusView;
use serde_json::{Value, json};

use super::compare::max_memory_kib;
use super::drive::{Client, Measurement, Plan, drive};
use super::growth::wait_until_idle;
use super::http::ensure_success;
use super::namespaces::{REVIEWED_NAMESPACE, send_expecting};
use super::options::MAX_OPERATIONS;
use super::pages::median;
use super::publish::PublishClient;
use super::report;
use crate::harness::http::{Connection, get, post};
use crate::harness::nodes::{LocalNodes, Options};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};

/// The most that ten times the history may cost.
const MAX_RATIO: f64 = 1.5;
/// Each publishes a key of its own.
const PUBLISHERS: usize = 64;
const VALUE_BYTES: usize = 256;
/// They are older than the history, so that an inbox that scans it would be slow.
const OPEN_REQUESTS: usize = 20;
const READERS: usize = 2;
/// The two nodes take turns, because a shared machine's speed drifts.
const ROUNDS: usize = 5;
/// The name of each query, and its path below `/api/v1`.
const QUERIES: [(&str, &str); 4] = [
    ("Read", "config/reviewed/key-000000"),
    ("Inbox, waiting for me", "publish-requests?waiting-for=me&limit=20"),
    ("Inbox, all", "publish-requests?limit=20"),
    ("Activity", "activity?limit=20"),
];

/// A node with a history, and what has been measured on it.
struct History {
    node: LocalNodes,
    address: String,
    requests: u32,
    filled_memory_kib: u64,
    starts: Vec<Duration>,
    latencies: BTreeMap<&'static str, Measurement>,
}

/// Compares a history of `requests` with a tenth of it. Returns Markdown tables.
pub async fn measure(dir: &Path, requests: u32, seconds: u64, progress: fn(&str)) -> anyhow::Result<String> {
    let issuer = TokenIssuer::new();
    progress(&format!("Publishing {} requests\n", requests / 10));
    let mut short = History::fill(&dir.join("short"), &issuer, requests / 10).await?;
    progress(&format!("Publishing {requests} requests\n"));
    let mut long = History::fill(&dir.join("long"), &issuer, requests).await?;
    progress("Measuring\n");
    for _ in 0..ROUNDS {
        for history in [&mut short, &mut long] {
            history.starts.push(history.node.restart(0).await?);
            wait_until_idle(history.node.processes()).await;
        }
    }
    let token = issuer.token(REVIEWER);
    for _ in 0..ROUNDS {
        for query in QUERIES {
            short.measure_query(query, &token, seconds).await?;
            long.measure_query(query, &token, seconds).await?;
        }
    }
    let ratios = ratio_table(&short, &long);
    let disk = disk_table(
        [short.bytes_per_request().await?, long.bytes_per_request().await?],
        [short.requests, long.requests],
    );
    Ok(format!(
        "\nOne node, {PUBLISHERS} keys, values of {VALUE_BYTES} bytes that compress well, {ROUNDS} alternating \
         rounds.\n\n{ratios}\n{disk}"
    ))
}

impl History {
    async fn fill(dir: &Path, issuer: &TokenIssuer, requests: u32) -> anyhow::Result<Self> {
        let options = Options {
            identity: issuer.identity()?,
            ..Options::new(dir, 1)?
        };
        let node = LocalNodes::start(&options).await?;
        let address = node.http.first().context("no node")?.clone();
        create_namespace(&address, issuer).await?;
        let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
        let mut publishers = Vec::new();
        for number in 0..PUBLISHERS {
            publishers.push(PublishClient::open(&address, &tokens, number, VALUE_BYTES).await?);
        }
        let plan = Plan::fixed_count(PUBLISHERS, requests.into(), Duration::from_hours(6));
        let filled = drive(plan, publishers, 0).await.context("publish the history")?;
        let why = filled.first_failure.as_deref().unwrap_or("the time is over");
        anyhow::ensure!(
            filled.operations == u64::from(requests),
            "only {} of {requests} requests are published: {why}",
            filled.operations
        );
        let history = Self {
            filled_memory_kib: memory_kib(&node),
            node,
            address,
            requests,
            starts: Vec::new(),
            latencies: BTreeMap::new(),
        };
        history.flush().await?;
        Ok(history)
    }

    /// Takes a snapshot, so that the state is on disk, and a start does not depend on when the last one happened to be.
    async fn flush(&self) -> anyhow::Result<()> {
        let request = post(
            "/api/v1/admin/snapshot",
            &format!("x-api-key: {}", self.node.api_key),
            &"",
        );
        Call::open(&self.address, request)
            .await?
            .call(0)
            .await
            .context("take a snapshot")?;
        wait_until_idle(self.node.processes()).await;
        Ok(())
    }

    async fn measure_query(
        &mut self,
        (name, path): (&'static str, &str),
        token: &str,
        seconds: u64,
    ) -> anyhow::Result<()> {
        let request = format!("GET /api/v1/{path} HTTP/1.1\r\nhost: confman\r\nauthorization: Bearer {token}\r\n\r\n");
        let mut readers = Vec::new();
        for _ in 0..READERS {
            readers.push(Call::open(&self.address, request.clone()).await?);
        }
        let plan = Plan {
            warm_up: Duration::from_millis(250),
            ..Plan::fixed_count(READERS, MAX_OPERATIONS, Duration::from_secs(seconds))
        };
        let measured = drive(plan, readers, 0).await.context(name)?;
        let why = measured.first_failure.as_deref().unwrap_or("nothing was measured");
        anyhow::ensure!(measured.failures == 0 && measured.operations > 0, "{name}: {why}");
        if let Some(earlier) = self.latencies.get_mut(name) {
            return earlier.merge(&measured);
        }
        self.latencies.insert(name, measured);
        Ok(())
    }

    /// The name and value of each figure that must not grow with the history.
    #[expect(clippy::cast_precision_loss, reason = "the figures are far below 2^52")]
    fn figures(&self) -> Vec<(String, f64)> {
        let figures = [
            ("Start, median, ms", median(self.starts.clone()).as_secs_f64() * 1000.0),
            ("Memory after publishing, MiB", self.filled_memory_kib as f64 / 1024.0),
            (
                "Memory after a start and the queries, MiB",
                memory_kib(&self.node) as f64 / 1024.0,
            ),
        ];
        let latencies = self.latencies.iter().map(|(name, measured)| {
            let micros = measured.latency_us.value_at_quantile(0.99);
            (format!("{name}, p99, ms"), micros as f64 / 1000.0)
        });
        let figures = figures.into_iter().map(|(name, value)| (name.to_owned(), value));
        figures.chain(latencies).collect()
    }

    /// The bytes of each table, and then of the whole state, divided by the number of requests.
    async fn bytes_per_request(&self) -> anyhow::Result<Vec<(String, u64)>> {
        self.flush().await?;
        let status = get(&self.address, &self.node.api_key, "/api/v1/admin/status").await?;
        let status: ClusterStatusView = serde_json::from_value(status).context("read the status")?;
        let total = ("Total".to_owned(), status.table_bytes.values().sum::<u64>());
        let tables = status.table_bytes.into_iter().chain([total]);
        Ok(tables
            .map(|(table, bytes)| (table, bytes / u64::from(self.requests)))
            .collect())
    }
}

/// Creates the namespace with retention on, and opens the requests that wait in the inbox.
async fn create_namespace(address: &str, issuer: &TokenIssuer) -> anyhow::Result<()> {
    let author = format!("authorization: Bearer {}", issuer.token(AUTHOR));
    let governance = json!({
        "inherit": true,
        "workflow": { "requireApproval": true, "minApprovers": 1 },
        "historyRetention": { "versions": 10, "days": 0 },
    });
    let body = json!({ "path": REVIEWED_NAMESPACE, "settings": { "governance": governance } });
    let mut connection = Connection::open(address).await?;
    send_expecting::<Value>(&mut connection, &post("/api/v1/namespaces", &author, &body), 201).await?;
    for number in 0..OPEN_REQUESTS {
        let body = json!({ "namespace": REVIEWED_NAMESPACE, "key": format!("open-{number}"), "text": "waiting" });
        send_expecting::<Value>(&mut connection, &post("/api/v1/publish-requests", &author, &body), 201).await?;
    }
    Ok(())
}

fn memory_kib(node: &LocalNodes) -> u64 {
    max_memory_kib(node.processes(), |memory| memory.now_kib)
}

fn ratio_table(short: &History, long: &History) -> String {
    let row = |((name, before), (_, after)): ((String, f64), (String, f64))| {
        let ratio = after / before;
        let verdict = if ratio <= MAX_RATIO { "yes" } else { "NO" };
        vec![
            name,
            format!("{before:.2}"),
            format!("{after:.2}"),
            format!("{ratio:.2}×"),
            verdict.to_owned(),
        ]
    };
    let rows: Vec<_> = short.figures().into_iter().zip(long.figures()).map(row).collect();
    let [short, long] = [short.requests, long.requests].map(|count| format!("{count} requests"));
    report::table(
        &["Figure", &short, &long, "Ratio", &format!("Within {MAX_RATIO}×")],
        &rows,
    )
}

fn disk_table([short, long]: [Vec<(String, u64)>; 2], requests: [u32; 2]) -> String {
    let rows = short.into_iter().zip(long);
    let rows: Vec<_> = rows
        .map(|((table, before), (_, after))| vec![table, before.to_string(), after.to_string()])
        .collect();
    let [short, long] = requests.map(|count| format!("{count} requests"));
    report::table(&["Bytes of state per request", &short, &long], &rows)
}

/// A client that repeats one request.
struct Call {
    connection: Connection,
    request: String,
}

impl Call {
    async fn open(address: &str, request: String) -> anyhow::Result<Self> {
        let connection = Connection::open(address).await?;
        Ok(Self { connection, request })
    }
}

impl Client for Call {
    async fn call(&mut self, _sequence: u64) -> anyhow::Result<()> {
        let (status, body) = self.connection.send(self.request.as_bytes()).await?;
        ensure_success(status, body)
    }
}
