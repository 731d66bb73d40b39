//! The [`Client`] for the public API: its options, and the helpers that build and send its requests. The methods for
//! each route are in the sibling modules.

use std::time::Duration;

use confman_core::idempotency::IdempotencyKey;
use confman_core::ids::NamespacePath;
use confman_core::proposal::Precondition;
use reqwest::{Method, Proxy, Response, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::login::Session;
use super::query::Query;
use super::transport::{ClientRequest, IDEMPOTENCY_KEY_HEADER, RequestKind, Transport, read_json, tls_config};
use super::{BuildError, ClientError};
use crate::namespaces::PendingView;
use crate::reading::Consistency;

/// Connection settings of a [`Client`].
#[derive(Clone)]
pub struct ClientOptions {
    /// Base URLs of one or more nodes or of the client Service, such as `http://host:8080`. A path is
    /// kept, for a proxy that serves the nodes below one.
    pub endpoints: Vec<String>,
    /// The credential to send with every request.
    pub credential: Credential,
    /// Trusted root certificates for `https`, in PEM.
    pub ca_pem: Option<Vec<u8>>,
    /// Timeout for one response. Allow for the time that a node waits for a commit (the `write-time` limit, 10 s).
    pub timeout: Duration,
}

/// How a client authenticates.
#[derive(Clone, PartialEq, Eq)]
pub enum Credential {
    /// No credential. Works only if the cluster allows anonymous reads.
    Anonymous,
    /// An API key, `confman_ENV_RANDOM`.
    ApiKey(String),
    /// A bearer token: a person's ID token, or a workload's token. Only people can review publish requests.
    Token(String),
    /// A Kubernetes login, for reads, drafts and administration. It reviews only requests that have no object.
    Kubernetes(Session),
}

/// A client for the public API. Clones are cheap and share one connection pool.
///
/// Each method makes one API call, and returns a [`ClientError`] if the call is rejected, fails or gets no response.
/// Anything that the caller may not read appears not to exist: the result is `None`, or a problem with status 404.
/// A read with a secret that the caller may not have fails with 403.
///
/// ```no_run
/// use confman_api::client::{Client, ClientOptions, Credential};
/// use confman_api::ids::{ConfigKey, NamespacePath};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let client = Client::new(&ClientOptions {
///     endpoints: vec!["http://localhost:8080".to_owned()],
///     credential: Credential::ApiKey(std::env::var("CONFMAN_API_KEY")?),
///     ca_pem: None,
///     timeout: std::time::Duration::from_secs(15),
/// })?;
/// let namespace = NamespacePath::parse("/teams/payments")?;
/// if let Some(found) = client.get_value(&namespace, &ConfigKey::parse("rate-limit")?).await? {
///     let limit: u32 = serde_json::from_str(found.value.get())?;
///     println!("{limit} at version {}", found.version);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Client {
    pub(super) transport: Transport,
    credential: Credential,
    /// The idempotency key sent with every write. If `None`, each write gets a new random key.
    idempotency_key: Option<IdempotencyKey>,
    /// The consistency level requested for reads.
    consistency: Consistency,
    max_age: Option<Duration>,
}

/// The result of a change that needs approval if it loosens governance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GovernedResult<T> {
    /// The change took effect.
    InForce(T),
    /// The change awaits approval, and the previous settings stay in effect.
    Pending(PendingView),
}

impl Client {
    /// Creates a client with its own connection pool, without connecting yet.
    ///
    /// # Errors
    /// If an endpoint is not a URL, or `ca_pem` holds no valid certificates.
    pub fn new(options: &ClientOptions) -> Result<Self, BuildError> {
        Self::build(options, None)
    }

    /// Like [`Self::new`], but connects through the HTTP proxy that `proxy_for` returns for a request's URL, if any.
    pub fn with_proxy(
        options: &ClientOptions,
        proxy_for: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Result<Self, BuildError> {
        Self::build(options, Some(Proxy::custom(move |url| proxy_for(url.as_str()))))
    }

    /// Like [`Self::new`], but concurrent requests share one HTTP/2 connection. The endpoints must be `http` URLs that
    /// lead straight to a node, as a port-forward does, because a proxy may speak only HTTP/1.1.
    pub fn with_http2(options: &ClientOptions) -> Result<Self, BuildError> {
        let transport = Transport::http2(&options.endpoints, tls_config(None, None)?, options.timeout)?;
        Ok(Self::from_transport(transport, options))
    }

    fn build(options: &ClientOptions, proxy: Option<Proxy>) -> Result<Self, BuildError> {
        let tls = tls_config(options.ca_pem.as_deref(), None)?;
        let transport = Transport::new(&options.endpoints, tls, options.timeout, proxy)?;
        Ok(Self::from_transport(transport, options))
    }

    fn from_transport(transport: Transport, options: &ClientOptions) -> Self {
        Self {
            transport,
            credential: options.credential.clone(),
            idempotency_key: None,
            consistency: Consistency::Stale,
            max_age: None,
        }
    }

    /// Returns a client that shares the connection pool but uses this bearer token, such as one that replaces an
    /// expired token.
    #[must_use]
    pub fn with_token(&self, token: &str) -> Self {
        self.with_credential(Credential::Token(token.to_owned()))
    }

    /// Returns a client that shares the connection pool but uses `credential`.
    #[must_use]
    pub fn with_credential(&self, credential: Credential) -> Self {
        Self {
            credential,
            ..self.clone()
        }
    }

    /// Returns a client that sends `key` as the idempotency key. Use it for a single write that may need retrying:
    /// repeats within a day are applied once and get the same response. By default each write has its own key. Issuing
    /// an API key is the exception, because its response is never replayed.
    #[must_use]
    pub fn with_idempotency_key(&self, key: IdempotencyKey) -> Self {
        Self {
            idempotency_key: Some(key),
            ..self.clone()
        }
    }

    /// Returns a client whose reads use `consistency`; the default is `Stale`. This does not affect watches or requests
    /// for a node's own status.
    #[must_use]
    pub fn with_consistency(&self, consistency: Consistency) -> Self {
        Self {
            consistency,
            ..self.clone()
        }
    }

    /// Returns a client whose reads fail with `too-stale` (503) if the node's state is older than `max_age`. The age is
    /// sent in whole milliseconds and must be at least one.
    #[must_use]
    pub fn with_max_age(&self, max_age: Duration) -> Self {
        Self {
            max_age: Some(max_age),
            ..self.clone()
        }
    }

    /// Returns the query parameters for the client's consistency and maximum age.
    pub(super) fn read_query(&self) -> Query {
        let consistency = Some(self.consistency).filter(|consistency| *consistency != Consistency::Stale);
        let max_age = self.max_age.map(|age| format!("{}ms", age.as_millis()));
        Query::default()
            .with("consistency", consistency)
            .with("maxAge", max_age)
    }

    /// Builds an authenticated `GET` request.
    pub(super) fn read_request(&self, path: String) -> ClientRequest {
        self.authenticate(ClientRequest::read(path))
    }

    /// Builds an authenticated write request with an idempotency key and an empty body.
    pub(super) fn write_request(&self, method: Method, path: String) -> ClientRequest {
        let key = match &self.idempotency_key {
            Some(key) => key.as_str().replace('\\', "\\\\").replace('"', "\\\""),
            None => Uuid::new_v4().to_string(),
        };
        let mut request = self.authenticate(ClientRequest::write(method, path, Vec::new()));
        request.headers.push((IDEMPOTENCY_KEY_HEADER, format!("\"{key}\"")));
        request
    }

    /// Builds a write request with a JSON body.
    pub(super) fn json_request(
        &self,
        method: Method,
        path: String,
        body: &impl Serialize,
    ) -> Result<ClientRequest, ClientError> {
        let serialize_error = |error| ClientError::Unreachable(format!("the body is not JSON: {error}"));
        let body = serde_json::to_vec(body).map_err(serialize_error)?;
        Ok(ClientRequest {
            body: Some(body),
            ..self.write_request(method, path)
        })
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: String) -> Result<T, ClientError> {
        let response = self.transport.send(&self.read_request(path)).await?;
        read_json(response, RequestKind::Read).await
    }

    /// Sends a write and parses the JSON response.
    pub(super) async fn send_write<T: DeserializeOwned>(&self, request: &ClientRequest) -> Result<T, ClientError> {
        read_json(self.transport.send(request).await?, RequestKind::Write).await
    }

    /// Sends a write that may need approval, which the node signals with 202.
    pub(super) async fn send_governed<T: DeserializeOwned>(
        &self,
        request: &ClientRequest,
    ) -> Result<GovernedResult<T>, ClientError> {
        let response = self.transport.send(request).await?;
        if response.status() == StatusCode::ACCEPTED {
            return read_json(response, RequestKind::Write)
                .await
                .map(GovernedResult::Pending);
        }
        read_json(response, RequestKind::Write)
            .await
            .map(GovernedResult::InForce)
    }

    /// Adds the client's credential to `request`, without the final newline that one from a file often has.
    pub(super) fn authenticate(&self, mut request: ClientRequest) -> ClientRequest {
        match &self.credential {
            Credential::Anonymous => {}
            Credential::ApiKey(key) => request.headers.push(("x-api-key", key.trim().to_owned())),
            Credential::Token(token) => request
                .headers
                .push(("authorization", format!("Bearer {}", token.trim()))),
            Credential::Kubernetes(session) => request.session = Some(session.clone()),
        }
        request
    }
}

impl ClientRequest {
    /// Adds the `If-Match` or `If-None-Match` header for `expected`.
    pub(super) fn with_precondition(mut self, expected: Precondition) -> Self {
        match expected {
            Precondition::Any => {}
            Precondition::Present => self.headers.push(("if-match", "*".to_owned())),
            Precondition::Digest(digest) => self.headers.push(("if-match", format!("\"{digest}\""))),
            Precondition::Absent => self.headers.push(("if-none-match", "*".to_owned())),
        }
        self
    }

    /// Adds `If-Match` for a resource whose entity tag is a revision. 0 means that the resource must not exist.
    pub(super) fn with_expected_revision(mut self, expected: Option<u64>) -> Self {
        self.headers
            .extend(expected.map(|revision| ("if-match", format!("\"{revision}\""))));
        self
    }
}

pub(super) fn not_found_as_none<T>(result: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Parses a response header, failing with `Unreadable` if it is missing or invalid.
pub(super) fn required_header<T>(
    response: &Response,
    name: &str,
    parse: impl FnOnce(&str) -> Option<T>,
) -> Result<T, ClientError> {
    let text = response.headers().get(name).and_then(|value| value.to_str().ok());
    text.and_then(parse)
        .ok_or_else(|| ClientError::Unreadable(format!("it has no {name}")))
}

/// Returns `/api/v1/{resource}{namespace}`, without a trailing slash for the root.
pub(super) fn resource_path(resource: &str, namespace: &NamespacePath) -> String {
    let namespace = if namespace.is_root() { "" } else { namespace.as_str() };
    format!("/api/v1/{resource}{namespace}")
}
