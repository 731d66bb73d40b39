//! Computes the effective values before and after a publish request, for reviewers and webhooks. Secrets are
//! masked.

use confman_api::effective_change::{EffectiveChangeView, EffectiveValue};
use confman_core::effect::{Effect, KeyEffect, Origin};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::state::StateView as _;
use confman_store::ReadError;

use crate::validate::Gate;

/// The effective value of one key before and after a change; `None` where the key has no value.
pub(crate) struct KeyDiff<'r> {
    pub(crate) key: &'r ConfigKey,
    pub(crate) before: Option<EffectiveValue>,
    pub(crate) after: Option<EffectiveValue>,
}

impl KeyDiff<'_> {
    fn present_values(&self) -> impl Iterator<Item = &EffectiveValue> {
        self.before.iter().chain(&self.after)
    }

    /// Returns `true` if the old or new value is a secret. Both values are then masked, because one hints at the other.
    pub(crate) fn is_secret(&self) -> bool {
        self.present_values().any(|side| side.is_secret)
    }

    /// Returns `false` if history retention has dropped the old or new value.
    pub(crate) fn is_complete(&self) -> bool {
        self.present_values().all(|side| side.value.is_some())
    }

    pub(crate) fn involves_inheritance(&self, namespace: &NamespacePath) -> bool {
        self.present_values().any(|side| side.namespace != *namespace)
    }

    pub(crate) fn to_view(&self, namespace: &NamespacePath) -> EffectiveChangeView {
        EffectiveChangeView::new(namespace, self.key, self.before.as_ref(), self.after.as_ref())
    }

    /// Masks both values if either is secret, or `is_secret`.
    fn mask_if(mut self, is_secret: bool) -> Self {
        let is_secret = is_secret || self.is_secret();
        for side in self.before.iter_mut().chain(&mut self.after) {
            side.is_secret = is_secret;
        }
        self
    }
}

/// Returns the diff for one `change` of `request`, in the request's own namespace.
///
/// `effect` is given for an open request; a new override is then compared with the value that is inherited now. A
/// deletion shows the inherited value recorded at submission, if there is one, because it cannot be published with any
/// other.
pub(crate) fn diff_for_request<'r>(
    gate: &Gate<'_, '_>,
    request: &'r PublishRequest,
    change: &RequestedChange<'r>,
    effect: Option<&Effect>,
) -> Result<KeyDiff<'r>, ReadError> {
    let (key, namespace) = (change.key, &request.namespace);
    let recorded = request.inheritance.as_ref().map(|it| it.inherited.get(key));
    let current = effect.map(|effect| effect.inherited().get(key));
    let inherited = |origin: Option<&Origin>| origin.map(|it| load_value(gate, key, it)).transpose();
    let base = gate.view.version(namespace, key, change.base_version)?;
    let has_own_value = change.base_version > 0 && base.as_ref().is_none_or(|base| base.value.is_some());
    let before = if has_own_value {
        Some(EffectiveValue {
            namespace: namespace.clone(),
            version: Some(change.base_version),
            is_secret: gate.has_secrets(&base),
            value: base.and_then(|base| base.value),
        })
    } else {
        inherited(current.flatten().or(recorded.flatten().filter(|_| effect.is_none())))?
    };
    let after = match change.value {
        Some(value) => Some(EffectiveValue {
            namespace: namespace.clone(),
            version: change.published_version,
            value: Some(value.clone()),
            is_secret: false,
        }),
        None => inherited(recorded.or(current).flatten())?,
    };
    Ok(KeyDiff { key, before, after }.mask_if(change.is_masked() || gate.is_secret_key(namespace, key)))
}

/// Returns the diff for a `change` in the effective view of `namespace`, which a request affects. `requested` is what the
/// request does to the key, if anything.
pub(crate) fn diff_for_effect<'r>(
    gate: &Gate<'_, '_>,
    namespace: &NamespacePath,
    change: &'r KeyEffect,
    requested: Option<&RequestedChange<'_>>,
) -> Result<KeyDiff<'r>, ReadError> {
    let key = change.key();
    let load_side = |origin: Option<&Origin>| match origin {
        Some(origin) if origin.is_new() => Ok(Some(EffectiveValue {
            namespace: origin.namespace.clone(),
            version: None,
            value: requested.and_then(|it| it.value).cloned(),
            is_secret: gate.is_secret_key(&origin.namespace, key),
        })),
        origin => origin.map(|stored| load_value(gate, key, stored)).transpose(),
    };
    let (before, after) = (load_side(change.before())?, load_side(change.after())?);
    let is_secret = requested.is_some_and(RequestedChange::is_masked) || gate.is_secret_key(namespace, key);
    Ok(KeyDiff { key, before, after }.mask_if(is_secret))
}

fn load_value(gate: &Gate<'_, '_>, key: &ConfigKey, origin: &Origin) -> Result<EffectiveValue, ReadError> {
    let version = gate.view.version(&origin.namespace, key, origin.version)?;
    Ok(EffectiveValue {
        namespace: origin.namespace.clone(),
        version: Some(origin.version),
        is_secret: gate.has_secrets(&version),
        value: version.and_then(|version| version.value),
    })
}
