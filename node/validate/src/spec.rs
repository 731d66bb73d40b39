//! Validates publish requests: a single key, or the combined result of a change set.
//!
//! A request is validated at submission, and again for each approval, publish, activation, undo or expiry. Each
//! function turns that step into an `Edit` (the values to write) and an `Intent` (how they pass a rollout), and returns
//! the verdict to attach to the command. `None` means that there is nothing to validate, or that the request does not
//! exist. `actor` is the HTTP caller, and is `None` for a Kubernetes object or for the leader's own step. Violations
//! name only the descendants that the actor may read.

use confman_core::effect::{Edit, Effect};
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::outcome::Rejection;
use confman_core::principal::Actor;
use confman_core::proposal::{ActivateStandby, Review};
use confman_core::publish_request::{KeyChangeRef, Operation, PublishingOptions, RequestSpec, RequestState};
use confman_core::rollout::WithheldChange;
use confman_core::schema::Violation;
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::unsettled::{History, Withheld};
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::Verdict;
use confman_schema::{SECRET_REF, key_violation};

use super::plain_secrets::is_plain_text;
use super::relations::{Delivery, Intent};
use super::view_schemas::ViewSchemas;
use super::violations::ValidationPurpose;
use super::{MAX_INLINE_KEYS, ValidationError, Validator, can_read_namespace};

impl Validator {
    pub(super) fn validate_submission<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        spec: &RequestSpec,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        // A change without a value of its own may have to load a draft or an earlier version.
        self.defer_if(spec.change_refs().filter(|change| change.value.is_none()).count() > MAX_INLINE_KEYS)?;
        let stored = spec
            .change_refs()
            .map(|change| load_stored_value(view, namespace, &change));
        let stored = stored.collect::<Result<Vec<_>, _>>()?;
        let values = spec.change_refs().zip(&stored).map(|(change, stored)| {
            let given = change.value.filter(|_| change.operation == Operation::Put);
            (change.key, given.or(stored.as_ref()))
        });
        let values: Vec<_> = values.collect();
        // The change set of a Kubernetes object, as from a `ConfigSet`, may repeat a key's permanent value while a
        // temporary one is live. That must not end the temporary value, so such keys count as unchanged.
        let listed = if spec.is_change_set() && actor.is_none() {
            values.as_slice()
        } else {
            &[]
        };
        let intent = Intent {
            delivery: delivery_of(spec.options),
            unchanged: &keys_beneath_temporary_values(view, namespace, listed)?,
            ..Intent::default()
        };
        self.validate_edit(view, namespace, &Edit::Values(values), intent, actor)
    }

    pub(super) fn validate_request<V: Snapshot>(
        &self,
        view: &V,
        id: &RequestId,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let Some(request) = view.shared_request(id)? else {
            return Ok(None);
        };
        let namespace = view.namespace(&request.namespace)?;
        let unchanged: Vec<_> = request
            .changes()
            .filter(|change| change.is_unchanged)
            .map(|change| change.key)
            .collect();
        // Approving a standby change publishes nothing, so one that is approved already is validated for its
        // activation.
        let is_activation = request.is_standby() && request.state == RequestState::Approved;
        let intent = Intent {
            delivery: if is_activation {
                Delivery::Activation
            } else {
                delivery_of(request.options)
            },
            unchanged: &unchanged,
            ..Intent::default()
        };
        match namespace.and_then(|namespace| request.to_edit(&namespace)) {
            Some(edit) => self.validate_edit(view, &request.namespace, &edit, intent, actor),
            None => Ok(None),
        }
    }

    /// Returns the verdict on what the leader does next with request `id`: take it back, or publish it.
    pub(super) fn validate_timed_step<V: Snapshot>(
        &self,
        view: &V,
        id: &RequestId,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        if view.shared_request(id)?.is_some_and(|request| request.awaits_expiry()) {
            self.validate_undo(view, id, None)
        } else {
            self.validate_request(view, id, None)
        }
    }

    /// Returns the verdict on activating a standby change or, if `is_end`, on undoing its last activation.
    pub(super) fn validate_activation<V: Snapshot>(
        &self,
        view: &V,
        command: &ActivateStandby,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        if !command.is_end {
            return self.validate_request(view, &command.request_id, Some(&command.actor));
        }
        let standby = view.request(&command.request_id)?;
        let activation = standby.as_ref().and_then(|it| it.last_activation());
        self.validate_undo(view, activation.unwrap_or(&command.request_id), Some(&command.actor))
    }

    /// Returns the verdict on restoring the values that request `id` replaced.
    pub(super) fn validate_undo<V: Snapshot>(
        &self,
        view: &V,
        id: &RequestId,
        actor: Option<&Actor>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let Some(request) = view.request(id)?.filter(|request| request.options.allows_undo()) else {
            return Ok(None);
        };
        self.defer_if(request.effective_changes().count() > MAX_INLINE_KEYS)?;
        let replaced = request.replaced_values(view)?;
        let edit = Edit::Values(replaced.iter().map(|(key, value)| (*key, value.as_ref())).collect());
        let may_read = |path: &NamespacePath| can_read_namespace(view, actor, path);
        // With `Intent::ending`, the views of rollouts are checked by leaving this request's change out of them.
        let ended = WithheldChange::for_request(&request);
        let intent = ended.as_ref().map_or_default(Intent::ending);
        self.build_verdict(
            view,
            &request.namespace,
            &edit,
            ValidationPurpose::Undo,
            intent,
            &may_read,
        )
    }
}

const fn delivery_of(options: PublishingOptions) -> Delivery<'static> {
    if options.urgent {
        Delivery::Urgent
    } else {
        Delivery::Ordinary
    }
}

/// Lists the keys that have a temporary value, and for which `values` repeats the permanent one. Publishing is expected
/// to leave them alone, and validates what it really writes.
fn keys_beneath_temporary_values<'k, V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    values: &[(&'k ConfigKey, Option<&ConfigValue>)],
) -> Result<Vec<&'k ConfigKey>, V::Error> {
    let mut keys = Vec::new();
    if values.is_empty() || view.expiring_ids_in(namespace)?.is_empty() {
        return Ok(keys);
    }
    let mut history = History::new(view);
    for &(key, value) in values {
        let stack = history.stack(namespace, key, &Withheld::default())?;
        keys.extend(
            stack
                .filter(|stack| stack.settled.digest == value.map(ConfigValue::digest))
                .map(|_| key),
        );
    }
    Ok(keys)
}

/// Returns the reviewer of a review sent over HTTP, or `None` for a stamped review from a Kubernetes object.
pub(super) const fn http_reviewer(review: &Review) -> Option<&Actor> {
    match review {
        Review::Authenticated(review) => Some(&review.actor),
        Review::Stamped(_) => None,
    }
}

/// Loads the draft or earlier version that a change would publish. Returns `None` if the change refers to neither, or
/// if that draft or version no longer exists.
fn load_stored_value<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    change: &KeyChangeRef<'_>,
) -> Result<Option<ConfigValue>, V::Error> {
    match change.operation {
        Operation::Put => {
            let Some(digest) = change.draft else { return Ok(None) };
            let draft = view.draft(namespace, change.key)?;
            Ok(draft.map(|draft| draft.value).filter(|value| value.digest() == digest))
        }
        Operation::Rollback => {
            let version = view.version(namespace, change.key, change.to_version.unwrap_or(0))?;
            Ok(version.and_then(|version| version.value))
        }
        Operation::Delete | Operation::Govern | Operation::Unknown => Ok(None),
    }
}

impl Validator {
    /// Returns those of `keys` whose values a Kubernetes object for `namespace` must not contain.
    pub fn find_secret_keys<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        keys: &[ConfigKey],
    ) -> Result<Vec<ConfigKey>, ValidationError<V::Error>> {
        // The rules do not depend on the value, so an edit that writes empty text is enough to find the schemas that
        // apply, including those of descendants.
        let Some(value) = ConfigValue::from_text("")
            .ok()
            .filter(|_| view.namespaces().contains_key(namespace))
        else {
            return Ok(Vec::new());
        };
        let edit = Edit::Values(keys.iter().map(|key| (key, Some(&value))).collect());
        let Some(effect) = Effect::compute(view, &lineage(view.namespaces(), namespace), &edit)? else {
            return Ok(Vec::new());
        };
        let schemas = ViewSchemas::new(self, view, &effect)?;
        let mut secret_keys = Vec::new();
        for (key, rules) in schemas.key_rules(keys.iter()) {
            // A value from before the schema asked for a reference may stay, and a `ConfigSet` repeats it in each edit.
            let live = view.get_live_version(namespace, key)?.and_then(|version| version.value);
            if rules.is_masked() || (rules.secret_ref && !live.as_ref().is_some_and(is_plain_text)) {
                secret_keys.push(key.clone());
            }
        }
        Ok(secret_keys)
    }
}

/// Rejects a plain-text secret from a Kubernetes object. It is already exposed in etcd and Git, and must not reach the
/// log too.
pub(super) fn reject_plain_secrets(spec: &RequestSpec, verdict: Option<&Verdict>) -> Result<(), Rejection> {
    let is_plain = |value: &ConfigValue| value.value_type() != ValueType::SecretRef && value.protection().is_none();
    let is_secret = |key: &ConfigKey, verdict: &Verdict| {
        let lacks_reference =
            |violation: &Violation| *violation == key_violation(key.as_str(), SECRET_REF, violation.message.clone());
        verdict.rules_for(key).is_masked() || verdict.violations.iter().any(lacks_reference)
    };
    let is_exposed = |change: &KeyChangeRef<'_>| {
        verdict.is_some_and(|verdict| is_secret(change.key, verdict)) && change.value.is_some_and(is_plain)
    };
    match spec.change_refs().find(is_exposed) {
        Some(change) => Err(Rejection::PlainSecretInObject {
            key: change.key.clone(),
        }),
        None => Ok(()),
    }
}
