//! Rollouts on real pods, beyond what the demo shows. `make rollouts` runs it.

use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::story;

#[test]
#[ignore = "takes minutes on a Kubernetes with real pods: `make rollouts`"]
fn a_bad_value_is_undone_whenever_the_operator_dies_or_more_is_published() -> anyhow::Result<()> {
    let name = format!("confman-rollouts-{}", std::process::id());
    // Only the local Kubernetes has processes that can be killed from here.
    Kubernetes::lent(&Console::default(), &name, Origin::Local, |console, kubernetes| {
        story::begin(console, kubernetes)?.play(story::ROLLOUTS)
    })
}
