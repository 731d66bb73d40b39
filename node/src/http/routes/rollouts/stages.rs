//! Tells the operator what each stage of a rollout gets, so that it knows what to write and which pods to restart.

use confman_api::rollout::StageView;
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::rollout::{EarlierValues, Rollout};
use confman_core::rollout_settings::RolloutPlan;
use confman_core::unsettled::History;
use confman_store::{PageBudget, ReadError, SnapshotView};

use crate::auth::access::inheritance_layers;

const FINGERPRINT_DIGITS: usize = 16;

/// Describes each stage, the bake, and what no running change has reached. `rollout` must belong to the rows of `state`.
pub(super) fn stage_views(
    state: &SnapshotView<'_>,
    path: &NamespacePath,
    rollout: &Rollout,
    plan: &RolloutPlan,
) -> Result<Vec<StageView>, ReadError> {
    let mut views = Vec::<StageView>::new();
    for position in 0..plan.stages.len() + 2 {
        let changes = rollout.changes_at(plan, position);
        let fingerprint = match views.iter().find(|earlier| earlier.changes == changes) {
            Some(same) => same.fingerprint.clone(),
            None if plan.has_restart_stage() => {
                let earlier_values = rollout.earlier_values(|change| changes.contains(&change.index));
                fingerprint(state, path, earlier_values)?
            }
            None => String::new(),
        };
        views.push(StageView { changes, fingerprint });
    }
    Ok(views)
}

/// Identifies the versions of an effective view. It covers no values, since it would let the operator guess secrets. A
/// restored version counts as its original, so that an undo or expiry restarts no pod that never had the change.
fn fingerprint(state: &SnapshotView<'_>, path: &NamespacePath, earlier: EarlierValues) -> Result<String, ReadError> {
    let layers = inheritance_layers(state.namespaces(), path);
    let mut budget = PageBudget {
        items: usize::MAX,
        bytes: usize::MAX,
    };
    let mut versions = Vec::new();
    state.with_earlier_values(Some(earlier), || {
        state.visit_effective_versions(&layers, None, &mut budget, |version| {
            versions.push((version.namespace, version.key, version.number));
        })
    })?;
    let mut history = History::new(state);
    for (namespace, key, number) in &mut versions {
        *number = history.at(namespace, key, *number)?.original;
    }
    let mut digits = Digest::of_canonical(&versions).hex();
    digits.truncate(FINGERPRINT_DIGITS);
    Ok(digits)
}
