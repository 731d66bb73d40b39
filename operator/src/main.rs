//! The `confman-operator` binary, which runs the controllers or the admission service.

use clap::Parser as _;
use confman_operator::cli::args::{Args, Command};
use confman_operator::runtime::args::RunConfig;
use rustix::process::{Resource, getrlimit, setrlimit};

fn main() -> anyhow::Result<()> {
    let Args { command, node_image } = Args::parse();
    confman_operator::telemetry::logs::init()?;
    raise_file_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        match command {
            Command::Run(args) => confman_operator::cli::run::run(RunConfig { args, node_image }).await,
            Command::Admission(args) => confman_operator::admission::run(args).await,
            Command::Check(args) => confman_operator::cli::check::run_with_args(&args).await,
            Command::Crds => confman_operator::cli::args::print_crds(),
        }
    })
}

/// Each followed Kubernetes namespace takes a connection, and a container runtime may allow only 1,024 open files.
fn raise_file_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum.or(limit.current);
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!(%error, "cannot raise the open file limit");
    }
}
