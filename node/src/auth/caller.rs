//! An authenticated caller.

use confman_core::api_key::KeyScope;
use confman_core::identity::{ANONYMOUS_REALM, Identity};
use confman_core::ids::Timestamp;
use confman_core::principal::{Actor, Principal, PrincipalKind};

/// The result of authentication: who is calling, and the limits of their credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticatedCaller {
    /// The identity that the credential proves, before it is mapped to a person. Commands carry this identity, and the
    /// state machine maps it again.
    pub login: Actor,
    /// The canonical identity that `login` maps to. Roles are granted to this identity.
    pub person: Actor,
    /// The credential's restrictions (namespace, read-only), which apply on top of the caller's roles.
    pub scope: KeyScope,
    /// When the credential expires. Long-lived requests such as watches must end by then.
    pub expires_at: Option<Timestamp>,
}

impl AuthenticatedCaller {
    /// Creates a caller with no scope restriction or expiry, using `login` as the canonical identity.
    pub fn unrestricted(login: Actor) -> Self {
        Self {
            person: login.clone(),
            login,
            scope: KeyScope::default(),
            expires_at: None,
        }
    }

    /// Creates a caller by resolving `login` to its canonical person in `identity`.
    pub(crate) fn for_person(identity: &Identity, login: Actor, expires_at: Timestamp) -> Self {
        Self {
            person: identity.resolve_actor(&login),
            login,
            scope: KeyScope::default(),
            expires_at: Some(expires_at),
        }
    }

    pub fn anonymous() -> Self {
        let mut caller = Self::unrestricted(Actor::new(Principal {
            kind: PrincipalKind::User,
            realm: ANONYMOUS_REALM.into(),
            name: "anonymous".into(),
        }));
        caller.scope.read_only = true;
        caller
    }
}
