//! The `PublishRequest` controller. Reconciles are admitted by the `FairQueue`, and each has four steps:
//!
//! 1. `observe` reads the object and the cluster's view of the request.
//! 2. `plan` decides whether to submit the request, or which reviews to relay.
//! 3. `execute` has admission sign the stamps, and sends the commands to the nodes, which accept or reject them.
//! 4. `status` and `events` report the result.

mod approvals;
mod erased;
mod events;
mod execute;
mod model;
mod observe;
mod plan;
mod requeue;
mod status;

use std::sync::Arc;
use std::time::Duration;

use confman_api::ids::RequestId;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::Plan;
use self::observe::Observation;
pub(crate) use self::requeue::RESYNC_INTERVAL;
pub use crate::compat::in_controllers_request::*;
use crate::controllers::delivery;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::Cause;
use crate::rollout_phase::has_rollouts;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::revisions::DeclarationChange;
use crate::runtime::context::Context;
use crate::runtime::{conditions, connect, watches};
use crate::telemetry::metrics::ControllerKind;
use crate::uid_map::Forget as _;

const MAX_CONCURRENT_RECONCILES: u16 = 16;

/// Page size for lists. It is small, because each object may contain its value twice, and the client buffers a page
/// twice.
const LIST_PAGE_SIZE: u32 = 50;

/// Builds the controller. It does not filter events by generation, because reviews are written to the status, which
/// leaves the generation unchanged.
pub fn build_controller(client: &Client, context: &Context) -> Controller<RequestSummary> {
    let config = watches::config().page_size(LIST_PAGE_SIZE);
    Controller::new(context.watched_api::<RequestSummary>(client), config).trigger_backoff(watches::ConstantBackoff)
}

pub async fn run(
    controller: Controller<RequestSummary>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let store = controller.store();
    let (revisions, synced_requests) = (context.declaration_cache().clone(), context.synced_requests().clone());
    // When a `ConfigNamespace` is declared again, reconcile its open requests. On any change to it, reconcile its
    // requests that are being rolled out.
    let caches = context.stores().clone();
    let namespace_dependents = move |config_namespace: ConfigNamespace| {
        let change = revisions.record(&config_namespace);
        let (namespace, name) = (config_namespace.namespace(), config_namespace.name_any());
        let crash_looping = delivery::crash_looping_revisions(&config_namespace).unwrap_or_default();
        let status = config_namespace.status.as_ref().filter(|it| has_rollouts(it));
        let unfinished = status.map(delivery::unfinished_revisions);
        // A request also reports the rollouts of the descendants that inherit its change.
        let is_inherited = |summary: &RequestSummary| {
            let Some(unfinished) = &unfinished else { return false };
            let own = ObjectRef::new(&summary.spec.namespace_ref.name).within(&summary.namespace().unwrap_or_default());
            (summary.status.is_delivering || summary.status.recorded.iter().any(|it| unfinished.contains(&it.index)))
                && caches
                    .namespaces
                    .get(&own)
                    .is_some_and(|own| delivery::is_below(&config_namespace, &own))
        };
        let needs_reconcile = |summary: &RequestSummary| {
            if is_inherited(summary) {
                synced_requests.by_uid.forget(&summary.uid().unwrap_or_default());
                return true;
            }
            let mut steps = summary.status.recorded.iter();
            let is_crash_looping = steps.any(|step| crash_looping.contains(&step.index));
            if is_crash_looping {
                synced_requests.by_uid.forget(&summary.uid().unwrap_or_default());
            }
            let is_affected = match change {
                DeclarationChange::None => false,
                DeclarationChange::Declaration => !summary.is_final(),
                // A restored cluster may have lost requests that were already decided.
                DeclarationChange::Cluster => true,
            };
            (summary.status.is_delivering || is_affected || is_crash_looping)
                && summary.namespace() == namespace
                && summary.spec.namespace_ref.name == name
        };
        watches::object_refs(&store.state_filter(needs_reconcile))
    };
    // When a cluster is available, reconcile its requests that are in backoff, including those in other Kubernetes
    // namespaces.
    let (requests, stores, backoffs) = (controller.store(), context.stores().clone(), context.backoffs.clone());
    let cluster_dependents = move |cluster: ConfmanCluster| {
        let (names, is_serving) = (ClusterNames::for_cluster(&cluster), is_available(&cluster));
        let needs_reconcile = |summary: &RequestSummary| {
            is_serving
                && backoffs.retry_count(&summary.uid().unwrap_or_default()) > 0
                && stores.may_target(summary, &names)
        };
        watches::object_refs(&requests.state_filter(needs_reconcile))
    };
    controller
        .watches(context.watched_api(client), watches::config(), cluster_dependents)
        .watches(context.watched_api(client), watches::config(), namespace_dependents)
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.evict_if_not_found(&error);
                tracing::debug!(error = with_causes(&error), "the controller of requests");
            }
        })
        .await;
}

fn is_available(cluster: &ConfmanCluster) -> bool {
    let status = cluster.status.as_ref();
    status.is_some_and(|status| conditions::is_true(&status.conditions, "Available"))
}

async fn reconcile(summary: Arc<RequestSummary>, context: Arc<Context>) -> Result<Action, Error> {
    let uid = summary.uid().unwrap_or_default();
    if let Some(action) = skip_if_synced(&summary, &uid, &context).await {
        // No reconcile is needed, so release the request's slot in the fair queue, if it had one.
        let namespace = summary.namespace().unwrap_or_default();
        context.request_queue().forget(&namespace, &summary.name_any());
        context.backoffs.reset(&uid);
        return Ok(action);
    }
    if !context.request_queue().admit_or_enqueue(&summary) {
        return Ok(Action::requeue(RESYNC_INTERVAL));
    }
    let work = Box::pin(reconcile_request(&summary, &context));
    let work = context.record_reconcile(ControllerKind::PublishRequest, summary.as_ref(), work);
    let result = work.await;
    if let Err(error) = &result {
        context.publish_failure_event(summary.as_ref(), error).await;
    }
    match result? {
        Requeue::Backoff => Ok(Action::requeue(context.backoffs.next_delay(&uid))),
        Requeue::Scheduled(action) => {
            context.backoffs.reset(&uid);
            Ok(action)
        }
    }
}

/// When to reconcile a `PublishRequest` again.
enum Requeue {
    /// Retry with exponential backoff: the request waits for another object, and the event for that object's change may
    /// be missed.
    Backoff,
    Scheduled(Action),
}

/// The fast path. Returns the requeue action if neither the object nor the cluster's view has changed since the last
/// sync, and `None` if a full reconcile is needed.
async fn skip_if_synced(summary: &RequestSummary, uid: &str, context: &Context) -> Option<Action> {
    let synced = context.synced_requests();
    if summary.status.is_delivering || !synced.is_unchanged(uid, summary.resource_version().as_deref()) {
        return None;
    }
    if summary.is_final() && summary.undo_until().is_none() {
        return Some(requeue_or_evict(None, uid, context));
    }
    let namespace = summary.namespace().unwrap_or_default();
    let connection = connect::to_namespace(&namespace, &summary.spec.namespace_ref.name, context).await;
    let (Ok(Ok(connection)), Ok(id)) = (connection, RequestId::parse(uid)) else {
        return None;
    };
    // On an error, fall through to a full reconcile, which reports it.
    let view = connection.client.get_publish_request(&id).await.ok().flatten();
    let view = view.filter(|view| view.namespace == connection.path && synced.matches_view(uid, view))?;
    let delay = requeue::next_delay(&view, jiff::Timestamp::now());
    Some(requeue_or_evict(delay, uid, context))
}

async fn reconcile_request(summary: &RequestSummary, context: &Context) -> Result<Requeue, Error> {
    let (now, uid) = (conditions::now(), summary.uid().unwrap_or_default());
    let (observed, client) = match observe::observe(summary, context).await? {
        Observation::Deleted => return Ok(Requeue::Scheduled(requeue_or_evict(None, &uid, context))),
        Observation::Unreadable(why) => {
            status::write(summary, None, None, &status::unreadable_status(summary, &why), context).await?;
            return Ok(Requeue::Scheduled(Action::requeue(RESYNC_INTERVAL)));
        }
        Observation::Complete(observed, client) => (observed, client),
    };
    let plan = plan::plan(&observed);
    let result = execute::execute(&plan, &observed, client.as_ref(), context).await;
    let (old, read_version) = (observed.object.status.as_ref(), observed.object.resource_version());
    if let Err(Error::Unsigned { reason, message }) = &result
        && let Some(status) = status::awaiting_signature_status(&observed, Cause::from_code(reason, message), &now)
    {
        status::write(summary, read_version.clone(), old, &status, context).await?;
    }
    let result = result?;
    let mut written_version = None;
    if let Some(mut status) = status::compute_status(&observed, &plan, &result, &now) {
        let view = result.request.as_ref();
        let expired_in_queue =
            delivery::add_to_request_status(&mut status, &observed.object, view, client.as_ref(), context).await?;
        written_version = status::write(summary, read_version.clone(), old, &status, context).await?;
        for event in events::new_events(&old.cloned().unwrap_or_default(), &status, expired_in_queue) {
            context.publish_event(&observed.object, event).await;
        }
    }
    let view = result.request.as_ref();
    if let Some(view) = view
        && Box::pin(erased::delete_or_postpone(summary, view, context)).await?
    {
        return Ok(Requeue::Backoff);
    }
    let delay = view.map_or(Some(RESYNC_INTERVAL), |request| {
        requeue::next_delay(request, jiff::Timestamp::now())
    });
    let delay = result.obstacle().map(|_| requeue::OBSTACLE_INTERVAL).or(delay);
    let requeue = match plan {
        Plan::Wait(..) => Requeue::Backoff,
        Plan::Deleting | Plan::Stall(..) | Plan::Submit(_) | Plan::Close | Plan::Relay(_) => {
            Requeue::Scheduled(requeue_or_evict(delay, &uid, context))
        }
    };
    // Record the request as synced only if another reconcile will follow; otherwise nothing would evict the cache
    // entry.
    let will_reconcile_again = delay.is_some() || written_version != read_version;
    if let (Some(version), Some(request), []) = (written_version, &result.request, result.refused_reviews.as_slice())
        && will_reconcile_again
        && !matches!(plan, Plan::Wait(_))
    {
        context.synced_requests().remember(&uid, version, request);
    }
    Ok(requeue)
}

/// Requeues after `delay`. `None` means that the request is finished: it is then evicted from the caches, and
/// reconciled again only if it changes.
fn requeue_or_evict(delay: Option<Duration>, uid: &str, context: &Context) -> Action {
    let Some(delay) = delay else {
        context.forget(uid);
        return Action::await_change();
    };
    Action::requeue(delay)
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "kube's error policy signature takes owned arguments"
)]
fn error_policy(summary: Arc<RequestSummary>, error: &Error, context: Arc<Context>) -> Action {
    let uid = summary.uid().unwrap_or_default();
    let delay = context.backoffs.next_error_delay(error, &uid);
    let (request, error) = (summary.name_any(), with_causes(error));
    tracing::warn!(request, error, ?delay, "retrying a request");
    Action::requeue(delay)
}
