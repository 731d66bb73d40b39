//! Metrics of one node, all with bounded labels: never a key, path, principal or error text.
//!
//! One file an area; each has a struct that registers its metrics when it is made, methods for whoever counts, and `sample`
//! for what is looked up just before each exposition. A new area is a file and a line in `Inner`.

mod backup;
mod http;
mod raft;
mod register;
mod state;
mod store;
mod tls;
mod webhooks;
mod writes;

use std::sync::Arc;
use std::time::Duration;

use confman_store::{StateMachine, StateReader, StoreStats, TypeConfig};
use prometheus_client::registry::Registry;

use self::register::Register;
pub use self::register::Row;
pub use self::writes::command_name;

/// Content type of the exposition.
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// What the gauges are set from, collected by the caller for each scrape.
pub(crate) struct Sample<'a> {
    pub(crate) raft: &'a Raft,
    pub(crate) state: &'a StateReader,
    pub(crate) state_age: Option<Duration>,
    pub(crate) stats: &'a StoreStats,
    pub(crate) free_bytes: u64,
    pub(crate) is_storage_full: bool,
    pub(crate) public_requests: usize,
    pub(crate) internal_requests: usize,
    pub(crate) writes_in_flight: u64,
    pub(crate) watchers: usize,
    pub(crate) api_keys: usize,
}

/// Counters and gauges of a node. Cheap to clone.
#[derive(Clone)]
pub struct Metrics {
    inner: Arc<Inner>,
}

struct Inner {
    registry: Registry,
    rows: Vec<Row>,
    http: http::HttpMetrics,
    writes: writes::WriteMetrics,
    raft: raft::RaftMetrics,
    store: store::StoreMetrics,
    state: state::StateMetrics,
    webhooks: webhooks::WebhookMetrics,
    backup: backup::BackupMetrics,
    tls: tls::TlsMetrics,
}

impl Default for Metrics {
    fn default() -> Self {
        let mut register = Register::default();
        let version = [("version", env!("CARGO_PKG_VERSION"))];
        register.info("build", version, "Version of the binary; always 1.");
        let http = http::HttpMetrics::new(&mut register);
        let writes = writes::WriteMetrics::new(&mut register);
        let raft = raft::RaftMetrics::new(&mut register);
        let store = store::StoreMetrics::new(&mut register);
        let state = state::StateMetrics::new(&mut register);
        let webhooks = webhooks::WebhookMetrics::new(&mut register);
        let backup = backup::BackupMetrics::new(&mut register);
        let tls = tls::TlsMetrics::new(&mut register);
        let Register { registry, rows } = register;
        Self {
            inner: Arc::new(Inner {
                registry,
                rows,
                http,
                writes,
                raft,
                store,
                state,
                webhooks,
                backup,
                tls,
            }),
        }
    }
}

impl Metrics {
    /// Replicas were found to differ, without a majority for one of them.
    pub(crate) fn replicas_disputed(&self) {
        self.inner.raft.disputed_comparisons.inc();
    }

    /// Every metric, for the docs.
    pub fn rows(&self) -> &[Row] {
        &self.inner.rows
    }

    /// The table of every metric as Markdown.
    pub fn table(&self) -> String {
        register::markdown(&self.inner.rows)
    }

    /// What was counted and set until now, without the gauges that are looked up for each exposition.
    #[cfg(test)]
    pub(crate) fn counted(&self) -> String {
        encode(&self.inner.registry).expect("writing to a string does not fail")
    }

    /// The exposition, with gauges set from `sample`.
    pub(crate) fn render(&self, sample: &Sample<'_>) -> Result<String, std::fmt::Error> {
        self.inner.http.sample(sample);
        self.inner.writes.sample(sample.writes_in_flight);
        self.inner.raft.sample(sample);
        self.inner.store.sample(sample);
        self.inner.state.sample(sample);
        encode(&self.inner.registry)
    }
}

fn encode(registry: &Registry) -> Result<String, std::fmt::Error> {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry)?;
    Ok(text)
}
