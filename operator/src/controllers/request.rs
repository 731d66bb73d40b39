//! `PublishRequest`: submitted, its reviews relayed, and the cluster's verdict mirrored into status.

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

use self::model::Plan;
use self::observe::Looked;
pub(crate) use self::requeue::AGAIN;
use crate::controllers::delivery;
use crate::error::{Error, with_causes};
use crate::names::Names;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::revisions::Change;
use crate::runtime::context::Context;
use crate::runtime::{conditions, reach, watches};
use crate::telemetry::metrics::Kind;
use crate::uid_map::Forget as _;

const CONCURRENCY: u16 = 16;

/// Objects in one page of a list: each may hold its value twice, and the client holds a page twice.
const PAGE: u32 = 50;

/// The watch of requests. There is no predicate: a review moves no generation.
pub fn controller(client: &Client, context: &Context) -> Controller<RequestSummary> {
    let config = watches::config().page_size(PAGE);
    Controller::new(context.watched::<RequestSummary>(client), config).trigger_backoff(watches::Pause)
}

/// Reconciles requests until `stop`.
pub async fn control(
    controller: Controller<RequestSummary>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let (known, news, settled) = (controller.store(), context.news.clone(), context.settled.clone());
    // A namespace that is declared, or declared anew, wakes what waits for it. Any change wakes what its rollouts deliver.
    let of_namespace = move |config_namespace: ConfigNamespace| {
        let change = news.record(&config_namespace);
        let (namespace, name) = (config_namespace.namespace(), config_namespace.name_any());
        let crash_looping = delivery::crash_looping(&config_namespace).unwrap_or_default();
        let waits = |seen: &RequestSummary| {
            let has_crashed = seen
                .status
                .recorded
                .iter()
                .any(|step| crash_looping.contains(&step.index));
            if has_crashed {
                settled.known.forget(&seen.uid().unwrap_or_default());
            }
            let is_affected = match change {
                Change::None => false,
                Change::Declaration => !seen.is_final(),
                // A restored cluster may have lost requests that were already decided.
                Change::Cluster => true,
            };
            (seen.status.is_delivering || is_affected || has_crashed)
                && seen.namespace() == namespace
                && seen.spec.namespace_ref.name == name
        };
        watches::references(&known.state_filter(waits))
    };
    // So does a cluster that serves again, whatever waited for that; it may be in another Kubernetes namespace.
    let (requests, known, backoffs) = (controller.store(), context.known.clone(), context.backoffs.clone());
    let of_cluster = move |cluster: ConfmanCluster| {
        let (names, serves) = (Names::of(&cluster), is_available(&cluster));
        let waits = |seen: &RequestSummary| {
            serves && backoffs.count(&seen.uid().unwrap_or_default()) > 0 && known.may_be_for(seen, &names)
        };
        watches::references(&requests.state_filter(waits))
    };
    controller
        .watches(context.watched::<ConfmanCluster>(client), watches::config(), of_cluster)
        .watches(
            context.watched::<ConfigNamespace>(client),
            watches::config(),
            of_namespace,
        )
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, failed, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.forget_gone(&error);
                tracing::debug!(error = with_causes(&error), "the controller of requests");
            }
        })
        .await;
}

fn is_available(cluster: &ConfmanCluster) -> bool {
    let status = cluster.status.as_ref();
    status.is_some_and(|status| conditions::is_true(&status.conditions, "Available"))
}

async fn reconcile(seen: Arc<RequestSummary>, context: Arc<Context>) -> Result<Action, Error> {
    let uid = seen.uid().unwrap_or_default();
    if let Some(action) = settled(&seen, &uid, &context).await {
        // It needs no turn, also where it was given one.
        context
            .turns
            .forget(&seen.namespace().unwrap_or_default(), &seen.name_any());
        context.backoffs.succeeded(&uid);
        return Ok(action);
    }
    if !context.turns.take(&seen) {
        return Ok(Action::requeue(AGAIN));
    }
    let work = Box::pin(reconcile_one(&seen, &context));
    let result = context.look((Kind::PublishRequest, seen.as_ref()), work).await;
    if let Err(error) = &result {
        context.tell_failure(seen.as_ref(), error).await;
    }
    match result? {
        Next::Wait => Ok(Action::requeue(context.backoffs.failed(&uid))),
        Next::Later(action) => {
            context.backoffs.succeeded(&uid);
            Ok(action)
        }
    }
}

/// When the object is looked at again.
enum Next {
    /// After a delay that grows: another object must change first, and its change may be missed.
    Wait,
    /// As the action says.
    Later(Action),
}

/// The next action, if neither the object nor the cluster's view of it has changed since the one was made to show the other.
async fn settled(seen: &RequestSummary, uid: &str, context: &Context) -> Option<Action> {
    if seen.status.is_delivering || !context.settled.is_unchanged(uid, seen.resource_version().as_deref()) {
        return None;
    }
    if seen.is_final() && seen.undo_until().is_none() {
        return Some(later(None, uid, context));
    }
    let namespace = seen.namespace().unwrap_or_default();
    let way = reach::namespace(&namespace, &seen.spec.namespace_ref.name, context).await;
    let (Ok(Ok(way)), Ok(id)) = (way, RequestId::parse(uid)) else {
        return None;
    };
    // Whoever cannot be asked is asked again, and then it is told.
    let view = way.courier.publish_request(&id).await.ok().flatten();
    let view = view.filter(|view| context.settled.shows(uid, view))?;
    Some(later(requeue::delay(&view, jiff::Timestamp::now()), uid, context))
}

async fn reconcile_one(seen: &RequestSummary, context: &Context) -> Result<Next, Error> {
    let (now, uid) = (conditions::now(), seen.uid().unwrap_or_default());
    let (observed, courier) = match observe::observe(seen, context).await? {
        Looked::Gone => return Ok(Next::Later(later(None, &uid, context))),
        Looked::Unreadable(why) => {
            status::write(seen, None, (None, &status::unreadable(seen, &why)), context).await?;
            return Ok(Next::Later(Action::requeue(AGAIN)));
        }
        Looked::Seen(observed, courier) => (observed, courier),
    };
    let plan = plan::plan(&observed);
    let done = execute::execute(&plan, &observed, courier.as_ref(), context).await;
    let (old, read) = (observed.object.status.as_ref(), observed.object.resource_version());
    if let Err(Error::Unsigned { reason, message }) = &done
        && let Some(status) = status::unsigned(&observed, reason, message, &now)
    {
        status::write(seen, read.clone(), (old, &status), context).await?;
    }
    let done = done?;
    let mut shown_at = None;
    if let Some(mut status) = status::status(&observed, &plan, &done, &now) {
        let request = (&observed.object, done.request.as_ref());
        delivery::add_to_request(&mut status, request, courier.as_ref(), context).await?;
        shown_at = status::write(seen, read.clone(), (old, &status), context).await?;
        for happened in events::events(&old.cloned().unwrap_or_default(), &status) {
            context.tell(&observed.object, happened).await;
        }
    }
    let known = done.request.as_ref();
    let delay = known.map_or(Some(AGAIN), |request| requeue::delay(request, jiff::Timestamp::now()));
    let next = match plan {
        Plan::Wait(..) => Next::Wait,
        Plan::Nothing | Plan::Stall(..) | Plan::Submit(_) | Plan::Relay(_) => Next::Later(later(delay, &uid, context)),
    };
    // Where nothing more happens and nothing was written, nobody comes back to forget it.
    let comes_back = delay.is_some() || shown_at != read;
    if let (Some(version), Some(request), []) = (shown_at, &done.request, done.refused_reviews.as_slice())
        && comes_back
    {
        context.settled.remember(&uid, version, request);
    }
    Ok(next)
}

/// Looks again when something changes, and after `delay`; there is none once nothing more can happen.
fn later(delay: Option<Duration>, uid: &str, context: &Context) -> Action {
    let Some(delay) = delay else {
        context.forget(uid);
        return Action::await_change();
    };
    Action::requeue(delay)
}

#[expect(clippy::needless_pass_by_value, reason = "the controller hands over")]
fn failed(seen: Arc<RequestSummary>, error: &Error, context: Arc<Context>) -> Action {
    let delay = context.backoffs.failed_by(error, &seen.uid().unwrap_or_default());
    tracing::warn!(
        request = seen.name_any(),
        error = with_causes(error),
        ?delay,
        "retrying a request"
    );
    Action::requeue(delay)
}
