//! The node's logging, Prometheus metrics and OpenTelemetry tracing.

pub mod applies;
pub(crate) mod logs;
pub mod metrics;
pub(crate) mod spans;
pub(crate) mod trace;
