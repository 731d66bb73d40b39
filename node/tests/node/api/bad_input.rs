//! Tests that invalid input changes nothing and is rejected with a problem that names the field and the limit.

use reqwest::Method;

use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::send_raw;

/// Each case is (path, expected field).
const INVALID_PATHS: &[(&str, &str)] = &[
    ("/api/v1/config/apps/../secret", "path"),
    ("/api/v1/config/apps//key", "path"),
    ("/api/v1/config/apps%252Fkey/x", "path"),
    ("/api/v1/config/apps/%2e%2e", "key"),
    ("/api/v1/config/Apps/key", "path"),
    ("/api/v1/config/apps/k%00y", "key"),
    ("/api/v1/config/apps/", "key"),
    ("/api/v1/publish-requests/not%20an%20id", "id"),
];
const INVALID_PARAMETERS: &[(&str, &str)] = &[
    ("/api/v1/config/apps/colour?consistency=eventually", "consistency"),
    ("/api/v1/config/apps/colour?consistency=index=x", "consistency"),
    ("/api/v1/config/apps/colour?surprise=1", "surprise"),
    ("/api/v1/config/apps/colour?version=1&version=2", "version"),
    ("/api/v1/config/apps/colour?version=-1", "version"),
    ("/api/v1/config/apps?limit=0", "limit"),
    ("/api/v1/config/apps?limit=1001", "limit"),
    ("/api/v1/config/apps?cursor=nonsense", "cursor"),
    ("/api/v1/config/apps?values=yes", "values"),
    ("/api/v1/config/apps?version=1", "version"),
    ("/api/v1/audit/apps?order=sideways", "order"),
    ("/api/v1/audit/apps?cursor=MS54LnkueA", "cursor"),
    ("/api/v1/audit/apps?actor=user:", "actor"),
    ("/api/v1/audit/apps?key=..", "key"),
    ("/api/v1/audit/apps?action=Published", "action"),
    ("/api/v1/audit/apps?request=a%20b", "request"),
    ("/api/v1/audit/apps?from=yesterday", "from"),
    ("/api/v1/audit/apps?to=2026-13-01T00:00:00Z", "to"),
    (
        "/api/v1/audit/apps?from=2026-01-02T00:00:00Z&to=2026-01-01T00:00:00Z",
        "to",
    ),
    ("/health/ready?level=maybe", "level"),
];

/// Each case is (media type, body, expected problem type, expected field).
const INVALID_WRITES: &[(&str, &str, &str, &str)] = &[
    ("application/json", "{", "invalid-body", "value"),
    ("application/json", "", "invalid-body", "value"),
    ("application/json", "18446744073709551617", "invalid-body", "value"),
    ("application/json", "{\"a\":1,\"a\":2}", "invalid-body", "value"),
    ("application/json", "\"\\ud800\"", "invalid-body", "value"),
    (
        "application/x-www-form-urlencoded",
        "a=b",
        "unsupported-media-type",
        "Content-Type",
    ),
    ("text/html", "<b>", "unsupported-media-type", "Content-Type"),
];

async fn setup() -> Cluster {
    crate::replication::catch_up::cluster(Settings::nodes(1)).await
}

pub(crate) async fn audit_event_count(cluster: &Cluster) -> usize {
    cluster.api(0).get("/audit/apps").await.item_fields("id").len()
}

/// Sends `path` verbatim, since HTTP clients normalise paths.
fn raw_get(cluster: &Cluster, path: &str) -> (u16, serde_json::Value) {
    let key = &cluster.reader_key;
    let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\nx-api-key: {key}\r\nconnection: close\r\n\r\n");
    parse_raw_response(&send_raw(&cluster.http_address(0), request.as_bytes()))
}

pub(crate) fn parse_raw_response(response: &str) -> (u16, serde_json::Value) {
    let status = response.split(' ').nth(1);
    let status = status.and_then(|status| status.parse().ok()).unwrap_or(0);
    let body = response.split_once("\r\n\r\n").map_or("", |(_, body)| body);
    let body = body.trim_start_matches(|letter: char| letter != '{');
    let end = body.rfind('}').map_or(0, |end| end + 1);
    (status, serde_json::from_str(&body[..end]).unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_read_reports_offending_field() {
    let cluster = setup().await;
    let paths = INVALID_PATHS.iter().map(|case| (case, "invalid-path"));
    let parameters = INVALID_PARAMETERS.iter().map(|case| (case, "invalid-parameter"));
    for ((path, field), kind) in paths.chain(parameters) {
        let (status, problem) = raw_get(&cluster, path);
        let uri = format!("https://confman.io/problems/{kind}");
        assert_eq!(status, 400, "{path}: {problem}");
        assert_eq!(problem["type"].as_str(), Some(uri.as_str()), "{path}: {problem}");
        assert_eq!(problem["field"], *field, "{path}: {problem}");
        assert!(
            problem["instance"].is_string() && problem["traceId"].is_string(),
            "{path}: {problem}"
        );
    }
    let long = "a".repeat(600);
    let (_, problem) = raw_get(&cluster, &format!("/api/v1/config/{long}/key"));
    assert_eq!(problem["field"], "path", "{problem}");
    assert_eq!(problem["limit"], "512 bytes", "{problem}");
    let deep = vec!["a"; 18].join("/");
    let (_, problem) = raw_get(&cluster, &format!("/api/v1/config/{deep}"));
    assert_eq!(problem["limit"], "16 segments", "{problem}");
    let (_, problem) = raw_get(&cluster, &format!("/api/v1/config/apps/{}", "k".repeat(254)));
    assert_eq!(problem["field"], "key", "{problem}");
    assert_eq!(problem["limit"], "253 bytes", "{problem}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_route_and_wrong_method_return_problems() {
    let cluster = setup().await;
    for path in [
        "/api",
        "/api/v2/config/apps",
        "/metrics",
        "/internal/v1/status",
        "/api/v1/config/../..",
    ] {
        let (status, problem) = raw_get(&cluster, path);
        assert!(
            status == 404 || problem["field"] == "path",
            "{path}: {status} {problem}"
        );
        assert!(problem["type"].is_string(), "{path}: {status}");
    }
    for method in [Method::POST, Method::OPTIONS, Method::TRACE] {
        let response = cluster.api(0).request(method.clone(), "/config/apps/colour").await;
        assert_eq!(response.status, 405, "{method}");
        assert!(response.header("allow").contains("GET"), "{method}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_write_changes_nothing() {
    let cluster = setup().await;
    let before = audit_event_count(&cluster).await;
    let put = || cluster.api(0).request(Method::PUT, "/config/apps/colour");
    for (media_type, body, kind, field) in INVALID_WRITES {
        let problem = put().body(media_type, *body).await.problem();
        let uri = format!("https://confman.io/problems/{kind}");
        assert_eq!(problem.type_uri, uri, "{body}: {problem:?}");
        assert_eq!(problem.field.as_deref(), Some(*field), "{body}: {problem:?}");
    }
    let deep = put().body("application/json", "[".repeat(65) + &"]".repeat(65)).await;
    assert_eq!(deep.problem().limit.as_deref(), Some("64 levels"));
    let bytes = put().body("text/plain", vec![0xff, 0xfd]).await;
    assert_eq!(bytes.problem().status, 400, "text is UTF-8");
    let large = put().body("text/plain", vec![b'x'; 1_048_577]).await.problem();
    assert_eq!((large.status, large.limit.as_deref()), (413, Some("1048576 bytes")));
    let huge = put().body("text/plain", vec![b'x'; 3_000_000]).await.problem();
    assert_eq!((huge.status, huge.field.as_deref()), (413, Some("body")));
    let no_digest = put().header("if-match", "blue").body("text/plain", "x").await;
    no_digest.assert_field("If-Match");
    let status = cluster.api(0).put_text("/config/apps", "x").await.status;
    assert!((400..500).contains(&status), "a namespace is no key: {status}");
    assert_eq!(audit_event_count(&cluster).await, before, "nothing was written");
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_chunked_body_and_headers_are_rejected() {
    let cluster = setup().await;
    let key = &cluster.reader_key;
    let mut request = format!(
        "PUT /api/v1/config/apps/colour HTTP/1.1\r\nhost: x\r\nx-api-key: {key}\r\nconnection: close\r\n\
         content-type: text/plain\r\ntransfer-encoding: chunked\r\n\r\n"
    )
    .into_bytes();
    for _ in 0..40 {
        request.extend_from_slice(b"10000\r\n");
        request.extend(std::iter::repeat_n(b'x', 0x10000));
        request.extend_from_slice(b"\r\n");
    }
    request.extend_from_slice(b"0\r\n\r\n");
    let (status, problem) = parse_raw_response(&send_raw(&cluster.http_address(0), &request));
    assert_eq!((status, &problem["field"]), (413, &"body".into()), "{problem}");

    let long = "y".repeat(20_000);
    let request = format!("GET /health HTTP/1.1\r\nhost: x\r\nx-long: {long}\r\nconnection: close\r\n\r\n");
    let (status, problem) = parse_raw_response(&send_raw(&cluster.http_address(0), request.as_bytes()));
    assert_eq!((status, &problem["limit"]), (431, &"16384 bytes".into()), "{problem}");
    let lines = "x-one: 1\r\n".repeat(80);
    let request = format!("GET /health HTTP/1.1\r\nhost: x\r\n{lines}connection: close\r\n\r\n");
    let (status, problem) = parse_raw_response(&send_raw(&cluster.http_address(0), request.as_bytes()));
    assert_eq!((status, &problem["limit"]), (431, &"64 lines".into()), "{problem}");
    for nonsense in ["GET\r\n\r\n", "GET / HTTP/9.9\r\n\r\n", "\u{16}\u{3}\u{1}"] {
        let response = send_raw(&cluster.http_address(0), nonsense.as_bytes());
        assert!(
            response.is_empty() || response.contains("400"),
            "{nonsense:?}: {response}"
        );
    }
    cluster.wait_ready(0).await;
}

/// Requests rejected before their body is read, because of the route, key or length: (path, headers, status).
const EARLY_REJECTIONS: &[(&str, &str, u16)] = &[
    ("/nowhere", "", 404),
    ("/api/v1/config/apps/colour", "x-api-key: wrong\r\n", 401),
    ("/api/v1/config/apps/colour", "", 401),
    ("/api/v1/config/apps/colour", "KEYcontent-type: text/plain\r\n", 413),
];

#[tokio::test(flavor = "multi_thread")]
async fn early_rejection_reaches_client_still_sending_body() {
    let cluster = setup().await;
    let key = format!("x-api-key: {}\r\n", cluster.reader_key);
    let body = vec![b'x'; 20 << 20];
    for (path, headers, status) in EARLY_REJECTIONS {
        let headers = headers.replace("KEY", &key);
        let length = body.len();
        let head = format!("PUT {path} HTTP/1.1\r\nhost: x\r\n{headers}content-length: {length}\r\n\r\n");
        let response = send_raw(&cluster.http_address(0), &[head.as_bytes(), body.as_slice()].concat());
        assert_eq!(parse_raw_response(&response).0, *status, "{path} {headers}: {response}");
        assert!(response.contains("connection: close"), "{path} {headers}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_operator_request_bodies_are_rejected() {
    let cluster = setup().await;
    let body = cluster.stamper.submit("request-1", "ada", APPS, "colour", "1");
    let valid = serde_json::to_value(&body).expect("commands serialise");
    let mut unknown = valid.clone();
    unknown["surprise"] = 1.into();
    let mut wrong_type = valid.clone();
    wrong_type["spec"]["key"] = 7.into();
    let mut bad_path = valid.clone();
    bad_path["spec"]["key"] = "../x".into();
    let cases = [(unknown, "surprise"), (wrong_type, "spec.key"), (bad_path, "spec.key")];
    for (body, field) in cases {
        let parsed = confman_node::http::extract::body::parse_json::<confman_core::proposal::SubmitRequest>(
            body.to_string().as_bytes(),
        );
        let problem = parsed.expect_err("the body is wrong");
        assert_eq!(problem.field.as_deref(), Some(field), "{}", problem.detail);
    }
    let mut forged = body.clone();
    forged.requester.signature[0] ^= 1;
    let rejected = cluster.operator_client(0).submit(&forged).await;
    let rejected = rejected.expect_err("a forged stamp is rejected");
    let problem = rejected.problem().expect("the node answers");
    assert_eq!(problem.type_uri, "https://confman.io/problems/invalid-stamp");
}
