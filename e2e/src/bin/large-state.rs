//! `large-state`: measures snapshots and adding a member in a cluster with a large state, while writes continue.

use clap::Parser;
use confman_e2e::load::large_state::measure;
use confman_e2e::load::scratch_dir;

/// Starts three nodes on the loopback address, and fails when a goal is missed.
#[derive(Debug, Parser)]
struct Arguments {
    /// MiB of state on each node.
    #[arg(long, default_value_t = 1024, value_parser = clap::value_parser!(u64).range(1..=16_384))]
    mib: u64,
    /// Writes per second during the measurement.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
}

#[tokio::main(worker_threads = 2)]
async fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let dir = scratch_dir()?;
    let measurements = measure(arguments.mib << 20, arguments.rate, dir.path(), print_line).await?;
    print_line(&measurements.to_string());
    measurements.check_goals()
}

#[expect(clippy::print_stdout, reason = "the measurements are the tool's output")]
fn print_line(text: &str) {
    println!("{text}");
}
