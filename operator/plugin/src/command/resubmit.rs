//! `resubmit`: creates a new request for the unchanged spec of a `ConfigSet`.

use std::ops::ControlFlow;

use confman_api::ids::ConfigKey;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigSet, RESUBMIT_ANNOTATION};
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::comment::connect_to_request;
use crate::change::merge;
use crate::change::view::EffectiveView;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::print_notice;
use crate::request::outcome::{self, TimeoutArgs, WaitStep};
use crate::text::{comma_separated, sanitize};

/// Arguments of `resubmit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Resubmit {
    /// Name of the `ConfigSet`.
    #[arg(value_name = "CONFIGSET")]
    name: String,
    #[command(flatten)]
    wait: TimeoutArgs,
}

/// Annotates the `ConfigSet`, which makes the caller its editor, and waits for the cluster's response.
pub(crate) async fn run(connection: &Connection, args: &Resubmit) -> Result<(), Failure> {
    let name = &args.name;
    let last = Box::pin(find_last_request(connection, name)).await;
    if let Some(keys) = last.as_ref().and_then(|(_, request)| erased_keys(request)) {
        return Err(FailureKind::Rejected.with_message(format!(
            "the spec of {name} has values that were erased, and would store them again: {}.\nChange or remove them there; \
             that edit submits a new request",
            comma_separated(keys)
        )));
    }
    if let Some((nodes, request)) = &last
        && let Err(failure) = Box::pin(warn_about_overwrites(nodes, request)).await
    {
        print_notice(&format!(
            "warning: this may take back changes from elsewhere: {}",
            sanitize(&failure.message)
        ));
    }
    let patch = json!({"metadata": {"annotations": {RESUBMIT_ANNOTATION: jiff::Timestamp::now().to_string()}}});
    let api = connection.api::<ConfigSet>();
    let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
    let patched = patched.map_err(|error| kube_failure(&format!("resubmit {name}"), &error))?;
    let inspect = |set: &ConfigSet| resubmit_outcome(set, patched.metadata.generation);
    let outcome = outcome::watch_until(connection, name, "status", Some(args.wait.timeout), inspect).await?;
    connection.print(&outcome.object, || format!("{}\n", outcome.message))
}

/// Returns the request for the current spec; `None` if there is none, or the nodes do not say.
async fn find_last_request(connection: &Connection, name: &str) -> Option<(NodeConnection, PublishRequestView)> {
    let set = connection.get::<ConfigSet>(name).await.ok()?;
    let status = set
        .status
        .filter(|it| it.observed_generation >= set.metadata.generation)?;
    let (nodes, id) = connect_to_request(&connection.options, &status.request?).await.ok()?;
    let request = nodes.client.get_publish_request(&id).await.ok()??;
    Some((nodes, request))
}

fn erased_keys(request: &PublishRequestView) -> Option<&Vec<ConfigKey>> {
    let erasure = request.erasure.as_ref().filter(|it| !it.expired)?;
    Some(&erasure.erased_keys).filter(|keys| !keys.is_empty())
}

/// Shows what was published since `request`. The spec is not merged with it, since it is usually kept in Git.
async fn warn_about_overwrites(nodes: &NodeConnection, request: &PublishRequestView) -> Result<(), Failure> {
    let live = EffectiveView::from_nodes(nodes, request.namespace.clone()).await?;
    for change in request.key_changes() {
        let base = change.published_version.unwrap_or(change.base_version);
        if let Some(conflict) = merge::onto_live(&live, &change.key, base, &mut None).await? {
            print_notice(&format!(
                "warning: {}The new request replaces that with the spec's value. To keep it, copy it into the spec",
                conflict.description
            ));
        }
    }
    Ok(())
}

fn resubmit_outcome(set: &ConfigSet, generation: Option<i64>) -> WaitStep {
    let status = set
        .status
        .iter()
        .filter(|status| status.observed_generation >= generation);
    let conditions: Vec<_> = status.flat_map(|status| &status.conditions).collect();
    let find_condition = |type_: &str| conditions.iter().find(|condition| condition.type_ == type_);
    match find_condition("Ready") {
        None => ControlFlow::Continue("waiting for the operator".to_owned()),
        Some(ready) if find_condition("Reconciling").is_some() => ControlFlow::Continue(sanitize(&ready.message)),
        Some(ready) if find_condition("Stalled").is_some() => {
            ControlFlow::Break(Err(FailureKind::Rejected.with_message(&ready.message)))
        }
        Some(ready) => ControlFlow::Break(Ok(ready.message.clone())),
    }
}
