//! The node's logging, Prometheus metrics and OpenTelemetry tracing.

pub mod applies;
pub mod logs;
pub mod metrics;
pub mod spans;
pub mod trace;
