//! Benchmark results, rendered as a Markdown table or as JSON.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::drive::Measurement;

/// Label for Confman with one connection per client.
pub const CONFMAN: &str = "confman";
/// Label for Confman with shared HTTP/2 connections.
pub const CONFMAN_HTTP2: &str = "confman, HTTP/2";
pub const ETCD: &str = "etcd";
/// Label for the bare HTTP server, the baseline for reads.
pub const BARE: &str = "bare axum";
pub(super) const PUT: &str = "put";
pub(super) const PUBLISH: &str = "submit, approve, publish";

#[derive(Clone, Debug)]
pub struct Row {
    /// One of [`CONFMAN`], [`CONFMAN_HTTP2`], [`ETCD`] and [`BARE`].
    pub system: &'static str,
    pub operation: &'static str,
    pub clients: usize,
    pub measured: Measurement,
}

/// Resident memory of one system's processes.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    pub system: &'static str,
    /// Size of the largest process just after its start.
    pub idle_kib: u64,
    /// Peak size of the largest process under load.
    pub loaded_kib: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Report {
    rows: Vec<Row>,
    memory: BTreeMap<&'static str, Memory>,
}

impl Report {
    /// Adds `row`, merging it with an earlier round of the same measurement.
    pub fn add(&mut self, row: Row) -> anyhow::Result<()> {
        let same = |existing: &&mut Row| {
            existing.system == row.system && existing.operation == row.operation && existing.clients == row.clients
        };
        if let Some(existing) = self.rows.iter_mut().find(same) {
            return existing.measured.merge(&row.measured);
        }
        self.rows.push(row);
        Ok(())
    }

    /// Records a system's memory use, keeping the maximum over all rounds.
    pub fn record_memory(&mut self, memory: Memory) {
        let existing = self.memory.entry(memory.system).or_insert(memory);
        existing.idle_kib = existing.idle_kib.max(memory.idle_kib);
        existing.loaded_kib = existing.loaded_kib.max(memory.loaded_kib);
    }

    /// Confman's throughput in the first measurement of `operation`.
    pub fn per_second(&self, operation: &str) -> Option<f64> {
        let mut rows = self.rows.iter().filter(|row| row.system == CONFMAN);
        rows.find(|row| row.operation == operation)
            .map(|row| row.measured.per_second())
    }

    /// The throughput of a Confman `row` divided by that of `system` under the same load.
    fn ratio_to(&self, row: &Row, system: &str) -> Option<f64> {
        // etcd has no reviews, so a reviewed write is compared with its plain write.
        let operation = if row.operation == PUBLISH { PUT } else { row.operation };
        // The bare server has no consistency levels, so its row matches every kind of read.
        let same = |other: &&Row| {
            let same_operation = other.operation == operation || operation.starts_with("get") && system == BARE;
            other.system == system && other.clients == row.clients && same_operation
        };
        let is_confman = [CONFMAN, CONFMAN_HTTP2].contains(&row.system);
        let other = self.rows.iter().find(same).filter(|_| is_confman)?;
        Some(row.measured.per_second() / other.measured.per_second())
    }

    /// The rows in the order in which their operations first ran, with the systems under the same load adjacent.
    fn sorted(&self) -> Vec<&Row> {
        let first_seen = |row: &Row| self.rows.iter().position(|other| other.operation == row.operation);
        let mut sorted: Vec<_> = self.rows.iter().collect();
        sorted.sort_by_key(|row| (first_seen(row), row.clients, row.system));
        sorted
    }

    pub fn to_markdown(&self) -> String {
        let ratio = |ratio: Option<f64>, unit| ratio.map_or_else(String::new, |ratio| format!("{ratio:.2}{unit}"));
        let cells = |row: &Row| {
            let measured = &row.measured;
            let driver = 100.0 * measured.driver_processor.as_secs_f64() / measured.elapsed.as_secs_f64();
            vec![
                row.operation.to_owned(),
                row.clients.to_string(),
                row.system.to_owned(),
                format!("{:.0}", measured.per_second()),
                format!("{:.2}", latency_ms(measured, 0.50)),
                format!("{:.2}", latency_ms(measured, 0.99)),
                ratio(self.ratio_to(row, ETCD), " ×"),
                ratio(self.ratio_to(row, BARE).map(|ratio| 100.0 * ratio), " %"),
                measured.failures.to_string(),
                format!("{driver:.0}"),
            ]
        };
        let head = [
            "Operation",
            "Clients",
            "System",
            "per second",
            "p50 ms",
            "p99 ms",
            "vs etcd",
            "of bare",
            "Failures",
            "Driver %",
        ];
        let mut text = table(&head, &self.sorted().into_iter().map(cells).collect::<Vec<_>>());
        for row in self.rows.iter().filter(|row| row.measured.failures > 0) {
            let failure = row.measured.first_failure.as_deref().unwrap_or_default();
            let (system, operation, clients) = (row.system, row.operation, row.clients);
            let _ = writeln!(
                text,
                "\nFirst failure of {system}, {operation}, {clients} clients: {failure}"
            );
        }
        for (system, memory) in &self.memory {
            let (idle, loaded) = (memory.idle_kib / 1024, memory.loaded_kib / 1024);
            let _ = writeln!(
                text,
                "\nMemory of the largest process of {system}: {idle} MiB idle, {loaded} MiB at most."
            );
        }
        text
    }

    pub fn to_json(&self) -> Value {
        let row = |row: &Row| {
            json!({
                "system": row.system,
                "operation": row.operation,
                "clients": row.clients,
                "perSecond": row.measured.per_second(),
                "p50Ms": latency_ms(&row.measured, 0.50),
                "p99Ms": latency_ms(&row.measured, 0.99),
                "maxMs": latency_ms(&row.measured, 1.0),
                "failures": row.measured.failures,
            })
        };
        let memory = |memory: &Memory| json!({"system": memory.system, "idleKib": memory.idle_kib, "loadedKib": memory.loaded_kib});
        json!({
            "loads": self.sorted().into_iter().map(row).collect::<Vec<_>>(),
            "memory": self.memory.values().map(memory).collect::<Vec<_>>(),
        })
    }
}

/// Writes a report as `dir/name.md` and `dir/name.json`.
pub fn write(dir: &Path, name: &str, markdown: &str, json: &Value) -> anyhow::Result<()> {
    std::fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
    let json = serde_json::to_string_pretty(json).context("write JSON")? + "\n";
    for (extension, text) in [("md", markdown), ("json", json.as_str())] {
        let path = dir.join(format!("{name}.{extension}"));
        std::fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
    }
    Ok(())
}

/// Markdown, padded so that the columns also align in a terminal.
pub fn table(head: &[&str], rows: &[Vec<String>]) -> String {
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.get(column));
        let longest = cells.map(|cell| cell.chars().count()).max().unwrap_or(0);
        longest.max(head[column].chars().count())
    };
    let widths: Vec<_> = (0..head.len()).map(width).collect();
    let line = |cells: &[String]| {
        let padded = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        format!("| {} |\n", padded.collect::<Vec<_>>().join(" | "))
    };
    let head: Vec<_> = head.iter().map(|name| (*name).to_owned()).collect();
    let rule: Vec<_> = widths.iter().map(|width| "-".repeat(*width)).collect();
    let lines = [head, rule].into_iter().chain(rows.iter().cloned());
    lines.map(|cells| line(&cells)).collect()
}

/// `None` if there are no figures.
pub(super) fn median(figures: impl Iterator<Item = f64>) -> Option<f64> {
    let mut sorted: Vec<_> = figures.collect();
    sorted.sort_by(f64::total_cmp);
    let last = sorted.len().checked_sub(1)?;
    Some(f64::midpoint(sorted[last / 2], sorted[sorted.len() / 2]))
}

fn latency_ms(measured: &Measurement, quantile: f64) -> f64 {
    // Latencies are capped at 60 s, so the microseconds are exact in an `f64`.
    #[expect(clippy::cast_precision_loss, reason = "at most 6 * 10^7")]
    let micros = measured.latency_us.value_at_quantile(quantile) as f64;
    micros / 1_000.0
}
