//! The execute step: signs the governance stamp, releases stale paths and declares the namespace.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::{ConfigNamespace as Declared, DeclareNamespace, Outcome};
use confman_api::namespace::OmittedFields;
use confman_crds::{ConfigNamespaceSpec, ReaderStage, Workflow};
use kube::ResourceExt as _;

use super::model::{ClusterView, DeclareResult, Observed, Plan};
use crate::error::Error;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::reason::Cause;
use crate::runtime::connect;
use crate::runtime::context::Context;
use crate::runtime::signing::StampSigner;
use crate::uid_map::Forget as _;

pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<DeclareResult, Error> {
    let (Plan::Declare(releases, command), Some(client)) = (plan, client) else {
        return Ok(DeclareResult::NotSent);
    };
    let workflow = command.settings.governance.workflow;
    let omission = workflow.filter(|it| it.omitted != OmittedFields::None).map(|it| {
        let what = "omitting spec.workflow.minApprovers or requireApproval";
        (it.min_cluster_version(), what)
    });
    let requirements = required_cluster_version(&observed.object.spec)
        .into_iter()
        .chain(omission);
    if let Some((version, field)) = requirements.max_by_key(|(version, _)| *version)
        && let Err(cause) = connect::check_version(observed.cluster_version, version, field)
    {
        return Ok(DeclareResult::Rejected(cause));
    }
    let mut command = command.clone();
    let signer = StampSigner::new(&observed.object, client, context);
    if let CommandResult::Refused(reason, message) = signer.sign(&mut command.governance).await? {
        return Ok(DeclareResult::Rejected(Cause::from_code(&reason, message)));
    }
    for release in releases {
        let response = client.release_namespace(release).await;
        if let CommandResult::Refused(reason, message) = classify_response(response, "release a path")? {
            return Ok(DeclareResult::Rejected(Cause::from_code(&reason, message)));
        }
    }

    // The change stream may report the declaration before the call returns.
    let uid = observed.object.uid().unwrap_or_default();
    context.redescribed_namespaces.forget(&uid);
    if only_redescribes(&command, &observed.view) {
        context.redescribed_namespaces.set(&uid, ());
    }
    let recorded = match classify_response(client.declare_namespace(&command).await, "declare the namespace")? {
        CommandResult::Refused(reason, message) => {
            return Ok(DeclareResult::Rejected(Cause::from_code(&reason, message)));
        }
        CommandResult::Accepted(recorded) => recorded,
    };
    if let Outcome::GovernancePending { path: _, request_id } = &recorded.outcome {
        return Ok(DeclareResult::Pending(request_id.to_string()));
    }
    let Outcome::NamespaceDeclared { path: _, revision } = recorded.outcome else {
        let response = ClientError::OutcomeUnknown(format!("a declaration came to {:?}", recorded.outcome));
        return Err(Error::node("declare the namespace")(response));
    };
    Ok(DeclareResult::Declared(revision))
}

/// Whether `command` changes nothing but the description and the display name, which no other object depends on.
fn only_redescribes(command: &DeclareNamespace, view: &ClusterView) -> bool {
    let ClusterView::Namespaces(namespaces, _) = view else {
        return false;
    };
    let is_own =
        |declared: &&Declared| declared.path == command.path && declared.claim.as_ref() == Some(&command.claim);
    namespaces.iter().filter(is_own).any(|declared| {
        let mut redescribed = declared.settings.clone();
        redescribed.description.clone_from(&command.settings.description);
        redescribed.display_name.clone_from(&command.settings.display_name);
        redescribed == command.settings
    })
}

/// Among the fields that `spec` sets, returns the one that needs the highest cluster version, with that version. Older
/// nodes cannot parse the field.
fn required_cluster_version(spec: &ConfigNamespaceSpec) -> Option<(u16, &'static str)> {
    let ConfigNamespaceSpec {
        workflow,
        freeze,
        history_retention,
        webhooks,
        projections,
        watch,
        rollout,
        // Every cluster version has these.
        cluster_ref: _,
        path: _,
        display_name: _,
        description: _,
        owner: _,
        inherit: _,
        roles: _,
        schema: _,
        deletion_policy: _,
    } = spec;

    let unset = Workflow::default();
    let Workflow {
        min_approvers,
        max_keys_per_request,
        warnings,
        default_undo_window,
        max_undo_window,
        protect_inherited,
        auto_undo,
        approvers,
        pull_requests,
        // Every cluster version has these.
        require_approval: _,
        publish: _,
        rollback: _,
        channels: _,
        // `execute` checks these in the translated settings.
        omits_require_approval: _,
        omits_min_approvers: _,
    } = workflow.as_ref().unwrap_or(&unset);

    let has_values = webhooks.iter().any(|webhook| webhook.values.is_some());
    let rollouts = projections.iter().flat_map(|projection| &projection.rollout);
    let mut stages = rollouts.flat_map(|rollout| &rollout.stages);
    let has_checks = stages.any(|stage| !stage.checks.is_empty());
    let has_default_window = default_undo_window.is_some();
    let has_key_limit = max_keys_per_request.is_some();
    let has_approvers = !approvers.is_empty();
    let has_machines = approvers.iter().any(|rule| rule.machines);
    let has_pull_requests = pull_requests.is_some();
    let has_values_path = pull_requests.as_ref().is_some_and(|it| it.values_path.is_some());
    let has_all_copies = history_retention.as_ref().is_some_and(|it| it.all_copies);
    let stage_has = |is_set: fn(&ReaderStage) -> bool| rollout.iter().flat_map(|rollout| &rollout.stages).any(is_set);
    let accepts_deploys = projections
        .iter()
        .any(|projection| projection.accept_deploys == Some(true));

    let newest_first = [
        (7, "spec.workflow.minApprovers: 0", *min_approvers == 0),
        (7, "spec.projections[].acceptDeploys", accepts_deploys),
        (5, "spec.workflow.approvers[].machines", has_machines),
        (5, "spec.rollout.stages[].restart", stage_has(|stage| stage.restart)),
        (
            5,
            "spec.rollout.stages[].perWorkload",
            stage_has(|stage| stage.per_workload),
        ),
        (4, "spec.historyRetention.allCopies", has_all_copies),
        (4, "spec.workflow.pullRequests.valuesPath", has_values_path),
        (4, "spec.rollout", rollout.is_some()),
        (4, "spec.workflow.autoUndo", auto_undo.is_some()),
        (3, "spec.workflow.approvers", has_approvers),
        (3, "spec.workflow.pullRequests", has_pull_requests),
        (3, "spec.watch", watch.is_some()),
        (3, "spec.projections[].rollout.stages[].checks", has_checks),
        (3, "spec.workflow.protectInherited", protect_inherited.is_some()),
        (3, "spec.webhooks[].values", has_values),
        (2, "spec.freeze", freeze.is_some()),
        (2, "spec.workflow.defaultUndoWindow", has_default_window),
        (2, "spec.workflow.maxUndoWindow", max_undo_window.is_some()),
        (2, "spec.workflow.maxKeysPerRequest", has_key_limit),
        (2, "spec.workflow.warnings", warnings.is_some()),
    ];

    let mut fields = newest_first.into_iter();
    fields.find_map(|(version, field, is_set)| is_set.then_some((version, field)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn required_version_matches_what_nodes_require() {
        let hook =
            json!({"name": "chat", "url": "https://example.com/", "secretRef": {"name": "chat"}, "values": false});
        let rule = json!({"keys": ["db.*"], "subjects": ["group:dba"]});
        let source = json!({"forge": "git", "repository": "a/b", "repositoryId": 1, "branch": "main", "files": ["a"]});
        let mut helm = source.clone();
        helm["valuesPath"] = json!("config");
        let api = json!([{"kind": "Deployment", "name": "api"}]);
        let staged = |flag: &str| json!({"rollout": {"stages": [{"name": "canary", "workloads": api, flag: true}]}});
        for (mut spec, field) in [
            (
                json!({"workflow": {"approvers": [{"keys": ["*"], "subjects": ["key:lint"], "machines": true}]}}),
                Some("spec.workflow.approvers[].machines"),
            ),
            (staged("restart"), Some("spec.rollout.stages[].restart")),
            (staged("perWorkload"), Some("spec.rollout.stages[].perWorkload")),
            (
                json!({"workflow": {"pullRequests": helm}}),
                Some("spec.workflow.pullRequests.valuesPath"),
            ),
            (
                json!({"workflow": {"approvers": [rule]}}),
                Some("spec.workflow.approvers"),
            ),
            (
                json!({"workflow": {"pullRequests": source}}),
                Some("spec.workflow.pullRequests"),
            ),
            (json!({"workflow": {}}), None),
            (
                json!({"workflow": {"requireApproval": false, "minApprovers": 0}}),
                Some("spec.workflow.minApprovers: 0"),
            ),
            (
                json!({"historyRetention": {"versions": 2, "days": 0, "allCopies": false}}),
                None,
            ),
            (
                json!({"historyRetention": {"versions": 2, "days": 0, "allCopies": true}}),
                Some("spec.historyRetention.allCopies"),
            ),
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
            let required = confman_translate::namespace_settings(&spec)
                .expect("settings")
                .with_explicit_defaults()
                .min_cluster_version();
            assert_eq!(required_cluster_version(&spec), field.map(|field| (required, field)));
        }
    }
}
