//! The `kubectl confman` plugin: submits, reviews and reads configuration with the user's Kubernetes credentials.
//!
//! Writes create or patch Kubernetes objects through `connection`, and the operator relays them to the nodes. Reads of
//! values, history and the audit log go to the nodes through `nodes`, by default over a port-forward. Without
//! Kubernetes, requests go to the nodes too: see `backend`. Each subcommand is a module under `command`.

mod approvals;
mod args;
mod backend;
mod candidates;
mod cluster;
mod command;
mod completion;
mod conditions;
mod connection;
mod contexts;
mod credential;
mod delegation;
mod delivery;
mod difference;
mod draft;
mod failure;
mod files;
mod governance;
mod infer;
mod installation;
mod json_patch;
mod kubeconfig;
mod location;
mod login;
mod manifests;
mod nodes;
mod outcome;
mod output;
mod pod_template;
mod port_forward;
mod proxy;
mod rbac;
mod request;
mod request_details;
mod request_view;
mod select;
mod stamp;
mod suggestion;
mod table;
mod terms;
mod text;
mod user;
mod value;
mod view;
mod warnings;

use std::process::ExitCode;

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
