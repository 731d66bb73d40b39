//! Staged delivery: which published changes each application gets.
//!
//! Publishing stays atomic. A namespace with a rollout lists the changes that have not finished their bake, each with
//! what it replaced. An application is served the live state without the changes that it may not have yet, so its view
//! is always the last good one plus whole changes.
//!
//! That list is the ledger, a [`Rollout`], and each entry is a [`WithheldChange`]. A `RolloutScope` says which settings
//! a ledger runs: `spec.rollout` for HTTP readers, the rollouts of projections, both, or only `spec.watch`.

mod batch;
mod change;
mod earlier_values;
mod fixes;
mod hidden;
mod ledger;
mod legacy;
mod needs;
mod progress;
mod skipped;

use std::net::IpAddr;

pub use self::batch::{Batch, Choice, waits_for_ancestor};
pub use self::earlier_values::EarlierValues;
pub(crate) use self::skipped::{skipped_row, untested_row};
pub use self::skipped::{was_skipped, was_untested};
use crate::ids::{NamespacePath, RequestId, Timestamp};
pub use crate::namespace::rollout_record::{
    Attempt, BaseVersions, ChangeState, Promotion, Rollout, SelectedPod, TemporaryKind, WithheldChange,
};
use crate::namespace::{ConfigNamespace, inheritance_chain};
use crate::publish_request::PublishingOptions;
use crate::rollout_settings::{DEFAULT_SOAK, RolloutPlan, RolloutScope, SAFEGUARDS_LABEL};

/// The namespace label that lists the formats of the projections with inherited values.
pub const EFFECTIVE_PROJECTIONS_LABEL: &str = "confman.io/effective-projections";

/// Finds the rollout that decides what HTTP readers get in the first namespace of `lineage`: its own, or the nearest
/// among the namespaces that it inherits from.
pub fn governing_rollout<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
) -> Option<(&'a ConfigNamespace, &'a Rollout)> {
    inheritance_chain(lineage).find_map(|namespace| {
        let rollout = namespace.active_rollout()?;
        rollout.scope.has_readers().then_some((namespace, rollout))
    })
}

/// The ID that stands for the direct write at log `index` where a request's ID is expected.
pub fn direct_write_id(index: u64) -> Option<RequestId> {
    RequestId::parse(&format!("write-{index}")).ok()
}

/// The inverse of [`direct_write_id`].
pub fn direct_write_index(id: &RequestId) -> Option<u64> {
    id.as_str().strip_prefix("write-")?.parse().ok()
}

impl ConfigNamespace {
    /// The namespace's own ledger, if it withholds changes from anyone.
    pub fn active_rollout(&self) -> Option<&Rollout> {
        self.rollout_or_watch()
            .filter(|rollout| rollout.scope != RolloutScope::Watch)
    }

    /// The namespace's own ledger, even if it only watches.
    pub fn rollout_or_watch(&self) -> Option<&Rollout> {
        self.rollout.as_deref().filter(|rollout| rollout.enabled_at.is_some())
    }

    /// The stages of the namespace's own ledger.
    pub fn rollout_plan(&self) -> Option<RolloutPlan> {
        Some(
            self.settings
                .rollout_settings()
                .into_plan(self.rollout_or_watch()?.scope),
        )
    }

    /// Whether the operator still runs the rollout of a projection by itself, outside the ledger.
    pub fn awaits_handover(&self) -> bool {
        let Some(label) = self.settings.labels.get(SAFEGUARDS_LABEL) else {
            return false;
        };
        let rollout_settings = self.settings.rollout_settings_cache.peek(label);
        let ledger = self.rollout_or_watch().map(|rollout| rollout.scope);
        !rollout_settings.rollouts.is_empty() && rollout_settings.awaits_handover(ledger)
    }

    /// Whether inherited values can reach the applications of a ledger with this `scope`.
    ///
    /// A ledger that runs only projections gets them if a projection includes inherited values, or if there is a watch.
    pub fn rolls_out_inherited(&self, scope: RolloutScope) -> bool {
        scope != RolloutScope::ConfigMaps
            || self.settings.labels.contains_key(EFFECTIVE_PROJECTIONS_LABEL)
            || self.settings.rollout_settings().watch.is_some()
    }
}

impl Rollout {
    /// Whether an accepted decision with this outcome has moved nothing. It then waits for a second reviewer, as skipping
    /// a soak does.
    pub const fn is_unmoved_by(&self, revision: u64, decided: &[String]) -> bool {
        decided.is_empty() && revision == self.revision
    }
}

impl Attempt {
    /// When the soak or bake ends by the nodes' own clock, after which one publisher can promote. `None` if only the
    /// operator can tell, because there is health to observe.
    pub fn planned_end(&self, plan: &RolloutPlan) -> Option<Timestamp> {
        // An urgent change soaks for a fixed short time in each stage. `stage` is `None` during the bake.
        if self.is_urgent && self.stage.is_some() {
            return Some(PublishingOptions::URGENT_SOAK.end_from(self.since));
        }
        let position = plan.position(self.stage.as_deref())?;
        let period = match plan.reader_stage(position) {
            Some(stage) => stage.soak.unwrap_or(DEFAULT_SOAK),
            None => plan.bake,
        };
        (!plan.needs_operator(position)).then(|| period.end_from(self.since))
    }

    /// Whether all readers of `namespace` get the running changes.
    pub fn selects_namespace(&self, namespace: &NamespacePath) -> bool {
        let mut selected = self.namespaces.iter();
        self.is_for_everyone || selected.any(|it| namespace == it || namespace.is_below(it))
    }

    /// Finds a selected pod by the UID in its token or, without one, by its address.
    pub fn find_pod(&self, uid: Option<&str>, address: Option<IpAddr>) -> Option<&SelectedPod> {
        self.pods.iter().find(|pod| match uid {
            Some(uid) => pod.uid == uid,
            None => address.is_some_and(|address| pod.addresses.contains(&address)),
        })
    }
}
