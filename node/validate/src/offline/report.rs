//! Describes an open request as its reviewers would see it.

use confman_api::diff::DiffView;
use confman_api::effective_change::EffectiveChangeView;
use confman_core::effect::Effect;
use confman_core::ids::NamespacePath;
use confman_core::memory::MemoryState;
use confman_core::outcome::Rejection;
use confman_core::publish_request::PublishRequest;
use confman_core::reviewers::{Approvals, count_approvals};
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::state::StateView as _;
use confman_core::warning::Warning;

use crate::baseline::Baseline;
use crate::changes::{diff_for_request, diff_keys};
use crate::{Gate, Validator};

/// What a change does, and what it needs before a node publishes it. Secrets are masked.
#[derive(Clone, Debug)]
pub struct Report {
    pub namespace: NamespacePath,
    pub warnings: Vec<Warning>,
    /// The effective value of each changed key, before and after.
    pub changes: Vec<EffectiveChangeView>,
    /// The diff of the values, as in a request's review details. `None` for a change of governance.
    pub diff: Option<DiffView>,
    /// What a change of settings loosens.
    pub loosens: Option<String>,
    /// The descendants whose effective values change too.
    pub descendants: Vec<NamespacePath>,
    /// The approvals before any review: `required` of them are needed, and all `unmet_rules`. Unless `has_all_sides`,
    /// admins must be among them.
    pub approvals: Approvals,
}

impl Report {
    pub(super) fn new(validator: &Validator, state: &MemoryState, request: &PublishRequest) -> Result<Self, Rejection> {
        let Ok(cluster) = state.cluster();
        let cluster = cluster.ok_or(Rejection::ClusterNotInitialised)?;
        let namespace = &request.namespace;
        let lineage = lineage(Snapshot::namespaces(state), namespace);
        let Ok(effect) = request.compute_effect(state, &lineage);
        let Ok(warnings) = validator.warnings_for_effect(state, request, effect.as_ref(), &|_| true);
        let gate = Gate::new(state, validator);
        let Ok(mut baseline) = Baseline::new(&gate, namespace);
        let mut key_diffs = Vec::new();
        for change in request.effective_changes() {
            let Ok(key_diff) = diff_for_request(&mut baseline, request, &change, effect.as_ref());
            key_diffs.push(key_diff);
        }
        let changed_views = effect.iter().flat_map(Effect::indirectly_changed_views);
        let changed_paths = changed_views.map(|view| view.path().clone());
        let descendants = changed_paths.filter(|path| path != namespace).collect();
        Ok(Self {
            namespace: namespace.clone(),
            warnings,
            changes: key_diffs.iter().map(|key_diff| key_diff.to_view(namespace)).collect(),
            diff: request.spec().and_then(|_| diff_keys(request, &key_diffs)),
            loosens: request.settings_change().map(|change| change.loosens.clone()),
            descendants,
            approvals: count_approvals(request, &lineage, &cluster.identity),
        })
    }
}
