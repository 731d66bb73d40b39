//! `ConfmanCluster`: Services, StatefulSet and Secrets, one bootstrap, and what the nodes say in status.

mod backup;
mod blocked;
mod execute;
pub mod governance;
mod identity;
mod image;
mod members;
mod model;
mod observe;
mod plan;
mod resources;
mod status;

use std::sync::Arc;
use std::time::Duration;

use confman_crds::ConfmanCluster;
use futures::StreamExt as _;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::runtime::controller::{Action, Config, Controller};
use kube::{Client, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use self::model::Standing;
use self::plan::recovery;
use crate::error::{Error, with_causes};
use crate::runtime::context::{Context, Happened};
use crate::runtime::watches;
use crate::telemetry::metrics::Kind;

const CONCURRENCY: u16 = 4;
/// Leaders change without an event in Kubernetes.
const WHILE_SERVING: Duration = Duration::from_secs(5);
const WHILE_RECOVERING: Duration = Duration::from_secs(2);
/// Nodes come, go or restart without an event in Kubernetes.
const WHILE_CHANGING: Duration = Duration::from_secs(1);
/// Somebody has to do something elsewhere, and nothing tells when they have.
const WHILE_STALLED: Duration = Duration::from_secs(5);

/// The watch of clusters.
pub fn controller(client: &Client, context: &Context) -> Controller<ConfmanCluster> {
    Controller::new(context.watched::<ConfmanCluster>(client), watches::config())
        .owns(context.watched::<StatefulSet>(client), watches::config())
        .trigger_backoff(watches::Pause)
}

/// Reconciles clusters until `stop`.
pub async fn control(controller: Controller<ConfmanCluster>, context: Arc<Context>, stop: CancellationToken) {
    controller
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned())
        .run(reconcile, failed, Arc::clone(&context))
        .for_each(async |result| {
            if let Err(error) = result {
                context.forget_gone(&error);
                tracing::debug!(error = with_causes(&error), "the controller of clusters");
            }
        })
        .await;
}

async fn reconcile(cluster: Arc<ConfmanCluster>, context: Arc<Context>) -> Result<Action, Error> {
    let work = Box::pin(reconcile_one(&cluster, &context));
    let result = context.look((Kind::ConfmanCluster, cluster.as_ref()), work).await;
    let Err(error) = result else {
        context.backoffs.succeeded(&cluster.uid().unwrap_or_default());
        return result;
    };
    let Some((reason, message)) = blocked::blocked(&error, &cluster, &context.namespace) else {
        context.tell_failure(cluster.as_ref(), &error).await;
        return Err(error);
    };
    let status = status::blocked(&cluster, (reason, &message), &crate::runtime::conditions::now());
    if cluster.status.as_ref() != Some(&status) {
        tracing::warn!(
            cluster = cluster.name_any(),
            error = with_causes(&error),
            "a cluster is stalled"
        );
    }
    status::write(&cluster, &status, &context).await?;
    Ok(Action::requeue(WHILE_STALLED))
}

async fn reconcile_one(cluster: &ConfmanCluster, context: &Context) -> Result<Action, Error> {
    let observed = Box::pin(observe::observe(cluster, context)).await?;
    let plan = plan::plan(&observed);
    let done = execute::execute(&plan, &observed, context).await?;
    backup::take_if_wanted(&observed, context).await;
    let governed = governance::govern(&observed, context).await;
    let status = status::status(
        &observed,
        &plan,
        (&done, governed.as_ref()),
        &crate::runtime::conditions::now(),
    );
    status::write(cluster, &status, context).await?;
    if done.initialised {
        context.tell(cluster, bootstrapped(cluster)).await;
    }
    for happened in done
        .happened
        .into_iter()
        .chain(recovery::newly_refused(cluster, &status))
        .chain(governed.iter().flat_map(|governed| governed.news(cluster)))
    {
        context.tell(cluster, happened).await;
    }
    if done.stuck.is_some() {
        return Ok(Action::requeue(WHILE_STALLED));
    }
    let is_ready = crate::runtime::conditions::is_true(&status.conditions, "Ready");
    Ok(Action::requeue(match plan.standing {
        Standing::Deleting => {
            context.forget(&observed.uid());
            return Ok(Action::await_change());
        }
        Standing::Stalled(..) | Standing::Forming("StampKeysMissing", _) => WHILE_STALLED,
        Standing::Exists | Standing::Paused if is_ready => WHILE_SERVING,
        Standing::Exists | Standing::Paused => WHILE_RECOVERING,
        Standing::Forming(..) | Standing::Changing(..) => WHILE_CHANGING,
    }))
}

fn bootstrapped(cluster: &ConfmanCluster) -> Happened {
    Happened {
        is_warning: false,
        reason: "Bootstrapped".to_owned(),
        action: "Bootstrap".to_owned(),
        note: format!(
            "the cluster exists, its root admins are {}",
            cluster.spec.root_admins.join(", ")
        ),
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the controller hands over")]
fn failed(cluster: Arc<ConfmanCluster>, error: &Error, context: Arc<Context>) -> Action {
    let delay = context.backoffs.failed_by(error, &cluster.uid().unwrap_or_default());
    tracing::warn!(
        cluster = cluster.name_any(),
        error = with_causes(error),
        ?delay,
        "retrying a cluster"
    );
    Action::requeue(delay)
}
