//! The demo's story on real pods, each step asserted, in a Kubernetes of its own that is gone afterwards.

use confman_e2e::harness::console::{Console, seconds};
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::processes::{Resident, memory_of};
use confman_e2e::story;

/// Changes that are published to measure the way from approval to read.
const MEASURED: usize = 11;

#[test]
#[ignore = "starts a Kubernetes with real pods: `make e2e` or `make test`"]
fn a_change_goes_from_request_to_read_and_survives_its_leader() -> anyhow::Result<()> {
    let name = format!("confman-e2e-{}", std::process::id());
    Kubernetes::lent(&Console::default(), &name, Origin::from_environment()?, tell)
}

fn tell(console: &Console, kubernetes: &Kubernetes) -> anyhow::Result<()> {
    let stage = story::play(console, kubernetes)?;
    console.note(&story::quick_start(&stage)?);
    console.note(&story::loosen(&stage)?);
    console.note(&story::change_while_it_is_read(&stage)?);
    let durations = story::measure_approval_to_read(&stage, MEASURED)?;
    let median = story::median(&durations);
    let slowest = durations.iter().max().copied().unwrap_or_default();
    console.note(&format!(
        "approval with kubectl to HTTP read, {MEASURED} times: p50 {}, slowest {}",
        seconds(median),
        seconds(slowest)
    ));
    if kubernetes.origin == Origin::Local {
        for program in ["operator", "node"] {
            let command = format!("/confman-{program} run");
            for Resident { now_kib, peak_kib } in memory_of(&command, &kubernetes.name)? {
                let (now, peak) = (now_kib / 1024, peak_kib / 1024);
                console.note(&format!(
                    "memory of a confman-{program}: {now} MiB, at most {peak} MiB so far"
                ));
            }
        }
    }
    Ok(())
}
