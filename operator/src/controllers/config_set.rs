//! `ConfigSet`: one `PublishRequest` for each edit, and a status that compares the spec with the live values.

mod execute;
mod model;
mod observe;
mod plan;
mod status;

use std::sync::Arc;
use std::time::Duration;

use confman_crds::{CONFIG_SET_LABEL, ConfigNamespace};
use futures::StreamExt as _;
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::ObjectRef;
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::Stage;
use crate::controllers::delivery;
use crate::error::{Error, with_causes};
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;
use crate::runtime::{conditions, patch, watches};
use crate::telemetry::metrics::Kind;

const CONCURRENCY: u16 = 4;
const RESYNC: Duration = Duration::from_mins(5);
/// Objects in one page of a list: each may have 1 MiB of values.
const PAGE: u32 = 10;

/// The watch of `ConfigSet`s.
pub fn controller(client: &Client, context: &Context) -> Controller<ConfigSetSummary> {
    let config = watches::config().page_size(PAGE);
    Controller::new(context.watched(client), config).trigger_backoff(watches::Pause)
}

/// Reconciles `ConfigSet`s until `stop`.
pub async fn control(
    controller: Controller<ConfigSetSummary>,
    client: &Client,
    context: Arc<Context>,
    stop: CancellationToken,
) {
    let owner = |request: RequestSummary| {
        let namespace = request.namespace().unwrap_or_default();
        let set = request.spec.config_set_ref;
        set.map(|set| ObjectRef::new(&set.name).within(&namespace))
    };
    let (sets, backoffs) = (controller.store(), context.backoffs.clone());
    let waiting = move |namespace: ConfigNamespace| {
        let is_crash_looping = delivery::crash_looping(&namespace).is_some();
        watches::references(&sets.state_filter(|set| {
            set.is_for(namespace.metadata.namespace.as_ref(), &namespace.name_any())
                && (set.status.is_delivering || is_crash_looping || backoffs.count(&set.uid().unwrap_or_default()) > 0)
        }))
    };
    // Either of two that list one key reports it.
    let sets = controller.store();
    let siblings =
        move |changed: ConfigSetSummary| watches::references(&sets.state_filter(|set| set.is_sibling_of(&changed)));
    let paged = || watches::config().page_size(PAGE);
    controller
        .watches(context.watched(client), paged().labels(CONFIG_SET_LABEL), owner)
        .watches(context.watched(client), watches::config(), waiting)
        .watches(context.watched(client), paged(), siblings)
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, failed, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(error = with_causes(&error), "the controller of ConfigSets");
            }
        })
        .await;
}

async fn reconcile(seen: Arc<ConfigSetSummary>, context: Arc<Context>) -> Result<Action, Error> {
    let work = Box::pin(reconcile_one(&seen, &context));
    let result = context.look((Kind::ConfigSet, seen.as_ref()), work).await;
    if let Err(error) = &result {
        context.tell_failure(seen.as_ref(), error).await;
    }
    let uid = seen.uid().unwrap_or_default();
    if result? {
        return Ok(Action::requeue(context.backoffs.failed(&uid)));
    }
    context.backoffs.succeeded(&uid);
    Ok(Action::requeue(RESYNC))
}

/// True if it waits for its namespace or cluster.
async fn reconcile_one(seen: &ConfigSetSummary, context: &Context) -> Result<bool, Error> {
    let Some((observed, courier)) = observe::observe(seen, context).await? else {
        return Ok(false);
    };
    let plan = plan::plan(&observed);
    let published = execute::execute(&plan, &observed, courier.as_ref(), context).await?;
    let (old, mut new) = (
        observed.set.status.as_ref(),
        status::status(&observed, &plan, published, &conditions::now()),
    );
    delivery::add_to_set(
        &mut new,
        (&observed.set, observed.current.as_ref()),
        courier.as_ref(),
        context,
    )
    .await?;
    let api = context.api::<ConfigSetSummary>(&seen.namespace().unwrap_or_default());
    patch::status(&api, seen, old, &new).await?;
    if let Some(happened) = status::event(old, &new) {
        context.tell(&observed.set, happened).await;
    }
    Ok(matches!(plan.stage, Stage::Wait(..)))
}

#[expect(clippy::needless_pass_by_value, reason = "the controller hands over")]
fn failed(seen: Arc<ConfigSetSummary>, error: &Error, context: Arc<Context>) -> Action {
    let delay = context.backoffs.failed_by(error, &seen.uid().unwrap_or_default());
    let (config_set, error) = (seen.name_any(), with_causes(error));
    tracing::warn!(config_set, error, ?delay, "a ConfigSet is retried");
    Action::requeue(delay)
}
