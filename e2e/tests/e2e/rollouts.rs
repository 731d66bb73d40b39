//! Rollouts on real pods, beyond what the demo shows. `make rollouts` runs it.

use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::story::{self, RolloutCases};

#[test]
#[ignore = "takes minutes on a Kubernetes with real pods: `make rollouts`"]
fn rollouts_undo_bad_values_and_spare_good_ones() -> anyhow::Result<()> {
    let cases = RolloutCases::select(&std::env::var("CONFMAN_ROLLOUT_CASES").unwrap_or_default())?;
    let name = format!("confman-rollouts-{}", std::process::id());
    // Only the local Kubernetes cluster has processes that this test can kill.
    Kubernetes::with_temporary_cluster(&Console::default(), &name, Origin::Local, |console, kubernetes| {
        cases.run(&mut story::run_setup(console, kubernetes)?)
    })
}
