//! Metrics of the admission service, with bounded labels.

use std::time::Duration;

use jiff::Timestamp;
use prometheus_client::encoding::{EncodeLabelSet, EncodeLabelValue};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use super::review::{Answer, Denied};
use crate::telemetry::metrics::Exposition;

/// The API server gives up after ten seconds.
const DURATIONS: [f64; 8] = [0.005, 0.01, 0.025, 0.1, 0.25, 1.0, 2.5, 10.0];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, EncodeLabelValue)]
enum Ended {
    Allowed,
    Denied,
    /// The service could not decide.
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResultLabel {
    result: Ended,
}

type Durations = Family<ResultLabel, Histogram, fn() -> Histogram>;

/// Every metric. Cheap to clone.
#[derive(Clone)]
pub struct Metrics {
    /// What Prometheus reads.
    pub exposition: Exposition,
    reviews: Durations,
    signatures: Durations,
    upkeep_failures: Counter,
    certificate_end: Gauge,
    stamp_key_end: Gauge,
}

impl Default for Metrics {
    fn default() -> Self {
        let mut registry = Registry::with_prefix("confman_admission");
        let histogram: fn() -> Histogram = || Histogram::new(DURATIONS);
        let reviews = Family::new_with_constructor(histogram);
        registry.register_with_unit("review", "Latency of admission reviews", Unit::Seconds, reviews.clone());
        let signatures = Family::new_with_constructor(histogram);
        registry.register_with_unit(
            "sign",
            "Latency of signing a stored stamp",
            Unit::Seconds,
            signatures.clone(),
        );
        let upkeep_failures = Counter::default();
        registry.register(
            "upkeep_failures",
            "Failures to reconcile the certificate, stamp keys or webhook",
            upkeep_failures.clone(),
        );
        let (certificate_end, stamp_key_end) = (Gauge::default(), Gauge::default());
        registry.register_with_unit(
            "certificate_end_timestamp",
            "Expiry of the webhook's serving certificate",
            Unit::Seconds,
            certificate_end.clone(),
        );
        registry.register_with_unit(
            "stamp_key_end_timestamp",
            "Expiry of the last stamp key",
            Unit::Seconds,
            stamp_key_end.clone(),
        );
        Self {
            exposition: Exposition::new(registry),
            reviews,
            signatures,
            upkeep_failures,
            certificate_end,
            stamp_key_end,
        }
    }
}

impl Metrics {
    /// A question was answered.
    pub fn reviewed(&self, answer: &Answer, took: Duration) {
        observe(&self.reviews, answer, took);
    }

    /// A signing request was answered.
    pub(super) fn signed<T>(&self, answer: &Result<T, Denied>, took: Duration) {
        observe(&self.signatures, answer, took);
    }

    /// A part of the upkeep failed.
    pub(super) fn upkeep_failed(&self) {
        self.upkeep_failures.inc();
    }

    /// When certificate and last stamp key end.
    pub(super) fn end(&self, certificate: Timestamp, stamp_key: Timestamp) {
        self.certificate_end.set(certificate.as_second());
        self.stamp_key_end.set(stamp_key.as_second());
    }
}

fn observe<T>(durations: &Durations, answer: &Result<T, Denied>, took: Duration) {
    let result = match answer {
        Ok(_) => Ended::Allowed,
        Err(denied) if denied.is_unable() => Ended::Failed,
        Err(_) => Ended::Denied,
    };
    durations
        .get_or_create(&ResultLabel { result })
        .observe(took.as_secs_f64());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::telemetry::metrics::Kind;

    /// Both programs' metrics; one with labels appears with its first event.
    fn exposition() -> String {
        let metrics = crate::telemetry::metrics::Metrics::default();
        metrics.reconciled(Kind::ConfmanCluster, false, Duration::ZERO);
        metrics.objects(Kind::ConfmanCluster, &[]);
        metrics.rollouts(&[]);
        let admission = Metrics::default();
        admission.reviewed(&Ok(Vec::new()), Duration::ZERO);
        admission.signed(&Ok(()), Duration::ZERO);
        metrics.exposition.text() + &admission.exposition.text()
    }

    #[test]
    fn the_documentation_names_every_metric() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");
        let page = std::fs::read_to_string(page).expect("the page is there");
        let exposition = exposition();
        let names: Vec<_> = exposition
            .lines()
            .filter_map(|line| line.strip_prefix("# TYPE "))
            .collect();
        assert!(names.len() >= 10, "{names:?}");
        for name in names.iter().filter_map(|line| line.split(' ').next()) {
            assert!(page.contains(&format!("`{name}")), "{name}");
        }
    }

    #[test]
    fn the_rules_for_alerts_name_what_there_is() {
        let exposition = exposition();
        let rules = include_str!("../../../charts/confman/observability/operator-alerts.yaml");
        let words = rules.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let named: Vec<_> = words.filter(|word| word.starts_with("confman_")).collect();
        assert!(named.len() > 5, "{named:?}");
        for name in named {
            assert!(exposition.contains(name), "{name} is no metric:\n{exposition}");
        }
        let runbook = include_str!("../../../docs/operations/monitoring.md");
        for name in runbook.split('`').filter(|word| word.starts_with("confman_operator_")) {
            assert!(exposition.contains(name), "{name} is no metric:\n{exposition}");
        }
        for label in [
            r#"result="Failed""#,
            r#"state="Stalled""#,
            r#"state="Failed""#,
            r#"state="Blocked""#,
        ] {
            assert!(
                rules.contains(label) && exposition.contains(label),
                "{label}:\n{exposition}"
            );
        }
    }
}
