//! Counts API calls. The API server counts them by verb and resource, or by flow schema, and only the latter tells whose
//! they are.

use std::collections::BTreeMap;
use std::time::Duration;

use confman_operator_testing::api::ApiExt as _;
use k8s_openapi::api::flowcontrol::v1::FlowSchema;
use kube::{Api, Client};
use serde_json::json;

use crate::bench_fanout::installation::scrape;
use crate::bench_fanout::usage::{find_label, sum_by_name};

/// Names the count of all of Confman's calls, other than for leases.
pub(crate) const SCHEMA: &str = "bench-confman";

/// Gives Confman's calls flow schemas of their own, at the usual priority of a ServiceAccount.
pub(crate) async fn classify(admin: &Client) {
    let api = Api::<FlowSchema>::all(admin.clone());
    for (name, precedence, resource) in [("bench-leases", 8000, "leases"), (SCHEMA, 8001, "*")] {
        let rule = json!({"subjects": [{"kind": "Group", "group": {"name": "system:serviceaccounts:confman-system"}}],
            "nonResourceRules": Vec::from_iter((name == SCHEMA).then(|| json!({"verbs": ["*"], "nonResourceURLs": ["*"]}))),
            "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": [resource], "namespaces": ["*"],
                "clusterScope": true}]});
        let schema = json!({"metadata": {"name": name}, "spec": {"matchingPrecedence": precedence, "rules": [rule],
            "priorityLevelConfiguration": {"name": "workload-low"}, "distinguisherMethod": {"type": "ByUser"}}});
        api.must_create(schema).await;
    }
}

/// Returns the calls so far: Confman's as `SCHEMA`, and everybody's by verb and resource.
pub(crate) async fn read(admin: &Client) -> BTreeMap<String, f64> {
    sum_by_name(scrape(admin).await.lines().filter_map(parse_count))
}

/// Returns Confman's calls a second during `time`, and a list of everybody's calls, the most frequent first.
pub(super) async fn measure(admin: &Client, time: Duration) -> (f64, String) {
    let before = read(admin).await;
    tokio::time::sleep(time).await;
    let mut counts = read(admin).await;
    for (name, count) in &mut counts {
        *count -= before.get(name).unwrap_or(&0.0);
    }
    let own = counts.remove(SCHEMA).expect("the flow schema matches");
    // Kubernetes' controllers renew a watch of each resource now and then.
    counts.retain(|name, count| *count > if name.starts_with("WATCH") { 2.0 } else { 0.0 });
    let mut counts = Vec::from_iter(counts);
    counts.sort_by(|a, b| b.1.total_cmp(&a.1));
    let parts: Vec<_> = counts.iter().map(|(name, count)| format!("{name} {count}")).collect();
    (own / time.as_secs_f64(), parts.join(", "))
}

fn parse_count(line: &str) -> Option<(String, f64)> {
    let (series, value) = line.rsplit_once("} ")?;
    let (metric, labels) = series.split_once('{')?;
    let label = |name: &str| find_label(labels, name);
    let name = match metric {
        "apiserver_flowcontrol_dispatched_requests_total" if label("flow_schema")? == SCHEMA => SCHEMA.to_owned(),
        "apiserver_request_total" if !["", "leases"].contains(&label("resource")?) => {
            format!("{} {}", label("verb")?, label("resource")?)
        }
        _ => return None,
    };
    Some((name, value.parse().ok()?))
}
