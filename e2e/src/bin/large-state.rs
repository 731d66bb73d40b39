//! `large-state`: snapshots and a new member of a cluster with much state, while writes go on.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Parser;
use confman_e2e::load::large_state::measure;

/// Starts three nodes on the loopback address, and fails when a goal is missed.
#[derive(Debug, Parser)]
struct Arguments {
    /// MiB of state on each node.
    #[arg(long, default_value_t = 1024, value_parser = clap::value_parser!(u64).range(1..=16_384))]
    mib: u64,
    /// Writes a second meanwhile.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
}

#[tokio::main(worker_threads = 2)]
async fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    // On the disk of the home folder: the temporary folder is memory on some systems, and an fsync there costs nothing.
    let home = std::env::var_os("HOME").map(PathBuf::from).context("HOME is not set")?;
    let parent = home.join(".cache/confman/bench");
    std::fs::create_dir_all(&parent).context("create the folder for the data")?;
    let folder = tempfile::tempdir_in(parent).context("create a folder for the data")?;
    let found = measure(arguments.mib << 20, arguments.rate, folder.path(), say).await?;
    say(&found.to_string());
    found.verdict()
}

#[expect(clippy::print_stdout, reason = "what was measured is what the tool is for")]
fn say(text: &str) {
    println!("{text}");
}
