//! Reads the adopted `ConfigMap`s of a namespace, and as much of their workloads and of the nodes as their deploys need.
//!
//! A `ConfigMap` is overwritten if an update that admission has missed has changed its content. Permanent files are the
//! files without temporary values, such as a kill switch. Users are the workloads and pods that refer to a `ConfigMap`.

use confman_api::client::OperatorClient;
use confman_api::deploy::DeployProgress;
use confman_api::projection::Projection as Files;
use confman_api::rollout::{RolloutChangeState, RolloutState, RolloutView};
use confman_crds::Projection;
use confman_translate::config_map::deploys::{Content, Deploys};
use confman_translate::config_map::standing::{Adoption, Standing, is_listed_as_adopted};
use confman_translate::reader_rollout::has_restart_stage;
use confman_translate::users::{self, User};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::DeployOwner;
use crate::config_map::backup::Backup;
use crate::config_map::{self, content, hold, source};
use crate::error::{Error, with_causes};

#[derive(Default)]
pub(crate) struct Observed {
    pub maps: Vec<ObservedMap>,
    /// The `ConfigMap`s whose deploys are unreadable, which the namespace controller reports.
    pub unreadable: Vec<ConfigMap>,
    /// The adopted `ConfigMap`s that were deleted, from their backups.
    pub deleted: Vec<ConfigMap>,
    /// The `ConfigMap`s that accept deploys, and await their adoption.
    pub unadopted: Vec<(Projection, ConfigMap)>,
    /// Listed only while a deploy is in progress.
    pub users: Vec<User>,
    /// Whether the cluster waits for its upgrade. That is no outage, so no deploy skips its canary because of it.
    pub is_below_floor: bool,
    pub now: Timestamp,
}

pub(crate) struct ObservedMap {
    pub map: ConfigMap,
    pub deploys: Deploys,
    pub backup: Backup,
    pub standing: Standing,
    /// `None` if no deploy needs the nodes, they do not answer, or the `ConfigMap` is held.
    pub store: Option<Store>,
}

impl ObservedMap {
    /// Whether it has content that is not to be taken for a deploy, or cannot be merged yet.
    ///
    /// That is an overwritten `ConfigMap` that does not accept deploys, or whose earlier content is known from neither
    /// the nodes nor the backup.
    pub(crate) fn is_left_alone(&self) -> bool {
        let can_merge = self.store.is_some() || self.backup.original(&self.map.name_any()).is_some();
        self.standing.is_overwritten && !(self.standing.accepts_deploys && can_merge)
    }

    /// Whether its deploys need anything from the nodes.
    pub(crate) const fn needs_store(&self) -> bool {
        self.deploys.is_in_progress() || self.deploys.has_unrecorded() || self.standing.is_overwritten
    }
}

/// What the nodes know of one `ConfigMap`.
pub(crate) struct Store {
    /// The progress of the staged deploy.
    pub progress: DeployProgress,
    /// Its permanent files as all pods get them, and then without the changes that are baking.
    pub permanent: Vec<Content>,
    /// Whether any change of the namespace is queued, running or baking. An applied deploy does not count.
    pub is_busy: bool,
    /// Its files that have a temporary value in the last good view.
    pub temporary: Content,
    pub rollout: Rollout,
}

/// What the rollout of the namespace is doing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rollout {
    pub is_running: bool,
    pub block: Option<String>,
    /// Its revision, if only deploys and kill switches are baking, and their pods are healthy.
    pub endable_bake: Option<u64>,
}

impl Store {
    /// `views` has the files as all pods get them, and then without the changes that are baking.
    pub(crate) fn new(progress: DeployProgress, state: Option<&RolloutState>, views: &[Files]) -> Self {
        let mut changes = state.iter().flat_map(|state| &state.view.changes);
        Self {
            progress,
            permanent: views.iter().map(content::permanent_files).collect(),
            temporary: views.last().map_or_default(content::temporary_files),
            is_busy: changes.any(|change| change.state != RolloutChangeState::Failed && change.deployed_to.is_none()),
            rollout: state.map_or_default(|state| Rollout::of(&state.view)),
        }
    }
}

impl Rollout {
    /// A newer deploy may end a bake that has only activations and this namespace's deploys, which have no request.
    /// `ends_at` is set once the pods are healthy.
    fn of(view: &RolloutView) -> Self {
        let mut baking = view.changes.iter().filter(|it| it.state == RolloutChangeState::Baking);
        // Nothing undoes a kill switch by itself, so its bake protects nothing.
        let may_end = baking.all(|it| it.is_activation || (it.request_id.is_none() && it.namespace == view.namespace));
        // An attempt without a stage is the bake.
        let mut bake = view.attempt.iter().filter(|attempt| attempt.stage.is_none());
        let can_end = may_end && bake.any(|bake| bake.ends_at.is_some());
        Self {
            is_running: view.attempt.is_some(),
            block: view.blocked.clone(),
            endable_bake: can_end.then_some(view.revision),
        }
    }
}

pub(super) async fn observe(owner: &DeployOwner<'_>) -> Result<Observed, Error> {
    let (object, context) = (owner.object, owner.context);
    let mut observed = Observed {
        is_below_floor: owner.is_below_floor,
        ..Observed::default()
    };
    for projection in &object.spec.projections {
        let name = &projection.config_map_name;
        // An adopted `ConfigMap` needs its backup even if it accepts no deploys.
        if projection.accept_deploys != Some(true) && !is_listed_as_adopted(object, name) {
            continue;
        }
        let Some(map) = config_map::read(object, name, context).await? else {
            observed
                .deleted
                .extend(config_map::read_deleted(object, name, context).await?);
            continue;
        };
        let standing = Standing::of(object, &map);
        if standing.adoption == Adoption::Awaited {
            observed.unadopted.push((projection.clone(), map));
        } else if standing.is_adopted() {
            let Ok(deploys) = Deploys::read(&map) else {
                observed.unreadable.push(map);
                continue;
            };
            let mut found = ObservedMap {
                deploys,
                backup: Backup::read(object, name, context).await?,
                store: None,
                standing,
                map,
            };
            found.store = Box::pin(read_store_if_needed(owner, projection, &found)).await?;
            observed.maps.push(found);
        }
    }
    if observed.maps.iter().any(|found| found.deploys.is_in_progress()) {
        observed.users = list_users(owner).await?;
    }
    observed.now = Timestamp::now();
    Ok(observed)
}

pub(super) async fn list_users(owner: &DeployOwner<'_>) -> Result<Vec<User>, Error> {
    let namespace = owner.object.namespace().unwrap_or_default();
    let listed = Box::pin(users::list(&owner.context.client, &namespace)).await;
    listed.map_err(Error::kubernetes("list the users of a ConfigMap"))
}

/// Returns `None` if the nodes are not needed or fail, so that a deploy reaches the pods without them.
///
/// `RolloutMoved` is the only error that is returned. It means that the nodes do answer, but the rollout has changed
/// between two reads.
async fn read_store_if_needed(
    owner: &DeployOwner<'_>,
    projection: &Projection,
    found: &ObservedMap,
) -> Result<Option<Store>, Error> {
    let Some(nodes) = owner.nodes.filter(|_| found.needs_store()) else {
        return Ok(None);
    };
    match read_store(owner, nodes, projection, &found.map, &found.deploys).await {
        Err(error) if !matches!(error, Error::RolloutMoved) => {
            tracing::warn!(error = with_causes(&error), "a deploy goes on without the nodes");
            Ok(None)
        }
        result => result,
    }
}

/// Returns `None` if the nodes cannot render the files, or if `map` was written from another history, as before a
/// restore.
async fn read_store(
    owner: &DeployOwner<'_>,
    nodes: &OperatorClient,
    projection: &Projection,
    map: &ConfigMap,
    deploys: &Deploys,
) -> Result<Option<Store>, Error> {
    let object = owner.object;
    let progress = match deploys.staged_id() {
        Some(id) => nodes
            .get_deploy(owner.path, id)
            .await
            .map_err(Error::node("read a deploy"))?,
        None => DeployProgress::Unknown,
    };
    let rollout = nodes
        .get_rollout(owner.path)
        .await
        .map_err(Error::node("read a rollout"))?;
    let mut views = Vec::new();
    if let Some(RolloutState { view, stage_views, .. }) = rollout.as_ref().filter(|_| has_restart_stage(&object.spec)) {
        // The last two views are what the bake gets, which is what all pods get, and the values without any running
        // change.
        for stage in stage_views.last_chunk::<2>().into_iter().flatten() {
            views.push(source::fetch_stage_files(object, projection, view, &stage.changes, nodes).await?);
        }
    } else {
        // No rollout of the namespace restarts pods, so the published files are the only view.
        views.push(source::fetch_files(object, projection, nodes).await?);
    }
    let views: Vec<_> = views.into_iter().collect::<Result<_, _>>().unwrap_or_default();
    if views
        .first()
        .is_none_or(|files| hold::is_foreign_to(object, &map.metadata, files))
    {
        return Ok(None);
    }
    Ok(Some(Store::new(progress, rollout.as_ref(), &views)))
}
