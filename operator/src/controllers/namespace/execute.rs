//! The execute step: signs the governance stamp, releases stale paths and declares the namespace.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::{ConfigNamespace as Declared, DeclareNamespace, Outcome, ReleaseNamespace};
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use super::model::{ClusterView, DeclareResult, Observed, Plan};
use crate::error::Error;
use crate::grace::with_grace;
use crate::names::ClusterNames;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::reason::Cause;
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
    let mut command = command.clone();
    let signer = StampSigner::new(&observed.object, client, context);
    if let CommandResult::Refused(reason, message) = signer.sign(&mut command.governance).await? {
        return Ok(DeclareResult::Rejected(Cause::from_code(&reason, message)));
    }
    for release in releases {
        let release = Box::pin(with_own_grace(release, observed, client, context)).await?;
        let response = client.release_namespace(&release).await;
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

/// Adds the grace period that applies in the cluster of the observed object.
async fn with_own_grace(
    release: &ReleaseNamespace,
    observed: &Observed,
    client: &OperatorClient,
    context: &Context,
) -> Result<ReleaseNamespace, Error> {
    let names = ClusterNames::referred_to_by(&observed.object);
    let reference = ObjectRef::new(&names.cluster).within(&names.namespace);
    let cluster = context.stores.clusters.get(&reference);
    let cluster = cluster.ok_or(Error::Incomplete("cluster"))?;
    with_grace(release, &cluster, client, context).await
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
        redescribed.is_stored_form_of(&command.settings)
    })
}
