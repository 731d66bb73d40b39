//! Tests canaries for mounted files with nginx, Traefik, Redis and Argo Rollouts. The cases are in `e2e/pods/cases`.

use crate::go_tests::{Suite, run_on_new_clusters};

#[test]
#[ignore = "starts a Kubernetes with real pods: `make canaries`"]
fn bad_file_reaches_one_pod_and_good_file_reaches_all() -> anyhow::Result<()> {
    run_on_new_clusters(&[Suite {
        name: "canaries",
        arguments: &["./cases"],
        tests: "^TestCanary",
    }])
}
