//! The watch endpoints, which stream changes from the node's `Feed` as server-sent events.

pub(super) mod staged;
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

use self::staged::StagedWatch;
use self::stream::{EventStream, StreamRecipient};
use crate::auth::access::is_allowed;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, storage_problem};
use crate::http::response::negotiate;
use crate::http::served::Application;
use crate::net::serve::takeover::LongLived;
use crate::readers::ReadScope;
use crate::tasks::watch::{
    ChangeKinds, Filter, KeySelector, WatchLimitExceeded, WatchPermit, WatchScope, WatchStart, parse_position,
};

const PREFIX: &str = "/api/v1/watch";
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// Tells nginx and compatible proxies not to buffer the stream.
const ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// Opens a client's stream of the changes in one namespace, or with `recursive` in its subtree.
pub async fn open(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let namespace = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    negotiate::require_accepted(ctx.headers(), EVENT_STREAM)?;
    let scope = WatchScope {
        namespace,
        recursive: ctx.bool_parameter("recursive")?,
    };
    let filter = Filter {
        kinds: parse_kinds(ctx)?,
        keys: KeySelector::All,
    };
    let values = ctx.bool_parameter("values")?;
    let resume_after = resume_position(ctx)?;

    check_readable(app, ctx, &scope.namespace).await?;
    let permit = acquire_permit(app, &ctx.authenticated()?.person.principal)?;
    // If this node cannot resume from the client's position, the stream begins with a `reset` event.
    let start = resolve_start(app, resume_after).await?;

    // An open stream keeps its client in the list of the namespace's readers, if it carries values, or if a machine
    // watches only for changes of values. A person's stream without values is the console's, and does not count.
    let is_reader = values
        || !ctx.authenticated()?.person.principal.is_human()
            && ctx.parameter("types").is_none_or(|types| types == "values");
    let reader = is_reader
        .then(|| app.reader_entry(ctx, &scope.namespace, ReadScope::Own))
        .flatten();

    // For an application, `staged` hides the changes that a rollout withholds, and notices when the rollout changes
    // what it gets. For that it subscribes to more kinds of change than the client has asked for.
    let staged = StagedWatch::new(Application::of_request(app, ctx), filter, start.position().index);
    let watcher = app.feed.watch(permit, scope, staged.feed_filter(), start.position());
    // The stream asks the validator which values are secret. Without one, it sends no values.
    let validator = values.then(|| Box::new(app.validator.clone()));
    let stream = EventStream::new(
        watcher,
        staged,
        StreamRecipient::for_request(app, ctx)?,
        validator,
        start,
    );
    let response = stream_response(ctx, stream);

    // Every frame that is sent counts as a read.
    let Some(reader) = reader else {
        return Ok(response);
    };
    let state = app.reader.state().clone();
    Ok(response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            // Without values, a frame shows only that the reader is alive. Index 0 leaves its recorded index as it is.
            let delivered = state.applied_position().filter(|_| values);
            reader.update(delivered.map_or(0, |position| position.index), crate::time::now());
            frame
        }))
    }))
}

/// Opens the operator's stream of all events, so that it can update statuses without polling. The stream carries no
/// values.
pub(crate) async fn open_for_operator(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let scope = WatchScope {
        namespace: NamespacePath::root(),
        recursive: true,
    };
    let filter = Filter {
        kinds: ChangeKinds::ALL,
        keys: KeySelector::All,
    };
    let permit = acquire_permit(app, &Principal::operator())?;
    let start = resolve_start(app, resume_position(ctx)?).await?;
    let staged = StagedWatch::new(None, filter, start.position().index);
    let watcher = app.feed.watch(permit, scope, staged.feed_filter(), start.position());
    let stream = EventStream::new(watcher, staged, StreamRecipient::Operator, None, start);
    Ok(stream_response(ctx, stream))
}

/// Wraps `stream` in a response. While it lasts, the watch limit bounds its connection instead of the connection limit.
fn stream_response(ctx: &RequestContext, stream: EventStream) -> Response<Body> {
    let mut response = Response::new(stream.into_body());
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(ACCEL_BUFFERING, HeaderValue::from_static("no"));
    if ctx.release_connection_slot() {
        // The connection gave up its slot, so it cannot serve another request.
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
        // This lets the server take the idle connection over from hyper, which frees hyper's buffers.
        response.extensions_mut().insert(LongLived);
        return response;
    }
    // An HTTP/2 connection carries other requests too, so it gives up its slot only until the stream ends.
    let parked = ctx.park_connection();
    response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            // Keeps the guard alive until the body is dropped.
            let _parked = &parked;
            frame
        }))
    })
}

fn parse_kinds(ctx: &RequestContext) -> Result<ChangeKinds, Problem> {
    let Some(text) = ctx.parameter("types") else {
        return Ok(ChangeKinds::VALUES);
    };
    let allowed = "values, workflow, governance";
    ChangeKinds::parse(text).ok_or_else(|| bad_parameter("types", "must be a list of known types").limit(allowed))
}

/// Parses the position to resume after, from `Last-Event-ID` or the `from` parameter.
fn resume_position(ctx: &RequestContext) -> Result<Option<AuditPosition>, Problem> {
    let form = "INDEX or INDEX.SEQ";
    if let Some(id) = ctx.headers().get(LAST_EVENT_ID).filter(|id| !id.is_empty()) {
        let position = id.to_str().ok().and_then(parse_position);
        let detail = "Last-Event-ID must be the id of an event";
        let problem = Problem::new(ProblemType::InvalidParameter, detail).field("Last-Event-ID");
        return position.map(Some).ok_or_else(|| problem.limit(form));
    }
    let Some(text) = ctx.parameter("from") else {
        return Ok(None);
    };
    let problem = || bad_parameter("from", "must be a log index or the id of an event").limit(form);
    parse_position(text).map(Some).ok_or_else(problem)
}

/// Returns 404 unless the caller may read `namespace`. Catches up with the leader before failing, in case the role was
/// only just granted.
pub(super) async fn check_readable(app: &App, ctx: &RequestContext, namespace: &NamespacePath) -> Result<(), Problem> {
    let actor = ctx.authenticated()?;
    let readable = || {
        let namespaces = app.reader.state().namespaces();
        namespaces.contains_key(namespace) && is_allowed(&namespaces, actor, Action::ReadPublished, namespace)
    };
    if readable() {
        return Ok(());
    }
    app.read_barrier().await?;
    if readable() {
        return Ok(());
    }
    let detail = "the path names no namespace that the caller may read";
    Err(Problem::new(ProblemType::NotFound, detail))
}

/// Takes a watch permit, or fails if the node or the principal is at its watch limit.
pub(super) fn acquire_permit(app: &App, principal: &Principal) -> Result<WatchPermit, Problem> {
    let (permit, limits) = (app.feed.try_acquire_permit(principal), app.feed.limits());
    permit.map_err(|exceeded| match exceeded {
        WatchLimitExceeded::Node => {
            let detail = "the node is at its watch limit; try another node";
            Problem::new(ProblemType::Overloaded, detail).limit(limits.limit_for(exceeded).format_value())
        }
        WatchLimitExceeded::Principal => {
            let detail = "the caller is at the per-principal watch limit of this node";
            Problem::new(ProblemType::RateLimited, detail).limit(limits.limit_for(exceeded).format_value())
        }
    })
}

/// Determines where a watch starts. A position beyond this node's applied index may come from a more up-to-date node,
/// so this catches up before concluding that the position belongs to a different log.
pub(super) async fn resolve_start(app: &App, resume_after: Option<AuditPosition>) -> Result<WatchStart, Problem> {
    let applied = app
        .reader
        .state()
        .applied_position()
        .map_or(0, |position| position.index);
    if resume_after.is_some_and(|resume_after| resume_after.index > applied) {
        app.read_barrier().await?;
    }
    let start = app.feed.resolve_start(resume_after).await;
    start.map_err(|error| storage_problem(&error))
}
