//! Runs a platform team's routine work while a pod reads. The cases are in `e2e/pods/cases`.

use crate::go_tests::{Suite, run_on_new_clusters};

#[test]
#[ignore = "starts a Kubernetes with real pods: `make suite NAME=maintenance`"]
fn routine_work_neither_stops_nor_locks_a_cluster() -> anyhow::Result<()> {
    run_on_new_clusters(&[Suite {
        name: "maintenance",
        arguments: &["./cases"],
        tests: "Maintenance",
    }])
}
