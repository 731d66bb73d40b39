//! `ConfigNamespace`: declared in the cluster with the stamp of whoever wrote it, and what is published there mirrored.

mod execute;
mod freeze;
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
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::{ClusterView, DeclareResult, Plan, is_ready_and_current};
use self::sync::SyncResult;
pub use crate::compat::in_controllers_namespace::*;
use crate::error::{Error, with_causes};
use crate::names::ClusterNames;
use crate::runtime::context::{Context, EventSpec};
use crate::runtime::watches;
use crate::telemetry::metrics::ControllerKind;

const CONCURRENCY: u16 = 8;
/// Everything is looked at again after this, in case something changed elsewhere.
const RESYNC_INTERVAL: Duration = Duration::from_mins(5);
/// Counts that could not be told are told after this, if there are not too many still. Each time the cluster counts anew.
const COUNTS_RETRY_DELAY: Duration = Duration::from_secs(30);

/// The watch of namespaces.
pub fn controller(client: &Client, context: &Context) -> Controller<ConfigNamespace> {
    Controller::new(context.watched_api::<ConfigNamespace>(client), watches::config())
        .trigger_backoff(watches::ConstantBackoff)
}

/// Reconciles namespaces until `stop`.
pub async fn run(
    controller: Controller<ConfigNamespace>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let store = controller.store();
    // A cluster that comes into being, that serves again, or that is another under its old name wakes its namespaces.
    let cluster_dependents = move |cluster: ConfmanCluster| {
        let names = ClusterNames::for_cluster(&cluster);
        let id = cluster.status.and_then(|status| status.cluster_id);
        let is_affected = move |object: &ConfigNamespace| {
            ClusterNames::referred_to_by(object) == names
                && !(is_ready_and_current(object) && declared_cluster_id(object) == id.as_deref())
        };
        watches::object_refs(&store.state_filter(is_affected))
    };
    controller
        .watches(
            context.watched_api::<ConfmanCluster>(client),
            watches::config(),
            cluster_dependents,
        )
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, error_policy, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.evict_if_not_found(&error);
                tracing::debug!(error = with_causes(&error), "the controller of namespaces");
            }
        })
        .await;
}

/// Identity of the cluster that the namespace is declared in.
fn declared_cluster_id(object: &ConfigNamespace) -> Option<&str> {
    object.status.as_ref()?.cluster_id.as_deref()
}

async fn reconcile(object: Arc<ConfigNamespace>, context: Arc<Context>) -> Result<Action, Error> {
    let uid = object.uid().unwrap_or_default();
    let work = Box::pin(reconcile_namespace(&object, &context));
    let result = context
        .record_reconcile((ControllerKind::ConfigNamespace, object.as_ref()), work)
        .await;
    if let Err(error) = &result {
        context.publish_failure_event(object.as_ref(), error).await;
    }
    let (next, next_freeze_change) = result?;
    let delay = match next {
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

/// When the object is looked at again.
enum Requeue {
    /// After a delay that grows: a path may be free, or a right granted, without any change that is watched.
    Backoff,
    /// While somebody mends what it lacks, which costs the cluster nothing to look at.
    ShortBackoff,
    /// When something changes, or else after this delay.
    After(Option<Duration>),
}

/// Also gives the delay until a freeze begins or ends, which holds whatever else the object waits for.
async fn reconcile_namespace(
    object: &ConfigNamespace,
    context: &Context,
) -> Result<(Requeue, Option<Duration>), Error> {
    let (observed, client) = observe::observe(object, context).await?;
    let mut plan = plan::plan(&observed);
    let (result, signing_error) = match execute::execute(&plan, &observed, client.as_ref(), context).await {
        Err(Error::Unsigned { reason, message }) => {
            plan = Plan::Wait(reason, message.clone());
            // As after a refusal, what is in force goes on being projected.
            let result = DeclareResult::Rejected(reason.to_owned(), message.clone());
            (result, Some(Error::Unsigned { reason, message }))
        }
        result => (result?, None),
    };
    // What cannot be mirrored now does not hide what was declared.
    let sync_result = sync::sync_namespace(&observed, &result, client.as_ref(), context).await;
    let (synced, deferred_error) = match sync_result {
        Ok(synced) => (synced, signing_error),
        Err(error) => (SyncResult::default(), Some(error)),
    };
    let live = synced.live.as_ref().filter(|_| !synced.is_adopting);
    let next_freeze_change = live.and_then(|live| freeze::next_change(live, jiff::Timestamp::now()));
    let mut resync = RESYNC_INTERVAL;
    if let Some(status) = status::compute_status(&observed, &plan, &result, &synced, &crate::runtime::conditions::now())
    {
        if status::differs_in_counts_only(&observed, &status) && !context.counts.try_acquire(Instant::now()) {
            resync = resync.min(COUNTS_RETRY_DELAY);
        } else {
            status::write(&observed, &status, context).await?;
        }
    }
    if let Some(event) = declaration_event(&plan, &result, &observed.view) {
        context.publish_event(object, event).await;
    }
    if let Some(error) = deferred_error {
        return Err(error);
    }
    let is_waiting = matches!(
        (&plan, &result),
        (Plan::Wait(..) | Plan::Stall(..), _) | (_, DeclareResult::Rejected(..) | DeclareResult::Pending(_))
    );
    let next = if is_waiting {
        Requeue::Backoff
    } else if synced.has_failed_condition() {
        Requeue::ShortBackoff
    } else {
        Requeue::After((plan != Plan::Deleting).then_some(resync))
    };
    Ok((next, next_freeze_change))
}

/// What an Event says of it. Whoever asked for other governance is named, as the cluster has verified that it was them. Nobody knows who has
/// written the rest.
fn declaration_event(plan: &Plan, result: &DeclareResult, view: &ClusterView) -> Option<EventSpec> {
    let Plan::Declare(_, command) = plan else {
        return None;
    };
    let path = &command.path;
    let actor = Principal::from_kubernetes_username(&command.governance.statement.user.username);
    match result {
        DeclareResult::NotSent => None,
        DeclareResult::Declared(revision) if view.has_active_stamp(&command.governance) => Some(EventSpec {
            is_warning: false,
            reason: "Declared".to_owned(),
            action: format!("Declare at {revision}"),
            note: format!("{path} is declared, revision {revision}"),
        }),
        DeclareResult::Declared(revision) => Some(EventSpec {
            is_warning: false,
            reason: "Declared".to_owned(),
            action: format!("Declare at {revision} as {actor}"),
            note: format!("{actor} declared {path}, revision {revision}"),
        }),
        DeclareResult::Pending(request) => Some(EventSpec {
            is_warning: false,
            reason: "GovernancePending".to_owned(),
            action: format!("Declare as {actor}"),
            note: format!(
                "{actor} requests looser governance: {path} is unchanged until others approve publish request {request}"
            ),
        }),
        // The stamp may be what is wrong.
        DeclareResult::Rejected(reason, message) => Some(EventSpec {
            is_warning: true,
            reason: reason.clone(),
            action: "Declare".to_owned(),
            note: format!("the cluster refuses {path}: {message}"),
        }),
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the controller hands over")]
fn error_policy(object: Arc<ConfigNamespace>, error: &Error, context: Arc<Context>) -> Action {
    let delay = context
        .backoffs
        .next_error_delay(error, &object.uid().unwrap_or_default());
    tracing::warn!(
        namespace = object.name_any(),
        error = with_causes(error),
        ?delay,
        "retrying a namespace"
    );
    Action::requeue(delay)
}

#[cfg(test)]
mod tests {
    use confman_api::digest::Digest;
    use confman_api::stamp::stamp_digest;
    use serde_json::json;

    use super::*;

    #[test]
    fn declaration_event_names_only_verified_author() {
        let digest = format!("sha256:{}", "0".repeat(64));
        let command = json!({"claim": {"kubernetesNamespace": "config", "name": "payments", "uid": "u"}, "path": "/payments",
            "settings": {"governance": confman_api::namespace::Governance::inherited()},
            "governance": {"keyId": "k", "signature": "", "statement": {"clusterId": "c", "kubernetesNamespace": "config",
                "name": "payments", "path": "/payments", "governanceDigest": digest, "previous": null,
                "user": {"username": "ann", "uid": null, "groups": []}, "time": "2026-01-02T03:04:05.000Z"}}});
        let command = serde_json::from_value(command).expect("a declaration");
        let command: confman_api::internal::DeclareNamespace = command;
        let governed_by = |stamp: Option<Digest>| {
            let namespace = json!({"path": "/payments", "claim": null, "settings": command.settings, "governanceStamp": stamp,
                "createdAt": "2026-01-02T03:04:05.000Z", "createdBy": "user:eve", "updatedAt": "2026-01-02T03:04:05.000Z",
                "updatedBy": "user:eve", "revision": 3});
            ClusterView::Namespaces(
                vec![serde_json::from_value(namespace).expect("a namespace")],
                "c".to_owned(),
            )
        };
        let (new, same) = (governed_by(None), governed_by(Some(stamp_digest(&command.governance))));
        let plan = Plan::Declare(Vec::new(), Box::new(command));
        // Labels, say, which no stamp covers: anybody may have written them.
        let labelled = declaration_event(&plan, &DeclareResult::Declared(8), &same).expect("it is told");
        assert_eq!(labelled.note, "/payments is declared, revision 8");
        let note = |result| declaration_event(&plan, &result, &new).expect("it is told").note;
        assert_eq!(
            note(DeclareResult::Declared(7)),
            "user:ann declared /payments, revision 7"
        );
        assert!(note(DeclareResult::Pending("pr-7".to_owned())).starts_with("user:ann requests looser governance"));
        let refused = note(DeclareResult::Rejected(
            "InvalidStamp".to_owned(),
            "it is forged".to_owned(),
        ));
        assert!(!refused.contains("ann"), "{refused}");
    }
}
