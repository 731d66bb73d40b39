//! The `kubectl confman` plugin: submits, reviews and reads configuration with the user's Kubernetes credentials.
//!
//! Writes create or patch Kubernetes objects through `client::connection`, and the operator relays them to the nodes.
//! Reads of values, history and the audit log go to the nodes through `client::nodes`, by default over a port-forward.
//! Without Kubernetes, requests go to the nodes too: see `backend`. Each subcommand is a module under `command`.

mod backend;
mod candidates;
mod change;
mod cli;
mod client;
mod command;
mod concurrent;
mod contexts;
mod failure;
mod files;
mod governance;
mod health;
mod objects;
mod optional;
mod output;
mod projection;
mod rbac;
mod request;
mod review_object;
mod standby;
mod text;

use std::process::ExitCode;

use crate::cli::{args, completion};

fn main() -> ExitCode {
    if let Some(words) = completion::words_to_complete(std::env::args_os()) {
        return failure::report(completion::complete(words));
    }
    let args = args::Args::parse_or_exit();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    failure::report(match runtime {
        Ok(runtime) => runtime.block_on(command::run(args.options, args.command)),
        Err(error) => Err(failure::FailureKind::Runtime.with_message(format!("cannot start: {error}"))),
    })
}
