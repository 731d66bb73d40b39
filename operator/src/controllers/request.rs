//! The `PublishRequest` controller. Reconciles are admitted by the `FairQueue`, and each has four steps:
//!
//! 1. `observe` reads the object and the cluster's view of the request.
//! 2. `plan` decides whether to submit the request, or which reviews to relay.
//! 3. `execute` has admission sign the stamps, and sends the commands to the nodes, which accept or reject them.
//! 4. `status` and `events` report the result.
//!
//! A finished request is then archived, and leaves the watch.
//!
//! `view` is the request as the nodes have recorded it, and a `RequestSummary` is the reduced object in the watch
//! cache. A request is *final* once it is published or closed, and *delivering* while a rollout may still change its
//! `Delivered` condition. It is *synced* if `synced_requests` remembers the resource version and the view for which its
//! status was computed. A reconcile is skipped while both stay the same.

mod approvals;
pub(crate) mod archive;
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
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::{Plan, RelayResult, RequestLookup};
use self::observe::Observation;
pub(crate) use self::requeue::RESYNC_INTERVAL;
use crate::controllers::delivery;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::rollout_phase::has_rollouts;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::revisions::DeclarationChange;
use crate::runtime::context::Context;
use crate::runtime::{conditions, watches};
use crate::telemetry::metrics::ControllerKind;
use crate::uid_map::Forget as _;

const MAX_CONCURRENT_RECONCILES: u16 = 16;

/// Builds the controller. It does not filter events by generation, because reviews are written to the status, which
/// leaves the generation unchanged.
pub(crate) fn build_controller(client: &Client, context: &Context) -> Controller<RequestSummary> {
    let (upgraded, crd_upgrades) = futures::channel::mpsc::unbounded();
    let events = archive::watch_unarchived(context.watched_api(client), archive::SELECTOR_RETRY_INTERVAL, upgraded);
    context.request_changes.cache(events).reconcile_all_on(crd_upgrades)
}

pub(crate) async fn run(
    controller: Controller<RequestSummary>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let store = controller.store();
    let (revisions, synced_requests) = (context.declaration_cache.clone(), context.synced_requests.clone());

    // When a `ConfigNamespace` is declared again, reconcile its open requests. On any change to it, reconcile its
    // requests that are being rolled out.
    let caches = context.stores.clone();
    let namespace_dependents = move |config_namespace: &ConfigNamespace| {
        // Tells whether its cluster ID, revision or freeze has changed since the previous event.
        let change = revisions.record(config_namespace);
        let (namespace, name) = (config_namespace.namespace(), config_namespace.name_any());
        let crash_looping = delivery::crash_looping_revisions(config_namespace).unwrap_or_default();
        let status = config_namespace.status.as_ref().filter(|it| has_rollouts(it));
        let unfinished = status.map(delivery::unfinished_revisions);

        // A request also reports the rollouts of the descendants that inherit its change.
        let is_inherited = |summary: &RequestSummary| {
            let Some(unfinished) = &unfinished else { return false };
            (summary.status.is_delivering || summary.status.recorded.iter().any(|it| unfinished.contains(&it.index)))
                && caches
                    .namespace_of(summary)
                    .is_some_and(|own| delivery::is_below(config_namespace, &own))
        };

        let needs_reconcile = |summary: &RequestSummary| {
            if is_inherited(summary) {
                synced_requests.by_uid.forget(&summary.uid().unwrap_or_default());
                return true;
            }

            // Pods can begin to crash after the bake. That changes neither the request's object nor its view, so the
            // request must also be forgotten as synced.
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
    let (requests, stores, backoffs) = (controller.store(), context.stores.clone(), context.backoffs.clone());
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
        .reconcile_on(context.namespace_changes.triggers(namespace_dependents))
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
        context.request_queue.forget(&namespace, &summary.name_any());
        context.backoffs.reset(&uid);
        return Ok(action);
    }
    // The request is now queued, and the queue triggers it again when its turn comes.
    if !context.request_queue.admit_or_enqueue(&summary) {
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
    /// Retry with exponential backoff: the request waits for something that no event reports.
    Backoff,
    Scheduled(Action),
}

/// The fast path. Returns the requeue action if neither the object nor the cluster's view has changed since the last
/// sync, and `None` if a full reconcile is needed.
async fn skip_if_synced(summary: &RequestSummary, uid: &str, context: &Context) -> Option<Action> {
    // The watch has archived requests only if its selector was refused.
    if summary.status.archived {
        return Some(Action::await_change());
    }
    let (synced, now) = (&context.synced_requests, jiff::Timestamp::now());
    // The progress of a rollout is in the status of `ConfigNamespace`s, which this check does not compare.
    if summary.status.is_delivering || !synced.is_unchanged(uid, summary.resource_version().as_deref()) {
        return None;
    }

    let mut archive_delay = None;
    if summary.is_final() {
        // Without a delay, the request is due to be archived, which only a full reconcile does.
        archive_delay = Some(archive::delay(summary, &context.stores, now)?);
        let may_be_undone = summary.is_undoable(now) || summary.latest_undo_until().is_some_and(|end| now <= end);
        // An undo over HTTP changes only the view, so the nodes are asked below for as long as one is possible.
        if !may_be_undone {
            return archive_delay.map(Action::requeue);
        }
    }
    if waits_for_cluster(summary, context) {
        return Some(Action::requeue(RESYNC_INTERVAL));
    }

    // On an error, fall through to a full reconcile, which reports it.
    let id = RequestId::parse(uid).ok()?;
    let found = Box::pin(observe::look_up(summary, &id, context)).await.ok()?;
    let RequestLookup::Found(view) = found.view else {
        return None;
    };
    let is_current = found.path.is_none_or(|path| path == view.namespace) && synced.matches_view(uid, &view);
    let delay = requeue::next_delay(&view, now).or(archive_delay);
    delay.filter(|_| is_current).map(Action::requeue)
}

/// Whether the request's cluster is known to be down. If so, this also arranges for the request to be triggered when
/// the cluster is back, so it needs no backoff.
fn waits_for_cluster(summary: &RequestSummary, context: &Context) -> bool {
    let cluster = context.stores.cluster_of(summary);
    cluster.is_some_and(|cluster| context.waits_for(&cluster))
}

/// Runs the four steps, and then deletes the object for an erasure, requeues it, or archives it.
async fn reconcile_request(summary: &RequestSummary, context: &Context) -> Result<Requeue, Error> {
    let (now, uid) = (conditions::now(), summary.uid().unwrap_or_default());
    let (observed, client) = match observe::observe(summary, context).await? {
        Observation::Deleted => {
            context.forget(&uid);
            return Ok(Requeue::Scheduled(Action::await_change()));
        }
        Observation::Unreadable(why) => {
            status::write(summary, None, None, &status::unreadable_status(summary, &why), context).await?;
            return Ok(Requeue::Scheduled(Action::requeue(RESYNC_INTERVAL)));
        }
        Observation::Complete(observed, client) => (observed, client),
    };
    let plan = plan::plan(&observed);
    let result = execute::execute(&plan, &observed, client.as_ref(), context).await;
    let (old, read_version) = (observed.object.status.as_ref(), observed.object.resource_version());
    // If admission cannot sign, the status says so before the error is returned and retried.
    if let Err(Error::Unsigned { reason, message }) = &result
        && let Some(status) = status::awaiting_signature_status(&observed, Cause::from_code(reason, message), &now)
    {
        status::write(summary, read_version.clone(), old, &status, context).await?;
    }
    let result = result?;
    // The resource version at which the object has the computed status. It stays `None` if there is no such status, or
    // if someone else has written in between, perhaps a new review.
    let mut written_version = None;
    if let Some(mut status) = status::compute_status(&observed, &plan, &result, &now) {
        let view = result.request.as_ref();
        // Adds the `Delivered` condition, and tells whether a temporary change has just expired before its rollout.
        let expired_in_queue =
            delivery::add_to_request_status(&mut status, &observed.object, view, client.as_ref(), context).await?;
        written_version = status::write(summary, read_version.clone(), old, &status, context).await?;
        for event in events::new_events(&old.cloned().unwrap_or_default(), &status, expired_in_queue) {
            context.publish_event(&observed.object, event).await;
        }
    }
    let view = result.request.as_ref();
    // The object is deleted if it holds something that was erased or has expired. The result is true if that must wait.
    if let Some(view) = view
        && Box::pin(erased::delete_or_postpone(summary, &observed.object, view, context)).await?
    {
        return Ok(Requeue::Backoff);
    }

    // A synced request skips its reconciles, so one that still has something to retry must not be marked as synced.
    if let (Some(version), Some(view)) = (&written_version, view)
        && !result.needs_timed_retry()
        && !matches!(plan, Plan::Wait(_))
    {
        context.synced_requests.remember(&uid, version.clone(), view);
    }
    if let Some(requeue) = next_reconcile(summary, &plan, &result, context) {
        return Ok(requeue);
    }

    // The summary says whether the request can be archived only if this reconcile has found nothing to change. Otherwise
    // the change triggers another one.
    if written_version != summary.resource_version() {
        return Ok(Requeue::Scheduled(Action::requeue(RESYNC_INTERVAL)));
    }
    if let Some(delay) = archive::delay(summary, &context.stores, jiff::Timestamp::now()) {
        return Ok(Requeue::Scheduled(Action::requeue(delay)));
    }
    archive::archive(summary, context).await?;
    Ok(Requeue::Scheduled(Action::await_change()))
}

/// Decides when to reconcile a request again. Returns `None` if it is finished, and only waits to be archived.
fn next_reconcile(summary: &RequestSummary, plan: &Plan, result: &RelayResult, context: &Context) -> Option<Requeue> {
    let after = |delay: Duration| Requeue::Scheduled(Action::requeue(delay));
    let on_event = Requeue::Scheduled(Action::await_change());
    if let Plan::Wait(Cause { reason, .. }) = plan {
        #[expect(clippy::wildcard_enum_match_arm, reason = "no event ends any other wait")]
        return match reason {
            Reason::NamespaceMissing | Reason::ClusterMissing if summary.is_final() => None,
            Reason::NamespaceNotReady if summary.is_final() => Some(after(RESYNC_INTERVAL)),
            Reason::NamespaceMissing | Reason::NamespaceNotReady => Some(on_event),
            Reason::ClusterUnavailable if waits_for_cluster(summary, context) => Some(after(RESYNC_INTERVAL)),
            _ => Some(Requeue::Backoff),
        };
    }

    if result.obstacle().is_some() {
        return Some(after(requeue::OBSTACLE_INTERVAL));
    }
    match &result.request {
        Some(view) => requeue::next_delay(view, jiff::Timestamp::now()).map(after),
        None if result.needs_timed_retry() => Some(after(RESYNC_INTERVAL)),
        // Each attempt is an entry in the Raft log. The change stream triggers the next when its refusal may have cleared.
        None => Some(on_event),
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::context::tests::context_with_unresponsive_api;

    #[tokio::test]
    async fn refusal_is_retried_on_a_timer_only_if_no_event_reports_its_end() {
        let (context, _api_server) = context_with_unresponsive_api();
        let action_after = |reason: Reason| {
            let result = RelayResult {
                rejection: Some(reason.with("no")),
                ..RelayResult::default()
            };
            match next_reconcile(&RequestSummary::default(), &Plan::Close, &result, &context) {
                Some(Requeue::Scheduled(action)) => Some(action),
                Some(Requeue::Backoff) | None => None,
            }
        };
        for reason in [Reason::Forbidden, Reason::ValidationFailed] {
            assert_eq!(action_after(reason), Some(Action::await_change()));
        }
        assert_eq!(action_after(Reason::Frozen), Some(Action::requeue(RESYNC_INTERVAL)));
    }
}
