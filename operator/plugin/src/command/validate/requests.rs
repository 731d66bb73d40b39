//! Builds the request that a `ConfigSet` or `PublishRequest` leads to, without the parts that only a live cluster can
//! judge.

use confman_api::ids::Timestamp;
use confman_api::internal::{Rejection, RequestSpec};
use confman_api::publish_request::KeyChange;
use confman_crds::{ConfigSet, ConfigSetStatus};
use confman_translate::{self as translate, FieldError, config_set};

use super::manifest::{Content, Manifest};

/// Returns the request for `manifest`, which may prune the keys in `prunable`. Its schedule is not checked.
pub(super) fn build(manifest: &Manifest, prunable: Vec<String>) -> Result<Option<RequestSpec>, FieldError> {
    match &manifest.content {
        Content::Request(spec) => Ok(Some(RequestSpec::clone(spec))),
        Content::Set(set) => {
            let mut stored = ConfigSet::clone(set);
            // Offline, no key is left over from an earlier release.
            stored.spec.prune = Some(set.spec.prunes());
            stored.status = Some(ConfigSetStatus {
                published_keys: prunable,
                ..ConfigSetStatus::default()
            });
            let spec = config_set::implied_request_spec(Some(&stored), &set.spec, Timestamp::default());
            if spec.changes.is_empty() {
                return Ok(None);
            }
            translate::object_size::check_room_for_status("spec.values", &spec)?;
            translate::request_spec(&spec).map(Some)
        }
        Content::Invalid | Content::Cluster(_) | Content::Namespace(_) => Ok(None),
    }
}

/// Removes drafts, rollbacks and preconditions, which refer to the cluster's history.
pub(super) fn without_history(spec: &RequestSpec) -> Option<RequestSpec> {
    let changes = spec
        .changes()
        .filter(|change| change.draft.is_none() && change.to_version.is_none());
    with_changes(
        spec,
        changes.map(|change| KeyChange {
            expected_version: None,
            ..change
        }),
    )
}

pub(super) fn with_changes(spec: &RequestSpec, changes: impl Iterator<Item = KeyChange>) -> Option<RequestSpec> {
    Some(RequestSpec {
        reason: spec.reason.clone(),
        on_behalf_of: spec.on_behalf_of.clone(),
        options: spec.options,
        ..RequestSpec::from_changes(spec.namespace_ref.clone(), changes)?
    })
}

/// Returns whether a violation only asks for another key, which may have been published outside the manifests.
pub(super) fn is_missing_key(pointer: &str, keyword: &str) -> bool {
    pointer.is_empty() && matches!(keyword, "required" | "dependentRequired" | "dependencies")
}

/// Returns whether `spec` deletes nothing, and was refused only for keys that the manifests lack.
pub(super) fn only_lacks_keys(spec: &RequestSpec, rejection: &Rejection) -> bool {
    let Rejection::ValidationFailed { violations } = rejection else {
        return false;
    };
    spec.change_refs().all(|change| change.value.is_some())
        && violations
            .iter()
            .all(|violation| is_missing_key(&violation.pointer, &violation.keyword))
}
