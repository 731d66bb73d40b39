//! Benchmark results, rendered as a Markdown table or as JSON.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Context as _;
use serde_json::{Value, json};

use super::drive::Measurement;

/// Label for Confman with one connection per client.
pub(crate) const CONFMAN: &str = "confman";
/// Label for Confman with shared HTTP/2 connections.
pub(crate) const CONFMAN_HTTP2: &str = "confman, HTTP/2";
pub(crate) const ETCD: &str = "etcd";
/// Label for the bare HTTP server, the baseline for reads.
pub(crate) const BARE: &str = "bare axum";
pub(super) const PUT: &str = "put";
pub(super) const PUBLISH: &str = "submit, approve, publish";

#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// One of [`CONFMAN`], [`CONFMAN_HTTP2`], [`ETCD`] and [`BARE`].
    pub system: &'static str,
    pub operation: &'static str,
    pub clients: usize,
    pub measured: Measurement,
}

/// The system, operation and number of clients.
type RowKey = (&'static str, &'static str, usize);

impl Row {
    fn key(&self) -> RowKey {
        (self.system, self.operation, self.clients)
    }
}

/// Resident memory of one system's processes.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    pub system: &'static str,
    /// Size of the largest process just after its start.
    pub idle_kib: u64,
    /// Peak size of the largest process under the loads that Confman and etcd both get.
    pub loaded_kib: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The latencies and failures of all rounds together.
    rows: Vec<Row>,
    /// The throughput in each round.
    rates: BTreeMap<RowKey, Vec<f64>>,
    /// Each system's memory use in each round.
    memory: BTreeMap<&'static str, Vec<Memory>>,
}

impl Report {
    /// Adds `row`, merging it with an earlier round of the same measurement.
    pub(crate) fn add(&mut self, row: Row) -> anyhow::Result<()> {
        self.rates.entry(row.key()).or_default().push(row.measured.per_second());
        if let Some(existing) = self.rows.iter_mut().find(|existing| existing.key() == row.key()) {
            return existing.measured.merge(&row.measured);
        }
        self.rows.push(row);
        Ok(())
    }

    /// Records a system's memory use in one round.
    pub(crate) fn record_memory(&mut self, memory: Memory) {
        self.memory.entry(memory.system).or_default().push(memory);
    }

    /// For each system, the round with the median peak; of two such rounds, the higher.
    fn median_memory(&self) -> Vec<Memory> {
        let mut medians = Vec::new();
        for rounds in self.memory.values() {
            let mut sorted = rounds.clone();
            sorted.sort_by_key(|memory| memory.loaded_kib);
            medians.extend(sorted.get(sorted.len() / 2).copied());
        }
        medians
    }

    /// Confman's peak memory divided by etcd's.
    fn memory_ratio(&self) -> Option<f64> {
        median_ratio(&self.peaks(CONFMAN), &self.peaks(ETCD))
    }

    #[expect(clippy::cast_precision_loss, reason = "sizes in KiB are far below 2^52")]
    fn peaks(&self, system: &str) -> Vec<f64> {
        let rounds = self.memory.get(system).into_iter().flatten();
        rounds.map(|memory| memory.loaded_kib as f64).collect()
    }

    fn rates_of(&self, row: &Row) -> &[f64] {
        self.rates.get(&row.key()).map_or_default(Vec::as_slice)
    }

    fn median_rate(&self, row: &Row) -> f64 {
        median(self.rates_of(row).iter().copied()).unwrap_or_default()
    }

    /// Confman's median throughput in the first measurement of `operation`.
    pub(crate) fn per_second(&self, operation: &str) -> Option<f64> {
        let mut rows = self.rows.iter().filter(|row| row.system == CONFMAN);
        rows.find(|row| row.operation == operation)
            .map(|row| self.median_rate(row))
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
        median_ratio(self.rates_of(row), self.rates_of(other))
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
                format!("{:.0}", self.median_rate(row)),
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
        for memory in self.median_memory() {
            let system = memory.system;
            let (idle, loaded) = (memory.idle_kib / 1024, memory.loaded_kib / 1024);
            let _ = writeln!(
                text,
                "\nMemory of the largest process of {system}: {idle} MiB idle, {loaded} MiB at its peak."
            );
        }
        if let Some(factor) = self.memory_ratio() {
            let _ = writeln!(text, "\nPeak memory against etcd: {factor:.2} ×.");
        }
        text
    }

    pub fn to_json(&self) -> Value {
        let row = |row: &Row| {
            json!({
                "system": row.system,
                "operation": row.operation,
                "clients": row.clients,
                "perSecond": self.median_rate(row),
                "perSecondByRound": self.rates_of(row),
                "p50Ms": latency_ms(&row.measured, 0.50),
                "p99Ms": latency_ms(&row.measured, 0.99),
                "maxMs": latency_ms(&row.measured, 1.0),
                "failures": row.measured.failures,
            })
        };
        let memory = |memory: &Memory| json!({"system": memory.system, "idleKib": memory.idle_kib, "loadedKib": memory.loaded_kib});
        json!({
            "loads": self.sorted().into_iter().map(row).collect::<Vec<_>>(),
            "memory": self.median_memory().iter().map(memory).collect::<Vec<_>>(),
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

/// Divides within each round first, because the machine's speed drifts between rounds.
pub(super) fn median_ratio(ours: &[f64], theirs: &[f64]) -> Option<f64> {
    median(ours.iter().zip(theirs).map(|(own, other)| own / other))
}

fn latency_ms(measured: &Measurement, quantile: f64) -> f64 {
    // Latencies are capped at 60 s, so the microseconds are exact in an `f64`.
    #[expect(clippy::cast_precision_loss, reason = "at most 6 * 10^7")]
    let micros = measured.latency_us.value_at_quantile(quantile) as f64;
    micros / 1_000.0
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn figures_are_medians_and_ratios_pair_the_rounds() {
        let mut report = Report::default();
        for (system, rounds) in [(CONFMAN, [10, 900, 30, 40, 20]), (ETCD, [5, 10, 60, 20, 40])] {
            for figure in rounds {
                let measured = Measurement {
                    operations: figure,
                    failures: 0,
                    first_failure: None,
                    elapsed: Duration::from_secs(1),
                    latency_us: hdrhistogram::Histogram::new(1).expect("a histogram"),
                    driver_processor: Duration::ZERO,
                };
                let row = Row {
                    system,
                    operation: PUT,
                    clients: 1,
                    measured,
                };
                report.add(row).expect("the rounds merge");
                report.record_memory(Memory {
                    system,
                    idle_kib: 0,
                    loaded_kib: figure * 1024,
                });
            }
        }
        let text = report.to_markdown();
        for expected in [
            "| confman | 30 ",
            "| 2.00 × ",
            "30 MiB at its peak",
            "against etcd: 2.00 ×",
        ] {
            assert!(text.contains(expected), "no {expected:?} in:\n{text}");
        }
    }
}
