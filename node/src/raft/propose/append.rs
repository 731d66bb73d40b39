//! The leader's part of a write: it judges it, and offers it to the log.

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

use super::{Checks, Proposer};
use crate::raft::handover::is_disk_behind;
use crate::raft::validate::{Judge, JudgeError};
use crate::telemetry::spans::Span;

/// Writes that are judged apart at once.
pub(super) const MOST_APART: usize = 2;

/// Why a write is not offered to the log.
enum Unjudged {
    /// It is refused.
    Answered(WriteAttempt),
    /// It takes too long to know, where others wait.
    TakesLong,
}

impl From<WriteAttempt> for Unjudged {
    fn from(attempt: WriteAttempt) -> Self {
        Self::Answered(attempt)
    }
}

impl Proposer {
    /// Judges `proposal` and offers it to the log at once, unless that takes long; the future says what came of it.
    pub(super) fn append(
        &self,
        mut proposal: Proposal,
        span: Span,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let offered = Instant::now();
        let limit = limits::WRITE_TIME.duration();
        let answer = match self.judge(&self.inner.hurried, &mut proposal) {
            Ok(()) => Ok(Either::Left(self.inner.log.offer(EncodedProposal::encode(&proposal)))),
            Err(Unjudged::Answered(attempt)) => Err(attempt),
            // On the heap: others carry no room for it.
            Err(Unjudged::TakesLong) => Ok(Either::Right(self.clone().append_apart(proposal, limit).boxed())),
        };
        let applies = self.inner.applies.clone();
        async move {
            let answer = match answer {
                Ok(answer) => answer,
                Err(attempt) => return attempt,
            };
            let Ok(attempt) = timeout_at((offered + limit).into(), answer).await else {
                return WriteAttempt::Unknown(format!("no commit within {} ms", limit.as_millis()));
            };
            if let WriteAttempt::Answered(answer) = &attempt {
                applies.answered(answer.position.index, offered, &span);
            }
            attempt
        }
    }

    /// Judges `proposal` on a thread of its own, then offers it. Few are judged so at once: whoever has a costly schema waits
    /// for others who have one, and nobody else does.
    fn append_apart(
        self,
        mut proposal: Proposal,
        limit: Duration,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let judging = tokio::spawn(async move {
            let Ok(Ok(place)) = timeout(limit / 2, Arc::clone(&self.inner.apart).acquire_owned()).await else {
                return WriteAttempt::Overloaded;
            };
            let judging = tokio::task::spawn_blocking(move || {
                let _place = place;
                let judged = self.judge(&self.inner.checks.judge, &mut proposal);
                judged.map(|()| self.inner.log.offer(EncodedProposal::encode(&proposal)))
            });
            match judging.await {
                Ok(Ok(answer)) => answer.await,
                Ok(Err(Unjudged::Answered(attempt))) => attempt,
                Ok(Err(Unjudged::TakesLong)) | Err(_) => {
                    WriteAttempt::Unknown("a write cannot be validated".to_owned())
                }
            }
        });
        judging.map(|attempt| attempt.unwrap_or_else(|_| WriteAttempt::Unknown("the node is stopping".to_owned())))
    }

    /// Adds to `proposal` what the leader does.
    fn judge(&self, judge: &Judge, proposal: &mut Proposal) -> Result<(), Unjudged> {
        let Checks {
            judge: _,
            room,
            clock,
            stats,
        } = &self.inner.checks;
        if room.is_short() {
            Err(WriteAttempt::StorageFull)?;
        }
        if is_disk_behind(stats) {
            Err(WriteAttempt::Overloaded)?;
        }
        let judged = judge.prepare(&mut proposal.command);
        // Only the leader's clock counts, also for forwarded writes. While it cannot be believed somebody else is to lead.
        proposal.proposed_at = clock.believed().ok_or(WriteAttempt::NotLeader)?;
        match judged {
            Ok(()) => Ok(()),
            Err(JudgeError::TakesLong) => Err(Unjudged::TakesLong),
            Err(JudgeError::Refused(rejection)) => Err(WriteAttempt::applied(judge.applied(), Some(Err(rejection))))?,
            Err(error @ (JudgeError::State(_) | JudgeError::Secret(_))) => {
                tracing::error!(error = with_causes(&error), "a command cannot be validated");
                Err(WriteAttempt::Unknown(error.to_string()))?
            }
        }
    }
}
