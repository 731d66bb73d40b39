//! `rollback`: ask for an earlier version of a key. It becomes a new version with the old value.

use clap_complete::engine::ArgValueCandidates;
use serde_json::json;

use super::submit::{Wait, submit};
use crate::candidates;
use crate::connection::Connection;
use crate::failure::Failure;
use crate::place::Place;
use crate::value::{About, declared};

/// Which version.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Rollback {
    /// The key.
    #[arg(add = ArgValueCandidates::new(candidates::keys))]
    key: String,
    /// The version to roll back to; `kubectl confman history KEY` lists them.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u32).range(1..))]
    to_version: u32,
    #[command(flatten)]
    about: About,
    #[command(flatten)]
    wait: Wait,
}

/// Submits it.
pub(crate) async fn run(connection: &Connection, args: &Rollback) -> Result<(), Failure> {
    let (object, key) = declared(&Place::find(connection, &args.key).await?)?;
    let spec =
        json!({"namespaceRef": {"name": object}, "key": key, "operation": "Rollback", "toVersion": args.to_version});
    submit(connection, args.about.request(spec)?, args.wait).await
}
