//! The lifecycle test on real pods: runs the demo on a release, then an upgrade, a leader crash, a lost volume and a
//! full restore. A release below the floor gets a cold start instead. `make suite NAME=lifecycle` runs both.

use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::release::released_binaries;
use confman_e2e::story;

#[test]
#[ignore = "takes minutes on a Kubernetes with real pods: `make suite NAME=lifecycle`"]
fn cluster_survives_upgrade_failures_and_restore() -> anyhow::Result<()> {
    let released = released_binaries()?;
    let name = format!("confman-life-{}", std::process::id());
    let origin = Origin::from_environment()?;
    Kubernetes::with_temporary_cluster(&Console::default(), &name, origin, |console, kubernetes| {
        story::run_lifecycle(console, kubernetes, released)
    })
}
