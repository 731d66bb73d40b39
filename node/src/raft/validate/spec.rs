//! What the spec of a publish request asks for.

use confman_core::ids::NamespacePath;
use confman_core::outcome::Rejection;
use confman_core::publish_request::{Operation, RequestSpec};
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::Verdict;
use confman_store::{ReadError, SnapshotView};

/// The value that a spec would publish; none for a deletion, or where there is none.
pub(super) fn asked_for(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    spec: &RequestSpec,
) -> Result<Option<ConfigValue>, ReadError> {
    match spec.operation {
        Operation::Put => match (&spec.value, spec.draft) {
            (Some(value), _) => Ok(Some(value.clone())),
            (None, Some(digest)) => {
                let draft = view.draft(namespace, &spec.key)?;
                Ok(draft.map(|draft| draft.value).filter(|value| value.digest() == digest))
            }
            (None, None) => Ok(None),
        },
        Operation::Rollback => {
            let version = view.version(namespace, &spec.key, spec.to_version.unwrap_or(0))?;
            Ok(version.and_then(|version| version.value))
        }
        Operation::Delete | Operation::Govern => Ok(None),
    }
}

/// A plain secret in an object is in etcd and in Git already; the log must not have it too.
pub(super) fn refuse_plain(spec: &RequestSpec, verdict: Option<&Verdict>) -> Result<(), Rejection> {
    let hidden = verdict.is_some_and(|verdict| verdict.rules.hidden());
    let is_plain = |value: &ConfigValue| value.value_type() != ValueType::SecretRef && value.protection().is_none();
    if hidden && spec.value.as_ref().is_some_and(is_plain) {
        return Err(Rejection::PlainSecretInObject { key: spec.key.clone() });
    }
    Ok(())
}
