//! `rollback`: requests an earlier version of a key. The old value is published as a new version.

use clap_complete::engine::ArgValueCandidates;
use serde_json::json;

use super::submit::submit;
use crate::candidates;
use crate::change::value::{RequestArgs, object_name_and_key};
use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::failure::Failure;
use crate::request::outcome::WaitArgs;

/// Arguments of `rollback`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Rollback {
    /// The key to roll back.
    #[arg(add = ArgValueCandidates::new(candidates::keys))]
    key: String,
    /// The version to roll back to; `kubectl confman history KEY` lists them.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u32).range(1..))]
    to_version: u32,
    #[command(flatten)]
    request: RequestArgs,
    #[command(flatten)]
    wait: WaitArgs,
}

pub(crate) async fn run(connection: &Connection, args: &Rollback) -> Result<(), Failure> {
    let (object, key) = object_name_and_key(&ConfigLocation::find(connection, &args.key).await?)?;
    let spec =
        json!({"namespaceRef": {"name": object}, "key": key, "operation": "Rollback", "toVersion": args.to_version});
    submit(connection, args.request.build_request(spec)?, args.wait).await
}
