//! Polls every node to record the Raft terms that had a leader.
//!
//! Two nodes may lead in one term, one after the other, because openraft orders leaderships by term and node. Their
//! writes show that the log does not fork, and the simulation checks each leadership.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::internal::MemberRole;
use tokio::task::JoinSet;

use super::cluster::Cluster;

const POLL_INTERVAL: Duration = Duration::from_millis(150);

/// Polls the nodes until it is dropped.
pub(crate) struct Monitor {
    terms: Arc<Mutex<BTreeSet<u64>>>,
    _tasks: JoinSet<()>,
}

impl Monitor {
    pub(crate) fn start(cluster: &Cluster) -> Self {
        let terms: Arc<Mutex<BTreeSet<u64>>> = Arc::default();
        let mut tasks = JoinSet::new();
        for client in cluster.operator_clients() {
            tasks.spawn(poll_leader_terms(client, Arc::clone(&terms)));
        }
        Self { terms, _tasks: tasks }
    }

    /// The highest term in which a leader was observed, or 0.
    pub(crate) fn term(&self) -> u64 {
        let terms = self.terms.lock().unwrap_or_else(PoisonError::into_inner);
        terms.last().copied().unwrap_or(0)
    }

    /// How many terms had a leader.
    pub(crate) fn count(&self) -> usize {
        self.terms.lock().unwrap_or_else(PoisonError::into_inner).len()
    }
}

async fn poll_leader_terms(client: OperatorClient, terms: Arc<Mutex<BTreeSet<u64>>>) {
    loop {
        if let Ok(status) = client.get_status().await
            && status.role == MemberRole::Leader
        {
            let mut terms = terms.lock().unwrap_or_else(PoisonError::into_inner);
            terms.insert(status.term);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
