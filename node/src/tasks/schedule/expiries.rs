//! Chooses the expired requests to take back next, so that unrelated namespaces do not wait for each other.
//!
//! Taking a request back can fail, and the state machine then records the reason in the request's `failure`. A first
//! attempt is proposed directly. A failed one is rehearsed, which is a dry run, and proposed again only if its result
//! would differ.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use super::{MAX_STEPS_IN_A_ROW, REHEARSAL_BUDGET, rehearse};
use crate::validate::Validator;

/// Delay before retrying an expiry that has failed.
const FAILED_EXPIRY_DELAY: Duration = Duration::from_secs(10);

struct Expiry {
    namespace: NamespacePath,
    ends_at: Timestamp,
    published_index: Option<u64>,
    /// `None` if `first_attempts` picks the request up at `ends_at`. Otherwise `retries` does, from this time on.
    retry_at: Option<Instant>,
}

impl Expiry {
    fn new(request: PublishRequest) -> Option<Self> {
        Some(Self {
            ends_at: request.expires_at()?,
            published_index: request.steps.last().map(|step| step.position.index),
            namespace: request.namespace,
            retry_at: None,
        })
    }
}

/// The published requests that have yet to expire.
#[derive(Default)]
pub(super) struct Expiries(BTreeMap<RequestId, Expiry>);

impl Expiries {
    pub(super) fn refresh(&mut self, view: &SnapshotView<'_>) -> Result<(), ReadError> {
        let mut cached = std::mem::take(&mut self.0);
        for id in view.list_expiring_request_ids()? {
            let expiry = match cached.remove(&id) {
                Some(expiry) => Some(expiry),
                None => view.request(&id)?.and_then(Expiry::new),
            };
            self.0.extend(expiry.map(|expiry| (id, expiry)));
        }
        Ok(())
    }

    pub(super) fn postpone(&mut self, id: &RequestId, delay: Duration) {
        if let Some(expiry) = self.0.get_mut(id) {
            expiry.retry_at = Some(Instant::now() + delay);
        }
    }

    /// Returns the requests to take back at `time`, as queues that can run concurrently.
    pub(super) fn due(&mut self, validator: &Validator, time: Timestamp) -> Result<Vec<Vec<RequestId>>, ReadError> {
        let mut queues = Vec::new();
        for candidates in self.first_attempts(time) {
            let mut queue = Vec::new();
            for id in candidates {
                let (Some(request), Some(expiry)) = (validator.state.get_request(&id)?, self.0.get_mut(&id)) else {
                    continue;
                };
                // An activation may have been extended.
                expiry.ends_at = request.expires_at().unwrap_or(time);
                // A recorded failure, perhaps from an earlier leader, moves the request to the retries.
                if request.failure().is_some() {
                    expiry.retry_at = Some(Instant::now());
                } else if expiry.ends_at <= time {
                    queue.push(id);
                }
            }
            queues.push(queue);
        }
        queues.push(self.retries(validator)?);
        Ok(queues)
    }

    /// An expiry may be valid only after an earlier one in an ancestor or a descendant, so those share a queue, in the
    /// order of their ends.
    fn first_attempts(&self, time: Timestamp) -> Vec<Vec<RequestId>> {
        let is_due = |expiry: &Expiry| expiry.retry_at.is_none() && expiry.ends_at <= time;
        let mut due: Vec<_> = self.0.iter().filter(|(_, expiry)| is_due(expiry)).collect();
        due.sort_by_key(|(_, expiry)| (expiry.ends_at, expiry.published_index));
        let paths: BTreeSet<_> = due.iter().map(|(_, expiry)| expiry.namespace.as_str()).collect();
        let mut queues = BTreeMap::<_, Vec<_>>::new();
        for &(id, expiry) in &due {
            let lineage = expiry.namespace.self_and_ancestor_strs();
            // The queue is named by the highest namespace on this path that has a due expiry.
            let topmost = lineage.filter(|path| paths.contains(path)).min();
            let queue = queues.entry(topmost).or_default();
            if queue.len() < MAX_STEPS_IN_A_ROW {
                queue.push(id.clone());
            }
        }
        queues.into_values().collect()
    }

    /// Returns the failed expiries that would now have another result. The others would only fill the log.
    fn retries(&mut self, validator: &Validator) -> Result<Vec<RequestId>, ReadError> {
        let started = Instant::now();
        let is_due = |expiry: &Expiry| expiry.retry_at.is_some_and(|at| at <= started);
        let mut due: Vec<_> = self.0.iter_mut().filter(|(_, expiry)| is_due(expiry)).collect();
        due.sort_by_key(|(_, expiry)| (expiry.retry_at, expiry.ends_at, expiry.published_index));
        let mut queue = Vec::new();
        for (id, expiry) in due.into_iter().take(MAX_STEPS_IN_A_ROW) {
            expiry.retry_at = Some(started + FAILED_EXPIRY_DELAY);
            let stored = validator.state.get_request(id)?;
            if stored.as_ref().and_then(PublishRequest::failure).is_none() {
                // Only the proposal has failed, or an extension has cleared the failure.
                expiry.retry_at = None;
            } else if rehearse(validator, id)? != stored {
                queue.push(id.clone());
            }
            if started.elapsed() > REHEARSAL_BUDGET {
                break;
            }
        }
        Ok(queue)
    }
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::{path, request_id, seconds};

    use super::*;

    #[test]
    fn expiry_waits_for_earlier_ones_only_in_related_namespaces() {
        let mut expiries = Expiries::default();
        let namespaces = std::iter::repeat_n("/busy", 100).chain(["/shop/eu", "/shop"]);
        for (namespace, number) in namespaces.zip(0..) {
            let expiry = Expiry {
                namespace: path(namespace),
                ends_at: seconds(number),
                published_index: None,
                retry_at: None,
            };
            expiries.0.insert(request_id(&format!("pr-{number}")), expiry);
        }
        expiries.postpone(&request_id("pr-0"), Duration::ZERO);
        let queues = expiries.first_attempts(seconds(200));
        assert_eq!(queues[0].len(), MAX_STEPS_IN_A_ROW);
        assert_eq!(queues[0][0], request_id("pr-1"), "a failed expiry holds up no other");
        assert_eq!(queues[1], [request_id("pr-100"), request_id("pr-101")]);
    }
}
