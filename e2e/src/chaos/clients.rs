//! Concurrent clients that read and write a few keys on all nodes until they are stopped.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use tokio::task::JoinSet;

use super::cluster::{Cluster, StartCounters};
use super::history::{Action, Operation, Outcome, Recorder};
use super::random::Random;
use super::requests::{self, KnownVersion, RequestResult};
use crate::harness::http::Connection;

const KEYS: usize = 4;
/// Operations after which clients move to new keys, which keeps each key's history short enough for the linearizability
/// search.
const OPERATIONS_PER_KEY_SET: u64 = 400;
/// Response timeouts, alternating by client: a short one after which writes are retried, and the long one that nodes
/// expect.
const REQUEST_TIMEOUTS: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(12)];
/// Retries of a write, each on the next node; together they outlast a leader election.
const MAX_RETRIES: usize = 30;
const RETRY_DELAY: Duration = Duration::from_millis(200);
const MAX_DELAY_MS: u64 = 30;

pub(crate) struct Clients {
    stop: Arc<AtomicBool>,
    tasks: JoinSet<()>,
}

struct Client {
    number: usize,
    random: Random,
    nodes: Vec<String>,
    starts: StartCounters,
    api_key: String,
    recorder: Recorder,
    sequence: Arc<AtomicU64>,
    connections: Vec<Option<Connection>>,
    known_versions: BTreeMap<String, KnownVersion>,
}

impl Clients {
    pub(crate) fn start(cluster: &Cluster, count: usize, recorder: &Recorder, random: &Random) -> Self {
        let (stop, sequence) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let mut tasks = JoinSet::new();
        for number in 0..count {
            let client = Client {
                number,
                random: random.fork(number),
                nodes: cluster.http_addresses(),
                starts: cluster.starts(),
                api_key: cluster.api_key().to_owned(),
                recorder: recorder.clone(),
                sequence: Arc::clone(&sequence),
                connections: cluster.node_indices().map(|_| None).collect(),
                known_versions: BTreeMap::new(),
            };
            tasks.spawn(client.run(Arc::clone(&stop)));
        }
        Self { stop, tasks }
    }

    /// Stops the clients after their current operation.
    pub(crate) async fn stop(mut self) -> anyhow::Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(result) = self.tasks.join_next().await {
            result.context("a client failed")?;
        }
        Ok(())
    }
}

impl Client {
    async fn run(mut self, stop: Arc<AtomicBool>) {
        while !stop.load(Ordering::Relaxed) {
            let node = self.random.index(self.nodes.len());
            let operation = self.run_operation(node).await;
            // Back off after a failure, so that instant rejections do not cause a busy loop.
            let delay = match operation.outcome {
                Outcome::Refused(_) | Outcome::Unknown(_) => 50,
                Outcome::Written { .. } | Outcome::Seen { .. } | Outcome::Mismatch | Outcome::Absent => {
                    self.random.below(MAX_DELAY_MS)
                }
            };
            self.recorder.add(operation);
            tokio::time::sleep(Duration::from_millis(delay)).await;
        }
    }

    /// Picks the next action, its key, and the version that it is conditional on.
    fn choose_action(&mut self, sequence: u64) -> (Action, String, Option<KnownVersion>) {
        let round = sequence / OPERATIONS_PER_KEY_SET;
        let key = format!("key-{round}-{}", self.random.index(KEYS));
        self.known_versions
            .retain(|known, _| known.starts_with(&format!("key-{round}-")));
        let known = self.known_versions.get(&key).cloned();
        let expected = known.as_ref().map(|known| known.version);
        let action = match self.random.below(100) {
            0..30 => Action::Put(format!("value-{sequence}"), None),
            30..50 => Action::Put(format!("value-{sequence}"), expected),
            50..55 => Action::Delete(None),
            55..60 => Action::Delete(expected),
            60..82 => Action::Read,
            _ => Action::ReadStale,
        };
        let condition = match action {
            Action::Put(_, Some(_)) | Action::Delete(Some(_)) => known,
            Action::Put(_, None) | Action::Delete(None) | Action::Read | Action::ReadStale => None,
        };
        (action, key, condition)
    }

    async fn run_operation(&mut self, mut node: usize) -> Operation {
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        let (action, key, condition) = self.choose_action(sequence);
        // Clients with the long timeout send no idempotency key, to show that nodes themselves never repeat a write.
        let may_retry = action.is_write() && self.number.is_multiple_of(REQUEST_TIMEOUTS.len());
        let idempotency_key = may_retry.then(|| format!("write-{sequence}"));
        let (if_match, write_id) = (condition.as_ref(), idempotency_key.as_deref());
        let request = requests::format_request(&action, &key, if_match, write_id, &self.api_key);
        let mut incarnation = self.starts[node].load(Ordering::SeqCst);
        let invoked = self.recorder.now();
        let mut result = self.send(node, &request, &action).await;
        let mut repeats = 0;
        while may_retry && matches!(result.0, Outcome::Unknown(_)) && repeats < MAX_RETRIES {
            tokio::time::sleep(RETRY_DELAY).await;
            repeats += 1;
            node = (node + 1) % self.nodes.len();
            incarnation = self.starts[node].load(Ordering::SeqCst);
            result = requests::merge_retry_result(result, self.send(node, &request, &action).await);
        }
        let (mut outcome, known) = result;
        let completed = self.recorder.now();
        // If the node restarted meanwhile, either incarnation may have responded, so a stale read proves nothing.
        if action == Action::ReadStale && self.starts[node].load(Ordering::SeqCst) != incarnation {
            outcome = Outcome::Unknown("the node was started again".to_owned());
        }
        match known {
            Some(known) => self.known_versions.insert(key.clone(), known),
            None => self.known_versions.remove(&key),
        };
        Operation {
            client: self.number,
            node: (node, incarnation),
            key,
            action,
            invoked,
            completed,
            repeats,
            outcome,
        }
    }

    async fn send(&mut self, node: usize, request: &str, action: &Action) -> RequestResult {
        let timeout = REQUEST_TIMEOUTS[self.number % REQUEST_TIMEOUTS.len()];
        requests::send(&mut self.connections[node], &self.nodes[node], request, action, timeout).await
    }
}
