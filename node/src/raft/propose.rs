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
use super::clock_skew::Clock;
use super::disk_space::Room;
use super::validate::Judge;
use crate::auth::credential::Credential;
pub use crate::compat::raft_propose::*;
use crate::raft::forward::request::Forwarded;
use crate::raft::forward::{Forwarder, timeouts};
use crate::raft::{Raft, leadership};
use crate::telemetry::applies::Applies;
use crate::telemetry::metrics::Metrics;
#[doc(hidden)]
pub use crate::telemetry::metrics::command_name;
use crate::telemetry::spans::Span;
use crate::telemetry::trace::{Trace, traceparent};
use crate::time::now;

/// On whose behalf a command is offered.
#[derive(Clone, Debug)]
pub struct Origin {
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
    log: GroupCommit,
    forwarder: Forwarder,
    checks: Checks,
    /// The judge of `checks`, in a hurry.
    hurried: Judge,
    /// Places of those who are judged apart.
    apart: Arc<Semaphore>,
    places: Arc<Semaphore>,
    metrics: Metrics,
    applies: Applies,
}

/// What a leader looks at before it takes a write.
pub struct Checks {
    /// Schemas, and what is sealed.
    pub judge: Judge,
    /// On the volumes.
    pub room: Room,
    /// Of this node.
    pub clock: Clock,
    /// How much waits for the disk.
    pub stats: StoreStats,
}

impl Proposer {
    /// A write path over `raft`, and over `forwarder` where another node leads.
    pub fn new(raft: Raft, forwarder: Forwarder, checks: Checks, (metrics, applies): (Metrics, Applies)) -> Self {
        let places = Arc::new(Semaphore::new(limits::WRITES.value));
        Self {
            inner: Arc::new(Inner {
                log: GroupCommit::new(raft.clone()),
                raft,
                forwarder,
                hurried: checks.judge.hurried(),
                apart: Arc::new(Semaphore::new(append::MOST_APART)),
                checks,
                places,
                metrics,
                applies,
            }),
        }
    }

    /// Writes that wait for their commit now.
    pub(crate) fn in_flight(&self) -> u64 {
        limits::WRITES
            .value
            .saturating_sub(self.inner.places.available_permits()) as u64
    }

    /// Writes `command` and waits until it is committed and applied on the leader.
    pub async fn propose(&self, command: Command, origin: Origin) -> Result<WriteResult, ProposeError> {
        let name = command_name(&command);
        let span = Trace::current_span().child("propose", SpanKind::Internal);
        span.set("confman.command", name);
        let started = Instant::now();
        let result = self.route(command, origin, &span).await;
        let word = self.inner.metrics.proposed(name, &result, started.elapsed());
        span.set("confman.result", word);
        result
    }

    async fn route(&self, command: Command, origin: Origin, span: &Span) -> Result<WriteResult, ProposeError> {
        let Origin {
            credential,
            trace_id,
            idempotency,
        } = origin;
        // Before it is forwarded: a leader with an older program could not even read it.
        if let Err(refused) = self.inner.checks.judge.check_understood(&command) {
            let position = self.inner.checks.judge.applied();
            return Ok(WriteResult {
                position,
                verdict: Err(refused),
            });
        }
        let _place = self.inner.places.try_acquire().map_err(|_| ProposeError::Overloaded)?;
        let proposal = Proposal {
            proposed_at: now(),
            trace_id,
            idempotency,
            command,
        };
        let began = Instant::now();
        let mut retries = RetryPolicy::new(timeouts());
        loop {
            let leader = Leader::for_write(&self.inner.raft.server_metrics().borrow_watched());
            let attempt = match leader {
                Leader::Here => self.append(proposal.clone(), span.clone()).await,
                Leader::There(id, member) => {
                    let forwarded = Forwarded {
                        proposal: EncodedProposal::encode(&proposal).as_bytes().clone(),
                        credential: credential.clone(),
                        traceparent: None,
                    };
                    self.forward(id, &member, forwarded, span).await
                }
                Leader::Unknown => WriteAttempt::NotLeader,
            };
            match retries.next_action(&attempt, began.elapsed()) {
                RetryAction::Backoff(pause) => sleep(pause).await,
                RetryAction::AwaitLeader(limit) => {
                    await_change::<TypeConfig>(self.inner.raft.server_metrics(), limit).await
                }
                RetryAction::Finish => return attempt.into_result(),
            }
        }
    }

    /// Writes `command` of this node itself, once and only while it leads; never forwards it.
    pub async fn propose_here(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let name = command_name(&command);
        let started = Instant::now();
        let result = self.append_own(command).await;
        self.inner.metrics.proposed(name, &result, started.elapsed());
        result
    }

    async fn append_own(&self, command: Command) -> Result<WriteResult, ProposeError> {
        let _place = self.inner.places.try_acquire().map_err(|_| ProposeError::Overloaded)?;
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
        let wanted = u32::try_from(writes.len()).unwrap_or(u32::MAX);
        let Ok(places) = Arc::clone(&self.inner.places).try_acquire_many_owned(wanted) else {
            return futures::stream::iter(vec![WriteAttempt::Overloaded; writes.len()]).boxed();
        };
        let offered: Vec<_> = writes
            .into_iter()
            .map(|(proposal, span)| self.append(proposal, span))
            .collect();
        let attempts = futures::stream::iter(offered).then(|attempt| attempt);
        attempts
            .inspect(move |_| {
                // The places are taken until the last answer.
                let _ = &places;
            })
            .boxed()
    }

    async fn forward(&self, id: NodeId, member: &Member, write: Forwarded, span: &Span) -> WriteAttempt {
        let span = span.child("forward to the leader", SpanKind::Client);
        let traceparent = span.ids().map(traceparent);
        let started = Instant::now();
        let write = Forwarded { traceparent, ..write };
        let is_replaced = || leadership::leader(&self.inner.raft).is_some_and(|(leader, _)| leader != id);
        let attempt = self.inner.forwarder.send(id, member, write, is_replaced).await;
        self.inner.metrics.forwarded(started.elapsed());
        attempt
    }
}
