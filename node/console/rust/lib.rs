//! Serves the web console from files embedded in the binary, for nodes and for `kubectl confman ui`.
//!
//! A proxy may have stripped a path prefix, which only the browser knows. So every address in a response is relative.

mod login;

use bytes::Bytes;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HOST, LOCATION,
    REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use http::response::Builder;
use http::{HeaderMap, Response, StatusCode};

pub use self::login::{Login, Provider, SampleUser};

pub const PREFIX: &str = "/ui/";

/// Name, content and gzip copy of each built file.
const FILES: &[(&str, &[u8], &[u8])] = include!(concat!(env!("OUT_DIR"), "/files.rs"));
const INDEX_PAGE: &str = "index.html";
/// Replaced in the page by the Content Security Policy nonce that lets libraries add styles.
const NONCE_PLACEHOLDER: &str = "__CSP_NONCE__";
/// Redirects from `/`. A `Location` cannot, since a proxy sends both `/confman` and `/confman/` here.
const START_SCRIPT: &str = r#"location.replace(location.origin + location.pathname.replace(/\/?$/, "/ui/"))"#;

/// Any path outside [`PREFIX`] redirects to it.
pub fn respond(path: &str, headers: &HeaderMap, login: &Login) -> Response<Bytes> {
    let response = match path.strip_prefix(PREFIX) {
        None if path == "/" && accepts_html(headers) => start_response(),
        None => Some(redirect(&format!("{}ui/", way_up(path.trim_start_matches('/'))))),
        Some("config.json") => serde_json::to_vec(login).ok().and_then(|json| {
            let builder = response_builder("config.json", "no-store", login, None);
            builder.body(json.into()).ok()
        }),
        Some(name) => match find_file(name).filter(|_| name != INDEX_PAGE) {
            Some(found) => file_response(name, found, headers, login),
            None if name.starts_with("assets/") => Some(empty_response(StatusCode::NOT_FOUND)),
            // Client-side routing: every other path is a view, and gets the index page.
            None => index_response(name, login),
        },
    };
    response.unwrap_or_else(|| empty_response(StatusCode::INTERNAL_SERVER_ERROR))
}

/// A redirect that browsers do not cache.
pub fn redirect(location: &str) -> Response<Bytes> {
    let builder = Response::builder().status(StatusCode::FOUND).header(LOCATION, location);
    let response = builder.header(CACHE_CONTROL, "no-store").body(Bytes::new());
    response.unwrap_or_else(|_| empty_response(StatusCode::INTERNAL_SERVER_ERROR))
}

/// Returns the `Host` header if it names the loopback interface. This detects DNS rebinding: a site whose name resolves
/// to loopback still sends its own name.
pub fn loopback_host(headers: &HeaderMap) -> Option<&str> {
    let host = headers.get(HOST)?.to_str().ok()?;
    let is_port = |port: &str| port.parse::<u16>().is_ok();
    let name = host.rsplit_once(':').filter(|(_, port)| is_port(port));
    matches!(name.map_or(host, |(name, _)| name), "127.0.0.1" | "localhost" | "[::1]").then_some(host)
}

/// Returns a file's content, and its gzip copy if there is one.
fn find_file(name: &str) -> Option<(Bytes, Option<Bytes>)> {
    // Lets the console be developed without compiling Rust.
    if cfg!(debug_assertions)
        && let Some(directory) = std::env::var_os("CONFMAN_CONSOLE_DIR")
    {
        let is_inside = name.split('/').all(|part| !matches!(part, "" | ".."));
        let read = is_inside.then(|| std::fs::read(std::path::Path::new(&directory).join(name)));
        return Some((read?.ok()?.into(), None));
    }
    let (_, plain, gzip) = FILES.iter().find(|(known, ..)| *known == name)?;
    Some((Bytes::from_static(plain), Some(Bytes::from_static(gzip))))
}

/// The relative address that leads from `path` back to the directory that it is relative to.
fn way_up(path: &str) -> String {
    format!("./{}", "../".repeat(path.matches('/').count()))
}

fn new_nonce() -> Option<String> {
    let mut random = [0; 16];
    getrandom::fill(&mut random).ok()?;
    Some(hex::encode(random))
}

fn accepts_html(headers: &HeaderMap) -> bool {
    let accepted = headers.get(ACCEPT).and_then(|line| line.to_str().ok());
    accepted.is_some_and(|line| line.contains("text/html"))
}

fn start_response() -> Option<Response<Bytes>> {
    let nonce = new_nonce()?;
    let policy = format!("default-src 'none'; script-src 'nonce-{nonce}'; frame-ancestors 'none'");
    let page = format!("<!doctype html><title>Confman</title><script nonce=\"{nonce}\">{START_SCRIPT}</script>");
    Response::builder()
        .header(CONTENT_TYPE, media_type(INDEX_PAGE))
        .header(CACHE_CONTROL, "no-store")
        .header(CONTENT_SECURITY_POLICY, policy)
        .body(page.into())
        .ok()
}

/// `view` is the path below [`PREFIX`].
fn index_response(view: &str, login: &Login) -> Option<Response<Bytes>> {
    let nonce = new_nonce()?;
    let page = String::from_utf8_lossy(&find_file(INDEX_PAGE)?.0)
        .replace(NONCE_PLACEHOLDER, &nonce)
        .replace("\"./assets/", &format!("\"{}assets/", way_up(view)));
    response_builder(INDEX_PAGE, "no-store", login, Some(&nonce))
        .body(page.into())
        .ok()
}

fn file_response(
    name: &str,
    (plain, gzip): (Bytes, Option<Bytes>),
    headers: &HeaderMap,
    login: &Login,
) -> Option<Response<Bytes>> {
    // Names under `assets` contain a hash of the content.
    let caching = if name.starts_with("assets/") {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    };
    let builder = response_builder(name, caching, login, None).header(VARY, "Accept-Encoding");
    match gzip.filter(|gzip| gzip.len() < plain.len() && accepts_gzip(headers)) {
        Some(gzip) => builder.header(CONTENT_ENCODING, "gzip").body(gzip).ok(),
        None => builder.body(plain).ok(),
    }
}

/// Every read of a view calls this, so it must not allocate, as a typed header would.
pub fn accepts_gzip(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(ACCEPT_ENCODING).into_iter();
    let mut codings = lines
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(','));
    codings.any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
        let weight = weight.trim().strip_prefix("q=");
        let weight = weight.and_then(|weight| weight.parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case("gzip") && weight.is_some_and(|weight| weight > 0.0)
    })
}

fn response_builder(name: &str, caching: &str, login: &Login, nonce: Option<&str>) -> Builder {
    let nonce = nonce.map_or_default(|nonce| format!(" 'nonce-{nonce}'"));
    let origins: String = login.origins().flat_map(|origin| [" ", origin]).collect();
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'{nonce}; img-src 'self' data:; font-src 'self'; \
         connect-src 'self'{origins}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    Response::builder()
        .header(CONTENT_TYPE, media_type(name))
        .header(CACHE_CONTROL, caching)
        .header(CONTENT_SECURITY_POLICY, policy)
        .header(X_CONTENT_TYPE_OPTIONS, "nosniff")
        .header(X_FRAME_OPTIONS, "DENY")
        .header(REFERRER_POLICY, "no-referrer")
        .header("cross-origin-resource-policy", "same-origin")
}

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next().unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "woff2" => "font/woff2",
        _ => "text/plain; charset=utf-8",
    }
}

fn empty_response(status: StatusCode) -> Response<Bytes> {
    let mut response = Response::new(Bytes::new());
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(issuer: &str) -> Login {
        let providers = vec![Provider {
            name: "corp".to_owned(),
            issuer: issuer.to_owned(),
            client_id: "console".to_owned(),
            scopes: Vec::new(),
            origins: vec!["https://token.example:8443".to_owned()],
        }];
        Login::Node { providers }
    }

    fn headers(name: http::HeaderName, value: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(name, http::HeaderValue::from_static(value))])
    }

    #[test]
    fn every_view_serves_index_with_fresh_nonce() {
        let get = |path| respond(path, &HeaderMap::new(), &login("https://id.example/realms/a"));
        let nonces = ["/ui/", "/ui/browse/app.v1"].map(|path| {
            let response = get(path);
            let policy = response.headers()[CONTENT_SECURITY_POLICY].to_str().expect("text");
            assert!(policy.contains("connect-src 'self' https://id.example https://token.example:8443;"));
            assert!(policy.ends_with("frame-ancestors 'none'") && !policy.contains("unsafe"));
            let nonce = policy.split_once("'nonce-").expect("a nonce").1[..32].to_owned();
            assert!(String::from_utf8_lossy(response.body()).contains(&nonce));
            nonce
        });
        assert_ne!(nonces[0], nonces[1]);
        assert_eq!(get("/ui/assets/gone.js").status(), 404);
    }

    #[test]
    fn redirects_keep_a_prefix_that_a_proxy_has_stripped() {
        let login = login("https://id.example");
        for (path, location) in [("/", "./ui/"), ("/ui", "./ui/"), ("/launch/used", "./../ui/")] {
            assert_eq!(respond(path, &HeaderMap::new(), &login).headers()[LOCATION], location);
        }
        let page = respond("/", &headers(ACCEPT, "text/html,*/*"), &login);
        assert!(String::from_utf8_lossy(page.body()).contains(START_SCRIPT));
    }

    #[test]
    fn issuer_url_cannot_widen_content_security_policy() {
        for issuer in ["https://a;script-src", "https://*", "https://a,b", "http://a"] {
            let origins: Vec<_> = login(issuer).origins().map(str::to_owned).collect();
            assert_eq!(origins, ["https://token.example:8443"], "{issuer}");
        }
    }

    #[test]
    fn gzip_is_sent_only_if_accepted() {
        for (accepted, expected) in [
            ("br, gzip", true),
            ("GZIP; q=0.5", true),
            ("gzip;q=0", false),
            ("br", false),
        ] {
            let headers = headers(ACCEPT_ENCODING, accepted);
            assert_eq!(accepts_gzip(&headers), expected, "{accepted}");
        }
    }

    #[test]
    fn loopback_host_accepts_only_loopback_names() {
        for host in ["127.0.0.1:80", "localhost", "[::1]:8080", "[::1]"] {
            assert_eq!(loopback_host(&headers(HOST, host)), Some(host));
        }
        for host in [
            "a.example:80",
            "localhost.example",
            "127.0.0.1.example:80",
            "localhost:80@a.example",
        ] {
            assert_eq!(loopback_host(&headers(HOST, host)), None, "{host}");
        }
    }
}
