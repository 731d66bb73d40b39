//! Tests the `/metrics` endpoint, and that the metrics reference, alerts and dashboard match the code.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use confman_api::problem::ProblemType;
use confman_api::routes::ROUTES;
use confman_core::access::Role;
use confman_launcher::wait::eventually;
use confman_node::telemetry::metrics::{CONTENT_TYPE, Metrics};

use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{HttpResponse, get};

pub(crate) async fn metric(cluster: &Cluster, index: u8, name: &str) -> Result<u64, String> {
    let text = scrape(cluster, index).await?.text;
    let value = sample_value(&text, name).ok_or(format!("no {name}"))?;
    value.parse().map_err(|error| format!("{name} {value}: {error}"))
}

pub(crate) async fn wait_metric(cluster: &Cluster, index: u8, name: &str, predicate: impl Fn(u64) -> bool) {
    eventually(&format!("{name} is as wanted"), async || {
        let value = metric(cluster, index, name).await?;
        predicate(value).then_some(()).ok_or(value.to_string())
    })
    .await;
}

pub(crate) async fn scrape(cluster: &Cluster, index: u8) -> Result<HttpResponse, String> {
    get(&format!("http://{}/metrics", cluster.metrics_address(index)), None).await
}

/// Returns the value of the first sample that matches `name`, which may include labels.
fn sample_value<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let line = text
        .lines()
        .find(|line| line.split(' ').next() == Some(name) || line.split([' ', '{']).next() == Some(name))?;
    line.rsplit(' ').next()
}

/// Generates accepted, rejected and unroutable requests, each containing a canary string.
async fn make_traffic(cluster: &Cluster) {
    cluster
        .declare(APPS, "/canary-path", &[(Role::Publisher, "key:reader")])
        .await;
    let url = |path: &str| format!("http://{}{path}", cluster.http_address(0));
    let api = cluster.api(0);
    let write = api.put_text("/config/canary-path/canary-key", "canary-value");
    write.clone().await.assert_status(200);
    let other = format!("\"sha256:{}\"", "0".repeat(64));
    write.header("if-match", other).await.assert_status(412);
    for path in [
        "/api/v1/config/canary-path/none",
        "/canary-route",
        "/api/v1/whoami?canary-query=1",
    ] {
        let response = get(&url(path), Some(&cluster.reader_key)).await.expect("an answer");
        assert!(response.status >= 400, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_metrics_are_exposed_with_bounded_labels() {
    let cluster = Cluster::running(Settings::nodes(1).direct_writes()).await;
    make_traffic(&cluster).await;
    let response = scrape(&cluster, 0).await.expect("an answer");
    assert_eq!(response.header("content-type"), CONTENT_TYPE);
    let text = response.text;
    assert!(text.ends_with("# EOF\n"), "the exposition is whole");
    for row in Metrics::default().descriptions() {
        let samples: Vec<_> = samples(&text).filter(|sample| sample.family() == row.name).collect();
        assert!(!samples.is_empty(), "{} has no sample", row.name);
        for sample in samples {
            let labels: Vec<_> = sample.labels.keys().copied().filter(|label| *label != "le").collect();
            let expected: BTreeSet<_> = row.labels.iter().copied().collect();
            assert_eq!(labels, Vec::from_iter(expected), "{}", row.name);
        }
    }
    for Sample { name, labels } in samples(&text) {
        for (label, value) in labels {
            assert!(is_bounded(label, value), "{name} has {label}={value:?}");
        }
    }
    assert!(!text.contains("canary"), "caller input is in the metrics");
    // Spot-check leader state, commit latency and quorum health.
    for (name, expected) in [
        ("confman_raft_is_leader", "1"),
        ("confman_raft_state{state=\"leader\"}", "1"),
        ("confman_raft_voters", "1"),
        ("confman_raft_voters_heard", "1"),
        ("confman_raft_quorum_margin", "0"),
        ("confman_raft_leader_changes_total", "1"),
        ("confman_proposals_total{command=\"put-entry\",result=\"refused\"}", "1"),
        ("confman_proposal_refusals_total{rejection=\"PreconditionFailed\"}", "1"),
        ("confman_audit_events_total{action=\"ConfigUnreviewed\"}", "1"),
    ] {
        assert_eq!(sample_value(&text, name), Some(expected), "{name}");
    }
    let changed =
        sample_value(&text, "confman_last_change_timestamp_seconds").and_then(|time| time.parse::<i64>().ok());
    let elapsed = confman_node::time::now().as_millis() / 1000 - changed.expect("the write is marked");
    assert!(elapsed.abs() < 600, "{elapsed}");
    assert!(!text.contains("team_namespace=\"\""), "the namespace has a team");
    let commits =
        sample_value(&text, "confman_raft_commit_duration_seconds_count").and_then(|count| count.parse().ok());
    assert!(
        commits >= Some(4_u64),
        "bootstrap, declaration and two writes were committed: {commits:?}"
    );
    let age: Option<f64> =
        sample_value(&text, "confman_raft_quorum_acknowledged_age_seconds").and_then(|age| age.parse().ok());
    assert!(age.is_some_and(f64::is_finite), "a quorum has confirmed the leader");
}

#[tokio::test(flavor = "multi_thread")]
async fn long_poll_wait_is_excluded_from_latency() {
    let cluster = crate::replication::catch_up::cluster(Settings::nodes(1)).await;
    let index = crate::replication::catch_up::write(&cluster, 0, "colour", "blue").await;
    let path = format!("/config/apps/colour?wait=1s&index={index}");
    cluster.api(0).get(&path).await.assert_status(304);
    let text = scrape(&cluster, 0).await.expect("an answer").text;
    let route = "method=\"GET\",route=\"/api/v1/config/{*path}\"";
    let latency = sample_value(&text, &format!("confman_http_request_duration_seconds_sum{{{route}}}"));
    let latency: Option<f64> = latency.and_then(|latency| latency.parse().ok());
    assert!(latency.is_some_and(|latency| latency < 1.0), "{latency:?} in {text}");
}

struct Sample<'a> {
    name: &'a str,
    labels: BTreeMap<&'a str, &'a str>,
}

impl Sample<'_> {
    /// Returns the metric name without a histogram suffix.
    fn family(&self) -> &str {
        let parts = ["_bucket", "_sum", "_count"];
        let found = parts.into_iter().find_map(|part| self.name.strip_suffix(part));
        found.unwrap_or(self.name)
    }
}

fn samples(text: &str) -> impl Iterator<Item = Sample<'_>> {
    text.lines().filter(|line| !line.starts_with('#')).map(|line| {
        let (id, _) = line.rsplit_once(' ').expect("a sample has a value");
        let (name, labels) = id.split_once('{').unwrap_or((id, ""));
        let labels = labels.trim_end_matches('}').trim_end_matches('"');
        let pairs = labels.split("\",").filter_map(|pair| pair.split_once("=\""));
        Sample {
            name,
            labels: pairs
                .map(|(label, value)| (label, value.trim_end_matches('"')))
                .collect(),
        }
    })
}

/// Whether `value` is in the bounded set allowed for `label`. Unknown labels fail.
fn is_bounded(label: &str, value: &str) -> bool {
    let one_of = |values: &[&str]| values.contains(&value);
    match label {
        "method" => one_of(&["GET", "PUT", "POST", "PATCH", "DELETE", "any"]),
        "route" => value == "none" || ROUTES.iter().any(|route| route.pattern == value),
        "status" => one_of(&["1xx", "2xx", "3xx", "4xx", "5xx"]),
        "problem" => ProblemType::ALL.iter().any(|kind| kind.name() == value),
        "port" => one_of(&["public", "internal", "peer", "http"]),
        "result" => {
            one_of(&["accepted", "refused", "fault", "delivered"])
                || one_of(&["verified", "not-covered", "forge-unavailable", "error"])
        }
        "table" => one_of(&["versions", "requests", "comments", "audit", "idempotency", "other"]),
        "team_namespace" => value.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-'),
        "outcome" => value == "ok",
        "cause" => one_of(&[
            "no-leader",
            "overloaded",
            "storage-full",
            "unauthorized",
            "outcome-unknown",
            "panicked",
            "returned",
            "hung",
        ]),
        "state" => one_of(&["leader", "follower", "candidate", "learner", "shutdown"]),
        // These labels are enum variant names, so only their character set is checked.
        "command" | "reason" | "task" => value.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-'),
        "rejection" | "action" => value.bytes().all(|byte| byte.is_ascii_alphanumeric()),
        "version" => value == env!("CARGO_PKG_VERSION"),
        "le" => value == "+Inf" || value.parse::<f64>().is_ok(),
        _ => false,
    }
}

const TABLE_BEGIN_MARKER: &str = "<!-- metrics: generated from node/src/telemetry/metrics by `make generate` -->\n\n";
const TABLE_END_MARKER: &str = "\n<!-- end of metrics -->\n";

fn docs_path(file: &str) -> std::path::PathBuf {
    Path::new("../docs").join(file)
}

#[test]
fn committed_metrics_table_matches_code() {
    let path = docs_path("reference/metrics.md");
    let committed = std::fs::read_to_string(&path).expect("the page is there");
    let (above, rest) = committed.split_once(TABLE_BEGIN_MARKER).expect("a begin marker");
    let (_, below) = rest.split_once(TABLE_END_MARKER).expect("an end marker");
    let generated = format!(
        "{above}{TABLE_BEGIN_MARKER}{}{TABLE_END_MARKER}{below}",
        Metrics::default().markdown_table()
    );
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(&path, &generated).expect("the page can be written");
    } else {
        assert!(
            committed == generated,
            "docs/reference/metrics.md is not current; run `make generate`"
        );
    }
}

#[test]
fn alerts_and_dashboard_reference_only_existing_metrics() {
    let metrics = Metrics::default();
    let known = |word: &str| {
        metrics.descriptions().iter().any(|row| {
            let rest = word.strip_prefix(row.name.as_str());
            rest.is_some_and(|rest| {
                rest.is_empty() || row.kind == "histogram" && ["_bucket", "_sum", "_count"].contains(&rest)
            })
        })
    };
    for file in [
        "operations/monitoring.md",
        "../charts/confman/observability/alerts.yaml",
        "../charts/confman/observability/dashboard.json",
    ] {
        let text = std::fs::read_to_string(docs_path(file)).expect("the file is there");
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let named: BTreeSet<_> = words.filter(|word| word.starts_with("confman_")).collect();
        assert!(named.len() > 4, "{file} names metrics");
        // The operator's tests check its own metrics.
        for word in named.into_iter().filter(|word| !word.starts_with("confman_operator_")) {
            assert!(known(word), "{file} names {word}, which is no metric");
        }
    }
}

#[test]
fn every_alert_has_runbook_entry() {
    let read = |file: &str| std::fs::read_to_string(docs_path(file)).expect("the file is there");
    let page = read("operations/monitoring.md");
    for file in ["alerts.yaml", "operator-alerts.yaml"] {
        let rules = read(&format!("../charts/confman/observability/{file}"));
        let alerts: Vec<_> = rules
            .lines()
            .filter_map(|line| line.trim().strip_prefix("- alert: "))
            .collect();
        assert!(alerts.len() > 3, "{file} has alerts");
        for alert in alerts {
            let anchor = alert.to_lowercase();
            assert!(
                page.contains(&format!("<a id=\"{anchor}\"></a>`{alert}`")),
                "no row for {alert}"
            );
            assert!(
                rules.contains(&format!("operations/monitoring.md#{anchor} ")),
                "{alert} names no row"
            );
        }
    }
}
