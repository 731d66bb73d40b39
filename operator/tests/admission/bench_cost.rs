//! `make bench NAME=cost`: what Confman costs a cluster that grows to each of `SIZES` adopted Deployments of five pods.
//! Kubernetes' controllers are real, and the kubelet is scripted.

pub(crate) mod calls;
pub(crate) mod kubelet;
pub(crate) mod team;

use std::io::Write as _;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::future::join_all;
use serde_json::json;
use tokio::time::sleep;

use self::team::{Team, Workload};
use crate::bench_fanout::installation::Installation;

const WORKLOADS_PER_TEAM: usize = 10;
const MAX_OTHERS: usize = 50;
const POD_ROUNDS: usize = 101;
/// Each undo time is the mean of this many crashes, spread over the operator's poll interval of five seconds.
const CRASHES: u8 = 3;
const CRASH_SPACING: Duration = Duration::from_millis(1667);
/// The operator polls for a while after the last change.
const SETTLING_TIME: Duration = Duration::from_secs(35);

pub(crate) fn setting(name: &str, default: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| default.to_owned())
}

fn print_row(size: usize, measure: &str, result: &str) {
    writeln!(std::io::stdout(), "| {size} | {measure} | {result} |").expect("stdout is open");
}

async fn compare_pod_creation(onboarded: &Team, plain: &Team) -> String {
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..POD_ROUNDS {
        for (team, times) in [onboarded, plain].into_iter().zip(&mut times) {
            times.push(Box::pin(team.time_pod_creation()).await);
        }
    }
    let [with, without] = times.map(|mut all| {
        all.sort();
        all[POD_ROUNDS / 2].as_secs_f64() * 1000.0
    });
    format!("{:.2}×: {with:.1} ms against {without:.1} ms", with / without)
}

/// Returns the mean seconds from the crash of a victim's canary to the undo, while `others` roll out `value`.
async fn time_undo(victims: &[Workload], others: &[Workload], value: &str) -> f64 {
    join_all(victims.iter().chain(others).map(|it| it.publish(value))).await;
    let canaries = join_all(victims.iter().map(Workload::wait_for_canary)).await;
    let crashes = victims.iter().zip(canaries).zip(0_u32..);
    let times = crashes.map(async |((victim, canary), position)| {
        sleep(CRASH_SPACING * position).await;
        victim.crash(&canary).await;
        let began = Instant::now();
        victim.wait_undone(value).await;
        began.elapsed().as_secs_f64()
    });
    join_all(times).await.iter().sum::<f64>() / f64::from(CRASHES)
}

async fn run(sizes: &[usize], idle_time: Duration) {
    let team_count = sizes.last().expect("a size").div_ceil(WORKLOADS_PER_TEAM);
    let names: Vec<_> = (0..team_count).map(|number| format!("team-{number}")).collect();
    let delegate = |name| json!({"kubernetesNamespace": name, "paths": [format!("/{name}")]});
    let installation = Box::pin(Installation::start(&names.iter().map(delegate).collect::<Vec<_>>())).await;
    let (admin, cluster_namespace) = (&installation.admin, &installation.world.namespace);
    Box::pin(calls::classify(admin)).await;
    let _kubelet = kubelet::start(admin.clone());
    let teams = join_all(names.iter().map(|name| Team::create(name, true))).await;
    let plain = Box::pin(Team::create("plain", false)).await;
    let (mut count, mut healthy) = (0, Vec::new());
    writeln!(std::io::stdout(), "\n| Workloads | Measure | Result |\n|---|---|---|").expect("stdout is open");
    for &size in sizes {
        let victim_count = 2 * usize::from(CRASHES);
        assert!(
            size > count + victim_count,
            "each size must add more than {victim_count} workloads"
        );
        let started = Instant::now();
        let adopting = futures::stream::iter(count..size).map(|number| {
            // A victim's canary must still be soaking when it crashes.
            let soak = if number < count + victim_count { "60s" } else { "5s" };
            Box::pin(teams[number / WORKLOADS_PER_TEAM].adopt(number, soak, cluster_namespace))
        });
        let mut victims: Vec<_> = adopting.buffered(8).collect().await;
        healthy.extend(victims.split_off(victim_count));
        for workload in victims.iter().chain(&healthy) {
            Box::pin(workload.wait_settled()).await;
        }
        print_row(size, "Setting up", &format!("{:.0?}", started.elapsed()));
        let (first, second) = victims.split_at(CRASHES.into());
        let (others, value) = (&healthy[..healthy.len().min(MAX_OTHERS)], format!("size-{size}"));
        let alone = time_undo(first, &[], &value).await;
        let busy = time_undo(second, others, &value).await;
        let result = format!("{:.2}×: {busy:.1} s against {alone:.1} s", busy / alone);
        print_row(
            size,
            &format!("Crash to undo while {} roll out, against alone", others.len()),
            &result,
        );
        join_all(others.iter().map(|it| it.wait_rolled_out(&value))).await;
        join_all(victims.iter().map(Workload::wait_recovered)).await;

        let (creation, ()) = tokio::join!(compare_pod_creation(&teams[0], &plain), sleep(SETTLING_TIME));
        print_row(size, "Creating a pod, onboarded against plain", &creation);
        let (rate, details) = Box::pin(calls::measure(admin, idle_time)).await;
        print_row(size, "Idle API calls, without leases", &format!("{rate:.2} a second"));
        print_row(size, &format!("Calls in {idle_time:?}, with Kubernetes' own"), &details);

        let peak = installation.operator.memory().peak_kib / 1024;
        print_row(size, "The operator's peak memory", &format!("{peak} MiB"));
        count = size;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; make bench NAME=cost runs it"]
async fn measure_cost() {
    let sizes: Result<Vec<usize>, _> = setting("SIZES", "20,200").split(',').map(str::parse).collect();
    let sizes = sizes.expect("SIZES lists ascending numbers, such as 20,200");
    // A shorter time can miss the operator's survey of resting rollouts.
    let idle_seconds = setting("IDLE_SECONDS", "120")
        .parse()
        .expect("IDLE_SECONDS is a number");
    Box::pin(run(&sizes, Duration::from_secs(idle_seconds))).await;
}
