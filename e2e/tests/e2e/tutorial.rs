//! Runs the README, the tutorial and the guide to protecting a `ConfigMap` on real pods, in temporary clusters.

use confman_e2e::harness::console::Console;
use confman_e2e::story;

#[test]
#[ignore = "starts a Kubernetes with real pods: `make test-tutorial` or `make test-all`"]
fn readme_and_tutorial_work_without_the_plugin() -> anyhow::Result<()> {
    story::run_tutorial_on_new_cluster(&Console::default())
}

#[test]
#[ignore = "starts a Kubernetes with real pods: `make test-tutorial` or `make test-long`"]
fn owner_protects_a_deployment_and_turns_review_on() -> anyhow::Result<()> {
    story::run_config_map_guide_on_new_cluster(&Console::default())
}
