//! Benchmarks idle watches: the memory that they take in a node, and how fast a change reaches all of them.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Workload;
use super::drive::Client as _;
use super::http::{ConfmanClient, Operation, RequestGenerator};
use crate::harness::nodes::{LocalNodes, Options};

const MAX_CONCURRENT_OPENS: usize = 64;
/// How long to wait for all watches to open, or for a write to reach all of them.
const WATCH_TIMEOUT: Duration = Duration::from_mins(2);
const WRITES: Workload = Workload {
    operation: Operation::Put,
    keys: 1_000,
    value_bytes: 256,
};

#[derive(Clone, Debug)]
pub struct WatchReport {
    pub count: usize,
    /// Resident memory of the node before and after opening the watches.
    pub memory_kib: (u64, u64),
    /// For each write, the time from sending it until the last watch received it.
    pub reached_all: Vec<Duration>,
}

impl fmt::Display for WatchReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (before, after) = self.memory_kib;
        let grown = after.saturating_sub(before);
        let each = grown * 1024 / u64::try_from(self.count).unwrap_or(u64::MAX).max(1);
        writeln!(formatter, "{} idle watches", self.count)?;
        writeln!(
            formatter,
            "memory: {before} KiB before, {after} KiB with them: {grown} KiB, {each} bytes each"
        )?;
        for (number, took) in (1..).zip(&self.reached_all) {
            writeln!(formatter, "write {number}: reached all after {} ms", took.as_millis())?;
        }
        Ok(())
    }
}

pub async fn measure(options: &Options, count: usize, writes: usize) -> anyhow::Result<WatchReport> {
    let nodes = LocalNodes::start(options).await?;
    let address = nodes.http.first().context("no node")?.clone();
    let mut client = ConfmanClient::open(&address, RequestGenerator::new(&nodes.api_key, "/", WRITES)).await?;
    // Warm up, so that the allocations of the first writes are not attributed to the watches.
    for sequence in 0..100 {
        client.call(sequence).await.context("warm up")?;
    }
    let memory = || nodes.processes().first().map_or(0, |node| node.memory().now_kib);
    let before = memory();
    let (sender, mut events) = mpsc::unbounded_channel();
    let permits = Arc::new(Semaphore::new(MAX_CONCURRENT_OPENS));
    let mut watches = JoinSet::new();
    for number in 0..count {
        let key = nodes.watch_keys[number % nodes.watch_keys.len()].clone();
        watches.spawn(watch(address.clone(), key, sender.clone(), Arc::clone(&permits)));
    }
    drop(sender);
    wait_for_all_watches(&mut events, &mut watches, count)
        .await
        .context("open the watches")?;
    let after = memory();
    let mut reached_all = Vec::new();
    for sequence in 0..writes {
        let started = Instant::now();
        let sequence = u64::try_from(sequence).context("a small number")?;
        client.call(1_000 + sequence).await.context("write")?;
        let last = wait_for_all_watches(&mut events, &mut watches, count)
            .await
            .context("reach the watches")?;
        reached_all.push(last.duration_since(started));
    }
    Ok(WatchReport {
        count,
        memory_kib: (before, after),
        reached_all,
    })
}

/// Waits for one event from each watch, and returns the time of the last.
async fn wait_for_all_watches(
    events: &mut mpsc::UnboundedReceiver<Instant>,
    watches: &mut JoinSet<anyhow::Result<()>>,
    count: usize,
) -> anyhow::Result<Instant> {
    let mut last = Instant::now();
    let mut missing = count;
    let all = async {
        while missing > 0 {
            tokio::select! {
                moment = events.recv() => {
                    last = last.max(moment.context("every watch has ended")?);
                    missing -= 1;
                }
                Some(ended) = watches.join_next() => ended.context("a watch panicked")??,
            }
        }
        anyhow::Ok(())
    };
    let waited = timeout(WATCH_TIMEOUT, all).await;
    let seconds = WATCH_TIMEOUT.as_secs();
    waited.with_context(|| format!("{missing} of {count} watches heard nothing for {seconds} s"))??;
    Ok(last)
}

/// Runs one watch, and sends a timestamp when it is ready and for each change.
async fn watch(
    address: String,
    api_key: String,
    events: mpsc::UnboundedSender<Instant>,
    permits: Arc<Semaphore>,
) -> anyhow::Result<()> {
    let permit = permits.acquire_owned().await.context("wait for a turn")?;
    let mut stream = TcpStream::connect(&address).await.context("connect")?;
    let request = format!("GET /api/v1/watch HTTP/1.1\r\nhost: confman\r\nx-api-key: {api_key}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.context("ask to watch")?;
    let mut opening = Some(permit);
    let mut line = Vec::new();
    loop {
        let mut bytes = [0; 512];
        let read = stream.read(&mut bytes).await.context("read the stream")?;
        anyhow::ensure!(read > 0, "the node ended the stream");
        for byte in &bytes[..read] {
            if *byte != b'\n' {
                line.push(*byte);
                continue;
            }
            match line.as_slice() {
                b"event: ready" | b"event: values" => {
                    opening.take();
                    // A closed channel means that the measurement is over.
                    let _ = events.send(Instant::now());
                }
                line if line.starts_with(b"HTTP/1.1 ") => {
                    anyhow::ensure!(line.starts_with(b"HTTP/1.1 200"), "{}", String::from_utf8_lossy(line));
                }
                _ => {}
            }
            line.clear();
        }
    }
}
