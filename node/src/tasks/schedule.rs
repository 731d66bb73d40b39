//! Scheduled publishing. The leader publishes approved requests once their `publishAt` time has passed and no freeze
//! applies, and returns those that lack approvals to review. It takes back expired requests, and checks that standby
//! changes can still be activated.
//!
//! All inputs are replicated, so a new leader resumes immediately. The state machine rechecks the time and publishes a
//! request only once, so an early or duplicate proposal is harmless.
//!
//! One command, `PublishWaiting`, does all of this: the state machine takes whichever step is due for the request. This
//! task only chooses the requests. To recount one is to rehearse that command, which is a dry run, and to propose it if
//! the request would return to review, as it may after an approver has lost their role.

mod expiries;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::supervisor::{Round, blocking};
use confman_core::causes::with_causes;
use confman_core::digest::Digest;
use confman_core::hold::Hold;
use confman_core::ids::{LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::ConfigNamespace;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::reviewers::rests_on_teams;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView, StateReader};
use futures::StreamExt as _;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::expiries::Expiries;
use crate::auth::access::lineage;
use crate::raft::propose::{ProposeError, Proposer, publish_command};
use crate::time::now;
use crate::validate::Validator;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// One check publishes all that is due, such as everything that a freeze has held back.
const CHECK_LIMIT: Duration = Duration::from_hours(1);
/// Delay before rechecking a request that failed to publish or does not wait for a hold.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// How often the approvals of a request that waits for a reviewer to publish it are counted again, even if no settings
/// have changed. A change of values may have brought the request under a descendant's rule.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(30);
/// How often a standby change is checked against the current values, schemas and rollouts.
const STANDBY_INTERVAL: Duration = Duration::from_secs(3);
/// Replaces both intervals while nothing is written, since only the time can then change a result.
const IDLE_INTERVAL: Duration = Duration::from_mins(5);
/// How long one check goes on counting approvals, and how long it goes on rehearsing failed expiries.
const REHEARSAL_BUDGET: Duration = Duration::from_millis(100);
/// Limits what one check publishes or takes back in a namespace, so that the others do not wait for its whole backlog.
const MAX_STEPS_IN_A_ROW: usize = 32;
/// Limits the requests that one check counts again, so that those that are due do not wait.
const MAX_RECOUNTS: usize = 32;
/// Number of namespaces published concurrently. Requests within a namespace are published in order.
const MAX_CONCURRENT_NAMESPACES: usize = 64;

/// When a request was counted, and against which state.
#[derive(Clone, Copy)]
struct Recount {
    at: Instant,
    time: Timestamp,
    /// The last applied log entry. While it stays the same, nothing has been written.
    position: LogPosition,
    rules_revision: Digest,
}

/// The immutable fields of an approved request, cached so that it is not reread on every check, and its retry time.
struct WaitingRequest {
    namespace: NamespacePath,
    publish_at: Option<Timestamp>,
    submitted_at: Option<Timestamp>,
    /// True if the request must be published by a person, so that the schedule skips it.
    is_manual: bool,
    is_standby: bool,
    /// With none, the request rests on its authors' API keys, which the rules' revision does not cover.
    required_approvals: u8,
    /// False for governance requests, which are exempt from their own namespace's freeze, and for urgent ones.
    waits_for_freeze: bool,
    retry_at: Option<Instant>,
    available_until: Option<Timestamp>,
    counted: Option<Recount>,
    /// When it was last chosen for counting, even if the resulting proposal failed.
    last_turn: Option<Instant>,
}

impl WaitingRequest {
    fn new(request: PublishRequest) -> Self {
        Self {
            publish_at: request.options.publish_at,
            submitted_at: request.steps.first().map(|step| step.at),
            is_manual: request.waits_for_publisher || request.is_standby(),
            is_standby: request.is_standby(),
            required_approvals: request.required_approvals,
            waits_for_freeze: request.spec().is_some() && !request.options.urgent,
            available_until: request.available_until(),
            namespace: request.namespace,
            retry_at: None,
            counted: None,
            last_turn: None,
        }
    }

    fn needs_recount(&self, current: &Recount) -> bool {
        let Some(last) = &self.counted else { return true };
        // `available_until` is when a standby change can no longer be activated. Passing it needs no write.
        let has_lapsed = self.available_until.is_some_and(|end| end <= current.time);
        let interval = if last.position == current.position && !has_lapsed {
            IDLE_INTERVAL
        } else if self.is_standby {
            STANDBY_INTERVAL
        } else {
            RECOUNT_INTERVAL
        };
        // Every request is counted again when the rules change. Only these are also counted at intervals.
        let is_polled = self.is_manual || self.required_approvals == 0;
        last.rules_revision != current.rules_revision || (is_polled && current.at > last.at + interval)
    }
}

#[derive(Default)]
struct Schedule {
    /// The approved requests that are not published yet, including standby changes.
    waiting: BTreeMap<RequestId, WaitingRequest>,
    expiries: Expiries,
    /// The log position at which both were last read.
    refreshed_at: Option<LogPosition>,
    /// How often the log's time had been reset by then.
    time_resets: usize,
}

impl Schedule {
    /// Drops the cached times if a reset has moved them, perhaps under another leader.
    fn follow_time_resets(&mut self, time_resets: usize) {
        if time_resets != self.time_resets {
            *self = Self {
                time_resets,
                ..Self::default()
            };
        }
    }

    fn refresh(&mut self, view: &SnapshotView<'_>) -> Result<(), ReadError> {
        self.follow_time_resets(view.time_resets().done.len());
        let mut cached = std::mem::take(&mut self.waiting);
        for id in view.list_request_ids(RequestState::Approved)? {
            let waiting = match cached.remove(&id) {
                Some(waiting) => Some(waiting),
                None => view.request(&id)?.map(WaitingRequest::new),
            };
            self.waiting.extend(waiting.map(|waiting| (id, waiting)));
        }
        self.expiries.refresh(view)
    }

    /// Returns the requests to publish now, grouped by namespace, earliest first.
    fn due_requests(&mut self, view: &SnapshotView<'_>) -> Result<Vec<Vec<RequestId>>, ReadError> {
        let (time, instant) = (now(), Instant::now());
        let mut due = BTreeMap::<_, Vec<_>>::new();
        for (id, waiting) in self.waiting.iter_mut().filter(|(_, waiting)| !waiting.is_manual) {
            let lineage = lineage(view.namespaces(), &waiting.namespace);
            // This first test uses only cached fields, so that a request that must clearly wait is not loaded.
            let freezing = if waiting.waits_for_freeze { &*lineage } else { &[] };
            let is_delayed = Hold::find(waiting.publish_at, freezing, time).is_some();
            if waiting.retry_at > Some(instant) || is_delayed {
                continue;
            }
            // `is_delayed` marks a request that waits only for its time or the end of a freeze. One that needs
            // approvals by members of a forge's teams is published by the pull request check instead, which reads those
            // teams anew.
            if let Some(request) = view.request(id)?
                && request.is_delayed
                && !view
                    .cluster()?
                    .is_some_and(|it| rests_on_teams(&request, &lineage, &it.identity))
                && !changes_frozen_values(view, &request, &lineage, time)?
            {
                let order = waiting.publish_at.or(waiting.submitted_at);
                due.entry(waiting.namespace.clone())
                    .or_default()
                    .push((order, id.clone()));
            } else {
                waiting.retry_at = Some(instant + RETRY_DELAY);
            }
        }
        let in_order = due.into_values().map(|mut requests| {
            requests.sort();
            requests.into_iter().map(|(_, id)| id).collect()
        });
        Ok(in_order.collect())
    }

    /// Chooses the requests to count again. Namespaces take turns, each with the request that has waited longest.
    fn next_to_count(&mut self, current: &Recount) -> Vec<(&RequestId, &mut WaitingRequest)> {
        let mut due: Vec<_> = self
            .waiting
            .iter_mut()
            .filter(|(_, waiting)| waiting.needs_recount(current))
            .collect();
        due.sort_by_key(|(_, waiting)| waiting.last_turn);
        let mut turns = BTreeMap::<NamespacePath, usize>::new();
        let mut by_turn = Vec::new();
        for (id, waiting) in due {
            let turn = turns.entry(waiting.namespace.clone()).or_default();
            *turn += 1;
            by_turn.push((*turn, (id, waiting)));
        }
        by_turn.sort_by_key(|(turn, _)| *turn);
        by_turn
            .into_iter()
            .take(MAX_RECOUNTS)
            .map(|(_, request)| request)
            .collect()
    }

    /// Returns the cached requests that no longer have enough approvals, and the standby changes whose state has changed,
    /// as the state machine would decide.
    fn unapproved_requests(&mut self, validator: &Validator) -> Result<Vec<RequestId>, ReadError> {
        if self.waiting.is_empty() {
            return Ok(Vec::new());
        }
        let current = Recount {
            at: Instant::now(),
            time: now(),
            position: validator.applied_position(),
            rules_revision: rules_revision(&validator.state),
        };
        let mut unapproved = Vec::new();
        for (id, waiting) in self.next_to_count(&current) {
            (waiting.counted, waiting.last_turn) = (Some(current), Some(Instant::now()));
            // A standby change is proposed whenever the step would alter its record, as when it can no longer be
            // activated.
            if let Some(request) = rehearse(validator, id)?
                && (request.state == RequestState::PendingReview
                    || (waiting.is_standby && validator.state.get_request(id)?.as_ref() != Some(&request)))
            {
                // Count it again if the proposal fails.
                waiting.counted = None;
                unapproved.push(id.clone());
            }
            if current.at.elapsed() > REHEARSAL_BUDGET {
                break;
            }
        }
        Ok(unapproved)
    }

    /// Returns the requests that need a step: expiries, due publications, and those that a recount has changed. Each
    /// inner list is proposed in order, and the lists run concurrently.
    fn requests_to_propose(&mut self, validator: &Validator) -> Result<Vec<Vec<RequestId>>, ReadError> {
        let position = Some(validator.applied_position());
        if self.refreshed_at != position {
            validator.state.read(|view| self.refresh(view))?;
            self.refreshed_at = position;
        }
        let mut requests = self.expiries.due(validator, now())?;
        requests.extend(validator.state.read(|view| self.due_requests(view))?);
        requests.push(self.unapproved_requests(validator)?);
        Ok(requests)
    }

    /// Runs one check. The schedule is passed by value, because choosing the requests moves it to a blocking thread.
    async fn publish_due(mut self, validator: &Validator, proposer: &Proposer) -> Self {
        let validator = validator.clone();
        let (due, mut schedule) = blocking(move || (self.requests_to_propose(&validator), self)).await;
        let due = due.unwrap_or_else(|error| {
            tracing::error!(error = with_causes(&error), "cannot read the scheduled requests");
            Vec::new()
        });
        let publishing = futures::stream::iter(due).map(|requests| publish_in_order(proposer, requests));
        for id in publishing.buffer_unordered(MAX_CONCURRENT_NAMESPACES).concat().await {
            schedule.expiries.postpone(&id, RETRY_DELAY);
            if let Some(waiting) = schedule.waiting.get_mut(&id) {
                waiting.retry_at = Some(Instant::now() + RETRY_DELAY);
            }
        }
        schedule
    }
}

/// Changes whenever a role, a rule or the identity settings may have.
fn rules_revision(state: &StateReader) -> Digest {
    let (namespaces, cluster) = (state.namespaces(), state.cluster());
    let last = namespaces.values().map(|namespace| namespace.revision).max();
    Digest::of_canonical(&(last, cluster.as_ref().map(|cluster| &cluster.identity)))
}

/// Returns request `id` as its next timed step would leave it, or `None` if that step would be rejected.
fn rehearse(validator: &Validator, id: &RequestId) -> Result<Option<PublishRequest>, ReadError> {
    let mut command = publish_command(id);
    if validator.prepare(&mut command).is_ok()
        && let Ok(Outcome::Request(request)) = validator.state.read(|view| validator.dry_run(view, command))?
    {
        return Ok(Some(*request));
    }
    Ok(None)
}

/// Returns whether `request` must still wait at `time`: for its own schedule or freeze, or for the freeze of a
/// descendant whose inherited values it changes.
fn changes_frozen_values(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    time: Timestamp,
) -> Result<bool, ReadError> {
    let Some(cluster) = view.cluster()? else {
        return Ok(false);
    };
    let effect = request.compute_effect(view, lineage)?;
    Ok(request.current_hold(lineage, &cluster.identity, time).is_some()
        || effect.is_some_and(|effect| request.freeze_below(&effect, &cluster, time).is_some()))
}

/// Publishes `requests` in order, and returns those to retry after `RETRY_DELAY`. Stops early on a transient error
/// or after `MAX_STEPS_IN_A_ROW` successes, leaving the rest for the next check.
async fn publish_in_order(proposer: &Proposer, requests: Vec<RequestId>) -> Vec<RequestId> {
    let mut failed = Vec::new();
    for (tried, id) in requests.into_iter().enumerate() {
        if tried - failed.len() == MAX_STEPS_IN_A_ROW {
            break;
        }
        let command = publish_command(&id);
        let reason = match proposer.propose_as_leader(command).await.map(|result| result.verdict) {
            // Still delayed by a freeze that only the leader's validation detects.
            Ok(Ok(Outcome::Request(request))) if !request.state.is_final() => {
                failed.push(id);
                continue;
            }
            Ok(Ok(_)) => continue,
            // The state has changed since the leader's validation, or no write is possible now.
            Ok(Err(Rejection::VerdictOutdated)) | Err(ProposeError::NoLeader | ProposeError::Overloaded) => break,
            Ok(Err(rejection)) => rejection.to_string(),
            Err(error) => error.to_string(),
        };
        tracing::warn!(request = %id, reason, "cannot publish a request that is due");
        failed.push(id);
    }
    failed
}

/// Publishes due requests while this node is the leader, until `stop` is cancelled.
pub(crate) async fn run(
    validator: Validator,
    proposer: Proposer,
    mut is_leader: watch::Receiver<bool>,
    stop: CancellationToken,
) {
    let publishing = async {
        let mut schedule = Schedule::default();
        while is_leader.wait_for(|is_leader| *is_leader).await.is_ok() {
            let _round = Round::with_limit(CHECK_LIMIT);
            schedule = schedule.publish_due(&validator, &proposer).await;
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(publishing).await;
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use confman_testing::builders::{path, request_id, seconds};

    use super::*;

    fn standby(namespace: &str) -> WaitingRequest {
        WaitingRequest {
            namespace: path(namespace),
            publish_at: None,
            submitted_at: None,
            is_manual: true,
            is_standby: true,
            required_approvals: 1,
            waits_for_freeze: true,
            retry_at: None,
            available_until: Some(seconds(60)),
            counted: None,
            last_turn: None,
        }
    }

    fn recount(second: u32, index: u64) -> Recount {
        Recount {
            at: Instant::now() + Duration::from_secs(second.into()),
            time: seconds(second.into()),
            position: LogPosition { term: 1, index },
            rules_revision: Digest::ZERO,
        }
    }

    #[test]
    fn every_standby_change_gets_its_turn_although_all_stay_due() {
        let mut schedule = Schedule::default();
        for number in 1..=3 * MAX_RECOUNTS {
            schedule
                .waiting
                .insert(request_id(&format!("pr-{number}")), standby("/busy"));
        }
        schedule.waiting.insert(request_id("quiet"), standby("/quiet"));
        let mut reached = BTreeSet::new();
        for _ in 0..4 {
            for (id, waiting) in schedule.next_to_count(&recount(0, 1)) {
                waiting.last_turn = Some(Instant::now());
                reached.insert(id.clone());
            }
            assert!(reached.remove(&request_id("quiet")), "it does not wait for /busy");
        }
        assert_eq!(reached.len(), 3 * MAX_RECOUNTS);
    }

    #[test]
    fn each_time_reset_drops_the_cached_times_once() {
        let mut schedule = Schedule::default();
        for (resets, kept) in [(0, 1), (1, 0), (1, 1), (2, 0)] {
            schedule.waiting.insert(request_id("off"), standby("/shop"));
            schedule.follow_time_resets(resets);
            assert_eq!(schedule.waiting.len(), kept);
        }
    }

    #[test]
    fn scheduled_request_is_recounted_after_any_write_only_if_unreviewed() {
        for required_approvals in [0, 1] {
            let scheduled = WaitingRequest {
                is_manual: false,
                is_standby: false,
                required_approvals,
                available_until: None,
                counted: Some(recount(0, 1)),
                ..standby("/shop")
            };
            assert_eq!(scheduled.needs_recount(&recount(40, 2)), required_approvals == 0);
        }
    }

    #[test]
    fn standby_change_rests_until_something_is_written_or_it_lapses() {
        let mut waiting = standby("/shop");
        waiting.counted = Some(recount(0, 1));
        assert!(!waiting.needs_recount(&recount(10, 1)));
        assert!(waiting.needs_recount(&recount(10, 2)));
        assert!(waiting.needs_recount(&recount(60, 1)));
    }
}
