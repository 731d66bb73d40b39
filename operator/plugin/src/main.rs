//! `kubectl confman`: what people do with Confman, from where they are already logged in.

mod args;
mod candidates;
mod cluster;
mod command;
mod completion;
mod connection;
mod credential;
mod delivery;
mod difference;
mod draft;
mod failure;
mod files;
mod governance;
mod infer;
mod kubeconfig;
mod location;
mod login;
mod manifests;
mod nodes;
mod outcome;
mod output;
mod port_forward;
mod proxy;
mod request;
mod select;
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
