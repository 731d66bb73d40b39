//! A fair queue that paces the reconciles of publish requests.
//!
//! Requests are grouped into lanes by config namespace and stage. Dispatch alternates between two policies: round-robin
//! over all lanes, and serving the lane that has enqueued the fewest requests, new requests first. So a burst of
//! ten thousand requests, over any number of namespaces, neither floods the API server nor delays a single request in
//! another namespace.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::UnboundedSender;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use super::caches::request_summary::RequestSummary;

/// Time between dispatches. Each reconcile costs a status write, plus a read if the object is large or has reviews.
const DISPATCH_INTERVAL: Duration = Duration::from_millis(20);
/// Limit on requests that are dispatched but not yet started, so that a backlog stays in this queue.
const MAX_DISPATCHED: usize = 16;

type NamespacedName = (String, String);

/// A request's priority class. People are waiting for the first three. The last two come in bulk, after a restart or an
/// upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum RequestStage {
    New,
    Reviewed,
    Submitted,
    /// Open or refused, and probably as an earlier process has left it.
    Unchanged,
    Decided,
}

/// Identifies the FIFO of the requests of one config namespace at one stage.
type Lane = (NamespacedName, RequestStage);

/// Decides when each publish request may be reconciled. Clones share the queue.
#[derive(Clone, Default)]
pub(crate) struct FairQueue {
    state: Arc<Mutex<QueueState>>,
    enqueued: Arc<Notify>,
}

#[derive(Default)]
struct QueueState {
    /// The non-empty lanes, in round-robin order.
    round_robin: VecDeque<Lane>,
    /// Whether the next dispatch serves the lane with the fewest requests. Flips on every dispatch; starts false.
    prefer_fewest: bool,
    queues: HashMap<Lane, VecDeque<ObjectRef<RequestSummary>>>,
    /// How many requests each lane has enqueued since it was last empty.
    enqueue_counts: HashMap<Lane, u64>,
    /// The stage of each queued request. One that was promoted also has an entry in its earlier lane, which is skipped.
    queued: HashMap<NamespacedName, RequestStage>,
    /// Requests that have been dispatched and whose reconcile has not started yet.
    dispatched: HashSet<NamespacedName>,
}

impl FairQueue {
    /// Whether `request` has been dispatched and may be reconciled now. If not, enqueues it for a later trigger.
    pub(crate) fn admit_or_enqueue(&self, request: &RequestSummary) -> bool {
        let namespace = request.namespace().unwrap_or_default();
        let name = (namespace.clone(), request.name_any());
        let mut state = self.state.lock();
        if state.dispatched.remove(&name) {
            return true;
        }
        let priority = RequestStage::from_request(request);
        if state.queued.get(&name).is_none_or(|queued| priority < *queued) {
            state.queued.insert(name, priority);
            let lane = ((namespace, request.spec.namespace_ref.name.clone()), priority);
            *state.enqueue_counts.entry(lane.clone()).or_default() += 1;
            let queue = state.queues.entry(lane.clone()).or_default();
            queue.push_back(ObjectRef::from_obj(request));
            if queue.len() == 1 {
                state.round_robin.push_back(lane);
            }
            self.enqueued.notify_one();
        }
        false
    }

    /// Frees the dispatch slot of a request that no longer needs a reconcile.
    pub(crate) fn forget(&self, namespace: &str, name: &str) {
        let name = (namespace.to_owned(), name.to_owned());
        self.state.lock().dispatched.remove(&name);
    }

    pub(crate) fn queued_count(&self) -> usize {
        self.state.lock().queued.len()
    }

    /// Sends one queued request to `trigger` per `DISPATCH_INTERVAL`, until `stop` is cancelled.
    pub(crate) async fn run_dispatcher(
        &self,
        trigger: UnboundedSender<ObjectRef<RequestSummary>>,
        stop: CancellationToken,
    ) {
        let mut ticker = tokio::time::interval(DISPATCH_INTERVAL);
        // A late tick must neither shift the schedule nor cause a catch-up burst.
        ticker.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let dispatching = async {
            loop {
                ticker.tick().await;
                if let Some(next) = self.dispatch_next() {
                    // Sending fails only if the controller has stopped.
                    let _ = trigger.unbounded_send(next);
                } else if self.state.lock().queues.is_empty() {
                    self.enqueued.notified().await;
                }
            }
        };
        stop.run_until_cancelled(dispatching).await;
    }

    fn dispatch_next(&self) -> Option<ObjectRef<RequestSummary>> {
        let mut state = self.state.lock();
        if state.dispatched.len() >= MAX_DISPATCHED {
            return None;
        }
        loop {
            let (next, priority) = state.pop()?;
            let name = (next.namespace.clone().unwrap_or_default(), next.name.clone());
            if state.queued.get(&name) == Some(&priority) {
                state.queued.remove(&name);
                state.dispatched.insert(name);
                return Some(next);
            }
        }
    }
}

impl RequestStage {
    fn from_request(request: &RequestSummary) -> Self {
        if request.has_new_review() {
            Self::Reviewed
        } else if request.is_final() {
            Self::Decided
        } else if request.is_listed && request.status.observed_generation.is_some() {
            Self::Unchanged
        } else if request.status.state.is_none() {
            Self::New
        } else {
            Self::Submitted
        }
    }
}

impl QueueState {
    /// Takes the first request of the lane whose turn it is.
    fn pop(&mut self) -> Option<(ObjectRef<RequestSummary>, RequestStage)> {
        let lane = self.next_lane()?;
        let queue = self.queues.get_mut(&lane)?;
        let next = (queue.pop_front()?, lane.1);
        if queue.is_empty() {
            self.queues.remove(&lane);
            self.enqueue_counts.remove(&lane);
        } else {
            self.round_robin.push_back(lane);
        }
        Some(next)
    }

    fn next_lane(&mut self) -> Option<Lane> {
        self.prefer_fewest = !self.prefer_fewest;
        if self.prefer_fewest {
            return self.round_robin.pop_front();
        }
        let rank = |lane: &Lane| {
            let is_bulk = lane.1 >= RequestStage::Unchanged;
            (is_bulk, self.enqueue_counts.get(lane), lane.1)
        };
        let fewest = self.round_robin.iter().enumerate().min_by_key(|(_, lane)| rank(lane));
        let position = fewest.map(|(position, _)| position)?;
        self.round_robin.remove(position)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn request(config_namespace: &str, name: &str) -> RequestSummary {
        let json = json!({"metadata": {"namespace": "apps", "name": name}, "spec": {"namespaceRef": {"name": config_namespace}}});
        serde_json::from_value(json).expect("a request")
    }

    /// Dispatches `count` requests, freeing the slot of each, and returns their names.
    fn dispatch(fair_queue: &FairQueue, count: usize) -> Vec<String> {
        let next = |_| {
            let name = fair_queue.dispatch_next().expect("a queued request").name;
            fair_queue.forget("apps", &name);
            name
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn single_request_overtakes_burst_in_other_namespace() {
        let fair_queue = FairQueue::default();
        for number in 0..1000 {
            assert!(!fair_queue.admit_or_enqueue(&request("storm", &format!("storm-{number}"))));
        }
        let lone = request("calm", "lone");
        assert!(!fair_queue.admit_or_enqueue(&lone) && !fair_queue.admit_or_enqueue(&lone));
        let dispatched = std::iter::from_fn(|| fair_queue.dispatch_next()).take(4);
        let dispatched: Vec<_> = dispatched.map(|next| next.name).collect();
        assert_eq!(dispatched, ["storm-0", "lone", "storm-1", "storm-2"]);
        assert!(fair_queue.admit_or_enqueue(&lone), "it was dispatched");
        assert!(!fair_queue.admit_or_enqueue(&lone), "once");
    }

    #[test]
    fn single_request_skips_round_robin_over_many_namespaces() {
        let fair_queue = FairQueue::default();
        for number in 0..10_000 {
            assert!(!fair_queue.admit_or_enqueue(&request(&format!("team-{}", number % 500), &number.to_string())));
        }
        dispatch(&fair_queue, 1000);
        assert!(!fair_queue.admit_or_enqueue(&request("calm", "lone")));
        assert!(dispatch(&fair_queue, 2).contains(&"lone".to_owned()));
    }

    #[test]
    fn single_request_skips_first_round_of_many_namespaces() {
        let fair_queue = FairQueue::default();
        for number in 0..10_000 {
            assert!(!fair_queue.admit_or_enqueue(&request(&format!("team-{}", number % 500), &number.to_string())));
        }
        assert!(!fair_queue.admit_or_enqueue(&request("calm", "lone")));
        let dispatched = dispatch(&fair_queue, 4);
        assert!(dispatched.contains(&"lone".to_owned()), "{dispatched:?}");
        assert!(
            dispatched.contains(&"1".to_owned()),
            "earlier ones are not starved: {dispatched:?}"
        );
    }

    #[test]
    fn single_request_is_dispatched_promptly_late_in_burst() {
        let fair_queue = FairQueue::default();
        let in_stage = |config_namespace: &str, name: &str, state: Option<&str>| {
            let mut request = request(config_namespace, name);
            request.status.state = state.map(str::to_owned);
            request
        };
        // Every namespace has both new and submitted requests; 2 of its 20 remain after the dispatches below.
        for number in 0..10_000 {
            let state = if number < 5_000 { None } else { Some("PendingReview") };
            let storm = in_stage(&format!("team-{}", number % 500), &number.to_string(), state);
            assert!(!fair_queue.admit_or_enqueue(&storm));
        }
        dispatch(&fair_queue, 9_000);
        for state in [None, Some("PendingReview")] {
            assert!(!fair_queue.admit_or_enqueue(&in_stage("calm", "lone", state)));
            assert!(dispatch(&fair_queue, 2).contains(&"lone".to_owned()), "{state:?}");
        }
    }

    #[test]
    fn new_request_is_not_delayed_by_submitted_request_of_its_own_namespace() {
        let fair_queue = FairQueue::default();
        let namespaces = (0..500).map(|number| format!("team-{number}"));
        for namespace in namespaces.chain(["calm".to_owned()]) {
            let mut submitted = request(&namespace, &namespace);
            submitted.status.state = Some("PendingReview".to_owned());
            assert!(!fair_queue.admit_or_enqueue(&submitted));
        }
        assert!(!fair_queue.admit_or_enqueue(&request("calm", "new")));
        assert_eq!(dispatch(&fair_queue, 2), ["team-0", "new"]);
    }

    #[test]
    fn new_request_overtakes_decided_requests() {
        let fair_queue = FairQueue::default();
        for number in 0..1000 {
            let mut decided = request("payments", &format!("old-{number}"));
            decided.status.state = Some("Published".to_owned());
            assert!(!fair_queue.admit_or_enqueue(&decided));
        }
        assert!(!fair_queue.admit_or_enqueue(&request("payments", "new")));
        assert_eq!(dispatch(&fair_queue, 2), ["old-0", "new"]);
    }

    #[test]
    fn new_request_overtakes_submitted_requests_of_other_namespaces() {
        let fair_queue = FairQueue::default();
        for number in 0..500 {
            let mut reviewed = request(&format!("team-{number}"), &number.to_string());
            reviewed.status.state = Some("PendingReview".to_owned());
            assert!(!fair_queue.admit_or_enqueue(&reviewed));
        }
        assert!(!fair_queue.admit_or_enqueue(&request("calm", "new")));
        assert_eq!(dispatch(&fair_queue, 2), ["0", "new"]);
    }

    #[test]
    fn approvals_overtake_unchanged_requests_after_restart() {
        let fair_queue = FairQueue::default();
        let enqueue_listed = |config_namespace: &str, name: &str, reviewed_at: &str| {
            let json = json!({"metadata": {"namespace": "apps", "name": name}, "spec": {"namespaceRef": {"name": config_namespace}},
                "status": {"observedGeneration": 1, "state": "PendingReview", "recorded": [{"time": "2030-01-01T10:00:00.500Z"}],
                    "reviews": [{"stamp": {"time": reviewed_at}}]}});
            let mut request: RequestSummary = serde_json::from_value(json).expect("a request");
            request.is_listed = true;
            assert!(!fair_queue.admit_or_enqueue(&request));
        };
        for number in 0..500 {
            enqueue_listed(
                &format!("team-{number}"),
                &number.to_string(),
                "2030-01-01T10:00:00.000Z",
            );
        }
        for name in ["first", "second"] {
            enqueue_listed("team-7", name, "2030-01-01T11:00:00.000Z");
        }
        assert_eq!(dispatch(&fair_queue, 4), ["0", "first", "1", "second"]);

        // An approval of a request that is queued already promotes it, and it is dispatched only once.
        enqueue_listed("team-400", "400", "2030-01-01T11:00:00.000Z");
        assert_eq!(dispatch(&fair_queue, 2), ["2", "400"]);
        assert!(!dispatch(&fair_queue, 496).contains(&"400".to_owned()));
        assert!(fair_queue.dispatch_next().is_none());
    }

    #[test]
    fn dispatch_pauses_at_limit_of_unstarted_reconciles() {
        let fair_queue = FairQueue::default();
        let requests: Vec<_> = (0..100).map(|number| request("storm", &number.to_string())).collect();
        assert!(requests.iter().all(|request| !fair_queue.admit_or_enqueue(request)));
        assert_eq!(
            std::iter::from_fn(|| fair_queue.dispatch_next()).count(),
            MAX_DISPATCHED
        );
        assert!(fair_queue.admit_or_enqueue(&requests[0]));
        fair_queue.forget("apps", "1");
        assert_eq!(std::iter::from_fn(|| fair_queue.dispatch_next()).count(), 2);
    }
}
