//! Runs `e2e/release/release` with real Cargo, on a tiny crate in the place of the node.

use crate::checkout::{Checkout, assert_contains};

const MANIFEST: &str = r#"
[workspace]
[package]
name = "confman-node"
edition = "2024"
[profile.release]
debug = "line-tables-only"
codegen-units = 1
"#;
const TRAIN: &str = "#!/bin/sh\n\"$1/load\" && \"$1/confman-node\" >>trained";
/// Turns debug information off in the final build only, which renames every function.
const CARGO_WITHOUT_DEBUG: &str = r#"cargo() (
    [[ $RUSTFLAGS != *profile-use* ]] || export CARGO_PROFILE_RELEASE_DEBUG=none
    command cargo "$@"
); export -f cargo;"#;

#[test]
#[ignore = "may download rustup's llvm-tools: `make suite NAME=slow-tests`"]
fn long_profile_follows_the_node_and_a_mismatch_fails() {
    let files = ["e2e/release/release", "e2e/build/step", "rust-toolchain.toml"];
    let checkout = Checkout::new("pgo", &files);
    checkout.write("Cargo.toml", MANIFEST);
    checkout.write("src/main.rs", r#"fn main() { print!("a"); }"#);
    checkout.write("src/bin/load.rs", "fn main() {}");
    checkout.write("e2e/release/train", TRAIN);
    checkout.run("chmod +x e2e/*/*; cargo generate-lockfile --offline", 0);
    let build = |prefix: &str, status| {
        checkout.run(
            &format!("{prefix} CARGO_TARGET_DIR=target e2e/release/release build"),
            status,
        )
    };

    build("", 0);
    build("echo text >README.md; touch src/main.rs;", 0);
    assert_eq!(checkout.read("trained"), "a");

    checkout.write("src/main.rs", r#"fn main() { print!("b"); }"#);
    build("", 0);
    assert_eq!(checkout.read("trained"), "ab");
    assert_eq!(checkout.run("target/release/confman-node", 0), "b");

    assert_contains(&build(CARGO_WITHOUT_DEBUG, 1), "does not match its PGO profile");
    checkout.run("test ! -e target/release/confman-node", 0);

    build("CARGO_PROFILE_RELEASE_DEBUG=none", 0);
    assert_eq!(checkout.read("trained"), "abb");
}
