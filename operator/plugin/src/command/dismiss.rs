//! `dismiss`: stops one person's approval of a request from counting.

use clap_complete::engine::ArgValueCandidates;
use confman_api::principal::Principal;
use confman_api::publish_request::DismissalBody;

use crate::backend::lookup::connect_to_request;
use crate::candidates;
use crate::client::connection::Options;
use crate::failure::Failure;
use crate::text::sanitize;

/// Arguments of `dismiss`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Dismiss {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change.
    #[arg(value_name = "REQUEST", add = ArgValueCandidates::new(candidates::review_targets))]
    name: String,
    /// The person whose approval no longer counts, such as user:ada.
    #[arg(value_parser = Principal::parse)]
    approver: Principal,
    /// The reason, recorded in the audit log.
    #[arg(short = 'm', long)]
    comment: Option<String>,
}

pub(crate) async fn run(options: &Options, args: &Dismiss) -> Result<(), Failure> {
    let (name, approver) = (&args.name, &args.approver);
    let (nodes, id) = connect_to_request(options, name).await?;
    let body = DismissalBody {
        approver: approver.clone(),
        comment: args.comment.clone(),
    };
    let request = nodes.client.dismiss_approval(&id, &body).await;
    let request = request.map_err(|error| nodes.to_failure(&format!("dismiss an approval of {name}"), &error))?;
    options.output.print(&request, || {
        let state = request.state;
        sanitize(&format!(
            "{name}: dismissed the approval of {approver}; it is {state}\n"
        ))
    })
}
