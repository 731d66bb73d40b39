//! Builds the `Caller` of a command from a stamp or an HTTP login, and checks that its channel is open.

use std::collections::BTreeSet;

use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::namespace::{Channel, effective_workflow, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::PublishRequest;
use crate::stamp::StampedUser;
use crate::state::StateView;

use super::context::{ApplyError, ApplyResult, Context, Lineage, check_stamped_user};

/// The person or machine that issued a command.
#[derive(Clone)]
pub(crate) struct Caller {
    /// The caller after alias resolution: if the login is an alias, this names the person behind it.
    pub(crate) actor: Actor,
    /// The principal as it logged in, before alias resolution.
    pub(crate) login: Principal,
    pub(crate) channel: Channel,
    /// The key that signed the caller's stamp; `None` over HTTP.
    pub(crate) stamp_key_id: Option<String>,
}

impl Caller {
    /// The operator, when it acts without a user's stamp.
    pub(crate) fn operator() -> Self {
        Self {
            actor: Actor::new(Principal::operator()),
            login: Principal::operator(),
            channel: Channel::Kubernetes,
            stamp_key_id: None,
        }
    }

    pub(crate) fn principal(&self) -> &Principal {
        &self.actor.principal
    }

    pub(crate) fn is_person(&self, identity: &Identity) -> bool {
        identity.check_person(&self.login, &self.actor.groups).is_ok()
    }

    /// The resolved principal and the login, which differ if the login is an alias.
    pub(crate) fn principal_and_login(&self) -> BTreeSet<Principal> {
        [self.actor.principal.clone(), self.login.clone()].into()
    }
}

impl<V: StateView> Context<'_, V> {
    /// Builds the caller for the user in a stamp. The stamp's signature must already be verified.
    pub(crate) fn stamped_caller(&self, user: &StampedUser, key_id: &str) -> Result<Caller, Rejection> {
        check_stamped_user(user, self.cluster()?.version)?;
        let actor = user.actor();
        Ok(Caller {
            login: actor.principal.clone(),
            actor: self.cluster()?.identity.resolve_actor(&actor),
            channel: Channel::Kubernetes,
            stamp_key_id: Some(key_id.to_owned()),
        })
    }

    /// Builds the caller for an `actor` that the proposing node authenticated over HTTP. Rejects an API key that is
    /// inactive or may not write to `namespace`.
    pub(crate) fn authenticated_caller(&self, actor: &Actor, namespace: &NamespacePath) -> ApplyResult<Caller, V> {
        let identity = &self.cluster()?.identity;
        if actor.principal.kind == PrincipalKind::ApiKey {
            self.check_api_key(&actor.principal, namespace)?;
        }
        Ok(Caller {
            login: actor.principal.clone(),
            actor: identity.resolve_actor(actor),
            channel: self.channel,
            stamp_key_id: None,
        })
    }

    /// Returns whether an API key wrote any of `request`, and could not write it now. Such a key keeps its roles.
    pub(crate) fn has_inactive_key(&self, request: &PublishRequest) -> ApplyResult<bool, V> {
        if !self.has(Feature::UnreviewedAuthors) {
            return Ok(false);
        }
        let contributors = request.contributors.iter();
        for key in contributors.filter(|it| it.kind == PrincipalKind::ApiKey) {
            match self.check_api_key(key, &request.namespace) {
                Ok(()) => {}
                Err(ApplyError::Rejected(_)) => return Ok(true),
                Err(fault @ ApplyError::Storage(_)) => return Err(fault),
            }
        }
        Ok(false)
    }

    /// Checks an API key again, since it may have expired or been revoked after authentication. Keys that are not in
    /// the state come from the nodes' key file, and pass.
    fn check_api_key(&self, principal: &Principal, namespace: &NamespacePath) -> ApplyResult<(), V> {
        let Some(key) = self.view.api_key(&principal.name).map_err(ApplyError::Storage)? else {
            return Ok(());
        };
        let reject = |detail: String| Rejection::KeyNotAccepted {
            principal: principal.clone(),
            detail,
        };
        let time = self.cluster()?.time_resets.latest_time_for(&key, self.time);
        key.check_active(time).map_err(|error| reject(error.to_string()))?;
        if key.scope.read_only {
            Err(reject("it is for reading only".to_owned()))?;
        }
        if !key.scope.covers(namespace) {
            Err(reject(format!("its scope does not cover {namespace}")))?;
        }
        Ok(())
    }
}

/// Rejects a caller whose channel is closed in the namespace.
///
/// `open_by_default` applies if no workflow sets `channels`: requests and reviews then use the channel that manages the
/// namespace, while changes that take effect immediately may use either.
pub(crate) fn check_channel(lineage: &Lineage, caller: &Caller, open_by_default: bool) -> Result<(), Rejection> {
    let configured = effective_workflow(iter_lineage(lineage)).channels;
    let is_open = configured.map_or(open_by_default, |channels| channels.are_open_to(caller.channel));
    if is_open {
        return Ok(());
    }
    let open_channel = match caller.channel {
        Channel::Kubernetes => "HTTP",
        Channel::Http => "Kubernetes objects",
    };
    Err(Rejection::ChannelClosed {
        namespace: lineage
            .first()
            .map_or_else(NamespacePath::root, |nearest| nearest.path.clone()),
        open: open_channel.to_owned(),
    })
}

/// Returns whether the caller's channel may manage the namespace: always for Kubernetes, and for HTTP only if no
/// `ConfigNamespace` object claims the namespace or has left it behind.
pub(crate) fn can_channel_manage(lineage: &Lineage, caller: &Caller) -> bool {
    let is_declared = lineage.first().is_some_and(|nearest| nearest.defaults_to_kubernetes());
    match caller.channel {
        Channel::Kubernetes => true,
        Channel::Http => !is_declared,
    }
}
