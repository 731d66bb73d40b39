//! Sends the commands of a plan.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::Outcome;
use confman_crds::{ConfigNamespaceSpec, Workflow};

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
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<Done, Error> {
    let (Plan::Declare(releases, command), Some(courier)) = (plan, courier) else {
        return Ok(Done::Nothing);
    };
    if let Some((version, field)) = newest_field(&observed.object.spec)
        && let Some((reason, message)) =
            reach::lacks_version(context, &Names::referred_to_by(&observed.object), version, field).await?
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

/// The field that needs the highest cluster version, with that version: older nodes cannot even parse it.
fn newest_field(spec: &ConfigNamespaceSpec) -> Option<(u16, &'static str)> {
    let has = |is_set: fn(&Workflow) -> bool| spec.workflow.as_ref().is_some_and(is_set);
    let has_values = spec.webhooks.iter().any(|webhook| webhook.values.is_some());
    let rollouts = spec.projections.iter().flat_map(|projection| &projection.rollout);
    let mut stages = rollouts.flat_map(|rollout| &rollout.stages);
    let newest_first = [
        (3, "spec.watch", spec.watch.is_some()),
        (
            3,
            "spec.projections[].rollout.stages[].checks",
            stages.any(|stage| !stage.checks.is_empty()),
        ),
        (
            3,
            "spec.workflow.protectInherited",
            has(|it| it.protect_inherited.is_some()),
        ),
        (3, "spec.webhooks[].values", has_values),
        (2, "spec.freeze", spec.freeze.is_some()),
        (
            2,
            "spec.workflow.defaultUndoWindow",
            has(|it| it.default_undo_window.is_some()),
        ),
        (2, "spec.workflow.maxUndoWindow", has(|it| it.max_undo_window.is_some())),
        (
            2,
            "spec.workflow.maxKeysPerRequest",
            has(|it| it.max_keys_per_request.is_some()),
        ),
        (2, "spec.workflow.warnings", has(|it| it.warnings.is_some())),
    ];
    let mut fields = newest_first.into_iter();
    fields.find_map(|(version, field, is_set)| is_set.then_some((version, field)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn newest_field_needs_the_version_that_the_nodes_require() {
        let hook =
            json!({"name": "chat", "url": "https://example.com/", "secretRef": {"name": "chat"}, "values": false});
        for (mut spec, field) in [
            (json!({"workflow": {}}), None),
            (
                json!({"workflow": {"warnings": "deny"}}),
                Some("spec.workflow.warnings"),
            ),
            (
                json!({"freeze": {}, "webhooks": [hook]}),
                Some("spec.webhooks[].values"),
            ),
            (
                json!({"freeze": {}, "workflow": {"protectInherited": false}}),
                Some("spec.workflow.protectInherited"),
            ),
        ] {
            (spec["clusterRef"], spec["path"]) = (json!({"name": "demo"}), Value::from("/a"));
            let spec: ConfigNamespaceSpec = serde_json::from_value(spec).expect("a spec");
            let required = confman_translate::settings(&spec).expect("settings").cluster_version();
            assert_eq!(newest_field(&spec), field.map(|field| (required, field)));
        }
    }
}
