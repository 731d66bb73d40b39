//! `approve`, `reject` and `withdraw` for an erasure. It has no Kubernetes object, so the decision goes to the nodes, also
//! with a Kubernetes login.

use confman_api::erasure::ErasureBody;
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;

use super::{DecisionInput, closed_error};
use crate::backend::http_api;
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::request::details;
use crate::request::erasure::{Plan, await_end};
use crate::request::outcome::Decision;
use crate::request::view::RequestView;
use crate::text::sanitize;

pub(super) async fn run(
    options: &Options,
    nodes: &NodeConnection,
    request: &PublishRequestView,
    body: ErasureBody,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    let (id, digest, output) = (request.id.as_str(), request.digest.to_string(), options.output);
    if input.decision == Decision::Undo {
        return Err(FailureKind::Rejected.with_message(format!("{id} is an erasure, which cannot be undone")));
    }
    if request.state.is_final() {
        return Err(closed_error(id, &request.state.to_string()));
    }
    input.check_digest(id, &digest)?;
    input.check_showable(id, &request.unknown_content)?;

    if input.prompt {
        output.print_aside(&RequestView::from_response(request).render())?;
    }

    let plan = if input.decision == Decision::Withdraw {
        None
    } else {
        // Nobody may approve unseen what cannot be taken back, but an erasure that has no plan can be rejected.
        match Box::pin(Plan::load(options, nodes, body)).await {
            Ok(plan) => Some(plan),
            Err(failure) if input.decision == Decision::Reject => {
                print_notice(&sanitize(&format!("warning: {}", failure.message)));
                None
            }
            Err(failure) => return Err(failure),
        }
    };
    if let Some(plan) = &plan {
        output.print_aside(&plan.render())?;
    }

    if input.prompt {
        details::print(nodes, request, input.comments()).await?;
        input.confirm(id, &digest, None)?;
    }

    let decided = Box::pin(http_api::send_decision(
        options,
        nodes,
        request,
        input.decision,
        input.comment,
    ))
    .await?;
    if decided.state != RequestState::Published {
        return Ok(());
    }

    let end = sanitize(&Box::pin(await_end(nodes, request, input.timeout)).await?);
    let kept = plan.as_ref().map_or_default(Plan::render_kept);
    output.print_aside(&format!("{id}: {end}\n{kept}Rotate the secret, if you have not.\n"))
}
