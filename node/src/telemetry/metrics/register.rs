//! Helpers that register a metric and record its description for the generated reference page. Label values are
//! `&'static str`, so user input cannot become a label. Where they are strings, the caller bounds them.

use std::fmt::Write as _;
use std::sync::atomic::{AtomicI64, AtomicU64};

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

const PREFIX: &str = "confman";
/// Upper bounds of the latency histogram buckets, in seconds.
const LATENCY_BUCKETS: [f64; 16] = [
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
];

pub(crate) type IntGauge = Gauge<i64, AtomicI64>;
pub(crate) type DurationGauge = Gauge<f64, AtomicU64>;
pub(super) type Labels<const N: usize> = [(&'static str, &'static str); N];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricDescription {
    /// The name as Prometheus shows it, without a histogram's `_bucket`, `_sum` or `_count` suffix.
    pub name: String,
    /// `counter`, `gauge`, `histogram` or `info`.
    pub kind: &'static str,
    pub labels: Vec<&'static str>,
    /// The help text.
    pub about: &'static str,
}

pub(crate) struct RegistryBuilder {
    pub(crate) registry: Registry,
    pub(crate) descriptions: Vec<MetricDescription>,
}

pub(crate) struct CounterVec<const N: usize> {
    label_names: [&'static str; N],
    family: Family<Labels<N>, Counter>,
}

pub(crate) struct GaugeVec<const N: usize> {
    label_names: [&'static str; N],
    family: Family<Labels<N>, IntGauge>,
}

pub(crate) struct HistogramVec<const N: usize> {
    label_names: [&'static str; N],
    family: Family<Labels<N>, Histogram>,
}

fn zip_labels<const N: usize>(names: &[&'static str; N], values: [&'static str; N]) -> Labels<N> {
    std::array::from_fn(|index| (names[index], values[index]))
}

impl<const N: usize> CounterVec<N> {
    /// Creates the series at zero, so that `rate()` sees its first increment.
    pub(crate) fn init(&self, values: [&'static str; N]) {
        drop(self.family.get_or_create(&zip_labels(&self.label_names, values)));
    }

    /// Increments the series with the label `values`, given in the order of the label names.
    pub(crate) fn inc(&self, values: [&'static str; N]) {
        self.family.get_or_create(&zip_labels(&self.label_names, values)).inc();
    }
}

impl<const N: usize> GaugeVec<N> {
    /// Reads the series with the label `values`, if it was ever set.
    pub(crate) fn get(&self, values: [&'static str; N]) -> Option<i64> {
        let gauge = self.family.get(&zip_labels(&self.label_names, values))?;
        Some(gauge.get())
    }

    pub(crate) fn set(&self, values: [&'static str; N], value: u64) {
        set(
            &self.family.get_or_create(&zip_labels(&self.label_names, values)),
            value,
        );
    }
}

impl<const N: usize> HistogramVec<N> {
    pub(crate) fn observe(&self, values: [&'static str; N], elapsed: std::time::Duration) {
        let histogram = self.family.get_or_create(&zip_labels(&self.label_names, values));
        histogram.observe(elapsed.as_secs_f64());
    }
}

/// Sets `gauge` to `value`, saturating at `i64::MAX`.
pub(crate) fn set(gauge: &IntGauge, value: u64) {
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
}

/// Sets `gauge` to `age` in seconds. `None` becomes NaN, which no alert threshold matches.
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
            descriptions: Vec::new(),
        }
    }
}

impl RegistryBuilder {
    fn describe(&mut self, name: &str, kind: &'static str, labels: &[&'static str], help: &'static str) {
        self.descriptions.push(MetricDescription {
            name: format!("{PREFIX}_{name}"),
            kind,
            labels: labels.to_vec(),
            about: help,
        });
    }

    /// Registers the counter family `confman_NAME_total{…}`.
    pub(crate) fn counter_vec<const N: usize>(
        &mut self,
        name: &str,
        label_names: [&'static str; N],
        help: &'static str,
    ) -> CounterVec<N> {
        self.describe(&format!("{name}_total"), "counter", &label_names, help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        CounterVec { label_names, family }
    }

    /// Registers the counter family `confman_NAME_total{LABEL}`, whose label values are enum variant names.
    pub(crate) fn variant_counter(
        &mut self,
        name: &str,
        label: &'static str,
        help: &'static str,
    ) -> Family<Labels<1>, Counter> {
        self.describe(&format!("{name}_total"), "counter", &[label], help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        family
    }

    /// Registers the counter `confman_NAME_total`.
    pub(crate) fn counter(&mut self, name: &str, help: &'static str) -> Counter {
        self.describe(&format!("{name}_total"), "counter", &[], help);
        let counter = Counter::default();
        self.registry.register(name, help, counter.clone());
        counter
    }

    pub(crate) fn gauge(&mut self, name: &str, help: &'static str) -> IntGauge {
        self.describe(name, "gauge", &[], help);
        let gauge = IntGauge::default();
        self.registry.register(name, help, gauge.clone());
        gauge
    }

    /// Registers the gauge family `confman_NAME{LABEL}`, whose label values are known only at run time.
    pub(crate) fn dynamic_gauge(
        &mut self,
        name: &str,
        label: &'static str,
        help: &'static str,
    ) -> Family<[(&'static str, String); 1], IntGauge> {
        self.describe(name, "gauge", &[label], help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        family
    }

    pub(crate) fn gauge_vec<const N: usize>(
        &mut self,
        name: &str,
        label_names: [&'static str; N],
        help: &'static str,
    ) -> GaugeVec<N> {
        self.describe(name, "gauge", &label_names, help);
        let family = Family::default();
        self.registry.register(name, help, family.clone());
        GaugeVec { label_names, family }
    }

    /// Registers the gauge `confman_NAME_seconds`.
    pub(crate) fn duration_gauge(&mut self, name: &str, help: &'static str) -> DurationGauge {
        self.describe(&format!("{name}_seconds"), "gauge", &[], help);
        let gauge = DurationGauge::default();
        self.registry
            .register_with_unit(name, help, Unit::Seconds, gauge.clone());
        gauge
    }

    /// Registers the histogram family `confman_NAME_seconds{…}`.
    pub(crate) fn histogram_vec<const N: usize>(
        &mut self,
        name: &str,
        label_names: [&'static str; N],
        help: &'static str,
    ) -> HistogramVec<N> {
        self.describe(&format!("{name}_seconds"), "histogram", &label_names, help);
        let family = Family::new_with_constructor(latency_histogram as fn() -> Histogram);
        self.registry
            .register_with_unit(name, help, Unit::Seconds, family.clone());
        HistogramVec { label_names, family }
    }

    /// Registers the histogram `confman_NAME_seconds`.
    pub(crate) fn histogram(&mut self, name: &str, help: &'static str) -> Histogram {
        self.describe(&format!("{name}_seconds"), "histogram", &[], help);
        let histogram = latency_histogram();
        self.registry
            .register_with_unit(name, help, Unit::Seconds, histogram.clone());
        histogram
    }

    /// Registers the info metric `confman_NAME_info{…} 1`.
    pub(crate) fn info<const N: usize>(&mut self, name: &str, pairs: Labels<N>, help: &'static str) {
        let names = pairs.map(|(name, _)| name);
        self.describe(&format!("{name}_info"), "info", &names, help);
        let info = prometheus_client::metrics::info::Info::new(pairs);
        self.registry.register(name, help, info);
    }
}

/// Renders the metric descriptions as a Markdown table.
///
/// # Panics
/// Never: writing to a string does not fail.
pub(crate) fn render_markdown(rows: &[MetricDescription]) -> String {
    let mut text = String::from("| Metric | Type | Labels | Description |\n|---|---|---|---|\n");
    for row in rows {
        let (name, kind, help) = (&row.name, row.kind, row.about);
        let labels: Vec<_> = row.labels.iter().map(|label| format!("`{label}`")).collect();
        let written = writeln!(text, "| `{name}` | {kind} | {} | {help} |", labels.join(", "));
        written.expect("writing to a string does not fail");
    }
    text
}
