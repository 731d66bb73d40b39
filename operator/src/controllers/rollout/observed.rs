//! The input of a rollout's plan.

use std::collections::BTreeMap;

use confman_api::ids::Period;
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, RolloutStatus};
use confman_translate::rollout::Stage;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::controllers::config_map::plan::ProjectionFailure;

/// The settings, content and stored progress of one projection's rollout.
#[derive(Clone, Debug)]
pub(super) struct Observed<'a> {
    pub(super) owner: &'a ConfigNamespace,
    /// The `configMapName` of the projection.
    pub(super) name: &'a str,
    pub(super) stages: &'a [Stage],
    pub(super) bake: Period,
    /// What is published now.
    pub(super) live: Files,
    /// Why the nodes do not render that. `live` is empty then, and the content that is rolled out stays.
    pub(super) render_failure: Option<ProjectionFailure>,
    pub(super) stored: Option<RolloutStatus>,
    /// What was published after the last good content. It was read after `live`.
    pub(super) publications: Vec<Publication>,
    /// The `ConfigMap`s of the stages, and the snapshots, by name.
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
}
