//! The `RequestContext` that the router passes to each handler: caller, route, headers and validated query.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Query;
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_api::routes::Route;
use confman_core::causes::with_causes;
use confman_core::principal::Actor;
use confman_core::text::ToSmolStr as _;
use confman_replication::write::ProposeError;
use http::request::Parts;
use http::{HeaderMap, Uri, Version};
use jiff::SignedDuration;

use super::concurrency::RequestSlot;
use super::reservation::BodyReservation;
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::credential::Credential;
use crate::net::serve::connections::ParkGuard;
use crate::net::serve::responder::Client;
use crate::raft::propose::WriteOrigin;
use crate::raft::read::ReadError;
use crate::shares::Share;
use crate::telemetry::trace::Trace;

/// Every long poll ends by then, because nginx and most load balancers give up on a silent request after 60 seconds.
pub(in crate::http) const LONGEST_WAIT: Duration = Duration::from_secs(55);

/// Who sent a request.
#[derive(Clone, Debug)]
pub enum Caller {
    /// An unidentified caller, on a route that needs no authentication.
    Anyone,
    /// An authenticated user, service account or API key, with the credential that it presented.
    Known(Arc<AuthenticatedCaller>, Credential),
    /// A caller without a credential, on a cluster that allows anonymous reads.
    Anonymous(Arc<AuthenticatedCaller>),
    /// The operator, authenticated by its client certificate.
    Operator,
}

/// Everything about an admitted request except its body.
pub struct RequestContext {
    pub route: &'static Route,
    pub caller: Caller,
    pub(crate) client: Client,
    pub trace: Trace,
    /// The request's concurrency slot; `None` on routes that are exempt from the limit.
    pub slot: Option<RequestSlot>,
    /// The body's share of the memory budget; `None` for reads and for the operator's requests.
    pub(crate) reservation: Option<BodyReservation>,
    head: Parts,
    /// Query parameters, validated against the route.
    query: Vec<(String, String)>,
}

impl RequestContext {
    /// Creates the context. Rejects query parameters that are repeated or unknown to the route.
    pub(crate) fn from_head(
        route: &'static Route,
        caller: Caller,
        client: Client,
        trace: Trace,
        slot: Option<RequestSlot>,
        mut head: Parts,
    ) -> Result<Self, Problem> {
        let query = parse_query(route, &head.uri)?;
        if let Some(uri) = decode_separators(&head.uri) {
            head.uri = uri;
        }
        Ok(Self {
            route,
            caller,
            client,
            trace,
            slot,
            reservation: None,
            head,
            query,
        })
    }

    /// Releases the concurrency slot while awaiting `wait`, then reacquires it.
    pub(crate) async fn without_slot<T>(&self, wait: impl Future<Output = Result<T, Problem>>) -> Result<T, Problem> {
        let Some(slot) = self.slot.as_ref() else {
            return wait.await;
        };
        slot.release();
        let output = wait.await?;
        slot.reacquire()?;
        Ok(output)
    }

    /// Like [`Self::without_slot`], for long waits, which count against the limit on waiting requests.
    pub(crate) async fn long_wait_without_slot<T>(
        &self,
        wait: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        let _waiting = self.begin_waiting()?;
        self.without_slot(wait).await
    }

    /// Counts this request against the limit on waiting requests until the guard is dropped.
    pub(crate) fn begin_waiting(&self) -> Result<Option<Share<IpAddr>>, Problem> {
        self.slot.as_ref().map(RequestSlot::begin_waiting).transpose()
    }

    /// The request path with `%2F` and `%3A` decoded. Other escapes in a key are decoded later, by
    /// `confman_api::target`.
    pub fn path(&self) -> &str {
        self.head.uri.path()
    }

    /// The same path as [`Self::path`], followed by the original query string.
    pub(crate) fn path_and_query(&self) -> String {
        let target = self.head.uri.path_and_query();
        target.map_or_default(ToString::to_string)
    }

    pub fn head(&self) -> &Parts {
        &self.head
    }

    pub fn headers(&self) -> &HeaderMap {
        &self.head.headers
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        let (_, value) = self.query.iter().find(|(given, _)| given == name)?;
        Some(value.as_str())
    }

    /// All query parameters, as name and value pairs.
    pub fn query(&self) -> &[(String, String)] {
        &self.query
    }

    /// Parses a boolean query parameter, which is `false` if absent.
    pub(crate) fn bool_parameter(&self, name: &'static str) -> Result<bool, Problem> {
        match self.parameter(name) {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(bad_parameter(name, "must be true or false")),
        }
    }

    /// Returns `true` for `secrets=masked`.
    pub(crate) fn masks_secrets(&self) -> Result<bool, Problem> {
        match self.parameter("secrets") {
            None => Ok(false),
            Some("masked") => Ok(true),
            Some(_) => Err(bad_parameter("secrets", "must be masked")),
        }
    }

    /// Parses the `consistency` parameter, which defaults to a stale read.
    pub(crate) fn consistency(&self) -> Result<Consistency, Problem> {
        match self.parameter("consistency") {
            None => Ok(Consistency::Stale),
            Some(text) => Consistency::parse(text)
                .ok_or_else(|| bad_parameter("consistency", "must be stale, linearizable or index=N")),
        }
    }

    /// Parses the `maxAge` parameter: the maximum staleness that the client accepts.
    pub(crate) fn max_age(&self) -> Result<Option<Duration>, Problem> {
        self.duration_parameter("maxAge")
    }

    /// Parses the `wait` parameter: how long a long poll may wait for a change.
    pub(crate) fn long_poll_timeout(&self) -> Result<Option<Duration>, Problem> {
        let wait = self.duration_parameter("wait")?;
        let longest = limits::LONG_POLL_WAIT.duration();
        if wait.is_some_and(|wait| wait > longest || wait.as_millis() == 0) {
            return Err(
                bad_parameter("wait", "must be from 1ms to the limit").limit(limits::LONG_POLL_WAIT.format_value())
            );
        }
        Ok(wait.map(|wait| wait.min(LONGEST_WAIT)))
    }

    /// Parses a duration parameter such as `500ms` or `5s`.
    fn duration_parameter(&self, name: &'static str) -> Result<Option<Duration>, Problem> {
        let Some(text) = self.parameter(name) else {
            return Ok(None);
        };
        let duration = parse_duration(text);
        let invalid = || bad_parameter(name, "must be a duration of up to a day").limit("like 500ms or 5s");
        duration.map(Some).ok_or_else(invalid)
    }

    /// Dedicates the connection to this request, so that it no longer counts against the connection limit. Returns
    /// `false` for HTTP/2, where the connection carries other requests too.
    pub(crate) fn release_connection_slot(&self) -> bool {
        if self.head.version >= Version::HTTP_2 {
            return false;
        }
        self.client.connection.release_slot();
        true
    }

    /// Stops counting the connection against the connection limit until the guard is dropped. The request must already
    /// hold a watch permit, so that the watch limit bounds the connection instead.
    pub(crate) fn park_connection(&self) -> ParkGuard {
        self.client.connection.park()
    }

    pub(crate) fn page_limit(&self) -> Result<usize, Problem> {
        let Some(text) = self.parameter("limit") else {
            return Ok(limits::DEFAULT_PAGE_SIZE.value);
        };
        match text.parse() {
            Ok(limit) if (1..=limits::PAGE_SIZE.value).contains(&limit) => Ok(limit),
            _ => {
                Err(bad_parameter("limit", "must be a number from 1 to the limit")
                    .limit(limits::PAGE_SIZE.format_value()))
            }
        }
    }

    /// Returns the caller for authorization checks. Fails with 401 for the operator and on unauthenticated routes.
    pub(crate) fn authenticated(&self) -> Result<&AuthenticatedCaller, Problem> {
        match &self.caller {
            Caller::Known(caller, _) | Caller::Anonymous(caller) => Ok(caller),
            Caller::Anyone | Caller::Operator => Err(missing_credential()),
        }
    }

    pub(crate) fn has_kubernetes_login(&self) -> bool {
        matches!(&self.caller, Caller::Known(_, credential) if credential.login_token().is_some())
    }

    /// Returns the actor to put in a command: the caller's login and IP address.
    pub(crate) fn actor_with_address(&self) -> Result<Actor, Problem> {
        let actor = self.authenticated()?;
        Ok(Actor {
            ip: Some(self.client.address.to_smolstr()),
            ..actor.login.clone()
        })
    }

    /// Returns the credential and trace ID that accompany a write, or 401 without a credential.
    pub(crate) fn write_origin(&self) -> Result<WriteOrigin, Problem> {
        let credential = match &self.caller {
            Caller::Known(_, credential) => credential.clone(),
            Caller::Operator => Credential::Operator,
            Caller::Anyone | Caller::Anonymous(_) => return Err(missing_credential()),
        };
        Ok(WriteOrigin {
            credential,
            trace_id: Some(self.trace.id().into()),
            idempotency: None,
        })
    }
}

/// Decodes `%2F` and `%3A` in the path of `uri`; returns `None` if there are none.
///
/// Clients generated from the `OpenAPI` document encode `/` and `:`, because they treat a parameter as one segment.
/// This runs once, before any handler reads the path; afterwards, only a key may still be encoded.
fn decode_separators(uri: &Uri) -> Option<Uri> {
    let encoded = uri.path();
    // Fast path for almost every request.
    if !encoded.contains('%') {
        return None;
    }
    let separators = [("%2F", "/"), ("%2f", "/"), ("%3A", ":"), ("%3a", ":")];
    let decode = |path: String, (encoded, separator)| path.replace(encoded, separator);
    let path = separators.into_iter().fold(encoded.to_owned(), decode);
    if path == encoded {
        return None;
    }
    let query = uri.query().map_or_default(|query| format!("?{query}"));
    (path + &query).parse().ok()
}

/// Parses a duration such as `500ms` or `5s`, up to a day.
fn parse_duration(text: &str) -> Option<Duration> {
    let duration = Duration::try_from(text.parse::<SignedDuration>().ok()?).ok()?;
    (duration <= Duration::from_hours(24)).then_some(duration)
}

pub(in crate::http) fn parse_query(route: &Route, uri: &Uri) -> Result<Vec<(String, String)>, Problem> {
    if uri.query().is_none_or(str::is_empty) {
        return Ok(Vec::new());
    }
    let malformed = |_| bad_parameter("query", "is not a valid query string");
    let Query(query) = Query::<Vec<(String, String)>>::try_from_uri(uri).map_err(malformed)?;
    for (index, (name, _)) in query.iter().enumerate() {
        let truncated: String = name.chars().take(64).collect();
        if !route.query.iter().any(|parameter| parameter.name == name) {
            let allowed: Vec<_> = route.query.iter().map(|parameter| parameter.name).collect();
            return Err(bad_parameter(&truncated, "is not known here").limit(format!("one of: {}", allowed.join(", "))));
        }
        if query[..index].iter().any(|(earlier, _)| earlier == name) {
            return Err(bad_parameter(&truncated, "is given twice"));
        }
    }
    Ok(query)
}

/// Builds the problem for an invalid query parameter. `reason` completes "the parameter NAME …".
pub(crate) fn bad_parameter(name: &str, reason: &str) -> Problem {
    Problem::new(ProblemType::InvalidParameter, format!("the parameter {name} {reason}")).field(name)
}

/// Rejects the request if it has any of the query parameters in `names`, which do not apply to what its path names.
pub(crate) fn reject_parameters(ctx: &RequestContext, names: &[&str], reason: &str) -> Result<(), Problem> {
    match names.iter().find(|name| ctx.parameter(name).is_some()) {
        Some(name) => Err(bad_parameter(name, reason)),
        None => Ok(()),
    }
}

/// Rejects a request for a single key if it has any of the parameters in `names`, which only apply to namespaces.
/// Call it once the key is found: the path of a missing namespace also reads as a key, and must get a 404.
pub(crate) fn reject_namespace_parameters(ctx: &RequestContext, names: &[&str]) -> Result<(), Problem> {
    reject_parameters(ctx, names, "is for namespaces; the path does not name one")
}

pub(crate) fn missing_credential() -> Problem {
    Problem::new(ProblemType::Unauthorized, "this route needs a credential")
}

/// Builds the 404 that is used for both missing and unreadable resources, so that callers cannot tell them apart.
pub(crate) fn not_found() -> Problem {
    Problem::new(ProblemType::NotFound, "the path names nothing that the caller may read")
}

/// Maps a failure to meet the requested consistency to an HTTP problem.
pub(crate) fn read_problem(error: &ReadError) -> Problem {
    match error {
        ReadError::NoLeader => Problem::new(ProblemType::NoLeader, error.to_string()),
        ReadError::Lagging { .. } => Problem::new(ProblemType::TooStale, error.to_string())
            .field("consistency")
            .limit(limits::INDEX_WAIT_TIMEOUT.format_value()),
        ReadError::Lost { .. } => Problem::new(ProblemType::TooStale, error.to_string()).field("consistency"),
        ReadError::TooStale { max_age, .. } => Problem::new(ProblemType::TooStale, error.to_string())
            .field("maxAge")
            .limit(format!("{} ms", max_age.as_millis())),
    }
}

/// Maps a failed proposal to an HTTP problem.
pub(crate) fn propose_problem(error: &ProposeError) -> Problem {
    let kind = match error {
        ProposeError::NoLeader => ProblemType::NoLeader,
        ProposeError::Overloaded => ProblemType::Overloaded,
        ProposeError::StorageFull => ProblemType::StorageFull,
        ProposeError::Unauthorized(_) => ProblemType::Unauthorized,
        ProposeError::OutcomeUnknown(_) => ProblemType::OutcomeUnknown,
    };
    Problem::new(kind, error.to_string())
}

/// Logs `error` and returns a 500 that says the state cannot be read. If the state is corrupt, the store also stops the
/// node.
pub(crate) fn storage_problem(error: &dyn std::error::Error) -> Problem {
    tracing::error!(error = with_causes(error), "the state cannot be read");
    let detail = "the state cannot be read; the log of the node says why";
    Problem::new(ProblemType::Internal, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_path_separators_are_decoded_once() {
        let read = |uri: &'static str| decode_separators(&Uri::from_static(uri)).map(|uri| uri.to_string());
        let decoded = read("/config/a%2Fb%2fc?from=1%2F2");
        assert_eq!(decoded.as_deref(), Some("/config/a/b/c?from=1%2F2"));
        assert_eq!(read("/namespaces/%3Aroles"), Some("/namespaces/:roles".to_owned()));
        assert_eq!(read("/config/a%2F%2e%2e%2Fb"), Some("/config/a/%2e%2e/b".to_owned()));
        for plain in ["/config/a/b?from=1%2F2", "/config/a%252Fb", "/config/%2e%2e"] {
            assert_eq!(read(plain), None, "{plain}");
        }
    }

    #[test]
    fn duration_requires_number_and_unit() {
        assert_eq!(parse_duration("500ms"), Some(Duration::from_millis(500)));
        assert_eq!(parse_duration("5s"), Some(Duration::from_secs(5)));
        assert_eq!(parse_duration("0s"), Some(Duration::ZERO));
        assert_eq!(parse_duration("1m30s"), Some(Duration::from_secs(90)));
        let malformed = ["", "5", "s", "-5s", "\u{e9}s"];
        let too_long = ["99999999999999999999s", "86401s"];
        for bad in malformed.into_iter().chain(too_long) {
            assert_eq!(parse_duration(bad), None, "{bad:?}");
        }
    }
}
