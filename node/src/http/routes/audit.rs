//! Serves the audit log of a namespace, including its descendants and the changes that it inherits, either in pages or
//! as an export of the whole chain.
//!
//! An event's position is the index of its log entry, and `seq`, its number within that entry. A `cursor` continues one
//! query. The parameter `after` is a position that a client has saved, to fetch only the events that are new since.

mod export;
pub(super) mod filter;
pub(super) mod values;
pub mod verify;

use std::collections::BTreeMap;
use std::ops::Bound;

use axum::body::Body;
use confman_api::audit::AuditBookmark;
use confman_api::limits;
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_api::target;
use confman_core::access::Action;
use confman_core::audit::{AuditAction, AuditDetail, AuditEvent};
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::log_time::TimeResets;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};
use confman_views::request_names;
use http::{HeaderName, HeaderValue, Response};
use serde::Serialize;

use self::filter::AuditFilter;
use crate::auth::access::{Namespaces, inheritance_layers, is_allowed};
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, storage_problem};
use crate::http::extract::cursor;
use crate::http::response::{listing, reply};

const CLUSTER_ID_HEADER: HeaderName = HeaderName::from_static("confman-cluster-id");

/// An event, with or without its values, and its detail if the query asks for that.
#[derive(Serialize)]
struct PageItem<E> {
    #[serde(flatten)]
    event: E,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<AuditDetail>,
}

/// Returns a page of the matching events that the caller may read, or an export if `Accept` asks for one.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let namespace = target::parse_namespace(target::strip_route_prefix(ctx.path(), ctx.route.prefix()))?;
    let mut filter = AuditFilter::from_query(ctx)?;
    let order = match ctx.parameter("order") {
        None | Some("newest") => ScanOrder::NewestFirst,
        Some("oldest") => ScanOrder::OldestFirst,
        Some(_) => return Err(bad_parameter("order", "must be newest or oldest")),
    };
    let limit = ctx.page_limit()?;
    let is_export = export::is_requested(ctx)?;
    let after = parse_after(ctx, order, is_export)?;
    let range = page_range(ctx, order, limit, after)?;
    let with_values = ctx.bool_parameter("values")?;
    let with_detail = ctx.bool_parameter("detail")? || filter.exceptions;

    let actor = ctx.authenticated()?.clone();
    let may_read = |namespaces: &Namespaces| {
        namespaces.contains_key(&namespace) && is_allowed(namespaces, &actor, Action::ReadPublished, &namespace)
    };
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    let namespaces = app.reader.state().namespaces();
    if !(is_allowed(&namespaces, &actor, Action::ReadPublished, &namespace) && has_existed(app, &namespace)?) {
        let detail = "the path names no namespace that the caller may read";
        return Err(Problem::new(ProblemType::NotFound, detail));
    }

    let is_readable =
        move |event: &AuditEvent| is_allowed(&namespaces, &actor, Action::ReadPublished, &event.resource.namespace);
    let mut response = if is_export {
        let scope = export::ExportScope {
            namespace,
            is_readable: Box::new(is_readable),
            filter,
        };
        export::export(app, scope).await?
    } else {
        let caller = ctx.authenticated()?.clone();
        let page = app.read_blocking(move |view| {
            let resets = view.time_resets();
            let is_inherited = inherited_by(view.namespaces(), &namespace, &resets);
            // The closure cannot return an error, so it ends the scan and leaves the error here.
            let mut failed = None;
            let page = view.audit_events_with_inherited(&namespace, range, |event| {
                // Roles are checked against the namespaces as they were at `read_point`. A newer event may be in a
                // namespace that was created since, and look unreadable. A client that resumes with `after` would then
                // miss it for good, so its page ends before such events.
                let is_too_new = after.is_some() && event.position.index > read_point.index;
                // Corrected for resets of a wrong clock, times never decrease, so the scan can end with the range.
                let time = resets.corrected(event.position.index, event.time);
                if is_too_new || filter.is_past_time_range(time, order) {
                    return FilterAction::End;
                }

                // A reader of the namespace also sees the changes that it inherited, even without a role above it.
                let is_visible = is_inherited(event) || is_readable(event);
                match is_visible.then(|| filter.matches(view, event)) {
                    Some(Ok(true)) => FilterAction::Keep,
                    Some(Ok(false)) | None => FilterAction::PassOver,
                    Some(Err(error)) => {
                        failed = Some(error);
                        FilterAction::End
                    }
                }
            });

            if let Some(error) = failed {
                return Err(error);
            }
            let page = page?;
            let mut details = BTreeMap::new();
            if with_detail {
                let names = request_names::of_events(view, &caller, &page.items);
                for event in &page.items {
                    details.insert(event.id.clone(), describe(view, event, &names, &filter)?);
                }
            }
            Ok((page, details))
        });

        let (page, details) = page.await?;
        let detail_of = |event: &AuditEvent| details.get(&event.id).cloned();
        let json = if with_values {
            let page = values::add_to_page(app, ctx.authenticated()?.clone(), page).await?;
            let items = page.items.into_iter().map(|loaded| PageItem {
                detail: detail_of(&loaded.event),
                event: loaded,
            });
            reply::to_json(&build_page(ctx, limit, items.collect(), page.next))?
        } else {
            let items = page.items.into_iter().map(|event| PageItem {
                detail: detail_of(&event),
                event,
            });
            reply::to_json(&build_page(ctx, limit, items.collect(), page.next))?
        };
        listing::respond_with_json(ctx.headers(), json).await?
    };

    reply::set_freshness_headers(&mut response, read_point);
    let cluster = app.reader.state().cluster();
    if let Some(id) = cluster.and_then(|it| HeaderValue::try_from(it.cluster_id.to_string()).ok()) {
        response.headers_mut().insert(CLUSTER_ID_HEADER, id);
    }
    Ok(response)
}

/// Whether there is a namespace at `path`, or was one: a deleted one leaves its content revision.
fn has_existed(app: &App, path: &NamespacePath) -> Result<bool, Problem> {
    let state = app.reader.state();
    if state.namespaces().contains_key(path) {
        return Ok(true);
    }
    let revision = state.read(|view| view.content_revision(path));
    Ok(revision.map_err(|error| storage_problem(&error))? > 0)
}

fn describe(
    view: &SnapshotView<'_>,
    event: &AuditEvent,
    names: &BTreeMap<RequestId, String>,
    filter: &AuditFilter,
) -> Result<AuditDetail, ReadError> {
    let mut detail = event.detail();
    if let Some(workflow) = &event.workflow {
        detail.request_name = names.get(&workflow.request_id).cloned();
    }
    if filter.exceptions {
        detail.exception = event.exception(view)?.as_ref().map(ToString::to_string);
    }
    Ok(detail)
}

fn parse_after(ctx: &RequestContext, order: ScanOrder, is_export: bool) -> Result<Option<AuditPosition>, Problem> {
    let Some(text) = ctx.parameter("after") else {
        return Ok(None);
    };
    if is_export || order == ScanOrder::NewestFirst {
        return Err(bad_parameter("after", "is for pages with order=oldest"));
    }
    match text.parse::<AuditBookmark>() {
        Ok(AuditBookmark { index, seq }) => Ok(Some(AuditPosition { index, seq })),
        Err(error) => Err(bad_parameter("after", &error.to_string())),
    }
}

/// Returns a test for the ancestors' events in the audit index of `namespace`, which changed its effective view. Its
/// readers see them without a role in the ancestor, unless it has since been recreated or has stopped inheriting. A
/// restore concerns every namespace.
pub(super) fn inherited_by(
    namespaces: &Namespaces,
    namespace: &NamespacePath,
    resets: &TimeResets,
) -> impl Fn(&AuditEvent) -> bool {
    let created_at = namespaces.get(namespace).map(|it| it.created_at);
    let ancestors = inheritance_layers(namespaces, namespace);
    move |event| {
        created_at.is_some_and(|created_at| resets.corrected(event.position.index, event.time) >= created_at)
            && (ancestors.contains(&event.resource.namespace) || event.action == AuditAction::ClusterRecovered)
    }
}

fn build_page<T>(ctx: &RequestContext, limit: usize, items: Vec<T>, next: Option<AuditPosition>) -> Page<T> {
    let next_cursor = next.map(|AuditPosition { index, seq }| cursor::encode(ctx, &format!("{index}.{seq}")));
    Page::new(items, limit, next_cursor)
}

fn page_range(
    ctx: &RequestContext,
    order: ScanOrder,
    limit: usize,
    after: Option<AuditPosition>,
) -> Result<AuditRange, Problem> {
    let last = cursor::decode(ctx)?.map(|text| parse_position(&text)).transpose()?;
    let (from, to) = match (last.or(after), order) {
        (None, _) => (Bound::Unbounded, Bound::Unbounded),
        (Some(last), ScanOrder::OldestFirst) => (Bound::Excluded(last), Bound::Unbounded),
        (Some(last), ScanOrder::NewestFirst) => (Bound::Unbounded, Bound::Excluded(last)),
    };
    Ok(AuditRange {
        from,
        to,
        order,
        limit,
        walk: limits::AUDIT_EVENTS_SCANNED.value,
    })
}

pub(super) fn parse_position(text: &str) -> Result<AuditPosition, Problem> {
    let parsed = text.split_once('.').and_then(|(index, seq)| {
        Some(AuditPosition {
            index: index.parse().ok()?,
            seq: seq.parse().ok()?,
        })
    });
    parsed.ok_or_else(cursor::invalid_cursor)
}
