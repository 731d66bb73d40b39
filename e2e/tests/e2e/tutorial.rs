//! Runs the README's installation and the tutorial on real pods, in a temporary Kubernetes cluster.

use confman_e2e::harness::console::Console;
use confman_e2e::story;

#[test]
#[ignore = "starts a Kubernetes with real pods: `make test-tutorial` or `make test-all`"]
fn owner_protects_a_deployment_and_turns_review_on() -> anyhow::Result<()> {
    story::run_tutorial_on_new_cluster(&Console::default())
}
