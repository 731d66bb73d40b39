//! `delete`: requests the deletion of keys, discards drafts, or deletes a namespace.

use std::collections::BTreeMap;

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::Precondition;
use confman_api::comment::CommentBody;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::internal::RequestSpec;
use confman_api::namespaces::PendingView;
use confman_api::publish_request::PublishingOptions;
use confman_api::value::ConfigValue;
use serde_json::json;

use super::key_path::{self, Purpose};
use super::restore::find_destination;
use super::submit::ChangeSetArgs;
use crate::backend::{Backend, Target, http_api};
use crate::candidates;
use crate::change::proposal::Proposal;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::concurrent;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, with_namespace};
use crate::output::{confirm, print_notice};
use crate::request::subtree;
use crate::text::{sanitize, shown_keys, shown_path};

/// Arguments of `delete`.
#[derive(Clone, Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Delete {
    /// A key, or a namespace. A namespace that is not empty is kept, and what is in the way is listed.
    #[arg(value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    target: String,
    /// More keys of the same namespace.
    #[arg(value_name = "KEY", conflicts_with_all = ["all", "drafts", "recursive"], add = ArgValueCandidates::new(candidates::keys))]
    more_keys: Vec<String>,
    /// Request the deletion of all the namespace's own keys, and keep the namespace.
    #[arg(long)]
    all: bool,
    /// Discard everyone's drafts in the namespace at once, and keep the namespace.
    #[arg(long, conflicts_with = "all")]
    drafts: bool,
    /// Request the deletion of the namespace and those below it, with their values, roles, API keys and config maps.
    #[arg(long, conflicts_with_all = ["all", "drafts"])]
    recursive: bool,
    /// Do not prompt. Only the deletion of named keys needs no confirmation.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

impl Delete {
    fn require_confirmation(&self, question: &str) -> Result<(), Failure> {
        let question = sanitize(question);
        if self.yes || confirm(&question, &format!("{question} To confirm, add --yes"))? {
            return Ok(());
        }
        Err(FailureKind::Rejected.with_message("nothing was deleted"))
    }
}

pub(crate) async fn run(options: &Options, args: &Delete) -> Result<(), Failure> {
    let backend = Backend::select(options, Target::Location(&args.target)).await?;
    let (nodes, location) = match Box::pin(find_namespace(&backend, &args.target)).await {
        Ok(found) => found,
        Err(failure) if args.all || args.drafts || args.recursive || failure.kind == FailureKind::Runtime => {
            return Err(failure);
        }
        Err(_) => return Box::pin(delete_keys(options, args)).await,
    };
    let path = &location.namespace;
    if !args.more_keys.is_empty() {
        return Err(FailureKind::Usage.with_message(format!(
            "{path} is a namespace: name it alone, or give each key as {path}/KEY"
        )));
    }
    // An unset variable, as in `/shop/$KEY`, must not select the namespace.
    if args.target.ends_with('/') && args.target != "/" {
        return Err(FailureKind::Usage.with_message(format!(
            "no name follows the last slash; for the namespace itself, give {path}"
        )));
    }
    if args.all {
        return Box::pin(request_deletion(options, &backend, &location, None, args)).await;
    }
    if args.recursive {
        return Box::pin(delete_subtree(options, &nodes, path, args)).await;
    }
    check_no_request_options(&args.change_set)?;
    if args.drafts {
        return Box::pin(discard_drafts(options, &nodes, path, args)).await;
    }
    args.require_confirmation(&format!(
        "Delete the namespace {path} with its roles and settings, if it is empty?"
    ))?;
    Box::pin(delete_namespace(options, &nodes, path, &args.change_set)).await
}

/// Fails unless the whole of `text` names a namespace.
async fn find_namespace(backend: &Backend, text: &str) -> Result<(NodeConnection, ConfigLocation), Failure> {
    let (nodes, mut location) = backend.connect(Some(text)).await?;
    location.namespace = location.as_namespace()?;
    location.key = None;
    require_namespace(&nodes, &location.namespace).await?;
    Ok((nodes, location))
}

async fn require_namespace(nodes: &NodeConnection, path: &NamespacePath) -> Result<(), Failure> {
    let found = Box::pin(nodes.client.get_namespace(path)).await;
    let found = found.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;
    if found.is_none() {
        return Err(
            FailureKind::NotFound.with_message(format!("there is no namespace {path}, or you hold no role there"))
        );
    }
    Ok(())
}

async fn find_key(options: &Options, text: &str) -> Result<(Backend, ConfigLocation), Failure> {
    let locate = async |backend: &Backend, path: &str| -> Result<_, Failure> {
        let (nodes, location) = backend.connect(Some(path)).await?;
        require_namespace(&nodes, &location.namespace).await?;
        Ok((backend.clone(), location))
    };
    Box::pin(key_path::run(options, text, Purpose::Delete, locate)).await
}

async fn delete_keys(options: &Options, args: &Delete) -> Result<(), Failure> {
    let (backend, first) = find_key(options, &args.target).await?;
    let mut keys = vec![first.require_key()?.clone()];
    let others = concurrent::all(args.more_keys.iter().map(|text| find_key(options, text))).await;
    for (text, found) in args.more_keys.iter().zip(others) {
        let (_, other) = found?;
        if other.namespace != first.namespace || other.object != first.object {
            return Err(FailureKind::Usage.with_message(format!(
                "{text} is not in {}, and a request changes one namespace; delete it separately",
                first.namespace
            )));
        }
        keys.push(other.require_key()?.clone());
    }
    Box::pin(request_deletion(options, &backend, &first, Some(keys), args)).await
}

/// Submits one request that deletes `keys`, by default all of the namespace's own.
async fn request_deletion(
    options: &Options,
    selected: &Backend,
    location: &ConfigLocation,
    keys: Option<Vec<ConfigKey>>,
    args: &Delete,
) -> Result<(), Failure> {
    let path = &location.namespace;
    // The values outlive their `ConfigNamespace`, and then only the nodes can take the request.
    let (backend, destination) = Box::pin(find_destination(selected, location, None)).await?;
    let view = Box::pin(backend.read_with_config_sets(&destination)).await?;

    let mut changes = BTreeMap::<ConfigKey, Option<ConfigValue>>::new();
    for key in keys.unwrap_or_else(|| own_keys(&view)) {
        require_own_key(&view, &key)?;
        changes.insert(key, None);
    }
    if changes.is_empty() {
        print_notice(&format!("{path} has no keys of its own; nothing was submitted"));
        return Ok(());
    }

    print_notice(&sanitize(&format!(
        "To delete from {path}: {}",
        shown_keys(changes.keys())
    )));
    // Where no approval is required, the request is published at once.
    if args.all {
        args.require_confirmation(&format!("Submit the deletion of these keys of {path}?"))?;
    }

    let (proposal, request_args) = (Proposal::Values(&view, &changes), args.change_set.to_request_args(None));
    let submission = Box::pin(backend.submit(options, &proposal, &request_args, args.change_set.wait));
    let mut submitted = match backend.kubernetes() {
        Some(connection) => with_namespace(connection.namespace.clone(), submission).await,
        None => submission.await,
    };

    if let Err(failure) = &mut submitted
        && args.all
        && failure.kind == FailureKind::Rejected
        && Box::pin(violates_schema(&view.nodes, &proposal, &request_args)).await
    {
        failure.message.push_str(&way_past_schema(path));
    }
    submitted
}

/// Asks the nodes whether a schema is what refuses `proposal`. It is only for advice, so other errors count as no.
async fn violates_schema(nodes: &NodeConnection, proposal: &Proposal<'_>, args: &RequestArgs) -> bool {
    let mut for_nodes = args.clone();
    // The HTTP API takes no Kubernetes users as co-authors.
    for_nodes.on_behalf_of.clear();
    let Ok(body) = proposal.to_dry_run_body(&for_nodes) else {
        return false;
    };
    let Err(error) = nodes.client.plan_change_set(&body).await else {
        return false;
    };
    error.problem().is_some_and(|problem| !problem.violations.is_empty())
}

fn way_past_schema(path: &NamespacePath) -> String {
    let prefix = path.as_str().trim_end_matches('/');
    format!(
        "\nTo delete every key, an admin must first remove the schema: spec.schema of the ConfigNamespace, or else in \
         the console. If it is an ancestor's, ask its admins to make the keys optional.\n\
         To delete the namespace with its keys and schema, use --recursive.\n\
         To delete only the other keys, name them:\n  {KUBECTL_CONFMAN} delete {prefix}/KEY..."
    )
}

/// Returns as many of the namespace's own keys as fit into a request.
fn own_keys(view: &EffectiveView) -> Vec<ConfigKey> {
    let limit = RequestSpec::MAX_KEYS;
    if view.own_values().count() > limit {
        print_notice(&format!(
            "warning: a request holds {limit} keys; run this again for the rest, once it is published"
        ));
    }
    view.own_values().take(limit).map(|own| own.key.clone()).collect()
}

fn require_own_key(view: &EffectiveView, key: &ConfigKey) -> Result<(), Failure> {
    let why = match view.values.get(key) {
        Some(live) if live.origin == view.path => return Ok(()),
        Some(live) => format!("is inherited from {}, and can only be deleted there", live.origin),
        None => format!("has no value{}", key_path::spelling_hint(view, key)),
    };
    Err(FailureKind::NotFound.with_message(format!("{} {why}", shown_path(&view.path, key))))
}

/// Refuses options such as `--publish-at` for a deletion that can take effect at once.
fn check_no_request_options(args: &ChangeSetArgs) -> Result<(), Failure> {
    if PublishingOptions::from(args.publishing) != PublishingOptions::default() || args.wait.wait.is_some() {
        return Err(FailureKind::Usage
            .with_message("--wait and the publishing options apply only to keys; leave them out, or use --all"));
    }
    if args.to_request_args(None).reason.is_some() {
        print_notice("warning: a reason is recorded only for the deletion of keys");
    }
    Ok(())
}

async fn discard_drafts(
    options: &Options,
    nodes: &NodeConnection,
    path: &NamespacePath,
    args: &Delete,
) -> Result<(), Failure> {
    let action = format!("discard the drafts of {path}");
    let drafts = collect_pages(async |paging| nodes.client.list_drafts(path, &paging).await).await;
    let drafts = drafts.map_err(|error| nodes.to_failure(&action, &error))?;
    let keys: Vec<ConfigKey> = drafts.iter().map(|draft| draft.key.clone()).collect();
    if !keys.is_empty() {
        let names = shown_keys(&keys);
        args.require_confirmation(&format!("Permanently discard everyone's drafts in {path} ({names})?"))?;
    }
    for draft in drafts {
        let discarded = nodes
            .client
            .delete_draft(path, &draft.key, Precondition::Digest(draft.digest))
            .await;
        discarded.map_err(|error| nodes.to_failure(&action, &error))?;
    }
    let text = if keys.is_empty() {
        format!("{path} has no drafts\n")
    } else {
        format!("{path}: discarded the drafts of {}\n", shown_keys(&keys))
    };
    options
        .output
        .print(&json!({"namespace": path, "drafts": keys}), || sanitize(&text))
}

async fn delete_namespace(
    options: &Options,
    nodes: &NodeConnection,
    path: &NamespacePath,
    args: &ChangeSetArgs,
) -> Result<(), Failure> {
    let pending = nodes.client.request_namespace_deletion(path, None).await;
    let pending = pending.map_err(|error| nodes.to_failure(&format!("delete {path}"), &error))?;
    Box::pin(report_deletion(options, nodes, path, pending, args)).await
}

async fn delete_subtree(
    options: &Options,
    nodes: &NodeConnection,
    path: &NamespacePath,
    args: &Delete,
) -> Result<(), Failure> {
    if PublishingOptions::from(args.change_set.publishing) != PublishingOptions::default() {
        return Err(
            FailureKind::Usage.with_message("the publishing options do not apply to --recursive; leave them out")
        );
    }
    let to_failure = |error| nodes.to_failure(&format!("delete {path}"), &error);
    let planned = nodes.client.plan_recursive_deletion(path).await.map_err(to_failure)?;
    let description = Box::pin(subtree::describe(options, nodes, path, &planned)).await;
    options.output.print_aside(&description)?;
    args.require_confirmation(&format!(
        "Request the deletion of all this? The history of {path} is kept."
    ))?;

    let pending = nodes.client.request_recursive_deletion(path, planned.digest).await;
    let pending = pending.map_err(to_failure)?;
    if let Some(comment) = args.change_set.to_request_args(None).reason {
        let body = CommentBody { comment, key: None };
        let is_recorded = match &pending {
            Some(pending) => nodes.client.add_comment(&pending.request_id, &body).await.is_ok(),
            None => false,
        };
        if !is_recorded {
            print_notice("warning: the reason was not recorded");
        }
    }
    Box::pin(report_deletion(options, nodes, path, pending, &args.change_set)).await
}

async fn report_deletion(
    options: &Options,
    nodes: &NodeConnection,
    path: &NamespacePath,
    pending: Option<PendingView>,
    args: &ChangeSetArgs,
) -> Result<(), Failure> {
    let Some(pending) = pending else {
        let result = json!({"namespace": path, "deleted": true});
        return options
            .output
            .print(&result, || format!("{path} is deleted; its history is kept\n"));
    };
    let request = http_api::get_request(nodes, pending.request_id.as_str()).await?;
    Box::pin(http_api::report_submission(options, nodes, request, args.wait)).await
}
