//! Command-line arguments. Every option can also be set by an environment variable.

use std::io::Write as _;

use clap::builder::NonEmptyStringValueParser;
use clap::{Parser, Subcommand};

use crate::admission::args::AdmissionArgs;
use crate::runtime::args::{DEFAULT_NODE_IMAGE, RunArgs};

/// The Kubernetes operator of Confman.
#[derive(Debug, Parser)]
#[command(name = "confman-operator", version, about)]
pub struct Args {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
    /// Node image for new clusters that omit `spec.image`. Existing clusters keep their image.
    #[arg(long, global = true, env = "CONFMAN_NODE_IMAGE", default_value = DEFAULT_NODE_IMAGE,
        value_parser = NonEmptyStringValueParser::new())]
    pub node_image: String,
}

/// The subcommands of `confman-operator`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the controllers.
    Run(RunArgs),
    /// Run the admission webhook, which attests who submitted or reviewed each change.
    Admission(AdmissionArgs),
    /// Check that the operator, the admission webhook and the admission policies work.
    Check(CheckArgs),
    /// Print the CustomResourceDefinitions.
    Crds,
}

/// Options of `check`.
#[derive(Clone, Debug, clap::Args)]
pub struct CheckArgs {
    /// Kubernetes namespace in which Confman is installed.
    #[arg(long, env = "CONFMAN_NAMESPACE", default_value = "confman-system")]
    pub namespace: String,
    /// Also check that a network policy blocks this pod from reaching the admission webhook at this address.
    #[arg(long, env = "CONFMAN_EXPECT_BLOCKED", value_name = "HOST:PORT")]
    pub expect_blocked: Option<String>,
}

pub fn print_crds() -> anyhow::Result<()> {
    let mut out = std::io::stdout().lock();
    for manifest in confman_crds::manifest::generate_all()? {
        writeln!(out, "---\n{}", manifest.yaml)?;
    }
    Ok(())
}
