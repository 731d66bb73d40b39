//! Prometheus metrics of the admission service. All labels have bounded cardinality.

use std::time::Duration;

use jiff::Timestamp;
use prometheus_client::encoding::{EncodeLabelSet, EncodeLabelValue};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use super::review::{AdmissionResult, Denial};
use crate::telemetry::metrics::MetricsRegistry;
use crate::telemetry::task_failures::TaskFailures;

/// Histogram buckets in seconds, up to the API server's webhook timeout of ten seconds.
const LATENCY_BUCKETS: [f64; 8] = [0.005, 0.01, 0.025, 0.1, 0.25, 1.0, 2.5, 10.0];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, EncodeLabelValue)]
enum AdmissionOutcome {
    Allowed,
    Denied,
    /// An internal error or timeout prevented a decision.
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResultLabel {
    result: AdmissionOutcome,
}

type LatencyHistograms = Family<ResultLabel, Histogram, fn() -> Histogram>;

/// The metrics of the admission service. Cheap to clone.
#[derive(Clone)]
pub struct Metrics {
    pub exposition: MetricsRegistry,
    pub(super) task_failures: TaskFailures,
    review_latency: LatencyHistograms,
    sign_latency: LatencyHistograms,
    renewal_failures: Counter,
    certificate_expiry: Gauge,
    stamp_key_expiry: Gauge,
}

impl Default for Metrics {
    fn default() -> Self {
        let mut root = Registry::default();
        let task_failures = TaskFailures::register(root.sub_registry_with_prefix("confman_operator"));

        let registry = root.sub_registry_with_prefix("confman_admission");
        let histogram: fn() -> Histogram = || Histogram::new(LATENCY_BUCKETS);
        let review_latency = Family::new_with_constructor(histogram);
        registry.register_with_unit(
            "review",
            "Latency of admission reviews",
            Unit::Seconds,
            review_latency.clone(),
        );

        let sign_latency = Family::new_with_constructor(histogram);
        registry.register_with_unit(
            "sign",
            "Latency of signing a stored stamp",
            Unit::Seconds,
            sign_latency.clone(),
        );

        let renewal_failures = Counter::default();
        registry.register(
            "upkeep_failures",
            "Failures to reconcile the certificate, stamp keys or webhook",
            renewal_failures.clone(),
        );

        let (certificate_expiry, stamp_key_expiry) = (Gauge::default(), Gauge::default());
        registry.register_with_unit(
            "certificate_end_timestamp",
            "Expiry of the webhook's serving certificate",
            Unit::Seconds,
            certificate_expiry.clone(),
        );
        registry.register_with_unit(
            "stamp_key_end_timestamp",
            "Expiry of the last stamp key",
            Unit::Seconds,
            stamp_key_expiry.clone(),
        );

        Self {
            exposition: MetricsRegistry::new(root),
            task_failures,
            review_latency,
            sign_latency,
            renewal_failures,
            certificate_expiry,
            stamp_key_expiry,
        }
    }
}

impl Metrics {
    pub(crate) fn record_review(&self, result: &AdmissionResult, elapsed: Duration) {
        observe_latency(&self.review_latency, result, elapsed);
    }

    pub(super) fn record_signing<T>(&self, result: &Result<T, Denial>, elapsed: Duration) {
        observe_latency(&self.sign_latency, result, elapsed);
    }

    pub(super) fn record_renewal_failure(&self) {
        self.renewal_failures.inc();
    }

    pub(super) fn set_expiry(&self, certificate: Timestamp, stamp_key: Timestamp) {
        self.certificate_expiry.set(certificate.as_second());
        self.stamp_key_expiry.set(stamp_key.as_second());
    }
}

fn observe_latency<T>(histograms: &LatencyHistograms, outcome: &Result<T, Denial>, elapsed: Duration) {
    let result = match outcome {
        Ok(_) => AdmissionOutcome::Allowed,
        Err(denied) if denied.is_internal() => AdmissionOutcome::Failed,
        Err(_) => AdmissionOutcome::Denied,
    };
    histograms
        .get_or_create(&ResultLabel { result })
        .observe(elapsed.as_secs_f64());
}

#[cfg(test)]
mod tests {
    use confman_api::supervisor::FailureCounter as _;

    use super::*;
    use crate::telemetry::metrics::{ControllerKind, DeployLabels, HeldLabels};

    fn held(name: &str) -> HeldLabels {
        HeldLabels {
            cluster_namespace: "config".to_owned(),
            team_namespace: "shop".to_owned(),
            config_map: name.to_owned(),
        }
    }

    /// Renders the operator's and admission's metrics, after recording one event so that labelled metrics appear too.
    fn render_all_metrics() -> String {
        let metrics = crate::telemetry::metrics::Metrics::default();
        metrics.record_reconcile(ControllerKind::ConfmanCluster, false, Duration::ZERO);
        metrics.set_object_health(ControllerKind::ConfmanCluster, &[]);
        metrics.set_rollout_phases(&[]);
        metrics.task_failures.init("sweep", "hung");
        metrics.set_missing_workloads(2);
        metrics.set_held_config_maps([held("web"), held("recovered")].into());
        metrics.set_held_config_maps([held("web")].into());
        let undone = DeployLabels {
            team_namespace: "shop".to_owned(),
            config_map: "web".to_owned(),
            state: "Undone".to_owned(),
        };
        metrics.set_failed_deploys([undone].into());
        let admission = Metrics::default();
        admission.record_review(&Ok(Vec::new()), Duration::ZERO);
        admission.record_signing(&Ok(()), Duration::ZERO);
        admission.task_failures.increment("credentials", "panicked");
        metrics.exposition.render() + &admission.exposition.render()
    }

    #[test]
    fn every_metric_is_documented() {
        let page = "../docs/reference/metrics.md";
        let page = std::fs::read_to_string(page).expect("the page is there");
        let exposition = render_all_metrics();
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
    fn alert_rules_use_only_existing_metrics() {
        let exposition = render_all_metrics();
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

    #[test]
    fn operator_and_admission_count_task_failures_under_one_name() {
        let exposition = render_all_metrics();
        for series in [
            r#"confman_operator_task_failures_total{task="sweep",cause="hung"} 0"#,
            r#"confman_operator_task_failures_total{task="credentials",cause="panicked"} 1"#,
        ] {
            assert!(exposition.lines().any(|line| line == series), "{exposition}");
        }
    }

    #[test]
    fn missing_workloads_are_exported_as_a_count() {
        assert!(render_all_metrics().contains("\nconfman_operator_missing_workloads 2\n"));
    }

    #[test]
    fn config_map_is_named_only_while_it_is_held() {
        let exposition = render_all_metrics();
        let series = r#"config_map_held{cluster_namespace="config",team_namespace="shop",config_map="web"} 1"#;
        assert!(exposition.contains(series), "{exposition}");
        assert!(!exposition.contains("recovered"), "{exposition}");
    }
}
