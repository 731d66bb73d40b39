//! Sends the commands of a plan. Each is idempotent by the object's UID, so that none is lost or counted twice.

use confman_api::client::{ClientError, CourierClient};
use confman_api::internal::Rejection;
use confman_crds::Violation;
use confman_translate::text::cut;
use kube::ResourceExt as _;

use super::model::{Done, Observed, Plan, Relay, View};
use crate::error::Error;
use crate::node_client::answers::{refused, whether_it_counts};
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::Context;

/// Violations in a status, and bytes of each of their texts.
const MAX_VIOLATIONS: usize = 50;
const MAX_TEXT_BYTES: usize = 1024;

/// Does it.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    courier: Option<&CourierClient>,
    context: &Context,
) -> Result<Done, Error> {
    let mut done = Done::default();
    let Some(courier) = courier else {
        return Ok(done);
    };
    let mut is_changed = false;
    match plan {
        Plan::Nothing | Plan::Wait(..) | Plan::Stall(..) => {}
        Plan::Submit(command) => {
            let answer = courier.submit(command).await;
            done.violations.extend(violations(&answer));
            match verdict(answer, "submit the request")? {
                Verdict::Accepted(_) => is_changed = true,
                Verdict::Refused(reason, message) => done.refused = Some((reason, message)),
            }
        }
        Plan::Relay(relays) => {
            for relay in relays {
                is_changed |= send(relay, observed, courier, context, &mut done).await?;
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
    relay: &Relay,
    observed: &Observed,
    courier: &CourierClient,
    context: &Context,
    done: &mut Done,
) -> Result<bool, Error> {
    let (review, answer) = match relay {
        Relay::Refused(refused) => {
            done.refused_reviews.push(refused.clone());
            return Ok(false);
        }
        Relay::Review(review, command) => (review, courier.review(command).await),
        Relay::Withdraw(review, command) => (review, courier.withdraw(command).await),
    };
    done.violations.extend(violations(&answer));
    match verdict(answer, "relay a review")? {
        Verdict::Accepted(_) => Ok(true),
        Verdict::Refused(reason, message) => {
            done.refused_reviews.push(refused(review, &reason, &message));
            let (uid, question) = (observed.object.uid(), whether_it_counts(review, observed.revision));
            let answer = Verdict::Refused(reason, message);
            context.answers.remember(&uid.unwrap_or_default(), question, answer);
            Ok(false)
        }
    }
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
