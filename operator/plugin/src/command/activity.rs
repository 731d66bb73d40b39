//! `activity`: lists recent changes with their authors, their old and new values, and their delivery.

use clap_complete::engine::ArgValueCandidates;
use confman_api::activity::{ActivityKey, ActivityValue, ActivityView};
use confman_api::audit::OmissionReason;
use confman_api::client::ClientError;
use confman_api::delivery::DeliveryState;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::listing::{Page, Paging};
use confman_api::value::ValueType;
use confman_api::watch::ChangeKind;
use serde::Serialize;

use crate::change::terms::parse_past_time;
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::output::print_notice;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, DIM, ERROR, SUCCESS, Table, WARNING};
use crate::text::{comma_separated, excerpt, sanitize_diff, shown_path};
use crate::{backend, candidates};

/// How much of a value or reason is shown without `-o wide`.
const MAX_CHARS: usize = 30;
/// How much of a shortened value is shown before its first difference.
const CONTEXT_CHARS: usize = 14;

/// Arguments of `activity`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Activity {
    /// A namespace, with its descendants and what they inherit. Default: all that you can read.
    #[arg(value_name = "NAMESPACE", add = ArgValueCandidates::new(candidates::namespaces))]
    within: Option<String>,
    /// List the changes since this time, such as 2026-03-01T12:00:00Z, or this long ago, such as 1h.
    #[arg(long, value_name = "TIME", value_parser = parse_past_time)]
    since: Option<Timestamp>,
    /// Maximum number of changes, newest first.
    #[arg(short, long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
}

/// Unlike `json!`, this keeps the values' numbers as they were written.
#[derive(Serialize)]
struct Listing<'a> {
    items: &'a [ActivityView],
}

pub(crate) async fn run(options: &Options, args: &Activity) -> Result<(), Failure> {
    let (nodes, root) = connect_to_subtree(options, args.within.as_deref()).await?;
    let items = collect_first(args.limit, async |paging| {
        nodes.client.list_activity(&root, args.since, None, &paging).await
    })
    .await;
    let items =
        items.map_err(|error| nodes.to_failure(&format!("read the activity of the namespace {root}"), &error))?;
    options.output.print(&Listing { items: &items }, || {
        if items.is_empty() {
            let since = args.since.map(|time| format!(" since {time}")).unwrap_or_default();
            return format!("Nothing that you can read in {root} has changed{since}.\n");
        }
        let table = format_table(&items, options.output.is_wide());
        format!("{table}\nTo take one back: {KUBECTL_CONFMAN} undo REQUEST\n")
    })
}

/// Resolves a namespace. The default is `/`, for which the nodes answer with all that the caller can read.
pub(super) async fn connect_to_subtree(
    options: &Options,
    name: Option<&str>,
) -> Result<(NodeConnection, NamespacePath), Failure> {
    let (nodes, location) = Box::pin(backend::connect_to_location(options, name)).await?;
    let root = if name.is_some() {
        location.as_namespace()?
    } else {
        NamespacePath::root()
    };
    Ok((nodes, root))
}

/// Collects up to `limit` items, and tells the user if there are more.
pub(super) async fn collect_first<T>(
    limit: u16,
    mut fetch_page: impl AsyncFnMut(Paging) -> Result<Page<T>, ClientError>,
) -> Result<Vec<T>, ClientError> {
    let limit = usize::from(limit);
    let mut items = Vec::new();
    let mut next = Some(Paging::default());
    while let Some(paging) = next {
        let page = fetch_page(paging).await?;
        next = page.next_page();
        items.extend(page.items);
        if items.len() > limit {
            items.truncate(limit);
            print_notice(&format!("Only the first {limit} are listed; --limit lists more."));
            break;
        }
    }
    Ok(items)
}

fn format_table(items: &[ActivityView], is_wide: bool) -> String {
    let mut headings = vec!["TIME", "AUTHOR", "WHERE", "CHANGE", "DELIVERY", "REQUEST", "REASON"];
    headings.extend(is_wide.then_some("APPROVERS"));
    let mut table = Table::new(&headings);
    for item in items {
        let step = rollout_step(item);
        let reason = step.as_deref().or(item.reason.as_deref()).unwrap_or_default();
        for (place, change) in describe_places(item, is_wide) {
            let mut row = vec![
                Cell::styled(item.time.to_string(), DIM),
                Cell::from(item.author.to_string()),
                Cell::from(place),
                Cell::from(change),
                delivery_cell(item),
                Cell::optional(item.request.as_ref().map(|request| &request.id)),
                Cell::from(if is_wide {
                    reason.to_owned()
                } else {
                    excerpt(reason, MAX_CHARS)
                }),
            ];
            row.extend(is_wide.then(|| Cell::from(comma_separated(&item.approvers))));
            table.add_row(row);
        }
    }
    table.to_string()
}

/// Describes the move of a rollout, which the audit log records as an update of its namespace.
fn rollout_step(item: &ActivityView) -> Option<String> {
    item.rollout_step.clone().or_else(|| legacy_rollout_step(item))
}

/// Nodes before 0.6 send only the comment of the audit event.
fn legacy_rollout_step(item: &ActivityView) -> Option<String> {
    let step = item.reason.as_deref()?.strip_prefix("rollout: ")?;
    let is_move = item.keys.is_empty() && item.settings.is_none() && item.request.is_none();
    is_move.then(|| match step.strip_prefix("holding back ") {
        Some(changes) => format!("withheld {changes}"),
        None => step.to_owned(),
    })
}

/// Returns each path that `item` changes, with how it changes.
fn describe_places(item: &ActivityView, is_wide: bool) -> Vec<(String, String)> {
    if item.keys.is_empty() {
        let label = if rollout_step(item).is_some() {
            "(rollout)"
        } else {
            "(settings)"
        };
        return vec![(item.namespace.to_string(), label.to_owned())];
    }
    let has_values = ChangeKind::from_action(item.action) == ChangeKind::Values;
    let describe = |key: &ActivityKey| {
        let change = if has_values {
            describe_change(key, is_wide)
        } else {
            "(settings)".to_owned()
        };
        (shown_path(&item.namespace, &key.key), change)
    };
    item.keys.iter().map(describe).collect()
}

fn delivery_cell(item: &ActivityView) -> Cell {
    let Some(delivery) = &item.delivery else {
        return Cell::from("");
    };
    let style = match delivery.state {
        DeliveryState::Delivered => SUCCESS,
        DeliveryState::Failed => ERROR,
        DeliveryState::Queued
        | DeliveryState::RollingOut
        | DeliveryState::Baking
        | DeliveryState::Skipped
        | DeliveryState::Blocked
        | DeliveryState::Unknown => WARNING,
        DeliveryState::Unpublished | DeliveryState::Replaced | DeliveryState::Ended => DIM,
    };
    Cell::styled(format!("{:?}", delivery.state), style)
}

/// Returns `OLD → NEW`. Unless `is_wide`, long values are cut to the part where they begin to differ.
pub(super) fn describe_change(key: &ActivityKey, is_wide: bool) -> String {
    let before = describe_value(key.before.as_ref());
    let after = describe_value(key.after.as_ref());
    let common = before
        .chars()
        .zip(after.chars())
        .take_while(|(old, new)| old == new)
        .count();
    let shorten = |text: &str| {
        if is_wide || text.chars().count() <= MAX_CHARS {
            return text.to_owned();
        }
        let skipped = common.saturating_sub(CONTEXT_CHARS);
        let mut rest = String::from(if skipped > 0 { "…" } else { "" });
        rest.extend(text.chars().skip(skipped));
        excerpt(&rest, MAX_CHARS)
    };
    sanitize_diff(&format!("{} → {}", shorten(before), shorten(after)))
}

fn describe_value(side: Option<&ActivityValue>) -> &str {
    let Some(side) = side else { return "(none)" };
    match &side.value {
        Some(_) if side.value_type == Some(ValueType::Binary) => "(binary)",
        Some(value) => value.get(),
        None if side.erased => "(erased)",
        None if side.omitted == Some(OmissionReason::Secret) => "(secret)",
        None => "(not retained)",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn describe(before: &Value, after: &Value) -> String {
        let key = json!({"key": "k", "replaced": false, "before": before, "after": after});
        describe_change(&serde_json::from_str(&key.to_string()).expect("a key"), false)
    }

    #[test]
    fn long_values_show_where_they_differ() {
        let file =
            |pool: u8| json!({"namespace": "/a", "version": 1, "value": format!("{} pool: {pool}", "é".repeat(90))});
        assert_eq!(
            describe(&file(50), &file(1)),
            "…ééééééé pool: 50\" → …ééééééé pool: 1\""
        );
    }

    #[test]
    fn new_secret_is_named_as_one() {
        let secret = json!({"namespace": "/a", "version": 1, "omitted": "secret"});
        assert_eq!(describe(&Value::Null, &secret), "(none) → (secret)");
    }
}
