//! Long polling: a read that waits until what it is about has changed.

use std::time::Duration;

use axum::body::Body;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_api::reading::Consistency;
use confman_api::routes::{Route, RouteId};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_store::AuditPosition;
use http::{Response, Uri};
use tokio::time::{Instant, timeout_at};

use super::config::{self, Subject};
use super::effective;
use super::watch::{begin, take_place};
use crate::auth::access::may;
use crate::http::App;
use crate::http::extract::call::{Call, bad_parameter, read_problem, refuse_parameters};
use crate::http::response::reply;
use crate::raft::read::Seen;
use crate::tasks::watch::{Filter, Interest, Keys, Kinds, Listener, Start, Step, Watcher, parse_position};

/// How much longer than others a request may take because it waits for a change.
pub fn longest_wait(route: &Route, uri: &Uri) -> Duration {
    let may_wait = route.query.iter().any(|parameter| parameter.name == "wait");
    if may_wait && uri.query().is_some_and(|query| query.contains("wait=")) {
        limits::LONG_POLL.duration()
    } else {
        Duration::ZERO
    }
}

/// Waits, if `call` asks for it. None once it is to be answered like any read: something has changed, or there is
/// nothing to wait for. Otherwise the answer that nothing has. `waited` is how long that took.
pub async fn wait(app: &App, call: &Call, waited: &mut Duration) -> Result<Option<Response<Body>>, Problem> {
    let index = call.parameter("index");
    let (wait, index) = match (call.wait()?, index) {
        (None, None) => return Ok(None),
        (Some(wait), Some(index)) => (wait, index),
        (Some(_), None) => {
            return Err(bad_parameter(
                "index",
                "is needed with wait: the Confman-Index of the last answer",
            ));
        }
        (None, Some(_)) => {
            return Err(bad_parameter(
                "index",
                "is for wait; to read at least that index, use consistency=index=N",
            ));
        }
    };
    // Requests that do not wait carry no room for it, and one that does takes no place from those who work.
    let began = Instant::now();
    let changed = call.pausing(Box::pin(wait_after(app, call, wait, index))).await;
    *waited = began.elapsed();
    changed
}

/// Waits until something has changed after `index`.
async fn wait_after(app: &App, call: &Call, wait: Duration, index: &str) -> Result<Option<Response<Body>>, Problem> {
    let give_up = Instant::now() + wait;
    let position = parse_position(index).filter(|position| position.seq == u32::MAX);
    let asked = position.ok_or_else(|| bad_parameter("index", "must be a log index"))?;
    refuse_parameters(call, &["version", "cursor"], "cannot be waited for")?;
    if matches!(call.route.id, RouteId::EffectiveRoot | RouteId::Effective) {
        return view_after(app, call, asked, give_up).await;
    }
    let recursive = call.flag("recursive")?;
    let Some(subject) = named(app, || config::subject(app, call)).await? else {
        return Ok(None);
    };
    let place = take_place(app, &call.actor()?.person.principal)?;
    let _parked = call.park_connection();
    let Start::After(position) = begin(app, Some(asked)).await? else {
        return Ok(None);
    };
    let (interest, filter) = narrowed(call, subject, recursive);
    let mut watcher = app.feed.watch(place, interest, filter, position);
    match timeout_at(give_up, change(app, call, &mut watcher)).await {
        Ok(Awaited::Answerable) => Ok(None),
        Ok(Awaited::Over) | Err(_) => {
            let mut response = unchanged(app, watcher.seen_index()).await?;
            reply::mark_negotiated(&mut response);
            Ok(Some(response))
        }
    }
}

/// Waits until something that a namespace sees may have changed after `asked`, be it inherited. Only the namespaces that it inherits
/// from count, so whoever may read the view learns of no other.
async fn view_after(
    app: &App,
    call: &Call,
    asked: AuditPosition,
    give_up: Instant,
) -> Result<Option<Response<Body>>, Problem> {
    let Some(namespace) = named(app, || effective::viewed(app, call)).await? else {
        return Ok(None);
    };
    let place = take_place(app, &call.actor()?.person.principal)?;
    let _parked = call.park_connection();
    let Start::After(position) = begin(app, Some(asked)).await? else {
        return Ok(None);
    };
    let mut listener = Listener::new(app.feed.clone(), place, &namespace);
    loop {
        // What is applied later may not be in the revision.
        let applied = app.reader.state().applied().map_or(0, |applied| applied.index);
        let revision = effective::current_revision(app, &namespace)?;
        if revision > position.index || effective::viewed(app, call)?.as_ref() != Some(&namespace) {
            return Ok(None);
        }
        match timeout_at(give_up, listener.heard()).await {
            Ok(true) => {}
            Ok(false) | Err(_) => return unchanged(app, applied.max(position.index)).await.map(Some),
        }
    }
}

/// What `look` finds that the path names. The role may be newer than what this node has applied.
async fn named<T>(app: &App, look: impl Fn() -> Result<Option<T>, Problem>) -> Result<Option<T>, Problem> {
    if let Some(found) = look()? {
        return Ok(Some(found));
    }
    app.caught_up().await?;
    look()
}

fn narrowed(call: &Call, subject: Subject, recursive: bool) -> (Interest, Filter) {
    let keys = match (subject.key, call.parameter("prefix")) {
        (Some(key), _) => Keys::One(key),
        (None, Some(prefix)) => Keys::Prefix(prefix.to_owned()),
        (None, None) => Keys::All,
    };
    let interest = Interest {
        namespace: subject.namespace,
        recursive: recursive && !matches!(keys, Keys::One(_)),
    };
    let kinds = Kinds::VALUES;
    (interest, Filter { kinds, keys })
}

/// What waiting came to.
enum Awaited {
    /// The read has something to say: a change, or that it may not be read any more.
    Answerable,
    /// Nothing will change here.
    Over,
}

async fn change(app: &App, call: &Call, watcher: &mut Watcher) -> Awaited {
    let may_read = |path: &NamespacePath| {
        let namespaces = app.reader.state().namespaces();
        call.actor()
            .is_ok_and(|actor| may(&namespaces, actor, Action::ReadPublished, path))
    };
    loop {
        match watcher.next().await {
            Step::Change(change) if may_read(&change.namespace) => return Awaited::Answerable,
            Step::Change(_) => {}
            Step::Woken if may_read(&watcher.interest().namespace) => {}
            Step::Woken => return Awaited::Answerable,
            Step::Closed(_) => return Awaited::Over,
        }
    }
}

/// Nothing has changed up to `index`, which this answer names: the client goes on from there, so it must not be one that nobody has
/// looked at yet.
async fn unchanged(app: &App, index: u64) -> Result<Response<Body>, Problem> {
    let seen = app.reader.prepare(Consistency::Stale).await;
    let seen = Seen {
        index,
        ..seen.map_err(|error| read_problem(&error))?
    };
    let mut response = reply::not_modified();
    reply::mark_seen(&mut response, seen);
    Ok(response)
}
