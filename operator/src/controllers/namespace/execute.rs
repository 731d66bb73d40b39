//! Sends the commands of a plan.

use confman_api::client::{ClientError, CourierClient};
use confman_api::internal::Outcome;
use confman_crds::ConfigNamespaceSpec;

use super::model::{Done, Observed, Plan};
use crate::error::Error;
use crate::names::Names;
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::Context;
use crate::runtime::reach;
use crate::runtime::signing::Signing;

/// Does it.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    courier: Option<&CourierClient>,
    context: &Context,
) -> Result<Done, Error> {
    let (Plan::Declare(releases, command), Some(courier)) = (plan, courier) else {
        return Ok(Done::Nothing);
    };
    if let Some(field) = field_of_version_2(&observed.object.spec)
        && let Some((reason, message)) =
            reach::lacks_version(context, &Names::referred_to_by(&observed.object), 2, field).await?
    {
        return Ok(Done::Refused(reason.to_owned(), message));
    }
    let mut command = command.clone();
    let signing = Signing::of(&observed.object, courier, context);
    if let Verdict::Refused(reason, message) = signing.sign(&mut command.governance).await? {
        return Ok(Done::Refused(reason, message));
    }
    for release in releases {
        let answer = courier.release_namespace(release).await;
        if let Verdict::Refused(reason, message) = verdict(answer, "release a path")? {
            return Ok(Done::Refused(reason, message));
        }
    }
    let recorded = match verdict(courier.declare_namespace(&command).await, "declare the namespace")? {
        Verdict::Refused(reason, message) => return Ok(Done::Refused(reason, message)),
        Verdict::Accepted(recorded) => recorded,
    };
    if let Outcome::GovernancePending { path: _, request_id } = &recorded.outcome {
        return Ok(Done::Pending(request_id.to_string()));
    }
    let Outcome::NamespaceDeclared { path: _, revision } = recorded.outcome else {
        let answer = ClientError::OutcomeUnknown(format!("a declaration came to {:?}", recorded.outcome));
        return Err(Error::node("declare the namespace")(answer));
    };
    Ok(Done::Declared(revision))
}

/// A field that nodes of cluster version 1 cannot even parse.
fn field_of_version_2(spec: &ConfigNamespaceSpec) -> Option<&'static str> {
    if spec.freeze.is_some() {
        return Some("spec.freeze");
    }
    let workflow = spec.workflow.as_ref()?;
    let default = workflow
        .default_undo_window
        .as_ref()
        .map(|_| "spec.workflow.defaultUndoWindow");
    default.or(workflow.max_undo_window.as_ref().map(|_| "spec.workflow.maxUndoWindow"))
}
