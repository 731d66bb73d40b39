//! Tests Argo CD, Flux and Gitea with Confman on real pods: installs Confman, then runs the Go tests in `e2e/pods`,
//! which use those tools' own code.

use anyhow::Context as _;
use confman_e2e::harness::repository_root;
use serde_json::Value;

use crate::go_tests::{Suite, run_on_new_clusters};

/// Argo CD retries a rejected sync at the same revision, and starts no other sync meanwhile.
#[test]
fn argo_cd_application_retries_with_newest_commit() -> anyhow::Result<()> {
    let manifest = std::fs::read(repository_root().join("manifests/gitops/argocd/application.yaml"))?;
    let application: Value = serde_yaml::from_slice(&manifest)?;
    let retry = &application["spec"]["syncPolicy"]["retry"];
    assert_eq!(retry["refresh"], true, "retries use the newest revision");
    assert!(retry["limit"].as_i64() > Some(0), "without `refresh`, retries must end");
    Ok(())
}

/// An Application with an object left to prune stays out of sync, which stops the later waves.
#[test]
fn argo_cd_waves_prune() -> anyhow::Result<()> {
    let manifest = std::fs::read(repository_root().join("manifests/gitops/argocd/waves.yaml"))?;
    let set: Value = serde_yaml::from_slice(&manifest)?;
    let automated = &set["spec"]["template"]["spec"]["syncPolicy"]["automated"];
    assert_eq!(automated["prune"], true);
    assert_ne!(automated["enabled"], false, "Argo CD would ignore `prune`");
    let guide = std::fs::read_to_string(repository_root().join("docs/guides/gitops.md"))?;
    let sync = guide.lines().find(|line| line.contains("argocd app sync"));
    assert!(sync.context("the guide has a script")?.contains("--prune"));
    Ok(())
}

#[test]
#[ignore = "starts a Kubernetes with real pods, and builds Argo CD's code: `make gitops`"]
fn git_changes_reach_reviewers_and_stay_as_applied() -> anyhow::Result<()> {
    // The flags of Argo CD's build in the Makefile, to share its compiled packages.
    let flags = "-gcflags=all=-N -l -dwarf=false";
    // Adoption gets a Kubernetes of its own: it names no ConfmanCluster, and the other tests leave several behind.
    // The example removes its own.
    let adoption = Suite {
        name: "adoption",
        arguments: &[flags, "./cases"],
        tests: "Adoption|Example",
    };
    let syncs = Suite {
        name: "gitops",
        arguments: &[flags, ".", "./live"],
        tests: "ArgoCD|Flux|PullRequest|Waves",
    };
    run_on_new_clusters(&[adoption, syncs])
}
