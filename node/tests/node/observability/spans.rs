//! Tests span export to an OTLP receiver over a real socket.

use std::sync::{Arc, Mutex};

use confman_core::access::Role;
use confman_launcher::wait::eventually;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1::Span;
use reqwest::Method;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};

use crate::api::dev_mode::{dev_command, start_dev};
use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::HttpRequest;

#[derive(Clone, Default)]
struct SpanCollector {
    spans: Arc<Mutex<Vec<Span>>>,
}

#[tonic::async_trait]
impl TraceService for SpanCollector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let resources = request.into_inner().resource_spans.into_iter();
        let scopes = resources.flat_map(|resource| resource.scope_spans);
        let mut spans = self.spans.lock().expect("no holder panics");
        spans.extend(scopes.flat_map(|scope| scope.spans));
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

impl SpanCollector {
    /// Also returns the endpoint URL.
    async fn start() -> (Self, String) {
        let collector = Self::default();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let serving = tonic::transport::Server::builder()
            .add_service(TraceServiceServer::new(collector.clone()))
            .serve_with_incoming(TcpListenerStream::new(listener));
        tokio::spawn(serving);
        (collector, format!("http://{address}"))
    }

    fn spans_for_trace(&self, trace: &str) -> Vec<Span> {
        let spans = self.spans.lock().expect("no holder panics");
        let of_trace = spans.iter().filter(|span| hex(&span.trace_id) == trace);
        of_trace.cloned().collect()
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .fold(String::new(), |text, byte| text + &format!("{byte:02x}"))
}

fn attribute(span: &Span, key: &str) -> Option<String> {
    let found = span.attributes.iter().find(|attribute| attribute.key == key)?;
    let value = found.value.as_ref()?.value.as_ref()?;
    if let Value::StringValue(text) = value {
        return Some(text.clone());
    }
    if let Value::IntValue(number) = value {
        return Some(number.to_string());
    }
    None
}

fn find_span<'a>(spans: &'a [Span], name: &str) -> Option<&'a Span> {
    spans.iter().find(|span| span.name == name)
}

const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CALLER_SPAN_ID: &str = "00f067aa0ba902b7";
const REQUEST_SPAN: &str = "PUT /api/v1/config/{*path}";
/// The spans of a forwarded write, as (name, parent name).
const SPAN_TREE: [(&str, &str); 5] = [
    ("propose", REQUEST_SPAN),
    ("forward to the leader", "propose"),
    ("forwarded write", "forward to the leader"),
    ("log append and commit", "forwarded write"),
    ("apply", "forwarded write"),
];

#[tokio::test(flavor = "multi_thread")]
async fn forwarded_write_produces_one_span_tree() {
    let (collector, endpoint) = SpanCollector::start().await;
    let settings = Settings::nodes(3)
        .direct_writes()
        .with_env("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
        .with_env("OTEL_BSP_SCHEDULE_DELAY", "50")
        .with_env("CONFMAN_LOG", "debug");
    let cluster = Cluster::running(settings).await;
    let index = cluster.declare(APPS, "/apps", &[(Role::Publisher, "key:reader")]).await;
    let follower = cluster.follower().await;
    cluster.wait_applied(follower, index).await;

    let api = cluster.api(follower);
    let request = api.put_text("/config/apps/colour", "blue");
    let written = request
        .header("traceparent", format!("00-{TRACE_ID}-{CALLER_SPAN_ID}-01"))
        .await;
    written.assert_status(200);

    let spans = eventually("every span is exported", async || {
        let spans = collector.spans_for_trace(TRACE_ID);
        let names: Vec<_> = spans.iter().map(|span| span.name.clone()).collect();
        let all = SPAN_TREE.iter().all(|(name, _)| find_span(&spans, name).is_some())
            && find_span(&spans, REQUEST_SPAN).is_some();
        all.then_some(spans).ok_or(names)
    })
    .await;
    let root = find_span(&spans, REQUEST_SPAN).expect("a span");
    assert_eq!(hex(&root.parent_span_id), CALLER_SPAN_ID, "the caller's span");
    assert_eq!(
        written.header("traceparent"),
        format!("00-{TRACE_ID}-{}-01", hex(&root.span_id))
    );
    for (name, parent) in SPAN_TREE {
        let (span, parent) = (find_span(&spans, name), find_span(&spans, parent));
        let (span, parent) = (span.expect("a span"), parent.expect("a span"));
        assert_eq!(
            span.parent_span_id, parent.span_id,
            "{name} is a part of {}",
            parent.name
        );
    }
    assert_eq!(attribute(root, "http.request.method").as_deref(), Some("PUT"));
    assert_eq!(attribute(root, "http.route").as_deref(), Some("/api/v1/config/{*path}"));
    assert_eq!(attribute(root, "http.response.status_code").as_deref(), Some("200"));

    let index = written.header("confman-index");
    let audit = api.get(&format!("/audit/apps?consistency=index={index}&limit=1")).await;
    let event = &audit.json()["items"][0];
    assert_eq!(event["traceId"], TRACE_ID, "{}", audit.text);
    let apply = find_span(&spans, "apply").expect("a span");
    assert_eq!(
        attribute(apply, "confman.audit.event_id").as_deref(),
        event["id"].as_str()
    );
    assert_eq!(attribute(apply, "confman.raft.index").as_deref(), Some(index));
    for node in 0..3 {
        let log = cluster.log(node);
        assert!(!log.contains(&cluster.reader_key), "node {node} logged the key");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unresponsive_collector_does_not_block_requests() {
    // The kernel accepts connections on this socket, but nothing ever responds.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = silent.local_addr().expect("it is bound");
    let dir = tempfile::tempdir().expect("a temporary folder");
    let mut command = dev_command();
    command
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", format!("http://{address}"))
        .env("OTEL_BSP_SCHEDULE_DELAY", "10")
        .env("OTEL_BSP_MAX_QUEUE_SIZE", "16");
    let (mut process, banner) = start_dev(command, dir.path());
    let url = format!("{}/api/v1/config/greeting", banner.url);
    for round in 0..60 {
        let request =
            HttpRequest::new(Method::PUT, url.clone(), Some(&banner.key)).body("application/json", round.to_string());
        request.await.assert_status(200);
    }
    let status = process.stop("INT").await;
    assert_eq!(status.code(), Some(0), "and it stops all the same");
}

#[tokio::test(flavor = "multi_thread")]
async fn non_grpc_otlp_protocol_fails_at_startup() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let run = dev_command()
        .arg("--data-dir")
        .arg(dir.path())
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
        .env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
        .output()
        .expect("the program runs");
    let text = String::from_utf8_lossy(&run.stderr);
    assert!(
        !run.status.success() && text.contains("OTEL_EXPORTER_OTLP_PROTOCOL"),
        "{text}"
    );
}
