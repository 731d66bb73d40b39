//! Access to the replicated webhook outbox: reads pending deliveries and their events, and records attempt results.
//!
//! A *delivery* is one message that a namespace's webhook target has yet to receive. It refers to an audit event by its
//! ID. The content is built anew for each attempt, from that event and the current state.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Bound;

use confman_api::reading::Consistency;
use confman_api::supervisor::blocking;
use confman_core::audit::AuditEvent;
use confman_core::deploy::DeployRecord;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Period, Timestamp};
use confman_core::proposal::{Command, RecordDelivery};
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::webhook::{Delivery, DeliveryResult, WebhookEvent, WebhookTarget};
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView, StateReader};
use confman_validate::changes;
use tokio::sync::watch;

use super::payload::{ChangeLine, EventDetails, RolloutEnd};
use super::scheduler::{TargetId, target_id};
use crate::raft::propose::{ProposeError, Proposer};
use crate::raft::read::Reader;
use crate::validate::Gate;
use crate::validate::baseline::Baseline;

/// Maximum number of a request's changed keys shown in a message.
const MAX_CHANGE_LINES: usize = 10;
/// An upper bound that includes jitter.
const LONGEST_RETRY_DELAY: Period = Period::from_secs(2 * Delivery::MAX_RETRY_AFTER_S);

#[derive(Debug, thiserror::Error)]
pub(crate) enum OutboxError {
    #[error("the state cannot be read")]
    Read(#[from] ReadError),
    #[error("event {event_id} of a delivery is not in the audit trail")]
    NoEvent { event_id: String },
    #[error("the cluster is not initialised")]
    NoCluster,
    #[error("the result is not written")]
    Propose(#[from] ProposeError),
    /// Generating the retry jitter failed.
    #[error("there is no randomness")]
    Random(#[from] getrandom::Error),
}

/// A summary of the outbox, from one scan.
#[derive(Default)]
pub(crate) struct PendingDeliveries {
    /// The earliest delivery of each target. Only one is needed, since a target has one attempt in flight at a time.
    pub first: BTreeMap<TargetId, Delivery>,
    /// Total number of deliveries in the outbox.
    pub count: u64,
    /// Time of the latest audit event. Deliveries are scheduled by that clock, which may be ahead of this node's.
    pub latest: Timestamp,
}

impl PendingDeliveries {
    fn add(&mut self, delivery: Delivery) {
        self.count += 1;
        match self.first.entry(target_id(&delivery)) {
            Entry::Vacant(entry) => {
                entry.insert(delivery);
            }
            Entry::Occupied(mut entry) => {
                if delivery.next_attempt_at < entry.get().next_attempt_at {
                    entry.insert(delivery);
                }
            }
        }
    }

    /// Returns each target's earliest delivery if it is due at `now`, most overdue first.
    pub(crate) fn into_due(self, now: Timestamp) -> Vec<Delivery> {
        let now = now.max(self.latest);
        let first = self.first.into_values();
        let mut due: Vec<_> = first.filter(|delivery| delivery.next_attempt_at <= now).collect();
        due.sort_by_key(|delivery| delivery.next_attempt_at);
        due
    }
}

/// Reads deliveries from the local state and records their results through Raft. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Outbox {
    state: StateReader,
    reader: Reader,
    proposer: Proposer,
}

impl Outbox {
    pub(crate) fn new(state: StateReader, reader: Reader, proposer: Proposer) -> Self {
        Self {
            state,
            reader,
            proposer,
        }
    }

    /// Waits until the results recorded by earlier leaders are applied locally, to minimise duplicate deliveries.
    pub(crate) async fn catch_up(&self) {
        if let Err(error) = self.reader.wait_for(Consistency::Linearizable).await {
            tracing::info!(%error, "webhooks begin without having caught up");
        }
    }

    /// Signals each applied log entry, since any of them may add a delivery.
    pub(crate) fn watch_applied(&self) -> watch::Receiver<Option<LogPosition>> {
        self.state.watch_applied_position()
    }

    /// Scans the whole outbox on a blocking thread, in time proportional to its size.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub(crate) async fn read_pending(&self) -> Result<PendingDeliveries, OutboxError> {
        let state = self.state.clone();
        let reading = blocking(move || {
            let mut pending = PendingDeliveries::default();
            state.read(|view| {
                pending.latest = view.audit_head()?.time;
                let horizon = LONGEST_RETRY_DELAY.end_from(pending.latest.max(crate::time::now()));
                view.visit_deliveries(|mut delivery| {
                    // A first attempt is due at once, and no retry is scheduled beyond the horizon. Such a delivery
                    // lies in the future only if the log's time was set back (`reset-time`), so make it due.
                    if delivery.attempts == 0 || delivery.next_attempt_at > horizon {
                        delivery.next_attempt_at = delivery.next_attempt_at.min(pending.latest);
                    }
                    pending.add(delivery);
                })
            })?;
            Ok(pending)
        });
        reading.await
    }

    /// The target's current configuration, or `None` if it was removed.
    pub(crate) fn find_target(&self, delivery: &Delivery) -> Option<WebhookTarget> {
        let namespace = self.state.namespace(&delivery.namespace)?;
        let mut targets = namespace.settings.webhooks.iter();
        targets.find(|target| target.name == delivery.target).cloned()
    }

    /// Loads what the message of `delivery` says. Blocking, since it may compile schemas.
    ///
    /// The audit event gives the basic fields. The requester's reason and the changed values are added only for a
    /// target that receives values, with secrets masked.
    pub(super) fn load_event_details(&self, delivery: &Delivery) -> Result<EventDetails, OutboxError> {
        let cluster = self.state.cluster().ok_or(OutboxError::NoCluster)?;
        let audit_event = self.read_audit_event(&delivery.event_id)?;
        let mut details = EventDetails::from_event(delivery.event, &audit_event, &cluster.cluster_id);
        if let Some(ending) = details.ending {
            // It has no values, since the rollout may belong to a descendant whose admins cannot read the request.
            self.state
                .read(|view| describe_outcome(view, &audit_event, ending, &mut details))?;
            return Ok(details);
        }
        let target = self.find_target(delivery);
        // A target that does not set `values` receives them only if the cluster was created at version 3 or later, so
        // that an upgrade does not start sending them.
        let has_values = target.is_some_and(|target| target.values.unwrap_or_else(|| cluster.has_version_3_defaults()));
        self.state.read(|view| {
            let request = audit_event.workflow.as_ref().map(|it| view.request(&it.request_id));
            let Some(request) = request.transpose()?.flatten() else {
                return Ok::<_, ReadError>(());
            };
            if has_values && delivery.event != WebhookEvent::Commented {
                details.reason = request.spec().and_then(|spec| spec.reason.clone());
                details.changes =
                    summarise_changes(&Gate::new(view, self.proposer.validator()), &request, &audit_event)?;
            }
            if let Some(evidence) = request.evidence().filter(|_| delivery.event == WebhookEvent::Published) {
                details.pull_requests = evidence.pull_requests.iter().map(|pull| pull.record.clone()).collect();
            }
            Ok(())
        })?;
        Ok(details)
    }

    fn read_audit_event(&self, event_id: &str) -> Result<AuditEvent, OutboxError> {
        let missing = || OutboxError::NoEvent {
            event_id: event_id.to_owned(),
        };
        let at = parse_event_id(event_id).ok_or_else(missing)?;
        let range = AuditRange {
            from: Bound::Included(at),
            to: Bound::Included(at),
            order: ScanOrder::OldestFirst,
            limit: 1,
            walk: 1,
        };
        let page = self
            .state
            .read(|view| view.audit_in_subtree(&NamespacePath::root(), range, |_| FilterAction::Keep))?;
        page.items.into_iter().next().ok_or_else(missing)
    }

    /// Proposes the result of an attempt. Call only on the leader.
    ///
    /// # Errors
    /// Fails if the result was not committed or its outcome is unknown.
    pub(crate) async fn record_result(&self, delivery: &Delivery, result: DeliveryResult) -> Result<(), OutboxError> {
        let command = Command::RecordDelivery(RecordDelivery {
            delivery_id: delivery.id.clone(),
            attempt: delivery.attempts,
            result,
            jitter_permille: u16::try_from(getrandom::u32()? % 1001).unwrap_or(0),
        });
        self.proposer.propose_as_leader(command).await?;
        Ok(())
    }
}

/// Completes `details` for a rollout's outcome, whose `event` names neither who ended it nor a direct write's keys.
fn describe_outcome(
    view: &SnapshotView<'_>,
    event: &AuditEvent,
    ending: RolloutEnd,
    details: &mut EventDetails,
) -> Result<(), ReadError> {
    details.cause = event.detail().note;
    // The request stays `Published` whatever the outcome is.
    details.state = None;
    // The first event of the same log entry is the move of the rollout, and names who made it.
    if let Some(rollout_move) = view.audit_event(event.position.index, 0)? {
        details.actor = rollout_move.actor.principal.to_string();
    }
    // The event of a request has what is needed already. Only a direct write's keys must be looked up.
    if event.workflow.is_some() {
        return Ok(());
    }
    // Any direct write has the same audit events as a deploy: one for each key.
    let write = DeployRecord {
        namespace: &event.resource.namespace,
        index: ending.revision,
    };
    // This maps each written key to its version before the write, so the written version is one higher.
    let bases = write.to_change(view)?.versions;
    if bases.len() > 1 {
        details.keys = u32::try_from(bases.len()).ok();
    } else if let Some((key, base)) = bases.first_key_value() {
        details.key = Some(key.to_string());
        details.version = Some(base + 1);
    }
    Ok(())
}

/// Summarises the first changes of the event's publish request.
fn summarise_changes(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    event: &AuditEvent,
) -> Result<Vec<ChangeLine>, ReadError> {
    // The message about an undo or expiry shows the reverse diff, from the request's values to the restored ones.
    let is_undo = request.undone.as_ref().is_some_and(|it| it.position == event.position);
    let covered = keys_undone_beneath(gate, event.position.index)?;
    let mut baseline = Baseline::new(gate, &request.namespace)?;
    let lines = request.effective_changes().take(MAX_CHANGE_LINES).map(|change| {
        let result = if is_undo {
            changes::diff_for_ending(gate, request, &change)?
        } else {
            changes::diff_for_request(&mut baseline, request, &change, None)?
        };
        let summary =
            super::changed_lines::summarise(&result).unwrap_or_else(|| result.to_view(&request.namespace).summary);
        let note = if covered.contains(change.key) {
            " (a temporary value still applies)"
        } else {
            ""
        };
        Ok(ChangeLine {
            key: change.key.to_string(),
            summary: format!("{summary}{note}"),
        })
    });
    lines.collect()
}

/// Lists the keys that the log entry at `index` has undone while a later temporary value covers them. Readers keep that
/// temporary value, so the message says so.
///
/// It reads only the first `MAX_CHANGE_LINES` audit events of the entry.
fn keys_undone_beneath(gate: &Gate<'_, '_>, index: u64) -> Result<Vec<ConfigKey>, ReadError> {
    let mut keys = Vec::new();
    for seq in (0..=u32::MAX).take(MAX_CHANGE_LINES) {
        let Some(event) = gate.view.audit_event(index, seq)? else {
            break;
        };
        if event.change.is_some_and(|change| change.undoes.is_some()) {
            keys.extend(event.resource.key);
        }
    }
    Ok(keys)
}

/// Parses an audit event ID of the form `evt_INDEX_SEQ`.
fn parse_event_id(event_id: &str) -> Option<AuditPosition> {
    let (index, seq) = event_id.strip_prefix("evt_")?.split_once('_')?;
    Some(AuditPosition {
        index: index.parse().ok()?,
        seq: seq.parse().ok()?,
    })
}
