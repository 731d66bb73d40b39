//! Routes every HTTP request, on every port, through the same steps:
//!
//! 1. Check the cluster version and the limits of headers and connections, and take a concurrency slot.
//! 2. Authenticate the caller as the route table requires.
//! 3. For a long poll, wait for a change.
//! 4. Run the route's handler, with a timeout and a panic guard.
//! 5. Write the access log, add trace IDs, record metrics, and turn an error into a problem response.
//!
//! Paths outside the route table go to an axum router, which skips steps 1 to 4. It serves the console's files,
//! redirects unversioned paths, and rejects the rest. The table itself is matched with `matchit`, as axum would do, but
//! without decoding path parameters that no handler reads and boxing each request's future twice more.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::extract::State;
use axum::routing::{any, get};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::{Access, Method, Port, ROUTES, Route, RouteId};
use confman_views::permissions::Permissions;
use confman_views::request_names::ReadableNames;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::header::{ALLOW, CONTENT_LENGTH};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Request, Response};
use tokio::time::timeout;

use super::extract::concurrency::RequestSlot;
use super::extract::context::{Caller, RequestContext};
use super::extract::proof;
use super::extract::reservation::BodyReservation;
use super::middleware::observe::RequestObserver;
use super::middleware::{access_log, login};
use super::response::reply;
use super::routes::{
    activity, adapter, admin, audit, azure, backups, comments, config, console, consul, deploys, drafts, effective,
    encryption_keys, erasures, health, history, identity, internal, keys, merge, namespaces, now, parse, poll,
    projection, promotion, publications, publish_requests, readers, reset_time, rollback, rollouts, schemas, search,
    spring, stamp_keys, unversioned, watch, whoami,
};
use super::served::until_answered;
use super::{App, SharedApp};
use crate::auth::notes;
use crate::net::serve::connections::Connection;
use crate::net::serve::responder::{Client, Responder};
use crate::shares::Quota;
use crate::telemetry::trace::Trace;

/// The route label in metrics for requests that match no route.
const NO_ROUTE: &str = "none";
/// The method label in metrics for requests whose method could be arbitrary text.
const ANY_METHOD: &str = "any";

/// The routes of a port by path. Those that share a path differ in their method.
type RouteTable = matchit::Router<Vec<&'static Route>>;
/// Steps 1 and 2 for one request.
type Admission = BoxFuture<'static, Result<(RequestContext, Body), Problem>>;

struct PortRouter {
    app: SharedApp,
    table: RouteTable,
    other_paths: Router,
}

impl Responder for PortRouter {
    fn respond(&self, request: Request<Body>, client: Client) -> BoxFuture<'static, Response<Body>> {
        let Ok(routes) = self.table.at(request.uri().path()).map(|found| found.value) else {
            return self.other_paths.respond(request, client);
        };
        let is_head = request.method() == http::Method::HEAD;
        let method = if is_head {
            Method::Get.name()
        } else {
            request.method().as_str()
        };
        if let Some(route) = routes.iter().copied().find(|route| route.method.name() == method) {
            return serve(SharedApp::clone(&self.app), route, request, client);
        }

        let mut response = reject_method(&self.app, &request);
        if let Ok(allowed) = HeaderValue::try_from(allowed_methods(routes)) {
            response.headers_mut().insert(ALLOW, allowed);
        }
        frame_body(&mut response, is_head);
        std::future::ready(response).boxed()
    }
}

pub(crate) fn build_router(app: SharedApp, port: Port) -> Arc<dyn Responder> {
    Arc::new(PortRouter {
        table: build_table(port),
        other_paths: route_other_paths(SharedApp::clone(&app), port),
        app,
    })
}

fn build_table(port: Port) -> RouteTable {
    let routes = || ROUTES.iter().filter(move |route| route.port == port);
    let mut table = RouteTable::new();
    for route in routes() {
        let at_path: Vec<&'static Route> = routes().filter(|other| other.pattern == route.pattern).collect();
        if at_path.first().is_some_and(|first| first.id == route.id)
            && let Err(error) = table.insert(route.pattern, at_path)
        {
            tracing::error!(%error, route = route.pattern, "a route is not served");
        }
    }
    table
}

fn route_other_paths(app: SharedApp, port: Port) -> Router {
    let mut router = Router::new();
    for pattern in console::PATTERNS.into_iter().filter(|_| port == Port::Public) {
        let handler = async move |State(app): State<SharedApp>, request: Request<Body>| {
            let observer = RequestObserver::begin(Method::Get.name(), pattern, request.headers());
            let mut response = console::serve_file(&app, &request);
            observer.end(&app.metrics, Duration::ZERO, &mut response);
            response
        };
        router = router.route(pattern, get(handler));
    }
    for pattern in unversioned::PATTERNS.into_iter().filter(|_| port == Port::Public) {
        let handler = async move |State(app): State<SharedApp>, request: Request<Body>| {
            let observer = RequestObserver::begin(ANY_METHOD, pattern, request.headers());
            let mut response = unversioned::redirect(request.uri())
                .unwrap_or_else(|problem| problem_response(&app, problem, request.uri().path(), &observer));
            observer.end(&app.metrics, Duration::ZERO, &mut response);
            response
        };
        router = router.route(pattern, any(handler));
    }
    router
        .fallback(handle_unknown_route)
        .method_not_allowed_fallback(handle_wrong_method)
        .with_state(app)
}

/// The `Allow` header of a path with these `routes`.
fn allowed_methods(routes: &[&Route]) -> String {
    let names = routes.iter().map(|route| match route.method {
        Method::Get => "GET,HEAD",
        Method::Put | Method::Patch | Method::Delete | Method::Post => route.method.name(),
    });
    names.collect::<Vec<_>>().join(",")
}

/// Removes the body of a response to HEAD. hyper adds `Content-Length` only to a response that still has a body.
fn frame_body(response: &mut Response<Body>, is_head: bool) {
    let length = response.body().size_hint().exact();
    if let Some(length) = length.filter(|length| is_head || *length == 0) {
        response.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(length));
    }
    if is_head {
        *response.body_mut() = Body::empty();
    }
}

/// The future is most of the memory of a waiting long poll. So it is no `async fn`, which would keep room for its
/// arguments twice, and the steps before and after the wait are boxed.
fn serve(
    app: SharedApp,
    route: &'static Route,
    request: Request<Body>,
    client: Client,
) -> BoxFuture<'static, Response<Body>> {
    let observer = RequestObserver::begin(route.method.name(), route.pattern, request.headers());
    let trace = observer.trace().clone();
    let (uri, address) = (request.uri().clone(), client.address);
    let is_head = request.method() == http::Method::HEAD;
    let admission = admit(SharedApp::clone(&app), route, trace.clone(), request, client).boxed();

    let respond = async move {
        // A long poll has its own time limit, in addition to the request timeout.
        let time_limit = limits::REQUEST_TIMEOUT.duration() + poll::extra_timeout(route, &uri);
        let mut waited = Duration::ZERO;
        let work = AssertUnwindSafe(handle(&app, admission, &mut waited)).catch_unwind();
        let result = match timeout(time_limit, work).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => {
                tracing::error!(route = route.pattern, "a handler panicked");
                Err(Problem::new(ProblemType::Internal, "the node failed; its log says why"))
            }
            Err(_) => Err(timeout_problem(route).limit(limits::REQUEST_TIMEOUT.format_value())),
        };
        access_log::record(route, uri.path(), address, &result);
        let mut response = result.unwrap_or_else(|problem| problem_response(&app, problem, uri.path(), &observer));
        observer.end(&app.metrics, waited, &mut response);
        frame_body(&mut response, is_head);
        response
    };
    trace.scope(notes::scope(respond)).boxed()
}

fn timeout_problem(route: &Route) -> Problem {
    match route.method {
        Method::Get => Problem::new(ProblemType::RequestTimeout, "the request took too long"),
        // The body timeout is shorter than this one, so the body did arrive and the write may have been applied, or may
        // still be.
        Method::Put | Method::Patch | Method::Delete | Method::Post => Problem::new(
            ProblemType::OutcomeUnknown,
            "the request timed out; it may have taken effect, or still do so",
        ),
    }
}

async fn handle_unknown_route(State(app): State<SharedApp>, request: Request<Body>) -> Response<Body> {
    reject_unrouted(&app, ProblemType::NotFound, "there is no such route", &request)
}

async fn handle_wrong_method(State(app): State<SharedApp>, request: Request<Body>) -> Response<Body> {
    reject_method(&app, &request)
}

fn reject_method(app: &App, request: &Request<Body>) -> Response<Body> {
    let detail = "the route does not take this method";
    reject_unrouted(app, ProblemType::MethodNotAllowed, detail, request)
}

fn reject_unrouted(app: &App, kind: ProblemType, detail: &str, request: &Request<Body>) -> Response<Body> {
    let observer = RequestObserver::begin(ANY_METHOD, NO_ROUTE, request.headers());
    let specific = adapter::unrouted_problem(request.method(), request.uri().path());
    let problem = specific.unwrap_or_else(|| Problem::new(kind, detail));
    let mut response = problem_response(app, problem, request.uri().path(), &observer);
    observer.end(&app.metrics, Duration::ZERO, &mut response);
    response
}

fn problem_response(app: &App, mut problem: Problem, path: &str, observer: &RequestObserver) -> Response<Body> {
    problem.instance = Some(path.to_owned());
    problem.trace_id = Some(observer.trace().id().to_owned());
    observer.record_problem(&app.metrics, &problem);
    reply::problem(&problem)
}

/// Admits, authenticates and dispatches a request. Sets `waited` to the time spent in a long poll.
async fn handle(app: &App, admission: Admission, waited: &mut Duration) -> Result<Response<Body>, Problem> {
    let (mut ctx, body) = admission.await?;
    let result = handle_admitted(app, &mut ctx, body, waited).await;
    if !result.as_ref().is_ok_and(access_log::is_plain) {
        access_log::note_caller(&ctx.caller);
    }
    result.map_err(|problem| {
        let problem = super::nested_keys::explain(app, &ctx, problem);
        let problem = super::namesakes::explain(app, &ctx, problem);
        with_request_names(app, &ctx.caller, problem)
    })
}

/// Adds the names of the requests whose IDs `problem` mentions.
///
/// A 404 is left alone, so that it repeats only what the caller sent. So are 429 and 5xx, because an overloaded or
/// failing node should do no further reads.
fn with_request_names(app: &App, caller: &Caller, mut problem: Problem) -> Problem {
    if matches!(problem.status, 404 | 429 | 500..) {
        return problem;
    }
    let reader: Option<&dyn Permissions> = match caller {
        Caller::Known(caller, _) => Some(&**caller),
        Caller::Operator => None,
        Caller::Anyone | Caller::Anonymous(_) => return problem,
    };
    let state = app.reader.state();
    state.read(|view| ReadableNames::new(view, reader).add_to(&mut problem.detail));
    problem
}

async fn handle_admitted(
    app: &App,
    ctx: &mut RequestContext,
    body: Body,
    waited: &mut Duration,
) -> Result<Response<Body>, Problem> {
    let route = ctx.route;
    if let Some(unchanged) = poll::run_long_poll(app, ctx, waited).await? {
        return Ok(unchanged);
    }
    if !waited.is_zero() {
        // The credential may have expired or been revoked during the long poll.
        ctx.caller = Box::pin(authenticate(app, route, ctx.head(), &ctx.client)).await?;
    }
    if route.access == Access::Known && route.method != Method::Get {
        let principal = ctx.authenticated()?.person.principal.clone();
        ctx.reservation = Some(BodyReservation::new(app.bodies.clone(), principal));
    }
    dispatch(app, ctx, body).await
}

async fn admit(
    app: SharedApp,
    route: &'static Route,
    trace: Trace,
    request: Request<Body>,
    client: Client,
) -> Result<(RequestContext, Body), Problem> {
    check_header_limits(request.headers())?;
    super::floor::check_route(app.reader.state(), route.id)?;
    let (head, body) = request.into_parts();
    if route.access != Access::Open && client.connection.is_over_limit() {
        return Err(connection_limit_problem(&client.connection));
    }
    // Drop any body sent with a GET, so that it is not kept in memory while the read waits.
    let body = if route.method == Method::Get {
        drop(body);
        Body::empty()
    } else {
        body
    };
    // Take the concurrency slot before authenticating, because authentication costs CPU time too.
    let slot = acquire_slot(&app, route, &client)?;
    let caller = authenticate(&app, route, &head, &client).await?;
    proof::check_head(&caller, &head)?;
    Ok((
        RequestContext::from_head(route, caller, client, trace, slot, head)?,
        body,
    ))
}

/// Takes a concurrency slot. Probes and metrics need none, so that they keep working under overload.
fn acquire_slot(app: &App, route: &Route, client: &Client) -> Result<Option<RequestSlot>, Problem> {
    let limiter = match route.access {
        Access::Open => return Ok(None),
        Access::Known => &app.public_limiter,
        Access::Operator => &app.internal_limiter,
    };
    let is_proxy = client.connection.is_proxy(client.address);
    let quota = if is_proxy { Quota::Unlimited } else { Quota::Fair };
    RequestSlot::acquire_within(quota, limiter, client.address).map(Some)
}

/// Boxes each handler by itself. One future for all routes would have the size of the largest, and copying it is slow.
#[expect(clippy::too_many_lines, reason = "one line for each route")]
fn dispatch<'a>(app: &'a App, ctx: &'a RequestContext, body: Body) -> BoxFuture<'a, Result<Response<Body>, Problem>> {
    match ctx.route.id {
        RouteId::ListRoot | RouteId::ReadConfig => until_answered(move || config::read(app, ctx)).boxed(),
        RouteId::WriteConfig => config::write(app, ctx, body).boxed(),
        RouteId::DeleteConfig => config::delete::delete(app, ctx, body).boxed(),
        RouteId::DescribeConfig => config::meta::patch(app, ctx, body).boxed(),
        RouteId::EffectiveRoot | RouteId::Effective => until_answered(move || effective::read(app, ctx)).boxed(),

        RouteId::Spring | RouteId::SpringLabelled | RouteId::SpringFile => {
            until_answered(move || spring::read(app, ctx)).boxed()
        }
        RouteId::ConsulRoot | RouteId::ConsulKv => until_answered(move || consul::read(app, ctx)).boxed(),
        RouteId::ConsulLeader | RouteId::ConsulPeers | RouteId::ConsulServices | RouteId::ConsulAgent => {
            async move { consul::read_status(app, ctx) }.boxed()
        }
        RouteId::AzureList | RouteId::AzureKey => until_answered(move || azure::read(app, ctx)).boxed(),

        RouteId::ReadersRoot | RouteId::Readers => readers::list(app, ctx).boxed(),
        RouteId::RolloutRoot | RouteId::Rollout => rollouts::read(app, ctx).boxed(),
        RouteId::DecideRolloutRoot | RouteId::DecideRollout => rollouts::decide(app, ctx, body).boxed(),
        RouteId::RolloutState => rollouts::read_for_operator(app, ctx).boxed(),
        RouteId::ObserveRollout => rollouts::observe(app, ctx, body).boxed(),

        RouteId::PublishDeploy => deploys::publish(app, ctx, body).boxed(),
        RouteId::ReadDeploy => deploys::read(app, ctx).boxed(),
        RouteId::WithdrawDeploy => deploys::withdraw(app, ctx, body).boxed(),
        RouteId::AdmitDeploy => deploys::admit(app, ctx, body).boxed(),
        RouteId::AdmitSecrets => deploys::find_secrets(app, ctx, body).boxed(),
        RouteId::MoveRollout => internal::move_rollout(app, ctx, body).boxed(),

        RouteId::ActivityRoot | RouteId::Activity => activity::list(app, ctx).boxed(),
        RouteId::ReportFailedDeploys => now::report_deploys(app, ctx, body).boxed(),
        RouteId::Now => now::read(app, ctx).boxed(),
        RouteId::SearchRoot | RouteId::Search => search::list(app, ctx).boxed(),

        RouteId::ActivateStandby => publish_requests::decide::activate(app, ctx, body).boxed(),
        RouteId::DismissApproval => publish_requests::decide::dismiss(app, ctx, body).boxed(),
        RouteId::AddComment => comments::add(app, ctx, body).boxed(),
        RouteId::ListComments => comments::list(app, ctx).boxed(),
        RouteId::ListRevisions => publish_requests::revisions::read(app, ctx).boxed(),
        RouteId::Merge => merge::merge(app, ctx, body).boxed(),
        RouteId::PromotionSource => promotion::read_source(app, ctx, body).boxed(),
        RouteId::PromotionPlan => promotion::read_plan(app, ctx, body).boxed(),

        RouteId::History => history::read(app, ctx).boxed(),
        RouteId::DraftsRoot | RouteId::ReadDraft => drafts::read(app, ctx).boxed(),
        RouteId::WriteDraft => drafts::write(app, ctx, body).boxed(),
        RouteId::DeleteDraft => drafts::delete(app, ctx, body).boxed(),
        RouteId::ListPublishRequests => publish_requests::list::read(app, ctx).boxed(),
        RouteId::OpenPublishRequest => publish_requests::open::open(app, ctx, body).boxed(),
        RouteId::DecidePublishRequest => publish_requests::decide::decide(app, ctx, body).boxed(),
        RouteId::Parse => parse::parse(app, ctx, body).boxed(),
        RouteId::RollBack => rollback::roll_back(app, ctx, body).boxed(),
        RouteId::AdminRollBack => rollback::roll_back_from_body(app, ctx, body).boxed(),

        RouteId::ListNamespaces => namespaces::list(app, ctx).boxed(),
        RouteId::ListSchemas => schemas::list(app, ctx).boxed(),
        RouteId::CreateNamespace => namespaces::create(app, ctx, body).boxed(),
        RouteId::ReadNamespace => namespaces::read(app, ctx).boxed(),
        RouteId::WriteNamespace => namespaces::write(app, ctx, body).boxed(),
        RouteId::DeleteNamespace => namespaces::delete(app, ctx, body).boxed(),
        RouteId::DeleteSchema => schemas::delete(app, ctx, body).boxed(),
        RouteId::ReadSchema => schemas::read(app, ctx).boxed(),
        RouteId::WriteSchema => schemas::write(app, ctx, body).boxed(),

        RouteId::ReadPublishRequest => publish_requests::read(app, ctx).boxed(),
        RouteId::AuditRoot | RouteId::Audit | RouteId::AdminAuditRoot | RouteId::AdminAudit => {
            audit::read(app, ctx).boxed()
        }
        RouteId::WatchRoot | RouteId::Watch => watch::open(app, ctx).boxed(),
        RouteId::VerifyAudit => audit::verify::verify(app, ctx).boxed(),

        RouteId::IssueKey => keys::issue(app, ctx, body).boxed(),
        RouteId::ListKeys => keys::list(app, ctx).boxed(),
        RouteId::RevokeKey => keys::revoke(app, ctx, body).boxed(),
        RouteId::ClusterStatus => admin::read_status(app, ctx).boxed(),
        RouteId::ReadIdentity => identity::read(app, ctx).boxed(),
        RouteId::WriteIdentity => identity::write(app, ctx, body).boxed(),
        RouteId::ReadStampKeys => stamp_keys::read(app, ctx).boxed(),
        RouteId::AddStampKey => stamp_keys::add(app, ctx, body).boxed(),

        RouteId::SearchErasable => erasures::search(app, ctx, body).boxed(),
        RouteId::Erase => erasures::erase(app, ctx, body).boxed(),
        RouteId::EncryptionKeys => encryption_keys::list(app, ctx).boxed(),
        RouteId::ResetTime => reset_time::reset(app, ctx, body).boxed(),
        RouteId::Reencrypt => encryption_keys::reencrypt(app, ctx, body).boxed(),

        RouteId::ChangeMembership => admin::change_membership(app, ctx, body).boxed(),
        RouteId::TransferLeader => admin::transfer_leader(app, ctx, body).boxed(),
        RouteId::TakeSnapshot => admin::take_snapshot(app, ctx, body).boxed(),
        RouteId::TakeBackup => backups::take(app, ctx, body).boxed(),
        RouteId::ListBackups => backups::list(app, ctx).boxed(),

        RouteId::Whoami => async move { whoami::read(app, ctx) }.boxed(),
        RouteId::OpenApi => async move { Ok(health::serve_openapi()) }.boxed(),
        RouteId::Health => async move { health::liveness_probe() }.boxed(),
        RouteId::Ready => health::readiness_probe(app, ctx).boxed(),
        RouteId::Metrics => async move { health::serve_metrics(app) }.boxed(),

        RouteId::InternalStatus => internal::read_status(app).boxed(),
        RouteId::Initialise => internal::initialise(app, ctx, body).boxed(),
        RouteId::ChangeMembers => internal::change_membership(app, ctx, body).boxed(),
        RouteId::BeginBackup => internal::begin_backup(app).boxed(),
        RouteId::LeaveService => internal::leave_service(app).boxed(),
        RouteId::MoveLeader => internal::transfer_leader(app, ctx, body).boxed(),
        RouteId::RegisterStampKey => internal::register_stamp_key(app, ctx, body).boxed(),
        RouteId::RetireStampKey => internal::retire_stamp_key(app, ctx, body).boxed(),
        RouteId::StampKeys => internal::list_stamp_keys(app).boxed(),
        RouteId::GovernCluster => internal::govern_cluster(app, ctx, body).boxed(),
        RouteId::ClusterStanding => internal::read_cluster_status(app).boxed(),

        RouteId::DeclareNamespace => internal::declare_namespace(app, ctx, body).boxed(),
        RouteId::Namespaces => internal::list_namespaces(app, ctx).boxed(),
        RouteId::NamespaceStanding => projection::namespace_status(app, ctx).boxed(),
        RouteId::CompareValues => super::routes::compare::compare(app, ctx, body).boxed(),
        RouteId::ManagedKeys => super::routes::compare::list_managed_keys(app, ctx).boxed(),
        RouteId::RecordManualChange => super::routes::manual_changes::record(app, ctx, body).boxed(),
        RouteId::RecordManagedKeys => super::routes::compare::record_managed_keys(app, ctx, body).boxed(),
        RouteId::Projection => projection::read(app, ctx).boxed(),
        RouteId::Publications => publications::list(app, ctx).boxed(),
        RouteId::Follow => watch::open_for_operator(app, ctx).boxed(),
        RouteId::ReleaseNamespace => internal::release_namespace(app, ctx, body).boxed(),

        RouteId::SubmitRequest => internal::submit(app, ctx, body).boxed(),
        RouteId::PublishRequests => internal::list_publish_requests(app, ctx).boxed(),
        RouteId::PublishRequest => internal::read_publish_request(app, ctx).boxed(),
        RouteId::ActOnRequest => internal::act_on_request(app, ctx, body).boxed(),
    }
}

async fn authenticate(app: &App, route: &Route, head: &Parts, client: &Client) -> Result<Caller, Problem> {
    match route.access {
        Access::Open => Ok(Caller::Anyone),
        // The internal port's TLS handshake only accepts the operator's client certificate.
        Access::Operator => Ok(Caller::Operator),
        Access::Known => login::log_in(&app.authenticator, route, head, client).await,
    }
}

fn check_header_limits(headers: &HeaderMap) -> Result<(), Problem> {
    let problem = |detail: String| Problem::new(ProblemType::HeaderTooLarge, detail).field("header");
    if headers.len() > limits::HEADER_LINES.value {
        let detail = format!("the header has {} lines", headers.len());
        return Err(problem(detail).limit(limits::HEADER_LINES.format_value()));
    }
    let bytes: usize = headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + 4)
        .sum();
    if bytes > limits::HEADER.value {
        let detail = format!("the header has {bytes} bytes");
        return Err(problem(detail).limit(limits::HEADER.format_value()));
    }
    Ok(())
}

fn connection_limit_problem(connection: &Connection) -> Problem {
    let detail = "the node is at its connection limit for your address; nothing was done";
    Problem::new(ProblemType::Overloaded, detail).limit(connection.connection_limit().format_value())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_route_is_found_by_its_path_and_method() {
        for port in [Port::Public, Port::Internal, Port::Metrics] {
            let table = build_table(port);
            for route in ROUTES.iter().filter(|route| route.port == port) {
                let path = route.pattern.replace(['{', '*', '}'], "");
                let at_path = table.at(&path).expect("a known path").value.iter();
                let found = at_path.filter(|found| found.method == route.method);
                assert_eq!(found.map(|found| found.id).collect::<Vec<_>>(), [route.id], "{path}");
            }
        }
    }

    #[test]
    fn route_table_hides_no_other_path() {
        let table = build_table(Port::Public);
        for pattern in console::PATTERNS.into_iter().chain(unversioned::PATTERNS) {
            for rest in ["a", "a/b", "a/b/c"] {
                assert!(table.at(&pattern.replace("{*path}", rest)).is_err(), "{pattern}");
            }
        }
    }

    #[test]
    fn allowed_methods_include_head() {
        let table = build_table(Port::Public);
        let routes = table.at("/api/v1/config/shop/key").expect("a known path").value;
        assert_eq!(allowed_methods(routes), "GET,HEAD,PUT,DELETE,PATCH");
    }

    #[test]
    fn response_to_head_has_the_length_but_no_body() {
        let mut response = Response::new(Body::from("value"));
        frame_body(&mut response, true);
        assert_eq!(response.headers()[CONTENT_LENGTH], "5");
        assert!(response.body().is_end_stream());
    }
}
