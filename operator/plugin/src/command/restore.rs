//! `revert` and `restore`: submit the change set that undoes a request, or that returns a namespace to an earlier time.

mod conflicts;

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::{NamespacePath, RequestId, Timestamp};
use confman_api::internal::Rejection;
use kube::ResourceExt as _;

use super::submit::ChangeSetArgs;
use crate::backend::lookup::FoundRequest;
use crate::backend::{Backend, Target, parse_namespace};
use crate::change::editor::Editor;
use crate::change::proposal::Proposal;
use crate::change::terms::parse_past_time;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments, with_namespace};

/// Arguments of `revert`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Revert {
    /// Name or ID of the published request.
    request: String,
    /// Revert it in this descendant, which has copied its values or lines. Default: the request's own namespace.
    #[arg(long = "in", value_name = "PATH")]
    descendant: Option<String>,
    /// If later edits of a file conflict, open it in your editor with conflict markers.
    #[arg(long)]
    resolve: bool,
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
    let mut backend = Backend::select(options, Target::Request(&args.request)).await?;
    let (id, mut location) = Box::pin(locate_request(&backend, &args.request)).await?;
    let kubernetes_namespace = |backend: &Backend| backend.kubernetes().map(|connection| connection.namespace.clone());
    let selected = kubernetes_namespace(&backend);
    if args.descendant.is_some() || location.object.is_none() {
        (backend, location) = Box::pin(find_destination(&backend, &location, args.descendant.as_deref())).await?;
    }
    let action = format!("revert {}", args.request);
    let mut body = ChangeSetBody::new(location.namespace.clone());
    body.reverts = Some(id.clone());
    let mut editor = Editor::default();
    let submission = Box::pin(async {
        if args.resolve {
            let nodes = backend.nodes(Some(&location)).await?;
            body.resolved = Box::pin(conflicts::resolve(&nodes, &body, &mut editor)).await?;
        }
        Box::pin(plan_and_submit(
            options,
            &backend,
            &location,
            &body,
            &action,
            &args.change_set,
        ))
        .await
    });
    let submitted = match kubernetes_namespace(&backend).filter(|name| Some(name) != selected.as_ref()) {
        Some(other) => with_namespace(other, submission).await,
        None => submission.await,
    };
    // The nodes' messages name the request by its ID, so substitute the name that the user gave.
    let result = submitted.map_err(|failure| {
        failure
            .kind
            .with_message(failure.message.replace(id.as_str(), &args.request))
    });
    editor.finish(result)
}

/// Returns the ID and the namespace of a request.
pub(super) async fn locate_request(backend: &Backend, name: &str) -> Result<(RequestId, ConfigLocation), Failure> {
    match backend.find_request(Some(name)).await {
        Ok(FoundRequest::OnNodes(_, request)) => Ok((request.id, without_object(request.namespace))),
        Ok(FoundRequest::Object(connection, object)) => {
            let namespace_name = &object.spec.namespace_ref.name;
            let namespace = connection.get_config_namespace(namespace_name).await?;
            let id = RequestId::parse(&object.uid().unwrap_or_default())
                .map_err(|error| FailureKind::Runtime.with_message(format!("{name}: {error}")))?;
            Ok((id, ConfigLocation::resolve(&[namespace], namespace_name)?))
        }
        Err(failure) => {
            let (_, request) = Box::pin(backend.find_outside_kubernetes(name)).await?.ok_or(failure)?;
            Ok((request.id, without_object(request.namespace)))
        }
    }
}

/// Finds where to submit a request for `source` or its `descendant`. The `ConfigNamespace` may be in another Kubernetes
/// namespace; if there is none, the request goes to the nodes.
pub(super) async fn find_destination(
    backend: &Backend,
    source: &ConfigLocation,
    descendant: Option<&str>,
) -> Result<(Backend, ConfigLocation), Failure> {
    let path = match descendant {
        Some(name) if name.starts_with('/') => parse_namespace(name)?,
        Some(name) => backend.locate(Some(name)).await?.as_namespace()?,
        None => source.namespace.clone(),
    };
    let nodes = backend.nodes(Some(source)).await?;
    if let Some(connection) = backend.kubernetes() {
        let found = nodes.client.get_namespace(&path).await;
        let found = found.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;
        if let Some(claim) = found.and_then(|namespace| namespace.managed_by) {
            let mut connection = Box::new(connection.clone());
            connection.namespace = claim.kubernetes_namespace;
            let object = connection.get_config_namespace(&claim.name).await?;
            let location = ConfigLocation::resolve(&[object], &claim.name)?;
            return Ok((Backend::Kubernetes(connection), location));
        }
    }
    Ok((Backend::Direct(Box::new(nodes)), without_object(path)))
}

const fn without_object(namespace: NamespacePath) -> ConfigLocation {
    ConfigLocation {
        namespace,
        key: None,
        object: None,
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
        if !body.resolved.is_empty() {
            return Some("It has changed while you resolved the conflict; run the command again".to_owned());
        }
        let key = match &location.object {
            Some((name, _)) => key_arguments(name, key),
            None => key_arguments(body.namespace.as_str(), key),
        };
        Some(format!(
            "It has changed since. Choose a version from `{KUBECTL_CONFMAN} history {key}`, then: {KUBECTL_CONFMAN} rollback {key} --to-version N"
        ))
    };
    let plan = nodes.client.plan_change_set(body).await;
    let plan = plan
        .inspect_err(conflicts::print)
        .map_err(|error| nodes.to_failure_with(action, &error, advise))?;
    let request_args = args.to_request_args(Some(action));
    backend
        .submit(options, &Proposal::Planned(location, &plan), &request_args, args.wait)
        .await
}
