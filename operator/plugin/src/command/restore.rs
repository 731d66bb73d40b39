//! `revert` and `restore`: submit the change set that undoes a request, or that returns a namespace to an earlier time.

pub(super) mod conflicts;

use confman_api::change_set::ChangeSetBody;
use confman_api::ids::{NamespacePath, RequestId, Timestamp};
use confman_api::internal::Rejection;
use confman_api::publish_request::PublishRequestView;
use kube::ResourceExt as _;

use super::submit::ChangeSetArgs;
use crate::backend::lookup::FoundRequest;
use crate::backend::{Backend, Target, parse_namespace};
use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::change::proposal::Proposal;
use crate::change::publishing::parse_past_time;
use crate::change::value::RequestArgs;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::optional;
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments, with_namespace};
use crate::output::{print_notice, warnings};
use crate::request::difference::RequestDiff;
use crate::request::{carriers, on_nodes};

/// Arguments of `revert`.
#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("credentials", |flag| flag.requires("resolve")))]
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
    credentials: CredentialsFlag,
    /// Show the diff and what would be left, and submit nothing. Exits as the submission would.
    #[arg(long)]
    dry_run: bool,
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
    let mut editor = Editor::default();
    let submission = Box::pin(async {
        let nodes = backend.nodes(Some(&location)).await?;
        let result = Box::pin(submit_revert(
            options,
            &backend,
            &nodes,
            &location,
            &id,
            args,
            &mut editor,
        ))
        .await;
        Box::pin(print_copies(&nodes, &id, &location.namespace)).await;
        result
    });
    let submitted = match kubernetes_namespace(&backend).filter(|name| Some(name) != selected.as_ref()) {
        Some(other) => with_namespace(other, submission).await,
        None => submission.await,
    };
    editor.finish(submitted)
}

async fn submit_revert(
    options: &Options,
    backend: &Backend,
    nodes: &NodeConnection,
    location: &ConfigLocation,
    id: &RequestId,
    args: &Revert,
    editor: &mut Editor,
) -> Result<(), Failure> {
    let action = format!("revert {}", args.request);
    let (request_args, wait) = (args.change_set.to_request_args(Some(&action)), args.change_set.wait);
    let mut body = body_with_options(location.namespace.clone(), &request_args);
    body.reverts = Some(id.clone());
    if args.resolve {
        body.resolved = Box::pin(conflicts::resolve(nodes, &body, editor, args.credentials)).await?;
    }
    let plan = Box::pin(plan_changes(nodes, location, &body, &action)).await?;
    let proposal = Proposal::Planned(location, &plan);
    if args.dry_run {
        options
            .output
            .print_aside(&RequestDiff::from_response(&plan).render())?;
        warnings::print_all(&warnings::from_response(&plan.warnings));
        backend.dry_run(nodes, &proposal, &request_args, wait).await?;
        print_notice("This was a dry run; nothing was submitted");
        return options.output.print(&plan, String::new);
    }
    backend.submit(options, &proposal, &request_args, wait).await
}

/// Names the copies of request `id` that a revert in `namespace` does not reach. An error is only a warning.
async fn print_copies(nodes: &NodeConnection, id: &RequestId, namespace: &NamespacePath) {
    let missing = "copies of the change in other namespaces";
    let read = Box::pin(on_nodes::read_request(missing, nodes, id.as_str()));
    if let Some(request) = optional::in_time(missing, read).await {
        let mut copies = carriers::of_request(&request).to_vec();
        copies.retain(|carrier| carrier.namespace != *namespace);
        carriers::print(nodes, &copies);
    }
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
    let namespace = location.as_namespace()?;
    let action = format!("restore {namespace} to {}", args.to);
    let request_args = args.change_set.to_request_args(Some(&action));
    let mut body = body_with_options(namespace, &request_args);
    body.restore_to = Some(args.to);
    let nodes = backend.nodes(Some(&location)).await?;
    let plan = Box::pin(plan_changes(&nodes, &location, &body, &action)).await?;
    let proposal = Proposal::Planned(&location, &plan);
    backend
        .submit(options, &proposal, &request_args, args.change_set.wait)
        .await
}

/// A plan needs the publishing options too: a full queue accepts only urgent requests.
fn body_with_options(namespace: NamespacePath, args: &RequestArgs) -> ChangeSetBody {
    ChangeSetBody {
        reason: args.reason.clone(),
        ..ChangeSetBody::new(namespace).with_options(args.publishing.into())
    }
}

/// Computes the changes in a dry run on the nodes, so that they can be submitted like any other request.
async fn plan_changes(
    nodes: &NodeConnection,
    location: &ConfigLocation,
    body: &ChangeSetBody,
    action: &str,
) -> Result<PublishRequestView, Failure> {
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
    plan.inspect_err(conflicts::print)
        .map_err(|error| nodes.to_failure_with(action, &error, advise))
}
