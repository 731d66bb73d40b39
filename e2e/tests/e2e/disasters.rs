//! Runs the recovery runbooks while nginx serves and pods read over HTTP. The cases are in `e2e/pods/cases`.

use crate::go_tests::{Suite, run_on_new_clusters};

#[test]
#[ignore = "starts a Kubernetes with real pods: `make disasters`"]
fn recovery_harms_no_application() -> anyhow::Result<()> {
    run_on_new_clusters(&[Suite {
        name: "disasters",
        arguments: &["./cases"],
        tests: "Disaster|RebuildFromGit",
    }])
}
