//! Routes every HTTP request, on every port, through the same steps:
//!
//! 1. Check the cluster version and the limits of headers and connections, and take a concurrency slot.
//! 2. Authenticate the caller as the route table requires.
//! 3. For a long poll, wait for a change.
//! 4. Run the route's handler, with a timeout and a panic guard.
//! 5. Write the access log, add trace IDs, record metrics, and turn an error into a problem response.
//!
//! Paths outside the route table are rejected, except for the console's files and redirects of unversioned paths, which
//! skip steps 1 to 4.

use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::routing::{MethodFilter, any, on, on_service};
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::{Access, Method, Port, ROUTES, Route, RouteId};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::request::Parts;
use http::{HeaderMap, Request, Response};
use tokio::time::timeout;
use tower::service_fn;

use super::extract::concurrency::RequestSlot;
use super::extract::context::{Caller, RequestContext};
use super::extract::proof;
use super::extract::reservation::BodyReservation;
use super::middleware::observe::RequestObserver;
use super::middleware::{access_log, login};
use super::request_names::ReadableNames;
use super::response::reply;
use super::routes::{
    activity, adapter, admin, audit, azure, backups, comments, config, console, consul, deploys, drafts, effective,
    encryption_keys, erasures, health, history, identity, internal, keys, merge, namespaces, now, parse, poll,
    projection, promotion, publications, publish_requests, readers, reset_time, rollback, rollouts, schemas, search,
    spring, stamp_keys, unversioned, watch, whoami,
};
use super::{App, SharedApp};
use crate::auth::notes;
use crate::net::remote::RemoteAddress;
use crate::net::serve::connections::Connection;
use crate::shares::Quota;
use crate::telemetry::trace::Trace;

/// The route label in metrics for requests that match no route.
const NO_ROUTE: &str = "none";
/// The method label in metrics for requests whose method could be arbitrary text.
const ANY_METHOD: &str = "any";

pub(crate) fn build_router(app: SharedApp, port: Port) -> Router {
    let mut router = Router::new();
    for route in ROUTES.iter().filter(|route| route.port == port) {
        // A plain service, because the future of an axum handler would add a kibibyte to every waiting request.
        let app = SharedApp::clone(&app);
        let service =
            service_fn(move |request| serve_traced(SharedApp::clone(&app), route, request).map(Ok::<_, Infallible>));
        router = router.route(route.pattern, on_service(method_filter(route.method), service));
    }
    for pattern in console::PATTERNS.into_iter().filter(|_| port == Port::Public) {
        let handler = async move |State(app): State<SharedApp>, request: Request<Body>| {
            let observer = RequestObserver::begin(Method::Get.name(), pattern, request.headers());
            let mut response = console::serve_file(&app, &request);
            observer.end(&app.metrics, Duration::ZERO, &mut response);
            response
        };
        router = router.route(pattern, on(MethodFilter::GET, handler));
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

fn method_filter(method: Method) -> MethodFilter {
    match method {
        Method::Get => MethodFilter::GET,
        Method::Put => MethodFilter::PUT,
        Method::Patch => MethodFilter::PATCH,
        Method::Delete => MethodFilter::DELETE,
        Method::Post => MethodFilter::POST,
    }
}

fn serve_traced(app: SharedApp, route: &'static Route, request: Request<Body>) -> impl Future<Output = Response<Body>> {
    let observer = RequestObserver::begin(route.method.name(), route.pattern, request.headers());
    let trace = observer.trace().clone();
    trace.scope(notes::scope(Box::pin(respond(app, route, observer, Box::new(request)))))
}

async fn respond(
    app: SharedApp,
    route: &'static Route,
    observer: RequestObserver,
    request: Box<Request<Body>>,
) -> Response<Body> {
    let uri = request.uri().clone();
    let remote = request.extensions().get::<RemoteAddress>().copied();
    // A long poll has its own time limit, in addition to the request timeout.
    let time_limit = limits::REQUEST_TIMEOUT.duration() + poll::extra_timeout(route, &uri);
    let mut waited = Duration::ZERO;
    let handled = handle(&app, route, observer.trace(), request, &mut waited);
    let work = AssertUnwindSafe(handled).catch_unwind();
    let result = match timeout(time_limit, work).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) => {
            tracing::error!(route = route.pattern, "a handler panicked");
            Err(Problem::new(ProblemType::Internal, "the node failed; its log says why"))
        }
        Err(_) => Err(timeout_problem(route).limit(limits::REQUEST_TIMEOUT.format_value())),
    };
    access_log::record(route, uri.path(), remote, &result);
    let mut response = result.unwrap_or_else(|problem| problem_response(&app, problem, uri.path(), &observer));
    observer.end(&app.metrics, waited, &mut response);
    response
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
    let detail = "the route does not take this method";
    reject_unrouted(&app, ProblemType::MethodNotAllowed, detail, &request)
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

/// Admits, authenticates and dispatches `request`. Sets `waited` to the time spent in a long poll.
///
/// This future is most of the memory of a waiting long poll, so the steps before and after the wait are boxed.
async fn handle(
    app: &App,
    route: &'static Route,
    trace: &Trace,
    request: Box<Request<Body>>,
    waited: &mut Duration,
) -> Result<Response<Body>, Problem> {
    let (mut ctx, body) = Box::pin(admit(app, route, trace, request)).await?;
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
    let reader = match caller {
        Caller::Known(caller, _) => Some(caller.as_ref()),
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
        ctx.caller = Box::pin(authenticate(app, route, ctx.head())).await?;
    }
    if route.access == Access::Known && route.method != Method::Get {
        let principal = ctx.authenticated()?.person.principal.clone();
        ctx.reservation = Some(BodyReservation::new(app.bodies.clone(), principal));
    }
    dispatch(app, ctx, body).await
}

async fn admit(
    app: &App,
    route: &'static Route,
    trace: &Trace,
    request: Box<Request<Body>>,
) -> Result<(RequestContext, Body), Problem> {
    check_header_limits(request.headers())?;
    super::floor::check_route(app.reader.state(), route.id)?;
    let (head, body) = request.into_parts();
    if route.access != Access::Open
        && let Some(connection) = head.extensions.get::<Connection>()
        && connection.is_over_limit()
    {
        return Err(connection_limit_problem(connection));
    }
    // Drop any body sent with a GET, so that it is not held in memory while the read waits.
    let body = if route.method == Method::Get {
        drop(body);
        Body::empty()
    } else {
        body
    };
    // Take the concurrency slot before authenticating, because authentication costs CPU time too.
    let slot = acquire_slot(app, route, &head)?;
    let caller = authenticate(app, route, &head).await?;
    proof::check_head(&caller, &head)?;
    Ok((
        RequestContext::from_head(route, caller, trace.clone(), slot, head)?,
        body,
    ))
}

/// Takes a concurrency slot. Probes and metrics need none, so that they keep working under overload.
fn acquire_slot(app: &App, route: &Route, head: &Parts) -> Result<Option<RequestSlot>, Problem> {
    let limiter = match route.access {
        Access::Open => return Ok(None),
        Access::Known => &app.public_limiter,
        Access::Operator => &app.internal_limiter,
    };
    let (address, connection) = (RemoteAddress::from_head(head), head.extensions.get::<Connection>());
    let is_proxy = connection.is_some_and(|connection| connection.is_proxy(address));
    let quota = if is_proxy { Quota::Unlimited } else { Quota::Fair };
    RequestSlot::acquire_within(quota, limiter, address).map(Some)
}

/// Boxes each handler by itself. One future for all routes would have the size of the largest, and copying it is slow.
#[expect(clippy::too_many_lines, reason = "one line for each route")]
fn dispatch<'a>(app: &'a App, ctx: &'a RequestContext, body: Body) -> BoxFuture<'a, Result<Response<Body>, Problem>> {
    match ctx.route.id {
        RouteId::ListRoot | RouteId::ReadConfig => config::read(app, ctx).boxed(),
        RouteId::WriteConfig => config::write(app, ctx, body).boxed(),
        RouteId::DeleteConfig => config::delete::delete(app, ctx, body).boxed(),
        RouteId::DescribeConfig => config::meta::patch(app, ctx, body).boxed(),
        RouteId::EffectiveRoot | RouteId::Effective => effective::read(app, ctx).boxed(),

        RouteId::Spring | RouteId::SpringLabelled | RouteId::SpringFile => spring::read(app, ctx).boxed(),
        RouteId::ConsulRoot | RouteId::ConsulKv => consul::read(app, ctx).boxed(),
        RouteId::ConsulLeader | RouteId::ConsulPeers | RouteId::ConsulServices | RouteId::ConsulAgent => {
            async move { consul::read_status(app, ctx) }.boxed()
        }
        RouteId::AzureList | RouteId::AzureKey => azure::read(app, ctx).boxed(),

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
        RouteId::PromotionSource => promotion::source::read(app, ctx, body).boxed(),
        RouteId::PromotionPlan => promotion::plan::read(app, ctx, body).boxed(),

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

async fn authenticate(app: &App, route: &Route, head: &Parts) -> Result<Caller, Problem> {
    match route.access {
        Access::Open => Ok(Caller::Anyone),
        // The internal port's TLS handshake only accepts the operator's client certificate.
        Access::Operator => Ok(Caller::Operator),
        Access::Known => login::log_in(&app.authenticator, route, head).await,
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
