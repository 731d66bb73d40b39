//! What the guards cost the API server.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use confman_crds::PublishRequest;
use confman_operator::runtime::guards::AdmissionGuards;
use confman_operator::telemetry::metrics::Metrics;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use kube::Client;
use kube::client::Body;
use tokio_util::sync::CancellationToken;

/// Longer than the interval at which guards are read while they are altered or cannot be watched.
const QUIET_PERIOD: Duration = Duration::from_secs(12);

pub(crate) async fn assert_idle_guards_make_no_calls(admin: &Client) {
    let calls = Arc::new(AtomicUsize::new(0));
    let (admin, counter) = (admin.clone(), Arc::clone(&calls));
    let counting = tower::service_fn(move |request: http::Request<Body>| {
        counter.fetch_add(1, Ordering::Relaxed);
        let admin = admin.clone();
        async move { admin.send(request).await }
    });
    let (client, metrics) = (Client::new(counting, "default"), Metrics::default());
    let guards = AdmissionGuards::for_installation("confman-system").expect("the manifest can be read");
    let quiet = eventually("the guards are intact and make no calls", async || {
        tokio::time::sleep(QUIET_PERIOD).await;
        let found = (calls.swap(0, Ordering::Relaxed), guards.violation());
        ensure(found == (0, None), found)
    });
    tokio::select! {
        () = guards.watch(&client, &metrics, CancellationToken::new()) => unreachable!("nothing stops it"),
        () = quiet => {}
    }
}

async fn count_policy_reads(admin: &Client) -> u64 {
    let request = http::Request::get("/metrics").body(Vec::new()).expect("a request");
    let metrics = admin.request_text(request).await.expect("it has metrics");
    let is_policy_read = |line: &&str| {
        line.starts_with("apiserver_request_total{")
            && line.contains(r#"resource="validatingadmissionpolicies""#)
            && line.contains(r#"verb="GET""#)
    };
    let counts = metrics.lines().filter(is_policy_read).map(|line| {
        let (_, count) = line.rsplit_once(' ').expect("a sample");
        count.parse::<u64>().expect("a count")
    });
    counts.sum()
}

/// The operator's last check must be older than ten seconds. The shared replicas of admission check nothing, so any read
/// is the operator's.
pub(crate) async fn assert_operator_leaves_check_to_admission(world: &World, admin: &Client) {
    let before = count_policy_reads(admin).await;
    assert!(before > 0, "earlier checks are counted");
    world.submit("ada", "quiet").await;
    let is_submitted = |request: &PublishRequest| request.status.as_ref().is_some_and(|it| it.digest.is_some());
    let requests = world.api::<PublishRequest>("admin").await;
    requests.wait_until("quiet", "it is submitted", is_submitted).await;
    assert_eq!(count_policy_reads(admin).await, before);
}
