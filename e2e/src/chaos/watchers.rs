//! Watch clients, each of which must receive every change exactly once and in order, across reconnects.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::Value;
use tokio::task::JoinSet;

use super::cluster::Cluster;
use super::oracle::{FinalState, Violation, ViolationKind};
use super::random::Random;
use super::requests;

/// A stream that is silent for longer is dead: heartbeats come every 15 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Upper bound of the random part of a connection's lifetime; short, because resuming is the behaviour under test.
const MAX_CONNECTION_MS: u64 = 5_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct ReceivedEvents {
    /// The log index at which the watch started; only later changes are expected. `None` until the stream is ready.
    pub since: Option<u64>,
    last_id: Option<String>,
    /// Log index, key and version of each change.
    pub changes: Vec<(u64, String, u64)>,
    /// Unexpected or malformed events.
    pub complaints: Vec<String>,
    /// How often the watch resumed after a disconnect.
    pub resumed: usize,
}

/// The watchers stop on drop.
pub(crate) struct Watchers {
    received: Vec<Arc<Mutex<ReceivedEvents>>>,
    _tasks: JoinSet<()>,
}

struct Watcher {
    node: usize,
    nodes: Vec<String>,
    api_key: String,
    random: Random,
    received: Arc<Mutex<ReceivedEvents>>,
}

impl Watchers {
    /// Starts one watcher per node of `cluster`; a watcher moves to the next node when its connection fails.
    pub(crate) async fn start(cluster: &Cluster, random: &Random) -> anyhow::Result<Self> {
        let (mut received, mut tasks) = (Vec::new(), JoinSet::new());
        for node in cluster.node_indices() {
            let watcher = Watcher {
                node,
                nodes: cluster.http_addresses(),
                api_key: cluster.api_key().to_owned(),
                random: random.fork(1_000 + node),
                received: Arc::default(),
            };
            received.push(Arc::clone(&watcher.received));
            tasks.spawn(watcher.run());
        }
        let watchers = Self {
            received,
            _tasks: tasks,
        };
        super::cluster::eventually("every watch is ready", async || {
            let all_ready = watchers.received().iter().all(|events| events.since.is_some());
            all_ready.then_some(()).context("one is not")
        })
        .await?;
        Ok(watchers)
    }

    pub(crate) fn received(&self) -> Vec<ReceivedEvents> {
        self.received.iter().map(|events| lock(events).clone()).collect()
    }

    /// Waits until every watcher has received the change at `index`, or a timeout passes, and returns their events.
    pub(crate) async fn wait_for_index(&self, index: u64) -> Vec<ReceivedEvents> {
        let deadline = Instant::now() + 2 * IDLE_TIMEOUT;
        loop {
            let events = self.received();
            let has_caught_up =
                |events: &ReceivedEvents| events.changes.last().is_some_and(|(last, ..)| *last >= index);
            if events.iter().all(has_caught_up) || Instant::now() > deadline {
                return events;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

impl Watcher {
    async fn run(mut self) {
        loop {
            let lifetime = Duration::from_millis(500 + self.random.below(MAX_CONNECTION_MS));
            // On timeout the watcher disconnects on purpose, as any client may.
            if tokio::time::timeout(lifetime, self.listen()).await.is_ok() {
                self.node = (self.node + 1) % self.nodes.len();
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }

    async fn listen(&self) -> anyhow::Result<()> {
        let last_id = lock(&self.received).last_id.clone();
        let resume = last_id.map_or(String::new(), |id| format!("last-event-id: {id}\r\n"));
        let headers = format!("accept: text/event-stream\r\n{resume}");
        let mut stream =
            requests::open_stream(&self.nodes[self.node], &self.api_key, "/api/v1/watch", &headers).await?;
        if !resume.is_empty() {
            lock(&self.received).resumed += 1;
        }
        let (mut id, mut event, mut data) = (None, String::new(), String::new());
        loop {
            let line = tokio::time::timeout(IDLE_TIMEOUT, stream.body_line()).await;
            let line = line.context("silence")??.context("the stream ended")?;
            // A line without a newline is truncated.
            let line = line.strip_suffix('\n').context("the stream broke off")?;
            match line.split_once(": ") {
                Some(("id", text)) => id = Some(text.to_owned()),
                Some(("event", text)) => text.clone_into(&mut event),
                Some(("data", text)) => text.clone_into(&mut data),
                _ if line.is_empty() && !event.is_empty() => {
                    lock(&self.received).record_event(id.take(), &event, &data);
                    event.clear();
                }
                _ => {}
            }
        }
    }
}

impl ReceivedEvents {
    fn record_event(&mut self, id: Option<String>, event: &str, data: &str) {
        let data: Value = serde_json::from_str(data).unwrap_or(Value::Null);
        match (event, &id) {
            ("ready", _) => {
                let index = data["index"].as_u64();
                self.since = self.since.or(index);
            }
            ("values", Some(id)) => {
                let index = id.split('.').next().and_then(|index| index.parse().ok());
                let change = (index, data["key"].as_str(), data["version"].as_u64());
                match change {
                    (Some(index), Some(key), Some(version)) => self.changes.push((index, key.to_owned(), version)),
                    _ => self.complaints.push(format!("event {id} is {data}")),
                }
            }
            ("closed", _) => {}
            _ => self.complaints.push(format!("{event} {id:?}: {data}")),
        }
        if id.is_some() {
            self.last_id = id;
        }
    }
}

pub(crate) fn check(events: &ReceivedEvents, final_state: &FinalState) -> Vec<Violation> {
    let violation = |complaint: &String| Violation::new(ViolationKind::WatchBroken, complaint);
    let mut violations: Vec<_> = events.complaints.iter().map(violation).collect();
    let since = events.since.unwrap_or(u64::MAX);
    let mut expected: Vec<_> = final_state
        .iter()
        .flat_map(|(key, changes)| changes.iter().map(|change| (change.index, key.clone(), change.version)))
        .filter(|(index, ..)| *index > since)
        .collect();
    expected.sort();
    if events.changes != expected {
        let common_prefix = events.changes.iter().zip(&expected).take_while(|(a, b)| a == b).count();
        let (received, wanted) = (events.changes.get(common_prefix), expected.get(common_prefix));
        let evidence = format!(
            "change number {common_prefix} was {received:?} and not {wanted:?}; {} of {} heard",
            events.changes.len(),
            expected.len()
        );
        violations.push(Violation::new(ViolationKind::WatchBroken, evidence));
    }
    violations
}

fn lock(events: &Mutex<ReceivedEvents>) -> std::sync::MutexGuard<'_, ReceivedEvents> {
    events.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::super::oracle::StoredVersion;
    use super::*;

    fn sample_state() -> FinalState {
        let change = |version, index| StoredVersion {
            version,
            index,
            value: Some(index.to_string()),
        };
        FinalState::from([
            ("a".to_owned(), vec![change(1, 3), change(2, 9)]),
            ("b".to_owned(), vec![change(1, 5)]),
        ])
    }

    fn received_events(since: u64, changes: &[(u64, &str, u64)]) -> ReceivedEvents {
        let owned = changes
            .iter()
            .map(|(index, key, version)| (*index, (*key).to_owned(), *version));
        ReceivedEvents {
            since: Some(since),
            changes: owned.collect(),
            ..ReceivedEvents::default()
        }
    }

    #[test]
    fn watch_receiving_all_changes_after_ready_passes() {
        for changes in [&[(3, "a", 1), (5, "b", 1), (9, "a", 2)][..], &[(9, "a", 2)]] {
            let since = changes[0].0 - 1;
            assert_eq!(check(&received_events(since, changes), &sample_state()), []);
        }
    }

    #[test]
    fn missed_repeated_or_reordered_change_is_detected() {
        let bad: [&[(u64, &str, u64)]; 4] = [
            &[(3, "a", 1), (9, "a", 2)],
            &[(3, "a", 1), (5, "b", 1), (5, "b", 1), (9, "a", 2)],
            &[(5, "b", 1), (3, "a", 1), (9, "a", 2)],
            &[(3, "a", 1), (5, "b", 1)],
        ];
        for changes in bad {
            let violations = check(&received_events(0, changes), &sample_state());
            assert_eq!(violations.len(), 1, "{changes:?}");
        }
    }

    #[test]
    fn watch_reset_is_detected() {
        let mut events = received_events(9, &[]);
        events.record_event(Some("20".to_owned()), "reset", "{\"reason\":\"unknown\",\"index\":20}");
        assert_eq!(check(&events, &sample_state()).len(), 1);
    }
}
