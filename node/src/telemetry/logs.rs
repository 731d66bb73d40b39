//! Logging to stderr, one event per line, filtered by `CONFMAN_LOG` (default `info`). Lines logged while handling a
//! request include its trace ID and correlation ID.

use std::fmt;
use std::io::IsTerminal as _;

use anyhow::Context as _;
use serde_json::{Map, Value};
use tracing::field::{Field, Visit};
use tracing::{Event, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::{Format, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::trace::Trace;

const FILTER_ENV_VAR: &str = "CONFMAN_LOG";
/// Log filter applied before `CONFMAN_LOG`, which can override it. Silences openraft's warning about every heartbeat
/// that a dead peer misses; the network layer logs each change of a peer's health instead.
const BASE_DIRECTIVES: &str = "openraft=error";
/// Keys added to lines logged within a request. They replace event fields of the same name.
const TRACE_ID: &str = "trace_id";
const CORRELATION_ID: &str = "correlation_id";

/// Log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// One JSON object per line.
    Json,
    /// Human-readable lines.
    Text,
}

/// Installs the global log subscriber. The default format is text on a terminal and JSON otherwise.
///
/// # Errors
/// Fails if `CONFMAN_LOG` is not a valid filter.
pub(crate) fn init(format: Option<LogFormat>) -> anyhow::Result<()> {
    init_at("info", format)
}

/// Like [`init`], with the level that applies unless the environment sets one.
pub(crate) fn init_at(default_level: &str, format: Option<LogFormat>) -> anyhow::Result<()> {
    let directives = std::env::var(FILTER_ENV_VAR).ok().filter(|text| !text.is_empty());
    let filter = parse_filter(directives.as_deref().unwrap_or(default_level))?;
    let terminal = std::io::stderr().is_terminal();
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_ansi(terminal)
        .with_writer(std::io::stderr);
    let format = format.unwrap_or(if terminal { LogFormat::Text } else { LogFormat::Json });
    // If a subscriber is already installed, as happens in tests, it stays in place.
    let _ = match format {
        LogFormat::Json => builder.event_format(JsonFormatter).try_init(),
        LogFormat::Text => builder.event_format(TextFormatter(Format::default())).try_init(),
    };
    Ok(())
}

fn parse_filter(directives: &str) -> anyhow::Result<EnvFilter> {
    let directives = if directives.is_empty() { "info" } else { directives };
    EnvFilter::try_new(format!("{BASE_DIRECTIVES},{directives}")).with_context(|| {
        format!(
            "{FILTER_ENV_VAR} is {directives:?}, which is not a valid log filter: use info, or warn,confman_node=debug"
        )
    })
}

/// Formats each event as one JSON object, with the same field names and order as the operator's logs.
struct JsonFormatter;

/// One JSON log line. Timestamp, level and message come first so that the line is easy to read.
#[derive(serde::Serialize)]
struct JsonLine {
    timestamp: String,
    level: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<Value>,
    #[serde(flatten)]
    fields: Map<String, Value>,
}

impl<S, N> FormatEvent<S, N> for JsonFormatter
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, _: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let metadata = event.metadata();
        let mut fields = FieldVisitor(Map::new());
        event.record(&mut fields);
        let FieldVisitor(mut fields) = fields;
        for reserved in ["timestamp", "level"] {
            fields.remove(reserved);
        }
        fields.insert("target".to_owned(), metadata.target().into());
        if let Some(trace) = Trace::current() {
            fields.insert(TRACE_ID.to_owned(), trace.id().into());
            fields.insert(CORRELATION_ID.to_owned(), trace.correlation_id().into());
        }
        let line = JsonLine {
            timestamp: format!("{:.6}", jiff::Timestamp::now()),
            level: metadata.level().as_str(),
            message: fields.remove("message"),
            fields,
        };
        let text = serde_json::to_string(&line).map_err(|_| fmt::Error)?;
        writeln!(writer, "{text}")
    }
}

struct FieldVisitor(Map<String, Value>);

impl FieldVisitor {
    fn put(&mut self, field: &Field, value: impl Into<Value>) {
        self.0.insert(field.name().to_owned(), value.into());
    }
}

impl Visit for FieldVisitor {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.put(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.put(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.put(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.put(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.put(field, value);
    }

    fn record_error(&mut self, field: &Field, error: &(dyn std::error::Error + 'static)) {
        self.put(field, error.to_string());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.put(field, format!("{value:?}"));
    }
}

/// The default text format, with the request's trace and correlation IDs appended.
struct TextFormatter(Format);

impl<S, N> FormatEvent<S, N> for TextFormatter
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let Some(trace) = Trace::current() else {
            return self.0.format_event(context, writer, event);
        };
        let mut line = String::new();
        self.0.format_event(context, Writer::new(&mut line), event)?;
        let (line, id) = (line.trim_end(), trace.id());
        writeln!(
            writer,
            "{line} {TRACE_ID}={id} {CORRELATION_ID}={}",
            trace.correlation_id()
        )
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Arc;

    use http::{HeaderMap, HeaderName, HeaderValue};
    use parking_lot::Mutex;
    use tracing_subscriber::fmt::MakeWriter;

    use super::*;

    #[derive(Clone, Default)]
    struct CapturedLog(Arc<Mutex<Vec<u8>>>);

    impl io::Write for CapturedLog {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl<'a> MakeWriter<'a> for CapturedLog {
        type Writer = Self;

        fn make_writer(&'a self) -> Self {
            self.clone()
        }
    }

    impl CapturedLog {
        fn text(&self) -> String {
            String::from_utf8(self.0.lock().clone()).expect("text")
        }
    }

    async fn in_request_scope(work: impl Future<Output = ()>) {
        let id = HeaderValue::from_static("order-17");
        let headers = HeaderMap::from_iter([(HeaderName::from_static("x-correlation-id"), id)]);
        Trace::from_headers(&headers, "GET", "/").scope(work).await;
    }

    #[test]
    fn filter_mutes_openraft_by_default_and_rejects_invalid_input() {
        let written = |directives| parse_filter(directives).expect("it can be understood").to_string();
        for directives in ["", "info", "warn,confman_node=debug"] {
            assert!(written(directives).contains("openraft=error"), "{directives}");
        }
        assert!(written("").contains("info"));
        assert!(!written("info,openraft=debug").contains("openraft=error"));
        let refused = parse_filter("info,confman_node=loud").expect_err("there is no such level");
        assert!(refused.to_string().contains("CONFMAN_LOG"), "{refused}");
    }

    #[tokio::test]
    async fn json_line_has_event_fields_and_request_ids() {
        let lines = CapturedLog::default();
        let builder = tracing_subscriber::fmt()
            .event_format(JsonFormatter)
            .with_writer(lines.clone());
        let guard = tracing::subscriber::set_default(builder.finish());
        in_request_scope(async { tracing::warn!(count = 3, text = "a \"quoted\"\nline", "something happened") }).await;
        tracing::info!("outside of a request");
        drop(guard);
        let text = lines.text();
        let lines: Vec<Value> = text
            .lines()
            .map(|line| serde_json::from_str(line).expect("JSON"))
            .collect();
        assert_eq!(lines.len(), 2, "one line an event: {text}");
        let beginning = text.split_once("Z\",").expect("a time first").1;
        assert!(
            beginning.starts_with(r#""level":"WARN","message":"something happened","#),
            "people read it, too: {text}"
        );
        let line = &lines[0];
        assert_eq!(line["message"], "something happened");
        assert_eq!((&line["level"], &line["count"]), (&"WARN".into(), &3.into()));
        assert_eq!(line["correlation_id"], "order-17");
        assert_eq!(line["trace_id"].as_str().map(str::len), Some(32));
        assert_eq!(line["target"], module_path!());
        let time = line["timestamp"].as_str().expect("a time");
        time.parse::<jiff::Timestamp>().expect("RFC 3339");
        assert_eq!(lines[1].get("trace_id"), None);
    }

    #[tokio::test]
    async fn text_line_ends_with_request_ids() {
        let lines = CapturedLog::default();
        let builder = tracing_subscriber::fmt()
            .with_ansi(false)
            .event_format(TextFormatter(Format::default()))
            .with_writer(lines.clone());
        let guard = tracing::subscriber::set_default(builder.finish());
        in_request_scope(async { tracing::info!("something happened") }).await;
        drop(guard);
        let text = lines.text();
        assert!(text.contains("something happened trace_id="), "{text}");
        assert!(text.ends_with(" correlation_id=order-17\n"), "{text}");
    }
}
