//! Streams of changes as server-sent events.

mod stream;

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::target;
use confman_api::watch::EVENT_STREAM;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_store::AuditPosition;
use http::header::{CACHE_CONTROL, CONNECTION, CONTENT_TYPE};
use http::{HeaderName, HeaderValue, Response};
use http_body_util::BodyExt as _;

use self::stream::{EventStream, Viewer};
use crate::auth::access::may;
use crate::http::App;
use crate::http::extract::call::{Call, bad_parameter, storage_problem};
use crate::http::response::negotiate;
use crate::tasks::watch::{Filter, Interest, Keys, Kinds, Place, Refused, Start, parse_position};

const PREFIX: &str = "/api/v1/watch";
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// Asks proxies to pass each event on at once (nginx, and what imitates it).
const ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// Opens a stream, for whoever may read the namespace.
pub async fn open(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    let namespace = target::namespace(target::strip_route_prefix(call.path(), PREFIX))?;
    negotiate::require_accepted(call.headers(), EVENT_STREAM)?;
    let interest = Interest {
        namespace,
        recursive: call.flag("recursive")?,
    };
    let filter = Filter {
        kinds: kinds(call)?,
        keys: Keys::All,
    };
    let values = call.flag("values")?;
    let asked = asked(call)?;
    check_readable(app, call, &interest.namespace).await?;
    let place = take_place(app, &call.actor()?.person.principal)?;
    let start = begin(app, asked).await?;
    let watcher = app.feed.watch(place, interest, filter, start.position());
    Ok(answer(
        call,
        EventStream::new(watcher, Viewer::of(app, call)?, values, start),
    ))
}

/// Opens a stream of everything for the operator: what it mirrors must not wait for it to ask. It sees no value.
pub async fn follow(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    let interest = Interest {
        namespace: NamespacePath::root(),
        recursive: true,
    };
    let filter = Filter {
        kinds: Kinds::ALL,
        keys: Keys::All,
    };
    let place = take_place(app, &Principal::operator())?;
    let start = begin(app, asked(call)?).await?;
    let watcher = app.feed.watch(place, interest, filter, start.position());
    Ok(answer(call, EventStream::new(watcher, Viewer::Courier, false, start)))
}

fn answer(call: &Call, stream: EventStream) -> Response<Body> {
    let mut response = Response::new(stream.into_body());
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(ACCEL_BUFFERING, HeaderValue::from_static("no"));
    if call.leave_connection_place() {
        // It has no place for another request after this one.
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
        return response;
    }
    let parked = call.park_connection();
    response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            // Dropped with the body.
            let _parked = &parked;
            frame
        }))
    })
}

fn kinds(call: &Call) -> Result<Kinds, Problem> {
    let Some(text) = call.parameter("types") else {
        return Ok(Kinds::VALUES);
    };
    let known = "values, workflow, governance";
    Kinds::parse(text).ok_or_else(|| bad_parameter("types", "must be a list of known types").limit(known))
}

/// The position that the stream is to go on after.
fn asked(call: &Call) -> Result<Option<AuditPosition>, Problem> {
    let form = "INDEX or INDEX.SEQ";
    if let Some(id) = call.headers().get(LAST_EVENT_ID).filter(|id| !id.is_empty()) {
        let position = id.to_str().ok().and_then(parse_position);
        let problem = Problem::new(
            ProblemType::InvalidParameter,
            "Last-Event-ID must be the id of an event",
        );
        return position
            .map(Some)
            .ok_or_else(|| problem.field("Last-Event-ID").limit(form));
    }
    let Some(text) = call.parameter("from") else {
        return Ok(None);
    };
    let problem = || bad_parameter("from", "must be a log index or the id of an event").limit(form);
    parse_position(text).map(Some).ok_or_else(problem)
}

/// What may not be read does not exist. The role may be newer than what this node has applied.
async fn check_readable(app: &App, call: &Call, namespace: &NamespacePath) -> Result<(), Problem> {
    let actor = call.actor()?;
    let readable = || {
        let namespaces = app.reader.state().namespaces();
        namespaces.contains_key(namespace) && may(&namespaces, actor, Action::ReadPublished, namespace)
    };
    if readable() {
        return Ok(());
    }
    app.caught_up().await?;
    if readable() {
        return Ok(());
    }
    let detail = "the path names no namespace that the caller may read";
    Err(Problem::new(ProblemType::NotFound, detail))
}

/// A place among those who watch.
pub(super) fn take_place(app: &App, principal: &Principal) -> Result<Place, Problem> {
    let (taken, limits) = (app.feed.take_place(principal), app.feed.limits());
    taken.map_err(|refused| match refused {
        Refused::Node => Problem::new(
            ProblemType::Overloaded,
            "the node is at its watch limit; try another node",
        )
        .limit(limits.of(refused).text()),
        Refused::Principal => {
            let detail = "the caller is at the per-principal watch limit of this node";
            Problem::new(ProblemType::RateLimited, detail).limit(limits.of(refused).text())
        }
    })
}

/// Where the watch begins. A position ahead of this node may come from one that is less behind; only after this one has
/// caught up is it known to be of another log.
pub(super) async fn begin(app: &App, asked: Option<AuditPosition>) -> Result<Start, Problem> {
    let applied = app.reader.state().applied().map_or(0, |position| position.index);
    if asked.is_some_and(|asked| asked.index > applied) {
        app.caught_up().await?;
    }
    app.feed.start(asked).await.map_err(|error| storage_problem(&error))
}
