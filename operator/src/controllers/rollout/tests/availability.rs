//! Tests that a canary takes away no more pods than the workload's own strategy would.

use confman_crds::WorkloadKind::Deployment;
use serde_json::{Value, json};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, HANGS};
use super::{ENV_FROM, WRITE_LIMITS, admitted};

/// A `Deployment` with `maxUnavailable: 0`.
fn surging(replicas: i32) -> FakeWorkload {
    FakeWorkload::new(Deployment, "web", ENV_FROM, replicas).with_strategy(0, 1)
}

/// Like [`World::run_until`], and asserts that `pods` serve in every second.
#[track_caller]
fn serve_until(world: &mut World, pods: usize, is_done: impl Fn(&World) -> bool) -> usize {
    world.run_until(|world| {
        assert!(world.workloads[0].serving() >= pods, "fewer than {pods} pods serve");
        is_done(world)
    })
}

#[test]
fn last_serving_pod_stays_beside_a_pending_or_lost_one() {
    for how in [Publish::Ordinary, Publish::Urgent, Publish::Activation] {
        for is_lost in [false, true] {
            let mut world = admitted(surging(1 + i32::from(is_lost)), &Value::Null);
            if is_lost {
                world.workloads[0].lose_node(0);
            } else {
                world.workloads[0].add_pending_pod();
            }
            world.run(5);
            world.publish_as(how, "switch", "on");
            let end = world.now + 90;
            serve_until(&mut world, 1, |world| world.now >= end);
            if is_lost {
                assert!(world.all_have("on"));
            } else if how == Publish::Ordinary {
                assert!(world.delivery.starts_with("RolloutBlocked") && world.delivery.contains("not scheduled"));
            } else {
                assert_eq!(world.restarts(), [1], "it is left to the rolling update");
            }
            world.workloads[0].repair_cluster();
            serve_until(&mut world, 1, |world| world.all_have("on"));
        }
    }
}

#[test]
fn replacement_on_a_silent_node_does_not_stall_an_activation() {
    let mut world = admitted(surging(3), &Value::Null);
    world.publish_as(Publish::Activation, "switch", "on");
    world.run_until(|world| world.reached("on") == [1]);
    world.workloads[0].has_silent_node = true;
    assert!(serve_until(&mut world, 2, |world| world.all_have("on")) < 75);
    assert!(!world.workloads[0].has_silent_node, "a pod was scheduled there");
}

#[test]
fn pod_that_lingers_on_a_lost_node_holds_up_no_single_replica() {
    let mut world = admitted(surging(1), &Value::Null);
    world.workloads[0].lose_node(0);
    world.workloads[0].delete(0, world.now);
    world.run(10);
    world.publish_as(Publish::Urgent, "colour", "red");
    assert!(serve_until(&mut world, 1, |world| world.all_have("red")) < 60);
}

#[test]
fn raised_quota_admits_only_one_surge_canary() {
    let mut world = admitted(surging(4).with_strategy(0, 4), &Value::Null);
    world.workloads[0].quota = Some(4);
    let bad = world.publish("colour", BAD);
    world.run(15);
    world.workloads[0].quota = None;
    world.deliver(&[bad]);
    assert_eq!(world.reached(BAD), [1]);
}

#[test]
fn bad_canary_replaces_no_other_pod_under_a_surge_of_three() {
    let mut world = admitted(surging(10).with_strategy(0, 3), &Value::Null);
    let bad = world.publish("colour", BAD);
    world.deliver(&[bad]);
    assert_eq!(world.reached(BAD), [1]);
    assert_eq!((world.workloads[0].restarts, world.workloads[0].evictions), (0, 2));
}

#[test]
fn full_quota_costs_one_eviction() {
    for shutdown_seconds in [5, 30] {
        let mut workload = FakeWorkload::new(Deployment, "web", ENV_FROM, 3).with_strategy(1, 0);
        workload.quota = Some(3);
        workload.shutdown_seconds = shutdown_seconds;
        let mut world = admitted(workload, &Value::Null);
        world.publish("colour", "red");
        serve_until(&mut world, 2, |world| {
            assert!(!world.delivery.contains("admission has missed"));
            world.is_delivered()
        });
        assert_eq!(world.workloads[0].evictions, 1);
    }
}

#[test]
fn good_surge_canary_keeps_every_replica_serving() {
    for writes in WRITE_LIMITS {
        let mut world = admitted(surging(3), &json!({"soak": "60s"})).killed_after(writes);
        world.publish("colour", "red");
        let staged = serve_until(&mut world, 3, |world| {
            world.colour_in("shop") == "red" || world.reached("red")[0] > 1
        });
        assert!((60..100).contains(&staged), "the stage took {staged} s");
        serve_until(&mut world, 3, World::is_delivered);
        assert!(world.all_have("red") && world.workloads[0].runs.len() <= 3 + 2 * 3);
    }
}

#[test]
fn bad_surge_canary_costs_no_old_pod() {
    let uids = |world: &World| -> Vec<_> { world.pods().map(|pod| pod.seen.uid.clone()).collect() };
    for writes in WRITE_LIMITS {
        let mut world = admitted(surging(3), &Value::Null).killed_after(writes);
        let before = uids(&world);
        for value in [BAD, HANGS] {
            let bad = world.publish("colour", value);
            serve_until(&mut world, 3, |world| {
                world.undone.contains_key(&bad) && world.is_delivered()
            });
            assert_eq!(world.reached(value), [1]);
            assert_eq!(uids(&world), before);
        }
    }
}

#[test]
fn surge_canary_that_admission_misses_costs_few_restarts() {
    let mut world = admitted(surging(3), &Value::Null);
    world.workloads[0].fault = Some(Fault::NoAdmission);
    world.publish("colour", "red");
    serve_until(&mut world, 3, |world| world.delivery.contains("admission has missed"));
    let end = world.now + 200;
    serve_until(&mut world, 2, |world| world.now >= end);
    assert_eq!(world.reached("red"), [0]);
    assert!(world.restarts()[0] + world.workloads[0].evictions <= 4);
    assert!(world.delivery.contains("Delete a pod"));
    world.workloads[0].fault = None;
    world.workloads[0].delete(0, world.now);
    serve_until(&mut world, 2, World::is_delivered);
    assert!(world.all_have("red"));
}

#[test]
fn urgent_change_overtakes_a_surge_canary() {
    for value in ["red", HANGS] {
        for how in [Publish::Urgent, Publish::Activation] {
            let mut world = admitted(surging(3), &json!({"soak": "120s", "deadline": "120s"}));
            let first = world.publish("colour", value);
            world.run_until(|world| world.reached(value) == [1]);
            world.publish_as(how, "switch", "on");
            assert!(serve_until(&mut world, 2, |world| world.all_have("on")) < 60);
            assert_eq!(world.reached(value), [1]);
            world.deliver((value == HANGS).then_some(first).as_slice());
        }
    }
}
