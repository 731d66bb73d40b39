//! Forwards an incoming HTTP request to the nodes with this client's credential, as a reverse proxy does.

use bytes::Bytes;
use http::{Request, Response};
use reqwest::{Body, Method, StatusCode};

use super::transport::{ClientRequest, JSON_MEDIA_TYPE, TimeoutMode};
use super::{Client, ClientError};
use crate::limits;
use crate::problem::{Problem, ProblemType};

/// The request headers that are forwarded. Credentials and cookies are not.
const FORWARDED_HEADERS: [&str; 6] = [
    "accept",
    "confman-view",
    "idempotency-key",
    "if-match",
    "if-none-match",
    "last-event-id",
];
/// The content types that are forwarded. Any other is sent as `application/octet-stream`.
const FORWARDED_MEDIA_TYPES: [&str; 3] = [JSON_MEDIA_TYPE, "application/merge-patch+json", "text/plain"];

impl Client {
    /// Forwards `request`, whose path must be under `/api/v1/`, and returns the streaming response. Error responses are
    /// returned like any other, except that a 401 is an `Err`, because it concerns this client's own credential.
    pub async fn relay(&self, request: &Request<Bytes>) -> Result<Response<Body>, ClientError> {
        let (uri, headers) = (request.uri(), request.headers());
        let target = uri.path_and_query().map(ToString::to_string);
        let Some(target) = target.filter(|target| target.starts_with("/api/v1/")) else {
            let problem = Problem::new(ProblemType::NotFound, "there is no such route");
            return Err(ClientError::Problem(Box::new(problem)));
        };
        let header_text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let mut upstream = match request.method() {
            &Method::GET => ClientRequest::read(target),
            method => ClientRequest::write(method.clone(), target, request.body().to_vec()),
        };
        let content_type = header_text("content-type").unwrap_or(JSON_MEDIA_TYPE);
        let known = FORWARDED_MEDIA_TYPES
            .into_iter()
            .find(|known| content_type.starts_with(known));
        upstream.media_type = known.unwrap_or("application/octet-stream");
        let forwarded = FORWARDED_HEADERS
            .into_iter()
            .filter_map(|name| Some((name, header_text(name)?.to_owned())));
        upstream.headers.extend(forwarded);
        let mut parameters = uri.query().unwrap_or_default().split('&');
        upstream.timeout_mode = if parameters.any(|parameter| parameter.starts_with("wait=")) {
            TimeoutMode::LongPoll(limits::LONG_POLL_WAIT.duration())
        } else {
            TimeoutMode::Stream
        };
        upstream.is_expected_error = |response| response.status() != StatusCode::UNAUTHORIZED;
        self.transport
            .send(&self.authenticate(upstream))
            .await
            .map(Response::from)
    }
}
