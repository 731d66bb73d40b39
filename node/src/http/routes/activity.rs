//! Serves the activity feed. `events` reads the audit log of a subtree, newest first; `changes` adds people and values
//! from requests and history. The events of one log entry form one item.
//!
//! An item is one change, such as a published change set, with an entry for each of its keys. A page ends at its limit
//! of items, keys, bytes of values or time, so an item with many keys can continue on the next page.

mod changes;
mod events;

use axum::body::Body;
use confman_api::activity::ActivityView;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::ids::{ConfigKey, Timestamp};
use confman_store::AuditPosition;
use confman_views::page_history::PageHistory;
use http::Response;

use self::events::{MergedEvents, first_position_at};
use super::audit::filter::{ActorFilter, parse_parameter};
use super::audit::parse_position;
use super::audit::values::{PUBLISHING_ACTIONS, ValueLoader};
use super::scan::{self, Scan, ScanResult};
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::extract::cursor;
use crate::validate::Gate;

/// These can change what applications read, through `inherit` and `final`, without publishing a version.
const SETTINGS_ACTIONS: [AuditAction; 2] = [AuditAction::NamespaceUpdated, AuditAction::EntryDescribed];

struct Filter {
    from: Option<Timestamp>,
    key: Option<ConfigKey>,
    author: Option<ActorFilter>,
}

pub(crate) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let time = |name| parse_parameter(ctx, name, Timestamp::parse);
    let (from, to) = (time("from")?, time("to")?);
    let filter = Filter {
        from,
        key: parse_parameter(ctx, "key", ConfigKey::parse_typed)?,
        author: parse_parameter(ctx, "author", ActorFilter::parse)?,
    };
    if to.is_some() && to < from {
        return Err(bad_parameter("to", "must not be before from"));
    }
    // A cursor says where to continue. Only the first page starts at the time `to`.
    let resume = cursor::decode(ctx)?.map(|text| parse_position(&text)).transpose()?;
    scan::respond(app, ctx, move |scan| {
        let before = match (resume, to) {
            (None, Some(to)) => Some(first_position_at(scan.view, to)?),
            _ => resume,
        };
        read_page(scan, &filter, before)
    })
    .await
}

/// Whether `event` records how the rollout of a direct write ended, and is not the first event of its log entry.
///
/// The earlier event is the step of the rollout, which already says who took it and why, so the feed leaves this one
/// out.
fn repeats_rollout_move(event: &AuditEvent) -> bool {
    event.seq > 0 && event.action == AuditAction::NamespaceUpdated && event.detail().target.is_some()
}

/// Reads the items before the position `before`, newest first, and returns them with the cursor of the next page.
///
/// Only events that publish a value or change settings are listed. The first listed event of a log entry starts an
/// item, and each listed event adds its key. Other events still advance the cursor, so a page that runs out of time can
/// be empty without being the last.
fn read_page(scan: &Scan<'_, '_>, filter: &Filter, before: Option<AuditPosition>) -> ScanResult<ActivityView> {
    let mut events = MergedEvents::new(scan, before)?;
    let mut history = PageHistory::new(scan.view);
    let gate = Gate::new(scan.view, scan.validator);
    let mut values = ValueLoader::new(&gate);
    let mut items: Vec<ActivityView> = Vec::new();
    // `request` belongs to the current item, and `keys` counts the listed events of the page. `last` is the position of
    // the last consumed event, and becomes the cursor `next` if the page ends early.
    let (mut request, mut keys, mut last, mut next) = (None, 0, None, None);
    // The log index of the last item that the `author` filter refused, whose other events must be left out too.
    let mut skipped = None;
    let resets = scan.view.time_resets();

    while let Some((event, is_visible)) = events.pop_newest()? {
        // Times are corrected for resets of a wrong clock, so that they never decrease along the log. All remaining
        // events are therefore too old as well. Without `from`, this comparison is false.
        if Some(resets.corrected(event.position.index, event.time)) < filter.from {
            break;
        }

        let is_listed = is_visible
            && !repeats_rollout_move(&event)
            && skipped != Some(event.position.index)
            && (filter.key.is_none() || filter.key == event.resource.key)
            && (PUBLISHING_ACTIONS.contains(&event.action) || SETTINGS_ACTIONS.contains(&event.action));
        let starts_item = is_listed && items.last().is_none_or(|item| item.index != event.position.index);

        // The limit on items never splits an item, whereas those on keys and bytes can.
        let is_full = (starts_item && items.len() == scan.limit) || keys == limits::PAGE_SIZE.value || values.is_full();
        // Every page consumes at least one event, so that the cursor always advances.
        if last.is_some() && (is_full || scan.is_out_of_time()) {
            next = last;
            break;
        }
        last = Some((event.position.index, event.seq));

        if starts_item {
            request = changes::load_request(scan, &event)?;
            let mut item = changes::describe(scan, &event, request.as_ref())?;
            if filter.author.as_ref().is_some_and(|it| !it.matches(&item.author)) {
                skipped = Some(item.index);
                continue;
            }
            item.settings = values.load_settings(&scan.caller, &event)?;
            if PUBLISHING_ACTIONS.contains(&event.action) {
                item.delivery = changes::describe_delivery(scan, &mut history, &event, request.as_ref())?;
            }
            items.push(item);
        }

        if is_listed && let Some(item) = items.last_mut() {
            item.keys
                .extend(changes::describe_key(scan, &mut values, &event, request.as_ref())?);
            keys += 1;
        }
    }

    // The events came newest first, so each item has its keys in reverse order.
    for item in &mut items {
        item.keys.reverse();
    }
    Ok((items, next.map(|(index, seq)| format!("{index}.{seq}"))))
}
