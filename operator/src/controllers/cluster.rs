//! The `ConfmanCluster` controller: deploys the nodes and manages their lifecycle. Each reconcile has five steps:
//!
//! 1. `observe` reads the Secrets, the `StatefulSet`, the pods, the claims and each node's status.
//! 2. `plan` decides, without I/O, on certificates, bootstrap, scaling, rolling updates, cold starts and recovery.
//! 3. `execute` performs the planned steps.
//! 4. `backup` and `governance` relay on-demand backups and cluster-wide governance to the nodes.
//! 5. `status` writes the conditions and the membership.
//!
//! `cut_off` runs in a loop of its own, and takes nodes that are cut off out of the client Service.

mod activity;
mod backup;
mod client_tls;
pub(crate) mod cut_off;
mod execute;
mod former_admins;
pub(crate) mod governance;
mod identity;
mod image;
mod members;
mod model;
mod observe;
mod permanent_errors;
mod placement;
mod plain_http;
mod plan;
mod previous_issuer;
mod resources;
mod restore;
mod status;

use std::sync::Arc;
use std::time::Duration;

use confman_crds::{ConfmanCluster, ConfmanClusterStatus};
use futures::StreamExt as _;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::{ClusterPhase, ExecutionResult};
use self::plan::recovery;
use crate::error::{Error, with_causes};
use crate::reason::Reason;
use crate::runtime::context::{Context, EventSpec};
use crate::runtime::{conditions, watches};
use crate::telemetry::metrics::ControllerKind;

const MAX_CONCURRENT_RECONCILES: u16 = 4;
/// How often a ready cluster is reconciled while [`activity`] sees no change.
const READY_REQUEUE_INTERVAL: Duration = Duration::from_mins(1);
const NOT_READY_REQUEUE_INTERVAL: Duration = Duration::from_secs(2);
/// How often a changing cluster is polled, since nodes join, leave and catch up without a Kubernetes event.
const CHANGING_REQUEUE_INTERVAL: Duration = Duration::from_secs(1);
/// How often a stalled cluster is polled, since the user's fix is usually made in an object that is not watched.
const STALLED_REQUEUE_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) fn build_controller(client: &Client, context: &Context) -> Controller<ConfmanCluster> {
    Controller::new(context.watched_api::<ConfmanCluster>(client), watches::config())
        .owns(context.watched_api::<StatefulSet>(client), watches::config())
        .trigger_backoff(watches::ConstantBackoff)
}

pub(crate) async fn run(controller: Controller<ConfmanCluster>, context: Arc<Context>, stop: CancellationToken) {
    let (store, (wake, woken)) = (controller.store(), futures::channel::mpsc::unbounded());
    let reconciling = controller
        .reconcile_on(woken)
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.evict_if_not_found(&error);
                tracing::debug!(error = with_causes(&error), "the controller of clusters");
            }
        });
    tokio::select! {
        () = reconciling => {}
        () = Box::pin(activity::wake_active(&store, &wake, &context)) => {}
    }
}

async fn reconcile(cluster: Arc<ConfmanCluster>, context: Arc<Context>) -> Result<Action, Error> {
    let work = Box::pin(reconcile_cluster(&cluster, &context));
    let work = context.record_reconcile(ControllerKind::ConfmanCluster, cluster.as_ref(), work);
    let result = work.await;
    let Err(error) = result else {
        context.backoffs.reset(&cluster.uid().unwrap_or_default());
        return result;
    };
    let Some(cause) = permanent_errors::stall_cause(&error, &cluster, &context.namespace) else {
        context.publish_failure_event(cluster.as_ref(), &error).await;
        return Err(error);
    };
    let status = status::stalled_status(&cluster, &cause, &conditions::now());
    report_stall(&cluster, &status, &error, &context).await
}

async fn report_stall(
    cluster: &ConfmanCluster,
    status: &ConfmanClusterStatus,
    error: &Error,
    context: &Context,
) -> Result<Action, Error> {
    if cluster.status.as_ref() != Some(status) {
        let (cluster, error) = (cluster.name_any(), with_causes(error));
        tracing::warn!(cluster, error, "a cluster is stalled");
    }
    status::write(cluster, status, context).await?;
    Ok(Action::requeue(STALLED_REQUEUE_INTERVAL))
}

async fn reconcile_cluster(cluster: &ConfmanCluster, context: &Context) -> Result<Action, Error> {
    let observed = Box::pin(observe::observe(cluster, context)).await?;
    let plan = plan::plan(&observed);
    // What is missing may have been deleted with the cluster, and must then not come back.
    if !plan.steps.is_empty() && observe::is_deleted(cluster, context).await? {
        context.forget(&observed.uid());
        return Ok(Action::await_change());
    }

    let result = match execute::execute(&plan, &observed, context).await {
        Ok(result) => result,
        Err(error) => {
            let Some(cause) = permanent_errors::stall_cause(&error, cluster, &context.namespace) else {
                return Err(error);
            };
            // The nodes were observed, so a worse problem than this one can still be reported.
            let result = ExecutionResult {
                stalled: Some(cause),
                ..ExecutionResult::default()
            };
            let status = status::compute_status(&observed, &plan, &result, None, &conditions::now());
            return report_stall(cluster, &status, &error, context).await;
        }
    };

    backup::start_if_requested(&observed, context).await;
    let governance = governance::reconcile_governance(&observed, context).await;
    let status = status::compute_status(&observed, &plan, &result, governance.as_ref(), &conditions::now());
    status::write(cluster, &status, context).await?;

    if result.bootstrapped {
        context.publish_event(cluster, bootstrapped_event(cluster)).await;
    }
    let mut events = result.events;
    events.extend(recovery::rejection_event(cluster, &status));
    events.extend(placement::warning_event(cluster.status.as_ref(), &status));
    events.extend(restore::review_event(cluster, &status));
    events.extend(governance.iter().flat_map(|governance| governance.new_events(cluster)));
    for event in events {
        context.publish_event(cluster, event).await;
    }

    if result.stalled.is_some() {
        return Ok(Action::requeue(STALLED_REQUEUE_INTERVAL));
    }
    let is_ready = conditions::is_true(&status.conditions, "Ready");
    Ok(Action::requeue(match plan.phase {
        ClusterPhase::Deleting => {
            context.forget(&observed.uid());
            return Ok(Action::await_change());
        }
        ClusterPhase::Stalled(..) => STALLED_REQUEUE_INTERVAL,
        ClusterPhase::Forming(cause) if cause.reason == Reason::StampKeysMissing => STALLED_REQUEUE_INTERVAL,
        ClusterPhase::Steady | ClusterPhase::Paused if is_ready => READY_REQUEUE_INTERVAL,
        ClusterPhase::Steady | ClusterPhase::Paused => NOT_READY_REQUEUE_INTERVAL,
        ClusterPhase::Forming(..) | ClusterPhase::Changing(..) => CHANGING_REQUEUE_INTERVAL,
    }))
}

fn bootstrapped_event(cluster: &ConfmanCluster) -> EventSpec {
    let admins = cluster.spec.all_root_admins().join(", ");
    let note = format!("the cluster exists, its root admins are {admins}");
    EventSpec::normal("Bootstrapped", "Bootstrap".to_owned(), note)
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "kube's error policy signature takes owned arguments"
)]
fn error_policy(cluster: Arc<ConfmanCluster>, error: &Error, context: Arc<Context>) -> Action {
    let uid = cluster.uid().unwrap_or_default();
    let delay = context.backoffs.next_error_delay(error, &uid);
    let (cluster, error) = (cluster.name_any(), with_causes(error));
    tracing::warn!(cluster, error, ?delay, "retrying a cluster");
    Action::requeue(delay)
}
