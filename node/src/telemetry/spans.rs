//! OpenTelemetry spans, exported in the background over OTLP/gRPC. Tracing is off unless `OTEL_EXPORTER_OTLP_ENDPOINT`
//! or `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` is set. A full queue drops spans and never blocks requests.

use std::sync::OnceLock;
use std::time::{Duration, Instant, SystemTime};

use opentelemetry::trace::{
    Span as _, SpanBuilder, SpanContext, SpanId, SpanKind, Status, TraceContextExt as _, TraceFlags, TraceId,
    TraceState, Tracer as _, TracerProvider as _,
};
use opentelemetry::{Context, KeyValue, Value};
use opentelemetry_otlp::{SpanExporter, WithExportConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SdkTracer, SdkTracerProvider};
use tonic::transport::ClientTlsConfig;

const ENDPOINT_ENV_VARS: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"];
const PROTOCOL_ENV_VARS: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL"];
const SERVICE_NAME: &str = "confman-node";
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

static TRACER: OnceLock<SdkTracer> = OnceLock::new();

#[derive(Debug, thiserror::Error)]
pub(crate) enum SpansError {
    /// An OTLP protocol other than gRPC is configured.
    #[error("{variable} is {value:?}; only grpc is supported")]
    Protocol { variable: &'static str, value: String },
    #[error("the exporter cannot be set up")]
    Exporter(#[from] opentelemetry_otlp::ExporterBuildError),
}

/// Handle for flushing the remaining spans at shutdown.
pub(crate) struct Exporter(Option<SdkTracerProvider>);

/// Starts exporting spans if an OTLP endpoint is configured. Call once, on the runtime that lives until shutdown.
pub(crate) fn start(instance: &str) -> Result<Exporter, SpansError> {
    let Some(endpoint) = otlp_endpoint() else {
        return Ok(Exporter(None));
    };
    for variable in PROTOCOL_ENV_VARS {
        if let Some(value) = env_var(variable).filter(|value| value != "grpc") {
            return Err(SpansError::Protocol { variable, value });
        }
    }
    let builder = SpanExporter::builder().with_tonic().with_endpoint(endpoint.clone());
    let exporter = if endpoint.starts_with("https:") {
        builder
            .with_tls_config(ClientTlsConfig::new().with_native_roots())
            .build()
    } else {
        builder.build()
    }?;
    let mut resource = Resource::builder().with_attributes([
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("service.instance.id", instance.to_owned()),
    ]);
    if env_var("OTEL_SERVICE_NAME").is_none() {
        resource = resource.with_service_name(SERVICE_NAME);
    }
    // The SDK reads the sampler and the queue and batch sizes from the `OTEL_*` environment variables.
    let provider = SdkTracerProvider::builder()
        .with_batch_exporter(exporter)
        .with_resource(resource.build())
        .build();
    // When tests run several nodes in one process, all share the first tracer.
    drop(TRACER.set(provider.tracer(SERVICE_NAME)));
    tracing::info!("spans are exported");
    Ok(Exporter(Some(provider)))
}

/// Returns the configured OTLP endpoint, or `None` if tracing is off.
fn otlp_endpoint() -> Option<String> {
    let disabled = env_var("OTEL_SDK_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true"))
        || env_var("OTEL_TRACES_EXPORTER").is_some_and(|value| value == "none");
    ENDPOINT_ENV_VARS.into_iter().find_map(env_var).filter(|_| !disabled)
}

fn env_var(variable: &str) -> Option<String> {
    std::env::var(variable).ok().filter(|value| !value.is_empty())
}

impl Exporter {
    /// Flushes the remaining spans, blocking for at most `SHUTDOWN_TIMEOUT`.
    pub(crate) fn stop(self) {
        if let Some(provider) = self.0
            && let Err(error) = provider.shutdown_with_timeout(SHUTDOWN_TIMEOUT)
        {
            tracing::debug!(%error, "the last spans were not exported");
        }
    }
}

/// The identifiers propagated in a `traceparent` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TraceIds {
    /// The trace ID; never zero.
    pub trace: u128,
    /// The span ID; never zero.
    pub span: u64,
    /// The trace flags; bit 0 means sampled.
    pub flags: u8,
}

/// An open span, which ends when its last clone is dropped. A no-op while tracing is off.
#[derive(Clone, Default)]
pub(crate) struct Span(Option<Context>);

impl Span {
    /// Starts a server span for an incoming request. `parent` is the caller's span, if any.
    pub(crate) fn server(
        name: impl FnOnce() -> String,
        parent: Option<TraceIds>,
        attributes: &[(&'static str, &'static str)],
    ) -> Self {
        if TRACER.get().is_none() {
            return Self(None);
        }
        let parent = parent.map_or_else(Context::new, |ids| {
            let flags = TraceFlags::new(ids.flags);
            let (trace, span) = (TraceId::from(ids.trace), SpanId::from(ids.span));
            let remote = SpanContext::new(trace, span, flags, true, TraceState::default());
            Context::new().with_remote_span_context(remote)
        });
        let attributes = attributes.iter().map(|(key, value)| KeyValue::new(*key, *value));
        let builder = SpanBuilder::from_name(name()).with_kind(SpanKind::Server);
        Self::begin(builder.with_attributes(attributes), &parent)
    }

    #[must_use]
    pub(crate) fn child(&self, name: &'static str, kind: SpanKind) -> Self {
        match &self.0 {
            Some(parent) => Self::begin(SpanBuilder::from_name(name).with_kind(kind), parent),
            None => Self(None),
        }
    }

    /// Records an already finished child span that ran from `from` to `to`.
    pub(crate) fn record_child(
        &self,
        name: &'static str,
        from: Instant,
        to: Instant,
        attributes: Vec<(&'static str, String)>,
    ) {
        let (Some(parent), Some(tracer)) = (&self.0, TRACER.get()) else {
            return;
        };
        let builder = SpanBuilder::from_name(name)
            .with_kind(SpanKind::Internal)
            .with_start_time(to_system_time(from))
            .with_attributes(attributes.into_iter().map(|(key, value)| KeyValue::new(key, value)));
        let mut span = tracer.build_with_context(builder, parent);
        span.end_with_timestamp(to_system_time(to));
    }

    fn begin(builder: SpanBuilder, parent: &Context) -> Self {
        let tracer = TRACER.get();
        Self(tracer.map(|tracer| Context::new().with_span(tracer.build_with_context(builder, parent))))
    }

    /// Whether the span is recorded, so that computing its attributes is worthwhile.
    pub(crate) fn is_recording(&self) -> bool {
        self.0.as_ref().is_some_and(|context| context.span().is_recording())
    }

    /// Returns the span's identifiers, or `None` for a no-op span.
    pub(crate) fn ids(&self) -> Option<TraceIds> {
        let context = self.0.as_ref()?;
        let span = context.span();
        let ids = span.span_context();
        Some(TraceIds {
            trace: u128::from_be_bytes(ids.trace_id().to_bytes()),
            span: u64::from_be_bytes(ids.span_id().to_bytes()),
            flags: ids.trace_flags().to_u8(),
        })
    }

    pub(crate) fn set_attribute(&self, key: &'static str, value: impl Into<Value>) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new(key, value));
        }
    }

    /// Marks the span as failed. `error_type` is a fixed string, so that it cannot contain a config value.
    pub(crate) fn set_error(&self, error_type: &'static str) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new("error.type", error_type));
            context.span().set_status(Status::error(error_type));
        }
    }
}

fn to_system_time(instant: Instant) -> SystemTime {
    let now = SystemTime::now();
    now.checked_sub(instant.elapsed()).unwrap_or(now)
}
