//! The one write path: the leader stamps the time, encodes once and appends; a follower forwards over the peer
//! connection. Callers are authorised before, the rules decide after, and nobody is ever redirected.

mod append;
mod group_commit;

use std::sync::Arc;
use std::time::Instant;

use confman_api::limits;
use confman_core::idempotency::Idempotency;
use confman_core::proposal::{Command, Proposal};
use confman_replication::leader::{Leader, await_change};
pub use confman_replication::write::{ProposeError, WriteResult};
use confman_replication::write::{RetryAction, RetryPolicy, WriteAttempt};
use confman_store::types::NodeId;
use confman_store::{EncodedProposal, Member, StoreStats, TypeConfig};
use futures::StreamExt as _;
use futures::stream::BoxStream;
use openraft::async_runtime::WatchReceiver as _;
use opentelemetry::trace::SpanKind;
use tokio::sync::Semaphore;
use tokio::time::sleep;

use self::group_commit::GroupCommit;
use super::clock_skew::CheckedClock;
use super::disk_space::DiskSpace;
use super::validate::Validator;
use crate::auth::credential::Credential;
pub use crate::compat::raft_propose::*;
use crate::raft::forward::request::ForwardedWrite;
use crate::raft::forward::{Forwarder, timeouts};
use crate::raft::{Raft, leadership};
use crate::telemetry::applies::ApplyTimings;
use crate::telemetry::metrics::Metrics;
#[doc(hidden)]
pub use crate::telemetry::metrics::command_name;
use crate::telemetry::spans::Span;
use crate::telemetry::trace::{Trace, traceparent};
use crate::time::now;

/// On whose behalf a command is offered.
#[derive(Clone, Debug)]
pub struct WriteOrigin {
    /// What the caller was authenticated by.
    pub credential: Credential,
    /// Trace id of the call.
    pub trace_id: Option<String>,
    /// What tells a repeat of the call from another one.
    pub idempotency: Option<Idempotency>,
}

/// Offers commands to the log. Cheap to clone.
#[derive(Clone)]
pub struct Proposer {
    inner: Arc<Inner>,
}

struct Inner {
    raft: Raft,
    group_commit: GroupCommit,
    forwarder: Forwarder,
    checks: LeaderChecks,
    /// The judge of `checks`, in a hurry.
    inline_validator: Validator,
    /// Places of those who are judged apart.
    validation_permits: Arc<Semaphore>,
    write_permits: Arc<Semaphore>,
    metrics: Metrics,
    applies: ApplyTimings,
}

/// What a leader looks at before it takes a write.
pub struct LeaderChecks {
    /// Schemas, and what is sealed.
    pub judge: Validator,
    /// On the volumes.
    pub room: DiskSpace,
    /// Of this node.
    pub clock: CheckedClock,
    /// How much waits for the disk.
    pub stats: StoreStats,
}

impl Proposer {
    /// A write path over `raft`, and over `forwarder` where another node leads.
    pub fn new(
        raft: Raft,
        forwarder: Forwarder,
        checks: LeaderChecks,
        (metrics, applies): (Metrics, ApplyTimings),
    ) -> Self {
        let write_permits = Arc::new(Semaphore::new(limits::WRITES.value));
        Self {
            inner: Arc::new(Inner {
                group_commit: GroupCommit::new(raft.clone()),
                raft,
                forwarder,
                inline_validator: checks.judge.inline(),
                validation_permits: Arc::new(Semaphore::new(append::MAX_BLOCKING_VALIDATIONS)),
                checks,
                write_permits,
                metrics,
                applies,
            }),
        }
    }

    /// Writes that wait for their commit now.
    pub(crate) fn in_flight(&self) -> u64 {
        limits::WRITES
            .value
            .saturating_sub(self.inner.write_permits.available_permits()) as u64
    }

    /// Writes `command` and waits until it is committed and applied on the leader.
    pub async fn propose(&self, command: Command, origin: WriteOrigin) -> Result<WriteResult, ProposeError> {
        let name = command_name(&command);
        let span = Trace::current_span().child("propose", SpanKind::Internal);
        span.set("confman.command", name);
        let started = Instant::now();
        let result = self.send_to_leader(command, origin, &span).await;
        let outcome_label = self.inner.metrics.record_proposal(name, &result, started.elapsed());
        span.set("confman.result", outcome_label);
        result
    }

    async fn send_to_leader(
        &self,
        command: Command,
        origin: WriteOrigin,
        span: &Span,
    ) -> Result<WriteResult, ProposeError> {
        let WriteOrigin {
            credential,
            trace_id,
            idempotency,
        } = origin;
        // Before it is forwarded: a leader with an older program could not even read it.
        if let Err(rejection) = self.inner.checks.judge.check_cluster_version(&command) {
            let position = self.inner.checks.judge.applied();
            return Ok(WriteResult {
                position,
                verdict: Err(rejection),
            });
        }
        let _permit = self
            .inner
            .write_permits
            .try_acquire()
            .map_err(|_| ProposeError::Overloaded)?;
        let proposal = Proposal {
            proposed_at: now(),
            trace_id,
            idempotency,
            command,
        };
        let started = Instant::now();
        let mut retries = RetryPolicy::new(timeouts());
        loop {
            let leader = Leader::for_write(&self.inner.raft.server_metrics().borrow_watched());
            let attempt = match leader {
                Leader::Here => self.append(proposal.clone(), span.clone()).await,
                Leader::There(id, member) => {
                    let forwarded = ForwardedWrite {
                        proposal: EncodedProposal::encode(&proposal).as_bytes().clone(),
                        credential: credential.clone(),
                        traceparent: None,
                    };
                    self.forward(id, &member, forwarded, span).await
                }
                Leader::Unknown => WriteAttempt::NotLeader,
            };
            match retries.next_action(&attempt, started.elapsed()) {
                RetryAction::Backoff(delay) => sleep(delay).await,
                RetryAction::AwaitLeader(limit) => {
                    await_change::<TypeConfig>(self.inner.raft.server_metrics(), limit).await
                }
                RetryAction::Finish => return attempt.into_result(),
            }
        }
    }

    /// Writes `command` of this node itself, once and only while it leads; never forwards it.
    pub async fn propose_as_leader(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let name = command_name(&command);
        let started = Instant::now();
        let result = self.append_internal(command).await;
        self.inner.metrics.record_proposal(name, &result, started.elapsed());
        result
    }

    async fn append_internal(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let _permit = self
            .inner
            .write_permits
            .try_acquire()
            .map_err(|_| ProposeError::Overloaded)?;
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: None,
            idempotency: None,
            command,
        };
        self.append(proposal, Span::default()).await.into_result()
    }

    /// Writes what a follower forwarded and its credentials allow; never forwards it again. One attempt a proposal, in
    /// order. Each span lasts until its attempt.
    pub(crate) fn append_forwarded(&self, writes: Vec<(Proposal, Span)>) -> BoxStream<'static, WriteAttempt> {
        let count = u32::try_from(writes.len()).unwrap_or(u32::MAX);
        let Ok(permits) = Arc::clone(&self.inner.write_permits).try_acquire_many_owned(count) else {
            return futures::stream::iter(vec![WriteAttempt::Overloaded; writes.len()]).boxed();
        };
        let pending: Vec<_> = writes
            .into_iter()
            .map(|(proposal, span)| self.append(proposal, span))
            .collect();
        let attempts = futures::stream::iter(pending).then(|attempt| attempt);
        attempts
            .inspect(move |_| {
                // The places are taken until the last answer.
                let _ = &permits;
            })
            .boxed()
    }

    async fn forward(&self, id: NodeId, member: &Member, write: ForwardedWrite, span: &Span) -> WriteAttempt {
        let span = span.child("forward to the leader", SpanKind::Client);
        let traceparent = span.ids().map(traceparent);
        let started = Instant::now();
        let write = ForwardedWrite { traceparent, ..write };
        let is_replaced = || leadership::leader(&self.inner.raft).is_some_and(|(leader, _)| leader != id);
        let attempt = self.inner.forwarder.send(id, member, write, is_replaced).await;
        self.inner.metrics.record_forward(started.elapsed());
        attempt
    }
}
