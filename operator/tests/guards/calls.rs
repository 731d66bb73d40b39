//! What the guards cost the API server.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use confman_operator::runtime::guards::AdmissionGuards;
use confman_operator::telemetry::metrics::Metrics;
use confman_operator_testing::wait::{ensure, eventually};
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
