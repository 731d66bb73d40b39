//! `demo`: runs the demo on a Kubernetes cluster and leaves it running, or removes it.

use clap::Parser;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::story;

/// `CLUSTER` selects the Kubernetes cluster: local (default), kind, or current.
#[derive(Debug, Parser)]
enum Arguments {
    /// Run the demo.
    Up,
    /// Open a shell with the demo's kubeconfig.
    Shell,
    /// Remove everything that `up` created.
    Down,
}

const NAME: &str = "confman-demo";

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let console = Console::default();
    let origin = Origin::from_environment()?;
    match arguments {
        Arguments::Up => {
            console.title("Confman demo: from a publish request to a pod's read");
            let kubernetes = Kubernetes::up(&console, origin, NAME)?;
            story::run_demo(&console, &kubernetes)?;
            story::print_next_steps(&console);
            Ok(())
        }
        Arguments::Shell => story::shell::open(&Kubernetes::new(origin, NAME)?),
        Arguments::Down => Kubernetes::new(origin, NAME)?.down(&console),
    }
}
