//! The input of the rollout planner.

use std::collections::BTreeMap;

use crate::reason::Cause;
use confman_api::ids::Period;
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, RolloutStatus};
use confman_translate::rollout::Stage;
use k8s_openapi::api::core::v1::ConfigMap;

#[derive(Clone, Debug)]
pub(super) struct Observed<'a> {
    pub(super) owner: &'a ConfigNamespace,
    /// The `configMapName` of the projection.
    pub(super) projection_name: &'a str,
    pub(super) stages: &'a [Stage],
    pub(super) bake: Period,
    /// The currently published content.
    pub(super) live_content: Files,
    /// Why the nodes cannot render the published content. `live_content` is then empty, and the rollout keeps its
    /// current content.
    pub(super) render_failure: Option<Cause>,
    /// The stored progress of this rollout; `None` for a new one.
    pub(super) stored_status: Option<RolloutStatus>,
    /// The publications after the last good content. They are read after `live_content`, so some may be newer than it.
    pub(super) publications: Vec<Publication>,
    /// The failed changes that `live_content` and `publications` leave out.
    pub(super) held: Vec<Publication>,
    /// The stages' `ConfigMap`s and the snapshots, by name.
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
}
