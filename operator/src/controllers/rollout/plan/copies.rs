//! Plans the copies of `ConfigMap`s that canary pods refer to.
//!
//! A copy has the view of its stage while that tests it. Afterwards it follows the shared `ConfigMap`, so that it keeps
//! no undone or erased value, until no pod refers to it and it is deleted.

use std::collections::BTreeMap;

use confman_crds::ReaderProgress;
use confman_translate::config_map::copies::CopyKind;

use super::config_maps::{self, StagedMap};
use super::members::Member;
use crate::controllers::rollout::model::facts::{Actions, Step};
use crate::controllers::rollout::model::observed::Observed;

/// Plans the writes, lists the copies in `own`, and returns why one cannot be written, if so.
pub(super) fn plan(
    observed: &Observed<'_>,
    maps: &[StagedMap<'_>],
    members: &[Member<'_>],
    own: &mut ReaderProgress,
    actions: &mut Actions,
) -> Option<String> {
    let mut positions = BTreeMap::new();
    for values in members.iter().flat_map(|member| &member.values) {
        let Some(canary) = &values.canary else { continue };
        for name in &values.copied {
            positions
                .entry(CopyKind::Canary.name(name, canary))
                .or_insert(values.position);
        }
    }
    own.uses_copies = observed.uses_copies();
    own.copies = positions.keys().chain(observed.copies.keys()).cloned().collect();
    own.copies.sort();
    own.copies.dedup();
    let mut blocker = None;
    for name in &own.copies {
        if let Some(map) = maps.iter().find(|map| CopyKind::Canary.is_copy(map.name, name))
            && map.hold.is_none()
            && let Some(Ok(content)) = observed.content(map.projection, *positions.get(name).unwrap_or(&map.position))
            && let Err(cause) = config_maps::write(observed, name, content, observed.copies.get(name), actions)
        {
            blocker = Some(cause.message);
        }
        if !positions.contains_key(name) && !members.iter().any(|member| may_refer_to(member, name)) {
            actions.steps.push(Step::DeleteCopy(name.clone()));
        }
    }
    blocker
}

/// Until the stored offer is withdrawn, admission may be creating a pod that is not listed yet.
fn may_refer_to(member: &Member<'_>, copy: &str) -> bool {
    let Ok(workload) = &member.workload else { return true };
    let mut pods = workload.pods().iter().chain(&workload.lost);
    member.status.restart.iter().any(|restart| restart.offer.is_some())
        || pods.any(|pod| pod.config_maps.contains(copy))
}
