//! Checks that a credential may issue a command, and sets a forwarded command's actor from its authenticated
//! credential.

use confman_core::login::{self, LoginToken};
use confman_core::principal::Actor;
use confman_core::proposal::{Command, Review};

use super::authenticator::{Authenticator, LoginError};
use super::credential::Credential;
use crate::time::now;

/// Why a credential may not issue a command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CredentialError {
    /// Authentication failed.
    #[error(transparent)]
    Login(#[from] LoginError),
    /// The operator sent a user's command, or a user sent an operator's command.
    #[error("this kind of credential does not allow this command")]
    WrongKind,
    /// A Kubernetes login sent a change of values, which must come as a Kubernetes object.
    #[error(
        "a Kubernetes login changes values only through a PublishRequest, which needs a ConfigNamespace for the path. \
         If the path has none, apply one first. To submit with only a Confman role, ask an admin of the path to list \
         http in its workflow.channels. To delete the namespace with its values, run \
         `kubectl confman delete PATH --recursive`"
    )]
    KubernetesOnly,
    /// A Kubernetes login sent a review that belongs into the status of the request's object.
    #[error(
        "this request has a Kubernetes object, and a Kubernetes login must review it there, as kubectl confman does"
    )]
    ReviewInObject,
}

impl Credential {
    /// Rejects a command that a Kubernetes login may not send.
    ///
    /// A request that came from a Kubernetes object is reviewed in that object, where RBAC and the admission policies
    /// apply. Any other has no place for a stamp, so a login reviews it over HTTP. The state machine counts that as
    /// either channel. A login submits over HTTP only where the workflow lists that channel.
    pub(crate) fn check_permits(
        &self,
        authenticator: &Authenticator,
        command: &Command,
    ) -> Result<(), CredentialError> {
        if self.login_token().is_none() || login::allows_command(command) {
            return Ok(());
        }
        if let Command::OpenRequest(request) = command
            && authenticator.source().takes_requests_from_logins(&request.namespace)
        {
            return Ok(());
        }
        let (Command::ApproveRequest(review)
        | Command::RejectRequest(review)
        | Command::PublishApproved(review)
        | Command::UndoRequest(review)) = command
        else {
            return Err(CredentialError::KubernetesOnly);
        };
        if authenticator.source().is_request_without_object(&review.request_id) {
            Ok(())
        } else {
            Err(CredentialError::ReviewInObject)
        }
    }

    /// Authenticates this credential and makes the result the actor of `command`, keeping the original IP address.
    /// Fails if this kind of credential may not issue the command.
    pub(crate) async fn authenticate_command(
        &self,
        authenticator: &Authenticator,
        mut command: Command,
    ) -> Result<Command, CredentialError> {
        self.check_permits(authenticator, &command)?;
        if let Some(text) = self.login_token() {
            // The token's proof covers an HTTP request that only the forwarding node has, so check only the proof's
            // age.
            let fresh = LoginToken::parse(text).and_then(|token| token.check_fresh(now()));
            fresh.map_err(LoginError::from)?;
        }
        if let Command::ApproveRequest(request) | Command::PublishApproved(request) | Command::UndoRequest(request) =
            &mut command
            && let Review::Authenticated(review) = &mut request.review
        {
            review.is_kubernetes_login &= self.login_token().is_some();
        }
        match (self, command.caller_mut()) {
            (Self::Operator, None) => {}
            (Self::Operator, Some(_)) | (_, None) => return Err(CredentialError::WrongKind),
            (_, Some(actor)) => {
                let verified = authenticator.authenticate(self).await?;
                *actor = Actor {
                    ip: actor.ip.take(),
                    ..verified.login.clone()
                };
            }
        }
        Ok(command)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use confman_core::digest::Digest;
    use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
    use confman_core::namespace::Claim;
    use confman_core::principal::Principal;
    use confman_core::proposal::{AuthenticatedReview, Precondition, PutEntry, ReleaseNamespace, ReviewRequest};
    use confman_core::value::ConfigValue;

    use super::*;
    use crate::auth::api_keys::{ApiKeys, KeyError, generate};
    use crate::auth::source::FixedAuthSource;

    fn put(actor: Actor) -> Command {
        Command::PutEntry(PutEntry {
            actor,
            namespace: NamespacePath::root(),
            key: ConfigKey::parse("colour").expect("a key"),
            value: ConfigValue::from_text("blue").expect("a value"),
            expected: Precondition::Any,
            verdict: None,
        })
    }

    fn release() -> Command {
        Command::ReleaseNamespace(ReleaseNamespace {
            path: NamespacePath::root(),
            claim: Claim {
                kubernetes_namespace: "confman".to_owned(),
                name: "root".to_owned(),
                uid: "uid".to_owned(),
            },
            grace: None,
        })
    }

    fn authenticator_with_key(key: &str) -> Authenticator {
        let keys = ApiKeys::from_pairs([("reader", key)]);
        Authenticator::with_proxy(keys, Arc::new(FixedAuthSource::default()), 20, None)
    }

    #[tokio::test]
    async fn api_key_overrides_claimed_actor() {
        let key = generate("test").expect("a random key");
        let credential = Credential::ApiKey(key.as_str().into());
        let ip: Option<confman_core::text::SmolStr> = Some("10.0.0.1".into());
        let claimed = Actor {
            principal: Principal::user("root"),
            groups: [Principal::group("admins")].into(),
            ip: ip.clone(),
        };
        let expected = Actor {
            ip,
            ..Actor::new(Principal::api_key("reader"))
        };
        let authenticator = authenticator_with_key(&key);
        let authenticated = credential.authenticate_command(&authenticator, put(claimed)).await;
        assert_eq!(authenticated, Ok(put(expected)));
        let other = authenticator_with_key(&generate("test").expect("a random key"));
        let reader = put(Actor::new(Principal::api_key("reader")));
        let unknown = Err(CredentialError::Login(LoginError::Key(KeyError::Unknown)));
        assert_eq!(credential.authenticate_command(&other, reader).await, unknown);
        assert!(!format!("{credential:?}").contains(&key), "credentials are not logged");
    }

    #[tokio::test]
    async fn kubernetes_login_cannot_review_unknown_request_or_write_directly() {
        let authenticator = authenticator_with_key(&generate("test").expect("a random key"));
        let actor = Actor::new(Principal::user("bob"));
        let review = ReviewRequest {
            request_id: RequestId::parse("request-1").expect("an id"),
            review: Review::Authenticated(AuthenticatedReview {
                actor: actor.clone(),
                digest: Digest::of(b""),
                comment: None,
                is_kubernetes_login: false,
            }),
            verdict: None,
        };
        for (command, expected) in [
            (Command::ApproveRequest(review.clone()), CredentialError::ReviewInObject),
            (Command::RejectRequest(review.clone()), CredentialError::ReviewInObject),
            (
                Command::PublishApproved(review.clone()),
                CredentialError::ReviewInObject,
            ),
            (Command::UndoRequest(review), CredentialError::ReviewInObject),
            (put(actor), CredentialError::KubernetesOnly),
        ] {
            let login = Credential::Bearer("confman-login.a.b".into());
            let rejected = login.authenticate_command(&authenticator, command).await;
            assert_eq!(rejected, Err(expected));
        }
    }

    #[tokio::test]
    async fn credential_kind_must_match_command_kind() {
        let key = generate("test").expect("a random key");
        let authenticator = authenticator_with_key(&key);
        let reader = put(Actor::new(Principal::api_key("reader")));
        let operator = Credential::Operator;
        assert_eq!(
            operator.authenticate_command(&authenticator, release()).await,
            Ok(release())
        );
        let wrong = Err(CredentialError::WrongKind);
        assert_eq!(operator.authenticate_command(&authenticator, reader).await, wrong);
        for credential in [
            Credential::ApiKey(key.into()),
            Credential::Bearer("a.b.c".into()),
            Credential::ClientCertificate(Arc::new([])),
        ] {
            assert_eq!(credential.authenticate_command(&authenticator, release()).await, wrong);
        }
    }
}
