//! The `ConfigSet` controller. It creates one `PublishRequest` for each edit, withdraws the requests of earlier edits,
//! and reports in the status whether the live values equal the spec. It never republishes on drift.
//!
//! An edit is one change of the set's spec, which admission stamps in `spec.edit`. `EditState` in `model.rs` says how
//! far the latest one has come. Sets depend on each other: siblings, the sets of one `ConfigNamespace`, can take keys
//! over from each other, and an edit that prunes a key waits for the sets above or below that have yet to publish it
//! (its suppliers).

mod execute;
mod model;
mod observe;
mod order;
mod ownership;
mod plan;
mod status;

use std::sync::Arc;
use std::time::Duration;

use confman_crds::ConfigNamespace;
use futures::channel::mpsc;
use futures::{StreamExt as _, TryStreamExt as _};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::{self, ObjectRef};
use kube::runtime::watcher::{Event, watcher};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::EditState;
pub(super) use self::order::find_premature_deletes;
use crate::controllers::delivery;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;
use crate::runtime::{conditions, patch, watches};
use crate::telemetry::metrics::ControllerKind;

const MAX_CONCURRENT_RECONCILES: u16 = 4;
const RESYNC_INTERVAL: Duration = Duration::from_mins(5);

/// Builds the controller, which caches only a summary of each `ConfigSet`, without its values.
pub(crate) fn build_controller(client: &Client, context: &Context) -> Controller<ConfigSetSummary> {
    let (sets, writer) = reflector::store::<ConfigSetSummary>();
    let (sender, dependents) = mpsc::unbounded();
    // These triggers come from the watch that fills the cache, in the same poll, so that a triggered set always finds the
    // change there.
    let cached = sets.clone();
    let trigger_dependents = move |event: &Event<ConfigSetSummary>| {
        let changed = match event {
            Event::Apply(new)
                if cached
                    .get(&ObjectRef::from_obj(new))
                    .is_none_or(|old| new.has_news_since(&old)) =>
            {
                new
            }
            Event::Delete(deleted) => deleted,
            Event::Apply(_) | Event::Init | Event::InitApply(_) | Event::InitDone => return,
        };
        let affected = cached.state_filter(|set| set.is_sibling_of(changed) || order::may_wait_for(set, changed));
        for set in watches::object_refs(&affected) {
            // Sending fails only if the controller has stopped.
            let _ = sender.unbounded_send(set);
        }
    };
    let events = watcher(context.watched_api(client), watches::config()).inspect_ok(trigger_dependents);
    Controller::for_stream(events.reflect(writer).applied_objects(), sets)
        .reconcile_on(dependents)
        .trigger_backoff(watches::ConstantBackoff)
}

pub(crate) async fn run(
    controller: Controller<ConfigSetSummary>,
    _client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let owning_set = |request: &RequestSummary| {
        let namespace = request.namespace().unwrap_or_default();
        let set = request.spec.config_set_ref.as_ref();
        set.map(|set| ObjectRef::new(&set.name).within(&namespace))
    };

    let (sets, backoffs) = (controller.store(), context.backoffs.clone());
    // A change of a `ConfigNamespace` triggers only those of its sets whose status it can change: those whose delivery
    // is unfinished, all if pods are crash-looping or the path is deleted, those that were published to another path,
    // and those in backoff, which may be waiting for it.
    let namespace_dependents = move |namespace: &ConfigNamespace| {
        let is_crash_looping = delivery::crash_looping_revisions(namespace).is_some();
        let is_deleted = observe::find_deletion(namespace).is_some();
        watches::object_refs(&sets.state_filter(|set| {
            set.targets_namespace(namespace.metadata.namespace.as_ref(), &namespace.name_any())
                && (set.status.is_delivering
                    || is_crash_looping
                    || is_deleted
                    || set
                        .status
                        .published_path
                        .iter()
                        .any(|path| *path != namespace.spec.path)
                    || backoffs.retry_count(&set.uid().unwrap_or_default()) > 0)
        }))
    };

    controller
        .reconcile_on(context.request_changes.triggers(owning_set))
        .reconcile_on(context.namespace_changes.triggers(namespace_dependents))
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.evict_if_not_found(&error);
                tracing::debug!(error = with_causes(&error), "the controller of ConfigSets");
            }
        })
        .await;
}

async fn reconcile(summary: Arc<ConfigSetSummary>, context: Arc<Context>) -> Result<Action, Error> {
    let work = Box::pin(reconcile_config_set(&summary, &context));
    let work = context.record_reconcile(ControllerKind::ConfigSet, summary.as_ref(), work);
    let result = work.await;
    if let Err(error) = &result {
        context.publish_failure_event(summary.as_ref(), error).await;
    }
    let uid = summary.uid().unwrap_or_default();
    let Some(delay) = result? else {
        return Ok(Action::requeue(context.backoffs.next_delay(&uid)));
    };
    context.backoffs.reset(&uid);
    Ok(Action::requeue(delay))
}

/// Returns the delay until the next reconcile. `None` if the set is waiting for its `ConfigNamespace` or cluster, and
/// should be retried with backoff.
async fn reconcile_config_set(summary: &ConfigSetSummary, context: &Context) -> Result<Option<Duration>, Error> {
    // What a set prunes, and when, depends on the other sets and on their namespaces.
    if context.stores.namespaces.wait_until_ready().await.is_err() {
        return Ok(None);
    }
    // Read the progress of the rollouts before the live values. Newer progress could be that of an undo, and make the
    // set look successful.
    let reach = delivery::Reach::of(summary, &context.stores);
    let Some((observed, client)) = Box::pin(observe::observe(summary, context)).await? else {
        // The set is deleted or terminating.
        return Ok(Some(RESYNC_INTERVAL));
    };
    // If `waits_for` is true, the set is reconciled when its cluster is back, however long its backoff has grown. An
    // unchanged set stays `Ready` meanwhile, and needs no retry.
    let awaits_cluster = observed.is_unreachable() && observed.cluster.iter().any(|cluster| context.waits_for(cluster));
    if awaits_cluster && observed.is_at_rest() {
        return Ok(Some(RESYNC_INTERVAL));
    }

    // The first plan may ask for a renewal, which has admission stamp the edit again with other keys to prune. If
    // admission refuses, plan again without that option.
    let mut plan = plan::plan(&observed, true);
    if let EditState::NeedsRenewal(deletes) = &plan.edit_state {
        if execute::renew(&observed.set, deletes, context).await? {
            // The new generation triggers the next reconcile.
            return Ok(Some(RESYNC_INTERVAL));
        }
        plan = plan::plan(&observed, false);
    }

    // `late_keys` are those of requests that were published before they could be withdrawn. `managed_keys` are all keys
    // that the set may prune later. The nodes keep a record of them, which outlives the object.
    let late_keys = execute::execute(&plan, &observed, client.as_ref(), context).await?;
    let managed_keys = plan.ownership.keys_after(&observed, &plan.edit_state, late_keys);
    let command = plan.ownership.to_command(&observed, &managed_keys);
    if let Some((command, client)) = command.zip(client.as_ref()).filter(|_| observed.comparison.is_ok()) {
        execute::record_keys(&command, client).await?;
    }

    let old = observed.set.status.as_ref();
    let mut new = status::compute_status(&observed, &plan, &managed_keys, &conditions::now());
    let current = observed.current_request.as_ref();
    // The present cluster could not be asked, or lacks the edit. `earlier_cluster_id` is set if the edit was made for a
    // cluster that has since been restored or recreated.
    let is_unconfirmed = matches!(plan.edit_state, EditState::Wait(_) | EditState::Lost(_));
    if is_unconfirmed && observed.earlier_cluster_id().is_some() {
        // What an earlier cluster has delivered says nothing about this one.
        new.delivery.clear();
    } else {
        delivery::add_to_set_status(&mut new, &observed.set, current, client.as_ref(), context).await?;
    }
    // `poll` is set while a rollout keeps `Succeeded` from being true, since no event of a descendant triggers a set.
    let poll = delivery::add_succeeded(&mut new, old, reach.as_ref(), client.as_ref()).await;
    new.summary = conditions::summarise(&new.conditions);
    let api = context.namespaced_api::<ConfigSetSummary>(&summary.namespace().unwrap_or_default());
    patch::patch_status(&api, summary, old, &new).await?;
    // The views at and below a new set may have to wait for it, until it has published.
    if old.is_none_or(|old| old.published_edit.is_none() && new.published_edit.is_some()) {
        trigger_unfilled_views(&observed, context);
    }
    if let Some(event) = status::status_event(old, &new) {
        context.publish_event(&observed.set, event).await;
    }

    if let EditState::AwaitsCommit(rest) = plan.edit_state {
        return Ok(Some(rest));
    }
    // The advice for a drifted set changes once its namespace has no held `ConfigMap`s. Keep the set in backoff, so
    // that a change of its `ConfigNamespace` triggers it.
    let is_held = observed.recovery.command.is_some() && matches!(plan.edit_state, EditState::Drifted(_));
    // A wait for suppliers is retried too. It can end without an event for this set, as when a namespace changes, or a
    // set for which a supplier waits in turn.
    let is_waiting = is_unconfirmed || is_held || plan.edit_state == EditState::AwaitsSuppliers;
    Ok((!is_waiting).then_some(poll.unwrap_or(RESYNC_INTERVAL)))
}

fn trigger_unfilled_views(observed: &model::Observed, context: &Context) {
    let (Some(path), Some(cluster)) = (&observed.path, &observed.cluster) else {
        return;
    };
    let is_affected = |object: &ConfigNamespace| {
        object.spec.path.starts_with(path.as_str())
            && object.status.as_ref().and_then(|status| status.keys) <= Some(0)
            && ClusterNames::referred_to_by(object) == *cluster
    };
    for object in context.stores.namespaces.state_filter(is_affected) {
        context.backlog.push(&object);
    }
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "kube's error policy signature takes owned arguments"
)]
fn error_policy(summary: Arc<ConfigSetSummary>, error: &Error, context: Arc<Context>) -> Action {
    let uid = summary.uid().unwrap_or_default();
    let delay = context.backoffs.next_error_delay(error, &uid);
    let (config_set, error) = (summary.name_any(), with_causes(error));
    tracing::warn!(config_set, error, ?delay, "a ConfigSet is retried");
    Action::requeue(delay)
}

#[cfg(test)]
mod tests {
    use axum::extract::RawQuery;
    use serde_json::json;

    use super::*;
    use crate::runtime::context::tests::context_with_unresponsive_api;

    async fn list_nothing(RawQuery(query): RawQuery) -> String {
        if query.is_some_and(|query| query.contains("watch=true")) {
            std::future::pending::<()>().await;
        }
        json!({"metadata": {"resourceVersion": "1"}, "items": []}).to_string()
    }

    #[tokio::test]
    async fn deleted_set_is_evicted_from_the_caches() {
        let (context, listener) = context_with_unresponsive_api();
        listener.set_nonblocking(true).expect("a socket");
        let listener = tokio::net::TcpListener::from_std(listener).expect("a listener");
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(list_nothing)).into_future());

        let mut deleted = ObjectRef::new("shop").within("apps");
        deleted.extra.uid = Some("u".to_owned());
        context.backoffs.next_delay("u");
        let context = Arc::new(context);
        let sets = build_controller(&context.client, &context).reconcile_on(futures::stream::iter([deleted]));
        let stop = CancellationToken::new();
        let running = Box::pin(run(sets, &context.client, Arc::clone(&context), stop));
        let evicted = async {
            while context.backoffs.retry_count("u") > 0 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::select! {
            () = running => unreachable!("the controller was not stopped"),
            waited = tokio::time::timeout(Duration::from_secs(10), evicted) => waited.expect("the set is evicted"),
        }
    }
}
