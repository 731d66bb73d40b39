//! Compares deploys of the same manifests with and without Confman. The cases are in `e2e/pods/cases`.

use crate::go_tests::{Suite, run_on_new_clusters};

#[test]
#[ignore = "starts a Kubernetes with real pods: `make twins`"]
fn adoption_makes_no_deploy_worse() -> anyhow::Result<()> {
    run_on_new_clusters(&[Suite {
        name: "twins",
        arguments: &["-parallel=6", "./cases"],
        tests: "^TestTwins",
    }])
}
