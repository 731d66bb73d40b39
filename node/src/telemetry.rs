//! Logs, metrics and traces.

pub mod applies;
pub mod logs;
pub mod metrics;
pub mod spans;
pub mod trace;
