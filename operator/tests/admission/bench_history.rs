//! `make bench NAME=history`: what years of finished requests, and an outage of the nodes, cost the operator of a large
//! company. Every object is stored in a real API server.

mod company;

use std::io::Write as _;
use std::time::{Duration, Instant};

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::Api;
use serde_json::json;
use tokio::time::sleep;

use self::company::Company;
use crate::bench_cost::{calls, kubelet, setting};
use crate::bench_fanout::installation::Installation;
use crate::bench_fanout::usage::sum_by_name;

/// Longer than the five minutes after which the controllers reconcile an object again.
const IDLE_TIME: Duration = Duration::from_secs(320);
/// Longer than the two minutes between the surveys of resting rollouts.
const OUTAGE_TIME: Duration = Duration::from_secs(140);
/// The peak rate of calls is that of the busiest such interval.
const SAMPLE_TIME: Duration = Duration::from_secs(10);

fn print_row(measure: &str, result: &str) {
    writeln!(std::io::stdout(), "| {measure} | {result} |").expect("stdout is open");
}

async fn count_calls(installation: &Installation, names: &[&str]) -> f64 {
    let counts = calls::read(&installation.admin).await;
    names.iter().filter_map(|name| counts.get(*name)).sum()
}

/// Approves a request while the operator is stopped. Returns the seconds from its start until the value is readable, and
/// the calls about requests until it is idle.
async fn restart(installation: &mut Installation, company: &Company, value: &str) -> (f64, f64) {
    let about_requests = ["GET publishrequests", "LIST publishrequests", "PATCH publishrequests"];
    let digest = installation.submit("other", value).await;
    installation.stop_operator();
    installation.approve(value, &digest).await;

    let (calls_before, started) = (count_calls(installation, &about_requests).await, Instant::now());
    installation.start_operator();
    installation.wait_readable("other", value).await;
    let seconds = started.elapsed().as_secs_f64();

    company::wait_archived(installation, value).await;
    installation.wait_idle_among(company.config_namespaces()).await;
    (seconds, count_calls(installation, &about_requests).await - calls_before)
}

/// Makes the operator list its objects again. An edit of a CRD replaces the API server's cache, which expires the watches.
async fn force_relist(installation: &Installation) {
    let lists = async || count_calls(installation, &["LIST confignamespaces"]).await;
    let (api, before) = (
        Api::<CustomResourceDefinition>::all(installation.admin.clone()),
        lists().await,
    );
    for name in ["confignamespaces.confman.io", "publishrequests.confman.io"] {
        let patch = json!({"spec": {"names": {"categories": ["confman", "relisted"]}}});
        api.merge(name, &patch).await.expect("a CRD can be edited");
    }
    eventually("the objects are listed again", async || {
        let now = lists().await;
        ensure(now > before, now)
    })
    .await;
    sleep(SAMPLE_TIME).await;
}

/// Returns the mean and the peak of Confman's calls a second during `time`.
async fn sample_calls(installation: &Installation, time: Duration) -> (f64, f64) {
    let mut rates = Vec::new();
    let started = Instant::now();
    let first = count_calls(installation, &[calls::SCHEMA]).await;
    let (mut last, mut last_at) = (first, started);
    while started.elapsed() < time {
        sleep(SAMPLE_TIME).await;
        let count = count_calls(installation, &[calls::SCHEMA]).await;
        rates.push((count - last) / last_at.elapsed().as_secs_f64());
        (last, last_at) = (count, Instant::now());
    }
    let peak = rates.into_iter().fold(0.0, f64::max);
    ((last - first) / started.elapsed().as_secs_f64(), peak)
}

/// Counts the commands that the operator has sent to the nodes, each of which is an entry in the Raft log.
async fn count_commands(installation: &Installation) -> f64 {
    let metrics = installation.read_metrics().await;
    let is_command = |line: &&str| {
        line.starts_with("confman_http_requests_total")
            && line.contains("route=\"/internal/v1/")
            && line.contains("method=\"POST\"")
            && line.contains("publish-requests")
    };
    let counts = metrics.lines().filter(is_command);
    let counts = counts.filter_map(|line| Some((String::new(), line.rsplit_once(' ')?.1.parse().ok()?)));
    sum_by_name(counts).into_values().sum()
}

async fn run(company: &Company) {
    let mut installation = Box::pin(Installation::start(&company.delegations())).await;
    Box::pin(calls::classify(&installation.admin)).await;
    let _kubelet = kubelet::start(installation.admin.clone());
    Box::pin(company.create_teams(&installation)).await;
    writeln!(std::io::stdout(), "\n| {company} | Result |\n|---|---|").expect("stdout is open");

    let (seconds_before, calls_before) = Box::pin(restart(&mut installation, company, "first")).await;
    installation.stop_operator();
    Box::pin(company.copy_request(&installation, "first")).await;
    installation.start_operator();
    let (seconds, calls) = Box::pin(restart(&mut installation, company, "second")).await;
    let result = format!(
        "{:.2}×: {seconds:.1} s against {seconds_before:.1} s",
        seconds / seconds_before
    );
    print_row("From a restart to a waiting approval, against no history", &result);
    print_row(
        "API calls of a restart that concern requests, against no history",
        &format!("{calls} against {calls_before}"),
    );

    Box::pin(force_relist(&installation)).await;
    let commands_before = count_commands(&installation).await;
    assert!(commands_before > 0.0, "the refused requests were submitted");
    let (idle_mean, idle_peak) = sample_calls(&installation, IDLE_TIME).await;
    let commands = count_commands(&installation).await - commands_before;
    print_row(
        &format!("Raft entries for requests in {IDLE_TIME:?} of idling"),
        &commands.to_string(),
    );

    (0..installation.nodes.count()).for_each(|ordinal| installation.nodes.stop(ordinal));
    let (mean, peak) = sample_calls(&installation, OUTAGE_TIME).await;
    for (what, outage, idle) in [("mean", mean, idle_mean), ("peak", peak, idle_peak)] {
        let result = format!("{:.2}×: {outage:.1} against {idle:.1} a second", outage / idle);
        print_row(
            &format!("API calls during an outage of the nodes, against idle: {what}"),
            &result,
        );
    }
    let peak = installation.operator.memory().peak_kib / 1024;
    print_row("Peak memory, through a relist", &format!("{peak} MiB"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes hours; make bench NAME=history runs it"]
async fn measure_history() {
    let number = |name: &str, default: &str| setting(name, default).parse().expect("a number");
    let company = Company {
        teams: number("TEAMS", "1000"),
        requests: number("REQUESTS", "50000"),
    };
    Box::pin(run(&company)).await;
}
