//! Benchmarks reads of a whole effective view, as a starting pod makes them, against a single-key read, a bare HTTP
//! server and etcd's range read.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::application::{self, ACCEPT_DOTENV, ServiceAccount, VALUE_BYTES, get_request};
use super::drive::{Client, Plan, drive};
use super::etcd::{self, LocalEtcd};
use super::http::Operation;
use super::{Workload, bare};
use crate::harness::http::Connection;
use crate::harness::nodes::{LocalNodes, Options};

const CLIENTS: usize = 64;
const KEYS: u64 = 300;
const ROUNDS: u32 = 2;
const ACCEPT_JSON: &str = "accept: application/json";
const PLAN: Plan = Plan {
    clients: CLIENTS,
    warm_up: Duration::from_secs(1),
    duration: Duration::from_secs(2),
    most_operations: 5_000_000,
    rate: None,
};

async fn measure_throughput(clients: Vec<impl Client>) -> anyhow::Result<f64> {
    Ok(drive(PLAN, clients, 0).await?.without_failures()?.per_second())
}

async fn measure_reads(address: &str, requests: &Arc<[String]>) -> anyhow::Result<f64> {
    measure_throughput(application::open_readers(address, requests, CLIENTS).await?).await
}

async fn response_size(address: &str, request: &str) -> anyhow::Result<usize> {
    Ok(Connection::open(address).await?.send(request.as_bytes()).await?.1.len())
}

fn workload(operation: Operation) -> Workload {
    Workload {
        operation,
        keys: KEYS,
        value_bytes: VALUE_BYTES,
    }
}

/// Starts one etcd with as many keys as a view has.
async fn start_etcd(dir: &Path) -> anyhow::Result<LocalEtcd> {
    let etcd = LocalEtcd::start(&etcd::default_binary(), &dir.join("etcd"), 1).await?;
    let fill = Plan::fixed_count(1, KEYS, Duration::from_mins(1));
    drive(fill, vec![etcd.client(0, workload(Operation::Put))], 0).await?;
    Ok(etcd)
}

/// Measures one node and one etcd under `dir`, in alternating rounds, and returns a Markdown table.
pub async fn measure(dir: &Path) -> anyhow::Result<String> {
    measure_systems(dir, true).await
}

/// Like [`measure`], but etcd is optional.
pub async fn measure_systems(dir: &Path, with_etcd: bool) -> anyhow::Result<String> {
    let nodes = LocalNodes::start(&Options::new(dir, 1)?).await?;
    let token = ServiceAccount::trusted_by(&nodes).await?.token(0)?;
    let app = application::fill(&nodes, "/shop", KEYS).await?;
    let large = application::fill(&nodes, "/large", KEYS * 10).await?;
    let many: Vec<_> = (0..1_000).map(|number| format!("{app}/{number}")).collect();
    application::create_namespaces(&nodes, &many).await?;
    let view = |path: &str, headers| get_request(&format!("/api/v1/effective{path}"), &token, headers);
    let whole = format!("{app}?limit=1000");
    let (node, json) = (nodes.http[0].as_str(), view(&whole, ACCEPT_JSON));
    let (bare, _server) = bare::start(response_size(node, &json).await?, dir).await?;
    let key_path = format!("/api/v1/config/shop/{}", super::key(0, KEYS));
    let one_key = get_request(&key_path, &token, "accept: text/plain");
    let many_views = many.iter().map(|path| view(path, ACCEPT_DOTENV));
    let (large_view, gzip) = (view(&large, ACCEPT_DOTENV), view(&whole, "accept-encoding: gzip"));
    let consul = get_request(&format!("/v1/kv{app}/?recurse"), &token, ACCEPT_JSON);
    let root = app.replace('-', "--").replace('/', "-");
    let azure = get_request(&format!("/azure/{root}/kv?key=*&label=%00"), &token, ACCEPT_JSON);
    // Name, server, requests, and the index of the row to compare with.
    let rows: [(&str, &str, Arc<[String]>, usize); 9] = [
        ("One key", node, [one_key].into(), 0),
        ("View as dotenv", node, [view(&app, ACCEPT_DOTENV)].into(), 0),
        ("1,000 different views as dotenv", node, many_views.collect(), 0),
        ("View of 3,000 keys as dotenv", node, [large_view].into(), 0),
        (
            "Bare axum sending as many bytes as JSON",
            &bare,
            [json.clone()].into(),
            4,
        ),
        ("View as JSON", node, [json].into(), 4),
        ("View as JSON with gzip", node, [gzip].into(), 4),
        ("View through Consul KV", node, [consul].into(), 5),
        ("View through Azure App Configuration", node, [azure].into(), 5),
    ];
    let etcd = if with_etcd { Some(start_etcd(dir).await?) } else { None };

    let (mut rates, mut etcd_rate) = ([0.0; 9], 0.0);
    for _ in 0..ROUNDS {
        for ((_, address, requests, _), rate) in rows.iter().zip(&mut rates) {
            *rate += measure_reads(address, requests).await? / f64::from(ROUNDS);
        }
        if let Some(etcd) = &etcd {
            let work = workload(Operation::GetStale);
            let clients = (0..CLIENTS).map(|index| etcd.client(index, work).with_range_reads());
            etcd_rate += measure_throughput(clients.collect()).await? / f64::from(ROUNDS);
        }
    }
    let mut table = "| Read | Bytes | Per second | Ratio |\n|---|---|---|---|\n".to_owned();
    for (index, (name, address, requests, base)) in rows.iter().enumerate() {
        let ratio = match (index == *base, *base) {
            (true, _) => String::new(),
            (false, 0) => format!("{:.0}% of one key", 100.0 * rates[index] / rates[0]),
            (false, 5) => format!("{:.0}% of the view as JSON", 100.0 * rates[index] / rates[5]),
            (false, _) if !with_etcd => format!("{:.0}% of bare axum", 100.0 * rates[index] / rates[*base]),
            (false, _) => format!(
                "{:.0}% of bare axum, {:.1}× etcd",
                100.0 * rates[index] / rates[*base],
                rates[index] / etcd_rate
            ),
        };
        let bytes = response_size(address, &requests[0]).await?;
        writeln!(table, "| {name} | {bytes} | {:.0} | {ratio} |", rates[index])?;
    }
    if with_etcd {
        writeln!(
            table,
            "| etcd, serializable range read of the same keys | | {etcd_rate:.0} | |"
        )?;
    }
    nodes.stop()?;
    Ok(table)
}
