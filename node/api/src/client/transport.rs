//! The HTTP transport that both clients share. It sends a request to the endpoints in turn, failing over when a node is
//! unreachable or temporarily cannot serve it, and maps every failure to a `ClientError`.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use confman_core::causes::with_causes;
use confman_core::login::RequestHead;
use reqwest::{Method, Proxy, Response, StatusCode, Url};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

use super::login::Session;
use super::{BuildError, ClientError};
use crate::problem::{Problem, ProblemType};

/// Timeout for the TCP connection and its TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The kernel drops a connection whose data stays unacknowledged for this long.
#[cfg(target_os = "linux")]
const TCP_USER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an idle connection stays in the pool. Kept short, so that the client closes it before a restarted node
/// would reset it.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// How often an HTTP/2 connection with open requests is checked. Every request would otherwise keep using a dead one.
const PING_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum size of an error body that is parsed. Nodes never send a larger problem, so such a body is not from a node.
const MAX_PROBLEM_BYTES: usize = 64 * 1024;

/// Response header with the log index that the response reflects.
pub(super) const INDEX_HEADER: &str = "confman-index";

/// Request header that distinguishes a retried write from a new one.
pub(super) const IDEMPOTENCY_KEY_HEADER: &str = "idempotency-key";

pub(super) const JSON_MEDIA_TYPE: &str = "application/json";

/// Whether a request that got no response may have changed something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// Changes nothing, so it can be retried on another endpoint.
    Read,
    /// May have taken effect even if the response is lost.
    Write,
}

/// How the client's timeout applies to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeoutMode {
    /// The timeout covers the whole response.
    Standard,
    /// The timeout is extended by this wait.
    LongPoll(Duration),
    /// The timeout covers only the response headers; the body may take any time.
    Stream,
}

/// A request that is not yet bound to an endpoint.
pub(super) struct ClientRequest {
    pub(super) kind: RequestKind,
    pub(super) timeout_mode: TimeoutMode,
    /// Returns `true` for an error response that the caller wants to receive as a response instead of a `ClientError`.
    pub(super) is_expected_error: fn(&Response) -> bool,
    pub(super) method: Method,
    /// Path and query.
    pub(super) path: String,
    pub(super) headers: Vec<(&'static str, String)>,
    /// The `Content-Type` of the body.
    pub(super) media_type: &'static str,
    pub(super) body: Option<Vec<u8>>,
    /// Signs each attempt, if the credential is a Kubernetes login.
    pub(super) session: Option<Session>,
}

impl ClientRequest {
    pub(super) fn read(path: impl Into<String>) -> Self {
        Self {
            kind: RequestKind::Read,
            timeout_mode: TimeoutMode::Standard,
            is_expected_error: |_| false,
            media_type: JSON_MEDIA_TYPE,
            method: Method::GET,
            path: path.into(),
            headers: Vec::new(),
            body: None,
            session: None,
        }
    }

    pub(super) fn write(method: Method, path: impl Into<String>, body: Vec<u8>) -> Self {
        Self {
            kind: RequestKind::Write,
            method,
            body: Some(body),
            ..Self::read(path)
        }
    }

    /// Returns the parts of this request that a login signature covers when it is sent to `url`.
    fn signed_head(&self, url: &Url) -> RequestHead {
        let query = url.query().map_or_default(|query| format!("?{query}"));
        RequestHead::new(self.method.as_str(), format!("{}{query}", url.path()), |header_name| {
            if header_name == "content-type" {
                return self.body.as_ref().map(|_| self.media_type.to_owned());
            }
            let found = self
                .headers
                .iter()
                .find(|(name, _)| name.eq_ignore_ascii_case(header_name));
            found.map(|(_, value)| value.clone())
        })
    }
}

/// Sends requests to a list of endpoints, with failover. Clones are cheap and share the connection pool.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    http: reqwest::Client,
    endpoints: Arc<[Url]>,
    /// Index of the endpoint that last responded, which is tried first.
    preferred: Arc<AtomicUsize>,
    timeout: Duration,
    pub(super) wants_live_values: bool,
}

impl Transport {
    pub(super) fn new(
        endpoints: &[String],
        tls: ClientConfig,
        timeout: Duration,
        proxy: Option<Proxy>,
    ) -> Result<Self, BuildError> {
        let builder = match proxy {
            Some(proxy) => reqwest::Client::builder().proxy(proxy),
            None => reqwest::Client::builder().no_proxy(),
        };
        Self::from_builder(builder, endpoints, tls, timeout)
    }

    /// `builder` decides how hosts are reached.
    pub(super) fn from_builder(
        builder: reqwest::ClientBuilder,
        endpoints: &[String],
        tls: ClientConfig,
        timeout: Duration,
    ) -> Result<Self, BuildError> {
        Self::build(builder.http1_only(), endpoints, tls, timeout)
    }

    /// Creates a transport whose requests to an endpoint share one HTTP/2 connection.
    pub(super) fn http2(endpoints: &[String], tls: ClientConfig, timeout: Duration) -> Result<Self, BuildError> {
        let builder = reqwest::Client::builder()
            .no_proxy()
            .http2_prior_knowledge()
            .http2_keep_alive_interval(PING_INTERVAL);
        Self::build(builder, endpoints, tls, timeout)
    }

    fn build(
        builder: reqwest::ClientBuilder,
        endpoints: &[String],
        tls: ClientConfig,
        timeout: Duration,
    ) -> Result<Self, BuildError> {
        let parsed = endpoints.iter().map(|endpoint| parse_endpoint(endpoint));
        let parsed: Vec<Url> = parsed.collect::<Result<_, _>>()?;
        if parsed.is_empty() {
            return Err(BuildError::BadEndpoint(String::new()));
        }
        #[cfg(target_os = "linux")]
        let builder = builder.tcp_user_timeout(TCP_USER_TIMEOUT);
        let http = builder
            .tls_backend_preconfigured(tls)
            .user_agent(concat!("confman-client/", env!("CARGO_PKG_VERSION")))
            .redirect(reqwest::redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT.min(timeout))
            .tcp_nodelay(true)
            .pool_idle_timeout(POOL_IDLE_TIMEOUT)
            .build()
            .map_err(BuildError::Http)?;
        Ok(Self {
            http,
            endpoints: parsed.into(),
            preferred: Arc::new(AtomicUsize::new(0)),
            timeout,
            wants_live_values: false,
        })
    }

    /// Returns a transport that shares the connection pool but uses only `endpoint`.
    pub(super) fn for_endpoint(&self, endpoint: &str) -> Result<Self, BuildError> {
        Ok(Self {
            endpoints: Arc::from([parse_endpoint(endpoint)?]),
            preferred: Arc::new(AtomicUsize::new(0)),
            ..self.clone()
        })
    }

    pub(super) fn first_endpoint(&self) -> String {
        self.endpoints.first().map_or_default(Url::to_string)
    }

    /// Sends the request. If a node rejects the Kubernetes login, the request had no effect, so it is retried once with
    /// a new login.
    pub(super) async fn send(&self, request: &ClientRequest) -> Result<Response, ClientError> {
        let result = self.send_to_any(request).await;
        if let (Err(error), Some(session)) = (&result, &request.session)
            && session.discard_if_rejected(error).await
        {
            return Box::pin(self.send_to_any(request)).await;
        }
        result
    }

    /// Tries each endpoint, starting with the preferred one, until one succeeds or fails in a way that failover cannot
    /// fix.
    async fn send_to_any(&self, request: &ClientRequest) -> Result<Response, ClientError> {
        let first = self.preferred.load(Ordering::Relaxed);
        let mut last_error = ClientError::Unreachable("no endpoint".to_owned());
        for offset in 0..self.endpoints.len() {
            let index = (first + offset) % self.endpoints.len();
            match self.send_to(&self.endpoints[index], request).await {
                Ok(response) => {
                    self.preferred.store(index, Ordering::Relaxed);
                    return Ok(response);
                }
                Err(error) if should_fail_over(&error) => last_error = error,
                Err(error) => return Err(error),
            }
        }
        Err(last_error)
    }

    async fn send_to(&self, endpoint: &Url, request: &ClientRequest) -> Result<Response, ClientError> {
        // A proxy removes the endpoint's path, so the node sees `url`, and a login signs that.
        let url = endpoint
            .join(&request.path)
            .map_err(|error| ClientError::Unreachable(format!("{}: {error}", request.path)))?;
        let mut outer_url = url.clone();
        outer_url.set_path(&format!("{}{}", base_path(endpoint), url.path()));

        let mut builder = self.http.request(request.method.clone(), outer_url);
        if let Some(session) = &request.session {
            let token = session.sign_token(request.signed_head(&url), request.body.as_deref().unwrap_or_default());
            builder = builder.bearer_auth(Box::pin(token).await?);
        }
        match request.timeout_mode {
            TimeoutMode::Standard => builder = builder.timeout(self.timeout),
            TimeoutMode::LongPoll(wait) => builder = builder.timeout(self.timeout + wait),
            TimeoutMode::Stream => {}
        }

        for (name, value) in &request.headers {
            if matches!(*name, "authorization" | "x-api-key") && value.contains(char::is_control) {
                let detail = "the API key or token has a line break or a control character in it; copy it again";
                return Err(ClientError::Unreachable(detail.to_owned()));
            }
            builder = builder.header(*name, value);
        }
        if self.wants_live_values {
            builder = builder.header(crate::rollout::VIEW_HEADER, "live");
        }
        if let Some(body) = &request.body {
            builder = builder
                .header(reqwest::header::CONTENT_TYPE, request.media_type)
                .body(body.clone());
        }

        let result = match request.timeout_mode {
            TimeoutMode::Standard | TimeoutMode::LongPoll(_) => builder.send().await,
            TimeoutMode::Stream => match tokio::time::timeout(self.timeout, builder.send()).await {
                Ok(result) => result,
                Err(_) => return Err(lost_response_error(request.kind, "no answer in time".to_owned())),
            },
        };

        match result {
            // The API never answers with a page, but a sign-in form or another site does.
            Ok(response) if response.status().is_success() && is_page(&response) => {
                Err(lost_response_error(request.kind, describe_foreign(&response)))
            }
            Ok(response) if response.status().is_success() || response.status() == StatusCode::NOT_MODIFIED => {
                Ok(response)
            }
            Ok(response) if (request.is_expected_error)(&response) => Ok(response),
            Ok(response) => Err(response_to_error(response, request.kind).await),
            Err(error) => Err(classify_error(&error, request.kind)),
        }
    }
}

/// Reads a JSON body. If it is truncated or malformed, the outcome of a write is unknown.
pub(super) async fn read_json<T: serde::de::DeserializeOwned>(
    response: Response,
    kind: RequestKind,
) -> Result<T, ClientError> {
    let bytes = read_bytes(response, kind).await?;
    crate::tolerant::from_slice(&bytes).map_err(|error| match kind {
        RequestKind::Read => ClientError::Unreadable(error.to_string()),
        RequestKind::Write => ClientError::OutcomeUnknown(format!("the answer cannot be read: {error}")),
    })
}

pub(super) async fn read_text(response: Response, kind: RequestKind) -> Result<String, ClientError> {
    response.text().await.map_err(|error| classify_error(&error, kind))
}

pub(super) async fn read_bytes(response: Response, kind: RequestKind) -> Result<Vec<u8>, ClientError> {
    let bytes = response.bytes().await.map_err(|error| classify_error(&error, kind))?;
    Ok(bytes.to_vec())
}

/// Builds a TLS configuration from PEM root certificates and an optional PEM client certificate chain and key.
pub(super) fn tls_config(ca_pem: Option<&[u8]>, identity: Option<(&[u8], &[u8])>) -> Result<ClientConfig, BuildError> {
    let mut roots = RootCertStore::empty();
    let certificates = ca_pem.map(|pem| parse_certificates("CA", pem)).transpose()?;
    for certificate in certificates.unwrap_or_default() {
        roots.add(certificate).map_err(BuildError::Tls)?;
    }
    let provider = Arc::new(super::crypto_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(BuildError::Tls)?
        .with_root_certificates(roots);
    match identity {
        None => Ok(builder.with_no_client_auth()),
        Some((chain, key)) => {
            let key = PrivateKeyDer::from_pem_slice(key).map_err(|error| BuildError::BadPem {
                what: "client key",
                detail: error.to_string(),
            })?;
            builder
                .with_client_auth_cert(parse_certificates("client certificate", chain)?, key)
                .map_err(BuildError::Tls)
        }
    }
}

fn parse_certificates(what: &'static str, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, BuildError> {
    let invalid_pem = |detail: String| BuildError::BadPem { what, detail };
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(pem)
        .collect::<Result<_, _>>()
        .map_err(|error| invalid_pem(error.to_string()))?;
    if certificates.is_empty() {
        return Err(invalid_pem("no certificate in it".to_owned()));
    }
    Ok(certificates)
}

fn parse_endpoint(endpoint: &str) -> Result<Url, BuildError> {
    let invalid_endpoint = || BuildError::BadEndpoint(endpoint.to_owned());
    let url = Url::parse(endpoint).map_err(|_| invalid_endpoint())?;
    match url.scheme() {
        "http" | "https" if url.has_host() => Ok(url),
        _ => Err(invalid_endpoint()),
    }
}

/// Returns the path below which `endpoint` serves a node. A URL that was copied from the API or the console names the
/// same node.
fn base_path(endpoint: &Url) -> &str {
    let path = endpoint.path().trim_end_matches('/');
    let own_parts = ["/api/v1", "/ui"];
    own_parts.iter().find_map(|own| path.strip_suffix(own)).unwrap_or(path)
}

/// Returns `true` if another endpoint may succeed: this one is unreachable, leaderless, overloaded, rate-limited or
/// stale.
fn should_fail_over(error: &ClientError) -> bool {
    match error {
        ClientError::Unreachable(_) => true,
        ClientError::Problem(problem) => matches!(
            problem.kind(),
            Some(ProblemType::NoLeader | ProblemType::Overloaded | ProblemType::RateLimited | ProblemType::TooStale)
        ),
        ClientError::Refused(..) | ClientError::Unreadable(_) | ClientError::OutcomeUnknown(_) => false,
    }
}

/// Converts a `reqwest` error, distinguishing a request that was never sent from one whose response was lost.
fn classify_error(error: &reqwest::Error, kind: RequestKind) -> ClientError {
    let text = with_causes(error);
    if error.is_connect() || error.is_builder() {
        ClientError::Unreachable(text)
    } else {
        lost_response_error(kind, text)
    }
}

fn lost_response_error(kind: RequestKind, text: String) -> ClientError {
    match kind {
        RequestKind::Read => ClientError::Unreachable(text),
        RequestKind::Write => ClientError::OutcomeUnknown(text),
    }
}

/// Parses an error body as a problem document. Returns `None` if it is not one, or exceeds `MAX_PROBLEM_BYTES`; the cap
/// keeps an endless body from exhausting memory.
async fn parse_problem(mut response: Response) -> Option<Problem> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.ok()? {
        if body.len() + chunk.len() > MAX_PROBLEM_BYTES {
            return None;
        }
        body.extend_from_slice(&chunk);
    }
    crate::tolerant::from_slice(&body).ok()
}

/// Converts an error response to a `ClientError`.
async fn response_to_error(response: Response, kind: RequestKind) -> ClientError {
    let (status, foreign) = (response.status(), describe_foreign(&response));
    let problem = match parse_problem(response).await {
        Some(problem) if problem.is_from_confman() => problem,
        Some(_) | None => return foreign_error(status, foreign, kind),
    };
    if problem.kind() == Some(ProblemType::OutcomeUnknown) {
        return lost_response_error(kind, problem.detail);
    }
    match problem.rejection.clone() {
        Some(rejection) => ClientError::Refused(*rejection, Box::new(problem)),
        None => ClientError::Problem(Box::new(problem)),
    }
}

fn is_page(response: &Response) -> bool {
    let media_type = response.headers().get(reqwest::header::CONTENT_TYPE);
    media_type.is_some_and(|media_type| media_type.as_bytes().starts_with(b"text/html"))
}

/// Names the sender and the status of a response that is not a node's.
fn describe_foreign(response: &Response) -> String {
    let server = response.headers().get(reqwest::header::SERVER);
    let server = server.and_then(|server| server.to_str().ok());
    let server = server.map_or_default(|server| format!(" ({server:.40})"));
    let (origin, status) = (response.url().origin().ascii_serialization(), response.status());
    let advice = if status == StatusCode::PAYLOAD_TOO_LARGE {
        "raise its limit for request bodies"
    } else {
        "check the URL and the proxy"
    };
    format!("a proxy or another server at {origin}{server} answered {status}, not Confman; {advice}")
}

fn foreign_error(status: StatusCode, description: String, kind: RequestKind) -> ClientError {
    // Only a node knows that a write was not applied. A proxy may report a lost response with any server error: Envoy,
    // for one, uses 503.
    let may_be_lost = match kind {
        RequestKind::Read => matches!(status.as_u16(), 502 | 504),
        RequestKind::Write => status.is_server_error(),
    };
    if may_be_lost {
        return lost_response_error(kind, description);
    }
    // Callers take these statuses for facts about a key, a credential, a role or a node's release.
    if status.is_redirection() || matches!(status.as_u16(), 400 | 401 | 403 | 404) {
        return ClientError::Unreachable(description);
    }
    ClientError::Problem(Box::new(Problem {
        type_uri: "about:blank".to_owned(),
        title: status.canonical_reason().unwrap_or("unknown status").to_owned(),
        status: status.as_u16(),
        ..Problem::new(ProblemType::Internal, description)
    }))
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader, Write as _};
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn oversized_error_body_is_not_read_to_its_end() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let endpoint = format!("http://{}", listener.local_addr().expect("an address"));
        // The join handle keeps the returned connection open, so the announced body never ends.
        let _server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a connection");
            let mut request = BufReader::new(&stream).lines().map_while(Result::ok);
            assert!(request.any(|line| line.is_empty()), "a whole request");
            let body = " ".repeat(MAX_PROBLEM_BYTES + 1);
            let response = format!("HTTP/1.1 500 Error\r\ncontent-length: 1000000000\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).expect("a response");
            stream
        });
        let tls = tls_config(None, None).expect("a TLS configuration");
        let transport = Transport::new(&[endpoint], tls, Duration::from_mins(10), None).expect("a transport");
        let request = ClientRequest::read("/");
        let result = tokio::time::timeout(Duration::from_secs(30), transport.send(&request)).await;
        let error = result.expect("it stops at the limit").expect_err("an error status");
        assert_eq!(error.problem().map(|problem| problem.status), Some(500));
    }

    /// Sends `request` to a server that responds with `status` and `body`, and returns the error.
    async fn error_for(request: &ClientRequest, status: u16, body: &str) -> ClientError {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let endpoint = format!("http://{}", listener.local_addr().expect("an address"));
        let response = format!(
            "HTTP/1.1 {status} Error\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let _server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().expect("a connection");
            let mut lines = BufReader::new(&stream).lines().map_while(Result::ok);
            assert!(lines.any(|line| line.is_empty()), "a whole request");
            stream.write_all(response.as_bytes()).expect("a response");
            stream
        });
        let tls = tls_config(None, None).expect("a TLS configuration");
        let transport = Transport::new(&[endpoint], tls, Duration::from_secs(30), None).expect("a transport");
        transport.send(request).await.expect_err("an error status")
    }

    #[tokio::test]
    async fn write_with_server_error_from_proxy_has_unknown_outcome() {
        let write = ClientRequest::write(Method::PUT, "/", Vec::new());
        for status in [500, 502, 503, 504, 524] {
            let foreign = format!(r#"{{"type":"about:blank","title":"Error","status":{status},"detail":"reset"}}"#);
            for body in ["upstream reset", foreign.as_str()] {
                let error = error_for(&write, status, body).await;
                assert!(
                    matches!(error, ClientError::OutcomeUnknown(_)),
                    "{status} {body}: {error:?}"
                );
            }
        }
    }

    #[tokio::test]
    async fn foreign_404_is_no_missing_key() {
        let foreign = r#"{"type":"about:blank","title":"Not Found","status":404,"detail":"no route"}"#;
        for body in ["<h1>Not Found</h1>", foreign] {
            let error = error_for(&ClientRequest::read("/"), 404, body).await;
            assert!(!error.is_not_found(), "{error:?}");
            assert!(error.to_string().contains("404 Not Found, not Confman"), "{error}");
        }
    }

    #[tokio::test]
    async fn foreign_401_says_nothing_about_the_credential() {
        let error = error_for(&ClientRequest::read("/"), 401, "<h1>Authorization Required</h1>").await;
        assert!(error.problem().is_none(), "{error:?}");
        assert!(error.to_string().contains("401 Unauthorized, not Confman"), "{error}");
    }

    #[test]
    fn base_path_leaves_out_the_nodes_own_paths() {
        for (path, base) in [("", ""), ("/confman/", "/confman"), ("/api/v1", ""), ("/a/ui/", "/a")] {
            let endpoint = parse_endpoint(&format!("http://localhost{path}")).expect("a URL");
            assert_eq!(base_path(&endpoint), base);
        }
    }

    #[tokio::test]
    async fn error_that_leaves_no_doubt_keeps_its_status() {
        let (read, write) = (
            ClientRequest::read("/"),
            ClientRequest::write(Method::PUT, "/", Vec::new()),
        );
        let no_leader = serde_json::to_string(&Problem::new(ProblemType::NoLeader, "wait")).expect("JSON");
        for (request, status, body) in [(&write, 503, no_leader.as_str()), (&write, 413, ""), (&read, 503, "")] {
            let error = error_for(request, status, body).await;
            assert_eq!(error.problem().map(|problem| problem.status), Some(status), "{error:?}");
        }
    }
}
