//! `kubectl confman`: what people do with Confman, from where they are already logged in.

mod args;
mod candidates;
mod chosen;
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
mod forwarded;
mod governance;
mod infer;
mod kubeconfig;
mod login;
mod manifests;
mod nodes;
mod output;
mod person;
mod place;
mod proxy;
mod request;
mod suggested;
mod table;
mod terms;
mod text;
mod value;
mod verdict;
mod view;
mod warnings;

use std::process::ExitCode;

fn main() -> ExitCode {
    if let Some(words) = completion::asked_for(std::env::args_os()) {
        return failure::report(completion::complete(words));
    }
    let args = args::Args::read();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    failure::report(match runtime {
        Ok(runtime) => runtime.block_on(command::run(args.options, args.command)),
        Err(error) => Err(failure::Kind::Fault.because(format!("cannot start: {error}"))),
    })
}
