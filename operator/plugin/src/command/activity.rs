//! `activity`: lists recent changes with their authors, their old and new values, and their delivery.

mod settings;

use clap_complete::engine::ArgValueCandidates;
use confman_api::activity::{ActivityKey, ActivityValue, ActivityView};
use confman_api::audit::{AuditAction, OmissionReason};
use confman_api::client::{ActivityFilter, ClientError};
use confman_api::delivery::DeliveryState;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::listing::{Page, Paging};
use confman_api::names::{actor_name, request_name};
use confman_api::text::is_file;
use confman_api::value::ValueType;
use confman_api::watch::ChangeKind;
use confman_formats::merge::diff_lines;
use serde::Serialize;

use super::key_path::{self, Purpose};
use crate::backend::{self, Backend};
use crate::candidates;
use crate::change::publishing::parse_past_time;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, DIM, ERROR, SUCCESS, Table, WARNING, format_line};
use crate::request::UNREVIEWED;
use crate::text::{comma_separated, excerpt, sanitize, sanitize_diff, shown_path};

/// How much of a value is shown without `-o wide`.
const MAX_CHARS: usize = 30;
/// How much of a shortened value is shown before its first difference.
const CONTEXT_CHARS: usize = 14;
/// The width at which a reason is cut, and beyond which values go below their key.
const LINE_CHARS: usize = 100;

/// Arguments of `activity`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Activity {
    /// A key, or a namespace with its descendants and what they inherit. Default: all that you can read.
    #[arg(value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    within: Option<String>,
    /// List the changes since this time, such as 2026-03-01T12:00:00Z, or this long ago, such as 1h.
    #[arg(long, value_name = "TIME", value_parser = parse_past_time)]
    since: Option<Timestamp>,
    /// List only the changes of this person or program: a name, or a subject such as user:ada.
    #[arg(long, value_name = "NAME")]
    author: Option<String>,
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
    let print = async |backend: &Backend, path: &str| -> Result<(), Failure> {
        let (nodes, location) = backend.connect(Some(path)).await?;
        Box::pin(print_changes(options, args, &nodes, &location)).await
    };
    if let Some(text) = &args.within {
        return Box::pin(key_path::run(options, text, Purpose::ReadHistory, print)).await;
    }
    let (nodes, _) = connect_to_subtree(options, None).await?;
    let root = backend::parse_location("/")?;
    Box::pin(print_changes(options, args, &nodes, &root)).await
}

async fn print_changes(
    options: &Options,
    args: &Activity,
    nodes: &NodeConnection,
    location: &ConfigLocation,
) -> Result<(), Failure> {
    let items = read_changes(args, nodes, location).await?;
    options.output.print(&Listing { items: &items }, || {
        if items.is_empty() {
            let since = args.since.map_or_default(|time| format!(" since {time}"));
            let verb = match &args.author {
                Some(author) => format!("was changed by {}", sanitize(author)),
                None => "has changed".to_owned(),
            };
            return format!("Nothing that you can read in {} {verb}{since}.\n", location.path());
        }
        let changes = if options.output.is_wide() {
            format_table(&items)
        } else {
            items.iter().map(format_entry).collect::<Vec<_>>().join("\n")
        };
        format!("{changes}\nTo take one back: {KUBECTL_CONFMAN} undo REQUEST\n")
    })
}

/// Reads the changes of the namespace at `location`, or else those of the key.
async fn read_changes(
    args: &Activity,
    nodes: &NodeConnection,
    location: &ConfigLocation,
) -> Result<Vec<ActivityView>, Failure> {
    let path = location.path();
    let failed = |error: ClientError| nodes.to_failure(&format!("read the activity of {path}"), &error);
    let mut filter = ActivityFilter {
        from: args.since,
        author: args.author.clone(),
        ..ActivityFilter::default()
    };
    if let Ok(namespace) = location.as_namespace() {
        match Box::pin(list(nodes, &namespace, &filter, args.limit)).await {
            Err(error) if error.is_not_found() && location.key.is_some() => {}
            listed => return listed.map_err(failed),
        }
    }
    if !Box::pin(key_path::exists(nodes, location, true)).await? {
        return Err(FailureKind::NotFound.with_message(format!("{path} does not exist, or you may not read it")));
    }
    filter.key.clone_from(&location.key);
    Box::pin(list(nodes, &location.namespace, &filter, args.limit))
        .await
        .map_err(failed)
}

async fn list(
    nodes: &NodeConnection,
    namespace: &NamespacePath,
    filter: &ActivityFilter,
    limit: u16,
) -> Result<Vec<ActivityView>, ClientError> {
    collect_first(limit, async |paging| {
        nodes.client.list_filtered_activity(namespace, filter, &paging).await
    })
    .await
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

/// Lays out one change like an entry of `git log`, so that long keys fit a terminal.
fn format_entry(item: &ActivityView) -> String {
    let mut heading = vec![
        Cell::styled(item.time.to_string(), DIM),
        Cell::from(actor_name(&item.author)),
    ];
    heading.extend(describe_request(item).map(Cell::from));
    heading.push(delivery_cell(item));
    let mut lines = Vec::new();
    // The label keeps a reason from passing for the change of a key.
    lines.extend(describe_reason(item).map(|reason| excerpt(&format!("Reason: {reason}"), LINE_CHARS)));
    for (place, change) in describe_places(item, false) {
        let line = format!("{place}: {change}");
        if line.chars().count() <= LINE_CHARS {
            lines.push(line);
        } else {
            lines.extend([format!("{place}:"), format!("  {change}")]);
        }
    }
    let mut text = format_line(heading);
    for line in lines {
        text += &format_line(vec![Cell::from(format!("  {line}"))]);
    }
    text
}

fn format_table(items: &[ActivityView]) -> String {
    let mut table = Table::new(&[
        "TIME",
        "AUTHOR",
        "WHERE",
        "CHANGE",
        "DELIVERY",
        "REQUEST",
        "REASON",
        "APPROVERS",
    ]);
    for item in items {
        for (place, change) in describe_places(item, true) {
            table.add_row([
                Cell::styled(item.time.to_string(), DIM),
                Cell::from(actor_name(&item.author)),
                Cell::from(place),
                Cell::from(change),
                delivery_cell(item),
                Cell::optional(describe_request(item)),
                Cell::optional(describe_reason(item)),
                if item.action == AuditAction::ConfigUnreviewed {
                    Cell::from(UNREVIEWED)
                } else {
                    Cell::from(comma_separated(&item.approvers))
                },
            ]);
        }
    }
    table.to_string()
}

/// A request and its undo have the same name, so each is marked.
fn describe_request(item: &ActivityView) -> Option<String> {
    let request = item.request.as_ref()?;
    let mark = match (request.undone, item.action == AuditAction::ConfigRolledBack) {
        (true, true) => " (undo)",
        (true, false) => " (undone)",
        (false, _) => "",
    };
    Some(format!("{}{mark}", request_name(&request.id, request.name.as_deref())))
}

fn describe_reason(item: &ActivityView) -> Option<String> {
    item.rollout_step.clone().or_else(|| item.reason.clone())
}

/// Returns each path that `item` changes, with how it changes.
fn describe_places(item: &ActivityView, is_wide: bool) -> Vec<(String, String)> {
    if item.keys.is_empty() {
        let label = if item.rollout_step.is_some() {
            "(rollout)".to_owned()
        } else {
            settings::summarize(item.settings.as_ref())
        };
        return vec![(item.namespace.to_string(), label)];
    }
    let has_values = ChangeKind::from_action(item.action) == ChangeKind::Values;
    let describe = |key: &ActivityKey| {
        let change = if has_values {
            describe_change(key, is_wide)
        } else {
            settings::summarize(item.settings.as_ref())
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
    let in_file = if is_wide {
        None
    } else {
        describe_first_changed_line(before, after)
    };
    in_file.unwrap_or_else(|| describe_pair(before, after, is_wide))
}

/// Returns `None` unless both sides are the JSON of a file, and one of their lines differs.
pub(super) fn describe_first_changed_line(before: &str, after: &str) -> Option<String> {
    let parse = |json: &str| {
        serde_json::from_str::<String>(json)
            .ok()
            .filter(|text| is_file(text.as_bytes()))
    };
    let (before, after) = parse(before).zip(parse(after))?;
    let (before, after): (Vec<_>, Vec<_>) = (before.lines().collect(), after.lines().collect());
    let changes = diff_lines(&before, &after);
    let first = changes.first()?;
    let (removed, added) = (before.get(first.old.clone())?, after.get(first.new.clone())?);
    let [old, new] = [removed, added].map(|lines| lines.first().copied().unwrap_or("(none)"));
    let number = first.new.start + 1;
    let is_only_change = changes.len() == 1 && removed.len() <= 1 && added.len() <= 1;
    let place = if is_only_change { "line" } else { "from line" };
    Some(format!("{place} {number}: {}", describe_pair(old, new, false)))
}

fn describe_pair(before: &str, after: &str, is_wide: bool) -> String {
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
    fn file_shows_its_first_changed_line() {
        let file = |text: &str| json!({"namespace": "/a", "version": 1, "value": text});
        assert_eq!(describe(&file("a\nb\nc\n"), &file("a\nx\nc\n")), "line 2: b → x");
        assert_eq!(describe(&file("a\nb\nc\n"), &file("a\nx\ny\n")), "from line 2: b → x");
        assert_eq!(describe(&file("a\nb\n"), &file("a\nx\nb\n")), "line 2: (none) → x");
        assert_eq!(describe(&file("a\nb\nc\n"), &file("a\nc\n")), "line 2: b → (none)");
        assert_eq!(describe(&file("a\n"), &file("a\nx\n")), "line 2: (none) → x");
        assert_eq!(describe(&file("a\n"), &file("x\n")), "line 1: a → x");
        assert_eq!(describe(&file("a"), &file("x")), r#""a" → "x""#);
    }

    #[test]
    fn new_secret_is_named_as_one() {
        let secret = json!({"namespace": "/a", "version": 1, "omitted": "secret"});
        assert_eq!(describe(&Value::Null, &secret), "(none) → (secret)");
    }
}
