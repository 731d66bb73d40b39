//! The rollout controller: delivers each publish to workloads in stages, monitors them, and reverts harmful changes.
//! For applications that read over HTTP it moves `spec.rollout` on the nodes, or runs `spec.watch`, which only
//! monitors and undoes.
//!
//! It uses the settings in effect, which the namespace controller copies to `status.projections` and `status.watch`
//! once the nodes have accepted them. It owns `status.rollouts` and `status.watchProgress`, from which the other
//! controllers derive their conditions. Progress is stored before it is acted on, and every other write is idempotent,
//! so the operator may stop between any two writes.
//!
//! In these modules, "content" is the set of rendered files of a projection, identified by its digest. The "last good"
//! content is the newest that finished its bake. A "soak" is the time for which each stage is monitored before the next
//! starts, and the "bake" the time for which all are monitored after the last.
//!
//! [`plan`], [`readers`] and [`watch`] are pure state machines over [`facts`]; [`observe`] and [`execute`] do the I/O.

mod blame;
mod checks;
mod contents;
mod deferred;
mod diagnostics;
mod events;
mod execute;
mod facts;
mod failed;
mod health;
mod history;
mod observe;
mod observed;
mod outcomes;
mod plan;
mod pod;
mod progress;
mod readers;
mod stage;
mod target;
#[cfg(test)]
mod tests;
mod watch;
mod workload;

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::{
    ConfigNamespace, ConfigNamespaceStatus, ROLLOUT_RETRY_ANNOTATION, ReaderProgress, ReaderRollout, Watch,
    WatchProgress,
};
use confman_translate as translate;
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::observe::RolloutOwner;
use self::plan::STALLED_POLL_INTERVAL;
use self::progress::RolloutProgress;
use crate::controllers::config_map;
use crate::controllers::config_map::source;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::rollout_phase::{has_rollouts, saturating_i64};
use crate::runtime::connect;
use crate::runtime::context::Context;
use crate::runtime::watches;
use crate::telemetry::metrics::ControllerKind;

const MAX_CONCURRENT_RECONCILES: u16 = 16;
/// Poll interval while no change is being rolled out or monitored.
const IDLE_POLL_INTERVAL: Duration = Duration::from_mins(2);
/// Bounds the reconcile rate even if a plan makes no progress, as when an outdated CRD drops status fields.
const MIN_REQUEUE_DELAY: Duration = Duration::from_millis(250);
/// Delay after a failed reconcile. It is constant rather than exponential, because a harmful change may be running
/// meanwhile.
const RETRY_DELAY: Duration = Duration::from_secs(3);

pub(crate) fn build_controller(client: &Client, context: &Context) -> Controller<ConfigNamespace> {
    Controller::new(context.watched_api::<ConfigNamespace>(client), watches::config())
        .trigger_backoff(watches::ConstantBackoff)
}

pub(crate) async fn run(controller: Controller<ConfigNamespace>, context: Arc<Context>, stop: CancellationToken) {
    let error_policy = |object: Arc<ConfigNamespace>, error: &Error, _| {
        let (namespace, error) = (object.name_any(), with_causes(error));
        tracing::warn!(namespace, error, "retrying a rollout");
        Action::requeue(RETRY_DELAY)
    };
    controller
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, context)
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(error = with_causes(&error), "the rollout controller");
            }
        })
        .await;
}

fn has_rollout_work(status: &ConfigNamespaceStatus) -> bool {
    has_rollouts(status) || status.watch_progress.is_some()
}

async fn reconcile(cached: Arc<ConfigNamespace>, context: Arc<Context>) -> Result<Action, Error> {
    if !cached.status.as_ref().is_some_and(has_rollout_work) {
        return Ok(Action::await_change());
    }
    let started = Instant::now();
    let result = Box::pin(reconcile_rollouts(&cached, &context)).await;
    context
        .metrics
        .record_reconcile(ControllerKind::Rollout, result.is_ok(), started.elapsed());
    result.map(|delay| Action::requeue(delay.max(MIN_REQUEUE_DELAY)))
}

/// Advances every rollout and the watch of one namespace, and returns the delay until the next reconcile.
async fn reconcile_rollouts(cached: &ConfigNamespace, context: &Context) -> Result<Duration, Error> {
    let api = context.namespaced_api::<ConfigNamespace>(&cached.namespace().unwrap_or_default());
    let found = api.get_opt(&cached.name_any()).await;
    let found = found.map_err(Error::kubernetes("read the progress of rollouts"))?;
    let Some(mut object) = found.filter(|it| it.uid() == cached.uid() && it.metadata.deletion_timestamp.is_none())
    else {
        return Ok(IDLE_POLL_INTERVAL);
    };
    let status = object.status.take().unwrap_or_default();
    let mut progress = RolloutProgress::from_status(&status);
    (object.spec.projections, object.spec.watch) = (status.projections, status.watch);
    (object.spec.rollout, object.spec.deletion_policy) = (status.rollout, status.deletion_policy);

    let names = ClusterNames::referred_to_by(&object);
    let Ok(connected) = connect::to_cluster(context, &names).await? else {
        return Ok(RETRY_DELAY);
    };
    let owner = RolloutOwner {
        path: translate::namespace_path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?,
        object: &object,
        cluster: &connected.cluster,
        node_client: &connected.client,
        context,
    };
    let Some(declared) = read_claimed_namespace(&owner).await? else {
        return Ok(STALLED_POLL_INTERVAL);
    };
    let rollouts_before = progress.rollouts.clone();
    progress.prune(&owner).await?;
    // An error in one rollout must not keep the others from reverting a harmful change.
    let mut results = Vec::new();
    for index in 0..object.spec.projections.len() {
        results.push(Box::pin(advance_rollout(&owner, index, &mut progress)).await);
    }
    if let Some(settings) = &object.spec.watch {
        let initial = watch::initial_progress(&connected.cluster_id, saturating_i64(declared.revision));
        results.push(Box::pin(advance_watch(&owner, settings, initial, &mut progress)).await);
    }
    if let Some(spec) = &object.spec.rollout {
        let initial = watch::initial_progress(&connected.cluster_id, 0);
        results.push(Box::pin(advance_readers(&owner, spec, initial, &mut progress)).await);
    }
    let has_unsent = Box::pin(outcomes::send_all(&owner, &mut progress)).await;
    results.push(has_unsent.map(|has_unsent| has_unsent.then_some(RETRY_DELAY)));
    execute::delete_unused(&owner, &rollouts_before, &progress.rollouts).await?;
    let delays: Vec<_> = results.into_iter().collect::<Result<_, _>>()?;
    Ok(delays.into_iter().flatten().fold(IDLE_POLL_INTERVAL, Duration::min))
}

/// Reads the config namespace from the cluster. Returns `None` unless this object claims its path; in a recreated
/// cluster, another object may have claimed it.
async fn read_claimed_namespace(owner: &RolloutOwner<'_>) -> Result<Option<Declared>, Error> {
    let found = source::fetch_namespace(owner.object, &owner.path, owner.node_client).await?;
    let uid = owner.object.uid();
    Ok(found.filter(|it| it.claim.as_ref().map(|claim| &claim.uid) == uid.as_ref()))
}

/// Advances the rollout of the projection at `index`, if it has one, and returns its requeue delay.
async fn advance_rollout(
    owner: &RolloutOwner<'_>,
    index: usize,
    progress: &mut RolloutProgress,
) -> Result<Option<Duration>, Error> {
    let projection = &owner.object.spec.projections[index];
    let invalid = |_| Error::Incomplete("valid rollout");
    let stages = translate::rollout::resolve_stages(index, projection).map_err(invalid)?;
    let bake = translate::rollout::bake_time(index, projection).map_err(invalid)?;
    if stages.is_empty() {
        return Ok(None);
    }
    let name = &projection.config_map_name;
    let attempt = async {
        let stored = progress.rollout(name).cloned();
        let observed = match owner.observe_rollout(projection, &stages, bake, stored).await? {
            Ok(observed) => observed,
            Err(failure) => return Ok(Err(failure)),
        };
        let workloads: Vec<_> = stages.iter().flat_map(|stage| stage.workloads.clone()).collect();
        let (mut status, actions) = owner
            .plan_with_facts(&workloads, |facts| plan::plan(&observed, facts))
            .await?;
        if let Some(old) = progress.rollout(name) {
            let publications = observed.held.iter().chain(&observed.publications);
            outcomes::queue_for_rollout(old, &mut status, publications, jiff::Timestamp::now());
        }
        execute::execute_rollout(owner, &observed, status, actions.steps, progress).await?;
        Ok(Ok(actions.requeue))
    };
    let failure = match attempt.await {
        Ok(Ok(requeue)) => return Ok(requeue),
        Ok(Err(failure)) => failure,
        Err(error) => config_map::classify_denial(error, owner.object, owner.context)?,
    };
    if let Some(mut status) = progress.rollout(name).cloned() {
        plan::record_blocked(&mut status, failure);
        progress.store_rollout(&status, owner).await?;
    }
    Ok(Some(STALLED_POLL_INTERVAL))
}

/// Advances the watch, starting from `initial` unless progress is stored for this cluster ID.
async fn advance_watch(
    owner: &RolloutOwner<'_>,
    settings: &Watch,
    initial: WatchProgress,
    progress: &mut RolloutProgress,
) -> Result<Option<Duration>, Error> {
    let settings = translate::rollout::watch_settings(settings).map_err(|_| Error::Incomplete("valid watch"))?;
    let stored_progress = progress.watch_progress.clone();
    let stored_progress = stored_progress
        .filter(|it| it.cluster_id == initial.cluster_id)
        .unwrap_or(initial);
    let after = stored_progress.delivered_revision.unsigned_abs();
    let publications = owner
        .node_client
        .list_publications(&owner.path, true, after, u64::MAX)
        .await;
    let observed = watch::Observed {
        path: owner.path.as_str(),
        settings: &settings,
        stored_progress,
        publications: publications.map_err(Error::node("list what was published"))?,
    };
    let (mut next, actions) = owner
        .plan_with_facts(&settings.workloads, |facts| watch::plan(&observed, facts))
        .await?;
    let now = jiff::Timestamp::now();
    outcomes::queue_for_watch(&observed.stored_progress, &mut next, &observed.publications, now);
    execute::execute_watch(owner, &observed.stored_progress, next, actions.steps, progress).await?;
    Ok(actions.requeue)
}

/// Advances the rollout to HTTP readers, starting from `initial` unless progress is stored for this cluster ID.
async fn advance_readers(
    owner: &RolloutOwner<'_>,
    spec: &ReaderRollout,
    mut initial: WatchProgress,
    progress: &mut RolloutProgress,
) -> Result<Option<Duration>, Error> {
    let rules = translate::reader_rollout::convert(spec, owner.path.as_str());
    let rules = rules.map_err(|_| Error::Incomplete("valid rollout"))?;
    let state = owner.node_client.get_rollout(&owner.path).await;
    let Some(state) = state.map_err(Error::node("read a rollout"))? else {
        return Ok(Some(STALLED_POLL_INTERVAL));
    };
    let retry_annotation = owner.object.annotations().get(ROLLOUT_RETRY_ANNOTATION);
    initial.rollout = Some(ReaderProgress {
        retry_annotation: retry_annotation.cloned(),
        ..ReaderProgress::default()
    });
    let stored = progress.watch_progress.clone();
    let observed = readers::Observed {
        spec,
        rules: &rules,
        state: &state,
        stored_progress: stored
            .filter(|it| it.cluster_id == initial.cluster_id)
            .unwrap_or(initial),
        canaries: owner.observe_canaries(&state.view).await?,
        retry_annotation,
    };
    let (next, actions) = owner
        .plan_with_facts(&readers::workloads(spec), |facts| readers::plan(&observed, facts))
        .await?;
    let has_moved = execute::execute_watch(owner, &observed.stored_progress, next, actions.steps, progress).await?;
    Ok(if has_moved {
        Some(Duration::ZERO)
    } else {
        actions.requeue
    })
}
