//! The only write path: every state change goes through the `Proposer`.
//!
//! 1. A handler authorizes the caller and calls `Proposer::propose`.
//! 2. A follower forwards the proposal to the leader (`raft::forward`). Clients are never redirected.
//! 3. The leader validates the command, sets its timestamp and encodes it once (`append`).
//! 4. `group_commit` appends it to the Raft log together with concurrent writes, unless a schema has changed
//!    meanwhile (`plain_values`).
//! 5. Once it is committed, the state machine applies it, and the result is returned to the caller.
//! 6. If it has opened a request that needs no review, the leader publishes that first (`unreviewed`).

mod append;
mod group_commit;
mod plain_values;
mod unreviewed;

use std::sync::Arc;
use std::time::Instant;

use confman_api::limits;
use confman_api::supervisor::Supervisor;
use confman_core::idempotency::Idempotency;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::proposal::{Command, Proposal, PublishWaiting};
use confman_core::text::SmolStr;
use confman_replication::leader::{Leader, wait_for_metrics_change};
pub use confman_replication::write::ProposeError;
use confman_replication::write::{RetryAction, RetryPolicy, WriteAttempt, WriteResult};
use confman_store::types::NodeId;
use confman_store::{EncodedProposal, Member, StoreStats, TypeConfig};
use futures::StreamExt as _;
use futures::stream::{BoxStream, FuturesOrdered};
use openraft::async_runtime::WatchReceiver as _;
use opentelemetry::trace::SpanKind;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::sleep;

use self::group_commit::GroupCommit;
use super::clock_skew::CheckedClock;
use super::disk_space::DiskSpace;
use crate::auth::credential::Credential;
use crate::raft::forward::{Forwarder, write_timeouts};
use crate::raft::wire::ForwardedWrite;
use crate::raft::{Raft, leadership};
use crate::shares::Shares;
use crate::telemetry::applies::ApplyTimings;
use crate::telemetry::metrics::{self, Metrics};
use crate::telemetry::spans::Span;
use crate::telemetry::trace::{Trace, format_traceparent};
use crate::time::now;
use crate::validate::Validator;

/// The credential, trace ID and idempotency key of the request that a command came from.
#[derive(Clone, Debug)]
pub struct WriteOrigin {
    /// The caller's credential. The leader authenticates it again if the write is forwarded.
    pub credential: Credential,
    pub trace_id: Option<SmolStr>,
    pub idempotency: Option<Idempotency>,
}

/// Proposes commands to the Raft log from any node. Cheap to clone.
#[derive(Clone)]
pub struct Proposer {
    inner: Arc<Inner>,
}

struct Inner {
    raft: Raft,
    group_commit: GroupCommit,
    forwarder: Forwarder,
    checks: LeaderChecks,
    /// An inline-mode copy of the validator in `checks`, which fails with `TakesLong` instead of doing expensive work.
    inline_validator: Validator,
    /// Limits how many expensive validations run on blocking threads at once, and shares them among namespaces.
    validation_permits: Shares<Option<NamespacePath>>,
    /// Limits the number of writes in flight.
    write_permits: Arc<Semaphore>,
    metrics: Metrics,
    apply_timings: ApplyTimings,
}

/// The checks that the leader runs before it appends a write.
pub struct LeaderChecks {
    /// Checks commands against schemas and encrypts secret values.
    pub validator: Validator,
    /// Reports when writes must be rejected because volumes are almost full.
    pub disk_space: DiskSpace,
    /// Supplies the timestamp, unless this node's clock is skewed.
    pub clock: CheckedClock,
    /// Reports how many bytes are waiting to be written to disk.
    pub stats: StoreStats,
}

impl Proposer {
    /// Starts a proposer that appends to `raft` while this node leads, and otherwise uses `forwarder`.
    pub fn start(
        raft: Raft,
        forwarder: Forwarder,
        checks: LeaderChecks,
        metrics: Metrics,
        apply_timings: ApplyTimings,
        supervisor: &Supervisor,
    ) -> Self {
        let write_permits = Arc::new(Semaphore::new(limits::PENDING_WRITES.value));
        Self {
            inner: Arc::new(Inner {
                group_commit: GroupCommit::new(raft.clone(), checks.validator.clone(), supervisor),
                raft,
                forwarder,
                inline_validator: checks.validator.inline(),
                validation_permits: Shares::new(append::MAX_BLOCKING_VALIDATIONS),
                checks,
                write_permits,
                metrics,
                apply_timings,
            }),
        }
    }

    pub(crate) fn validator(&self) -> &Validator {
        &self.inner.checks.validator
    }

    pub(crate) fn writes_in_flight(&self) -> u64 {
        limits::PENDING_WRITES
            .value
            .saturating_sub(self.inner.write_permits.available_permits()) as u64
    }

    fn try_acquire_write_permit(&self) -> Result<SemaphorePermit<'_>, ProposeError> {
        let permit = self.inner.write_permits.try_acquire();
        permit.map_err(|_| ProposeError::Overloaded)
    }

    /// Proposes `command`, and waits until the leader has committed and applied it. A rejected command is still `Ok`,
    /// with the rejection inside the `WriteResult`.
    pub async fn propose(&self, command: Command, origin: WriteOrigin) -> Result<WriteResult, ProposeError> {
        let name = metrics::command_name(&command);
        let span = Trace::current_span().child("propose", SpanKind::Internal);
        span.set_attribute("confman.command", name);
        let started = Instant::now();
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: origin.trace_id,
            idempotency: origin.idempotency,
            command,
        };
        let result = self.send_to_leader(&proposal, &origin.credential, &span).await;
        let outcome_label = self.inner.metrics.record_proposal(name, &result, started.elapsed());
        span.set_attribute("confman.result", outcome_label);
        result
    }

    /// Appends the command locally or forwards it to the leader, retrying while the leader is unknown or changing.
    async fn send_to_leader(
        &self,
        proposal: &Proposal,
        credential: &Credential,
        span: &Span,
    ) -> Result<WriteResult, ProposeError> {
        // Check before forwarding, because a leader on an older release might not be able to decode the command.
        let validator = &self.inner.checks.validator;
        if let Err(rejection) = validator.check_cluster_version(&proposal.command) {
            let (position, verdict) = (validator.applied_position(), Err(rejection));
            return Ok(WriteResult { position, verdict });
        }
        let _permit = self.try_acquire_write_permit()?;
        let started = Instant::now();
        let mut retries = RetryPolicy::new(write_timeouts());
        loop {
            let leader = Leader::for_write(&self.inner.raft.server_metrics().borrow_watched());
            let result = match leader {
                Leader::Here => self.append_and_publish(proposal.clone(), span.clone()).await,
                Leader::There(id, member) => self.forward(id, &member, proposal, credential, span).await,
                Leader::Unknown => WriteAttempt::NotLeader,
            };
            match retries.next_action(&result, started.elapsed()) {
                RetryAction::Backoff(delay) => sleep(delay).await,
                RetryAction::AwaitLeader(limit) => {
                    wait_for_metrics_change::<TypeConfig>(self.inner.raft.server_metrics(), limit).await;
                }
                RetryAction::Finish => return result.into_result(),
            }
        }
    }

    /// Proposes a command from this node's own background tasks. Tries once, and fails if this node does not lead.
    pub async fn propose_as_leader(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let name = metrics::command_name(&command);
        let started = Instant::now();
        let result = match self.try_acquire_write_permit() {
            Ok(_permit) => self.append_internal(command).await,
            Err(error) => Err(error),
        };
        self.inner.metrics.record_proposal(name, &result, started.elapsed());
        result
    }

    /// The caller must hold a write permit.
    async fn append_internal(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: None,
            idempotency: None,
            command,
        };
        self.append(proposal, Span::default()).await.into_result()
    }

    /// Appends authenticated writes that a follower forwarded; they are never forwarded again. Yields one result per
    /// write, in order. Each write's span ends when its result is ready.
    pub(crate) fn append_forwarded(&self, writes: Vec<(Proposal, Span)>) -> BoxStream<'static, WriteAttempt> {
        let count = u32::try_from(writes.len()).unwrap_or(u32::MAX);
        let Ok(permits) = Arc::clone(&self.inner.write_permits).try_acquire_many_owned(count) else {
            return futures::stream::iter(vec![WriteAttempt::Overloaded; writes.len()]).boxed();
        };
        let are_direct = writes
            .iter()
            .all(|(proposal, _)| matches!(proposal.command, Command::PutEntry(_) | Command::DeleteEntry(_)));
        let pending: Vec<_> = writes
            .into_iter()
            .map(|(proposal, span)| self.append_and_publish(proposal, span))
            .collect();
        // Direct writes proceed without being polled. An unreviewed request gets its second log entry only when it is.
        let results = if are_direct {
            futures::stream::iter(pending).then(|result| result).left_stream()
        } else {
            pending.into_iter().collect::<FuturesOrdered<_>>().right_stream()
        };
        results
            .inspect(move |_| {
                // Hold the permits until the last result.
                let _ = &permits;
            })
            .boxed()
    }

    async fn forward(
        &self,
        id: NodeId,
        member: &Member,
        proposal: &Proposal,
        credential: &Credential,
        span: &Span,
    ) -> WriteAttempt {
        let proposal = EncodedProposal::encode(proposal).as_bytes().clone();
        let span = span.child("forward to the leader", SpanKind::Client);
        let write = ForwardedWrite {
            proposal,
            credential: credential.clone(),
            traceparent: span.ids().map(format_traceparent),
        };
        let started = Instant::now();
        let is_replaced = || leadership::current_leader(&self.inner.raft).is_some_and(|(leader, _)| leader != id);
        let result = self.inner.forwarder.send(id, member, write, is_replaced).await;
        self.inner.metrics.record_forward(started.elapsed());
        result
    }
}

/// Returns the command with which the leader takes the next step of the delayed request `id`.
pub(crate) fn publish_command(id: &RequestId) -> Command {
    Command::PublishWaiting(PublishWaiting {
        request_id: id.clone(),
        verdict: None,
        refusal: None,
    })
}
