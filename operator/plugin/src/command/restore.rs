//! `revert` and `restore`: submit the change set that undoes a request, or that returns a namespace to an earlier time.

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::{NamespacePath, RequestId, Timestamp};
use confman_api::internal::Rejection;
use confman_api::publish_request::PublishRequestView;
use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::submit::{ChangeSetArgs, submit};
use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};

/// Arguments of `revert`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Revert {
    /// Name of the published `PublishRequest`.
    request: String,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

/// Arguments of `restore`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Restore {
    /// Name of the `ConfigNamespace`.
    #[arg(value_name = "NAMESPACE")]
    name: String,
    /// The time whose values are restored, such as 2026-03-01T12:00:00Z. Keys added since are deleted.
    #[arg(long, value_name = "TIME", value_parser = Timestamp::parse)]
    to: Timestamp,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn revert(connection: &Connection, args: &Revert) -> Result<(), Failure> {
    let object = connection.get_request(&args.request).await?;
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    let uid = object.uid().unwrap_or_default();
    let id = RequestId::parse(&uid)
        .map_err(|error| FailureKind::Runtime.with_message(format!("{}: {error}", args.request)))?;
    let action = format!("revert {}", args.request);
    plan_and_submit(connection, &namespace, &action, &args.change_set, |body| {
        body.reverts = Some(id);
    })
    .await
    // The nodes' messages name the request by its UID, so substitute the name that the user gave.
    .map_err(|failure| failure.kind.with_message(failure.message.replace(&uid, &args.request)))
}

pub(crate) async fn restore(connection: &Connection, args: &Restore) -> Result<(), Failure> {
    let location = ConfigLocation::find(connection, &args.name).await?;
    let (Some((name, _)), None) = (&location.object, &location.key) else {
        return Err(FailureKind::Usage.with_message(format!(
            "{} is not a ConfigNamespace of this Kubernetes namespace",
            args.name
        )));
    };
    let namespace = connection.get_config_namespace(name).await?;
    let action = format!("restore {} to {}", location.namespace, args.to);
    plan_and_submit(connection, &namespace, &action, &args.change_set, |body| {
        body.restore_to = Some(args.to);
    })
    .await
}

/// Computes the changes in a dry run on the nodes, then submits them through Kubernetes like any other request.
async fn plan_and_submit(
    connection: &Connection,
    namespace: &ConfigNamespace,
    action: &str,
    args: &ChangeSetArgs,
    customize: impl FnOnce(&mut ChangeSetBody),
) -> Result<(), Failure> {
    let path = NamespacePath::parse(&namespace.spec.path)
        .map_err(|error| FailureKind::Runtime.with_message(error.to_string()))?;
    let mut body = ChangeSetBody::new(path);
    customize(&mut body);
    let nodes = NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref)).await?;
    let plan = nodes.client.plan_change_set(&body).await;
    let plan = plan.map_err(|error| nodes.to_failure_with(action, &error, |rejection| {
        let Rejection::VersionMismatch { key, .. } = rejection else {
            return None;
        };
        let key = shell_quote(&format!("{}/{key}", namespace.name_any()));
        Some(format!(
            "It has changed since. Choose a version from `{KUBECTL_CONFMAN} history {key}`, then: {KUBECTL_CONFMAN} rollback {key} --to-version N"
        ))
    }))?;
    let spec = json!({"namespaceRef": {"name": namespace.name_any()}, "changes": planned_changes(&plan),
        "expectedRevision": plan.expected_revision});
    let request = args.to_request_args(Some(action)).build_request(spec)?;
    submit(connection, request, args.wait).await
}

/// Converts the rollbacks and deletions in `plan` to `spec.changes`, each pinned to the key version that the plan saw.
pub(super) fn planned_changes(plan: &PublishRequestView) -> Vec<Value> {
    let single = |key| (key, plan.operation, plan.to_version, plan.expected_version);
    let set = plan.changes.iter();
    let set = set.map(|it| (&it.key, it.operation, it.to_version, it.expected_version));
    let all = plan.key.iter().map(single).chain(set);
    all.map(|(key, operation, to, live)| json!({"key": key, "operation": operation, "toVersion": to, "expectedVersion": live}))
        .collect()
}
