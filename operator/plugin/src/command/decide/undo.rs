//! `undo`: reverses a published request without a new review, within the undo window that its reviewers approved.

use clap_complete::engine::ArgValueCandidates;
use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::publish_request::PublishRequestView;
use confman_api::temporary::ActivationBody;
use confman_crds::{ClusterRef, PublishRequest};
use confman_translate::publishing;
use jiff::Timestamp;
use kube::ResourceExt as _;

use super::{DecisionArgs, DecisionInput, carriers, check_object, prompt_yes_no, submit_decision};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::optional;
use crate::output::suggestion::how_to_find_request;
use crate::output::write;
use crate::request::difference::RequestDiff;
use crate::request::outcome::Decision;
use crate::request::view::RequestView;
use crate::request::{select, served, status_digest};

/// Arguments of `undo`.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("name", |name| name
    .help("Name or ID of the published request or activation. Default: the only one that can be undone")
    .add(ArgValueCandidates::new(candidates::undoable_requests))))]
pub(crate) struct Undo {
    #[command(flatten)]
    pub(crate) decision: DecisionArgs,
}

pub(super) async fn run(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    if let Some(name) = input.name.filter(|name| name.contains('/')) {
        return Err(FailureKind::Usage.with_message(format!(
            "give the name of a published request; governance changes cannot be undone.\n{}",
            how_to_find_request(name)
        )));
    }
    let object = Box::pin(select::find_object(connection, input.name, Some(input.decision))).await?;
    let (name, digest) = (object.name_any(), status_digest(&object));
    check_undo_window(&object)?;
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    Box::pin(check_object(connection, &object, &namespace, input)).await?;
    let id = object.uid().unwrap_or_default();
    if input.prompt {
        let restored = RequestDiff::from_status(&object).inverse();
        write(&RequestView::from_object(&object, &namespace.spec.path, restored, Timestamp::now()).render())?;
        Box::pin(print_served_for_object(
            connection,
            &namespace.spec.cluster_ref,
            &id,
            &digest,
        ))
        .await;
        if !prompt_yes_no(Decision::Undo, &name, &digest)? {
            return Err(FailureKind::Rejected.with_message("nothing was undone"));
        }
    }
    submit_decision(connection, &object, &digest, input).await?;
    Box::pin(carriers::print_for_object(connection, &namespace.spec.cluster_ref, &id)).await;
    Ok(())
}

pub(super) async fn print_served(nodes: &NodeConnection, request: &PublishRequestView) {
    served::print(nodes.client.plan_undo(&request.id, request.digest)).await;
}

/// An undo through Kubernetes needs no access to the nodes, so this only warns without it.
async fn print_served_for_object(connection: &Connection, cluster: &ClusterRef, id: &str, digest: &str) {
    let connect = Box::pin(async {
        let nodes = NodeConnection::connect(connection, Some(cluster)).await;
        optional::or_warn(served::SUBJECT, nodes)
    });
    if let (Ok(id), Ok(digest)) = (RequestId::parse(id), Digest::parse(digest))
        && let Some(nodes) = optional::in_time(served::SUBJECT, connect).await
    {
        Box::pin(served::print(nodes.client.plan_undo(&id, digest))).await;
    }
}

fn check_undo_window(object: &PublishRequest) -> Result<(), Failure> {
    let status = object.status.clone().unwrap_or_default();
    publishing::check_undoable(&status, crate::change::publishing::now())
        .map_err(|why| FailureKind::Rejected.with_message(format!("cannot undo {}: {why}", object.name_any())))
}

pub(super) fn is_unended_activation(request: &PublishRequestView) -> bool {
    request.undone.is_none()
        && request
            .temporary
            .as_ref()
            .is_some_and(|temporary| temporary.activates.is_some())
}

pub(super) async fn end_activation(
    options: &Options,
    nodes: &NodeConnection,
    activation: &PublishRequestView,
    comment: Option<&str>,
) -> Result<(), Failure> {
    let id = &activation.id;
    let body = ActivationBody {
        duration: None,
        end: true,
        comment: comment.map(str::to_owned),
    };
    let ended = nodes.client.activate(id, &body).await;
    let ended = ended.map_err(|error| nodes.to_failure(&format!("end {id}"), &error))?;
    options
        .output
        .print(&ended, || format!("{id} has ended in {}.\n", ended.namespace))?;
    Box::pin(carriers::print_current(nodes.clone(), id.as_str())).await;
    Ok(())
}
