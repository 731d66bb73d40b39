//! The leader's step of the write path: validates a proposal, sets its timestamp and submits it to the group commit.
//!
//! Validation is tried inline first, and moves to a blocking thread if it turns out to be expensive.

use std::time::{Duration, Instant};

use confman_api::limits;
use confman_core::causes::with_causes;
use confman_core::proposal::{Command, Proposal};
use confman_replication::write::{WriteAttempt, WriteResult};
use confman_store::EncodedProposal;
use futures::FutureExt as _;
use futures::future::Either;
use tokio::time::{timeout, timeout_at};

use super::Proposer;
use super::plain_values::ValidatedValues;
use crate::budget::large_work;
use crate::raft::leader_transfer::is_disk_behind;
use crate::telemetry::spans::Span;
use crate::validate::{ValidationError, Validator};

/// One namespace gets at most two of them, so its backlog leaves one for the others.
pub(super) const MAX_BLOCKING_VALIDATIONS: usize = 3;

enum PrepareError {
    /// The write was rejected or failed; this is its result.
    Failed(WriteAttempt),
    /// Validation is too expensive to run inline, and must be repeated on a blocking thread.
    TooExpensive,
}

impl Proposer {
    /// Validates `proposal` and queues it for the log, then returns a future of its result. Both steps happen before
    /// this function returns, unless validation needs a blocking thread.
    pub(super) fn append(
        &self,
        mut proposal: Proposal,
        span: Span,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let submitted_at = Instant::now();
        let limit = limits::WRITE_TIMEOUT.duration();
        let pending = match self.prepare_proposal(&self.inner.inline_validator, &mut proposal) {
            Ok(values) => Ok(Either::Left(
                self.inner
                    .group_commit
                    .submit(EncodedProposal::encode(&proposal), values),
            )),
            Err(PrepareError::Failed(result)) => Err(result),
            // Boxed, so that the common case keeps a small future.
            Err(PrepareError::TooExpensive) => Ok(Either::Right(
                self.clone().append_with_blocking_validation(proposal, limit).boxed(),
            )),
        };
        let apply_timings = self.inner.apply_timings.clone();
        async move {
            let pending = match pending {
                Ok(pending) => pending,
                Err(result) => return result,
            };
            let Ok(result) = timeout_at((submitted_at + limit).into(), pending).await else {
                return WriteAttempt::Unknown(format!("no commit within {} ms", limit.as_millis()));
            };
            if let WriteAttempt::Answered(WriteResult { position, .. }) = &result {
                apply_timings.record_completion(position.index, submitted_at, &span);
            }
            result
        }
    }

    /// Validates `proposal` on a blocking thread, then queues it for the log. Only a few such validations run at once,
    /// so writes with expensive schemas wait for each other without delaying other writes.
    fn append_with_blocking_validation(
        self,
        mut proposal: Proposal,
        limit: Duration,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let task = tokio::spawn(async move {
            let namespace = self.inner.inline_validator.namespace_of(&proposal.command);
            let Ok(permit) = timeout(limit / 2, self.inner.validation_permits.take_when_free(namespace, 1)).await
            else {
                return WriteAttempt::Overloaded;
            };
            let task = tokio::task::spawn_blocking(move || {
                let _permit = permit;
                let validator = &self.inner.checks.validator;
                let prepared = large_work::with_write_priority(|| self.prepare_proposal(validator, &mut proposal));
                prepared.map(|values| {
                    self.inner
                        .group_commit
                        .submit(EncodedProposal::encode(&proposal), values)
                })
            });
            match task.await {
                Ok(Ok(pending)) => pending.await,
                Ok(Err(PrepareError::Failed(result))) => result,
                Ok(Err(PrepareError::TooExpensive)) | Err(_) => {
                    WriteAttempt::Unknown("a write cannot be validated".to_owned())
                }
            }
        });
        task.map(|result| result.unwrap_or_else(|_| WriteAttempt::Unknown("the node is stopping".to_owned())))
    }

    /// Checks disk space and backlog, validates the command, and sets the proposal's timestamp.
    fn prepare_proposal(
        &self,
        validator: &Validator,
        proposal: &mut Proposal,
    ) -> Result<Option<ValidatedValues>, PrepareError> {
        let checks = &self.inner.checks;
        let fail = |result| Err(PrepareError::Failed(result));
        // The reserve has room for this entry, and a cluster below the floor would not even serve reads without it.
        let is_raise = matches!(proposal.command, Command::RaiseClusterVersion(_));
        if checks.disk_space.is_low() && !is_raise {
            return fail(WriteAttempt::StorageFull);
        }
        if is_disk_behind(&checks.stats) {
            return fail(WriteAttempt::Overloaded);
        }
        let values = ValidatedValues::of(&proposal.command, validator);
        let validated = validator.prepare_idempotent(&mut proposal.command, proposal.idempotency.as_ref());
        // Only the leader's clock counts, even for forwarded writes. If it is not trusted, another node must take over.
        let Some(now) = checks.clock.trusted_now() else {
            return fail(WriteAttempt::NotLeader);
        };
        proposal.proposed_at = now;
        match validated {
            Ok(()) => Ok(values),
            Err(ValidationError::TakesLong) => Err(PrepareError::TooExpensive),
            Err(ValidationError::Refused(rejection)) => fail(WriteAttempt::from_applied_entry(
                validator.applied_position(),
                Some(Err(rejection)),
            )),
            Err(error @ (ValidationError::State(_) | ValidationError::Secret(_))) => {
                tracing::error!(error = with_causes(&error), "a command cannot be validated");
                fail(WriteAttempt::Unknown(error.to_string()))
            }
        }
    }
}
