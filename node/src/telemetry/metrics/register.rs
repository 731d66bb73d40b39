//! Registering metrics: a name, its labels and what it says in one call, which also makes the table for the docs. Label values
//! are `&'static str`, so that no text of a caller can become one.

use std::fmt::Write as _;
use std::sync::atomic::{AtomicI64, AtomicU64};

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

/// Begins every name.
const PREFIX: &str = "confman";
/// Upper bounds of the buckets of every latency, in seconds.
const LATENCY_BUCKETS: [f64; 16] = [
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
];

/// A whole number that goes up and down.
pub(crate) type IntGauge = Gauge<i64, AtomicI64>;
/// A duration that goes up and down.
pub(crate) type DurationGauge = Gauge<f64, AtomicU64>;
type Labels<const N: usize> = [(&'static str, &'static str); N];

/// One row of the table for the docs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricDescription {
    /// As Prometheus shows it; of a histogram without `_bucket`, `_sum` and `_count`.
    pub name: String,
    /// counter, gauge, histogram or info.
    pub kind: &'static str,
    /// Names of its labels.
    pub labels: Vec<&'static str>,
    /// What it says.
    pub about: &'static str,
}

/// A registry in the making.
pub(crate) struct RegistryBuilder {
    pub(crate) registry: Registry,
    pub(crate) rows: Vec<MetricDescription>,
}

/// Counters by labels.
pub(crate) struct CounterVec<const N: usize> {
    names: [&'static str; N],
    family: Family<Labels<N>, Counter>,
}

/// Whole numbers by labels.
pub(crate) struct GaugeVec<const N: usize> {
    names: [&'static str; N],
    family: Family<Labels<N>, IntGauge>,
}

/// Latencies by labels.
pub(crate) struct HistogramVec<const N: usize> {
    names: [&'static str; N],
    family: Family<Labels<N>, Histogram>,
}

fn labels<const N: usize>(names: &[&'static str; N], values: [&'static str; N]) -> Labels<N> {
    std::array::from_fn(|index| (names[index], values[index]))
}

impl<const N: usize> CounterVec<N> {
    /// Shows 0 until the first one is counted, so that its rate is known from the start.
    pub(crate) fn init(&self, values: [&'static str; N]) {
        drop(self.family.get_or_create(&labels(&self.names, values)));
    }

    /// Counts one. Values are in the order of the names.
    pub(crate) fn inc(&self, values: [&'static str; N]) {
        self.family.get_or_create(&labels(&self.names, values)).inc();
    }
}

impl<const N: usize> GaugeVec<N> {
    pub(crate) fn set(&self, values: [&'static str; N], value: u64) {
        set(&self.family.get_or_create(&labels(&self.names, values)), value);
    }
}

impl<const N: usize> HistogramVec<N> {
    pub(crate) fn observe(&self, values: [&'static str; N], elapsed: std::time::Duration) {
        let histogram = self.family.get_or_create(&labels(&self.names, values));
        histogram.observe(elapsed.as_secs_f64());
    }
}

/// Sets a gauge to a number that is never negative.
pub(crate) fn set(gauge: &IntGauge, value: u64) {
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
}

/// Sets an age; not a number while there is none, which no alert compares with.
pub(crate) fn set_age(gauge: &DurationGauge, age: Option<std::time::Duration>) {
    gauge.set(age.map_or(f64::NAN, |age| age.as_secs_f64()));
}

fn latency_histogram() -> Histogram {
    Histogram::new(LATENCY_BUCKETS)
}

impl Default for RegistryBuilder {
    fn default() -> Self {
        Self {
            registry: Registry::with_prefix(PREFIX),
            rows: Vec::new(),
        }
    }
}

impl RegistryBuilder {
    fn describe(&mut self, name: &str, kind: &'static str, labels: &[&'static str], help: &'static str) {
        self.rows.push(MetricDescription {
            name: format!("{PREFIX}_{name}"),
            kind,
            labels: labels.to_vec(),
            about: help,
        });
    }

    /// `confman_NAME_total{…}`.
    pub(crate) fn counter_vec<const N: usize>(
        &mut self,
        name: &str,
        names: [&'static str; N],
        help: &'static str,
    ) -> CounterVec<N> {
        self.describe(&format!("{name}_total"), "counter", &names, help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        CounterVec { names, family }
    }

    /// `confman_NAME_total{LABEL}`, where the label is the name of a variant.
    pub(crate) fn variant_counter(
        &mut self,
        name: &str,
        label: &'static str,
        help: &'static str,
    ) -> Family<[(&'static str, String); 1], Counter> {
        self.describe(&format!("{name}_total"), "counter", &[label], help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        family
    }

    /// `confman_NAME_total`.
    pub(crate) fn counter(&mut self, name: &str, help: &'static str) -> Counter {
        self.describe(&format!("{name}_total"), "counter", &[], help);
        let counter = Counter::default();
        self.registry.register(name, help, counter.clone());
        counter
    }

    /// `confman_NAME`.
    pub(crate) fn gauge(&mut self, name: &str, help: &'static str) -> IntGauge {
        self.describe(name, "gauge", &[], help);
        let gauge = IntGauge::default();
        self.registry.register(name, help, gauge.clone());
        gauge
    }

    /// `confman_NAME{…}`.
    pub(crate) fn gauge_vec<const N: usize>(
        &mut self,
        name: &str,
        names: [&'static str; N],
        help: &'static str,
    ) -> GaugeVec<N> {
        self.describe(name, "gauge", &names, help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        GaugeVec { names, family }
    }

    /// `confman_NAME_seconds`.
    pub(crate) fn duration_gauge(&mut self, name: &str, help: &'static str) -> DurationGauge {
        self.describe(&format!("{name}_seconds"), "gauge", &[], help);
        let gauge = DurationGauge::default();
        self.registry
            .register_with_unit(name, help, Unit::Seconds, gauge.clone());
        gauge
    }

    /// `confman_NAME_seconds{…}`, a histogram.
    pub(crate) fn histogram_vec<const N: usize>(
        &mut self,
        name: &str,
        names: [&'static str; N],
        help: &'static str,
    ) -> HistogramVec<N> {
        self.describe(&format!("{name}_seconds"), "histogram", &names, help);
        let family = Family::new_with_constructor(latency_histogram as fn() -> Histogram);
        self.registry
            .register_with_unit(name, help, Unit::Seconds, family.clone());
        HistogramVec { names, family }
    }

    /// `confman_NAME_seconds`, a histogram.
    pub(crate) fn histogram(&mut self, name: &str, help: &'static str) -> Histogram {
        self.describe(&format!("{name}_seconds"), "histogram", &[], help);
        let histogram = latency_histogram();
        self.registry
            .register_with_unit(name, help, Unit::Seconds, histogram.clone());
        histogram
    }

    /// `confman_NAME_info{…} 1`.
    pub(crate) fn info<const N: usize>(&mut self, name: &str, pairs: Labels<N>, help: &'static str) {
        let names = pairs.map(|(name, _)| name);
        self.describe(&format!("{name}_info"), "info", &names, help);
        let info = prometheus_client::metrics::info::Info::new(pairs);
        self.registry.register(name, help, info);
    }
}

/// The table as Markdown, for the docs.
///
/// # Panics
/// Never: writing to a string does not fail.
pub(crate) fn markdown(rows: &[MetricDescription]) -> String {
    let mut text = String::from("| Metric | Type | Labels | Description |\n|---|---|---|---|\n");
    for row in rows {
        let (name, kind, help) = (&row.name, row.kind, row.about);
        let labels: Vec<_> = row.labels.iter().map(|label| format!("`{label}`")).collect();
        let written = writeln!(text, "| `{name}` | {kind} | {} | {help} |", labels.join(", "));
        written.expect("writing to a string does not fail");
    }
    text
}
