//! `rollback`: requests an earlier version of a key. The old value is published as a new version.

use clap_complete::engine::ArgValueCandidates;

use super::key_path::{self, KeyFlag, Purpose};
use crate::backend::Backend;
use crate::candidates;
use crate::change::proposal::Proposal;
use crate::change::value::RequestArgs;
use crate::client::connection::Options;
use crate::failure::Failure;
use crate::request::outcome::WaitArgs;

/// Arguments of `rollback`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Rollback {
    /// The key to roll back.
    #[arg(add = ArgValueCandidates::new(candidates::keys))]
    key: String,
    #[command(flatten)]
    key_flag: KeyFlag,
    /// The version to roll back to; `kubectl confman history KEY` lists them.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u32).range(1..))]
    to_version: u32,
    #[command(flatten)]
    request: RequestArgs,
    #[command(flatten)]
    wait: WaitArgs,
}

pub(crate) async fn run(options: &Options, args: &Rollback) -> Result<(), Failure> {
    let text = args.key_flag.to_path(&args.key);
    let submit = async |backend: &Backend, path: &str| -> Result<(), Failure> {
        let location = backend.locate(Some(path)).await?;
        let proposal = Proposal::Rollback(&location, args.to_version.into());
        backend.submit(options, &proposal, &args.request, args.wait).await
    };
    Box::pin(key_path::run(options, &text, Purpose::Rollback, submit)).await
}
