//! Runs the demo on real pods and asserts each step, in a temporary Kubernetes cluster.

use confman_e2e::harness::console::{Console, format_duration};
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::story;
use confman_launcher::processes::{MemoryUsage, find_memory_usage};

use crate::go_tests;

const LATENCY_SAMPLES: usize = 11;

#[test]
#[ignore = "starts a Kubernetes with real pods: `make e2e` or `make test-long`"]
fn demo_scenario_passes_on_real_pods() -> anyhow::Result<()> {
    let name = format!("confman-e2e-{}", std::process::id());
    let origin = Origin::from_environment()?;
    Kubernetes::with_temporary_cluster(&Console::default(), &name, origin, run_demo_and_checks)
}

fn run_demo_and_checks(console: &Console, kubernetes: &Kubernetes) -> anyhow::Result<()> {
    let demo = story::run_demo(console, kubernetes)?;
    console.note(&story::run_quick_start(&demo)?);
    console.note(&story::loosen_governance(&demo)?);
    console.note(&story::reconfigure_during_reads(&demo)?);
    let durations = story::measure_approval_to_read(&demo, LATENCY_SAMPLES)?;
    let median = story::median(&durations);
    let slowest = durations.iter().max().copied().unwrap_or_default();
    console.note(&format!(
        "approval with kubectl to HTTP read, {LATENCY_SAMPLES} times: p50 {}, slowest {}",
        format_duration(median),
        format_duration(slowest)
    ));
    if kubernetes.origin == Origin::Local {
        for binary in ["operator", "node"] {
            let command = format!("/confman-{binary} run");
            for MemoryUsage { now_kib, peak_kib } in find_memory_usage(&command, &kubernetes.name)? {
                let (now, peak) = (now_kib / 1024, peak_kib / 1024);
                console.note(&format!(
                    "memory of a confman-{binary}: {now} MiB, at most {peak} MiB so far"
                ));
            }
        }
        // `make gitops` and `make twins` run the same scenarios under the other deployers.
        let cases = "AdoptionSurvivesDeploys/helm4|Twins$/helm4-template/^port$|Example/reversed";
        go_tests::run(kubernetes, &["./cases"], cases)?;
    }
    Ok(())
}
