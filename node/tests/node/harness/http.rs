//! HTTP helpers for tests: a small request builder, response assertions, and a raw socket for malformed requests.

use std::fmt::Display;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use confman_api::client::{Client, ClientError, ClientOptions, Credential};
use confman_api::problem::{Problem, ProblemType};
use confman_launcher::wait::{DEADLINE, eventually};
use futures::future::BoxFuture;
use reqwest::Method;
use reqwest::header::HeaderMap;
use serde::Serialize;
use serde_json::{Value, json};

use crate::harness::bodies::request_path;
use crate::harness::certificates::tls_client;

const RETRY_DELAY: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) text: String,
}

impl HttpResponse {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.text).expect("the answer is JSON")
    }

    pub(crate) fn item_fields(&self, member: &str) -> Vec<Value> {
        let page = self.json();
        let items = page["items"].as_array().expect("items").iter();
        items.map(|item| item[member].clone()).collect()
    }

    pub(crate) fn problem(&self) -> Problem {
        let kind = self.header("content-type");
        assert_eq!(kind, "application/problem+json", "{} {}", self.status, self.text);
        serde_json::from_str(&self.text).expect("the answer is a problem")
    }

    #[track_caller]
    pub(crate) fn assert_status(&self, status: u16) {
        assert_eq!(self.status, status, "{}", self.text);
    }

    #[track_caller]
    pub(crate) fn assert_problem(&self, kind: ProblemType) {
        assert_eq!(self.problem().kind(), Some(kind), "{}", self.text);
    }

    #[track_caller]
    pub(crate) fn assert_field(&self, field: &str) {
        assert_eq!(self.problem().field.as_deref(), Some(field), "{}", self.text);
    }

    #[track_caller]
    pub(crate) fn assert_contains(&self, part: &str) {
        assert!(self.text.contains(part), "{part:?} is not in {}", self.text);
    }

    #[track_caller]
    pub(crate) fn assert_omits(&self, part: &str) {
        assert!(!self.text.contains(part), "{part:?} is in {}", self.text);
    }

    /// Returns the log index in the `confman-index` header.
    pub(crate) fn index(&self) -> u64 {
        self.header("confman-index").parse().expect("an index")
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .map_or("", |value| value.to_str().expect("ASCII"))
    }
}

/// A client for one node's `/api/v1` routes, with one caller's credential.
#[derive(Clone)]
pub(crate) struct ApiClient {
    url: String,
    credential: Vec<(&'static str, String)>,
}

impl ApiClient {
    pub(crate) fn anonymous(address: impl Display) -> Self {
        let (url, credential) = (format!("http://{address}/api/v1"), Vec::new());
        Self { url, credential }
    }

    pub(crate) fn with_key(&self, key: &str) -> Self {
        self.with_credential("x-api-key", key.to_owned())
    }

    pub(crate) fn with_token(&self, token: &str) -> Self {
        self.with_credential("authorization", format!("Bearer {token}"))
    }

    fn with_credential(&self, header: &'static str, value: String) -> Self {
        let (url, credential) = (self.url.clone(), vec![(header, value)]);
        Self { url, credential }
    }

    pub(crate) fn request(&self, method: Method, path: &str) -> HttpRequest {
        let mut request = HttpRequest::new(method, format!("{}{path}", self.url), None);
        request.headers.clone_from(&self.credential);
        request
    }

    pub(crate) fn get(&self, path: &str) -> HttpRequest {
        self.request(Method::GET, path)
    }

    /// Gets a path that is not under `/api/v1`.
    pub(crate) fn get_from_root(&self, path: &str) -> HttpRequest {
        self.get(&format!("/../..{path}"))
    }

    pub(crate) fn delete(&self, path: &str) -> HttpRequest {
        self.request(Method::DELETE, path)
    }

    pub(crate) fn put(&self, path: &str, body: impl Serialize) -> HttpRequest {
        self.request(Method::PUT, path).json(body)
    }

    pub(crate) fn put_text(&self, path: &str, text: impl Into<Vec<u8>>) -> HttpRequest {
        self.request(Method::PUT, path).body("text/plain", text)
    }

    pub(crate) fn post(&self, path: &str, body: impl Serialize) -> HttpRequest {
        self.request(Method::POST, path).json(body)
    }

    pub(crate) fn patch(&self, path: &str, body: impl Serialize) -> HttpRequest {
        self.request(Method::PATCH, path).json(body)
    }

    /// Takes `action`, such as `approve`, on a publish request, quoting its digest.
    pub(crate) fn decide(&self, request: &Value, action: &str) -> HttpRequest {
        let path = format!("{}/{action}", request_path(request));
        self.post(&path, json!({"digest": request["digest"]}))
    }

    /// Creates or replaces a namespace, and asserts that the change takes effect immediately.
    pub(crate) async fn put_namespace(&self, path: &str, governance: Value) {
        let request = self.put(&format!("/namespaces{path}"), json!({"governance": governance}));
        request.await.assert_status(200);
    }
}

/// A request builder. Awaiting it sends the request, retries what any client may retry, and panics on a transport
/// error.
#[derive(Clone)]
#[must_use]
pub(crate) struct HttpRequest {
    method: Method,
    url: String,
    headers: Vec<(&'static str, String)>,
    body: Option<Vec<u8>>,
    is_retried: bool,
    has_user_agent: bool,
}

impl IntoFuture for HttpRequest {
    type Output = HttpResponse;
    type IntoFuture = BoxFuture<'static, HttpResponse>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let deadline = Instant::now() + DEADLINE;
            loop {
                let response = self.clone().send().await.expect("an answer");
                if !self.should_retry(&response) || Instant::now() > deadline {
                    return response;
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
        })
    }
}

impl HttpRequest {
    pub(crate) fn new(method: Method, url: impl Into<String>, key: Option<&str>) -> Self {
        Self {
            method,
            url: url.into(),
            headers: key.iter().map(|key| ("x-api-key", (*key).to_owned())).collect(),
            body: None,
            is_retried: true,
            has_user_agent: true,
        }
    }

    /// Returns the first response, for tests of unavailability itself.
    pub(crate) fn once(mut self) -> Self {
        self.is_retried = false;
        self
    }

    pub(crate) fn without_user_agent(mut self) -> Self {
        self.has_user_agent = false;
        self
    }

    /// Whether a busy machine can cause `response`, and a second attempt cannot apply a change twice.
    fn should_retry(&self, response: &HttpResponse) -> bool {
        if !self.is_retried || !matches!(response.status, 409 | 503 | 504) {
            return false;
        }
        let problem = serde_json::from_str::<Problem>(&response.text).ok();
        match problem.and_then(|problem| problem.kind()) {
            Some(ProblemType::NoLeader | ProblemType::Overloaded) => true,
            Some(ProblemType::TooStale) => self.url.contains("consistency=linearizable"),
            // Writing a value that a key already has changes nothing.
            Some(ProblemType::OutcomeUnknown) => {
                let is_conditional = self.headers.iter().any(|(name, _)| name.starts_with("if-"));
                self.method == Method::PUT && self.url.contains("/api/v1/config/") && !is_conditional
            }
            // Other writes overtook this one until its deadline.
            _ => response.status == 409 && response.text.contains("verdictOutdated"),
        }
    }

    pub(crate) fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub(crate) fn body(mut self, media_type: &str, body: impl Into<Vec<u8>>) -> Self {
        self.body = Some(body.into());
        self.header("content-type", media_type)
    }

    pub(crate) fn json(self, body: impl Serialize) -> Self {
        self.body("application/json", serde_json::to_vec(&body).expect("the body is JSON"))
    }

    /// Resends the request until the response has `status` and contains `text`.
    pub(crate) async fn retry_until(self, status: u16, text: &str) -> HttpResponse {
        eventually(&format!("{} is answered with {status} {text}", self.url), async || {
            let response = self.clone().once().await;
            let is_expected = response.status == status && response.text.contains(text);
            if is_expected { Ok(response) } else { Err(response) }
        })
        .await
    }

    pub(crate) async fn send(self) -> Result<HttpResponse, String> {
        let mut request = client(self.has_user_agent).request(self.method, &self.url);
        for (name, value) in self.headers {
            request = request.header(name, value);
        }
        if let Some(body) = self.body {
            request = request.body(body);
        }
        let response = request.send().await.map_err(|error| format!("{error:?}"))?;
        Ok(HttpResponse {
            status: response.status().as_u16(),
            headers: response.headers().clone(),
            text: response.text().await.map_err(|error| format!("{error:?}"))?,
        })
    }
}

fn client(has_user_agent: bool) -> reqwest::Client {
    let builder = if has_user_agent { builder() } else { bare_builder() };
    let builder = builder.timeout(Duration::from_mins(1));
    builder.build().expect("a client can be built")
}

/// Has no timeout.
pub(crate) fn streaming_client() -> reqwest::Client {
    builder().build().expect("a client can be built")
}

pub(crate) fn http2_client() -> reqwest::Client {
    let builder = builder().http2_prior_knowledge();
    builder.build().expect("a client can be built")
}

fn builder() -> reqwest::ClientBuilder {
    bare_builder().user_agent("confman-tests")
}

fn bare_builder() -> reqwest::ClientBuilder {
    let tls = tls_client(None, None);
    reqwest::Client::builder().tls_backend_preconfigured(tls).no_proxy()
}

pub(crate) async fn get(url: &str, key: Option<&str>) -> Result<HttpResponse, String> {
    HttpRequest::new(Method::GET, url, key).send().await
}

pub(crate) fn typed_client(urls: &[String], key: &str, timeout: Duration) -> Client {
    let options = ClientOptions {
        endpoints: urls.to_vec(),
        credential: Credential::ApiKey(key.to_owned()),
        ca_pem: None,
        timeout,
    };
    Client::new(&options).expect("the client can be built")
}

/// Repeats a call of a typed client while its error is transient. The call must be idempotent.
pub(crate) async fn retry_transient<T>(
    mut call: impl AsyncFnMut() -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    eventually("the cluster is available", async || match call().await {
        Err(error) if error.is_transient() => Err(error),
        result => Ok(result),
    })
    .await
}

/// Sends `bytes` verbatim and reads until the server closes the connection.
pub(crate) fn send_raw(address: &str, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream
        .set_read_timeout(Some(Duration::from_mins(1)))
        .expect("a timeout can be set");
    stream.write_all(bytes).expect("the node reads what is sent");
    let mut response = Vec::new();
    let _ = stream.read_to_end(&mut response);
    String::from_utf8_lossy(&response).into_owned()
}
