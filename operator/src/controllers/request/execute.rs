//! The execute step: signs stamps and sends the plan's commands. The commands are idempotent by the request's UID, so
//! they can be retried.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::{Rejection, WithdrawCause, WithdrawRequest};
use confman_api::setting_name::to_shown;
use confman_crds::Violation;
use confman_translate::text::truncate;
use kube::ResourceExt as _;

use super::model::{Observed, Plan, RelayResult, RequestLookup, ReviewAction};
use crate::error::Error;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::node_client::result_cache::{review_cache_key, to_refused_review};
use crate::reason::Cause;
use crate::runtime::context::Context;
use crate::runtime::signing::StampSigner;

/// Maximum number of schema violations in a status.
const MAX_VIOLATIONS: usize = 50;
/// Maximum length of a violation's pointer or message.
const MAX_VIOLATION_TEXT_BYTES: usize = 1024;

/// Sends the commands, and re-reads the request from the cluster if any was accepted.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<RelayResult, Error> {
    let mut result = RelayResult::default();
    let Some(client) = client else {
        return Ok(result);
    };

    let signer = StampSigner::new(&observed.object, client, context);
    let mut is_changed = false;
    match plan {
        Plan::Deleting | Plan::Wait(..) | Plan::Stall(..) => {}
        Plan::Submit(command) => {
            let mut command = command.clone();
            let mut outcome = signer.sign(&mut command.requester).await?;
            if outcome == CommandResult::Accepted(()) {
                let response = client.submit_with_warnings(&command).await;
                if let Ok(accepted) = &response {
                    result.warnings.clone_from(&accepted.warnings);
                }
                outcome = record_response(response, "submit the request", &mut result)?;
            }
            match outcome {
                CommandResult::Accepted(()) => is_changed = true,
                CommandResult::Refused(reason, message) => result.rejection = Some(Cause::from_code(&reason, message)),
            }
        }
        Plan::Close => {
            let command = WithdrawRequest {
                request_id: observed.id.clone(),
                cause: WithdrawCause::ObjectDeleted,
            };
            let outcome = record_response(client.withdraw(&command).await, "withdraw the request", &mut result)?;
            is_changed = outcome == CommandResult::Accepted(());
        }
        Plan::Relay(actions) => {
            for action in actions {
                is_changed |= relay_review(action.clone(), observed, client, &signer, context, &mut result).await?;
            }
        }
    }

    result.request = if is_changed {
        let read = client.get_publish_request(&observed.id).await;
        read.map_err(Error::node("read the request"))?
    } else if let RequestLookup::Found(view) = &observed.view {
        Some(view.as_ref().clone())
    } else {
        None
    };
    Ok(result)
}

/// Relays one review. Returns true if the cluster accepted it; records a rejection in `result` and in the cache.
async fn relay_review(
    action: ReviewAction,
    observed: &Observed,
    client: &OperatorClient,
    signer: &StampSigner<'_>,
    context: &Context,
    result: &mut RelayResult,
) -> Result<bool, Error> {
    let (review, outcome) = match action {
        ReviewAction::Refused(refused) => {
            result.refused_reviews.push(refused);
            return Ok(false);
        }
        ReviewAction::Review(review, mut command) => {
            let mut outcome = signer.sign_review(&mut command).await?;
            if outcome == CommandResult::Accepted(()) {
                outcome = record_response(client.review(&command).await, "relay a review", result)?;
            }
            (review, outcome)
        }
        ReviewAction::Withdraw(review, mut command) => {
            let mut outcome = CommandResult::Accepted(());
            if let WithdrawCause::ByRequester(stamp) = &mut command.cause {
                outcome = signer.sign(stamp.as_mut()).await?;
            }
            if outcome == CommandResult::Accepted(()) {
                outcome = record_response(client.withdraw(&command).await, "relay a review", result)?;
            }
            (review, outcome)
        }
    };

    match outcome {
        CommandResult::Accepted(()) => Ok(true),
        CommandResult::Refused(reason, message) => {
            result
                .refused_reviews
                .push(to_refused_review(&review, &reason, &message));
            let uid = observed.object.uid().unwrap_or_default();
            let cache_key = review_cache_key(&review, observed.namespace_revision);
            let rejection = CommandResult::Refused(reason, message);
            context.result_cache.insert(&uid, cache_key, rejection);
            Ok(false)
        }
    }
}

/// Classifies a node's response, and copies any schema violations and denied warnings into `result`.
fn record_response<T>(
    response: Result<T, ClientError>,
    action: &'static str,
    result: &mut RelayResult,
) -> Result<CommandResult<()>, Error> {
    result.violations.extend(schema_violations(&response));
    if let Err(ClientError::Refused(rejection, _)) = &response
        && let Rejection::WarningsDenied { warnings } | Rejection::BreaksReaders { warnings } = rejection
    {
        result.warnings.clone_from(warnings);
    }
    Ok(classify_response(response, action)?.map(drop))
}

/// Extracts the schema violations from a `ValidationFailed` rejection, truncated for the status.
fn schema_violations<T>(response: &Result<T, ClientError>) -> Vec<Violation> {
    let Err(ClientError::Refused(Rejection::ValidationFailed { violations }, _)) = response else {
        return Vec::new();
    };
    let truncated = violations.iter().take(MAX_VIOLATIONS).map(|violation| Violation {
        pointer: truncate(&violation.pointer, MAX_VIOLATION_TEXT_BYTES),
        message: truncate(&to_shown(&violation.message), MAX_VIOLATION_TEXT_BYTES),
    });
    truncated.collect()
}
