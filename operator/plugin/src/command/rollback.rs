//! `rollback`: requests an earlier version of a key. The old value is published as a new version.

use clap_complete::engine::ArgValueCandidates;

use super::key_path::{self, KeyFlag, Purpose};
use crate::backend::Backend;
use crate::candidates;
use crate::change::proposal::Proposal;
use crate::change::value::RequestArgs;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::failure::Failure;
use crate::optional::{answer_or_warn, or_warn};
use crate::output::print_notice;
use crate::request::colorize_diff;
use crate::request::difference::RequestDiff;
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
        if let (Some(connection), Some(cluster)) = (backend.kubernetes(), location.cluster()) {
            connection.check_version(cluster).await?;
        }
        if !options.output.is_machine_readable()
            && let Some(diff) = Box::pin(preview(backend, &location, &proposal, &args.request)).await
        {
            print_notice(colorize_diff(&diff.text).trim_end());
        }
        backend.submit(options, &proposal, &args.request, args.wait).await
    };
    Box::pin(key_path::run(options, &text, Purpose::Rollback, submit)).await
}

/// Refusals are left to the submission, which can work without access to the nodes.
async fn preview(
    backend: &Backend,
    location: &ConfigLocation,
    proposal: &Proposal<'_>,
    args: &RequestArgs,
) -> Option<RequestDiff> {
    let what = "the diff";
    let nodes = or_warn(what, backend.nodes(Some(location)).await)?;
    let body = proposal.to_dry_run_body(args).ok()?;
    let plan = answer_or_warn(what, nodes.client.plan_change_set(&body).await)?;
    Some(RequestDiff::from_response(&plan))
}
