//! `resubmit`: creates a new request for the unchanged spec of a `ConfigSet`.

use std::ops::ControlFlow;

use confman_api::ids::ConfigKey;
use confman_crds::{ConfigSet, RESUBMIT_ANNOTATION};
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::comment::connect_to_request;
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind, kube_failure};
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
    if let Some(keys) = Box::pin(find_erased_keys(connection, name)).await {
        return Err(FailureKind::Rejected.with_message(format!(
            "the spec of {name} has values that were erased, and would store them again: {}.\nChange or remove them there; \
             that edit submits a new request",
            comma_separated(keys)
        )));
    }
    let patch = json!({"metadata": {"annotations": {RESUBMIT_ANNOTATION: jiff::Timestamp::now().to_string()}}});
    let api = connection.api::<ConfigSet>();
    let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
    let patched = patched.map_err(|error| kube_failure(&format!("resubmit {name}"), &error))?;
    let inspect = |set: &ConfigSet| resubmit_outcome(set, patched.metadata.generation);
    let outcome = outcome::watch_until(connection, name, "status", Some(args.wait.timeout), inspect).await?;
    connection.print(&outcome.object, || format!("{}\n", outcome.message))
}

/// Returns the keys that were erased from the request for the current spec; `None` if there are none, or the nodes do not say.
async fn find_erased_keys(connection: &Connection, name: &str) -> Option<Vec<ConfigKey>> {
    let set = connection.get::<ConfigSet>(name).await.ok()?;
    let status = set
        .status
        .filter(|it| it.observed_generation >= set.metadata.generation)?;
    let (nodes, id) = connect_to_request(&connection.options, &status.request?).await.ok()?;
    let request = nodes.client.get_publish_request(&id).await.ok()??;
    Some(request.erasure.filter(|it| !it.expired)?.erased_keys).filter(|keys| !keys.is_empty())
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
