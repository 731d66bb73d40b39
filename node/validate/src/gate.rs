//! Decides which values are secret, for everything that leaves the node.
//!
//! A value is secret if it was stored as one, or if a current schema marks its key: one that applies to the namespace
//! that owns the value, or to a descendant that inherits from it. Only a viewer's read of the value itself may carry a
//! secret, and that response must not be cached. If the schemas cannot be read, every value is secret.

use std::cell::RefCell;
use std::collections::BTreeMap;

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::schema::Violation;
use confman_core::snapshot::Snapshot;
use confman_schema::SchemaSet;

use super::{MarkedKeys, ValidationError, Validator};

/// Tells secrets from other values in one state, whichever namespace owns them.
pub struct Gate<'a, V> {
    pub view: &'a V,
    validator: &'a Validator,
    by_owner: RefCell<BTreeMap<NamespacePath, MarkedKeys>>,
}

impl<'a, V: Snapshot> Gate<'a, V> {
    pub fn new(view: &'a V, validator: &'a Validator) -> Self {
        Self {
            view,
            validator,
            by_owner: RefCell::default(),
        }
    }

    pub fn marked_keys(&self, owner: &NamespacePath) -> MarkedKeys {
        let mut by_owner = self.by_owner.borrow_mut();
        if let Some(known) = by_owner.get(owner) {
            return known.clone();
        }
        let marked = MarkedKeys::loaded_or_all(self.validator.marked_keys_in(self.view, owner));
        by_owner.insert(owner.clone(), marked.clone());
        marked
    }

    /// Returns whether any value of `key` in `owner` is secret, however it was stored.
    pub fn is_secret_key(&self, owner: &NamespacePath, key: &ConfigKey) -> bool {
        self.marked_keys(owner).contains(key)
    }

    pub fn is_secret(&self, version: &Version) -> bool {
        self.marked_keys(&version.namespace).is_secret(version)
    }

    pub fn has_secrets<'v>(&self, versions: impl IntoIterator<Item = &'v Version>) -> bool {
        versions.into_iter().any(|version| self.is_secret(version))
    }

    /// Returns whether `version` is hidden only because its bytes were erased. That says nothing of the key's other values.
    pub fn is_only_erased(&self, version: &Version) -> bool {
        version.is_erased() && !version.is_sensitive && !self.is_secret_key(&version.namespace, &version.key)
    }

    /// Flags `version` if it is secret, so that the API's views leave out its value.
    pub fn mask(&self, version: Version) -> Version {
        Version {
            is_sensitive: version.is_sensitive || self.is_secret_key(&version.namespace, &version.key),
            ..version
        }
    }
}

impl MarkedKeys {
    /// `request` must belong to the same namespace.
    pub fn mask_request(&self, mut request: PublishRequest) -> MaskedRequest {
        let is_secret: Vec<bool> = request.changes().map(|change| self.contains(change.key)).collect();
        request.is_sensitive |= is_secret.contains(&true);
        for (state, is_secret) in request.key_states.iter_mut().zip(is_secret) {
            state.is_sensitive |= is_secret;
        }
        MaskedRequest(request)
    }
}

/// A request whose secret keys are all flagged, so that the API's views leave out their values.
pub struct MaskedRequest(PublishRequest);

impl MaskedRequest {
    pub fn into_inner(self) -> PublishRequest {
        self.0
    }
}

impl std::ops::Deref for MaskedRequest {
    type Target = PublishRequest;

    fn deref(&self) -> &PublishRequest {
        &self.0
    }
}

/// Returns whether a projection with `schemas` leaves `version` out. Unlike [`Gate::is_secret`], this ignores the schemas
/// of other namespaces: their admins could otherwise remove a key from this one's `ConfigMap` without any review.
pub fn is_withheld_from_projection(version: &Version, schemas: &SchemaSet) -> bool {
    version.is_secret() || schemas.key_rules(version.key.as_str()).is_masked()
}

impl Validator {
    /// Reduces each violation of a secret in the view over `layers` to its key and keyword, since the names of members
    /// are part of a value. `schemas` found the violations, and have done so for the keys that they mark themselves.
    pub(super) fn mask_violations<V: Snapshot>(
        &self,
        view: &V,
        layers: &[NamespacePath],
        schemas: &SchemaSet,
        violations: &mut [Violation],
    ) -> Result<(), ValidationError<V::Error>> {
        for violation in violations {
            let is_inside_value = violation.pointer.matches('/').count() > 1;
            if violation.keyword.starts_with("x-confman-") && !is_inside_value {
                continue;
            }
            let token = violation.pointer.split('/').nth(1).unwrap_or("");
            let key = token.replace("~0", "~");
            if key.is_empty() || schemas.key_rules(&key).is_masked() {
                continue;
            }
            for layer in layers {
                if self.marked_keys_in(view, layer)?.key_rules(&key).is_masked() {
                    violation.pointer = format!("/{token}");
                    violation.message = format!("does not satisfy {}; the value is hidden", violation.keyword);
                    break;
                }
            }
        }
        Ok(())
    }
}
