//! Publish requests under API server faults: lost, rejected and slow responses, watches that end or repeat events,
//! stale lists, and connections that hang.

use std::time::{Duration, Instant};

use confman_api::internal::Decision;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::json;

use crate::proxy::{CrashPoint, ProxyMode};
use crate::reader::payments_key;
use crate::world::{CLUSTER, World, request_for};

const REQUEST_COUNT: usize = 12;

/// Returns the UID and generation of the `StatefulSet`. Pods are replaced when either changes.
async fn stateful_set_identity(world: &World) -> (Option<String>, Option<i64>) {
    let set = world.api::<StatefulSet>().must_get(CLUSTER).await;
    (set.metadata.uid, set.metadata.generation)
}

/// Submits one request for each of many keys, and returns their names.
async fn submit_many(world: &World) -> Vec<String> {
    let names: Vec<_> = (0..REQUEST_COUNT).map(|number| format!("key-{number}")).collect();
    for name in &names {
        world.submit(name, "ada", request_for(name)).await;
    }
    names
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_are_decided_once_despite_api_server_faults() {
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let set = stateful_set_identity(&world).await;
    let proxy = world.restart_operator_behind(ProxyMode::Faulty, "in-trouble").await;
    let names = submit_many(&world).await;
    for (index, name) in names.iter().enumerate() {
        world.wait_state(name, "PendingReview").await;
        let decision = if index % 4 == 3 {
            Decision::Reject
        } else {
            Decision::Approve
        };
        world.decide(name, "bob", decision).await;
    }
    for (index, name) in names.iter().enumerate() {
        let (state, steps, version): (_, &[_], _) = if index % 4 == 3 {
            ("Rejected", &["Submitted", "Rejected"], None)
        } else {
            ("Published", &["Submitted", "Approved", "Published"], Some(1))
        };
        let status = world.wait_state(name, state).await.status.unwrap_or_default();
        let recorded: Vec<_> = status.recorded.iter().map(|step| step.step.as_str()).collect();
        assert_eq!(recorded, steps, "{name}");
        assert_eq!(status.published_version, version, "{name}");
        assert!(status.refused_reviews.is_empty(), "{name}: {status:?}");
        let (path, key) = payments_key(name);
        let value = world
            .http_client()
            .get_value(&path, &key)
            .await
            .expect("it can be read");
        assert_eq!(value.map(|view| view.version), version.map(|_| 1), "{name}");
    }
    let counts = proxy.counts();
    for fault in [
        "AnswerLost",
        "Refused(409)",
        "Refused(410)",
        "Refused(429)",
        "Refused(500)",
        "Slow",
        "Stale",
        "Frozen",
        "WatchGone",
    ] {
        assert!(counts.contains_key(fault), "{fault} did not happen: {counts:?}");
    }
    assert_eq!(
        stateful_set_identity(&world).await,
        set,
        "no pod has a reason to restart"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn write_conflicts_are_retried_until_success() {
    const CONFLICTS: usize = 6;
    let mut world = World::serving(1).await;
    let proxy = world
        .restart_operator_behind(ProxyMode::Conflicts(CONFLICTS), "second")
        .await;
    let names = submit_many(&world).await;
    for name in &names {
        world.wait_state(name, "PendingReview").await;
        let status = world.request(name).await.status.unwrap_or_default();
        assert_eq!(status.recorded.len(), 1, "{name} was submitted once: {status:?}");
        // Beyond the conflicts: the write that succeeds, and one that reports later changes.
        let written = proxy.calls(&format!("PATCH publishrequests/{name}/status"));
        assert!(
            (CONFLICTS + 1..=CONFLICTS + 3).contains(&written),
            "{name}: {written} calls"
        );
    }
    let refused = proxy.counts().get("Refused(409)").copied().unwrap_or_default();
    assert!(refused >= REQUEST_COUNT * CONFLICTS, "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_recovers_from_hung_connections() {
    let mut world = World::serving(1).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "deaf").await;
    world.submit_pending("before", "v1").await;
    proxy.freeze();
    world.submit_pending("meanwhile", "v2").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_without_lease_renewal_stops_before_takeover() {
    let world = World::empty(1).await;
    let path_fragment = "/leases".to_owned();
    let crash_point = CrashPoint {
        position: 7,
        is_forwarded: true,
        path_fragment,
        only_writes: false,
    };
    let proxy = world.proxy(ProxyMode::CrashAt(crash_point)).await;
    let first = world.start_operator_with_config(proxy.config(), "one");
    proxy.wait_for_crash().await;
    first.wait_until_standby().await;
    let holder = async || {
        let lease = world.api::<Lease>().get("confman-operator").await;
        lease.expect("it is there").spec.and_then(|spec| spec.holder_identity)
    };
    assert_eq!(holder().await.as_deref(), Some("one"), "nobody has taken it yet");
    // A unit test of the lease shows that its holder gives up within the time that a successor waits here.
    let started = Instant::now();
    let second = world.start_operator("two").await;
    eventually("the other one leads", async || match holder().await {
        Some(name) if name == "two" => Ok(()),
        other => Err(other),
    })
    .await;
    let waited = started.elapsed();
    assert!(waited >= Duration::from_secs(15), "taken over after {waited:?}");
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn former_leader_reacquires_abandoned_lease() {
    let world = World::serving(1).await;
    let taken = json!({"spec": {"holderIdentity": "somebody who is gone"}});
    let leases = world.api::<Lease>();
    let written = leases.merge("confman-operator", &taken).await;
    written.expect("the lease can be written");
    world.operator().wait_until_standby().await;
    world.submit_pending("afterwards", "v1").await;
    // The request was handled in a new term of leadership, not by leftovers of the previous one.
    assert_eq!(world.operator().debug_page().await["leads"], true);
}
