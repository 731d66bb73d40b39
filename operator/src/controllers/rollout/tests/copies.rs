//! Tests of canaries that get a copy of their `ConfigMap` through pod admission.

use confman_crds::WorkloadKind::{Deployment, Rollout, StatefulSet};
use serde_json::{Value, json};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, NEEDS_CURE};
use super::{DIRECTORY, ENV_FROM, WRITE_LIMITS, admitted, onboarded_spec, web};
use crate::controllers::rollout::model::observed::PodAdmission;

fn uids(world: &World) -> Vec<String> {
    world.pods().map(|pod| pod.seen.uid.clone()).collect()
}

fn survivors(world: &World, before: &[String]) -> usize {
    world.pods().filter(|pod| before.contains(&pod.seen.uid)).count()
}

#[test]
fn bad_file_reaches_one_pod_and_never_the_shared_config_map() {
    for kind in [Deployment, StatefulSet, Rollout] {
        for writes in WRITE_LIMITS {
            let mut world = admitted(FakeWorkload::new(kind, "web", DIRECTORY, 4), &Value::Null).killed_after(writes);
            let before = uids(&world);
            let bad = world.publish("colour", BAD);
            world.run_until(|world| {
                assert_eq!(world.colour_in("shop"), "blue");
                assert!(kind != StatefulSet || world.pods().all(|pod| !pod.has(BAD) || pod.seen.name == "web-3"));
                world.is_delivered()
            });
            assert_eq!((world.reached(BAD), survivors(&world, &before)), (vec![1], 3));
            world.publish("colour", "red");
            world.deliver(&[bad]);
            assert_eq!(world.restarts(), [usize::from(kind != Rollout)]);
            world.run_until(|world| world.config_maps.len() == 1);
        }
    }
}

#[test]
fn scale_up_gets_last_good_values_even_while_an_offer_is_open() {
    let mut world = admitted(web(DIRECTORY), &Value::Null).killed_after(1);
    world.publish("colour", "red");
    world.run_until(|world| world.workloads[0].stored.offer.is_some());
    world.workloads[0].spec.desired = 16;
    world.workloads[0].pods[0].exit(world.now);
    world.run_without_operator(200);
    assert_eq!(world.reached("red"), [1]);
    world.deliver(&[]);
}

#[test]
fn surplus_canary_is_replaced() {
    let mut world = admitted(web(ENV_FROM), &json!({"soak": "60s"}));
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    let copy = world
        .pods()
        .find(|pod| pod.has("red"))
        .expect("a canary")
        .seen
        .config_maps
        .clone();
    world.workloads[0].spec.desired += 1;
    world.run_without_operator(1);
    world.workloads[0].pods[8].seen.config_maps = copy;
    world.run_without_operator(1);
    assert_eq!(world.reached("red"), [2]);
    world.run(15);
    assert_eq!(world.pods().filter(|pod| pod.has("red")).count(), 1);
}

#[test]
fn without_admission_an_ordinary_change_waits_and_an_urgent_one_arrives() {
    let mut world = admitted(web(DIRECTORY), &Value::Null);
    world.workloads[0].fault = Some(Fault::NoAdmission);
    world.publish("colour", "red");
    world.run_until_status("RolloutBlocked", "admission has missed");
    world.run(200);
    assert!(world.reached("red") == [0] && world.workloads[0].evictions <= 4);
    world.workloads[0].fault = None;
    world.deliver(&[]);

    world.workloads[0].fault = Some(Fault::NoAdmission);
    world.publish_as(Publish::Urgent, "colour", "green");
    assert!(world.run_until(|world| world.all_have("green")) < 60);
}

#[test]
fn program_that_reloads_loses_only_its_canary() {
    for (replicas, kept) in [(4, 3), (1, 1)] {
        let mut workload = FakeWorkload::new(Deployment, "web", DIRECTORY, replicas);
        workload.spec.reloads = true;
        let mut world = admitted(workload, &Value::Null);
        let before = uids(&world);
        for value in ["red", "green"] {
            let change = world.publish("colour", value);
            world.run_until(|world| world.delivery_of(change) == "Delivered");
            assert!(world.all_have(value));
        }
        assert_eq!((survivors(&world, &before), world.config_maps.len()), (kept, 1));
    }
}

#[test]
fn single_replica_keeps_its_pod_through_a_bad_change() {
    let mut world = admitted(FakeWorkload::new(Deployment, "web", DIRECTORY, 1), &Value::Null);
    let mut undone = Vec::new();
    for value in ["red", "green"] {
        let before = uids(&world);
        undone.push(world.publish("colour", BAD));
        world.deliver(&undone);
        assert_eq!(uids(&world), before);
        world.publish("colour", value);
        world.deliver(&undone);
    }
    assert_eq!(world.reached("green"), [1]);
}

#[test]
fn stage_for_all_remaining_pods_keeps_the_first_canary() {
    let workloads = vec![FakeWorkload::new(Deployment, "web", DIRECTORY, 2)];
    let mut spec = onboarded_spec(&workloads, &Value::Null);
    let second = onboarded_spec(&workloads, &json!({"name": "both", "pods": 2}))["rollout"]["stages"][0].take();
    spec["rollout"]["stages"].as_array_mut().expect("stages").push(second);
    let mut world = World::new(spec, workloads);
    world.pod_admission = PodAdmission::On;
    world.publish("colour", "red");
    world.deliver(&[]);
    assert_eq!(world.reached("red"), [2]);
}

#[test]
fn opting_out_during_a_stage_spreads_nothing() {
    let mut world = admitted(web(DIRECTORY), &json!({"soak": "60s"}));
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    world.pod_admission = PodAdmission::Off;
    world.run(30);
    assert_eq!((world.colour_in("shop"), world.reached("red")), ("blue", vec![1]));
    world.deliver(&[]);
}

#[test]
fn fix_reaches_an_ordered_stateful_set_whose_first_pod_crashes() {
    let mut world = admitted(FakeWorkload::new(StatefulSet, "web", ENV_FROM, 3), &Value::Null);
    world.workloads[0].spec.is_ordered = true;
    world.workloads[0].deploy(NEEDS_CURE);
    world.workloads[0].pods.clear();
    world.run(30);
    assert_eq!(world.pods().count(), 1);
    world.publish("file", "cure");
    world.deliver(&[]);
}

/// An erasure waits only for the rollout, so no copy may keep a value beyond that.
#[test]
fn copy_loses_an_undone_value_even_while_its_pod_stays() {
    let mut world = admitted(web(DIRECTORY), &json!({"soak": "60s"}));
    let change = world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    world.workloads[0].fault = Some(Fault::Denied);
    world.nodes.undo(change);
    world.run(3);
    let colours: Vec<_> = world.config_maps.keys().map(|name| world.colour_in(name)).collect();
    assert_eq!(colours, ["blue", "blue"]);
}
