//! The repository keeps its own rules; each rule and its planted violation is in `e2e/tidy/src/`.

use std::process::Command;

use confman_tidy::{self as tidy, Finding, arrows, links, names, proofs, reach, scripts, words};

#[test]
fn names_sizes_and_first_lines_are_in_order() -> anyhow::Result<()> {
    tidy::expect_none(names::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn no_file_holds_a_banned_word() -> anyhow::Result<()> {
    tidy::expect_none(words::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn links_and_make_targets_in_pages_lead_somewhere() -> anyhow::Result<()> {
    tidy::expect_none(links::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn every_test_that_the_threat_model_names_exists() -> anyhow::Result<()> {
    tidy::expect_none(proofs::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn scripts_are_strict_bash() -> anyhow::Result<()> {
    let root = tidy::repository_root();
    let files = tidy::tracked_files(&root)?;
    let mut findings = scripts::check(&files);
    for script in files.iter().filter(|file| scripts::is_script(file)) {
        let output = Command::new("bash").arg("-n").arg(root.join(&script.path)).output()?;
        if !output.status.success() {
            findings.push(Finding::new(&script.path, 0, String::from_utf8_lossy(&output.stderr)));
        }
    }
    tidy::expect_none(findings)
}

#[test]
fn every_source_file_is_compiled_by_something() -> anyhow::Result<()> {
    let root = tidy::repository_root();
    let mut roots = arrows::Metadata::load(&root)?.roots(&root);
    let files = tidy::tracked_files(&root)?;
    let others = files.iter().filter(|file| file.path == "node/fuzz/Cargo.toml");
    roots.extend(others.flat_map(reach::roots_of_manifest));
    tidy::expect_none(reach::check(&files, &roots))
}

#[test]
fn crates_depend_only_along_the_arrows() -> anyhow::Result<()> {
    let metadata = arrows::Metadata::load(&tidy::repository_root())?;
    tidy::expect_none(arrows::check(&metadata))
}

/// A new dependency is a decision: it shows in review as a line of the snapshot (`make generate` writes it again).
#[test]
fn direct_dependencies_are_the_committed_ones() -> anyhow::Result<()> {
    let metadata = arrows::Metadata::load(&tidy::repository_root())?;
    insta::assert_snapshot!("direct_dependencies", metadata.direct_dependencies());
    Ok(())
}
