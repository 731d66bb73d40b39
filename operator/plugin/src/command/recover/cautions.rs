//! Finds what the reviewers of a recovery cannot tell from its diff.

use std::collections::BTreeMap;

use confman_api::effective::EffectiveValueView;
use confman_api::ids::ConfigKey;
use confman_crds::{ConfigNamespace, Projection};
use confman_translate::config_map::is_edited;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use crate::objects::conditions::find_true;
use crate::projection::plan::Changes;
use crate::text::{comma_separated, shown_keys};

/// Names the `ConfigMap`s whose content is not what the operator wrote.
pub(super) fn hand_edits(maps: &[(&Projection, ConfigMap)]) -> Option<String> {
    let edited = maps.iter().map(|(_, map)| map).filter(|map| is_edited(map));
    let names = comma_separated(edited.map(ConfigMap::name_any));
    (!names.is_empty()).then(|| format!("these ConfigMaps were edited by hand, without review: {names}"))
}

/// Returns when the hold began. It stands for the time of the restore, which the nodes tell only the operator.
pub(super) fn held_since(object: &ConfigNamespace) -> Option<Timestamp> {
    let held = find_true(&object.status.as_ref()?.conditions, "Held")?;
    Some(held.last_transition_time.0)
}

/// Names the keys in which `changes` revert a temporary value, or one that was published after `since`.
pub(super) fn reverted_keys(
    values: &BTreeMap<ConfigKey, EffectiveValueView>,
    changes: &Changes,
    since: Option<Timestamp>,
) -> Option<String> {
    let is_recent = |live: &EffectiveValueView| {
        live.expires_at.is_some() || since.is_some_and(|time| live.published_at.as_millis() >= time.as_millisecond())
    };
    let keys = shown_keys(changes.keys().filter(|key| values.get(*key).is_some_and(is_recent)));
    (!keys.is_empty()).then(|| {
        format!(
            "this reverts keys that are temporary or were published since the restore: {keys}. Submit them again \
             afterwards"
        )
    })
}

#[cfg(test)]
mod tests {
    use confman_api::digest::Digest;
    use serde_json::json;

    use super::*;

    #[test]
    fn content_that_differs_from_its_digest_was_edited() {
        let digest = Digest::of_canonical(&json!([{"a": "1"}, {"b": "/w=="}]));
        for (text, expected) in [("1", false), ("2", true)] {
            let map = json!({"metadata": {"annotations": {confman_crds::PROJECTION_DIGEST_ANNOTATION: digest}},
                "data": {"a": text}, "binaryData": {"b": "/w=="}});
            assert_eq!(is_edited(&serde_json::from_value(map).expect("a ConfigMap")), expected);
        }
    }

    #[test]
    fn reverting_a_new_or_temporary_value_is_named() {
        let (before, after) = ("2030-01-01T00:00:00.000Z", "2030-01-03T00:00:00.000Z");
        let mut values = BTreeMap::new();
        for (key, published, expires) in [
            ("old", before, None),
            ("new", after, None),
            ("brief", before, Some(after)),
        ] {
            let live = json!({"key": key, "value": 1, "type": "number", "origin": "/a", "version": 1,
                "digest": Digest::of_canonical(&1), "publishedAt": published, "expiresAt": expires});
            let live: EffectiveValueView = serde_json::from_str(&live.to_string()).expect("a value");
            values.insert(live.key.clone(), live);
        }
        let changes: Changes = values.keys().map(|key| (key.clone(), None)).collect();
        let warning = reverted_keys(&values, &changes, "2030-01-02T00:00:00Z".parse().ok());
        assert!(warning.expect("a warning").contains(": brief, new."));
    }
}
