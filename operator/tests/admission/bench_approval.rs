//! `make bench NAME=approval`: times an approval until its value reaches a watch on each node, against a patch of a
//! plain ConfigMap until it reaches an API watch. The processes are those of `make bench NAME=fanout`.
//!
//! Requests are built beforehand and events are timestamped as raw lines, so this driver may be a debug build.

mod calls;
mod watch;

use std::io::Write as _;
use std::time::Duration;

use confman_operator_testing::kubernetes::{client, create_namespace};
use confman_operator_testing::world::review_json;
use http::Request;
use jiff::Timestamp;
use kube::Client;
use serde_json::{Value, json};
use tokio::time::sleep;

use self::calls::Calls;
use self::watch::Watch;
use crate::bench_fanout::installation::{Installation, post};

const WARM_UP_ROUNDS: u32 = 5;
/// Lets the status writes of the previous action finish.
const PAUSE: Duration = Duration::from_millis(150);
/// The operator batches its follow-up reconciles, and rewrites a projection, at most once a second.
const SETTLING_TIME: Duration = Duration::from_millis(1200);
/// Longer than a check of the admission policies stays valid, as is the time between most approvals by people.
const IDLE_TIME: Duration = Duration::from_secs(11);
/// The leader truncates its timestamps to milliseconds, so on average they are this much too early.
const MEAN_TRUNCATION_MS: f64 = 0.5;

/// The milliseconds from sending a patch until each thing that follows it.
#[derive(Default)]
struct Samples {
    review_event: Vec<f64>,
    leader_timestamp: Vec<f64>,
    /// Each round adds one sample for each node.
    node_event: Vec<f64>,
    plain_event: Vec<f64>,
    projection_event: Vec<f64>,
}

struct Bench {
    installation: Installation,
    reviewer: Client,
    /// Like the reviewer, and unlike `admin`, this user is subject to RBAC and to API Priority and Fairness.
    plain_writer: Client,
    plain_maps_path: String,
    requests_path: String,
    node_watches: Vec<Watch>,
    request_watch: Watch,
    plain_watch: Watch,
    projection_watch: Watch,
}

impl Bench {
    async fn start() -> Self {
        let installation = Box::pin(Installation::start(&[])).await;
        let (admin, namespace) = (&installation.admin, &installation.world.namespace);
        let requests_path = format!("/apis/confman.io/v1alpha1/namespaces/{namespace}/publishrequests");
        let projections_path = format!("/api/v1/namespaces/{namespace}/configmaps");

        // No webhook or policy of Confman matches this ConfigMap, and the operator does not watch its namespace.
        let plain_namespace = Box::pin(create_namespace(admin)).await;
        let plain_maps_path = format!("/api/v1/namespaces/{plain_namespace}/configmaps");
        let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "plain"}});
        post(admin, &plain_maps_path, &map).await;

        let mut node_watches = Vec::new();
        for node in installation.node_clients() {
            node_watches.push(Watch::on_node(&node, "parent").await);
        }
        let request_watch = Watch::on_api_server(admin, &requests_path).await;
        let plain_watch = Watch::on_api_server(admin, &plain_maps_path).await;
        let projection_watch = Watch::on_api_server(admin, &projections_path).await;
        Self {
            installation,
            reviewer: Box::pin(client("bob")).await,
            plain_writer: Box::pin(client("platform")).await,
            plain_maps_path,
            requests_path,
            node_watches,
            request_watch,
            plain_watch,
            projection_watch,
        }
    }

    /// Sends the review that the documented `kubectl apply --server-side --subresource=status` sends.
    async fn approve(&self, name: &str, digest: &str) -> Timestamp {
        let query = "fieldManager=bob&fieldValidation=Strict&force=true";
        let path = format!("{}/{name}/status?{query}", self.requests_path);
        let review = review_json("bob", &json!({"reviewedDigest": digest}));
        let body = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": name},
            "status": {"reviews": [review]}});
        patch_after_pause(&self.reviewer, &path, "application/apply-patch+yaml", &body).await
    }

    async fn time_approval(&mut self, value: &str, digest: &str, samples: &mut Samples) {
        let (value_marker, review_marker) = (format!("\"{value}\""), format!("\"reviewedDigest\":\"{digest}\""));
        let sent = self.approve(value, digest).await;
        let mut events = Vec::new();
        for watch in &mut self.node_watches {
            events.push(watch.find(&value_marker).await);
        }
        let review = self.request_watch.find(&review_marker).await;

        samples.review_event.push(millis_between(sent, review.arrived));
        let until_timestamp = millis_between(sent, events[0].leader_timestamp());
        samples.leader_timestamp.push(until_timestamp + MEAN_TRUNCATION_MS);
        for event in events {
            samples.node_event.push(millis_between(sent, event.arrived));
        }
    }

    async fn time_plain_patch(&mut self, value: &str) -> f64 {
        let (path, marker) = (format!("{}/plain", self.plain_maps_path), format!("\"{value}\""));
        let body = json!({"data": {"colour": value}});
        let sent = patch_after_pause(&self.plain_writer, &path, "application/merge-patch+json", &body).await;
        millis_between(sent, self.plain_watch.find(&marker).await.arrived)
    }

    async fn time_projection(&mut self, value: &str, digest: &str) -> f64 {
        let marker = format!("\"colour\":\"{value}\"");
        let sent = self.approve(value, digest).await;
        millis_between(sent, self.projection_watch.find(&marker).await.arrived)
    }

    /// Runs `rounds` rounds, whose requests are named after `label`. Each approval follows a pause of `review_time`.
    /// Returns the report.
    async fn run(&mut self, label: &str, rounds: u32, review_time: Duration) -> String {
        let (mut samples, mut calls) = (Samples::default(), Calls::default());
        for round in 0..rounds {
            let (value, projected) = (format!("{label}-{round}"), format!("{label}-projected-{round}"));
            let digest = Box::pin(self.installation.submit("parent", &value)).await;
            let projected_digest = Box::pin(self.installation.submit("other", &projected)).await;
            sleep(review_time).await;

            let before = Box::pin(self.installation.read_metrics()).await;
            self.time_approval(&value, &digest, &mut samples).await;
            sleep(PAUSE).await;
            let after = Box::pin(self.installation.read_metrics()).await;
            calls.add_window(&before, &after);

            samples.plain_event.push(self.time_plain_patch(&value).await);
            sleep(review_time).await;
            let until_projected = self.time_projection(&projected, &projected_digest).await;
            samples.projection_event.push(until_projected);
        }
        let tables = [samples.latency_table(), samples.hop_table(), calls.table(rounds)].join("\n");
        format!("\n{rounds} approvals, each after {review_time:?} without any:\n\n{tables}")
    }
}

/// Returns the time at which the patch was sent.
async fn patch_after_pause(client: &Client, path: &str, content_type: &str, body: &Value) -> Timestamp {
    let request = Request::patch(path).header("content-type", content_type);
    let request = request.body(body.to_string().into_bytes()).expect("a request");
    sleep(PAUSE).await;
    let sent = Timestamp::now();
    client.request_text(request).await.expect("the patch is accepted");
    sent
}

fn millis_between(start: Timestamp, end: Timestamp) -> f64 {
    end.duration_since(start).as_secs_f64() * 1000.0
}

fn percentile(samples: &[f64], percent: usize) -> f64 {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[(sorted.len() - 1) * percent / 100]
}

fn mean(samples: &[f64]) -> f64 {
    samples.iter().sum::<f64>() / f64::from(u32::try_from(samples.len()).expect("a small count"))
}

impl Samples {
    fn latency_table(&self) -> String {
        let plain_median = percentile(&self.plain_event, 50);
        let row = |name: &str, samples: &[f64]| {
            let (median, p90) = (percentile(samples, 50), percentile(samples, 90));
            let ratio = median / plain_median;
            format!("| {name} | {median:.1} ms | {p90:.1} ms | {ratio:.2}× |\n")
        };
        [
            "| From sending the patch | Median | p90 | Ratio of medians |\n|---|---|---|---|\n".to_owned(),
            row("Approval to a watch on a node", &self.node_event),
            row("Plain ConfigMap to an API watch", &self.plain_event),
            row("Approval to an API watch of the projection", &self.projection_event),
        ]
        .concat()
    }

    /// Uses means, because they add up, and because the leader's timestamps have only millisecond resolution.
    fn hop_table(&self) -> String {
        let (reviewed, proposed) = (mean(&self.review_event), mean(&self.leader_timestamp));
        let total = mean(&self.node_event);
        let row = |name: &str, millis: f64| format!("| {name} | {millis:.1} ms |\n");
        [
            "| Hop of an approval | Mean |\n|---|---|\n".to_owned(),
            row("Patch to an API watch: API server, admission, etcd", reviewed),
            row("To the leader's proposal: operator, signing", proposed - reviewed),
            row("To a watch on a node: Raft commit, apply", total - proposed),
            row("Total", total),
        ]
        .concat()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; make bench NAME=approval runs it"]
async fn measure_approval_latency() {
    let rounds: u32 = std::env::var("ROUNDS").map_or(51, |text| text.parse().expect("ROUNDS is a number"));
    assert!(rounds > 0, "ROUNDS must be at least 1");
    let mut bench = Box::pin(Bench::start()).await;
    Box::pin(bench.run("warm-up", WARM_UP_ROUNDS, SETTLING_TIME)).await;
    let busy = Box::pin(bench.run("busy", rounds, SETTLING_TIME)).await;
    let idle = Box::pin(bench.run("idle", rounds.div_ceil(5), IDLE_TIME)).await;
    let report = format!(
        "{busy}{idle}\nCalls count from just before an approval until shortly after it, so they include its status \
         writes and some periodic work.\n"
    );
    std::io::stdout().write_all(report.as_bytes()).expect("stdout is open");
}
