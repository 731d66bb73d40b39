//! `resubmit`: creates a new request for the unchanged spec of a `ConfigSet`, or for the changes of an undone request.

use std::ops::ControlFlow;

use confman_api::ids::ConfigKey;
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigSet, PublishRequest, RESUBMIT_ANNOTATION};
use futures::future::join;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::amend::{self, Amend};
use crate::backend::http_api;
use crate::backend::lookup::connect_to_request;
use crate::change::merge;
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::optional::{answer_or_warn, or_warn};
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::request::outcome::{self, TimeoutArgs, WaitStep};
use crate::text::{sanitize, shown_keys};

/// Arguments of `resubmit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Resubmit {
    /// Name of the `ConfigSet`, or the name or ID of an undone request.
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    wait: TimeoutArgs,
}

pub(crate) async fn run(options: &Options, args: &Resubmit) -> Result<(), Failure> {
    if !options.no_kubernetes {
        let connection = Connection::open(options)?;
        if let Some(set) = Box::pin(find_config_set(&connection, &args.name)).await? {
            return Box::pin(resubmit_config_set(&connection, &set, args.wait)).await;
        }
    }
    Box::pin(resubmit_request(options, &args.name)).await
}

/// Returns the name of the `ConfigSet` that is called `name`, or whose present spec is in the request `name`.
async fn find_config_set(connection: &Connection, name: &str) -> Result<Option<String>, Failure> {
    // The request is read early only to save a round trip.
    let (set, _) = join(
        Box::pin(connection.find::<ConfigSet>(name)),
        Box::pin(connection.recall_json::<PublishRequest>(name)),
    )
    .await;
    if set?.is_some() {
        return Ok(Some(name.to_owned()));
    }
    let request = match connection.recall_request(name).await {
        Err(failure) if failure.kind == FailureKind::NotFound => return Ok(None),
        found => found?,
    };
    let Some(owner) = request.spec.config_set_ref else {
        return Ok(None);
    };
    let set = connection.find::<ConfigSet>(&owner.name).await?;
    let latest = set.and_then(|set| set.status?.request);
    Ok((latest == request.metadata.name).then_some(owner.name))
}

async fn resubmit_request(options: &Options, name: &str) -> Result<(), Failure> {
    let (nodes, id) = match connect_to_request(options, name).await {
        Err(failure) if failure.kind == FailureKind::NotFound => {
            let message = format!("there is no ConfigSet {name}, and {}", failure.message);
            return Err(FailureKind::NotFound.with_message(message));
        }
        found => found?,
    };
    let request = http_api::get_request(&nodes, id.as_str()).await?;
    if request.undone.is_some() {
        return Box::pin(amend::revise(options, &Amend::unedited(name), &nodes, &request)).await;
    }
    let way_out = if request.state == RequestState::Published {
        let path = shell_quote(request.namespace.as_str());
        format!(
            "If its rollout has failed: {KUBECTL_CONFMAN} rollout retry {path} --request {}",
            request.name()
        )
    } else {
        format!(
            "To submit its next revision: {KUBECTL_CONFMAN} amend {}",
            shell_quote(name)
        )
    };
    Err(FailureKind::Rejected.with_message(format!("{name} was not undone.\n{way_out}")))
}

/// Annotates the `ConfigSet`, which makes the caller its editor, and waits for the cluster's response.
async fn resubmit_config_set(connection: &Connection, name: &str, wait: TimeoutArgs) -> Result<(), Failure> {
    let last = Box::pin(find_last_request(connection, name)).await;
    if last.is_none() {
        let namespace = Box::pin(connection.get::<ConfigSet>(name)).await?.spec.namespace_ref;
        connection.check_version_for(&namespace.name).await?;
    }
    if let Some(keys) = last.as_ref().and_then(|(_, request)| erased_keys(request)) {
        return Err(FailureKind::Rejected.with_message(format!(
            "the spec of {name} has values that were erased, and would store them again: {}.\nChange or remove them \
             there; that edit submits a new request",
            shown_keys(keys)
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
    let outcome = outcome::watch_until(connection, name, "status", Some(wait.timeout), inspect).await?;
    connection.print(&outcome.object, || format!("{}\n", outcome.message))
}

/// Returns the request for the current spec; `None` if there is none, or the nodes do not say.
async fn find_last_request(connection: &Connection, name: &str) -> Option<(NodeConnection, PublishRequestView)> {
    let set = connection.get::<ConfigSet>(name).await.ok()?;
    let status = set
        .status
        .filter(|it| it.observed_generation >= set.metadata.generation)?;
    let what = "the checks for erased values and for changes from elsewhere";
    let (nodes, id) = or_warn(what, connect_to_request(&connection.options, &status.request?).await)?;
    let request = answer_or_warn(what, nodes.client.get_publish_request(&id).await)??;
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
        let published = change.published_version.filter(|_| request.undone.is_none());
        let base = published.unwrap_or(change.base_version);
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
