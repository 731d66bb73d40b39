//! `review`: lists the requests that await the caller, or shows one request in full.

use clap_complete::engine::ArgValueCandidates;
use confman_api::client::RequestFilter;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::json;

use crate::backend::{self, Target, http_api};
use crate::candidates;
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::governance::{
    self, GovernanceDiff, GovernanceState, Governed, GovernedRef, nothing_pending_error, pending_loosenings,
};
use crate::output::Format;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::request::details::{self, Comments};
use crate::request::inbox::Inbox;
use crate::request::view::{self, RequestView};
use crate::request::{is_final, verify_digest};

/// Arguments of `review`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Review {
    /// The request to show, or namespace/NAME or cluster/NAME for a governance change.
    #[arg(add = ArgValueCandidates::new(candidates::review_targets))]
    name: Option<String>,
    /// List all open requests, including those that await others.
    #[arg(short, long, conflicts_with = "name")]
    all: bool,
}

pub(crate) async fn run(options: &Options, args: &Review) -> Result<(), Failure> {
    if backend::is_direct_mode(options, args.name.as_deref().map_or(Target::Any, Target::Request)).await {
        return run_direct(options, args).await;
    }
    let connection = &Connection::open(options)?;
    if let Some(name) = &args.name {
        return match GovernedRef::parse(name)? {
            None => show_request(connection, name).await,
            Some(GovernedRef::Namespace(name)) => show_governance::<ConfigNamespace>(connection, &name).await,
            Some(GovernedRef::Cluster(name)) => show_governance::<ConfmanCluster>(connection, &name).await,
        };
    }
    let mut inbox = if args.all {
        None
    } else {
        Some(Inbox::open(connection).await?)
    };
    let mut requests = match &mut inbox {
        Some(inbox) => inbox.requests().await?,
        None => connection.list::<PublishRequest>().await?,
    };
    requests.retain(|request| !is_final(request));
    requests.sort_by_key(|request| request.creation_timestamp().map(|created| created.0));
    let mut governance = pending_loosenings::<ConfmanCluster>(connection, inbox.as_mut()).await?;
    governance.extend(pending_loosenings::<ConfigNamespace>(connection, inbox.as_mut()).await?);
    connection.print(&json!({"items": requests, "governance": governance}), || {
        let mut parts = vec![governance::format_table(&governance)];
        if !requests.is_empty() || governance.is_empty() {
            parts.insert(0, format_request_list(&requests, args.all, Timestamp::now()));
        }
        parts.retain(|part| !part.is_empty());
        parts.join("\n")
    })
}

async fn run_direct(options: &Options, args: &Review) -> Result<(), Failure> {
    let (nodes, output) = (NodeConnection::connect_direct(options)?, options.output);
    if let Some(name) = &args.name {
        let request = http_api::get_request(&nodes, name).await?;
        output.print(&request, || RequestView::from_response(&request).render())?;
        if !output.is_machine_readable() {
            details::print(&nodes, &request, Comments::All).await?;
        }
        return Ok(());
    }
    let filter = RequestFilter {
        waiting_for_me: !args.all,
        ..RequestFilter::default()
    };
    let items = crate::request::inbox::list_open(&nodes, filter).await?;
    output.print(&json!({"items": items}), || match (items.is_empty(), args.all) {
        (true, true) => "No request is open.\n".to_owned(),
        (true, false) => "No request awaits your review. --all lists all open requests.\n".to_owned(),
        (false, _) => with_read_hint(&view::format_response_table(&items)),
    })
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

async fn show_request(connection: &Connection, name: &str) -> Result<(), Failure> {
    let object = connection.get_request(name).await?;
    match connection.options.output {
        format @ (Format::Json | Format::Yaml) => return format.print(&object, String::new),
        Format::Table | Format::Wide | Format::Markdown => {}
    }
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    view::print_object(connection, &object, &namespace, Comments::All).await?;
    // Do not recompute the digest of a finished request: it was checked at decision time, under the rules of that time.
    if is_final(&object) {
        Ok(())
    } else {
        verify_digest(&object, &namespace).map(drop)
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
