//! Tests `e2e/release/check-release` on copies of the files that carry the version.

use crate::checkout::{Checkout, assert_contains};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const CHECK: &str = "bash e2e/release/check-release";
const VERSIONED_FILES: [&str; 10] = [
    "Cargo.lock",
    "charts/confman-crds/Chart.yaml",
    "charts/confman/Chart.yaml",
    "docs/operations/upgrading.md",
    "docs/reference/flags.md",
    "docs/reference/kubectl-confman.md",
    "manifests/install.yaml",
    "node/api/openapi.json",
    "node/fuzz/Cargo.lock",
    "operator/plugin/krew.yaml",
];
const COMMIT: &str = "git add --all && git -c user.name=Test -c user.email=test@example.org commit --quiet -m Change";

fn releasable(name: &str) -> Checkout {
    let files = [&VERSIONED_FILES[..], &["Cargo.toml", "e2e/release/check-release"]].concat();
    let checkout = Checkout::new(name, &files);
    checkout.write("CHANGELOG.md", &format!("## {VERSION} (2026-01-31)\n\n- A change.\n"));
    checkout.write("e2e/testdata/releases.txt", "");
    checkout.write(&format!("e2e/testdata/{VERSION}/replay.gz"), "");
    checkout.run(&format!("git init --quiet && {COMMIT}"), 0);
    checkout
}

#[track_caller]
fn check(checkout: &Checkout, variables: &str, status: i32) -> String {
    let destinations = "REGISTRY=registry.example DOWNLOAD_URL=https://downloads.example";
    checkout.run(&format!("{destinations} {variables} {CHECK}"), status)
}

#[test]
fn consistent_commit_passes_before_and_after_tagging() {
    let checkout = releasable("consistent");
    check(&checkout, "", 0);
    checkout.run(&format!("git tag v{VERSION}"), 0);
    check(&checkout, "", 0);
}

#[test]
fn release_without_recorded_logs_is_refused() {
    let checkout = releasable("recording");
    checkout.run(&format!("rm e2e/testdata/{VERSION}/replay.gz && {COMMIT}"), 0);
    assert_contains(&check(&checkout, "", 1), "fix: make record-replay");
}

#[test]
fn every_file_with_another_version_is_reported() {
    let checkout = releasable("versions");
    for file in VERSIONED_FILES {
        checkout.write(file, &checkout.read(file).replace(VERSION, "0.0.1"));
    }
    checkout.run(COMMIT, 0);
    let output = check(&checkout, "", 1);
    for file in VERSIONED_FILES {
        assert_contains(&output, file);
    }
    assert_eq!(output.matches("fix: ").count(), VERSIONED_FILES.len(), "{output}");
}

#[test]
fn undated_empty_or_outdated_changelog_fails() {
    let checkout = releasable("changelog");
    for text in [
        format!("## {VERSION} (unreleased)\n- A change.\n"),
        format!("## {VERSION} (2026-01-31)\n## 0.0.1\n- A change.\n"),
        "## 0.0.1 (2026-01-31)\n- A change.\n".to_owned(),
    ] {
        checkout.write("CHANGELOG.md", &text);
        checkout.run(COMMIT, 0);
        assert_contains(&check(&checkout, "", 1), "CHANGELOG.md");
    }
}

#[test]
fn version_released_from_another_commit_fails() {
    let checkout = releasable("released");
    let record = format!("echo {VERSION} $(git rev-parse HEAD) 1 >e2e/testdata/releases.txt");
    checkout.run(&format!("git tag v{VERSION} && {record} && {COMMIT}"), 0);
    assert_eq!(check(&checkout, "", 1).matches("already released").count(), 2);
}

#[test]
fn unpublishable_parameters_fail() {
    let checkout = releasable("parameters");
    for name in ["REGISTRY", "DOWNLOAD_URL"] {
        assert_contains(&check(&checkout, &format!("{name}="), 1), name);
    }
    for name in ["PROFILE", "TAG", "GIT_TAG", "CONFMAN_BINARIES"] {
        assert_contains(&check(&checkout, &format!("{name}=debug"), 1), name);
    }
}

#[test]
fn dry_run_reports_uncommitted_file_and_succeeds() {
    let checkout = releasable("dry-run");
    checkout.write("notes", "");
    assert_contains(&check(&checkout, "", 1), "uncommitted");
    assert_contains(&check(&checkout, "DRY_RUN=1", 0), "uncommitted");
}
