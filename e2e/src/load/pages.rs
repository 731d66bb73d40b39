//! Benchmarks pagination of a namespace with many keys: the cost of the last pages compared with the first.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::listing::Pagination;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Workload;
use super::drive::{Plan, drive};
use super::http::{ConfmanClient, Operation, RequestGenerator};
use crate::harness::http::Connection;
use crate::harness::nodes::{LocalNodes, Options};

const WRITERS: usize = 256;
const FILL_TIMEOUT: Duration = Duration::from_mins(10);
/// Number of measured passes over all pages, after one warm-up pass.
const WALKS: usize = 5;
/// Number of pages compared at each end of a pass.
const PAGES_PER_END: usize = 10;

#[derive(Clone, Debug)]
pub struct PaginationReport {
    pub keys: u64,
    pub pages: usize,
    /// Median latency of the first pages.
    pub first: Duration,
    /// Median latency of the last pages.
    pub last: Duration,
}

impl fmt::Display for PaginationReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (keys, pages, first, last) = (self.keys, self.pages, self.first, self.last);
        let ratio = last.as_secs_f64() / first.as_secs_f64();
        writeln!(formatter, "{keys} keys on {pages} pages, walked {WALKS} times")?;
        writeln!(
            formatter,
            "median of the first {PAGES_PER_END} pages {first:?}, of the last {PAGES_PER_END} {last:?}: {ratio:.2} times as long"
        )
    }
}

#[derive(Debug, Deserialize)]
struct Page {
    items: Vec<IgnoredAny>,
    pagination: Pagination,
}

pub async fn measure(options: &Options, keys: u64, limit: usize) -> anyhow::Result<PaginationReport> {
    let nodes = LocalNodes::start(options).await?;
    let address = nodes.http.first().context("no node")?;
    fill(address, &nodes.api_key, keys)
        .await
        .context("fill the namespace")?;
    let mut connection = Connection::open(address).await?;
    let mut walk = async || walk(&mut connection, &nodes.api_key, keys, limit).await;
    let pages = walk().await?.len();
    anyhow::ensure!(
        pages >= 2 * PAGES_PER_END,
        "{pages} pages are too few to compare their ends"
    );
    let (mut first, mut last) = (Vec::new(), Vec::new());
    for _ in 0..WALKS {
        let times = walk().await?;
        first.extend_from_slice(&times[..PAGES_PER_END]);
        // The very last page may hold fewer keys than the others.
        last.extend_from_slice(&times[pages - 1 - PAGES_PER_END..pages - 1]);
    }
    Ok(PaginationReport {
        keys,
        pages,
        first: median(first),
        last: median(last),
    })
}

async fn fill(address: &str, api_key: &str, keys: u64) -> anyhow::Result<()> {
    let work = Workload {
        operation: Operation::Put,
        keys,
        value_bytes: 256,
    };
    let mut clients = Vec::new();
    for _ in 0..WRITERS {
        clients.push(ConfmanClient::open(address, RequestGenerator::new(api_key, "/", work)).await?);
    }
    let filled = drive(Plan::fixed_count(WRITERS, keys, FILL_TIMEOUT), clients, 0).await?;
    let (written, first) = (filled.operations, filled.first_failure.unwrap_or_default());
    anyhow::ensure!(written == keys, "only {written} of {keys} keys: {first}");
    Ok(())
}

/// Fetches all pages and returns the latency of each; fails unless they hold `keys` keys in total.
async fn walk(connection: &mut Connection, api_key: &str, keys: u64, limit: usize) -> anyhow::Result<Vec<Duration>> {
    let (mut times, mut items) = (Vec::new(), 0_usize);
    let mut query = format!("?limit={limit}");
    loop {
        let request = format!("GET /api/v1/config{query} HTTP/1.1\r\nhost: confman\r\nx-api-key: {api_key}\r\n\r\n");
        let started = Instant::now();
        let (status, body) = connection.send(request.as_bytes()).await?;
        times.push(started.elapsed());
        anyhow::ensure!(status == 200, "status {status}: {}", String::from_utf8_lossy(body));
        let page: Page = serde_json::from_slice(body).context("read a page")?;
        items += page.items.len();
        let Some(cursor) = page.pagination.next_cursor else {
            break;
        };
        query = format!("?limit={limit}&cursor={cursor}");
    }
    anyhow::ensure!(items as u64 == keys, "the pages hold {items} keys, not {keys}");
    Ok(times)
}

pub(super) fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times.get(times.len() / 2).copied().unwrap_or_default()
}
