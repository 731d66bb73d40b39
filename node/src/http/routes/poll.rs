//! Long polling: delays a read with `wait` and `index` until its target changes. The router calls this before the
//! handler.
//!
//! The steps around a wait are boxed, so that they take no memory during it.
//!
//! For example, a client whose last response had `Confman-Index: 42` reads again with `index=42` and `wait`. The
//! handler runs as soon as the values that this client gets have changed after log index 42, or else it gets a 304.
//!
//! A [switch](Served::switched_at) ends the wait too. A change that a rollout withholds from the application does not.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_api::readers::Protocol;
use confman_api::reading::Consistency;
use confman_api::routes::{Route, RouteId};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, SchemaBinding, iter_lineage, schema_lineage};
use confman_core::setting_name::to_stored;
use confman_store::AuditPosition;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::{Response, Uri};
use tokio::time::{Instant, timeout_at};

use super::config::{self, PollTarget};
use super::consul::BlockingQuery;
use super::effective;
use super::view_index::current_index;
use super::watch::staged::StagedWatch;
use super::watch::{acquire_permit, resolve_start};
use crate::auth::access::{is_allowed, lineage};
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, read_problem, reject_parameters};
use crate::http::response::reply;
use crate::http::served::{Application, Served, record_unchanged};
use crate::raft::read::ReadPoint;
use crate::readers::ReadScope;
use crate::tasks::watch::{
    ChangeKinds, Filter, KeySelector, Listener, WatchScope, WatchStart, Watcher, WatcherEvent, parse_position,
};

/// Returns the extra time that the request timeout must allow for a long poll.
pub(crate) fn extra_timeout(route: &Route, uri: &Uri) -> Duration {
    let may_wait = route.query.iter().any(|parameter| parameter.name == "wait");
    if may_wait
        && uri
            .query()
            .is_some_and(|query| query.contains("wait=") || query.contains("index="))
    {
        limits::LONG_POLL_WAIT.duration()
    } else if matches!(
        route.id,
        RouteId::Erase | RouteId::SearchErasable | RouteId::EncryptionKeys
    ) {
        limits::SCAN_TIMEOUT.duration()
    } else {
        Duration::ZERO
    }
}

/// Waits for a change if the request is a long poll, and stores the time spent in `waited`.
///
/// Returns `None` if the handler should run, because something changed or there is nothing to wait for. Returns a 304
/// if nothing changed in time.
pub(crate) async fn run_long_poll(
    app: &App,
    ctx: &RequestContext,
    waited: &mut Duration,
) -> Result<Option<Response<Body>>, Problem> {
    if ctx.route.protocol() == Protocol::Consul {
        if let Some(query) = BlockingQuery::parse(ctx)? {
            let began = Instant::now();
            let result = ctx.without_slot(Box::pin(query.wait(app, ctx))).await;
            *waited = began.elapsed();
            result?;
        }
        // Consul responds with the values even if nothing changed.
        return Ok(None);
    }
    let index = ctx.parameter("index");
    let (wait, index) = match (ctx.long_poll_timeout()?, index) {
        (None, None) => return Ok(None),
        (Some(wait), Some(index)) => (wait, index),
        (Some(_), None) => {
            let reason = "is needed with wait: the Confman-Index of the last answer";
            return Err(bad_parameter("index", reason));
        }
        (None, Some(_)) => {
            let reason = "is for wait; to read at least that index, use consistency=index=N";
            return Err(bad_parameter("index", reason));
        }
    };
    // Release the concurrency slot while waiting. The future is boxed to keep other requests' futures small.
    let began = Instant::now();
    let changed = ctx.without_slot(wait_after_index(app, ctx, wait, index)?).await;
    *waited = began.elapsed();
    changed
}

/// A wait that ends with a 304 on timeout, and otherwise with `None`.
type Wait<'a> = BoxFuture<'a, Result<Option<Response<Body>>, Problem>>;

/// Waits up to `wait` for the request's target to change after log index `index`.
fn wait_after_index<'a>(
    app: &'a App,
    ctx: &'a RequestContext,
    wait: Duration,
    index: &str,
) -> Result<Wait<'a>, Problem> {
    let deadline = Instant::now() + wait;
    // `parse_position` also accepts the `INDEX.SEQ` of a stream's event. A plain index has `seq == u32::MAX`.
    let position = parse_position(index).filter(|position| position.seq == u32::MAX);
    let after = position.ok_or_else(|| bad_parameter("index", "must be a log index"))?;
    reject_parameters(ctx, &["version", "cursor", "request"], "cannot be waited for")?;
    Ok(if matches!(ctx.route.id, RouteId::EffectiveRoot | RouteId::Effective) {
        wait_for_view_change(app, ctx, after, deadline).boxed()
    } else {
        wait_for_own_change(app, ctx, after, deadline).boxed()
    })
}

/// Waits until one of the namespace's own values that the request selects has changed since `after`.
async fn wait_for_own_change(
    app: &App,
    ctx: &RequestContext,
    after: AuditPosition,
    deadline: Instant,
) -> Result<Option<Response<Body>>, Problem> {
    let recursive = ctx.bool_parameter("recursive")?;
    // Without a target that the caller may read, the handler runs at once and produces the error.
    let Some(target) = resolve_or_catch_up(app, || config::resolve_poll_target(app, ctx)).await? else {
        return Ok(None);
    };
    let permit = acquire_permit(app, &ctx.authenticated()?.person.principal)?;
    // Until the guard is dropped, the connection counts against the watch limit instead of the connection limit.
    let _parked = ctx.park_connection();
    // If this node cannot resume from `after`, changes may have been missed, so the client gets the current values.
    let WatchStart::After(position) = Box::pin(resolve_start(app, Some(after))).await? else {
        return Ok(None);
    };
    let (scope, filter) = watch_selection(ctx, target, recursive);
    // `served` is the view that a rollout gives this caller. `staged` hides the changes that are withheld from the
    // caller, and reports switches.
    let served = Served::find(app, ctx, &scope.namespace);
    let mut staged = StagedWatch::new(Application::of_request(app, ctx), filter, position.index);
    let mut watcher = app.feed.watch(permit, scope, staged.feed_filter(), position);
    match timeout_at(deadline, wait_for_change(app, ctx, &mut watcher, &mut staged)).await {
        Ok(WaitOutcome::Changed) => Ok(None),
        Ok(WaitOutcome::Closed) | Err(_) => {
            let (scope, index) = (watcher.scope(), watcher.caught_up_index());
            // A rollout may have switched the caller's view without ending this wait yet. Report that as a change,
            // since a client that resumed from `index` would miss it.
            if staged.take_switch(&app.reader.state().namespaces(), scope).is_some() {
                return Ok(None);
            }
            record_unchanged(app, ctx, &scope.namespace, ReadScope::Own, &served, index);
            let mut response = unchanged_response(app, index).await?;
            reply::set_vary_accept(&mut response);
            Ok(Some(response))
        }
    }
}

/// Waits until the effective view has changed since `after`, or a schema of the view changes, which may deprecate or mask
/// keys. Nothing else ends the wait, so a reader learns nothing about other namespaces.
async fn wait_for_view_change(
    app: &App,
    ctx: &RequestContext,
    after: AuditPosition,
    deadline: Instant,
) -> Result<Option<Response<Body>>, Problem> {
    let Some(namespace) = resolve_or_catch_up(app, || effective::target_namespace(app, ctx)).await? else {
        return Ok(None);
    };
    let permit = acquire_permit(app, &ctx.authenticated()?.person.principal)?;
    let _parked = ctx.park_connection();
    let WatchStart::After(position) = Box::pin(resolve_start(app, Some(after))).await? else {
        return Ok(None);
    };
    // The listener wakes for any change in the namespace or an ancestor. The loop decides whether it matters.
    let mut listener = Listener::new(app.feed.clone(), permit, &namespace);
    let first_lineage = lineage(&app.reader.state().namespaces(), &namespace);
    // The loop sees only schema changes from now on. For the time since `after`, any change of a namespace that has a
    // schema counts, because its revision does not tell which setting has changed.
    let may_have_new_schema =
        |it: &ConfigNamespace| it.settings.governance.schema.is_some() && it.revision > position.index;
    if schema_lineage(iter_lineage(&first_lineage)).any(may_have_new_schema) {
        return Ok(None);
    }
    loop {
        // Read the applied index first, so that a 304 never claims entries that the change index does not cover.
        let applied = app.reader.state().applied_position().map_or(0, |applied| applied.index);
        let served = Served::find(app, ctx, &namespace);
        // The wait ends if the view's values have changed or a rollout has switched them, if the path no longer names
        // this namespace or the caller has lost access, or if a schema has changed.
        if served.adjust(Box::pin(current_index(app, &namespace)).await?).changed > position.index
            || effective::target_namespace(app, ctx)?.as_ref() != Some(&namespace)
            || !schemas(&first_lineage).eq(schemas(&lineage(&app.reader.state().namespaces(), &namespace)))
        {
            return Ok(None);
        }
        // The time is up, or the feed has closed.
        if timeout_at(deadline, listener.changed()).await != Ok(true) {
            record_unchanged(app, ctx, &namespace, ReadScope::Effective, &served, applied);
            return unchanged_response(app, applied.max(position.index)).await.map(Some);
        }
    }
}

fn schemas(lineage: &[Arc<ConfigNamespace>]) -> impl Iterator<Item = &Option<SchemaBinding>> {
    schema_lineage(iter_lineage(lineage)).map(|owner| &owner.settings.governance.schema)
}

/// Runs `resolve`. If it finds nothing, catches up with the leader and retries, in case the caller's role was only just
/// granted.
async fn resolve_or_catch_up<T>(
    app: &App,
    resolve: impl Fn() -> Result<Option<T>, Problem>,
) -> Result<Option<T>, Problem> {
    if let Some(found) = resolve()? {
        return Ok(Some(found));
    }
    Box::pin(app.read_barrier()).await?;
    resolve()
}

fn watch_selection(ctx: &RequestContext, target: PollTarget, recursive: bool) -> (WatchScope, Filter) {
    let keys = match (target.key, ctx.parameter("prefix")) {
        (Some(key), _) => KeySelector::One(key),
        (None, Some(prefix)) => KeySelector::Prefix(to_stored(prefix).into_owned()),
        (None, None) => KeySelector::All,
    };
    let scope = WatchScope {
        namespace: target.namespace,
        recursive: recursive && !matches!(keys, KeySelector::One(_)),
    };
    let kinds = ChangeKinds::VALUES;
    (scope, Filter { kinds, keys })
}

enum WaitOutcome {
    /// Something changed, or the caller lost access; the handler should run.
    Changed,
    /// The watch was closed without a change.
    Closed,
}

async fn wait_for_change(
    app: &App,
    ctx: &RequestContext,
    watcher: &mut Watcher,
    staged: &mut StagedWatch,
) -> WaitOutcome {
    let may_read = |path: &NamespacePath| {
        let namespaces = app.reader.state().namespaces();
        ctx.authenticated()
            .is_ok_and(|actor| is_allowed(&namespaces, actor, Action::ReadPublished, path))
    };
    let namespaces = || app.reader.state().namespaces();
    loop {
        if staged.take_switch(&namespaces(), watcher.scope()).is_some() {
            return WaitOutcome::Changed;
        }
        match watcher.next().await {
            WatcherEvent::Change(change) if may_read(&change.namespace) && staged.shows(&namespaces(), &change) => {
                return WaitOutcome::Changed;
            }
            // There is no change to deliver, but the caller's roles may have changed, or a temporary one may have ended.
            WatcherEvent::Change(_) | WatcherEvent::Woken if may_read(&watcher.scope().namespace) => {}
            WatcherEvent::Change(_) | WatcherEvent::Woken => return WaitOutcome::Changed,
            WatcherEvent::Closed(_) => return WaitOutcome::Closed,
        }
    }
}

/// Builds the 304 that reports no change up to `index`. The client resumes from there, so `index` must not be past the
/// entries that were actually checked.
async fn unchanged_response(app: &App, index: u64) -> Result<Response<Body>, Problem> {
    let read_point = Box::pin(app.reader.wait_for(Consistency::Stale)).await;
    let read_point = ReadPoint {
        index,
        ..read_point.map_err(|error| read_problem(&error))?
    };
    let mut response = reply::not_modified();
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}
