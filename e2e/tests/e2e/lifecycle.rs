//! What happens to a cluster in years, on real pods: after the story on the last release it is upgraded, its leader dies, a
//! volume is lost, and everything is lost and restored. `make lifecycle` runs it.

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::story;

#[test]
#[ignore = "takes minutes on a Kubernetes with real pods: `make lifecycle`"]
fn a_cluster_outlives_its_nodes_volumes_and_versions() -> anyhow::Result<()> {
    let released = std::env::var_os("CONFMAN_RELEASED").context("CONFMAN_RELEASED is not set: run `make lifecycle`")?;
    let name = format!("confman-life-{}", std::process::id());
    Kubernetes::lent(
        &Console::default(),
        &name,
        Origin::from_environment()?,
        |console, kubernetes| {
            let mut stage = story::play_released(console, kubernetes, released.into())?;
            stage.play(story::LIFECYCLE)
        },
    )
}
