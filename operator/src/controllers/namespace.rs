//! The `ConfigNamespace` controller. Each reconcile:
//!
//! 1. `observe` reads the namespace from the cluster, and its schema from a `ConfigMap` if it has one.
//! 2. `plan` compares that with the spec.
//! 3. `execute` declares the namespace in the cluster, with the signed stamp of the spec's author.
//! 4. `sync` relays reviews, and writes the projected `ConfigMap`s, the webhook secrets and the cluster's CA.
//! 5. `status` writes the conditions and counts.
//!
//! To declare a namespace is to send its settings to the nodes. The object is declared once they have accepted it for
//! the first time, which sets `status.revision`. The backlog is a low-priority queue for reconciles that come in bulk,
//! such as those of new objects, so that they do not delay an edit of another object.

mod adoption;
mod ancestors;
mod connection;
mod deleted;
mod execute;
mod failed_deploys;
mod first_values;
mod freeze;
mod inventory;
mod model;
mod observe;
mod plan;
mod projection;
mod schema;
mod status;
mod sync;
mod webhook;

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::principal::Principal;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate::config_map::LAST_APPLIED_ANNOTATION;
use confman_translate::reader_rollout::has_restart_stage;
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::{ClusterView, DeclareResult, Plan, is_ready_and_current};
use self::sync::SyncResult;
use crate::config_map::manual_changes;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::runtime::context::{Context, EventSpec};
use crate::runtime::{backlog, conditions, watches};
use crate::telemetry::metrics::ControllerKind;
use crate::uid_map::Forget as _;

/// Half of the slots stay free of bulk work.
const MAX_CONCURRENT_RECONCILES: u16 = 2 * backlog::CONCURRENCY;
/// Interval of the periodic reconcile, which catches changes that no watch reported.
const RESYNC_INTERVAL: Duration = Duration::from_mins(5);
/// Among many objects, those whose `ConfigMap`s the rollout controller writes are resynced this far apart on average.
const RESYNC_SPACING: Duration = Duration::from_secs(9);
const MAX_RESYNC_INTERVAL: Duration = Duration::from_mins(30);
/// Delay before retrying a rate-limited status update that changes only the key and request counts. It is long because
/// each retry makes the cluster count again.
const COUNTS_RETRY_DELAY: Duration = Duration::from_secs(30);

/// Builds the controller, whose cache all others share. It leaves out the metadata that is as large as the object itself.
pub(crate) fn build_controller(client: &Client, context: &Context) -> Controller<ConfigNamespace> {
    let events = watcher(context.watched_api::<ConfigNamespace>(client), watches::config());
    context.namespace_changes.cache(events.modify(|object| {
        object.metadata.managed_fields = None;
        object.annotations_mut().remove(LAST_APPLIED_ANNOTATION);
    }))
}

pub(crate) async fn run(
    controller: Controller<ConfigNamespace>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let store = controller.store();
    // Trigger a cluster's namespaces when it is bootstrapped, becomes available again, or gets a new cluster ID.
    let cluster_dependents = move |cluster: ConfmanCluster| {
        let names = ClusterNames::for_cluster(&cluster);
        let id = cluster.status.and_then(|status| status.cluster_id);
        let is_affected = move |object: &ConfigNamespace| {
            ClusterNames::referred_to_by(object) == names
                && !(is_ready_and_current(object) && declared_cluster_id(object) == id.as_deref())
        };
        watches::object_refs(&store.state_filter(is_affected))
    };
    let waking = ancestors::woken_descendants(&context).for_each(|descendant| {
        context.backlog.push(&descendant);
        std::future::ready(())
    });

    let (store, (trigger, dispatched)) = (controller.store(), futures::channel::mpsc::unbounded());
    let reconciling = controller
        .reconcile_on(dispatched)
        .watches(context.watched_api(client), watches::config(), cluster_dependents)
        .with_config(Config::default().concurrency(MAX_CONCURRENT_RECONCILES))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.evict_if_not_found(&error);
                tracing::debug!(error = with_causes(&error), "the controller of namespaces");
            }
        });
    tokio::select! {
        () = reconciling => {}
        () = waking => {}
        () = context.backlog.dispatch(&store, &trigger) => {}
        () = connection::follow_offers(&context) => {}
        () = Box::pin(failed_deploys::keep_reporting(&context)) => {}
    }
}

fn declared_cluster_id(object: &ConfigNamespace) -> Option<&str> {
    object.status.as_ref()?.cluster_id.as_deref()
}

fn is_declared(object: &ConfigNamespace) -> bool {
    object.status.as_ref().is_some_and(|status| status.revision.is_some())
}

/// Moves the reconcile to the backlog if `object` is not declared yet, has only just been declared, or is new to this
/// process. A declared object that is triggered again while it waits there skips the queue.
fn defer_to_backlog(object: &ConfigNamespace, uid: &str, context: &Context) -> bool {
    if !is_declared(object) || take_first_status(object, uid, context) {
        context.backlog.push(object);
        return true;
    }
    // The log has no entry until this process has reconciled the object. `push` returns false if it is queued already.
    context.reconcile_log.by_uid.get_with(uid, |_| ()).is_none() && context.backlog.push(object)
}

/// Returns true once, for the trigger from the status write that made a new object ready. The change stream reports the
/// same declaration, and the backlog merges both into one reconcile.
fn take_first_status(object: &ConfigNamespace, uid: &str, context: &Context) -> bool {
    let generation = context.new_namespaces.with_entries(|all| all.remove(uid));
    generation.is_some() && generation == object.metadata.generation && is_ready_and_current(object)
}

fn record_whether_new(object: &ConfigNamespace, uid: &str, context: &Context) {
    if is_declared(object) {
        context.new_namespaces.forget(uid);
    } else {
        context
            .new_namespaces
            .set(uid, object.metadata.generation.unwrap_or_default());
    }
}

async fn reconcile(object: Arc<ConfigNamespace>, context: Arc<Context>) -> Result<Action, Error> {
    let uid = object.uid().unwrap_or_default();
    // A slot means that the backlog has started this reconcile. It must live until the end, since dropping it lets the
    // backlog start the next one.
    let slot = context.backlog.take_slot(&object);
    if slot.is_none() && defer_to_backlog(&object, &uid, &context) {
        return Ok(Action::await_change());
    }
    record_whether_new(&object, &uid, &context);
    let work = Box::pin(reconcile_namespace(&object, &context));
    let work = context.record_reconcile(ControllerKind::ConfigNamespace, object.as_ref(), work);
    let result = work.await;
    if let Err(error) = &result {
        context.publish_failure_event(object.as_ref(), error).await;
    }
    let (requeue, next_freeze_change) = result?;
    let delay = match requeue {
        Requeue::Backoff => context.backoffs.next_delay(&uid),
        Requeue::ShortBackoff => context.backoffs.next_user_action_delay(&uid),
        Requeue::After(delay) => {
            context.backoffs.reset(&uid);
            let Some(delay) = delay else {
                return Ok(Action::await_change());
            };
            delay
        }
    };
    Ok(Action::requeue(next_freeze_change.map_or(delay, |at| at.min(delay))))
}

fn resync_interval(object: &ConfigNamespace, context: &Context) -> Duration {
    // No watch reports a change to the Secret of a webhook.
    if !has_restart_stage(&object.spec) || !object.spec.webhooks.is_empty() {
        return RESYNC_INTERVAL;
    }
    let count = u32::try_from(context.stores.namespaces.len()).unwrap_or(u32::MAX);
    (RESYNC_SPACING * count).clamp(RESYNC_INTERVAL, MAX_RESYNC_INTERVAL)
}

/// When to reconcile a `ConfigNamespace` again.
enum Requeue {
    /// Retry with exponential backoff, because a path may be released, or a role granted, without any watch event.
    Backoff,
    /// Retry with a short backoff, so that a user's fix to an unwatched `ConfigMap` or Secret takes effect soon.
    ShortBackoff,
    /// Reconcile on the next change, and at the latest after this delay if there is one.
    After(Option<Duration>),
}

/// Returns when to requeue, and the delay until a freeze next begins or ends, which caps any requeue delay.
///
/// A stamp that cannot be signed, and an error of the sync or the inventory, are returned only after the status is
/// written.
async fn reconcile_namespace(
    object: &ConfigNamespace,
    context: &Context,
) -> Result<(Requeue, Option<Duration>), Error> {
    let (observed, client) = observe::observe(object, context).await?;
    let reachable = client
        .as_ref()
        .filter(|_| matches!(observed.view, ClusterView::Namespaces(..)));
    Box::pin(manual_changes::audit_changes(object, reachable, context)).await;
    let mut plan = plan::plan(&observed);
    let (result, signing_error) = match execute::execute(&plan, &observed, client.as_ref(), context).await {
        Err(Error::Unsigned { reason, message }) => {
            let cause = Cause::from_code(reason, &message);
            plan = Plan::Wait(cause.clone());
            // Treat this like a rejection, so that projections keep being updated with the settings that are in effect.
            let result = DeclareResult::Rejected(cause);
            (result, Some(Error::Unsigned { reason, message }))
        }
        result => (result?, None),
    };

    if let DeclareResult::Rejected(cause) = &result
        && cause.reason == Reason::NamespaceDeleted
    {
        Box::pin(deleted::wind_down(&observed, cause, context)).await?;
        return Ok((Requeue::After(Some(RESYNC_INTERVAL)), None));
    }

    // Defer a sync error, so that the result of the declaration still reaches the status.
    let sync_result = sync::sync_namespace(&observed, &result, client.as_ref(), context).await;
    let (mut synced, mut deferred_error) = match sync_result {
        Ok(synced) => (synced, signing_error),
        Err(error) => (SyncResult::default(), Some(error)),
    };

    // The inventory lists which `ConfigMap`s are written or held. `store` identifies the history of the nodes' data,
    // with which it compares them.
    let store = synced.live.as_ref().and_then(|live| live.store.as_ref());
    match Box::pin(inventory::observe(&observed, store, client.as_ref(), context)).await {
        Ok(Some(inventory)) => synced.record_inventory(object, inventory),
        Ok(None) => {}
        Err(error) => {
            // An empty result keeps the sync step's fields and conditions in the status as they are.
            synced = SyncResult::default();
            deferred_error.get_or_insert(error);
        }
    }

    // While the object awaits approval to claim an existing path, `live` has only that pending change, and no freeze.
    let live = synced.live.as_ref().filter(|_| !synced.is_adopting);
    let next_freeze_change = live.and_then(|live| freeze::next_transition_delay(live, jiff::Timestamp::now()));

    let mut resync_delay = if observed.awaited.is_empty() {
        resync_interval(object, context)
    } else {
        first_values::recheck_delay(object)
    };
    if let Some(status) = status::compute_status(&observed, &plan, &result, &synced, &conditions::now()) {
        if status::differs_in_counts_only(&observed, &status)
            && !context.count_update_limiter.try_acquire(Instant::now())
        {
            resync_delay = resync_delay.min(COUNTS_RETRY_DELAY);
        } else {
            status::write(&observed, &status, context).await?;
            let before = object.status.as_ref().map_or(&[][..], |old| &old.deploys);
            for event in adoption::failure_events(before, &status.deploys) {
                context.publish_event(object, event).await;
            }
        }
    }

    if let Some(event) = declaration_event(&plan, &result, &observed.view) {
        // Many new objects must neither lose their Events nor use up the rate limit for the Events of others.
        if matches!(result, DeclareResult::Declared(_)) && !is_declared(object) {
            context.publish_unlimited_event(object, event).await;
        } else {
            context.publish_event(object, event).await;
        }
    }

    if let Some(error) = deferred_error {
        return Err(error);
    }

    let is_waiting = matches!(
        (&plan, &result),
        (Plan::Wait(..) | Plan::Stall(..), _) | (_, DeclareResult::Rejected(..) | DeclareResult::Pending(_))
    );
    let is_unreachable = matches!(&plan, Plan::Wait(cause) if cause.reason == Reason::ClusterUnavailable);
    // An unchanged, ready object needs no retries while its cluster is down. If `waits_for` is true, it is reconciled
    // when the cluster is back.
    let is_at_rest = is_unreachable && is_ready_and_current(object);
    // Nor does one that its ancestor will wake.
    let awaits_ancestor = matches!(&plan, Plan::Wait(cause) if cause.reason == Reason::AncestorNotDeclared);
    let requeue = if awaits_ancestor || (is_at_rest && context.waits_for(&ClusterNames::referred_to_by(object))) {
        Requeue::After(Some(resync_delay))
    } else if is_waiting {
        Requeue::Backoff
    } else if synced.needs_polling() {
        Requeue::ShortBackoff
    } else {
        Requeue::After((plan != Plan::Deleting).then_some(resync_delay))
    };
    Ok((requeue, next_freeze_change))
}

/// Builds the Event for a declaration. It names the author only for a governance change, whose stamp the cluster has
/// verified; the author of other fields is unknown.
fn declaration_event(plan: &Plan, result: &DeclareResult, view: &ClusterView) -> Option<EventSpec> {
    let Plan::Declare(_, command) = plan else {
        return None;
    };
    let path = &command.path;
    let actor = Principal::from_kubernetes_username(&command.governance.statement.user.username);
    Some(match result {
        DeclareResult::NotSent => return None,
        DeclareResult::Declared(revision) if view.has_active_stamp(&command.governance) => {
            let note = format!("{path} is declared at index {revision}");
            EventSpec::normal("Declared", format!("Declare at {revision}"), note)
        }
        DeclareResult::Declared(revision) => {
            let note = format!("{actor} declared {path} at index {revision}");
            EventSpec::normal("Declared", format!("Declare at {revision} as {actor}"), note)
        }
        DeclareResult::Pending(request) => {
            let note = format!(
                "{actor} requests looser governance: {path} is unchanged until others approve publish request {request}"
            );
            EventSpec::normal("GovernancePending", format!("Declare as {actor}"), note)
        }
        // Name no author, since the stamp may be what is wrong.
        DeclareResult::Rejected(Cause { reason, message }) => {
            let note = format!("the cluster refuses {path}: {message}");
            EventSpec::warning(&reason.to_string(), "Declare".to_owned(), note)
        }
    })
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "kube's error policy signature takes owned arguments"
)]
fn error_policy(object: Arc<ConfigNamespace>, error: &Error, context: Arc<Context>) -> Action {
    let uid = object.uid().unwrap_or_default();
    let delay = context.backoffs.next_error_delay(error, &uid);
    let (namespace, error) = (object.name_any(), with_causes(error));
    tracing::warn!(namespace, error, ?delay, "retrying a namespace");
    Action::requeue(delay)
}

#[cfg(test)]
mod tests {
    use confman_api::digest::Digest;
    use confman_api::stamp::stamp_digest;
    use serde_json::json;

    use super::*;
    use crate::runtime::context::tests::context_with_unresponsive_api;

    #[tokio::test]
    async fn only_first_ready_status_of_unedited_object_is_deferred() {
        for (generation, ready, is_deferred) in [(1, "True", true), (2, "True", false), (1, "False", false)] {
            let (context, _api_server) = context_with_unresponsive_api();
            let object = json!({"metadata": {"name": "payments", "namespace": "team", "uid": "u", "generation": 1},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"}});
            let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            record_whether_new(&object, "u", &context);
            context.reconcile_log.begin(ControllerKind::ConfigNamespace, &object);

            let status = json!({"observedGeneration": 1, "revision": 7, "conditions": [{"type": "Ready",
                "status": ready, "reason": "Declared", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]});
            object.status = serde_json::from_value(status).expect("a status");
            object.metadata.generation = Some(generation);
            assert_eq!(defer_to_backlog(&object, "u", &context), is_deferred);
            let was_queued = !context.backlog.push(&object);
            assert_eq!(was_queued, is_deferred);
            assert!(
                !defer_to_backlog(&object, "u", &context),
                "a later trigger skips the queue"
            );
        }
    }

    #[test]
    fn declaration_event_names_only_verified_author() {
        let digest = format!("sha256:{}", "0".repeat(64));
        let command = json!({"claim": {"kubernetesNamespace": "config", "name": "payments", "uid": "u"}, "path": "/payments",
            "settings": {"governance": confman_api::namespace::Governance::inherited()},
            "governance": {"keyId": "k", "signature": "", "statement": {"clusterId": "c", "kubernetesNamespace": "config",
                "name": "payments", "path": "/payments", "governanceDigest": digest, "previous": null,
                "user": {"username": "ann", "uid": null, "groups": []}, "time": "2026-01-02T03:04:05.000Z"}}});
        let command: confman_api::internal::DeclareNamespace = serde_json::from_value(command).expect("a declaration");
        let governed_by = |stamp: Option<Digest>| {
            let namespace = json!({"path": "/payments", "claim": null, "settings": command.settings, "governanceStamp": stamp,
                "createdAt": "2026-01-02T03:04:05.000Z", "createdBy": "user:eve", "updatedAt": "2026-01-02T03:04:05.000Z",
                "updatedBy": "user:eve", "revision": 3});
            let namespace = serde_json::from_value(namespace).expect("a namespace");
            ClusterView::Namespaces(vec![namespace], "c".to_owned())
        };
        let (new, same) = (governed_by(None), governed_by(Some(stamp_digest(&command.governance))));
        let plan = Plan::Declare(Vec::new(), Box::new(command));
        // No stamp covers a change such as new labels, so its author is unknown.
        let labelled = declaration_event(&plan, &DeclareResult::Declared(8), &same).expect("an Event");
        assert_eq!(labelled.note, "/payments is declared at index 8");
        let note = |result| declaration_event(&plan, &result, &new).expect("an Event").note;
        assert_eq!(
            note(DeclareResult::Declared(7)),
            "user:ann declared /payments at index 7"
        );
        assert!(note(DeclareResult::Pending("pr-7".to_owned())).starts_with("user:ann requests looser governance"));
        let refused = note(DeclareResult::Rejected(Reason::InvalidStamp.with("it is forged")));
        assert!(!refused.contains("ann"), "{refused}");
    }
}
