//! `revert` and `restore`: submit the change set that undoes a request, or that returns a namespace to an earlier time.

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::{RequestId, Timestamp};
use confman_api::internal::Rejection;
use kube::ResourceExt as _;

use super::submit::ChangeSetArgs;
use crate::backend::{Backend, Target, http_api};
use crate::change::proposal::Proposal;
use crate::change::terms::parse_past_time;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments};

/// Arguments of `revert`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Revert {
    /// Name or ID of the published request.
    request: String,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

/// Arguments of `restore`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Restore {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE")]
    name: String,
    /// The time whose values are restored, such as 2026-03-01T12:00:00Z, or 1h for an hour ago.
    /// Keys added since are deleted.
    #[arg(long, value_name = "TIME", value_parser = parse_past_time)]
    to: Timestamp,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn revert(options: &Options, args: &Revert) -> Result<(), Failure> {
    let backend = Backend::select(options, Target::Request(&args.request)).await?;
    let (id, location) = Box::pin(locate_request(&backend, &args.request)).await?;
    let action = format!("revert {}", args.request);
    let mut body = ChangeSetBody::new(location.namespace.clone());
    body.reverts = Some(id.clone());
    let submitted = Box::pin(plan_and_submit(
        options,
        &backend,
        &location,
        &body,
        &action,
        &args.change_set,
    ))
    .await;
    // The nodes' messages name the request by its ID, so substitute the name that the user gave.
    submitted.map_err(|failure| {
        failure
            .kind
            .with_message(failure.message.replace(id.as_str(), &args.request))
    })
}

/// Returns the ID and the namespace of a request.
async fn locate_request(backend: &Backend, name: &str) -> Result<(RequestId, ConfigLocation), Failure> {
    match backend {
        Backend::Direct(nodes) => {
            let request = http_api::get_request(nodes, name).await?;
            let location = ConfigLocation {
                namespace: request.namespace,
                key: None,
                object: None,
            };
            Ok((request.id, location))
        }
        Backend::Kubernetes(connection) => {
            let object = connection.get_request(name).await?;
            let namespace_name = &object.spec.namespace_ref.name;
            let namespace = connection.get_config_namespace(namespace_name).await?;
            let id = RequestId::parse(&object.uid().unwrap_or_default())
                .map_err(|error| FailureKind::Runtime.with_message(format!("{name}: {error}")))?;
            Ok((id, ConfigLocation::resolve(&[namespace], namespace_name)?))
        }
    }
}

pub(crate) async fn restore(options: &Options, args: &Restore) -> Result<(), Failure> {
    let backend = Backend::select(options, Target::Location(&args.name)).await?;
    let location = backend.locate(Some(&args.name)).await?;
    if backend.kubernetes().is_some() && (location.object.is_none() || location.key.is_some()) {
        return Err(FailureKind::Usage.with_message(format!(
            "{} is not a ConfigNamespace of this Kubernetes namespace",
            args.name
        )));
    }
    let mut body = ChangeSetBody::new(location.as_namespace()?);
    body.restore_to = Some(args.to);
    let action = format!("restore {} to {}", body.namespace, args.to);
    Box::pin(plan_and_submit(
        options,
        &backend,
        &location,
        &body,
        &action,
        &args.change_set,
    ))
    .await
}

/// Computes the changes in a dry run on the nodes, then submits them like any other request.
async fn plan_and_submit(
    options: &Options,
    backend: &Backend,
    location: &ConfigLocation,
    body: &ChangeSetBody,
    action: &str,
    args: &ChangeSetArgs,
) -> Result<(), Failure> {
    let nodes = backend.nodes(Some(location)).await?;
    let advise = |rejection: &Rejection| {
        let Rejection::VersionMismatch { key, .. } = rejection else {
            return None;
        };
        let key = match &location.object {
            Some((name, _)) => key_arguments(name, key),
            None => key_arguments(body.namespace.as_str(), key),
        };
        Some(format!(
            "It has changed since. Choose a version from `{KUBECTL_CONFMAN} history {key}`, then: {KUBECTL_CONFMAN} rollback {key} --to-version N"
        ))
    };
    let plan = nodes.client.plan_change_set(body).await;
    let plan = plan.map_err(|error| nodes.to_failure_with(action, &error, advise))?;
    let request_args = args.to_request_args(Some(action));
    backend
        .submit(options, &Proposal::Planned(location, &plan), &request_args, args.wait)
        .await
}
