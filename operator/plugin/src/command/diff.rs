//! `diff`: what a request changes, what applying some manifests would, or what changed between two versions of a key.

mod plan;
mod report;

use std::path::PathBuf;

use clap_complete::engine::ArgValueCandidates;
use serde_json::json;

use crate::candidates;
use crate::connection::Connection;
use crate::difference::{Difference, unified};
use crate::failure::{Failure, Kind};
use crate::nodes::Nodes;
use crate::output::Format;
use crate::place::Place;
use crate::request::diff_lines;
use crate::suggested::{KUBECTL_CONFMAN, quoted};

/// Of what.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Diff {
    /// Name of a publish request, or a key.
    #[arg(value_name = "REQUEST|KEY", add = ArgValueCandidates::new(candidates::requests), required_unless_present = "filename")]
    what: Option<String>,
    /// Check the `ConfigSet`s and `PublishRequest`s in a file or directory against the live values; - for standard
    /// input. Exits with 3 if one would be rejected.
    #[arg(short, long, value_name = "FILE|DIR", conflicts_with_all = ["what", "from", "to"])]
    filename: Vec<PathBuf>,
    /// Exit with 7 if the manifests change something.
    #[arg(long, requires = "filename")]
    exit_code: bool,
    /// The earlier version of the key; 0 for no value. Default: the one before --to.
    #[arg(long, value_name = "VERSION")]
    from: Option<u64>,
    /// The later version of the key. Default: the live version.
    #[arg(long, value_name = "VERSION")]
    to: Option<u64>,
}

impl Diff {
    /// Whether it is of manifests.
    pub(crate) fn has_files(&self) -> bool {
        self.what.is_none()
    }
}

async fn of_files(connection: &Connection, args: &Diff) -> Result<(), Failure> {
    let all = Box::pin(plan::plan(&connection.options, &args.filename)).await?;
    connection.print(&json!({"items": all}), || {
        if connection.options.output == Format::Markdown {
            report::markdown(&all)
        } else {
            report::text(&all)
        }
    })?;
    match all.iter().filter(|planned| !planned.errors.is_empty()).count() {
        0 if args.exit_code && all.iter().any(|planned| !planned.diff.is_empty()) => Err(Kind::Differs.because("")),
        0 => Ok(()),
        refused => Err(Kind::Refused.because(format!("{refused} of {} objects would be refused", all.len()))),
    }
}

/// Shows it. Only keys have a `/` in them.
pub(crate) async fn run(connection: &Connection, args: &Diff) -> Result<(), Failure> {
    let output = connection.options.output;
    let Some(what) = &args.what else {
        return of_files(connection, args).await;
    };
    if !what.contains('/') {
        let object = connection.request(what).await?;
        let difference = Difference::of(connection, &object).await;
        return output.print(&json!({"diff": difference.text}), || difference.render());
    }
    let place = Place::find(connection, what).await?;
    let nodes = Nodes::at(connection, &place).await?;
    let versions = (args.from, args.to);
    let found = nodes
        .client
        .version_diff(&place.namespace, place.key()?, versions)
        .await;
    let found = found.map_err(|error| nodes.failure(&format!("compare versions of {}", place.path()), &error))?;
    let found = found.ok_or_else(|| {
        Kind::NotFound.because(format!(
            "{} has no such versions (any more), or you may not read them: `{KUBECTL_CONFMAN} history {}` lists them",
            place.path(),
            quoted(&place.path())
        ))
    })?;
    output.print(&found, || {
        let heading = format!("{} from version {} to {}\n", place.path(), found.from, found.to);
        heading + &diff_lines(&unified(&found.diff))
    })
}
