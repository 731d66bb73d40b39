//! `review`: lists the requests that await the caller, shows one request in full, or shows many with each distinct
//! change once.

use confman_api::client::RequestFilter;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::json;

use super::batch::{Batch, Selection};
use crate::backend::Backend;
use crate::backend::lookup::FoundRequest;
use crate::client::connection::{Connection, Options, with_nodes_only_advice};
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::governance::{
    self, GovernanceDiff, GovernanceState, Governed, GovernedRef, PendingLoosening, nothing_pending_error,
    pending_loosenings,
};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{Format, write};
use crate::request::details::{self, Comments};
use crate::request::erasure::{self, Plan};
use crate::request::inbox::Inbox;
use crate::request::view::{self, RequestView};
use crate::request::{format_fields, is_final, subtree, unknown, verify_digest};
use crate::review_object;

/// Arguments of `review`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Review {
    #[command(flatten)]
    selection: Selection,
    /// List all open requests, including those that await others. With -l or -A, show them.
    #[arg(short, long, conflicts_with = "names")]
    all: bool,
}

pub(crate) async fn run(options: &Options, args: &Review) -> Result<(), Failure> {
    if args.selection.is_batch() {
        return Box::pin(show_batch(options, args)).await;
    }
    let name = args.selection.first_name();
    let backend = Backend::for_request(options, name).await?;
    match (name, &backend) {
        (Some(name), _) => Box::pin(show(options, &backend, name)).await,
        (None, Backend::Kubernetes(connection)) => match Box::pin(list_objects(connection, args)).await {
            // Someone with only a Confman role may not list objects, but the nodes know their requests too.
            Err(failure) if failure.is_forbidden() && options.confman.is_some() => {
                let nodes = backend.nodes(None).await?;
                Box::pin(list_on_nodes(options.output, &nodes, args)).await
            }
            listed => listed.map_err(with_nodes_only_advice),
        },
        (None, Backend::Direct(nodes)) => Box::pin(list_on_nodes(options.output, nodes, args)).await,
    }
}

async fn show(options: &Options, backend: &Backend, name: &str) -> Result<(), Failure> {
    if let Some((nodes, request)) = Box::pin(backend.find_outside_kubernetes(name)).await? {
        return Box::pin(show_response(options, &nodes, &request)).await;
    }
    if let Some((connection, governed)) = backend.parse_governed(name)? {
        return match governed {
            GovernedRef::Namespace(name) => show_governance::<ConfigNamespace>(connection, &name).await,
            GovernedRef::Cluster(name) => show_governance::<ConfmanCluster>(connection, &name).await,
        };
    }
    match backend.find_request(Some(name)).await? {
        FoundRequest::Object(connection, object) => show_object(connection, name, &object).await,
        FoundRequest::OnNodes(nodes, request) => Box::pin(show_response(options, nodes, &request)).await,
    }
}

async fn show_batch(options: &Options, args: &Review) -> Result<(), Failure> {
    let mut batch = Box::pin(Batch::load(options, &args.selection, Comments::All)).await?;
    if args.selection.is_search() && !args.all {
        batch.skip_those_not_awaiting(&[])?;
    }
    for request in &batch.requests {
        unknown::warn(&request.shown.name.to_string(), &request.unknown_content);
    }
    let data = json!({"changes": batch.to_json(), "notShown": batch.report.items});
    options.output.print(&data, || {
        if batch.requests.is_empty() && args.selection.is_search() {
            let state = if args.all { "is open" } else { "awaits your approval" };
            format!("No selected request {state}. `{KUBECTL_CONFMAN} review` also lists other kinds.\n")
        } else {
            batch.render()
        }
    })?;
    batch.report.check()
}

/// Returns the open requests, oldest first, and the pending governance changes.
async fn find_objects(
    connection: &Connection,
    args: &Review,
) -> Result<(Vec<PublishRequest>, Vec<PendingLoosening>), Failure> {
    let mut inbox = if args.all {
        None
    } else {
        Some(Inbox::open(connection).await?)
    };
    let mut requests = match &mut inbox {
        Some(inbox) => inbox.requests().await?,
        None => connection.list_active_requests().await?,
    };
    requests.retain(|request| !is_final(request));
    requests.sort_by_key(|request| request.creation_timestamp().map(|created| created.0));
    let mut governance = pending_loosenings::<ConfmanCluster>(connection, inbox.as_mut()).await?;
    governance.extend(pending_loosenings::<ConfigNamespace>(connection, inbox.as_mut()).await?);
    Ok((requests, governance))
}

async fn list_objects(connection: &Connection, args: &Review) -> Result<(), Failure> {
    let on_nodes = async { Ok::<_, Failure>(review_object::find_open_without(connection, !args.all).await) };
    let ((requests, governance), without_object) =
        tokio::try_join!(Box::pin(find_objects(connection, args)), Box::pin(on_nodes))?;
    let data = json!({"items": requests, "governance": governance, "withoutObject": without_object});
    connection.print(&data, || {
        let mut parts = vec![governance::format_table(&governance)];
        if !without_object.is_empty() {
            parts.push(with_read_hint(&view::format_response_table(&without_object)));
        }
        if !requests.is_empty() || (governance.is_empty() && without_object.is_empty()) {
            parts.insert(0, format_request_list(&requests, args.all, Timestamp::now()));
        }
        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    })
}

async fn list_on_nodes(output: Format, nodes: &NodeConnection, args: &Review) -> Result<(), Failure> {
    let filter = RequestFilter {
        waiting_for_me: !args.all,
        ..RequestFilter::default()
    };
    let items = crate::request::inbox::list_open(nodes, filter).await?;
    output.print(&json!({"items": items}), || match (items.is_empty(), args.all) {
        (true, true) => "No request is open.\n".to_owned(),
        (true, false) => "No request awaits your review. --all lists all open requests.\n".to_owned(),
        (false, _) => with_read_hint(&view::format_response_table(&items)),
    })
}

async fn show_response(options: &Options, nodes: &NodeConnection, request: &PublishRequestView) -> Result<(), Failure> {
    options
        .output
        .print(request, || RequestView::from_response(request).render())?;
    if options.output.is_machine_readable() {
        return Ok(());
    }
    if let Some(body) = erasure::body_of(request).filter(|_| !request.state.is_final()) {
        match Box::pin(Plan::load(options, nodes, body)).await {
            Ok(plan) => write(&plan.render())?,
            Err(failure) => write(&format_fields([("No plan", failure.message)]))?,
        }
    }
    Box::pin(subtree::print(options, nodes, request)).await?;
    details::print(nodes, request, Comments::All).await
}

async fn show_governance<K: Governed>(connection: &Connection, name: &str) -> Result<(), Failure> {
    let object = connection.get::<K>(name).await?;
    let GovernanceState { path, pending, .. } = object.governance_state();
    let pending = pending.ok_or_else(|| nothing_pending_error(&object.qualified_name()))?;
    let change = GovernanceDiff::load(connection, &object, pending).await?;
    connection.print(&object, || change.describe(&object.qualified_name(), path, pending))?;
    if connection.options.output.is_machine_readable() {
        return Ok(());
    }
    details::print_for_object(connection, &object.cluster_ref(), &pending.request_id, Comments::All).await
}

async fn show_object(connection: &Connection, name: &str, object: &PublishRequest) -> Result<(), Failure> {
    if connection.options.output.is_machine_readable() {
        return connection.options.output.print(object, String::new);
    }
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    let unknown_content = Box::pin(unknown::in_object(connection, &object.name_any())).await?;
    unknown::warn(name, &unknown_content);
    view::print_object(connection, object, &namespace, Comments::All).await?;
    // Do not recompute the digest of a finished request: it was checked at decision time, under the rules of that time.
    // Unknown options are part of the digest, so a mismatch would be a false alarm.
    if is_final(object) || !unknown_content.is_empty() {
        Ok(())
    } else {
        verify_digest(object, &namespace).map(drop)
    }
}

fn format_request_list(requests: &[PublishRequest], all: bool, now: Timestamp) -> String {
    match (requests.is_empty(), all) {
        (true, true) => "No request is open here.\n".to_owned(),
        (true, false) => {
            "No request awaits your review here. --all lists all open requests; -n chooses another namespace.\n"
                .to_owned()
        }
        (false, _) => with_read_hint(&view::format_object_table(requests, now)),
    }
}

fn with_read_hint(table: &str) -> String {
    format!("{table}\nRead one: {KUBECTL_CONFMAN} review REQUEST\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::example;

    #[test]
    fn open_request_with_changed_key_lists_as_outdated() {
        let listed = |state: &str| {
            let outdated = json!({"type": "Approved", "status": "Unknown", "reason": "Outdated",
                "message": "version 2 is live", "lastTransitionTime": "2026-01-02T03:04:05Z"});
            let (request, _) = example(&json!({"state": state, "conditions": [outdated]}));
            format_request_list(&[request], true, Timestamp::UNIX_EPOCH)
        };
        assert!(listed("PendingReview").contains("Outdated"));
        assert!(!listed("Withdrawn").contains("Outdated"));
    }
}
