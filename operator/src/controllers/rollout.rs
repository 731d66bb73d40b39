//! The rollout controller: delivers each publish to workloads in stages, watches their health, and takes back what does harm.
//!
//! It acts on the settings in effect, which the namespace controller copies to `status.projections` and `status.watch` once the
//! nodes have accepted them. It owns `status.rollouts` and `status.watchProgress`, from which the other controllers derive their
//! conditions. Progress is stored before anything is done about it, and every other write is idempotent, so the operator may
//! stop between any two writes.
//!
//! [`plan`] and [`watch`] are pure state machines over [`facts`]; [`observe`] and [`execute`] do the reading and writing.

mod blame;
mod causes;
mod checks;
mod contents;
mod events;
mod execute;
mod facts;
mod health;
mod history;
mod observe;
mod observed;
mod plan;
mod pod;
mod progress;
mod stage;
mod target;
#[cfg(test)]
mod tests;
mod watch;
mod workload;

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, Watch};
use confman_translate as translate;
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::facts::revision;
use self::observe::Owner;
use self::plan::STOPPED_POLL;
use self::progress::Progress;
use crate::controllers::config_map;
use crate::error::{Error, with_causes};
use crate::names::Names;
use crate::runtime::context::Context;
use crate::runtime::reach::{self, Reach};
use crate::runtime::watches;
use crate::telemetry::metrics::Kind;

const CONCURRENCY: u16 = 16;
/// Time between two polls of workloads in which no change is watched.
const IDLE_POLL: Duration = Duration::from_mins(2);
/// Bounds the rate of reconciles even if a plan makes no progress, as when an outdated CRD drops fields of the status.
const MIN_DELAY: Duration = Duration::from_millis(250);
/// The delay after an error. It does not grow: a bad change may be running meanwhile.
const RETRY: Duration = Duration::from_secs(3);

/// The watch of namespaces.
pub(crate) fn controller(client: &Client, context: &Context) -> Controller<ConfigNamespace> {
    Controller::new(context.watched::<ConfigNamespace>(client), watches::config()).trigger_backoff(watches::Pause)
}

/// Reconciles rollouts and watches until `stop`.
pub(crate) async fn control(controller: Controller<ConfigNamespace>, context: Arc<Context>, stop: CancellationToken) {
    let failed = |object: Arc<ConfigNamespace>, error: &Error, _| {
        let (namespace, error) = (object.name_any(), with_causes(error));
        tracing::warn!(namespace, error, "retrying a rollout");
        Action::requeue(RETRY)
    };
    controller
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, failed, context)
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(error = with_causes(&error), "the rollout controller");
            }
        })
        .await;
}

fn has_work(status: &ConfigNamespaceStatus) -> bool {
    let mut projections = status.projections.iter();
    status.watch.is_some() || projections.any(|it| it.rollout.is_some()) || Progress::of(status) != Progress::default()
}

async fn reconcile(seen: Arc<ConfigNamespace>, context: Arc<Context>) -> Result<Action, Error> {
    if !seen.status.as_ref().is_some_and(has_work) {
        return Ok(Action::await_change());
    }
    let began = Instant::now();
    let result = Box::pin(reconcile_one(&seen, &context)).await;
    context
        .metrics
        .reconciled(Kind::Rollout, result.is_ok(), began.elapsed());
    result.map(|delay| Action::requeue(delay.max(MIN_DELAY)))
}

/// Gives the delay until the next reconcile.
async fn reconcile_one(seen: &ConfigNamespace, context: &Context) -> Result<Duration, Error> {
    let api = context.api::<ConfigNamespace>(&seen.namespace().unwrap_or_default());
    let found = api.get_opt(&seen.name_any()).await;
    let found = found.map_err(Error::kubernetes("read the progress of rollouts"))?;
    let Some(mut object) = found.filter(|it| it.uid() == seen.uid() && it.metadata.deletion_timestamp.is_none()) else {
        return Ok(IDLE_POLL);
    };
    let status = object.status.take().unwrap_or_default();
    let mut progress = Progress::of(&status);
    (object.spec.projections, object.spec.watch) = (status.projections, status.watch);
    object.spec.deletion_policy = status.deletion_policy;

    let names = Names::referred_to_by(&object);
    let (Reach::Ready(nodes, cluster_id), Some(cluster)) = (
        reach::cluster(context, &names).await?,
        reach::find(context, &names.namespace, &names.cluster).await?,
    ) else {
        return Ok(RETRY);
    };
    let owner = Owner {
        path: translate::path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?,
        object: &object,
        cluster: &cluster,
        nodes: &nodes,
        context,
    };
    let Some(declared) = declared(&owner).await? else {
        return Ok(STOPPED_POLL);
    };
    let before = progress.rollouts.clone();
    progress.prune(&owner).await?;
    // One that fails must not keep the others from taking back a bad change.
    let mut results = Vec::new();
    for index in 0..object.spec.projections.len() {
        results.push(Box::pin(reconcile_rollout(&owner, index, &mut progress)).await);
    }
    if let Some(settings) = &object.spec.watch {
        let adopted = watch::adopted(&cluster_id, revision(declared.revision));
        results.push(Box::pin(reconcile_watch(&owner, settings, adopted, &mut progress)).await);
    }
    execute::delete_unused(&owner, &before, &progress.rollouts).await?;
    let delays: Vec<_> = results.into_iter().collect::<Result<_, _>>()?;
    Ok(delays.into_iter().flatten().fold(IDLE_POLL, Duration::min))
}

/// The config namespace, if the object still holds its path: in a recreated cluster, another one may.
async fn declared(owner: &Owner<'_>) -> Result<Option<Declared>, Error> {
    let (namespace, name, uid) = (owner.namespace(), owner.object.name_any(), owner.object.uid());
    let found = owner.nodes.namespaces_of(&owner.path, (&namespace, &name)).await;
    let found = found.map_err(Error::node("read the config namespace"))?;
    let is_own = |it: &Declared| it.path == owner.path && it.claim.as_ref().map(|claim| &claim.uid) == uid.as_ref();
    Ok(found.into_iter().find(is_own))
}

/// Takes the next step in the rollout of the projection at `index`, if it has one.
async fn reconcile_rollout(
    owner: &Owner<'_>,
    index: usize,
    progress: &mut Progress,
) -> Result<Option<Duration>, Error> {
    let projection = &owner.object.spec.projections[index];
    let invalid = |_| Error::Incomplete("valid rollout");
    let stages = translate::rollout::stages(index, projection).map_err(invalid)?;
    let bake = translate::rollout::bake(index, projection).map_err(invalid)?;
    if stages.is_empty() {
        return Ok(None);
    }
    let name = &projection.config_map_name;
    let step = async {
        let stored = progress.rollout(name).cloned();
        let observed = match owner.rollout(projection, &stages, bake, stored).await? {
            Ok(observed) => observed,
            Err(trouble) => return Ok(Err(trouble)),
        };
        let workloads: Vec<_> = stages.iter().flat_map(|stage| stage.workloads.clone()).collect();
        let (status, actions) = owner.plan(&workloads, |facts| plan::plan(&observed, facts)).await?;
        execute::rollout(owner, &observed, status, actions.steps, progress).await?;
        Ok(Ok(actions.requeue))
    };
    let trouble = match step.await {
        Ok(Ok(requeue)) => return Ok(requeue),
        Ok(Err(trouble)) => trouble,
        Err(error) => config_map::denial(error, owner.object, owner.context)?,
    };
    if let Some(mut status) = progress.rollout(name).cloned() {
        plan::record_blocked(&mut status, trouble);
        progress.store_rollout(&status, owner).await?;
    }
    Ok(Some(STOPPED_POLL))
}

/// Takes the next step in the watch, which begins as `adopted` unless it has progress in this cluster.
async fn reconcile_watch(
    owner: &Owner<'_>,
    settings: &Watch,
    adopted: confman_crds::WatchProgress,
    progress: &mut Progress,
) -> Result<Option<Duration>, Error> {
    let settings = translate::rollout::watch(settings).map_err(|_| Error::Incomplete("valid watch"))?;
    let stored = progress.watch_progress.clone();
    let stored = stored
        .filter(|it| it.cluster_id == adopted.cluster_id)
        .unwrap_or(adopted);
    let after = stored.delivered_revision.unsigned_abs();
    let publications = owner.nodes.publications(&owner.path, true, after, u64::MAX).await;
    let observed = watch::Observed {
        path: owner.path.as_str(),
        settings: &settings,
        stored,
        publications: publications.map_err(Error::node("list what was published"))?,
    };
    let (next, actions) = owner
        .plan(&settings.workloads, |facts| watch::plan(&observed, facts))
        .await?;
    execute::watch(owner, &observed.stored, next, actions.steps, progress).await?;
    Ok(actions.requeue)
}
