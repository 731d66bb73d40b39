//! The rollout controller: delivers each publish to workloads in stages, monitors them, and takes harmful changes back.
//!
//! The ledger is the nodes' replicated record of a rollout, and decides which changes each stage gets. This controller
//! observes pods and metrics, proposes moves (such as starting the next stage) to the ledger, and gives `ConfigMap`s
//! and restarted pods the view of their stage. It mirrors the progress to `status.watchProgress` and `status.rollouts`,
//! from which the other controllers derive their conditions.
//!
//! Progress is stored before it is acted on, and every other write is idempotent, so the operator may stop between any
//! two writes. [`plan`] is a pure function of the [`model`]; [`observe`], [`execute`] and [`status`] do the I/O.
//!
//! A `ConfigNamespace` has three kinds of settings for this. `spec.rollout` stages a change over pods, HTTP readers or
//! descendants. The `rollout` of a projection gives each stage a `ConfigMap` of its own. `spec.watch` has no stages,
//! and only monitors. `status.rollout`, `status.projections` and `status.watch` are the accepted copies of these
//! settings, not progress. The progress of all three kinds is in `status.watchProgress`, and `status.rollouts` has one
//! entry for each projection that is rolled out.
//!
//! The ledger's scope says which of the three kinds it runs. Where it lacks the projections' rollouts or the watch,
//! [`handover`] has the nodes take them over. This controller also runs the deploy controller, which handles edits of
//! adopted `ConfigMap`s by Helm and similar tools.

mod execute;
mod handover;
mod model;
mod observe;
mod plan;
mod resting;
mod status;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::ids::NamespacePath;
use confman_api::internal::ConfigNamespace as Declared;
use confman_api::rollout::RolloutState;
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus};
use confman_translate as translate;
use confman_translate::config_map::standing::has_deployer;
use futures::StreamExt as _;
use kube::ResourceExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::ObjectRef;
use tokio_util::sync::CancellationToken;

use self::model::facts::STALLED_POLL_INTERVAL;
use self::observe::RolloutOwner;
use self::resting::{Rest, Resting, Versions};
use self::status::RolloutProgress;
use crate::config_map::source;
use crate::controllers::deploy::{self, DeployOwner};
use crate::error::{Error, with_causes};
use crate::floor;
use crate::names::ClusterNames;
use crate::rollout_phase::has_rollouts;
use crate::runtime::connect;
use crate::runtime::context::Context;
use crate::telemetry::metrics::ControllerKind;
use crate::uid_map::Forget as _;

const MAX_CONCURRENT_RECONCILES: u16 = 16;
/// Poll interval while no change is being rolled out or monitored.
const IDLE_POLL_INTERVAL: Duration = Duration::from_mins(2);
/// Bounds the reconcile rate even if a plan makes no progress, as when an outdated CRD drops status fields.
const MIN_REQUEUE_DELAY: Duration = Duration::from_millis(250);
/// Delay after a failed reconcile. It is constant rather than exponential, because a harmful change may be running
/// meanwhile.
const RETRY_DELAY: Duration = Duration::from_secs(3);

pub(crate) async fn run(controller: Controller<ConfigNamespace>, context: Arc<Context>, stop: CancellationToken) {
    let error_policy = |object: Arc<ConfigNamespace>, error: &Error, _| {
        let (namespace, error) = (object.name_any(), with_causes(error));
        tracing::warn!(namespace, error, "retrying a rollout");
        Action::requeue(RETRY_DELAY)
    };
    let (resting, store) = (Resting::default(), controller.store());
    let (wake, woken) = futures::channel::mpsc::unbounded();
    let reconciling = controller
        .reconcile_on(woken)
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(
            |object, context| reconcile(object, context, resting.clone()),
            error_policy,
            Arc::clone(&context),
        )
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(error = with_causes(&error), "the rollout controller");
            }
        });
    tokio::select! {
        () = reconciling => {}
        () = Box::pin(resting::wake_changed(&resting, &store, &wake, &context)) => {}
    }
}

fn has_rollout_work(status: &ConfigNamespaceStatus) -> bool {
    has_rollouts(status) || status.watch_progress.is_some() || has_deployer(status)
}

async fn reconcile(cached: Arc<ConfigNamespace>, context: Arc<Context>, resting: Resting) -> Result<Action, Error> {
    // A rollout that was left to the periodic survey of `resting` must qualify for that again; see `advance`.
    resting.forget(&cached.uid().unwrap_or_default());
    if !cached.status.as_ref().is_some_and(has_rollout_work) {
        return Ok(Action::await_change());
    }
    let started = Instant::now();
    let work = Box::pin(reconcile_rollouts(&cached, &context, &resting));
    let work = Box::pin(context.watch_reconcile(work));
    // The work is dropped if the renewal of the leader election Lease is overdue, since its plan may be stale by then.
    let Some(result) = context.tenure.run_or_drop(work).await else {
        return Ok(Action::requeue(MIN_REQUEUE_DELAY));
    };
    // Tells the periodic sweep which `ConfigMap`s may have copies to clean up later. It cannot find that out alone: a
    // projection can begin and end between two sweeps, or end while this reconcile writes one of its copies.
    context.projections.note_originals(&cached);
    context
        .metrics
        .record_reconcile(ControllerKind::Rollout, result.is_ok(), started.elapsed());
    result.map(|delay| Action::requeue(delay.max(MIN_REQUEUE_DELAY)))
}

/// Advances every rollout and the watch of one namespace, and returns the delay until the next reconcile.
async fn reconcile_rollouts(cached: &ConfigNamespace, context: &Context, resting: &Resting) -> Result<Duration, Error> {
    // The object is read from the API server, because stale progress from the cache could repeat a stage.
    let api = context.namespaced_api::<ConfigNamespace>(&cached.namespace().unwrap_or_default());
    let found = api.get_opt(&cached.name_any()).await;
    let found = found.map_err(Error::kubernetes("read the progress of rollouts"))?;
    let Some(mut object) = found.filter(|it| it.uid() == cached.uid() && it.metadata.deletion_timestamp.is_none())
    else {
        return Ok(IDLE_POLL_INTERVAL);
    };
    // The spec may be refused or await approval, so the settings that were last accepted replace it from here on.
    let status = object.status.take().unwrap_or_default();
    let progress = RolloutProgress::from_status(&status);
    (object.spec.projections, object.spec.watch) = (status.projections, status.watch);
    for projection in &mut object.spec.projections {
        // In a spec, an absent `effective` would mean true.
        projection.effective.get_or_insert(false);
    }
    (object.spec.rollout, object.spec.deletion_policy) = (status.rollout, status.deletion_policy);
    object.status = Some(ConfigNamespaceStatus {
        cluster_id: status.cluster_id,
        adopted_config_maps: status.adopted_config_maps,
        written_config_maps: status.written_config_maps,
        held_config_maps: status.held_config_maps,
        ..ConfigNamespaceStatus::default()
    });

    let path = translate::namespace_path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?;
    let claimed = read_claimed_namespace(&object, &path, context).await;
    let workloads = progress.watch_progress.as_ref().map(|it| it.workloads.as_slice());
    let names = ClusterNames::referred_to_by(&object);
    let cluster = ObjectRef::new(&names.cluster).within(&names.namespace);
    let deploy_owner = DeployOwner {
        object: &object,
        path: &path,
        workloads: workloads.unwrap_or_default(),
        nodes: claimed.iter().flatten().next().map(|(connected, _)| &connected.client),
        is_below_floor: context
            .stores
            .clusters
            .get(&cluster)
            .is_some_and(|it| floor::is_reported_below(&it)),
        context,
    };
    // A deploy that cannot go on must not hold up an undo, so its error is returned last.
    let deploy_delay = Box::pin(deploy::reconcile(&deploy_owner)).await;
    // Only deploys can go on without the nodes. If the cluster is known to be down, `waits_for` has the object
    // triggered when it is back, so it needs no quick retry.
    let is_unread = !matches!(claimed, Ok(Ok(_)));
    if is_unread && context.waits_for(&names) {
        return Ok(deploy_delay?.unwrap_or(IDLE_POLL_INTERVAL));
    }

    let delay = match claimed? {
        Err(delay) => delay,
        Ok((connected, declared)) => {
            let owner = RolloutOwner {
                path,
                object: &object,
                cluster: &connected.cluster,
                cluster_id: &connected.cluster_id,
                node_client: &connected.client,
                context,
                versions: Versions::default(),
            };
            Box::pin(advance_all(&owner, &declared, progress, resting)).await?
        }
    };
    Ok(deploy_delay?.map_or(delay, |other| other.min(delay)))
}

/// Tries an awaited handover, advances the ledger, and deletes the `ConfigMap`s that are no longer used.
async fn advance_all(
    owner: &RolloutOwner<'_>,
    declared: &Declared,
    mut progress: RolloutProgress,
    resting: &Resting,
) -> Result<Duration, Error> {
    let before = progress.clone();
    progress.prune(owner).await?;

    // `None` means that the namespace has no ledger.
    let state = owner.node_client.get_rollout(&owner.path).await;
    let mut state = state.map_err(Error::node("read a rollout"))?;
    let settings = declared.settings.rollout_settings();

    let mut results = Vec::new();
    if handover::is_awaited(&settings, state.as_ref(), &progress) {
        let delay = Box::pin(handover::reconcile(owner, &settings, state.as_ref(), &mut progress)).await;
        // The handover changes the ledger, so the next run reads it again.
        state.take_if(|_| delay.as_ref().is_ok_and(Duration::is_zero));
        results.push(delay.map(Some));
    } else if state.is_some() && !progress.covers_all() {
        Box::pin(handover::delete_snapshots(owner)).await?;
    }

    if let Some(state) = state {
        results.push(
            match Box::pin(advance(owner, declared, state, &mut progress, resting)).await {
                // Each result is a requeue delay: zero to plan again at once, or `None` if nothing is awaited.
                Err(Error::RolloutMoved) => Ok(Some(Duration::ZERO)),
                result => result,
            },
        );
    }

    execute::delete_unused(owner, &used_config_maps(&before), used_config_maps(&progress)).await?;

    // Errors are returned only now, so that one of the handover holds up neither the ledger nor the cleanup.
    let delays: Vec<_> = results.into_iter().collect::<Result<_, _>>()?;
    let uid = owner.object.uid().unwrap_or_default();
    // A resting rollout is woken by the survey, and needs only a rare requeue.
    let longest = resting
        .get_with(&uid, |_| resting::MAX_REST)
        .unwrap_or(IDLE_POLL_INTERVAL);
    Ok(delays.into_iter().flatten().fold(longest, Duration::min))
}

/// Reads the config namespace from its cluster. The inner error is the delay until the next try: the cluster is unavailable,
/// or it was recreated and `object` does not claim its path.
async fn read_claimed_namespace(
    object: &ConfigNamespace,
    path: &NamespacePath,
    context: &Context,
) -> Result<Result<(connect::ClusterClient, Declared), Duration>, Error> {
    let Ok(connected) = connect::to_cluster(context, &ClusterNames::referred_to_by(object)).await? else {
        return Ok(Err(RETRY_DELAY));
    };
    let found = source::fetch_namespace(object, path, &connected.client).await?;
    let uid = object.uid();
    let claimed = found.filter(|it| it.claim.as_ref().map(|claim| &claim.uid) == uid.as_ref());
    Ok(claimed
        .map(|declared| (connected, declared))
        .ok_or(STALLED_POLL_INTERVAL))
}

/// Observes, plans and executes one run for the namespace's ledger, and returns the requeue delay.
///
/// `declared` has the settings as the nodes store them, and `state` is the ledger. `plan` joins those settings into one
/// list of stages, whereas `planned` is the planner's output.
async fn advance(
    owner: &RolloutOwner<'_>,
    declared: &Declared,
    state: RolloutState,
    progress: &mut RolloutProgress,
    resting: &Resting,
) -> Result<Option<Duration>, Error> {
    let rollout_settings = declared.settings.rollout_settings();
    let covers_all = !rollout_settings.awaits_handover(Some(state.scope));
    let plan = rollout_settings.into_plan(state.scope);

    // The settings and the ledger were read separately, and may have different stages.
    if !state.view.stages.iter().eq(plan.stages.iter().map(|stage| &stage.name)) {
        return Err(Error::RolloutMoved);
    }

    let mut stored = status::in_cluster(
        progress.watch_progress.clone().unwrap_or_default(),
        owner.object,
        owner.cluster_id,
    );
    let own = stored.rollout.get_or_insert_default();
    own.covers_all = covers_all;
    // There is nothing to observe while the object's accepted settings differ from those of the nodes.
    let Some(observed) = owner.observe_ledger(plan, state, stored, &progress.rollouts).await? else {
        return Ok(Some(RETRY_DELAY));
    };

    let (planned, actions) = owner
        .plan_with_facts(&observed.workloads(), |facts| plan::plan(&observed, facts))
        .await?;

    // With nothing to write or to wait for, the rollout may rest: `resting` then checks its inputs without a reconcile.
    let is_settled = covers_all && actions.requeue.is_none() && actions.steps.is_empty();
    let statuses = (planned.progress, planned.mirrors);
    let has_moved = execute::execute(owner, &observed.stored_progress, statuses, actions.steps, progress).await?;

    // The observation only lets the nodes display pods and checks, so failing to send it is no error.
    if let Some(observation) = &planned.observation
        && let Err(error) = owner.node_client.report_observation(&owner.path, observation).await
    {
        tracing::debug!(%error, "cannot report the pods of a rollout");
    }

    // The survey compares only resource versions, so `cover` checks that those would show any change of a workload.
    if is_settled
        && let Some(observation) = planned.observation
        && progress
            .watch_progress
            .as_ref()
            .is_some_and(|stored| owner.versions.cover(stored))
    {
        let rest = Rest::new(&owner.path, &owner.versions, &observed.state, observation);
        resting.set(&owner.object.uid().unwrap_or_default(), Arc::new(rest));
    }

    Ok(if has_moved {
        Some(Duration::ZERO)
    } else {
        actions.requeue
    })
}

/// The names of the `ConfigMap`s that `progress` uses.
fn used_config_maps(progress: &RolloutProgress) -> BTreeSet<String> {
    let stages = progress.rollouts.iter().flat_map(|rollout| &rollout.stages);
    let ledgers = progress.watch_progress.iter().flat_map(|watch| &watch.rollout);
    stages
        .map(|stage| stage.config_map_name.clone())
        .chain(ledgers.flat_map(|own| own.copies.clone()))
        .collect()
}
