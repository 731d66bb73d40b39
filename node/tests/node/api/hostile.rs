//! Table-driven test of malicious requests: each gets its documented response, nothing is written, and memory stays
//! bounded.

use std::fmt::Write as _;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use confman_core::access::Role;
use confman_launcher::wait::DEADLINE;
use serde_json::{Value, json};

use crate::api::bad_input::{audit_event_count, parse_raw_response};
use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};

const COLOUR: &str = "/api/v1/config/apps/colour";
const SCHEMA: &str = "/api/v1/schemas/apps";
const JSON: &str = "application/json";
const MAX_MEMORY_GROWTH_BYTES: u64 = 128 << 20;

/// Path suffixes that use traversal, encoding tricks or lookalike characters.
const INVALID_PATHS: &[&str] = &[
    "/apps/..",
    "/apps/.",
    "/apps/../apps/colour",
    "//apps/colour",
    "/apps//colour",
    "/apps/%2e%2e/colour",
    "/apps%252fcolour/x",
    "/apps%2f%2e%2e%2fapps%2fcolour",
    "/apps%2f%2fcolour",
    "/apps%5ccolour/x",
    "/apps/%252e%252e/colour",
    "/apps/colour%",
    "/apps;x=y/colour",
    "/apps/colour/",
    "/apps/colour%20",
    "/apps/%2e%2e",
    "/apps/col%00our",
    "/apps/col%0aour",
    "/apps/%e2%80%aecolour",
    "/apps/col%e2%80%8bour",
    "/apps/cole%ccour",
    "/%d0%b0pps/colour",
    "/apps/%c0%ae%c0%ae/colour",
    "/apps/%ff",
    "/Apps/colour",
];

/// A status, problem type and field. An empty type or field is not checked.
type Expected = (u16, &'static str, &'static str);

struct Case {
    description: String,
    request: Vec<u8>,
    expected: Expected,
}

struct CaseTable {
    key: String,
    cases: Vec<Case>,
}

impl CaseTable {
    fn add(&mut self, description: &str, (method, path): (&str, &str), headers: &str, body: &[u8], expected: Expected) {
        let key = &self.key;
        let mut head =
            format!("{method} {path} HTTP/1.1\r\nhost: x\r\nx-api-key: {key}\r\nconnection: close\r\n{headers}");
        if !headers.contains("transfer-encoding") {
            write!(head, "content-length: {}\r\n", body.len()).expect("a String grows");
        }
        head.push_str("\r\n");
        self.cases.push(Case {
            description: format!("{description}: {method} {}", &path[..path.len().min(80)]),
            request: [head.as_bytes(), body].concat(),
            expected,
        });
    }

    fn put(&mut self, description: &str, media_type: &str, body: &[u8], expected: Expected) {
        let headers = format!("content-type: {media_type}\r\n");
        self.add(description, ("PUT", COLOUR), &headers, body, expected);
    }

    /// Adds a write of the text `x` with one extra header line.
    fn put_with(&mut self, description: &str, header: &str, expected: Expected) {
        let headers = format!("content-type: text/plain\r\n{header}\r\n");
        self.add(description, ("PUT", COLOUR), &headers, b"x", expected);
    }

    fn schema(&mut self, description: &str, schema: &Value) {
        let (headers, body) = (format!("content-type: {JSON}\r\n"), schema.to_string());
        let rejected = (400, "invalid-body", "schema");
        self.add(description, ("PUT", SCHEMA), &headers, body.as_bytes(), rejected);
    }

    fn get(&mut self, description: &str, path: &str, headers: &str, expected: Expected) {
        self.add(description, ("GET", path), headers, b"", expected);
    }
}

fn add_value_cases(table: &mut CaseTable) {
    let invalid = (400, "invalid-body", "value");
    let invalid_body = (400, "invalid-body", "body");
    let (large_body, large_value) = ((413, "too-large", "body"), (413, "too-large", "value"));
    let mebibyte = 1 << 20;
    let (digits, letters) = (vec![b'1'; 2 * mebibyte + 1], vec![b'x'; mebibyte + 1]);
    table.put("a body one byte too large", JSON, &digits, large_body);
    table.put("a number of fifty megabytes", JSON, &vec![b'1'; 50_000_000], large_body);
    table.put("a value one byte too large", "text/plain", &letters, large_value);
    table.put("a long number", JSON, &vec![b'1'; mebibyte], invalid);
    let deep = |levels| ["[".repeat(levels), "]".repeat(levels)].concat().into_bytes();
    table.put("a value of 129 levels", JSON, &deep(129), invalid_body);
    table.put("a value of a million levels", JSON, &deep(1_000_000), invalid_body);
    let wide = format!("[{}0]", "0,".repeat(1_000_000));
    table.put("a million elements", JSON, wide.as_bytes(), large_value);
    let members: Vec<String> = (0..130_000).map(|number| format!("\"k{number}\":0")).collect();
    let members = format!("{{{}}}", members.join(","));
    table.put("a hundred thousand members", JSON, members.as_bytes(), large_value);
    for text in [
        r#"{"a":1,"a":2}"#,
        r#"{"a":1,"\u0061":2}"#,
        "9007199254740993",
        "18446744073709551617",
        "1e400",
        "-1e400",
        "0.1000000000000000055511151231257827021181583404541015625001",
        "NaN",
        "Infinity",
        "0x10",
        "010",
        "+1",
        "'a'",
        "[1,]",
        "\"\\ud800\"",
        "1 2",
        "{\"a\":1}garbage",
    ] {
        table.put(text, JSON, text.as_bytes(), invalid);
    }
    table.put("text that is not UTF-8", "text/plain", b"\xc0\xae", invalid_body);
    let unsupported = (415, "unsupported-media-type", "Content-Type");
    table.put("YAML", "application/yaml", b"a: &a [*a, *a]", unsupported);
    let xml = b"<!DOCTYPE a [<!ENTITY b \"c\">]><a>&b;</a>";
    table.put("XML", "application/xml", xml, unsupported);
    table.add("no media type", ("PUT", COLOUR), "", b"x", unsupported);
    for encoding in ["gzip", "br", "zstd", "gzip, gzip", "identity, gzip"] {
        let headers = format!("content-type: {JSON}\r\ncontent-encoding: {encoding}\r\n");
        let rejected = (415, "unsupported-media-type", "Content-Encoding");
        table.add(encoding, ("PUT", COLOUR), &headers, b"\x1f\x8b\x08\x00", rejected);
    }
}

fn add_schema_cases(table: &mut CaseTable) {
    let subschemas: serde_json::Map<_, _> = (0..100_000).map(|number| (format!("p{number}"), json!({}))).collect();
    for (description, schema) in [
        (
            "a remote schema",
            json!({"$ref": "https://schemas.invalid/schema.json"}),
        ),
        ("a schema from a file", json!({"$ref": "file:///etc/passwd"})),
        ("a schema that is itself", json!({"$ref": "#"})),
        (
            "a schema that is nothing but loops",
            json!({"$defs": {"a": {"$ref": "#/$defs/b"}, "b": {"$ref": "#/$defs/a"}}, "$ref": "#/$defs/a"}),
        ),
        ("a dynamic loop", json!({"$dynamicAnchor": "a", "$dynamicRef": "#a"})),
        (
            "one name for two schemas",
            json!({"$ref": "x", "$defs": {"a": {"$id": "x"}, "b": {"$id": "x", "type": "null"}}}),
        ),
        ("a pattern that looks around", json!({"pattern": "(?=a)b"})),
        ("a pattern that refers back", json!({"pattern": "(a+)\\1"})),
        ("a pattern that is huge", json!({"pattern": "(a{1000}){1000}"})),
        ("a hundred thousand subschemas", json!({"properties": subschemas})),
        ("an enumeration of a megabyte", json!({"enum": ["x".repeat(1 << 20)]})),
        ("an unknown keyword", json!({"x-confman-secrets": true})),
        (
            "another dialect",
            json!({"$schema": "http://json-schema.org/draft-03/schema#"}),
        ),
    ] {
        table.schema(description, &schema);
    }
}

fn add_parameter_cases(table: &mut CaseTable, cursor_of_others: &str) {
    let parameter = |field| (400, "invalid-parameter", field);
    for tag in ["blue", "\"sha256:zz\"", "W/\"x\"", "\"a\", \"b\""] {
        table.put_with("a malformed tag", &format!("if-match: {tag}"), parameter("If-Match"));
    }
    let header = format!("if-match: \"sha256:{}\"", "0".repeat(64));
    table.put_with("an unknown tag", &header, (412, "precondition-failed", ""));
    let header = format!("idempotency-key: {}", "k".repeat(300));
    table.put_with("a long idempotency key", &header, parameter("Idempotency-Key"));
    for path in [
        "?cursor=x",
        "?cursor=AAAA",
        "?limit=-1",
        "?limit=18446744073709551616",
        "?surprise",
    ] {
        let field = path[1..].split('=').next().unwrap_or_default();
        table.get("a listing", &format!("/api/v1/config/apps{path}"), "", parameter(field));
    }
    let path = format!("/api/v1/audit/apps?cursor={cursor_of_others}");
    table.get("a cursor of another listing", &path, "", parameter("cursor"));
    let not_found = (404, "not-found", "");
    table.get("a future version", &format!("{COLOUR}?version=99"), "", not_found);
    let path = format!("{COLOUR}?version=-1");
    table.get("a negative version", &path, "", parameter("version"));
    let path = format!("{COLOUR}?api_key={}", table.key);
    table.get("a key in the query", &path, "", parameter("api_key"));
}

fn add_framing_cases(table: &mut CaseTable) {
    let headers = "x-one: 1\r\n".repeat(1_000);
    table.get("a thousand headers", COLOUR, &headers, (431, "", ""));
    let headers = format!("x-long: {}\r\n", "y".repeat(1 << 20));
    table.get("a header of a megabyte", COLOUR, &headers, (431, "", ""));
    let headers = format!("authorization: Bearer {}\r\n", "y".repeat(1 << 20));
    table.get("a token of a megabyte", COLOUR, &headers, (431, "", ""));
    let long = format!("{COLOUR}?prefix={}", "a".repeat(1 << 20));
    table.get("a path of a megabyte", &long, "", (431, "", ""));
    for method in ["POST", "OPTIONS", "TRACE", "PURGE"] {
        let headers = "x-http-method-override: PUT\r\n";
        let not_allowed = (405, "method-not-allowed", "");
        table.add("a method", (method, COLOUR), headers, b"", not_allowed);
    }
    // Chunked encoding overrides `Content-Length` (RFC 9112, 6.3), and trailing bytes must not become a second request.
    let both = "transfer-encoding: chunked\r\ncontent-length: 5\r\n";
    let smuggled = b"0\r\n\r\nGET /x HTTP/1.1\r\nhost: x\r\n\r\n";
    table.add("a length and chunks", ("GET", COLOUR), both, smuggled, (200, "", ""));
    let chunks = "content-type: text/plain\r\ntransfer-encoding: chunked\r\n";
    table.add("bad chunks", ("PUT", COLOUR), chunks, b"zz\r\nx\r\n", (400, "", ""));
}

async fn setup() -> Cluster {
    let cluster = Cluster::running(Settings::nodes(1).direct_writes()).await;
    cluster.declare(APPS, "/apps", &[(Role::Admin, "key:reader")]).await;
    cluster
        .declare("secret", "/secret", &[(Role::Admin, "user:nobody")])
        .await;
    for key in ["colour", "size"] {
        crate::replication::catch_up::write(&cluster, 0, key, "blue").await;
    }
    cluster
}

/// Sends `bytes` and returns the response. Reads concurrently, since the node may respond before reading everything.
fn send(address: &str, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    let reading = stream.try_clone().expect("a socket has two halves");
    reading.set_read_timeout(Some(DEADLINE)).expect("a timeout can be set");
    let response = std::thread::spawn(move || {
        let (mut reading, mut response) = (reading, Vec::new());
        let _ = reading.read_to_end(&mut response);
        response
    });
    let _ = stream.write_all(bytes);
    let response = response.join().expect("the answer is read");
    String::from_utf8_lossy(&response).into_owned()
}

fn resident_bytes(cluster: &mut Cluster) -> u64 {
    let kibibytes = cluster.process(0).memory().now_kib;
    assert!(kibibytes > 0, "the node runs");
    kibibytes << 10
}

#[tokio::test(flavor = "multi_thread")]
async fn hostile_input_gets_documented_response_and_changes_nothing() {
    let mut cluster = setup().await;
    let events_before = audit_event_count(&cluster).await;
    let page = cluster.api(0).get("/config/apps?limit=1").await.json();
    let cursor = page["pagination"]["nextCursor"].as_str().expect("a second page");
    let mut table = CaseTable {
        key: cluster.reader_key.clone(),
        cases: Vec::new(),
    };
    for tail in INVALID_PATHS {
        for (method, route) in [
            ("GET", "config"),
            ("PUT", "config"),
            ("GET", "audit"),
            ("PUT", "drafts"),
        ] {
            // `config` also reads whole namespaces, and `audit` treats the path of a key as a namespace.
            let headers = if method == "PUT" {
                "content-type: text/plain\r\n"
            } else {
                ""
            };
            let path = format!("/api/v1/{route}{tail}");
            table.add("a path", (method, &path), headers, b"", (400, "invalid-path", ""));
        }
    }
    add_value_cases(&mut table);
    add_schema_cases(&mut table);
    add_parameter_cases(&mut table, cursor);
    add_framing_cases(&mut table);

    let before = resident_bytes(&mut cluster);
    let address = cluster.http_address(0);
    let mut failures = Vec::new();
    for case in &table.cases {
        let (description, (expected_status, kind, field)) = (&case.description, case.expected);
        let response = send(&address, &case.request);
        let (status, problem) = parse_raw_response(&response);
        let uri = format!("https://confman.io/problems/{kind}");
        let has_type = kind.is_empty() || problem["type"] == uri.as_str();
        let has_field = field.is_empty() || problem["field"] == field;
        if status != expected_status || !has_type || !has_field {
            failures.push(format!("{description}: {status} {problem}"));
        }
        assert_eq!(response.matches("HTTP/1.1 ").count(), 1, "{description}: {response}");
        assert!(!response.contains(&cluster.reader_key), "{description} echoes the key");
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let after = resident_bytes(&mut cluster);
    assert!(
        after < before + MAX_MEMORY_GROWTH_BYTES,
        "{before} and then {after} bytes of memory"
    );
    assert_eq!(audit_event_count(&cluster).await, events_before, "nothing was written");
}
