//! `resubmit`: creates a new request for the unchanged spec of a `ConfigSet`.

use std::ops::ControlFlow;

use confman_crds::{ConfigSet, RESUBMIT_ANNOTATION};
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::request::outcome::{self, TimeoutArgs, WaitStep};
use crate::text::sanitize;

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
    let patch = json!({"metadata": {"annotations": {RESUBMIT_ANNOTATION: jiff::Timestamp::now().to_string()}}});
    let api = connection.api::<ConfigSet>();
    let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
    let patched = patched.map_err(|error| kube_failure(&format!("resubmit {name}"), &error))?;
    let inspect = |set: &ConfigSet| resubmit_outcome(set, patched.metadata.generation);
    let outcome = outcome::watch_until(connection, name, "status", Some(args.wait.timeout), inspect).await?;
    connection.print(&outcome.object, || format!("{}\n", outcome.message))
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
