//! Tests that checkouts which share a target directory each run their own code.

use crate::checkout::{Checkout, assert_contains};

const SCRIPT: &str = "e2e/build/claim-target";
const COMMIT: &str = "git -c user.name=test -c user.email=test@localhost commit --quiet --all --message";

/// Has a program that prints `first`, built in the checkout `first`, and a later clone `second`.
fn two_checkouts(name: &str) -> Checkout {
    let checkout = Checkout::new(name, &[SCRIPT, "rust-toolchain.toml"]);
    let manifest = "[workspace]\n[package]\nname = \"tiny\"\nedition = \"2024\"\n";
    checkout.write("first/Cargo.toml", manifest);
    checkout.write("first/src/main.rs", "fn main() { println!(\"prints first\"); }");
    checkout.run(&format!("chmod +x {SCRIPT}; mv e2e first"), 0);
    run_in(&checkout, "first", "");
    checkout.run(&format!("cd first; git init --quiet; git add .; {COMMIT} first"), 0);
    checkout.run("git clone --quiet first second", 0);
    checkout
}

fn run_in(checkout: &Checkout, folder: &str, variables: &str) -> String {
    // Like `.ci/run`, this keeps `CI` from changing the profile.
    let exports = format!("export CARGO_TARGET_DIR=$PWD/target CARGO_INCREMENTAL=1 {variables}");
    checkout.run(&format!("{exports}; cd {folder}; {SCRIPT} && cargo run --offline"), 0)
}

#[test]
fn ci_reuses_the_build_of_the_same_files() {
    let checkout = two_checkouts("borrowed");
    for _ in 0..2 {
        let output = run_in(&checkout, "second", "CI=true");
        assert!(!output.contains("Compiling"), "{output}");
    }
    assert_contains(&run_in(&checkout, "second", ""), "Compiling");
}

#[test]
fn ci_builds_its_own_code_if_the_previous_checkout_had_other_code() {
    let edit = "cd first; sed -i s/first/edited/ src/main.rs";
    for (name, finish) in [("edited", "true".to_owned()), ("committed", format!("{COMMIT} edit"))] {
        let checkout = two_checkouts(name);
        checkout.run(&format!("{edit}; {finish}"), 0);
        assert_contains(&run_in(&checkout, "first", ""), "prints edited");
        assert_contains(&run_in(&checkout, "second", "CI=true"), "prints first");
    }
}

#[test]
fn ci_does_not_reuse_the_build_of_an_edit_that_was_taken_back() {
    let checkout = two_checkouts("taken-back");
    checkout.run("sed -i.old s/first/edited/ first/src/main.rs", 0);
    assert_contains(&run_in(&checkout, "first", ""), "prints edited");
    checkout.run("mv first/src/main.rs.old first/src/main.rs", 0);
    assert_contains(&run_in(&checkout, "second", "CI=true"), "prints first");
}
