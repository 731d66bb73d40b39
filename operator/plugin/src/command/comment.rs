//! `comment`: adds a comment to a request. Comments are stored on the nodes, also for a Kubernetes object.

use clap_complete::engine::ArgValueCandidates;
use confman_api::comment::CommentBody;
use confman_api::ids::ConfigKey;

use crate::backend::lookup::connect_to_request;
use crate::candidates;
use crate::client::connection::Options;
use crate::failure::Failure;
use crate::text::sanitize;

/// Arguments of `comment`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Comment {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change.
    #[arg(value_name = "REQUEST", add = ArgValueCandidates::new(candidates::review_targets))]
    name: String,
    /// The comment. It is recorded in the audit log, and cannot be edited.
    #[arg(required_unless_present = "message", conflicts_with = "message")]
    text: Option<String>,
    /// The comment, given as for `approve` and `reject`.
    #[arg(short = 'm', long = "comment", value_name = "TEXT", allow_hyphen_values = true)]
    message: Option<String>,
    /// The key of the request that the comment is about.
    #[arg(long, value_parser = ConfigKey::parse_typed)]
    key: Option<ConfigKey>,
}

pub(crate) async fn run(options: &Options, args: &Comment) -> Result<(), Failure> {
    let name = &args.name;
    let (nodes, id) = connect_to_request(options, name).await?;
    let body = CommentBody {
        comment: args.text.clone().or_else(|| args.message.clone()).unwrap_or_default(),
        key: args.key.clone(),
    };
    let added = nodes.client.add_comment(&id, &body).await;
    let added = added.map_err(|error| nodes.to_failure(&format!("comment on {name}"), &error))?;
    options
        .output
        .print(&added, || sanitize(&format!("{name}: commented as {}\n", added.author)))
}
