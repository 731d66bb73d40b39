//! `dismiss`: stops one person's approval of a request from counting, or returns their unreviewed request to review.

use clap_complete::engine::ArgValueCandidates;
use confman_api::internal::RequestState;
use confman_api::principal::Principal;
use confman_api::publish_request::{DismissalBody, PublishRequestView};
use confman_api::warning::Warning;

use crate::backend::lookup::connect_to_request;
use crate::candidates;
use crate::client::connection::Options;
use crate::failure::{Failure, FailureKind};
use crate::output::{can_prompt, confirm, warnings};
use crate::request::on_nodes::read_request;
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
    let current = Box::pin(read_request("the effect on a standby change", &nodes, id.as_str())).await;
    let what = match &current {
        Some(request) if is_unreviewed_author(request, approver) => "exemption from review",
        Some(_) | None => "approval",
    };
    if let Some(warning) = current.and_then(|request| standby_warning(&request, approver)) {
        warnings::print_all(&[warning]);
        // A script is only warned, so that offboarding keeps working.
        if can_prompt() && !confirm(&format!("Dismiss the {what}?"), "")? {
            return Err(FailureKind::Runtime.with_message("nothing was dismissed"));
        }
    }
    let body = DismissalBody {
        approver: approver.clone(),
        comment: args.comment.clone(),
    };
    let request = nodes.client.dismiss_approval(&id, &body).await;
    let request = request.map_err(|error| nodes.to_failure(&format!("dismiss an approval of {name}"), &error))?;
    options.output.print(&request, || {
        let state = request.state;
        sanitize(&format!("{name}: dismissed the {what} of {approver}; it is {state}\n"))
    })
}

fn is_unreviewed_author(request: &PublishRequestView, person: &Principal) -> bool {
    request.required_approvals == 0 && request.contributors.contains(person)
}

/// Warns if `request` is a usable standby change that rests on the approval of `approver`.
fn standby_warning(request: &PublishRequestView, approver: &Principal) -> Option<String> {
    let name = request.temporary.as_ref()?.standby?;
    let review = request.review.as_ref()?;
    let has_approved = review.approvals_counted.contains(approver)
        || request.approvers.contains(approver)
        || is_unreviewed_author(request, approver);
    // An approver rule can need this person even if the others are enough in number.
    let has_spare = review.approvals_counted.len() > usize::from(review.approvals_needed);
    let verb = if has_spare { "may return" } else { "returns" };
    (request.state == RequestState::Approved && has_approved).then(|| {
        sanitize(&format!(
            "warning: {}: this {verb} the standby change {name} in {} to review, where it cannot be activated until \
             another reviewer runs `kubectl confman approve {}`",
            Warning::DISARMS_STANDBY,
            request.namespace,
            request.name()
        ))
    })
}
