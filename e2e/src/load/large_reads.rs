//! Measures what returning freed memory to the system costs reads of large values.

use std::path::Path;

use anyhow::Context as _;
use clap::Args;

use super::clients::{fill, open_clients};
use super::compare::max_memory_kib;
use super::drive::drive;
use super::http::Operation;
use super::options::{LoadOptions, Target};
use super::report::{median, table};
use super::{etcd, wrapper};
use crate::harness::nodes::{LocalNodes, Options};
use crate::harness::people::TokenIssuer;

const KEYS: u64 = 200;
const VALUE_BYTES: u32 = 1_000_000;

#[derive(Clone, Debug, Args)]
pub struct LargeReadOptions {
    /// Number of clients.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=256))]
    clients: u16,
    /// Duration of each measurement, in seconds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=120))]
    seconds: u64,
    /// Number of rounds; each round measures both settings in turn.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=10))]
    rounds: u32,
    /// Measures only the node as shipped.
    #[arg(long)]
    shipped_only: bool,
}

struct Sample {
    per_second: f64,
    peak_kib: u64,
}

/// Measures a new node with each setting in every round, with data under `dir`, and returns a table.
pub async fn measure(options: &LargeReadOptions, dir: &Path) -> anyhow::Result<String> {
    let (mut shipped, mut kept) = (Vec::new(), Vec::new());
    for _ in 0..options.rounds {
        shipped.push(Box::pin(take_sample(options, false, dir)).await?);
        if !options.shipped_only {
            kept.push(Box::pin(take_sample(options, true, dir)).await?);
        }
    }
    let rate = |samples: &[Sample]| median(samples.iter().map(|sample| sample.per_second));
    let row = |name: &str, samples: &[Sample]| {
        let per_second = rate(samples)?;
        let share = rate(&kept).map(|best| format!("{:.0} %", 100.0 * per_second / best));
        let peak_mib = samples.iter().map(|sample| sample.peak_kib).max()? >> 10;
        Some(vec![
            name.to_owned(),
            format!("{per_second:.0}"),
            share.unwrap_or_default(),
            peak_mib.to_string(),
        ])
    };
    let rows = [row("As shipped", &shipped), row("Freed memory kept", &kept)];
    let rows: Vec<_> = rows.into_iter().flatten().collect();
    Ok(format!(
        "One node, {KEYS} values of 1 MB, {} clients; medians of {} rounds of {} s.\n\n{}",
        options.clients,
        options.rounds,
        options.seconds,
        table(&["Node", "Reads per second", "Ratio", "Peak MiB while reading"], &rows)
    ))
}

async fn take_sample(options: &LargeReadOptions, keeps_memory: bool, dir: &Path) -> anyhow::Result<Sample> {
    let dir = tempfile::tempdir_in(dir).context("create a directory for a round")?;
    let mut node = Options::new(dir.path(), 1)?;
    if keeps_memory {
        node.program = wrapper::write(&node.program, dir.path(), "exec env MIMALLOC_PURGE_DELAY=-1")?;
    }
    let load = LoadOptions {
        clients: Vec::new(),
        seconds: options.seconds,
        rounds: options.rounds,
        value_bytes: VALUE_BYTES,
        keys: KEYS,
        nodes: 1,
        rate: None,
        etcd: etcd::default_binary(),
    };
    let (cluster, issuer) = (LocalNodes::start(&node).await?, TokenIssuer::new());
    let target = Target::local(&cluster, &issuer);
    fill(&load, KEYS, &target).await?;
    // Resets the peak (proc(5)), which would otherwise be that of the writes.
    let clear_refs = format!("/proc/{}/clear_refs", cluster.processes()[0].id());
    std::fs::write(clear_refs, "5").context("reset the node's peak memory")?;

    let clients = usize::from(options.clients);
    let readers = open_clients(&target, clients, load.work(Operation::GetStale)).await?;
    let measured = drive(load.plan(clients), readers, 0).await?.without_failures()?;
    let peak_kib = max_memory_kib(cluster.processes(), |memory| memory.peak_kib);
    cluster.stop()?;
    Ok(Sample {
        per_second: measured.per_second(),
        peak_kib,
    })
}
