//! Benchmarks change sets of increasing size: the time from the last approval until the values can be read.

use std::fmt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::json;

use super::namespaces::{self, REVIEWED_NAMESPACE, send_expecting};
use super::pages::median;
use super::publish::PublishResponse;
use crate::harness::http::{Connection, get, post};
use crate::harness::nodes::{LocalNodes, Options};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};

/// Keys per change set.
const SIZES: [u32; 3] = [250, 500, 1_000];
/// The largest set has just over 1 MiB.
const VALUE_BYTES: usize = 1_049;
/// Measured sets of each size.
const ROUNDS: u64 = 5;

/// The median time for each number of keys.
#[derive(Clone, Debug)]
pub struct ChangeSetReport(Vec<(u32, Duration)>);

impl fmt::Display for ChangeSetReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            formatter,
            "Values of {VALUE_BYTES} bytes, median of {ROUNDS} change sets\n"
        )?;
        writeln!(
            formatter,
            "| Keys | Last approval to readable | Per key | Per key, relative to the first row |"
        )?;
        writeln!(formatter, "|---:|---:|---:|---:|")?;
        let mut first = None;
        for &(keys, time) in &self.0 {
            let per_key = time / keys;
            let ratio = per_key.div_duration_f64(*first.get_or_insert(per_key));
            writeln!(formatter, "| {keys} | {time:.1?} | {per_key:.1?} | {ratio:.2} |")?;
        }
        Ok(())
    }
}

pub async fn measure(dir: &Path, nodes: usize) -> anyhow::Result<ChangeSetReport> {
    let issuer = TokenIssuer::new();
    let options = Options {
        identity: issuer.identity()?,
        ..Options::new(dir, nodes)?
    };
    let cluster = LocalNodes::start(&options).await?;
    namespaces::create(cluster.http.first().context("no node")?, &cluster.api_key).await?;
    let mut rows = Vec::new();
    for keys in SIZES {
        let mut times = Vec::new();
        for round in 0..ROUNDS {
            let time = publish(&cluster, &issuer, keys, round).await;
            times.push(time.with_context(|| format!("publish {keys} keys"))?);
        }
        rows.push((keys, median(times)));
    }
    Ok(ChangeSetReport(rows))
}

/// Publishes one change set. Returns the time from sending the approval to the first node until the last node serves
/// the set's last key.
async fn publish(cluster: &LocalNodes, issuer: &TokenIssuer, keys: u32, round: u64) -> anyhow::Result<Duration> {
    let (first, last) = cluster.http.first().zip(cluster.http.last()).context("no node")?;
    let [author, reviewer] = [AUTHOR, REVIEWER].map(|name| format!("authorization: Bearer {}", issuer.token(name)));
    let key = |number: u32| format!("set-{keys}-{number:04}");
    let value = super::value(round, VALUE_BYTES);
    let change = |number| json!({ "key": key(number), "text": value });
    let changes: Vec<_> = (1..=keys).map(change).collect();
    let body = json!({ "namespace": REVIEWED_NAMESPACE, "changes": changes });
    let mut connection = Connection::open(first).await?;
    let submission = post("/api/v1/publish-requests", &author, &body);
    let opened: PublishResponse = send_expecting(&mut connection, &submission, 201).await?;
    let path = format!("/api/v1/publish-requests/{}/approve", opened.id);
    let approval = post(&path, &reviewer, &json!({ "digest": opened.digest }));
    let last_key = key(keys);
    let path = format!("/api/v1/config{REVIEWED_NAMESPACE}/{last_key}?consistency=linearizable");

    let started = Instant::now();
    let (status, response) = connection.send(approval.as_bytes()).await?;
    anyhow::ensure!(status == 200, "status {status}: {}", String::from_utf8_lossy(response));
    let entry = get(last, &cluster.api_key, &path).await?;
    let time = started.elapsed();
    anyhow::ensure!(entry["value"] == value, "{} is not readable", opened.id);
    Ok(time)
}
