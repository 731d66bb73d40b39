//! `diff`: shows the changes in a request, in manifests if they were applied, or between two versions of a key.

mod deploy;
pub(super) mod plan;
pub(super) mod report;

use std::path::PathBuf;

use clap_complete::engine::ArgValueCandidates;
use serde_json::json;

use super::key_path::{self, Purpose};
use crate::backend::lookup::FoundRequest;
use crate::backend::{Backend, Target};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::output::Format;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::request::colorize_diff;
use crate::request::difference::{RequestDiff, format_unified};

/// Arguments of `diff`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Diff {
    /// Name of a publish request, or a key.
    #[arg(id = "what", value_name = "REQUEST|KEY", required_unless_present = "filename")]
    #[arg(add = ArgValueCandidates::new(candidates::open_requests))]
    target: Option<String>,
    /// Check the `ConfigSet`s, `PublishRequest`s and adopted `ConfigMap`s in a file or directory against the live
    /// values; - for standard input. Exits with 3 if one would be rejected or ignored.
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
    /// Returns whether manifests (`-f`) are compared, rather than a request or a key.
    pub(crate) fn has_files(&self) -> bool {
        self.target.is_none()
    }
}

async fn diff_manifests(connection: &Connection, args: &Diff) -> Result<(), Failure> {
    let plans = Box::pin(plan::plan_manifests(connection, &args.filename)).await?;
    connection.print(&json!({"items": plans}), || {
        if connection.options.output == Format::Markdown {
            report::render_markdown(&plans)
        } else {
            report::render_text(&plans)
        }
    })?;
    match plans.iter().filter(|it| !it.errors.is_empty()).count() {
        0 if args.exit_code && plans.iter().any(|object_plan| !object_plan.diff.is_empty()) => {
            Err(FailureKind::DiffFound.with_message(""))
        }
        0 => Ok(()),
        rejected => {
            Err(FailureKind::Rejected.with_message(format!("{rejected} of {} objects would be refused", plans.len())))
        }
    }
}

/// Prints the diff of the `-f` manifests or of the target. A target that contains `/` is a key; anything else is a
/// request name.
pub(crate) async fn run(options: &Options, args: &Diff) -> Result<(), Failure> {
    let output = options.output;
    let Some(target) = &args.target else {
        // What applying a manifest does depends on the object that Kubernetes has stored.
        return diff_manifests(&Connection::open(options)?, args).await;
    };
    if !target.contains('/') {
        let backend = Backend::select(options, Target::Request(target)).await?;
        let difference = match backend.find_request(Some(target.as_str())).await {
            Ok(FoundRequest::Object(connection, object)) => RequestDiff::load(connection, &object).await,
            Ok(FoundRequest::OnNodes(_, request)) => RequestDiff::from_response(&request),
            Err(failure) if failure.kind == FailureKind::NotFound => {
                let (_, request) = Box::pin(backend.find_outside_kubernetes(target))
                    .await?
                    .ok_or(failure)?;
                RequestDiff::from_response(&request)
            }
            Err(failure) => return Err(failure),
        };
        return output.print(&json!({"diff": difference.text}), || difference.render());
    }
    let print = async |backend: &Backend, path: &str| Box::pin(diff_versions(output, backend, path, args)).await;
    Box::pin(key_path::run(options, target, Purpose::ReadHistory, print)).await
}

async fn diff_versions(output: Format, backend: &Backend, path: &str, args: &Diff) -> Result<(), Failure> {
    let (nodes, location) = backend.connect(Some(path)).await?;
    let versions = (args.from, args.to);
    let found = nodes
        .client
        .diff_versions(&location.namespace, location.require_key()?, versions)
        .await;
    let found = found.map_err(|error| nodes.to_failure(&format!("compare versions of {}", location.path()), &error))?;
    let found = found.ok_or_else(|| {
        FailureKind::NotFound.with_message(format!(
            "{} has no such versions (any more), or you may not read them: `{KUBECTL_CONFMAN} history {}` lists them",
            location.path(),
            shell_quote(&location.path())
        ))
    })?;
    output.print(&found, || {
        let heading = format!("{} from version {} to {}\n", location.path(), found.from, found.to);
        heading + &colorize_diff(&format_unified(&found.diff))
    })
}
