//! The case in which a reader moves from plain HTTP to TLS, and plain HTTP is then closed.

use std::time::Duration;

use serde_json::{Value, json};

use super::assertions::ensure_contains;
use super::case::{Case, is_serving};
use super::manifests::{Application, CONTAINER, KEY, POD_SPEC, set_fields};
use super::on_call::await_ready_cluster;
use crate::harness::console::PollResult;
use crate::harness::kubectl::text_at;
use crate::story::CLUSTER;
use crate::story::reading::stats_of_pod;

/// Replacing three nodes, one at a time, takes longer than any other step.
const WAIT_TIMEOUT: Duration = Duration::from_mins(5);
const PLAIN_PORT: u16 = 8080;

pub(super) fn reader_moves_and_plain_http_closes(case: &Case<'_>) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    await_ready_cluster(case)?;
    case.deploy(&Application {
        spec: json!({}),
        workloads: Vec::new(),
    })?;
    let plain_url = value_url(case, &format!("http://{CLUSTER}:{PLAIN_PORT}"));
    let mut deployment = looping_reader(case, &plain_url);
    let old = roll_out(case, &deployment, "")?;
    ensure_contains("the readers", &list_readers(case)?, &["\"tls\":false"])?;

    let object = case.wait_until("a CA", "confignamespace", case.name, |object| {
        object["status"]["connection"]["caConfigMap"].is_string()
    })?;
    use_connection(case, &mut deployment, &object["status"]["connection"]);
    let new = roll_out(case, &deployment, &old)?;
    let plain_reads = reads_without_failure(case, &old)?;
    ensure_contains("the readers", &list_readers(case)?, &["\"tls\":true"])?;

    let closed = set_tls(case, &Value::Null).and_then(|()| check_closed(case, &new, &plain_url));
    // The steps after this case read over plain HTTP.
    let reopened = set_tls(case, &json!({"keepPlainHttp": true}));
    let tls_reads = closed?;
    reopened?;
    Ok(format!(
        "{plain_reads} reads over plain HTTP, then {tls_reads} over TLS while plain HTTP was closed; none failed"
    ))
}

fn value_url(case: &Case<'_>, base: &str) -> String {
    format!("{base}/api/v1/config/teams/{}/{KEY}", case.name)
}

/// A Deployment of one pod that reads `url` in a loop. A replaced pod lingers, so that its counters can be read.
fn looping_reader(case: &Case<'_>, url: &str) -> Value {
    let mut deployment = Application::watched(case.name).workloads.remove(0);
    deployment["spec"]["replicas"] = json!(1);
    set_fields(&mut deployment, POD_SPEC, json!({"terminationGracePeriodSeconds": 31}));
    let container = json!({"args": ["loop", url], "lifecycle": {"preStop": {"sleep": {"seconds": 30}}}});
    set_fields(&mut deployment, CONTAINER, container);
    deployment
}

fn use_connection(case: &Case<'_>, deployment: &mut Value, connection: &Value) {
    let volumes = json!({"volumes": [{"name": "ca", "configMap": {"name": connection["caConfigMap"]}}]});
    set_fields(deployment, POD_SPEC, volumes);
    let api_key = &deployment["spec"]["template"]["spec"]["containers"][0]["env"][0];
    let container = json!({
        "args": ["loop", value_url(case, text_at(connection, "/url"))],
        "env": [api_key, {"name": "CONFMAN_CA_FILE", "value": "/ca/ca.crt"}],
        "volumeMounts": [{"name": "ca", "mountPath": "/ca", "readOnly": true}],
    });
    set_fields(deployment, CONTAINER, container);
}

/// Applies `deployment`, and returns the name of its pod other than `previous` once that has read.
fn roll_out(case: &Case<'_>, deployment: &Value, previous: &str) -> anyhow::Result<String> {
    case.apply(std::slice::from_ref(deployment))?;
    let pod = case.wait("a new pod", || {
        let pods = case.pods(case.name);
        let serving = pods.iter().filter(|pod| is_serving(pod));
        let found = serving
            .map(|pod| text_at(pod, "/metadata/name"))
            .find(|name| *name != previous);
        Ok(match found {
            Some(name) => PollResult::Found(name.to_owned()),
            None => PollResult::NotYet(format!("{} pods", pods.len())),
        })
    })?;
    reads_without_failure(case, &pod)?;
    Ok(pod)
}

/// Returns how often `pod` has read since it started.
fn reads_without_failure(case: &Case<'_>, pod: &str) -> anyhow::Result<u64> {
    let stats = stats_of_pod(case.demo, pod)?;
    anyhow::ensure!(stats.reads > 0 && stats.failures == 0, "{pod} reports {stats:?}");
    Ok(stats.reads)
}

/// Returns the plugin's list as compact JSON.
fn list_readers(case: &Case<'_>) -> anyhow::Result<String> {
    let printed = case.kubectl(&["confman", "readers", case.name, "-o", "json"])?;
    Ok(serde_json::from_str::<Value>(&printed)?.to_string())
}

/// Sets `spec.tls`, and waits until every node runs with it.
fn set_tls(case: &Case<'_>, tls: &Value) -> anyhow::Result<()> {
    let patch = json!({"spec": {"tls": tls}}).to_string();
    case.kubectl(&["patch", "confmancluster", CLUSTER, "--type=merge", "-p", &patch])?;
    await_ready_cluster(case).map(drop)
}

/// Checks that plain HTTP fails from `pod`, while its own reads and the plugin work. Returns the number of its reads.
fn check_closed(case: &Case<'_>, pod: &str, plain_url: &str) -> anyhow::Result<u64> {
    let get = |url: &str| case.kubectl(&["exec", pod, "--", "/reader", "get", url]);
    anyhow::ensure!(get(plain_url).is_err(), "plain HTTP is still served");
    get(&plain_url.replacen("http:", "https:", 1))?;
    list_readers(case)?;
    reads_without_failure(case, pod)
}
