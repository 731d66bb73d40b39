//! Publishes an unreviewed request before its submission is answered, so that the caller can read the change at once.
//!
//! If that fails, the caller gets the open request, and scheduled publishing tries again.

use std::time::Instant;

use confman_core::ids::RequestId;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::Proposal;
use confman_core::publish_request::{GovernanceChange, PublishRequest, RequestState, Subject};
use confman_replication::write::{WriteAttempt, WriteResult};

use super::{Proposer, publish_command};
use crate::telemetry::metrics::command_name;
use crate::telemetry::spans::Span;

impl Proposer {
    /// Like `append`, and then publishes the unreviewed request that `proposal` has opened, if any.
    pub(super) fn append_and_publish(
        &self,
        proposal: Proposal,
        span: Span,
    ) -> impl Future<Output = WriteAttempt> + Send + 'static {
        let (appended, proposer) = (self.append(proposal, span), self.clone());
        async move {
            let attempt = appended.await;
            let WriteAttempt::Answered(WriteResult {
                verdict: Ok(outcome), ..
            }) = &attempt
            else {
                return attempt;
            };
            let Some(id) = proposer.find_unreviewed(outcome) else {
                return attempt;
            };
            // Boxed, so that the common case keeps a small future.
            let published = Box::pin(proposer.publish(id, outcome)).await;
            published.map_or(attempt, WriteAttempt::Answered)
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "no other outcome has a request")]
    fn find_unreviewed<'a>(&self, outcome: &'a Outcome) -> Option<&'a RequestId> {
        match outcome {
            Outcome::Request(request) => {
                let awaits_leader = request.state == RequestState::Approved && request.is_delayed;
                (awaits_leader && request.is_unreviewed()).then_some(&request.id)
            }
            Outcome::GovernancePending { request_id, .. } => {
                self.read_request(request_id)?.is_unreviewed().then_some(request_id)
            }
            _ => None,
        }
    }

    fn read_request(&self, id: &RequestId) -> Option<PublishRequest> {
        self.validator().state.get_request(id).ok().flatten()
    }

    /// Returns the result that replaces the `submitted` one, or `None` if that still holds.
    async fn publish(&self, id: &RequestId, submitted: &Outcome) -> Option<WriteResult> {
        let command = publish_command(id);
        let (name, started) = (command_name(&command), Instant::now());
        // The submission still holds its write permit.
        let result = self.append_internal(command).await;
        self.inner.metrics.record_proposal(name, &result, started.elapsed());
        let position = result.ok()?.position;
        // Scheduled publishing may have been faster, so the state counts, and not this command's outcome.
        let request = self.read_request(id)?;
        let verdict = if matches!(submitted, Outcome::Request(_)) {
            Ok(Outcome::Request(Box::new(request)))
        } else if request.state == RequestState::Superseded {
            Err(Rejection::InvalidField {
                field: "governance".to_owned(),
                detail: request.steps.last()?.comment.clone()?,
            })
        } else {
            Ok(applied_outcome(&request)?)
        };
        Some(WriteResult { position, verdict })
    }
}

/// The outcome that the change of a published governance `request` would have had without a request.
fn applied_outcome(request: &PublishRequest) -> Option<Outcome> {
    let (path, revision) = (request.namespace.clone(), request.published_index()?);
    let Subject::Governance(change) = &request.subject else {
        return None;
    };
    match change.as_ref() {
        GovernanceChange::Settings(_) if request.deletes_namespace() => Some(Outcome::NamespaceDeleted { path }),
        GovernanceChange::Settings(_) => Some(Outcome::NamespaceDeclared { path, revision }),
        GovernanceChange::Entry { .. } => Some(Outcome::EntryDescribed),
        GovernanceChange::Identity(_) => Some(Outcome::IdentitySet),
        GovernanceChange::Cluster(_) => Some(Outcome::ClusterGoverned),
        GovernanceChange::StampKey(key) => Some(Outcome::StampKeyRegistered {
            key_id: key.key_id.clone(),
        }),
        // Its request reports the progress.
        GovernanceChange::Erasure(_) => None,
    }
}
