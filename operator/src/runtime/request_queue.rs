//! Requests take turns: so many are looked at a second, and the config namespaces one after the other. Every other turn is for the
//! one that has asked for the fewest, new requests first. So ten thousand at once neither flood the API server nor hold up a single
//! one of another namespace, however many namespaces they are of.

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

/// Time between two turns. Each costs the API server a call that writes the object's status, and another one that reads the object
/// where that is large or has reviews.
const PACE: Duration = Duration::from_millis(20);
/// Turns that were called and have not begun: where the operator is slower than its pace, the others go on waiting here.
const CALLED: usize = 16;

/// Kubernetes namespace and name.
type Name = (String, String);

/// How far a request is. After a start those that were decided long ago are looked at too, and must not hold up what is new; and
/// whoever asks for something wants to know that it has come in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Stage {
    New,
    Submitted,
    Decided,
}

/// Requests of one config namespace at one stage.
type Sort = (Name, Stage);

/// Who waits, and whose turn it is. Cheap to clone.
#[derive(Clone, Default)]
pub struct Turns {
    waiting: Arc<Mutex<Waiting>>,
    somebody: Arc<Notify>,
}

#[derive(Default)]
struct Waiting {
    /// Sorts of which some wait, in the order of their turns.
    order: VecDeque<Sort>,
    /// Whether the next turn is for the config namespace that has asked for the fewest, as every other is; the first one is not.
    is_for_fewest: bool,
    queues: HashMap<Sort, VecDeque<ObjectRef<RequestSummary>>>,
    /// Turns that a config namespace has asked for since none of it waited.
    asked: HashMap<Name, u64>,
    /// Names of all that wait.
    names: HashSet<Name>,
    /// Names of those whose turn it is.
    called: HashSet<Name>,
}

impl Turns {
    /// Whether it is this request's turn now. If not, it is called when it is.
    pub fn take(&self, seen: &RequestSummary) -> bool {
        let namespace = seen.namespace().unwrap_or_default();
        let name = (namespace.clone(), seen.name_any());
        let mut waiting = self.waiting.lock();
        if waiting.called.remove(&name) {
            return true;
        }
        if waiting.names.insert(name) {
            let of = ((namespace, seen.spec.namespace_ref.name.clone()), Stage::of(seen));
            *waiting.asked.entry(of.0.clone()).or_default() += 1;
            let queue = waiting.queues.entry(of.clone()).or_default();
            queue.push_back(ObjectRef::from_obj(seen));
            if queue.len() == 1 {
                waiting.order.push_back(of);
            }
            self.somebody.notify_one();
        }
        false
    }

    /// The request may have been called, and needs no turn any more.
    pub fn forget(&self, namespace: &str, name: &str) {
        let name = (namespace.to_owned(), name.to_owned());
        self.waiting.lock().called.remove(&name);
    }

    /// How many wait.
    pub fn queued(&self) -> usize {
        self.waiting.lock().names.len()
    }

    /// Calls one after the other by `bell`, until `stop`.
    pub async fn call(&self, bell: UnboundedSender<ObjectRef<RequestSummary>>, stop: CancellationToken) {
        let mut pace = tokio::time::interval(PACE);
        // A late turn neither makes the next ones later nor brings them all at once.
        pace.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let calling = async {
            loop {
                pace.tick().await;
                if let Some(next) = self.next() {
                    // A controller that is gone needs no waking.
                    let _ = bell.unbounded_send(next);
                } else if self.waiting.lock().queues.is_empty() {
                    self.somebody.notified().await;
                }
            }
        };
        stop.run_until_cancelled(calling).await;
    }

    fn next(&self) -> Option<ObjectRef<RequestSummary>> {
        let mut waiting = self.waiting.lock();
        if waiting.called.len() >= CALLED {
            return None;
        }
        let of = waiting.next_sort()?;
        let queue = waiting.queues.get_mut(&of)?;
        let next = queue.pop_front()?;
        if queue.is_empty() {
            waiting.queues.remove(&of);
            waiting.forget_unless_waiting(&of.0);
        } else {
            waiting.order.push_back(of);
        }
        let name = (next.namespace.clone().unwrap_or_default(), next.name.clone());
        waiting.names.remove(&name);
        waiting.called.insert(name);
        Some(next)
    }
}

impl Stage {
    fn of(seen: &RequestSummary) -> Self {
        match seen.status.state {
            None => Self::New,
            Some(_) if seen.is_final() => Self::Decided,
            Some(_) => Self::Submitted,
        }
    }
}

impl Waiting {
    fn forget_unless_waiting(&mut self, name: &Name) {
        let stages = [Stage::New, Stage::Submitted, Stage::Decided];
        let is_waiting = |stage| self.queues.contains_key(&(name.clone(), stage));
        if !stages.into_iter().any(is_waiting) {
            self.asked.remove(name);
        }
    }

    fn next_sort(&mut self) -> Option<Sort> {
        self.is_for_fewest = !self.is_for_fewest;
        if self.is_for_fewest {
            return self.order.pop_front();
        }
        let rank = |(name, stage): &Sort| (*stage == Stage::Decided, self.asked.get(name), *stage);
        let fewest = self.order.iter().enumerate().min_by_key(|(_, of)| rank(of));
        let position = fewest.map(|(position, _)| position)?;
        self.order.remove(position)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn request(of: &str, name: &str) -> RequestSummary {
        let json = json!({"metadata": {"namespace": "apps", "name": name}, "spec": {"namespaceRef": {"name": of}}});
        serde_json::from_value(json).expect("a request")
    }

    #[test]
    fn one_request_does_not_wait_for_a_thousand_of_another_namespace() {
        let turns = Turns::default();
        for number in 0..1000 {
            assert!(!turns.take(&request("storm", &format!("storm-{number}"))));
        }
        let lone = request("calm", "lone");
        assert!(!turns.take(&lone) && !turns.take(&lone));
        let called: Vec<_> = (0..4).filter_map(|_| turns.next()).map(|next| next.name).collect();
        assert_eq!(called, ["storm-0", "lone", "storm-1", "storm-2"]);
        assert!(turns.take(&lone), "it is its turn");
        assert!(!turns.take(&lone), "once");
    }

    #[test]
    fn one_request_does_not_wait_for_a_round_of_five_hundred_namespaces() {
        let turns = Turns::default();
        let next = || {
            let name = turns.next().expect("somebody waits").name;
            turns.forget("apps", &name);
            name
        };
        for number in 0..10_000 {
            assert!(!turns.take(&request(&format!("team-{}", number % 500), &number.to_string())));
        }
        for _ in 0..1000 {
            next();
        }
        assert!(!turns.take(&request("calm", "lone")));
        assert!([next(), next()].contains(&"lone".to_owned()));
    }

    #[test]
    fn one_request_does_not_wait_until_five_hundred_namespaces_had_their_first_turn() {
        let turns = Turns::default();
        for number in 0..10_000 {
            assert!(!turns.take(&request(&format!("team-{}", number % 500), &number.to_string())));
        }
        assert!(!turns.take(&request("calm", "lone")));
        let called: Vec<_> = (0..4).filter_map(|_| turns.next()).map(|next| next.name).collect();
        assert!(called.contains(&"lone".to_owned()), "{called:?}");
        assert!(
            called.contains(&"1".to_owned()),
            "nor do those that came first: {called:?}"
        );
    }

    #[test]
    fn one_request_does_not_wait_however_far_a_storm_is() {
        let turns = Turns::default();
        let in_stage = |of: &str, name: &str, state: Option<&str>| {
            let mut request = request(of, name);
            request.status.state = state.map(str::to_owned);
            request
        };
        // Of each namespace one is new and one was reviewed, the last of twenty.
        for number in 0..10_000 {
            let state = if number < 5_000 { None } else { Some("PendingReview") };
            let storm = in_stage(&format!("team-{}", number % 500), &number.to_string(), state);
            assert!(!turns.take(&storm));
        }
        let next = || {
            let name = turns.next().expect("somebody waits").name;
            turns.forget("apps", &name);
            name
        };
        for _ in 0..9_000 {
            next();
        }
        for state in [None, Some("PendingReview")] {
            assert!(!turns.take(&in_stage("calm", "lone", state)));
            assert!([next(), next()].contains(&"lone".to_owned()), "{state:?}");
        }
    }

    #[test]
    fn what_was_decided_does_not_hold_up_what_is_new() {
        let turns = Turns::default();
        for number in 0..1000 {
            let mut decided = request("payments", &format!("old-{number}"));
            decided.status.state = Some("Published".to_owned());
            assert!(!turns.take(&decided));
        }
        assert!(!turns.take(&request("payments", "new")));
        let called: Vec<_> = (0..2).filter_map(|_| turns.next()).map(|next| next.name).collect();
        assert_eq!(called, ["old-0", "new"]);
    }

    #[test]
    fn a_new_request_does_not_wait_for_those_of_other_namespaces_that_were_reviewed() {
        let turns = Turns::default();
        for number in 0..500 {
            let mut reviewed = request(&format!("team-{number}"), &number.to_string());
            reviewed.status.state = Some("PendingReview".to_owned());
            assert!(!turns.take(&reviewed));
        }
        assert!(!turns.take(&request("calm", "new")));
        let called: Vec<_> = (0..2).filter_map(|_| turns.next()).map(|next| next.name).collect();
        assert_eq!(called, ["0", "new"]);
    }

    #[test]
    fn no_more_are_called_than_begin() {
        let turns = Turns::default();
        let requests: Vec<_> = (0..100).map(|number| request("storm", &number.to_string())).collect();
        assert!(requests.iter().all(|request| !turns.take(request)));
        assert_eq!(std::iter::from_fn(|| turns.next()).count(), CALLED);
        assert!(turns.take(&requests[0]));
        turns.forget("apps", "1");
        assert_eq!(std::iter::from_fn(|| turns.next()).count(), 2);
    }
}
