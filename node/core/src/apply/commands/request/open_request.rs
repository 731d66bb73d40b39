//! Opens a publish request in the name of an authenticated caller, who must be editor.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::caller::{check_channel, is_managed_from};
use crate::apply::context::{Context, Step, check_may, check_names_no_namespace, id_of_entry, invalid};
use crate::apply::workflow::opening::{Opening, check_spec, open};
use crate::outcome::Rejection;
use crate::proposal::OpenRequest;
use crate::publish_request::{Operation, RequestSpec, RequestState};
use crate::state::StateView;
use crate::value::ConfigValue;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &OpenRequest) -> Step<Accepted, V> {
    let caller = context.authenticated(&command.actor, &command.namespace)?;
    if command.spec.operation == Operation::Put && command.spec.value.is_none() && command.spec.draft.is_none() {
        // Who says nothing of the value means the draft as it was then, and there was none.
        Err(Rejection::DraftNotFound {
            namespace: command.namespace.clone(),
            key: command.spec.key.clone(),
        })?;
    }
    check_spec(&command.spec, ConfigValue::MAX_BYTES + ConfigValue::MAX_ENVELOPE_BYTES)?;
    let spec = RequestSpec {
        namespace_ref: command.namespace.to_string(),
        ..command.spec.clone()
    };
    let lineage = context.existing_lineage(&command.namespace)?;
    check_may(&caller.actor, Action::Submit, &lineage, &command.namespace)?;
    check_channel(&lineage, &caller, is_managed_from(&lineage, &caller))?;
    check_names_no_namespace(context, &command.namespace, &spec.key)?;
    check_resubmitted(context, command)?;
    open(
        context,
        Opening {
            id: id_of_entry(context)?,
            object: None,
            namespace: &command.namespace,
            lineage: &lineage,
            spec: &spec,
            caller: &caller,
            resubmits: command.resubmits.clone(),
            verdict: command.verdict.as_ref(),
        },
    )
}

/// What is tried again was about the same key, and is over without having been published.
fn check_resubmitted<V: StateView>(context: &Context<'_, V>, command: &OpenRequest) -> Step<(), V> {
    let Some(id) = &command.resubmits else {
        return Ok(());
    };
    let earlier = context.request(id)?;
    if earlier.namespace != command.namespace {
        // The caller may know nothing of it, not even that it is there.
        Err(Rejection::RequestNotFound { request_id: id.clone() })?;
    }
    if earlier.key() != Some(&command.spec.key) {
        Err(invalid(
            "resubmits",
            format!("publish request {id} is about another key"),
        ))?;
    }
    match earlier.state {
        RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => Ok(()),
        state @ (RequestState::PendingReview | RequestState::Approved | RequestState::Published) => {
            Err(invalid("resubmits", format!("publish request {id} is {state}")))?
        }
    }
}
