//! The actions of the model, and the commands that they map to.

use confman_core::digest::Digest;
use confman_core::principal::Actor;
use confman_core::proposal::{
    AuthenticatedReview, Command, OpenRequest, Precondition, PutDraft, Review, ReviewRequest, WithdrawCause,
    WithdrawRequest,
};
use confman_core::publish_request::RequestSpec;
use confman_testing::builders::{key, path, request_id, spec, subject, value};

use super::oracle::Oracle;
use super::{LOGINS, id};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    /// Writes `value` to the key's draft.
    Draft { login: usize, value: u8 },
    /// Requests `value`, inline or by the digest of its draft.
    Submit { login: usize, value: u8, by_draft: bool },
    /// Approves `request` with the digest of the request `seen`.
    Approve { login: usize, request: usize, seen: usize },
    /// Rejects `request` with its own digest.
    Reject { login: usize, request: usize },
    /// Withdraws `request`, which only its requester may do.
    Withdraw { login: usize, request: usize },
    /// Publishes `request` manually.
    Publish { login: usize, request: usize },
}

impl Action {
    pub(super) fn may_publish(self) -> bool {
        match self {
            Self::Approve { .. } | Self::Publish { .. } => true,
            Self::Draft { .. } | Self::Submit { .. } | Self::Reject { .. } | Self::Withdraw { .. } => false,
        }
    }

    pub(super) fn command(self, oracle: &Oracle) -> Command {
        let digest_of = |request: usize| oracle.requests.get(request).map_or(Digest::ZERO, |it| it.digest);
        let review = |login, digest| AuthenticatedReview {
            actor: actor(login),
            digest,
            comment: None,
            is_kubernetes_login: false,
        };
        let reviewing = |login, request: usize, digest| ReviewRequest {
            request_id: request_id(&id(request)),
            review: Review::Authenticated(review(login, digest)),
            verdict: None,
        };
        match self {
            Action::Draft { login, value: number } => Command::PutDraft(PutDraft {
                actor: actor(login),
                namespace: path("/payments"),
                key: key("rate"),
                value: value(&number.to_string()),
                is_deletion: false,
                expected_version: None,
                expected: Precondition::Any,
                verdict: None,
            }),
            Action::Submit {
                login,
                value: number,
                by_draft,
            } => Command::OpenRequest(OpenRequest {
                actor: actor(login),
                namespace: path("/payments"),
                spec: RequestSpec {
                    value: (!by_draft).then(|| value(&number.to_string())),
                    draft: by_draft.then(|| value(&number.to_string()).digest()),
                    more: spec("", "limit", &number.to_string())
                        .changes()
                        .filter(|_| oracle.is_set)
                        .collect(),
                    ..spec("/payments", "rate", "0")
                },
                resubmits: None,
                verdict: None,
            }),
            Action::Approve { login, request, seen } => {
                Command::ApproveRequest(reviewing(login, request, digest_of(seen)))
            }
            Action::Reject { login, request } => Command::RejectRequest(reviewing(login, request, digest_of(request))),
            Action::Publish { login, request } => {
                Command::PublishApproved(reviewing(login, request, digest_of(request)))
            }
            Action::Withdraw { login, request } => Command::WithdrawRequest(WithdrawRequest {
                request_id: request_id(&id(request)),
                cause: WithdrawCause::ByActor(review(login, digest_of(request))),
            }),
        }
    }
}

fn actor(login: usize) -> Actor {
    Actor::new(subject(LOGINS[login].0))
}
