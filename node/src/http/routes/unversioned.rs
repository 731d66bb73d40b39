//! Redirects `/api/config` and `/api/admin` to the same paths under `/api/v1`. Redirects read no state, so they need no
//! credential.

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use http::header::LOCATION;
use http::{HeaderValue, Response, StatusCode, Uri};

use crate::http::response::reply;

/// The paths that are redirected.
pub(in crate::http) const PATTERNS: [&str; 6] = [
    "/api/config",
    "/api/config/",
    "/api/config/{*path}",
    "/api/admin",
    "/api/admin/",
    "/api/admin/{*path}",
];

/// The response body, for users whose client does not follow redirects.
const REDIRECT_HINT: &str = "This route is under /api/v1. Use the path in the Location header.\n";

/// Responds with 308, which preserves the method and body. `Location` always begins with `/api/v1/`, so it cannot name
/// another host. The rest of the URI is copied without decoding.
pub(in crate::http) fn redirect(uri: &Uri) -> Result<Response<Body>, Problem> {
    let rest = uri
        .path_and_query()
        .and_then(|path| path.as_str().strip_prefix("/api/"));
    let location = rest.and_then(|rest| HeaderValue::from_bytes(format!("/api/v1/{rest}").as_bytes()).ok());
    let location = location.ok_or_else(|| Problem::new(ProblemType::InvalidPath, "the path cannot be redirected"))?;
    let text = HeaderValue::from_static("text/plain; charset=utf-8");
    let mut response = reply::with_body(StatusCode::PERMANENT_REDIRECT, text, REDIRECT_HINT.into());
    response.headers_mut().insert(LOCATION, location);
    Ok(response)
}
