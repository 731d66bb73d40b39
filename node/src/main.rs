//! The `confman-node` binary; see `confman-node --help`.

use std::process::ExitCode;

use clap::Parser as _;
use confman_node::cli::args::{Args, Command};
use confman_node::cli::{audit, dev, healthcheck, keys, recover, recover_admins, run};

/// mimalloc is faster than the C library's allocator for the many buffer sizes that requests use. It also replaces
/// `malloc` for the embedded C++ databases.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // Partly used huge pages add half to resident memory. If the kernel refuses, the node only uses more memory.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    let result = match Args::parse().command {
        Command::Run(args) => run::run(args),
        Command::Dev(args) => dev::run(args),
        Command::Keys(args) => keys::run(&args),
        Command::Audit(args) => audit::run(&args),
        Command::Backups(args) => recover::list_backups(&args),
        Command::Restore(args) => recover::restore(args),
        Command::Recover(args) => recover::recover(&args),
        Command::RecoverAdmins(args) => recover_admins::run(&args),
        Command::Healthcheck(args) => healthcheck::run(&args),
    };
    run::exit_code(result)
}
