//! Sends the commands of a plan. Each is idempotent by the object's UID, so that none is lost or counted twice.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::{Rejection, WithdrawCause};
use confman_crds::Violation;
use confman_translate::text::cut;
use kube::ResourceExt as _;

use super::model::{Done, Observed, Plan, Relay, View};
use crate::error::Error;
use crate::node_client::answers::{refused, whether_it_counts};
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::Context;
use crate::runtime::signing::Signing;

/// Violations in a status, and bytes of each of their texts.
const MAX_VIOLATIONS: usize = 50;
const MAX_TEXT_BYTES: usize = 1024;

/// Does it.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<Done, Error> {
    let mut done = Done::default();
    let Some(courier) = courier else {
        return Ok(done);
    };
    let signing = Signing::of(&observed.object, courier, context);
    let mut is_changed = false;
    match plan {
        Plan::Nothing | Plan::Wait(..) | Plan::Stall(..) => {}
        Plan::Submit(command) => {
            let mut command = command.clone();
            let mut outcome = signing.sign(&mut command.requester).await?;
            if outcome == Verdict::Accepted(()) {
                outcome = judge(courier.submit(&command).await, "submit the request", &mut done)?;
            }
            match outcome {
                Verdict::Accepted(()) => is_changed = true,
                Verdict::Refused(reason, message) => done.refused = Some((reason, message)),
            }
        }
        Plan::Relay(relays) => {
            for relay in relays {
                is_changed |= send(relay.clone(), observed, (courier, &signing), context, &mut done).await?;
            }
        }
    }
    done.request = if is_changed {
        let read = courier.publish_request(&observed.id).await;
        read.map_err(Error::node("read the request"))?
    } else if let View::Known(known) = &observed.view {
        Some(known.as_ref().clone())
    } else {
        None
    };
    Ok(done)
}

/// True if the cluster has taken it.
async fn send(
    relay: Relay,
    observed: &Observed,
    (courier, signing): (&OperatorClient, &Signing<'_>),
    context: &Context,
    done: &mut Done,
) -> Result<bool, Error> {
    let (review, outcome) = match relay {
        Relay::Refused(refused) => {
            done.refused_reviews.push(refused);
            return Ok(false);
        }
        Relay::Review(review, mut command) => {
            let mut outcome = signing.sign_review(&mut command).await?;
            if outcome == Verdict::Accepted(()) {
                outcome = judge(courier.review(&command).await, "relay a review", done)?;
            }
            (review, outcome)
        }
        Relay::Withdraw(review, mut command) => {
            let mut outcome = Verdict::Accepted(());
            if let WithdrawCause::ByRequester(stamp) = &mut command.cause {
                outcome = signing.sign(stamp.as_mut()).await?;
            }
            if outcome == Verdict::Accepted(()) {
                outcome = judge(courier.withdraw(&command).await, "relay a review", done)?;
            }
            (review, outcome)
        }
    };
    match outcome {
        Verdict::Accepted(()) => Ok(true),
        Verdict::Refused(reason, message) => {
            done.refused_reviews.push(refused(&review, &reason, &message));
            let (uid, question) = (observed.object.uid(), whether_it_counts(&review, observed.revision));
            let answer = Verdict::Refused(reason, message);
            context.answers.remember(&uid.unwrap_or_default(), question, answer);
            Ok(false)
        }
    }
}

/// The verdict of a node's answer; its schema violations and denied warnings go into `done`.
fn judge<T>(answer: Result<T, ClientError>, doing: &'static str, done: &mut Done) -> Result<Verdict<()>, Error> {
    done.violations.extend(violations(&answer));
    if let Err(ClientError::Refused(Rejection::WarningsDenied { warnings }, _)) = &answer {
        done.warnings.clone_from(warnings);
    }
    Ok(verdict(answer, doing)?.map(drop))
}

/// What the schema did not allow, if that is why.
fn violations<T>(answer: &Result<T, ClientError>) -> Vec<Violation> {
    let Err(ClientError::Refused(Rejection::ValidationFailed { violations }, _)) = answer else {
        return Vec::new();
    };
    let shown = violations.iter().take(MAX_VIOLATIONS).map(|violation| Violation {
        pointer: cut(&violation.pointer, MAX_TEXT_BYTES),
        message: cut(&violation.message, MAX_TEXT_BYTES),
    });
    shown.collect()
}
