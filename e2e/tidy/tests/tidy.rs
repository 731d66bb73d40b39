//! Runs the repository checks on this repository. Each check is implemented and unit-tested in `e2e/tidy/src/`.

use std::process::Command;

use confman_tidy::{
    self as tidy, Finding, cited_tests, dead_files, dependencies, formatting, imports, links, names, nightly, scripts,
    single_places, words,
};

#[test]
fn file_names_and_headers_follow_conventions() -> anyhow::Result<()> {
    tidy::expect_none(names::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn files_contain_no_banned_words() -> anyhow::Result<()> {
    tidy::expect_none(words::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn rustfmt_skips_no_code() -> anyhow::Result<()> {
    tidy::expect_none(formatting::check(&tidy::tracked_files(&tidy::repository_root())?)?)
}

#[test]
fn documented_links_and_make_targets_exist() -> anyhow::Result<()> {
    tidy::expect_none(links::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn every_suite_runs_nightly_or_is_excluded() -> anyhow::Result<()> {
    tidy::expect_none(nightly::check(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn tests_cited_by_threat_model_exist() -> anyhow::Result<()> {
    tidy::expect_none(cited_tests::check(&tidy::tracked_files(&tidy::repository_root())?))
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
fn every_source_file_belongs_to_some_target() -> anyhow::Result<()> {
    let root = tidy::repository_root();
    let mut roots = dependencies::Metadata::load(&root)?.roots(&root);
    let files = tidy::tracked_files(&root)?;
    let others = files.iter().filter(|file| file.path == "node/fuzz/Cargo.toml");
    roots.extend(others.flat_map(dead_files::roots_of_manifest));
    tidy::expect_none(dead_files::check(&files, &roots))
}

#[test]
fn no_source_is_included_by_path() -> anyhow::Result<()> {
    tidy::expect_none(imports::check_includes(&tidy::tracked_files(&tidy::repository_root())?))
}

#[test]
fn sibling_modules_have_no_import_cycle() -> anyhow::Result<()> {
    let root = tidy::repository_root();
    let roots = dependencies::Metadata::load(&root)?.roots(&root);
    tidy::expect_none(imports::check_cycles(&tidy::tracked_files(&root)?, &roots))
}

#[test]
fn workloads_copies_and_writes_have_one_place() -> anyhow::Result<()> {
    tidy::expect_none(single_places::check(&tidy::tracked_files(&tidy::repository_root())?))
}

/// `deny.toml` could only express this by listing every crate that may use tokio or hyper.
#[test]
fn core_has_no_io_runtime_dependency() -> anyhow::Result<()> {
    let output = Command::new("cargo")
        .args("tree --package confman-core --edges no-dev --all-features --prefix none --offline".split(' '))
        .current_dir(tidy::repository_root())
        .output()?;
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8(output.stdout)?;
    let is_runtime = |line: &str| line.starts_with("tokio ") || line.starts_with("hyper ");
    anyhow::ensure!(!tree.lines().any(is_runtime), "{tree}");
    Ok(())
}

#[test]
fn crate_dependencies_follow_allowed_edges() -> anyhow::Result<()> {
    let metadata = dependencies::Metadata::load(&tidy::repository_root())?;
    tidy::expect_none(dependencies::check(&metadata))
}

/// Makes each new dependency visible in review as a line of the snapshot. `make generate` updates the snapshot.
#[test]
fn direct_dependencies_are_the_committed_ones() -> anyhow::Result<()> {
    let metadata = dependencies::Metadata::load(&tidy::repository_root())?;
    insta::assert_snapshot!("direct_dependencies", metadata.direct_dependencies());
    Ok(())
}
