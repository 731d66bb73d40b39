//! Who acts, as the person behind the login, and how that is known.

use std::collections::BTreeSet;

use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::namespace::{Channel, effective_workflow, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::stamp::StampedUser;
use crate::state::StateView;

use super::context::{ApplyError, ApplyResult, Context, Lineage, check_stamped_user};

/// One acting person or machine.
#[derive(Clone)]
pub(crate) struct Caller {
    /// Under the name of the person, where the login is an alias of one.
    pub(crate) actor: Actor,
    /// As they logged in.
    pub(crate) login: Principal,
    /// Where they act.
    pub(crate) channel: Channel,
    /// The key that signed for them, where they act by a stamp.
    pub(crate) stamp_key_id: Option<String>,
}

impl Caller {
    /// The caller's name.
    pub(crate) fn principal(&self) -> &Principal {
        &self.actor.principal
    }

    /// True if they count as a person.
    pub(crate) fn is_person(&self, identity: &Identity) -> bool {
        identity.check_person(&self.login, &self.actor.groups).is_ok()
    }

    /// Every name that they act under.
    pub(crate) fn names(&self) -> BTreeSet<Principal> {
        [self.actor.principal.clone(), self.login.clone()].into()
    }
}

impl<V: StateView> Context<'_, V> {
    /// The user of a stamp that `key_id` signed. Verify the stamp first.
    pub(crate) fn stamped_caller(&self, user: &StampedUser, key_id: &str) -> Result<Caller, Rejection> {
        check_stamped_user(user, self.cluster()?.version)?;
        let actor = user.actor();
        Ok(Caller {
            login: actor.principal.clone(),
            actor: self.cluster()?.identity.canonical_actor(&actor),
            channel: Channel::Kubernetes,
            stamp_key_id: Some(key_id.to_owned()),
        })
    }

    /// A caller that the proposer has authenticated, about to write at `namespace`.
    pub(crate) fn authenticated_caller(&self, actor: &Actor, namespace: &NamespacePath) -> ApplyResult<Caller, V> {
        let identity = &self.cluster()?.identity;
        if actor.principal.kind == PrincipalKind::ApiKey {
            self.check_api_key(&actor.principal, namespace)?;
        }
        Ok(Caller {
            login: actor.principal.clone(),
            actor: identity.canonical_actor(actor),
            channel: Channel::Http,
            stamp_key_id: None,
        })
    }

    /// A key that the cluster keeps may have ended since the proposer looked. One that it does not keep is known to the
    /// nodes by a file.
    fn check_api_key(&self, principal: &Principal, namespace: &NamespacePath) -> ApplyResult<(), V> {
        let Some(key) = self.view.api_key(&principal.name).map_err(ApplyError::Storage)? else {
            return Ok(());
        };
        let reject = |detail: String| Rejection::KeyNotAccepted {
            principal: principal.clone(),
            detail,
        };
        key.check(self.time).map_err(|error| reject(error.to_string()))?;
        if key.scope.read_only {
            Err(reject("it is for reading only".to_owned()))?;
        }
        if !key.scope.covers(namespace) {
            Err(reject(format!("its scope does not cover {namespace}")))?;
        }
        Ok(())
    }
}

/// Refuses a channel that the namespace has closed; where nothing is said about channels, the caller's is open if
/// `by_default`: people ask and review from where the namespace is managed, and what takes effect at once may come from
/// anywhere.
pub(crate) fn check_channel(lineage: &Lineage, caller: &Caller, open_by_default: bool) -> Result<(), Rejection> {
    let configured = effective_workflow(iter_lineage(lineage)).channels;
    let is_open = configured.map_or(open_by_default, |channels| channels.are_open_to(caller.channel));
    if is_open {
        return Ok(());
    }
    let other = match caller.channel {
        Channel::Kubernetes => "HTTP",
        Channel::Http => "Kubernetes objects",
    };
    Err(Rejection::ChannelClosed {
        namespace: lineage
            .first()
            .map_or_else(NamespacePath::root, |nearest| nearest.path.clone()),
        open: other.to_owned(),
    })
}

/// True if a namespace with this lineage is managed from where `caller` acts.
pub(crate) fn is_managed_from(lineage: &Lineage, caller: &Caller) -> bool {
    let has_object = lineage.first().is_some_and(|nearest| nearest.claim.is_some());
    match caller.channel {
        Channel::Kubernetes => true,
        Channel::Http => !has_object,
    }
}
