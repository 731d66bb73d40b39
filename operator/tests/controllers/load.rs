//! Load test with many concurrent requests. Measures the time until all are published, the operator's memory and API
//! calls, and the latency for unrelated objects. Run by `make bench NAME=many-requests`.

use std::io::Write as _;
use std::time::{Duration, Instant};

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use futures::{StreamExt as _, TryStreamExt as _};
use kube::ResourceExt as _;
use kube::runtime::{WatchStreamExt as _, watcher};
use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::process::OperatorProcess;
use crate::proxy::ProxyMode;
use crate::world::{World, request_for, request_spec};

/// Number of simulated users working at once.
const CONCURRENCY: usize = 24;
const TEST_TIMEOUT: Duration = Duration::from_mins(30);
const REQUESTS_PER_NAMESPACE: usize = 20;

/// This and the following limits are promised for up to 10,000 requests.
const MAX_DURATION: Duration = Duration::from_mins(10);
const MAX_MEMORY_MIB: u64 = 256;
const MAX_CALLS_PER_SECOND: f64 = 100.0;
/// Calls allowed on top of the sustained rate, so that a short run of a hundred requests does not exceed it.
const CALL_BURST: f64 = 500.0;
const MAX_UNRELATED_LATENCY: Duration = Duration::from_secs(5);

/// Approves each request as soon as the cluster accepts it, until `count` are published.
async fn approve_all(world: &World, count: usize) {
    let reviews = watcher(world.api::<PublishRequest>(), watcher::Config::default()).applied_objects();
    let mut published = std::collections::BTreeSet::new();
    let mut queued = std::collections::BTreeSet::new();
    let (sender, mut undecided) = tokio::sync::mpsc::unbounded_channel::<PublishRequest>();
    let reviewing = async {
        let objects = futures::stream::poll_fn(move |context| undecided.poll_recv(context));
        objects
            .for_each_concurrent(CONCURRENCY, async |object| {
                let stamp = world.stamper.review(&object, "bob", Decision::Approve);
                let review = json!({"reviewer": "bob", "decision": "Approve", "stamp": stamp});
                world.add_review(&object, review).await.expect("the review is stored");
            })
            .await;
    };
    let watching = async move {
        tokio::pin!(reviews);
        while published.len() < count {
            let next = reviews.try_next().await.expect("the watch succeeds");
            let object = next.expect("the watch stays open");
            // Other requests only measure unrelated latency.
            if !object.name_any().starts_with("key-") {
                continue;
            }
            let state = object.status.as_ref().and_then(|status| status.state.clone());
            match state.as_deref() {
                Some("Published") => drop(published.insert(object.name_any())),
                Some("PendingReview") if queued.insert(object.name_any()) => {
                    sender.send(object).expect("the receiver is alive");
                }
                _ => {}
            }
        }
    };
    tokio::join!(reviewing, watching);
}

/// Measures how long a change to an unrelated namespace takes to be reconciled.
async fn unrelated_namespace_latency(world: &World, text: &str) -> Duration {
    let (api, began) = (world.api::<ConfigNamespace>(), Instant::now());
    let patch = json!({"spec": {"description": text}});
    let changed = api.merge("payments", &patch).await;
    let generation = changed.expect("it can be changed").metadata.generation;
    eventually("the namespace is reconciled", async || {
        let object = api.get("payments").await.ok();
        let status = object.and_then(|object| object.status).unwrap_or_default();
        ensure(status.observed_generation == generation, status)
    })
    .await;
    began.elapsed()
}

/// Measures how long a request in that namespace takes to be accepted.
async fn unrelated_request_latency(world: &World, name: &str) -> Duration {
    let began = Instant::now();
    world.submit(name, "ada", request_for(name)).await;
    world.wait_state(name, "PendingReview").await;
    began.elapsed()
}

/// Samples both latencies until `done`, and returns their maxima.
async fn max_unrelated_latencies(world: &World, done: CancellationToken) -> [Duration; 2] {
    let mut longest = [Duration::ZERO; 2];
    for round in 0.. {
        let name = format!("other-{round}");
        let took = [
            unrelated_namespace_latency(world, &name).await,
            unrelated_request_latency(world, &name).await,
        ];
        longest = [longest[0].max(took[0]), longest[1].max(took[1])];
        let pause = tokio::time::sleep(Duration::from_secs(2));
        if done.run_until_cancelled(pause).await.is_none() {
            break;
        }
    }
    longest
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; make bench NAME=many-requests runs it"]
async fn many_requests_at_once_are_published_within_limits() {
    let count: usize = std::env::var("REQUESTS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(100);
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let operator = OperatorProcess::start(&world, &proxy);
    let namespaces = count.div_ceil(REQUESTS_PER_NAMESPACE);
    let declaring = futures::stream::iter(0..namespaces).for_each_concurrent(CONCURRENCY, async |number| {
        let name = format!("team-{number}");
        world
            .create_namespace(&name, &format!("/teams/{name}"), "platform")
            .await;
        world.wait_namespace(&name, "Ready").await;
    });
    declaring.await;
    let (before, began) = (proxy.counts(), Instant::now());
    let making = futures::stream::iter(0..count).for_each_concurrent(CONCURRENCY, async |number| {
        let mut spec = request_spec("v1");
        spec.namespace_ref.name = format!("team-{}", number % namespaces);
        spec.key = format!("key-{number}");
        world.submit(&spec.key.clone(), "ada", spec).await;
    });
    let done = CancellationToken::new();
    let storm = async {
        tokio::join!(making, approve_all(&world, count));
        done.cancel();
        began.elapsed()
    };
    let both = tokio::time::timeout(TEST_TIMEOUT, async {
        tokio::join!(storm, max_unrelated_latencies(&world, done.clone()))
    });
    let (took, [namespace, request]) = Box::pin(both).await.expect("all are decided in time");
    let mut calls = proxy.counts();
    for (what, earlier) in before {
        *calls.entry(what).or_default() -= earlier;
    }
    let all: usize = calls.values().sum();
    #[expect(clippy::cast_precision_loss, reason = "an approximate rate is enough")]
    let (rate, sustained) = (
        all as f64 / took.as_secs_f64(),
        (all as f64 - CALL_BURST) / took.as_secs_f64(),
    );
    let mib = operator.peak_mib();
    let report = format!(
        "{count} requests of {namespaces} namespaces: all published after {:.1} s; operator at most {mib} MiB; {all} calls to \
         the API server, {rate:.0} a second; meanwhile another namespace was looked at within {:.1} s, another request within \
         {:.1} s\n{calls:#?}\n",
        took.as_secs_f64(),
        namespace.as_secs_f64(),
        request.as_secs_f64()
    );
    std::io::stderr().write_all(report.as_bytes()).expect("stderr is open");
    assert!(
        took <= MAX_DURATION
            && mib <= MAX_MEMORY_MIB
            && sustained <= MAX_CALLS_PER_SECOND
            && namespace <= MAX_UNRELATED_LATENCY
            && request <= MAX_UNRELATED_LATENCY,
        "more than promised: {report}"
    );
}
