//! `ConfigNamespace`: declared in the cluster with the stamp of whoever wrote it, and what is published there mirrored.

mod execute;
mod freeze;
mod mirror;
mod model;
mod observe;
mod plan;
mod projection;
mod schema;
mod status;
mod webhook;

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::principal::Principal;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::mirror::Mirror;
use self::model::{Done, Known, Plan, is_settled};
use crate::error::{Error, with_causes};
use crate::names::Names;
use crate::runtime::context::{Context, Happened};
use crate::runtime::watches;
use crate::telemetry::metrics::Kind;

const CONCURRENCY: u16 = 8;
/// Everything is looked at again after this, in case something changed elsewhere.
const AGAIN: Duration = Duration::from_mins(5);
/// Counts that could not be told are told after this, if there are not too many still. Each time the cluster counts anew.
const COUNT_AGAIN: Duration = Duration::from_secs(30);

/// The watch of namespaces.
pub fn controller(client: &Client, context: &Context) -> Controller<ConfigNamespace> {
    Controller::new(context.watched::<ConfigNamespace>(client), watches::config()).trigger_backoff(watches::Pause)
}

/// Reconciles namespaces until `stop`.
pub async fn control(
    controller: Controller<ConfigNamespace>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let known = controller.store();
    // A cluster that comes into being, that serves again, or that is another under its old name wakes its namespaces.
    let of_cluster = move |cluster: ConfmanCluster| {
        let names = Names::of(&cluster);
        let id = cluster.status.and_then(|status| status.cluster_id);
        let refers = move |object: &ConfigNamespace| {
            Names::referred_to_by(object) == names && !(is_settled(object) && declared_in(object) == id.as_deref())
        };
        watches::references(&known.state_filter(refers))
    };
    controller
        .watches(context.watched::<ConfmanCluster>(client), watches::config(), of_cluster)
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, failed, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.forget_gone(&error);
                tracing::debug!(error = with_causes(&error), "the controller of namespaces");
            }
        })
        .await;
}

/// Identity of the cluster that the namespace is declared in.
fn declared_in(object: &ConfigNamespace) -> Option<&str> {
    object.status.as_ref()?.cluster_id.as_deref()
}

async fn reconcile(object: Arc<ConfigNamespace>, context: Arc<Context>) -> Result<Action, Error> {
    let uid = object.uid().unwrap_or_default();
    let work = Box::pin(reconcile_one(&object, &context));
    let result = context.look((Kind::ConfigNamespace, object.as_ref()), work).await;
    if let Err(error) = &result {
        context.tell_failure(object.as_ref(), error).await;
    }
    let (next, freeze_changes) = result?;
    let delay = match next {
        Next::Again => context.backoffs.failed(&uid),
        Next::Soon => context.backoffs.waits_for_people(&uid),
        Next::Later(delay) => {
            context.backoffs.succeeded(&uid);
            let Some(delay) = delay else {
                return Ok(Action::await_change());
            };
            delay
        }
    };
    Ok(Action::requeue(freeze_changes.map_or(delay, |at| at.min(delay))))
}

/// When the object is looked at again.
enum Next {
    /// After a delay that grows: a path may be free, or a right granted, without any change that is watched.
    Again,
    /// While somebody mends what it lacks, which costs the cluster nothing to look at.
    Soon,
    /// When something changes, or else after this delay.
    Later(Option<Duration>),
}

/// Also gives the delay until a freeze begins or ends, which holds whatever else the object waits for.
async fn reconcile_one(object: &ConfigNamespace, context: &Context) -> Result<(Next, Option<Duration>), Error> {
    let (observed, courier) = observe::observe(object, context).await?;
    let mut plan = plan::plan(&observed);
    let (done, unsigned) = match execute::execute(&plan, &observed, courier.as_ref(), context).await {
        Err(Error::Unsigned { reason, message }) => {
            plan = Plan::Wait(reason, message.clone());
            // As after a refusal, what is in force goes on being projected.
            let done = Done::Refused(reason.to_owned(), message.clone());
            (done, Some(Error::Unsigned { reason, message }))
        }
        done => (done?, None),
    };
    // What cannot be mirrored now does not hide what was declared.
    let mirrored = mirror::mirror(&observed, &done, courier.as_ref(), context).await;
    let (mirror, failed) = match mirrored {
        Ok(mirror) => (mirror, unsigned),
        Err(error) => (Mirror::default(), Some(error)),
    };
    let standing = mirror.standing.as_ref().filter(|_| !mirror.is_adopting);
    let next_freeze_change = standing.and_then(|standing| freeze::next_change(standing, jiff::Timestamp::now()));
    let mut again = AGAIN;
    if let Some(status) = status::status(&observed, &plan, &done, &mirror, &crate::runtime::conditions::now()) {
        if status::differs_in_counts_only(&observed, &status) && !context.counts.take(Instant::now()) {
            again = again.min(COUNT_AGAIN);
        } else {
            status::write(&observed, &status, context).await?;
        }
    }
    if let Some(happened) = happened(&plan, &done, &observed.known) {
        context.tell(object, happened).await;
    }
    if let Some(error) = failed {
        return Err(error);
    }
    let is_waiting = matches!(
        (&plan, &done),
        (Plan::Wait(..) | Plan::Stall(..), _) | (_, Done::Refused(..) | Done::Pending(_))
    );
    let next = if is_waiting {
        Next::Again
    } else if mirror.lacks_something() {
        Next::Soon
    } else {
        Next::Later((plan != Plan::Nothing).then_some(again))
    };
    Ok((next, next_freeze_change))
}

/// What an Event says of it. Whoever asked for other governance is named, as the cluster has verified that it was them. Nobody knows who has
/// written the rest.
fn happened(plan: &Plan, done: &Done, known: &Known) -> Option<Happened> {
    let Plan::Declare(_, command) = plan else {
        return None;
    };
    let path = &command.path;
    let actor = Principal::from_kubernetes_username(&command.governance.statement.user.username);
    match done {
        Done::Nothing => None,
        Done::Declared(revision) if known.is_governed_by(&command.governance) => Some(Happened {
            is_warning: false,
            reason: "Declared".to_owned(),
            action: format!("Declare at {revision}"),
            note: format!("{path} is declared, revision {revision}"),
        }),
        Done::Declared(revision) => Some(Happened {
            is_warning: false,
            reason: "Declared".to_owned(),
            action: format!("Declare at {revision} as {actor}"),
            note: format!("{actor} declared {path}, revision {revision}"),
        }),
        Done::Pending(request) => Some(Happened {
            is_warning: false,
            reason: "GovernancePending".to_owned(),
            action: format!("Declare as {actor}"),
            note: format!(
                "{actor} requests looser governance: {path} is unchanged until others approve publish request {request}"
            ),
        }),
        // The stamp may be what is wrong.
        Done::Refused(reason, message) => Some(Happened {
            is_warning: true,
            reason: reason.clone(),
            action: "Declare".to_owned(),
            note: format!("the cluster refuses {path}: {message}"),
        }),
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the controller hands over")]
fn failed(object: Arc<ConfigNamespace>, error: &Error, context: Arc<Context>) -> Action {
    let delay = context.backoffs.failed_by(error, &object.uid().unwrap_or_default());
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
    fn who_declared_a_namespace_is_named_where_the_cluster_has_verified_it() {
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
            Known::Namespaces(
                vec![serde_json::from_value(namespace).expect("a namespace")],
                "c".to_owned(),
            )
        };
        let (new, same) = (governed_by(None), governed_by(Some(stamp_digest(&command.governance))));
        let plan = Plan::Declare(Vec::new(), Box::new(command));
        // Labels, say, which no stamp covers: anybody may have written them.
        let labelled = happened(&plan, &Done::Declared(8), &same).expect("it is told");
        assert_eq!(labelled.note, "/payments is declared, revision 8");
        let note = |done| happened(&plan, &done, &new).expect("it is told").note;
        assert_eq!(note(Done::Declared(7)), "user:ann declared /payments, revision 7");
        assert!(note(Done::Pending("pr-7".to_owned())).starts_with("user:ann requests looser governance"));
        let refused = note(Done::Refused("InvalidStamp".to_owned(), "it is forged".to_owned()));
        assert!(!refused.contains("ann"), "{refused}");
    }
}
