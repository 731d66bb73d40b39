//! Tests the logs of a real process: JSON lines carry the caller's correlation ID and never a credential.

use confman_launcher::wait::eventually;
use reqwest::Method;
use serde_json::Value;

use crate::api::dev_mode::{dev_command, start_dev};
use crate::harness::http::{HttpRequest, send_raw};

#[tokio::test(flavor = "multi_thread")]
async fn json_log_has_correlation_id_and_no_credentials() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let path = dir.path().join("log");
    let mut command = dev_command();
    command.args(["--log-format", "json"]).env("CONFMAN_LOG", "trace");
    let (mut process, banner) = start_dev(command, dir.path());
    let url = format!("{}/api/v1/config/greeting", banner.url);
    let wrong_key = "confman_prod_wrong-key-canary";
    let value = "value-canary";
    let mut traces = Vec::new();
    for (id, key, status) in [("order-17", banner.key.as_str(), 200), ("order-18", wrong_key, 401)] {
        let request = HttpRequest::new(Method::PUT, url.clone(), Some(key)).header("x-correlation-id", id);
        let response = request.body("text/plain", value).await;
        assert_eq!((response.status, response.header("x-correlation-id")), (status, id));
        traces.push(response.header("traceparent")[3..35].to_owned());
    }
    let line = eventually("the refusal is in the log", async || {
        let log = std::fs::read_to_string(&path).map_err(|error| error.to_string())?;
        let mut lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let found = lines.find(|line| line["correlation_id"] == "order-18" && line["message"] == "request refused");
        found.ok_or(log)
    })
    .await;
    assert_eq!((&line["level"], &line["status"]), (&"DEBUG".into(), &401.into()));
    assert_eq!(line["trace_id"].as_str(), Some(traces[1].as_str()));
    assert!(line["timestamp"].is_string() && line["target"].is_string(), "{line}");

    process.stop("TERM").await;
    let log = std::fs::read_to_string(&path).expect("the log can be read");
    for line in log.lines() {
        assert!(
            serde_json::from_str::<Value>(line).is_ok_and(|line| line.is_object()),
            "{line}"
        );
    }
    for secret in [banner.key.as_str(), wrong_key, value] {
        assert!(!log.contains(secret), "{secret} is in the log");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn correlation_id_is_echoed_or_replaced_when_invalid() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let (_process, banner) = start_dev(dev_command(), dir.path());
    for (method, path, status) in [(Method::GET, "/nothing", 404), (Method::DELETE, "/health", 405)] {
        let request =
            HttpRequest::new(method, format!("{}{path}", banner.url), None).header("x-correlation-id", "order-19");
        let response = request.await;
        assert_eq!(response.status, status);
        assert_eq!(response.header("x-correlation-id"), "order-19");
    }
    let address = banner.url.trim_start_matches("http://");
    for bad in ["two words", "tab\there", "caf\u{e9}", &"x".repeat(129)] {
        let request =
            format!("GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\nX-Correlation-Id: {bad}\r\n\r\n");
        let response = send_raw(address, request.as_bytes());
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        let header = response
            .lines()
            .find_map(|line| line.strip_prefix("x-correlation-id: "));
        let id = header.expect("an id is made");
        assert!(
            id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()),
            "{id}"
        );
    }
}
