//! Tests the audit trail, logs, metrics, traces and webhooks.

pub(crate) mod access_log;
pub(crate) mod activity;
pub(crate) mod audit;
mod audit_completeness;
mod audit_values;
mod change_records;
mod logs;
pub(crate) mod metrics;
mod readers;
mod spans;
mod webhooks;
