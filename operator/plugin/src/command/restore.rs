//! `revert` and `restore`: submit the change set that undoes a request, or that returns a namespace to an earlier time.

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::{NamespacePath, RequestId, Timestamp};
use confman_api::publish_request::PublishRequestView;
use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::submit::{How, submit};
use crate::connection::Connection;
use crate::failure::{Failure, Kind};
use crate::nodes::Nodes;
use crate::place::Place;

/// Which request.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Revert {
    /// Name of the published `PublishRequest`.
    request: String,
    #[command(flatten)]
    how: How,
}

/// Which namespace and time.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Restore {
    /// Name of the `ConfigNamespace`.
    #[arg(value_name = "NAMESPACE")]
    name: String,
    /// The time whose values are restored, such as 2026-03-01T12:00:00Z. Keys added since are deleted.
    #[arg(long, value_name = "TIME", value_parser = Timestamp::parse)]
    to: Timestamp,
    #[command(flatten)]
    how: How,
}

/// Submits the inverse of a request.
pub(crate) async fn revert(connection: &Connection, args: &Revert) -> Result<(), Failure> {
    let object = connection.request(&args.request).await?;
    let namespace = connection.config_namespace(&object.spec.namespace_ref.name).await?;
    let uid = object.uid().unwrap_or_default();
    let id = RequestId::parse(&uid).map_err(|error| Kind::Fault.because(format!("{}: {error}", args.request)))?;
    let what = format!("revert {}", args.request);
    plan_and_submit(connection, &namespace, (&what, &args.how), |body| {
        body.reverts = Some(id);
    })
    .await
    // The nodes know a request only by its UID.
    .map_err(|failure| failure.kind.because(failure.message.replace(&uid, &args.request)))
}

/// Submits the changes that restore a namespace.
pub(crate) async fn restore(connection: &Connection, args: &Restore) -> Result<(), Failure> {
    let place = Place::find(connection, &args.name).await?;
    let (Some((name, _)), None) = (&place.object, &place.key) else {
        return Err(Kind::Usage.because(format!(
            "{} is not a ConfigNamespace of this Kubernetes namespace",
            args.name
        )));
    };
    let namespace = connection.config_namespace(name).await?;
    let what = format!("restore {} to {}", place.namespace, args.to);
    plan_and_submit(connection, &namespace, (&what, &args.how), |body| {
        body.restore_to = Some(args.to);
    })
    .await
}

/// The nodes work out the changes; the request itself goes through Kubernetes, like any other.
async fn plan_and_submit(
    connection: &Connection,
    namespace: &ConfigNamespace,
    (what, how): (&str, &How),
    ask: impl FnOnce(&mut ChangeSetBody),
) -> Result<(), Failure> {
    let path = NamespacePath::parse(&namespace.spec.path).map_err(|error| Kind::Fault.because(error.to_string()))?;
    let mut body = ChangeSetBody::new(path);
    ask(&mut body);
    let nodes = Nodes::of(connection, Some(&namespace.spec.cluster_ref)).await?;
    let plan = nodes.client.plan_change_set(&body).await;
    let plan = plan.map_err(|error| nodes.failure(what, &error))?;
    let spec = json!({"namespaceRef": {"name": namespace.name_any()}, "changes": changes(&plan),
        "expectedRevision": plan.expected_revision});
    submit(connection, how.about(Some(what)).request(spec)?, how.wait).await
}

/// The rollbacks and deletions of `plan`, each only valid while the key is as it was planned.
pub(super) fn changes(plan: &PublishRequestView) -> Vec<Value> {
    let only = plan
        .key
        .iter()
        .map(|key| (key, plan.operation, plan.to_version, plan.expected_version));
    let set = plan.changes.iter();
    let all = only.chain(set.map(|change| {
        (
            &change.key,
            change.operation,
            change.to_version,
            change.expected_version,
        )
    }));
    all.map(|(key, operation, to, live)| json!({"key": key, "operation": operation, "toVersion": to, "expectedVersion": live}))
        .collect()
}
