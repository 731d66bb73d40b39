//! `history`: lists the versions of a key, with the requester, approvers and reason of each.

use std::collections::BTreeMap;

use clap_complete::engine::ArgValueCandidates;
use confman_api::audit::{AuditAction, AuditEventView};
use confman_api::client::{AuditOrder, AuditQuery, ClientError};
use confman_api::effective::EffectiveValueView;
use confman_api::history::VersionView;
use confman_api::ids::{NamespacePath, RequestId};
use confman_api::listing::Page;
use confman_api::names::{actor_name, request_name};
use confman_api::principal::Principal;
use confman_translate::changes::render_between;
use serde_json::json;

use super::activity::describe_first_changed_line;
use super::key_path::{self, KeyFlag, Purpose};
use crate::backend::Backend;
use crate::candidates;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::{NodeConnection, collect_pages, parse_value};
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments};
use crate::output::table::{Cell, ERROR, SUCCESS, Table};
use crate::output::write;
use crate::request::UNREVIEWED;
use crate::request::colorize_diff;
use crate::text::{comma_separated, excerpt};

/// Arguments of `history`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct History {
    /// The key whose versions to list.
    #[arg(add = ArgValueCandidates::new(candidates::keys))]
    key: String,
    #[command(flatten)]
    key_flag: KeyFlag,
    /// Also show the diff of each version, as `git log --patch` does.
    #[arg(long)]
    patch: bool,
}

pub(crate) async fn run(options: &Options, args: &History) -> Result<(), Failure> {
    let text = args.key_flag.to_path(&args.key);
    let print =
        async |backend: &Backend, path: &str| Box::pin(print_versions(options, backend, path, args.patch)).await;
    Box::pin(key_path::run(options, &text, Purpose::ReadHistory, print)).await
}

async fn print_versions(options: &Options, backend: &Backend, path: &str, has_diffs: bool) -> Result<(), Failure> {
    let (nodes, location) = backend.connect(Some(path)).await?;
    let Some(key) = &location.key else {
        return Err(FailureKind::Usage.with_message(namespace_advice(&location.namespace)));
    };

    let versions = collect_pages(async |paging| {
        let page = nodes
            .client
            .list_versions(&location.namespace, key, true, &paging)
            .await?;
        Ok(page.unwrap_or_else(|| Page::new(Vec::new(), 0, None)))
    })
    .await;
    let versions =
        versions.map_err(|error| nodes.to_failure(&format!("read the history of {}", location.path()), &error))?;

    // The path may name a namespace or an inherited key, neither of which has versions here.
    if versions.is_empty() {
        if let Ok(namespace) = location.as_namespace()
            && let Ok(Some(_)) = Box::pin(nodes.client.get_namespace(&namespace)).await
        {
            return Err(FailureKind::NotFound.with_message(namespace_advice(&namespace)));
        }
        if let Ok(view) = Box::pin(EffectiveView::from_nodes(&nodes, location.namespace.clone())).await
            && let Some(inherited) = view.values.get(key).filter(|value| value.origin != view.path)
        {
            let advice = Box::pin(inherited_advice(&nodes, inherited)).await;
            let message = format!("{} is inherited from {}, {advice}", location.path(), inherited.origin);
            return Err(FailureKind::NotFound.with_message(message));
        }
        return Err(FailureKind::NotFound
            .with_message(format!("{} never had a value, or you may not read it", location.path())));
    }

    let output = options.output;
    if output.is_machine_readable() {
        return output.print(&json!({"items": versions}), String::new);
    }

    let links = find_pull_requests(&nodes, &location.namespace).await;
    let links =
        links.map_err(|error| nodes.to_failure(&format!("read the pull requests of {}", location.path()), &error))?;

    write(&format_table(&versions, &links, output.is_wide()))?;
    if has_diffs {
        for version in &versions {
            let diff = render_diff(version, &versions);
            let diff = diff
                .as_deref()
                .unwrap_or(" not shown: a value is secret, erased or no longer retained");
            write(&colorize_diff(&format!("\n@ version {}\n{diff}", version.version)))?;
        }
    }
    Ok(())
}

/// Renders what `version` changed, if its value and the previous one are known.
fn render_diff(version: &VersionView, versions: &[VersionView]) -> Option<String> {
    let value_of = |side: &VersionView| {
        if side.deleted {
            return Some(None);
        }
        parse_value(side.value.as_ref()?.get(), side.value_type?).ok().map(Some)
    };
    let before = match version.version {
        1 => None,
        number => value_of(versions.iter().find(|earlier| earlier.version + 1 == number)?)?,
    };
    let after = value_of(version)?;
    if before == after {
        return Some(" nothing changes".to_owned());
    }
    Some(render_between(before.as_ref(), after.as_ref()))
}

/// Names the first line that `version` changed in a file, since most versions of one begin alike.
fn describe_edit(version: &VersionView, versions: &[VersionView]) -> Option<String> {
    let previous = versions.iter().find(|earlier| earlier.version + 1 == version.version)?;
    describe_first_changed_line(previous.value.as_ref()?.get(), version.value.as_ref()?.get())
}

/// Suggests the history of the ancestor's key only to those who may read it.
async fn inherited_advice(nodes: &NodeConnection, inherited: &EffectiveValueView) -> String {
    let (origin, key) = (&inherited.origin, &inherited.key);
    if matches!(nodes.has_history(origin, key).await, Ok(true)) {
        let arguments = key_arguments(origin.as_str(), key);
        return format!("which has its versions:\n  {KUBECTL_CONFMAN} history {arguments}");
    }
    format!(
        "where version {} was published at {}.\nTo see who set it and why, you need a role in {origin}: ask one of \
         its admins",
        inherited.version, inherited.published_at
    )
}

fn namespace_advice(namespace: &NamespacePath) -> String {
    format!(
        "{namespace} is a config namespace: name a key in it, or list the changes of all its keys:\n  \
         {KUBECTL_CONFMAN} activity {namespace}"
    )
}

/// Looks up in the audit log the links to each request's pull requests, oldest first.
async fn find_pull_requests(
    nodes: &NodeConnection,
    namespace: &NamespacePath,
) -> Result<BTreeMap<RequestId, Vec<String>>, ClientError> {
    let verified = AuditQuery {
        action: Some(AuditAction::RequestApproved),
        actor: Some(Principal::nodes()),
        ..AuditQuery::default()
    };
    let (mut links, mut newest) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
    for AuditEventView(event) in query_events(nodes, namespace, &verified).await? {
        // The pull requests of one log entry replace those of earlier entries.
        if let Some(workflow) = event.workflow
            && let Some(pull) = workflow.pull_request
            && *newest
                .entry(workflow.request_id.clone())
                .or_insert(event.position.index)
                == event.position.index
        {
            links.entry(workflow.request_id).or_default().insert(0, pull.url);
        }
    }
    Ok(links)
}

async fn query_events(
    nodes: &NodeConnection,
    namespace: &NamespacePath,
    query: &AuditQuery,
) -> Result<Vec<AuditEventView>, ClientError> {
    let (client, order) = (&nodes.client, AuditOrder::NewestFirst);
    collect_pages(async |paging| client.list_audit_events(namespace, query, order, &paging).await).await
}

/// A request writes a key once, and its undo writes it again under the same ID. Without a request, the operator writes
/// only to undo a deploy or a direct write.
fn is_undo(version: &VersionView, versions: &[VersionView]) -> bool {
    if version.request_id.is_none() {
        return version.published_by == Principal::operator();
    }
    let mut earlier = versions.iter().filter(|other| other.version < version.version);
    earlier.any(|other| other.request_id == version.request_id)
}

fn number_cell(version: &VersionView, versions: &[VersionView]) -> Cell {
    let mut marks = Vec::new();
    marks.extend(version.live.then_some("live"));
    marks.extend(is_undo(version, versions).then_some("undo"));
    marks.extend(version.failure.is_some().then_some("failed"));
    if marks.is_empty() {
        return version.version.to_string().into();
    }
    let text = format!("{} ({})", version.version, comma_separated(marks));
    if version.failure.is_some() {
        Cell::styled(text, ERROR)
    } else if version.live {
        Cell::styled(text, SUCCESS)
    } else {
        text.into()
    }
}

fn format_table(versions: &[VersionView], links: &BTreeMap<RequestId, Vec<String>>, wide: bool) -> String {
    let links_of = |version: &VersionView| links.get(version.request_id.as_ref()?);
    let mut headings = vec!["VERSION", "VALUE", "PUBLISHED", "REQUESTED BY", "APPROVED BY"];
    let has_expiry = versions.iter().any(|version| version.expires_at.is_some());
    headings.extend(has_expiry.then_some("EXPIRES"));
    let has_reason = versions.iter().any(|version| version.reason.is_some());
    headings.extend(has_reason.then_some("REASON"));
    headings.extend(wide.then_some(["REQUEST", "DIGEST"]).into_iter().flatten());
    headings.extend(versions.iter().find_map(links_of).map(|_| "PULL REQUESTS"));
    let mut table = Table::new(&headings);

    for version in versions {
        let value = match (&version.value, version.deleted) {
            (_, true) => "(deleted)".to_owned(),
            _ if version.erased => "(erased)".to_owned(),
            (Some(value), _) => describe_edit(version, versions).unwrap_or_else(|| excerpt(value.get(), 60)),
            (None, _) => "(not shown)".to_owned(),
        };
        let approvers = if version.approvers.is_empty() && !is_undo(version, versions) {
            format!("({UNREVIEWED})")
        } else {
            comma_separated(&version.approvers)
        };

        let mut row: Vec<Cell> = vec![
            number_cell(version, versions),
            value.into(),
            version.published_at.to_string().into(),
            Cell::optional(version.author.as_ref().map(actor_name)),
            approvers.into(),
        ];
        row.extend(has_expiry.then(|| Cell::optional(version.expires_at)));
        let reason = version
            .reason
            .as_ref()
            .map(|it| excerpt(it, if wide { 2048 } else { 60 }));
        row.extend(has_reason.then(|| Cell::optional(reason)));
        if wide {
            let request = version.request_id.as_ref();
            let name = request.map(|id| request_name(id, version.request_name.as_deref()));
            row.extend([Cell::optional(name), Cell::optional(version.digest)]);
        }
        row.push(Cell::optional(links_of(version).map(comma_separated)));
        table.add_row(row);
    }

    table.to_string()
}
