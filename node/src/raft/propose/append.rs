//! The leader's step of the write path: validates a proposal, sets its timestamp and submits it to the group commit.
//!
//! Validation is tried inline first, and moves to a blocking thread if it turns out to be expensive.

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::limits;
use confman_core::causes::with_causes;
use confman_core::proposal::Proposal;
use confman_replication::write::WriteAttempt;
use confman_store::EncodedProposal;
use futures::FutureExt as _;
use futures::future::Either;
use tokio::time::{timeout, timeout_at};

use super::{LeaderChecks, Proposer};
use crate::raft::leader_transfer::is_disk_behind;
use crate::raft::validate::{ValidationError, Validator};
use crate::telemetry::spans::Span;

pub(super) const MAX_BLOCKING_VALIDATIONS: usize = 2;

/// Why a proposal is not ready to be appended.
enum PrepareError {
    /// The write was rejected or failed; this is its result.
    Failed(WriteAttempt),
    /// Validation is too expensive to run inline, and must be repeated on a blocking thread.
    TooExpensive,
}

impl From<WriteAttempt> for PrepareError {
    fn from(attempt: WriteAttempt) -> Self {
        Self::Failed(attempt)
    }
}

impl Proposer {
    /// Validates `proposal` and queues it for the log before returning, unless validation needs a blocking thread. The
    /// future resolves to the result.
    pub(super) fn append(
        &self,
        mut proposal: Proposal,
        span: Span,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let submitted_at = Instant::now();
        let limit = limits::WRITE_TIME.duration();
        let result = match self.prepare_proposal(&self.inner.inline_validator, &mut proposal) {
            Ok(()) => Ok(Either::Left(
                self.inner.group_commit.submit(EncodedProposal::encode(&proposal)),
            )),
            Err(PrepareError::Failed(attempt)) => Err(attempt),
            // Boxed, so that the common case keeps a small future.
            Err(PrepareError::TooExpensive) => Ok(Either::Right(
                self.clone().append_with_blocking_validation(proposal, limit).boxed(),
            )),
        };
        let applies = self.inner.applies.clone();
        async move {
            let result = match result {
                Ok(result) => result,
                Err(attempt) => return attempt,
            };
            let Ok(attempt) = timeout_at((submitted_at + limit).into(), result).await else {
                return WriteAttempt::Unknown(format!("no commit within {} ms", limit.as_millis()));
            };
            if let WriteAttempt::Answered(result) = &attempt {
                applies.record_completion(result.position.index, submitted_at, &span);
            }
            attempt
        }
    }

    /// Validates `proposal` on a blocking thread, then queues it for the log. Only a few run at once, so writes with
    /// expensive schemas wait for each other and delay no others.
    fn append_with_blocking_validation(
        self,
        mut proposal: Proposal,
        limit: Duration,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let task = tokio::spawn(async move {
            let Ok(Ok(permit)) = timeout(limit / 2, Arc::clone(&self.inner.validation_permits).acquire_owned()).await
            else {
                return WriteAttempt::Overloaded;
            };
            let task = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                let prepared = self.prepare_proposal(&self.inner.checks.judge, &mut proposal);
                prepared.map(|()| self.inner.group_commit.submit(EncodedProposal::encode(&proposal)))
            });
            match task.await {
                Ok(Ok(pending)) => pending.await,
                Ok(Err(PrepareError::Failed(attempt))) => attempt,
                Ok(Err(PrepareError::TooExpensive)) | Err(_) => {
                    WriteAttempt::Unknown("a write cannot be validated".to_owned())
                }
            }
        });
        task.map(|attempt| attempt.unwrap_or_else(|_| WriteAttempt::Unknown("the node is stopping".to_owned())))
    }

    /// Checks disk space and backlog, validates the command, and sets the proposal's timestamp.
    fn prepare_proposal(&self, validator: &Validator, proposal: &mut Proposal) -> Result<(), PrepareError> {
        let LeaderChecks {
            judge: _,
            room: disk_space,
            clock,
            stats,
        } = &self.inner.checks;
        if disk_space.is_low() {
            Err(WriteAttempt::StorageFull)?;
        }
        if is_disk_behind(stats) {
            Err(WriteAttempt::Overloaded)?;
        }
        let validated = validator.prepare(&mut proposal.command);
        // Only the leader's clock counts, even for forwarded writes. If it is not trusted, another node must take over.
        proposal.proposed_at = clock.trusted_now().ok_or(WriteAttempt::NotLeader)?;
        match validated {
            Ok(()) => Ok(()),
            Err(ValidationError::TakesLong) => Err(PrepareError::TooExpensive),
            Err(ValidationError::Refused(rejection)) => {
                Err(WriteAttempt::applied(validator.applied(), Some(Err(rejection))))?
            }
            Err(error @ (ValidationError::State(_) | ValidationError::Secret(_))) => {
                tracing::error!(error = with_causes(&error), "a command cannot be validated");
                Err(WriteAttempt::Unknown(error.to_string()))?
            }
        }
    }
}
