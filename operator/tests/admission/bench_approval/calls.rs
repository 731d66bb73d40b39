//! Sums the number and the duration of calls from the latency histograms of every process.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::bench_fanout::usage::find_label;

/// Rarer calls are periodic work that happened to fall into a window.
const MIN_CALLS_PER_APPROVAL: f64 = 0.2;

#[derive(Default)]
struct Total {
    count: f64,
    seconds: f64,
}

#[derive(Default)]
pub(super) struct Calls {
    totals: BTreeMap<String, Total>,
}

impl Calls {
    /// Adds the calls that ended between two scrapes.
    pub(super) fn add_window(&mut self, before: &str, after: &str) {
        for (metrics, sign) in [(before, -1.0), (after, 1.0)] {
            for (name, count) in metrics.lines().filter_map(|line| parse_sample(line, "_count")) {
                self.totals.entry(name).or_default().count += sign * count;
            }
            for (name, seconds) in metrics.lines().filter_map(|line| parse_sample(line, "_sum")) {
                self.totals.entry(name).or_default().seconds += sign * seconds;
            }
        }
    }

    pub(super) fn table(&self, approvals: u32) -> String {
        let mut table = String::from("| Call | Per approval | Mean |\n|---|---|---|\n");
        for (name, total) in &self.totals {
            let per_approval = total.count / f64::from(approvals);
            if per_approval >= MIN_CALLS_PER_APPROVAL {
                let millis = total.seconds * 1000.0 / total.count;
                writeln!(table, "| {name} | {per_approval:.2} | {millis:.2} ms |").expect("a string grows");
            }
        }
        table
    }
}

/// Returns the name of the call and the sample's value, if `line` is the `suffix` series of a histogram of interest.
fn parse_sample(line: &str, suffix: &str) -> Option<(String, f64)> {
    let (series, value) = line.rsplit_once(' ')?;
    let (metric, labels) = series.trim_end_matches('}').split_once('{').unwrap_or((series, ""));
    let label = |name: &str| find_label(labels, name);
    let name = match metric.strip_suffix(suffix)? {
        "apiserver_request_duration_seconds" => {
            let verb = label("verb").filter(|verb| *verb != "WATCH")?;
            let resource = label("resource").filter(|resource| !matches!(*resource, "" | "leases"))?;
            let target = format!("{resource}/{}", label("subresource").unwrap_or_default());
            format!("API server: {verb} {}", target.trim_end_matches('/'))
        }
        "apiserver_admission_webhook_admission_duration_seconds" => format!("API server: webhook {}", label("name")?),
        "confman_admission_review_seconds" => "Admission: review".to_owned(),
        "confman_admission_sign_seconds" => "Admission: sign".to_owned(),
        "confman_http_request_duration_seconds" => {
            let route = label("route").filter(|route| route.starts_with("/internal/"))?;
            format!("Node: {} {route}", label("method")?)
        }
        "confman_raft_commit_duration_seconds" => "Node: Raft commit".to_owned(),
        "confman_operator_reconcile_seconds" => format!("Operator: reconcile {}", label("kind")?),
        _ => return None,
    };
    Some((name, value.parse().ok()?))
}
