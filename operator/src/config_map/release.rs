//! Plans the release of every kind of copy, once its `ConfigNamespace` is deleted or no longer projects its original.
//!
//! A copy then follows its original, so that its pods get the edits that plain Kubernetes would give them. It is deleted once
//! nothing uses it.
//!
//! Copies are the extra `ConfigMap`s that Confman makes of a projected one, the original: for canary pods, for a
//! pending deploy, as a snapshot of earlier content, or as a backup (`CopyKind`). To release one means to stop managing
//! it.

use confman_crds::{ConfigNamespace, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::{Deploys, Event, Phase};
use confman_translate::config_map::standing::is_projected;
use confman_translate::config_map::{NEXT_OWNER_ANNOTATION, annotation, entries, is_adopted, owner_name};
use confman_translate::text::short_digest;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::backup::METADATA_ANNOTATION;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct AbandonedCopy {
    pub kind: CopyKind,
    pub name: String,
    pub original: String,
}

/// Finds the copies that nothing writes any more, among all `ConfigMap`s and `ConfigNamespace`s of a Kubernetes namespace.
pub(crate) fn find_abandoned(maps: &[ObjectMeta], owners: &[&ConfigNamespace]) -> Vec<AbandonedCopy> {
    maps.iter().filter_map(|map| as_abandoned(map, maps, owners)).collect()
}

fn as_abandoned(map: &ObjectMeta, maps: &[ObjectMeta], owners: &[&ConfigNamespace]) -> Option<AbandonedCopy> {
    let (name, marked) = (name_of(map), owner_name(map)?);
    let (kind, shortened) = CopyKind::parse(name)?;
    // A long name is shortened in that of its copy.
    let original = maps
        .iter()
        .find(|other| name_of(other) != name && kind.is_copy(name_of(other), name));
    let original_name = original.map_or(shortened, name_of);
    let mut own = owners.iter().filter(|owner| owner.name_any() == marked);
    let is_written = own.any(|owner| writes(owner, name) || writes(owner, original_name));
    let is_moving = original.is_some_and(|original| annotation(original, NEXT_OWNER_ANNOTATION).is_some());
    (is_copy(kind, map, original.is_some()) && !is_written && !is_moving).then(|| AbandonedCopy {
        kind,
        name: name.to_owned(),
        original: original_name.to_owned(),
    })
}

fn name_of(map: &ObjectMeta) -> &str {
    map.name.as_deref().unwrap_or_default()
}

fn writes(owner: &ConfigNamespace, name: &str) -> bool {
    let rollouts = owner.status.iter().flat_map(|status| &status.rollouts);
    let mut stages = rollouts.flat_map(|rollout| &rollout.stages);
    is_projected(owner, name) || stages.any(|stage| stage.config_map_name == name)
}

/// A team's own projection may have the name of a copy, and must outlive its `ConfigNamespace`.
fn is_copy(kind: CopyKind, map: &ObjectMeta, has_original: bool) -> bool {
    match kind {
        CopyKind::Canary => has_original && !is_adopted(map),
        CopyKind::Deploy => !map.labels.iter().any(|labels| labels.contains_key(PROJECTION_LABEL)),
        CopyKind::Snapshot => annotation(map, PROJECTION_DIGEST_ANNOTATION)
            .is_some_and(|digest| name_of(map).ends_with(&short_digest(digest))),
        CopyKind::Backup => annotation(map, METADATA_ANNOTATION).is_some(),
    }
}

/// Gives `original` its pending deploy, unless that has failed and no new pod template has it. Returns whether it did.
pub(crate) fn finish_deploy(original: &mut ConfigMap) -> bool {
    let needed = Deploys::find_pending(original).filter(|it| !it.has_failed || it.phase == Phase::Updating);
    let Some((pending, mut deploys)) = needed.zip(Deploys::read(original).ok()) else {
        return false;
    };
    deploys.on(Event::Finished(pending));
    deploys.store(original);
    true
}

/// Whether `copy` still has the values that a rollout was testing. Its pods may read them only at their start.
pub(crate) fn has_untested_values(copy: &ConfigMap, original: &ConfigMap) -> bool {
    copy.annotations().contains_key(PROJECTION_DIGEST_ANNOTATION) && entries(copy) != entries(original)
}

#[cfg(test)]
mod tests {
    use confman_crds::PROJECTION_OWNER_ANNOTATION;
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::config_map::plan::{ConfigMapWrite, plan_copy};

    const ID: &str = "0123456789ab";

    fn map(name: &str, is_labelled: bool, mut annotations: Value) -> ObjectMeta {
        annotations[PROJECTION_OWNER_ANNOTATION] = json!("shop");
        let labels = is_labelled.then(|| json!({PROJECTION_LABEL: "true"}));
        from_value(json!({"name": name, "labels": labels, "annotations": annotations})).expect("metadata")
    }

    fn owner(projected: &str) -> ConfigNamespace {
        let spec = json!({"clusterRef": {"name": "demo"}, "path": "/shop",
            "projections": [{"configMapName": projected, "format": "keys"}]});
        from_value(json!({"metadata": {"name": "shop"}, "spec": spec})).expect("a namespace")
    }

    fn abandoned(maps: &[ObjectMeta], owners: &[&ConfigNamespace]) -> Vec<CopyKind> {
        find_abandoned(maps, owners).into_iter().map(|copy| copy.kind).collect()
    }

    #[test]
    fn every_kind_of_copy_is_abandoned_with_its_projection() {
        let mut maps = [
            map("web", true, json!({})),
            map(&CopyKind::Canary.name("web", ID), true, json!({})),
            map(&CopyKind::Deploy.name("web", ID), false, json!({})),
            map(
                &CopyKind::Snapshot.name("web", ID),
                true,
                json!({PROJECTION_DIGEST_ANNOTATION: format!("sha256:{ID}cd")}),
            ),
            map(
                &CopyKind::Backup.name("web", ""),
                false,
                json!({METADATA_ANNOTATION: "{}"}),
            ),
        ];
        let all = [CopyKind::Canary, CopyKind::Deploy, CopyKind::Snapshot, CopyKind::Backup];
        assert_eq!(abandoned(&maps, &[]), all);
        assert_eq!(abandoned(&maps, &[&owner("other")]), all);
        assert_eq!(abandoned(&maps, &[&owner("web")]), []);
        maps[0] = map("web", true, json!({NEXT_OWNER_ANNOTATION: "next"}));
        assert_eq!(abandoned(&maps, &[]), []);
    }

    #[test]
    fn projection_with_the_name_of_a_copy_is_none() {
        let projected = |name: String| {
            map(
                &name,
                true,
                json!({PROJECTION_DIGEST_ANNOTATION: "sha256:ffffffffffffff"}),
            )
        };
        let names = [
            "web".to_owned(),
            CopyKind::Canary.name("other", ID),
            CopyKind::Deploy.name("web", ID),
            CopyKind::Snapshot.name("web", ID),
            CopyKind::Backup.name("web", ""),
        ];
        assert_eq!(abandoned(&names.map(projected), &[]), []);
    }

    #[test]
    fn later_edit_of_the_original_is_no_untested_value() {
        let with = |colour: &str| ConfigMap {
            metadata: map("web", true, json!({PROJECTION_DIGEST_ANNOTATION: colour})),
            data: Some([("colour".to_owned(), colour.to_owned())].into()),
            ..ConfigMap::default()
        };
        let plan_to_follow = |copy: &ConfigMap, original: &ConfigMap| plan_copy(original, "copy", Some(copy.clone()));
        assert!(has_untested_values(&with("red"), &with("blue")));
        let released = plan_to_follow(&with("blue"), &with("blue"))
            .into_map()
            .expect("a write");
        assert_eq!(plan_to_follow(&released, &with("blue")), ConfigMapWrite::UpToDate);
        assert!(!has_untested_values(&released, &with("green")));
        let followed = plan_to_follow(&released, &with("green")).into_map().expect("a write");
        assert_eq!(followed.data, with("green").data);
    }
}
