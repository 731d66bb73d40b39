//! `confman-operator run`: waits for its turn, runs the controllers, and hands over cleanly.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::FutureExt as _;
use futures::channel::mpsc;
use kube::{Client, Config};
use tokio_util::sync::CancellationToken;

use crate::controllers::{cluster, config_set, namespace, request, rollout};
use crate::runtime::args::RunConfig;
use crate::runtime::caches::stores::Stores;
use crate::runtime::context::{Context, calling_client};
use crate::runtime::lease::LeaseLock;
use crate::runtime::signal::stop_on_signal;
use crate::runtime::{debug, watches};
use crate::tasks::follow::Bells;
use crate::tasks::{follow, sweep};
use crate::telemetry::server;

/// Time for reconciles to end after a signal. Kubernetes gives a pod 30 s.
const DRAIN: Duration = Duration::from_secs(20);

/// Runs the operator until it is told to stop.
pub async fn run(args: impl Into<RunConfig>) -> anyhow::Result<()> {
    let stop = stop_on_signal()?;
    let config = crate::runtime::kube_config::infer().await?;
    operate(config, args, stop).await
}

/// How a turn at leading ended.
enum Turn {
    /// It was told to stop.
    Over,
    /// The lease could not be renewed in time, or another one has it.
    Lost,
}

/// Runs the operator against the API server of `config` until `stop`.
pub async fn operate(config: Config, args: impl Into<RunConfig>, stop: CancellationToken) -> anyhow::Result<()> {
    let args = args.into();
    // Nothing is remembered of the last turn, as if the process began anew. If it did, Kubernetes would let it wait longer each
    // time, up to five minutes, and after a slow API server nobody would lead.
    while let Turn::Lost = take_turn(&config, &args, &stop).await? {
        tracing::warn!("the lease is lost: the API server was too slow, or another operator has it");
        if stop.is_cancelled() {
            break;
        }
    }
    Ok(())
}

async fn take_turn(config: &Config, run: &RunConfig, stop: &CancellationToken) -> anyhow::Result<Turn> {
    let RunConfig { args, node_image } = run;
    let calls = calling_client(config).context("make a client for calls")?;
    let watching = watches::client(config).context("make a client for watches")?;
    let mut context = Context::new(calls.clone(), args)?;
    context.node_image.clone_from(node_image);
    let listener = confman_api::listen::bind(args.observe_address)
        .await
        .with_context(|| format!("listen on {}", args.observe_address))?;
    let (metrics, observed) = (context.metrics.clone(), CancellationToken::new());
    let _ends = observed.clone().drop_guard();
    let exposition = metrics.exposition.clone();
    let port = tokio::spawn(server::serve(listener, exposition, debug::router(&context), observed));
    let lease = LeaseLock::new(calls, &args.namespace, &args.identity);
    tracing::info!(identity = args.identity, "waiting for the lease");
    if !lease.acquire(stop).await {
        return Ok(Turn::Over);
    }
    tracing::info!("this process leads");
    metrics.leads(true);
    let turn = lead(watching, context, &lease, stop).await;
    metrics.leads(false);
    // The next turn listens there again.
    port.abort();
    let _ = port.await;
    Ok(turn)
}

async fn lead(watching: Client, context: Context, lease: &LeaseLock, stop: &CancellationToken) -> Turn {
    let (renewing, held) = (CancellationToken::new(), lease.clone());
    let _ends = renewing.clone().drop_guard();
    let renewed = renewing.clone();
    // A task of its own: however long the controllers take over what they have read, the lease is renewed in time.
    let mut lost = tokio::spawn(async move { held.hold(&renewed).await });
    let work = controllers(watching, context, stop.child_token());
    let waited = async {
        stop.cancelled().await;
        tokio::time::sleep(DRAIN).await;
    };
    tokio::select! {
        // Ends after `stop`, when every reconcile that had begun is done; the lease is renewed until then.
        () = work => {}
        () = waited => tracing::warn!("some reconciles did not finish in time; the next leader retries them"),
        // What goes on here could collide with the next holder: nothing is drained.
        _ = &mut lost => return Turn::Lost,
    }
    renewing.cancel();
    // What is being renewed must not come after it was given back.
    let _ = lost.await;
    lease.release().await;
    Turn::Over
}

async fn controllers(watching: Client, mut context: Context, stop: CancellationToken) {
    let clusters = cluster::controller(&watching, &context);
    let (ring_namespaces, namespace_bell) = mpsc::unbounded();
    let (ring_requests, request_bell) = mpsc::unbounded();
    let namespaces = namespace::controller(&watching, &context).reconcile_on(namespace_bell);
    let requests = request::controller(&watching, &context).reconcile_on(request_bell);
    let (ring_sets, set_bell) = mpsc::unbounded();
    let sets = config_set::controller(&watching, &context).reconcile_on(set_bell);
    let (trigger_rollouts, rollout_triggers) = mpsc::unbounded();
    let rollouts = rollout::controller(&watching, &context).reconcile_on(rollout_triggers);
    let rollouts_seen = rollouts.store();
    context.known = Stores {
        clusters: clusters.store(),
        namespaces: namespaces.store(),
        requests: requests.store(),
        sets: sets.store(),
    };
    let context = Arc::new(context);
    context.guards.look(&context.client).await;
    let bells = Bells {
        namespaces: ring_namespaces,
        requests: ring_requests.clone(),
        sets: ring_sets,
        rollouts: trigger_rollouts,
    };
    let all = async {
        tokio::join!(
            context
                .guards
                .watch(&context.client, &context.metrics, stop.clone())
                .boxed(),
            context.turns.call(ring_requests, stop.clone()).boxed(),
            follow::run(watching.clone(), bells, context.clone(), stop.clone()).boxed(),
            sweep::run(context.clone(), stop.clone()).boxed(),
            cluster::control(clusters, context.clone(), stop.clone()).boxed(),
            namespace::control(namespaces, &watching, context.clone(), stop.clone()).boxed(),
            rollout::control(rollouts, context.clone(), stop.clone()).boxed(),
            config_set::control(sets, &watching, context.clone(), stop.clone()).boxed(),
            request::control(requests, &watching, context.clone(), stop.clone()).boxed(),
        )
    };
    // A controller that is stopped before it has its first list waits for that list for ever.
    let stopped_early = async {
        stop.cancelled().await;
        let is_listed = rollouts_seen.wait_until_ready().now_or_never().is_some();
        !is_listed || context.known.is_complete().now_or_never().is_none()
    };
    tokio::select! {
        _ = all => {}
        true = stopped_early => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::context::tests::unanswered;

    #[tokio::test]
    async fn controllers_stop_without_waiting_for_their_first_list() {
        let (context, _api_server) = unanswered();
        let stop = CancellationToken::new();
        let mut running = Box::pin(controllers(context.client.clone(), context, stop.clone()));
        assert!(futures::poll!(&mut running).is_pending());
        stop.cancel();
        let stopped = tokio::time::timeout(DRAIN, running).await;
        stopped.expect("they stop before the operator gives up on them");
    }
}
